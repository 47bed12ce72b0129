/* local_checkpoint - reads a voter's checkpoint, whether or not it leads. Each call blocks, and renews the checkpoint's lease. */
#ifndef FEATURES_BACKUP_LOCAL_CHECKPOINT_H
#define FEATURES_BACKUP_LOCAL_CHECKPOINT_H

#include "metadata/log/checkpoint_files.h"

struct rpc_channel;

struct local_checkpoint {
    struct rpc_channel *voter;
    struct executor *completions;
    uint64_t index;
};

/* Of a checkpoint with at least this index. WOULD_BLOCK: one is being made. Free the manifest even after an error. */
MUST_CHECK enum errc local_checkpoint_describe(struct local_checkpoint wanted, struct manifest *ret, struct error *e);
/* Appends `length` bytes, or fewer at the end of the file. NOT_FOUND: the checkpoint is no longer kept. */
MUST_CHECK enum errc local_checkpoint_read(struct local_checkpoint checkpoint, const char *name, uint64_t offset, size_t length,
                                           struct enc *ret_bytes, struct error *e);

#endif
