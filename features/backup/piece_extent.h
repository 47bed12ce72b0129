/* piece_extent - one copy of a piece, stored as an extent whose id says what it is. Calls block. */
#ifndef FEATURES_BACKUP_PIECE_EXTENT_H
#define FEATURES_BACKUP_PIECE_EXTENT_H

#include "features/backup/disk_calls.h"
#include "features/backup/piece_place.h"
#include "features/backup/piece_store.h"

struct piece_extent {
    struct extent_id id;
    struct piece_place place;
};

struct extent_id piece_extent_id(struct piece_name name, uint16_t copy, struct scheme scheme);
struct piece_name piece_extent_name(struct extent_id id);
struct scheme piece_extent_scheme(struct extent_id id);

/* Succeeds only if every shard is durable. `ret_failed` gets a bit for each shard whose disk has failed it. */
MUST_CHECK enum errc piece_extent_write(struct disk_calls *calls, struct cluster_id cluster, const struct piece_extent *extent,
                                        struct slice bytes, uint32_t *ret_failed, struct error *e);
/* Appends the bytes. CORRUPT: too few shards are intact. UNAVAILABLE: disks that did not answer may have the rest. */
MUST_CHECK enum errc piece_extent_read(struct disk_calls *calls, const struct piece_extent *extent, struct enc *ret_bytes, struct error *e);

#endif
