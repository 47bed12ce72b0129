/*
 * server_options - what `cairn server` and the roles of a cluster are told by their command lines and their configuration file.
 * Which options there are stands in option_rows.c; each is a key of the file too (docs/reference/configuration.md).
 */
#ifndef SERVER_CONFIG_SERVER_OPTIONS_H
#define SERVER_CONFIG_SERVER_OPTIONS_H

#include "common/base/cluster_size.h"
#include "common/base/error.h"
#include "common/http/tls_policy.h"
#include "common/io/option_file.h"
#include "server/config/server_address.h"

#include <stdbool.h>
#include <stdint.h>

#define SERVER_DIRS_MAX     NODE_DIRS_MAX /* disks of one process */
#define SERVER_METADATA_DIRS_MAX 4
#define SERVER_ALL_DIRS_MAX 64            /* of `cairn server`, where each also holds a copy of the metadata log and a key share */
#define SERVER_DOMAINS_MAX 16

enum server_command {
    SERVER_ALL = 1,          /* cairn server: every role in one process */
    SERVER_METADATA = 2,
    SERVER_STORAGE_NODE = 4,
    SERVER_GATEWAY = 8,
    SERVER_CLUSTER_INIT = 16, /* cairn cluster init: the first voter, once */
    SERVER_METADATA_RECOVER = 32, /* cairn metadata recover: one voter goes on without the others, once */
    SERVER_METADATA_REBUILD = 64, /* cairn metadata rebuild: a voter out of a backup, once */
};
#define SERVER_ONCE (SERVER_CLUSTER_INIT | SERVER_METADATA_RECOVER | SERVER_METADATA_REBUILD) /* nothing runs afterwards */
#define SERVER_ROLES (SERVER_METADATA | SERVER_STORAGE_NODE | SERVER_GATEWAY)        /* processes of a cluster */
#define SERVER_PORTS (SERVER_METADATA | SERVER_STORAGE_NODE | SERVER_CLUSTER_INIT)   /* the others of a cluster call them */
#define SERVER_FRONT (SERVER_ALL | SERVER_GATEWAY)                                   /* serve S3 */
#define SERVER_JOIN_MAX 16

#define OPTION_ROWS_MAX   104
#define VOTER_FOLDER_NAME "voter" /* in each directory of `cairn server --cluster` */

#define SERVER_TEXTS_MAX (2 * SERVER_DIRS_MAX + 2 * SERVER_DOMAINS_MAX)

/* What only somebody who comes from MinIO says (minio_options.c). */
struct minio_options {
    const char *address, *console_address, *certs_dir; /* NULL: not given */
    const char *config_dir, *cors_origins;             /* likewise */
    const char *static_key_file;                       /* likewise: where MINIO_KMS_SECRET_KEY is, also in a role process */
    bool is_minio_start;                               /* by the program's name, its options or the variables of the root keys */
    bool json;                                         /* the format of the log and the banner */
    bool refuses_root;                                 /* MINIO_API_ROOT_ACCESS=off */
    bool chose_admin_port;                             /* it was derived, so it gives way if it is in use */
    bool chose_console_listen;                         /* then an address that is in use does not stop the start */
    bool quiet;                                        /* no banner but for keys that were made, and no log below warnings */
    bool metrics_are_public;                           /* of /minio/v2/metrics/cluster */
    bool names_cluster;                                /* the DIRs are URLs */
    bool has_parity;                                   /* EC:M of a cluster, whose disks are counted later */
    uint8_t parity;
    bool is_named_minio;       /* the program was started under that name */
    uint64_t upload_expiry_ms; /* MINIO_API_STALE_UPLOADS_EXPIRY; 0: not set */
};

struct machine_list;
struct supervision;

