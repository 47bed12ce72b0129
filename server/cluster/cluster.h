/*
 * cluster - what a process of a cluster has beyond `cairn server`: identity, TLS, the port of the other processes,
 * clients to them; on the voter the nodes that it hears of and the map that it makes from them.
 *
 * One process is one `struct server` (server.h) that runs some of its services: a voter has no storage node and no gateway,
 * a gateway has no voter. The start's steps for each role are listed in cluster_start.c; life of a join: server/README.md.
 * Thread: fields are set by the start (main thread); what changes later is guarded by `guard`.
 */
#ifndef SERVER_CLUSTER_CLUSTER_H
#define SERVER_CLUSTER_CLUSTER_H

#include "common/base/role.h"
#include "common/io/loop.h"
#include "common/io/tls_context.h"
#include "common/rpc/rpc_client.h"
#include "common/rpc/rpc_server.h"
#include "server/cluster/cluster_hearing.h"
#include "server/cluster/disks/cluster_stand_in.h"
#include "server/cluster/disks/cluster_topology.h"
#include "server/cluster/disks/cluster_watch.h"
#include "server/cluster/keys/cluster_authority.h"
#include "server/cluster/keys/cluster_renew.h"
#include "server/cluster/node_fence.h"
#include "server/cluster/node_links.h"
#include "server/cluster/node_permits.h"
#include "server/cluster/removed_gateways.h"
#include "server/cluster/voter_links.h"
#include "server/cluster/zone_settings.h"
#include "server/datadir/process_identity.h"
#include "server/server.h"

#include <jansson.h>
#include <stdatomic.h>

struct clone_watch;
struct cluster_clock;
struct cluster_hand;
struct cluster_heartbeat;
struct damage_report;
struct cluster_renewal;
struct history_witness;
struct member_request;
struct voter_folders;
struct voter_recovery;

struct cluster {
    struct server *server;
    struct env_file *lock;         /* of --data */
    struct process_identity identity;
    struct tls_context *tls;
    char *key_pem, *certificate_pem, *ca_pem, *ca_key_pem; /* the last: voters only */
    bool replaces_key;                                     /* it joins as a new process, although --data has an identity */
    struct loop *out_loop, *in_loop; /* out: to voters, and to where one joins; in: the port */
    struct loop *node_loops[SERVER_LOOPS_MAX]; /* to storage nodes, each on one of them */
    unsigned node_loop_count;
    struct loop *port_loops[SERVER_LOOPS_MAX]; /* that share the port's connections with in_loop */
    unsigned port_loop_count;
    struct rpc_server *port;
    struct rpc_channel service;    /* CLUSTER_*, NODE_HEARTBEAT */
    void (*on_admin_request)(struct server *server, struct rpc_call *call); /* of the same, on voters */
    struct cluster_heartbeat *heartbeat;
    struct cluster_clock *clock;   /* gateways only */
    struct damage_report *damage;  /* storage nodes only */
    struct history_witness *witness; /* likewise */
    struct node_fence fence;       /* likewise: between the port and the node */
    struct node_permits permits;   /* likewise: behind the fence */
    struct cluster_hand *hand;     /* storage nodes and gateways */
    struct cluster_renewal *renewal;
    struct cluster_greeter *greeter;
    struct voter_folders *folders;   /* NULL: --data is the only one */
    struct leader_link *leader_link; /* voters only */
    struct zone_settings zone_settings; /* likewise; under the guard */
    struct clone_watch *clone_watch; /* likewise */
    struct link_watch *link_watch; /* starts with the greeter */
    atomic_bool is_removed; /* a voter has answered a greeting so */
    _Atomic uint64_t leader_heard_ns; /* see gateway_readiness.c */
    atomic_bool is_unadmitted, is_copy; /* likewise */
    _Atomic uint64_t started_ms;        /* as its heartbeats say; 0 before the first */
    struct cluster_authority authority;
    struct waiting_port *waiting_port; /* voters only, while they start */
    _Atomic int64_t certificate_end_s; /* of the certificate in use, seconds since 1970; 0: none yet */
    pthread_mutex_t guard;
    pthread_mutex_t yield_guard;   /* one hand-over at a time */
    /* Each part is written by the file of its name, and guarded by `guard` but for what is said to be on admin_jobs. */
    struct voter_links links; /* so is identity.book guarded */
    struct node_id greeted_leader;
    struct node_links nodes;
    struct removed_gateways removed;
    struct cluster_hearing hearing;
    struct cluster_topology topology;
    struct cluster_watch watch;
    struct stand_ins stand_ins;
    atomic_bool serves;            /* the start has come to where CLUSTER_* can be answered */
    struct metadata_client own;    /* voter: this process's voter, whoever leads */
    bool port_ended;               /* under the guard: it takes nothing more */
    bool jobs_ended;               /* nothing is posted to admin_jobs any more: they end */
};

