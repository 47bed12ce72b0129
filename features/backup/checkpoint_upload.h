/*
 * checkpoint_upload - copies a checkpoint of this process's voter to a store, one piece at a time.
 *
 *   IDLE -> AWAITS_CHECKPOINT -> SENDS -> SENT, and then the owner stores the catalog
 *
 * Thread: one that may block.
 */
#ifndef FEATURES_BACKUP_CHECKPOINT_UPLOAD_H
#define FEATURES_BACKUP_CHECKPOINT_UPLOAD_H

#include "features/backup/catalog.h"

struct voter;

/* One run's writer. The numbers are those of its next pieces. */
struct backup_writer {
    struct piece_store *store;
    struct voter *voter;
    struct executor *completions;
    uint64_t run;
    uint32_t catalog_number, file_number;
};

enum upload_state { UPLOAD_IDLE, UPLOAD_AWAITS_CHECKPOINT, UPLOAD_SENDS, UPLOAD_SENT };

struct checkpoint_upload {
    enum upload_state state;
    struct catalog catalog;
    uint32_t first_number; /* of the pieces that it sends; the catalog's other files are stored already */
    size_t file_at;
    uint32_t piece_at, crc; /* within that file */
    uint64_t sent_bytes;
};

/* The voter must lead. The checkpoint will have everything that it has acknowledged so far. NO_SPACE: its disk is full. */
MUST_CHECK enum errc checkpoint_upload_begin(struct checkpoint_upload *upload, struct backup_writer *writer, struct error *e);
/*
 * Files of `previous` that the store's latest listing has are not sent again. WOULD_BLOCK: the checkpoint is still being made.
 * After an error of the store, the step can be repeated. After an error of the checkpoint, the upload is IDLE.
 */
MUST_CHECK enum errc checkpoint_upload_step(struct checkpoint_upload *upload, struct backup_writer *writer, const struct catalog *previous,
                                            struct error *e);
void checkpoint_upload_end(struct checkpoint_upload *upload);
/* Gives it a new name, also if this fails. */
MUST_CHECK enum errc backup_catalog_put(struct backup_writer *writer, struct catalog *catalog, struct error *e);

#endif