struct server_options {
    enum server_command command;
    /* of `cairn server` as a machine of a cluster */
    const char *cluster; /* NULL: not given */
    const char *metadata_dirs[SERVER_METADATA_DIRS_MAX];
    unsigned metadata_dir_count;
    bool inits_cluster, allows_system_disk, is_witness, accepts_minio_writes;
    struct machine_list *machines;   /* owned; NULL: it is a single server */
    struct supervision *supervision; /* set in the machine's role processes */
    /* of the roles of a cluster */
    const char *data;                /* folder of identity, certificate and key */
    struct server_address listen;    /* where other processes reach this one; port 0: not given */
    struct server_address advertise; /* what they are told, where it differs */
    struct server_address join[SERVER_JOIN_MAX]; /* voters to ask */
    unsigned join_count;
    const char *token;
    const char *token_file;          /* where it was to be found; token is NULL if the file is gone */
    const char *zone, *rack, *name;  /* empty: not given */
    uint32_t certificate_life_s;     /* of what a voter issues */
    bool accepts_data_loss;          /* --i-accept-data-loss */
    const char *from, *endpoint, *backup; /* of a rebuild: s3://BUCKET/PREFIX (of an init: a DIR), URL, a name; NULL: not given */
    uint32_t fsck_every_s;           /* between the runs that a leading voter begins by itself */
    uint32_t scrub_every_s;          /* between the beginnings of two passes; 0: by the disk */
    uint32_t lifecycle_day_s;        /* of lifecycle rules: 86400, or less in a test */
    double cost_per_gib_month;       /* 0: none */
    uint32_t repair_wait_s;          /* how long a voter waits for a disk before it gives it up */
    /* of the metadata; 0: chosen automatically */
    uint64_t metadata_cache_bytes, metadata_retention_bytes;
    unsigned metadata_open_files, metadata_threads;
    /* of all */
    struct server_address s3_listen;
    struct server_address admin_listen;
    struct server_address website_listen; /* host empty: not given */
    struct server_address console_listen; /* likewise */
    const char *console;                  /* "on" or "off" */
    const char *console_url, *s3_url;     /* where browsers reach them; NULL: not given */
    bool has_erasure;
    uint8_t erasure_k, erasure_m;
    const char *region;
    bool any_region;
    const char *signature_v2;        /* "on" or "off" */
    const char *minio_admin;         /* likewise */
    const char *slow_failed_sign_ins; /* likewise */
    const char *compat;              /* NULL: not given; compat_mode.h has the stored one */
    const char *bucket_defaults;     /* "classic" or "aws" */
    const char *bucket_etag;         /* "md5" or "opaque" */
    const char *encryption;          /* "on" or "off" */
    const char *trusted_proxies;     /* ranges; NULL: none */
    const char *client_address_header, *ignore_headers; /* NULL: none */
    uint32_t key_cache_s;
    const char *master_key_file;     /* NULL: none, like the next two */
    const char *old_master_key_file;
    const char *recovery_file;
    const char *metadata_reads;      /* "auto", "leader" or "spread" */
    const char *domains[SERVER_DOMAINS_MAX];
    unsigned domain_count;
    const char *website_domains[SERVER_DOMAINS_MAX];
    unsigned website_domain_count;
    const char *tls_cert, *tls_key;  /* NULL: plain http */
    struct tls_policy tls_policy;
    uint64_t memory_bytes;           /* 0: that of the machine or cgroup */
    bool tls_self_signed;            /* instead of these two */
    bool tls_asks_clients;           /* for their certificates */
    const char *start_without[SERVER_DIRS_MAX];
    unsigned start_without_count;
    unsigned threads;                /* network loops; 0: one per core */
    const char *cache;               /* a folder; NULL: none */
    uint64_t cache_bytes;
    const char *forbid_targets;      /* ranges of addresses; NULL: none */
    uint32_t access_log_interval_s;
    const char *audit_file;          /* NULL: none, like the next */
    const char *audit_target;
    const char *traces_endpoint;     /* NULL: none */
    const char *traces_proxy, *traces_ca_file, *tenant_issuer_proxy;
    unsigned traces_one_in;
    const char *audit_log;           /* a file; NULL: none */
    bool metrics_auth;               /* /metrics wants a signature too */
    bool metrics_names;              /* without one it names buckets, users and access keys all the same */
    bool has_small_classes;          /* --small-classes: for measurements, not shown by --help */
    uint32_t inline_bytes_max;       /* objects up to here ride in the metadata record */
    uint32_t copies_bytes_max;       /* objects up to here are 1+m whole copies */
    const char *dirs[SERVER_DIRS_MAX]; /* of SERVER_ALL and SERVER_STORAGE_NODE */
    unsigned dir_count;
    const char *media[SERVER_DIRS_MAX]; /* each MEDIUM or MEDIUM:DIR */
    unsigned media_count;
    const char *dir_limits[SERVER_DIRS_MAX]; /* each SIZE or SIZE:DIR */
    unsigned dir_limit_count;
    struct minio_options minio;
    bool given[OPTION_ROWS_MAX];     /* the rows that the command line, the file or a variable has */
    const char *config;              /* NULL: none */
    bool help;
    struct option_file file;         /* owned, as is the next: texts above point into them */
    char *token_text;
    char *texts[SERVER_TEXTS_MAX]; /* made of what was given: server_options_keep() */
    unsigned text_count;
};

/* Borrows argv, whose first text is the command's last word. ERRC_INVALID with a text for a person, that begins with
 * FILE:LINE where a file is at fault. What it gives wants server_options_close(), also after an error. */
MUST_CHECK enum errc server_options_parse(enum server_command command, int argc, char **argv,
                                          struct server_options *ret_options, struct error *e);
void server_options_close(struct server_options *options);
/* Keeps the text, made by mem_alloc() and its like, until server_options_close(). */
MUST_CHECK enum errc server_options_keep(struct server_options *options, char *text, struct error *e);

void server_options_help(enum server_command command);
/* What buckets begin with that this process makes: "classic" or "aws"; NULL: it makes none. */
const char *server_bucket_defaults(const struct server_options *options);
unsigned server_dirs_max(enum server_command command);
const char *server_command_name(enum server_command command); /* "server", "storage-node", ... */

/* The code for a number of DIRs where none is asked for: 1 -> 1+0, 2 -> 1+1, 3 -> 2+1, 4 -> 2+2, 5 -> 3+2,
 * 6 to 11 -> 4+2, 12 and more -> 8+4. */
void server_erasure_default(unsigned dir_count, uint8_t *ret_k, uint8_t *ret_m);

#endif
