/*
 * key_keeper - how the credentials of this process rest on its disks, and what `cairn status` says of it.
 *
 * dir_keys.c keeps those of `cairn server`, process_keys.c those of a voter or a gateway, voter_shares.c the shares of a cluster.
 * Thread: the start, then admin_jobs (`cairn server`: the holder of topology_lock), then the stop; but for what says otherwise.
 */
#ifndef SERVER_CLUSTER_KEYS_KEY_KEEPER_H
#define SERVER_CLUSTER_KEYS_KEY_KEEPER_H

#include "features/service/cluster_duty.h"
#include "server/cluster/keys/key_files.h"
#include "server/config/server_options.h"

#include <stdatomic.h>

#define MASTER_KEY_LEVEL 10u /* nothing is sealed below it: the release before could not read it */

struct server;

struct key_shares {
    uint16_t threshold; /* 0: the key is not split, or its holders have not been read yet */
    uint16_t holders;
};

struct key_keeper {
    struct server *server;
    bool has_key;                 /* of --master-key-file */
    struct master_key key;
    bool root_keys_are_new;       /* by the environment, and not written yet */
    struct key_standing standing; /* as of the last settling; of a cluster: on the voter that leads */
    _Atomic uint32_t shares;      /* from that, for key_keeper_shares() */
    struct error failure;         /* of its writes */
    uint64_t settled_for;         /* who was there then, as a sum of ids */
    /* `cairn server` */
    unsigned disk_count;          /* of the map */
    struct disk_id disks[SERVER_ALL_DIRS_MAX];
    unsigned data_shards;         /* of its default scheme */
    unsigned parity_max;          /* of its codes */
    bool has_settled;             /* the start has */
    atomic_bool lacks_dirs;       /* any thread */
    _Atomic uint64_t check_ns;    /* when the shares are read again; 0: never. Any thread */
    /* a cluster's process */
    atomic_bool is_open;          /* server->credentials stand; any thread */
    bool is_clear;                /* its file; before `cluster init --from` has written that, one of the DIRs' */
    enum master_key_kind kind;    /* else, like the next */
    uint8_t key_id[MASTER_KEY_ID_BYTES];
    pthread_mutex_t shares_lock;  /* of a voter's file of shares; any thread */
    uint64_t settle_ns;           /* when the shares are looked at again, though nothing has changed */
    bool has_duty;
    struct cluster_duty duty;
};

/* INVALID if the key file is inside the folder. */
MUST_CHECK enum errc key_file_place_check(const char *path, const char *folder, struct error *e);

struct key_keeper *key_keeper_create(struct server *server);
void key_keeper_destroy(struct key_keeper *keeper);
/* server->credentials, by the files that the options name. Errors: key_files_open(). */
MUST_CHECK enum errc key_keeper_open(struct key_keeper *keeper, struct key_holders *holders, struct error *e);
/* Of a new data set: takes --master-key-file, if it is given. */
MUST_CHECK enum errc key_keeper_begin(struct key_keeper *keeper, struct error *e);
/* Root keys of the environment take the place of those in server->credentials. */
MUST_CHECK enum errc key_keeper_root_keys_take(struct key_keeper *keeper, struct error *e);
/* key_holders_settle() into keeper->standing. */
MUST_CHECK enum errc key_keeper_settle(struct key_keeper *keeper, struct key_holders *holders, const struct key_plan *plan,
                                       struct error *e);
/* As of the last settling. Any thread. */
struct key_shares key_keeper_shares(struct key_keeper *keeper);
/* Logs a new key, and writes that failed. */
void key_keeper_log(const struct key_standing *standing, const struct error *failure);

#endif