/* cluster_identity.c: lock, identity, join where there is none yet, TLS. */
MUST_CHECK enum errc cluster_identity_start(struct server *server, struct error *e);
/* `cairn cluster init`: everything that the first voter needs, then it ends. */
MUST_CHECK enum errc cluster_init(struct server *server, struct error *e);
/* For `cairn metadata rebuild`: gives --data a new key, node id and certificate from these secrets. `identity` is not written yet. */
struct recovery_file;
MUST_CHECK enum errc cluster_identity_create(struct server *server, const struct recovery_file *secrets, struct error *e);
MUST_CHECK enum errc cluster_node_id_of(const char *key_pem, struct node_id *ret_node, struct error *e);
/* Takes name and address from the options, where they are given. */
void cluster_identity_fill(struct server *server);
/* Reads what the start needs from --data. */
MUST_CHECK enum errc cluster_files_read(struct server *server, struct error *e);

/* cluster_service.c, on voters */
/* on_admin_request: RPC_ADMIN_REQUEST of another voter; any thread. */
void cluster_service_init(struct server *server, void (*on_admin_request)(struct server *server, struct rpc_call *call));
/* Frees the tables of disks and nodes, in a process of any role. */
void cluster_service_free(struct cluster *cluster);

/* cluster_voter.c, on voters */
MUST_CHECK enum errc cluster_voter_open(struct server *server, bool bootstrap, struct error *e);
struct voter_dir cluster_voter_dir(const struct server *server); /* the folder that a voter begins with */
/* cluster_recover.c. Offline: locks and reads a voter's --data; INVALID: it is another role's. */
MUST_CHECK enum errc cluster_voter_data_take(struct server *server, struct error *e);
/* Its `identity` names no other voter from now on, and has a new epoch. */
MUST_CHECK enum errc cluster_voter_alone(struct server *server, struct error *e);
/* The voter of --data, which is not open, is to go on without the others; as voter_recover(). */
MUST_CHECK enum errc cluster_voter_recover(struct server *server, bool commit, struct voter_recovery *ret, struct error *e);
MUST_CHECK enum errc cluster_step_voter(struct server *server, struct error *e);
MUST_CHECK enum errc cluster_step_member(struct server *server, struct error *e);
/* Asks the leader; waits. Errors: metadata/voter/voter_member.h. */
MUST_CHECK enum errc cluster_member_change(struct server *server, const struct member_request *request, struct error *e);
/* cluster_recover.c: `cairn metadata recover` */
MUST_CHECK enum errc cluster_step_recover(struct server *server, struct error *e);
void cluster_recover_print(const struct server *server);
/* cluster_rebuild.c: `cairn metadata rebuild` */
MUST_CHECK enum errc cluster_step_rebuild(struct server *server, struct error *e);
void cluster_rebuild_print(const struct server *server);
/* cluster_from.c: `cairn cluster init --from DIR...`. First the DIRs, their cluster and keys; nothing without --from. */
MUST_CHECK enum errc cluster_from_look(struct server *server, struct error *e);
/* Then, behind cluster_init(), their metadata into --data. EXISTS: it has moved to another one. */
MUST_CHECK enum errc cluster_from_move(struct server *server, struct error *e);
void cluster_from_print(const struct server *server);
bool cluster_from_left_credentials(struct env *env, const char *dir); /* of the server, in a DIR that is a storage node's now */
/* For `cairn server`. INVALID: the metadata of one of the DIRs has moved. */
MUST_CHECK enum errc cluster_from_refuse(struct env *env, const struct data_dirs *dirs, struct error *e);
/* This voter ends leading, if it does and another can; waits at most 1.5 s (voter_hand_over). */
void cluster_hand_over(struct server *server);
uint64_t cluster_raft_id(struct node_id node); /* of the voter of a node that joined */

/* node_ask.c */
/* On the voter that leads: a verb (BY_NODE) of the node. Returns the status, and its answer on 200. Waits, for
 * that long at most: admin_jobs does nothing else meanwhile. */
unsigned node_verb_ask(struct server *server, struct node_id node, const char *path, const json_t *body, uint64_t wait_ns,
                       json_t **ret_json, struct error *e);
/* Asks several nodes at once, without a body. ret_answers[i] is NULL unless nodes[i] has answered with 200. */
void node_verb_ask_all(struct server *server, const struct node_id *nodes, unsigned count, const char *path, uint64_t wait_ns,
                       json_t **ret_answers);
/* cluster_heartbeat.c */
void cluster_heartbeat_start(struct server *server);
void cluster_heartbeat_stop(struct server *server); /* waits */

/* cluster_start.c */
typedef enum errc (*server_step)(struct server *server, struct error *e);
/* The steps of a role, ended by NULL. */
const server_step *cluster_steps(const struct server_options *options);
void cluster_banner_print(const struct server *server);
void cluster_stop_port(struct server *server); /* takes no calls any more */
void cluster_clients_end(struct server *server); /* their calls end */
void cluster_free(struct server *server);

#endif
