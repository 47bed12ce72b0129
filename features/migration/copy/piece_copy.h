/*
 * piece_copy - writes the lane's download, an object or one part, to this cluster's disks, and hashes it on the way.
 *
 *   piece_copy_receive -> (the caller checks the sums) -> piece_copy_finish -> piece_copy_commit -> piece_copy_end
 */
#ifndef FEATURES_MIGRATION_COPY_PIECE_COPY_H
#define FEATURES_MIGRATION_COPY_PIECE_COPY_H

#include "features/migration/copy/copy_lane.h"
#include "gateway/data/object_writer.h"

struct piece_copy {
    /* The caller sets these, and zeroes the rest. */
    struct copy_lane *lane;
    struct object_writer_params params; /* length, key, never_inline and owner */
    struct slice storage_class;
    struct checksum_value checksum; /* its kind; the bytes are a result */

    uint8_t md5[MD5_BYTES];
    struct object_writer_result written;

    struct enc small; /* bytes that go into the metadata, and need no writer */
    struct object_writer *writer;
    struct slice handed; /* to the executor, with `task` */
    struct slice rest;   /* used only on the executor, like the next */
    bool awaits_md5;
    bool is_kept;
    struct task task;
    struct waiter waiter;
};

MUST_CHECK enum errc piece_copy_receive(struct piece_copy *piece);
/* Makes the bytes durable. The record is stored with them, for a salvage. */
MUST_CHECK enum errc piece_copy_finish(struct piece_copy *piece, const struct meta_command *record);
MUST_CHECK enum errc piece_copy_commit(struct piece_copy *piece, const struct meta_command *command, uint8_t *ret_outcome);
/* Frees the shards, unless the metadata may refer to them. */
void piece_copy_end(struct piece_copy *piece);

#endif
