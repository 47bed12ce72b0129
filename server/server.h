/*
 * server - `cairn server`: one metadata voter, one storage node, gateways on every core, composed in one process.
 *
 * Its threads are listed in docs/internals/architecture.md.
 * Start-up order and what a crash leaves at each step: server/README.md.
 */
#ifndef SERVER_SERVER_H
#define SERVER_SERVER_H

#include "common/base/crypto/block_cipher.h"
#include "common/base/list.h"
#include "common/http/http_front.h"
#include "common/http/http_tls.h"
#include "common/rpc/rpc_direct.h"
#include "common/secrets/credentials.h"
#include "features/service/service_context.h"
#include "gateway/auth/auth_request.h"
#include "gateway/data/data_store.h"
#include "gateway/request/handlers.h"
#include "metadata/voter/voter.h"
#include "server/config/server_options.h"
#include "server/datadir/data_dir.h"
#include "storage-node/node.h"

#include <jansson.h>
#include <stdatomic.h>

#define SERVER_LOOPS_MAX              256
#define SERVER_AGAIN_SIGNAL SIGUSR2 /* to the process: stop in order, and begin anew */
#define SERVER_SCRUB_BYTES_PER_SECOND (8u << 20) /* by disk, at least: 1 TB in a day and a half */

struct fair_lane;
struct key_keeper;
struct minio_door;
struct query_door;

/* The S3 port. */
struct server_s3 {
    struct s3_config config;
    struct slice domains[SERVER_DOMAINS_MAX];
    struct slice website_domains[SERVER_DOMAINS_MAX];
    struct gateway *gateway;
    struct transform_caller *functions;
    struct migration_caller *migration_caller;
    struct edge_cache *edge_cache;     /* start/edge_start.c, like the next; NULL: none */
    struct edge_answers *edge_answers;
    struct edge_watch *edge_watch;
    struct loop *loops[SERVER_LOOPS_MAX];
    unsigned loop_count;
    bool has_own_links;                /* common/rpc/rpc_own_links.h */
    struct executor *hashing;          /* for hash_feed_use_pool() */
    struct fair_lane *costly_lane;     /* gateway/request/request_offload.h */
    struct minio_door *minio;          /* between the port and the gateway */
    struct site_door *site;            /* in front of that */
    struct query_door *query;          /* and of that: IAM and STS */
    struct http_front *front;
    struct http_front *website;        /* NULL: not asked for */
    struct http_front *console;        /* NULL: the console has no port of its own */
    struct trace *trace;
    struct traffic_history *traffic;
    struct access_log *access_log;
};

/* The admin port. */
struct server_admin {
    struct loop *loop;
    struct http_front *front;          /* alone on its loop, so that it answers while S3 is overloaded */
    struct auth_config auth;           /* used on the loop only */
    struct block_cipher *version_cipher;
    struct quota_watch *quotas;        /* of a voter */
    struct name_watch *names;          /* likewise */
    struct site_watch *site;           /* likewise */
    struct tier_watch *tiers;          /* likewise */
    struct safety_watch *safety;       /* likewise */
    struct rights_watch *rights;
    struct bucket_report *bucket_report; /* of a voter */
    struct census_keeper *census_keeper; /* made at its first use */
    struct index_filler *index_filler;   /* likewise */
    atomic_uint verbs;                 /* begun and not yet ended there */
    atomic_uint runs;                  /* of admin_turn.h; the admin thread must outlive their timers */
    struct admin_threads *threads;     /* on admin_jobs: admin_turn.c's, made at its first use */
    struct admin_turn *cleanup_owner;  /* the run whose wait.unfinished is set, or NULL; used by one change at a time */
    struct json_t *asleep;             /* admin_jobs: buckets whose lifecycle rules sleep, as they were at asleep_ns; NULL: not asked */
    _Atomic uint64_t asleep_ns;
    unsigned likely_leader; /* admin_jobs: the place in voter_links_list() at which forwarding begins */
};

