/* backup_reader - turns a backup into a metadata database. It only reads the store, whose listing the caller takes first. Calls block. */
#ifndef FEATURES_BACKUP_BACKUP_READER_H
#define FEATURES_BACKUP_BACKUP_READER_H

#include "features/backup/catalog.h"

struct machine;

/* Zeroed at first. A later call continues, also after a new listing and catalog_log_extend(). */
struct log_replay {
    struct backup_point reached;
    uint64_t piece_count;  /* that were applied */
    uint64_t pieces_left;  /* if this is 1, the last piece may just not have been finished */
    struct error obstacle; /* why the next piece cannot be used; OK if nothing was in the way */
};

/* Its log is extended to what is listed. */
MUST_CHECK enum errc backup_catalog_read(struct piece_store *store, struct piece_name name, struct catalog *ret, struct error *e);
/*
 * The newest backup whose checkpoint is complete. `ret_skipped` counts the newer catalogs that are unusable.
 * Errors: NOT_FOUND there is none; DENIED none can be decrypted; FORMAT; those of the store.
 */
MUST_CHECK enum errc backup_catalog_find(struct piece_store *store, struct catalog *ret, unsigned *ret_skipped, struct error *e);
/* Writes the checkpoint's files into an existing folder, verified and synced. Those that are there already are kept if they match. */
MUST_CHECK enum errc backup_checkpoint_fetch(struct piece_store *store, const struct catalog *catalog, const char *folder, struct error *e);
/* Applies the log to the opened checkpoint, up to `until_index` or the first unusable piece. An error is the database's. */
MUST_CHECK enum errc backup_log_replay(struct piece_store *store, const struct catalog *catalog, struct machine *machine,
                                       uint64_t until_index, struct log_replay *replay, struct error *e);
/* Where the log ends, by its last readable piece. A replay gets less far if an earlier piece is damaged. */
struct backup_point backup_catalog_end(struct piece_store *store, const struct catalog *catalog);
/* Reads the n-th piece of the log, which borrows from `memory`. */
MUST_CHECK enum errc backup_log_read(struct piece_store *store, const struct catalog *catalog, uint64_t n, struct enc *memory,
                                     struct log_piece *ret, struct error *e);

#endif
