/* disk_store - keeps pieces on the disks of storage nodes, and finds them there without any metadata. Thread: one that may block. */
#ifndef FEATURES_BACKUP_DISK_STORE_H
#define FEATURES_BACKUP_DISK_STORE_H

#include "common/base/id_table.h"
#include "features/backup/piece_extent.h"

struct disk_store_config {
    struct executor *completions; /* serial */
    const struct credentials *credentials;
    /* The disks at this moment. A store that is only read needs just their ids and channels. */
    struct map_roster (*roster)(void *data);
    void *data;
    uint32_t stall_ms; /* that a call may go without progress */
};

struct listed_shard {
    struct extent_id extent;
    uint8_t index;
    uint32_t disk; /* in the listing's roster */
};

struct disk_store {
    struct piece_store pieces;
    struct disk_store_config config;
    struct disk_calls calls;
    struct id_table failures;    /* disks that have failed a write */
    bool wants_listing;          /* a write has failed, or has avoided disks, since the last one */
    uint64_t written_bytes;      /* before parity */
    struct map_roster roster;    /* of the listing, like the next two */
    struct listed_shard *shards; /* sorted */
    size_t shard_count;
};

struct disk_store *disk_store_create(const struct disk_store_config *config);
void disk_store_destroy(struct disk_store *store); /* NULL is fine */

/* Whether such a piece can be placed now. NO_SPACE or UNAVAILABLE. */
MUST_CHECK enum errc disk_store_check_room(struct disk_store *store, enum piece_kind kind, struct error *e);
/* The safest listed copy of a piece. Its place has no disks if there is none. */
struct piece_extent disk_store_best_copy(const struct disk_store *store, struct piece_name name);
/* The grade (piece_place.h) that a piece would get now. */
unsigned disk_store_grade(struct disk_store *store, struct piece_name name);
/* Frees the listed pieces that are not needed, and surplus copies of the others. False: some disk did not confirm it. */
bool disk_store_sweep(struct disk_store *store, const bool *is_needed);
/* Frees a shard if its disk confirms that it is damaged. The next listing then shows the piece as weakened. */
void disk_store_drop_damaged(struct disk_store *store, struct node_shard_name shard);

#endif
