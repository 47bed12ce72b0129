/*
 * backup_keeper - keeps the metadata backup on the storage nodes current while its voter leads (README.md).
 *
 * Thread: its own executor, which may block. Start and stop block; the other functions are for any thread.
 */
#ifndef FEATURES_BACKUP_BACKUP_KEEPER_H
#define FEATURES_BACKUP_BACKUP_KEEPER_H

#include "common/cluster/durability.h"
#include "common/secrets/credentials.h"
#include "features/backup/other_history.h"
#include "gateway/data/data_store.h"

#define BACKUP_LEVEL      12u
#define BACKUP_CURRENT_MS 10000u

struct backup_keeper;
struct voter;

struct backup_keeper_config {
    struct data_store *store; /* for its map, and its session's horizon */
    struct voter *voter;
    struct executor *executor, *completions;
    const struct credentials *credentials;
    bool (*may)(void *data);         /* the voter leads, and the previous leader's calls have ended */
    /* Whether the backups of other histories stay, because the operator has not discarded them. May block. */
    bool (*keeps_others)(void *data, struct restore_record *ret_record);
    void *data;
    uint32_t checkpoint_pieces; /* of the log, after which a checkpoint is due; 0: the default */
};

enum backup_state {
    BACKUP_INACTIVE, /* this voter does not lead, or the cluster is not upgraded yet */
    BACKUP_STARTING, /* it has only just begun to lead */
    BACKUP_MISSING,  /* no complete checkpoint can be read */
    BACKUP_BEHIND,
    BACKUP_CURRENT,
};

struct backup_status {
    enum backup_state state;
    uint64_t index;                                   /* that a restore would reach */
    uint64_t wall_ms;                                 /* everything that was acknowledged before is included; 0: nothing is known */
    uint64_t age_ms;                                  /* of that moment, or else of this voter's leadership */
    bool lacks_frees;                                 /* shards may have been freed for changes that it lacks */
    struct loss_tolerance tolerance;                  /* of its weakest piece */
    uint64_t checkpoint_bytes, log_bytes, disk_bytes; /* the last is with parity, and an estimate */
    uint64_t written_bytes;                           /* by this process, before parity */
    struct other_backup other;                        /* the highest that is kept of another history */
    struct error obstacle;
};

struct backup_keeper *backup_keeper_start(const struct backup_keeper_config *config);
void backup_keeper_stop(struct backup_keeper *keeper);
struct backup_status backup_keeper_status(struct backup_keeper *keeper); /* NULL is fine */
/* A disk has found a damaged shard, or with a zero extent, damage that it cannot name. False: too many reports are waiting. */
bool backup_keeper_report(struct backup_keeper *keeper, struct node_shard_name shard);

#endif
