/* backup_transfer - moves the files of a backup on several threads at once. */
#ifndef FEATURES_REMOTE_BACKUP_TRANSFER_H
#define FEATURES_REMOTE_BACKUP_TRANSFER_H

#include "common/base/error.h"

#include <stddef.h>

#define BACKUP_TICK_S 5

struct backup_transfer {
    size_t file_count;
    enum errc (*move)(void *data, size_t file, struct error *e); /* on any thread */
    void (*tick)(void *data);                                    /* every BACKUP_TICK_S, on the caller's thread; may be NULL */
    void *data;
};

/* Blocks. No file is begun after a failure, and the first failure is returned. */
MUST_CHECK enum errc backup_transfer_run(const struct backup_transfer *transfer, struct error *e);

#endif