struct meta_cluster_reply;

struct server_proof {
    struct fsck *fsck;
    struct disk_logs *disk_logs;
    struct salvage *salvage;           /* of a cluster's voter */
    /* The leader calls it with each map that it has checked, once the process is ready. */
    void (*on_map)(struct salvage *salvage, const struct meta_cluster_reply *map);
};

/* Looks for directories that came back. */
struct dirs_look {
    struct task task;                  /* server_dirs_look() */
    atomic_bool under_way;
    atomic_bool is_settled;            /* no disk of `cairn server` is offline or given up */
    struct cluster_watch *watch;       /* of `cairn server`; NULL until the first look */
    atomic_uint_fast64_t again_ns;     /* not before */
    int unmount_fds[SERVER_DIRS_MAX];  /* dir_release.c; 0: none */
};

struct server {
    struct service_context context; /* what features see of it */
    struct env *env;
    struct server_options options;
    pthread_mutex_t dirs_lock;         /* paths and ids of dirs, once requests are served */
    struct data_dirs dirs;
    struct credentials credentials;
    struct key_keeper *keeper;         /* how they rest (cluster/key_keeper.h) */
    bool first_start;                  /* no DIR was known: a new data set */
    bool failed;                       /* the start did not succeed */
    bool print_keys;                   /* they were generated just now */
    struct node_id node_id;            /* of this process's node, from the cluster id: one node only */

    struct executor *meta_executor;    /* serial: the voter */
    struct executor *query_pool;
    struct executor *completions;      /* serial: done of waited calls, background workers */
    struct executor *admin_jobs;       /* serial, may block */
    struct executor *topology_jobs;    /* serial, may block: decides about disks and groups */
    pthread_mutex_t topology_lock;     /* recursive; held by that work, and by admin commands that share its state */
    struct disk_source *minio_source;  /* NULL: the directories are not MinIO's drives */
    struct dirs_look look;             /* dir_change.c */

    struct cluster *cluster;           /* NULL in `cairn server`, which is alone (cluster.h) */
    struct voter *voter;               /* NULL where this process has no such role, like node and gateway */
    struct space_watch *space;         /* beside a voter */
    _Atomic uint64_t metadata_bytes;   /* of the voter's database, as `space` last measured it */
    struct node *node;
    struct rpc_direct own_node; /* key_copy_service_own_node() */
    struct metadata_client meta;
    struct cluster_map *map;
    struct session *session;
    struct data_store store;
    _Atomic(struct server_background *) background; /* gc, repair, orphan sweep: server_background.h */
    _Atomic(struct server_jobs *) jobs;             /* server_jobs.h */
    _Atomic(struct server_journal *) journal;       /* server_journal.h */
    struct server_logs *logs;                       /* server_logs.h; NULL in a storage node */
    struct sign_in_guard *sign_ins;                 /* of all ports; NULL in a storage node */
    struct survey_desk *surveys;                    /* cluster/survey_desk.h */

    struct http_tls *tls;
    struct server_s3 s3;               /* start/s3_start.c; of a gateway */
    struct server_admin admin;         /* start/admin_start.c */
    struct console_port *console;      /* NULL: this process serves none */
    struct server_proof proof;         /* likewise; of a voter */
};

static inline struct server *server_of(struct service_context *process)
{
    return container_of(process, struct server, context);
}

/* Asks for the map and waits for it. */
MUST_CHECK enum errc server_map_await(struct server *server, struct error *e);
/* For the log: voter's events. */
void server_on_voter_event(void *data, const char *event, const char *path, const char *text);
struct block_cipher *server_version_cipher(const struct server *server); /* of version ids. Gives */
uint64_t server_origin(const struct server *server); /* gateway_config.origin */
bool server_ready(struct server *server); /* requests are served; of one process alone: its metadata can be read. Any thread */

#endif
