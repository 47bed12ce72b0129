/*
 * pack_queue - the index of inline versions that are worth packing, so that the packer never reads the others.
 *
 * It is kept from level 11. A row has the key of the version's INLINE row. INDEX_FILL adds the older versions. No data depends
 * on the queue: a version that it lacks stays inline, and a surplus row is skipped.
 */
#ifndef METADATA_MACHINE_PACK_QUEUE_H
#define METADATA_MACHINE_PACK_QUEUE_H

#include "metadata/machine/machine_state.h"

/* Queues the version if it is inline and worth packing. */
void pack_queue_add(struct apply *a, uint64_t bucket, struct slice object_key, const struct meta_row *row, const struct body_record *body);
/* The version, which has `size` bytes, is no longer inline. */
void pack_queue_remove(struct apply *a, uint64_t bucket, struct slice object_key, uint64_t seq, uint64_t size);
/* The version's storage class has changed, but its data has not moved. */
MUST_CHECK enum errc pack_queue_reconsider(struct apply *a, uint64_t bucket, struct slice object_key, const struct meta_row *row);
/* Queues the version of an INLINE row that may be older than the queue. */
MUST_CHECK enum errc pack_queue_fill(struct apply *a, struct slice inline_key, struct slice inline_value);

void pack_queue_key(struct key *key, struct slice inline_key);
uint64_t pack_queue_row_size(struct slice value); /* 0 if the row is malformed */

struct pack_queue_source {
    /* OK, NOT_FOUND or an error. It replaces the contents of `value`. */
    enum errc (*get)(void *data, const struct key *key, struct enc *value);
    void *data;
    struct enc *value; /* scratch space */
    struct error *e;
};

/* The state as the command found it. */
struct pack_queue_source pack_queue_source_of(struct apply *a, struct enc *value);
/* The row of the version that a key_version() names, or NOT_FOUND. It borrows source->value. */
MUST_CHECK enum errc pack_queue_version(const struct pack_queue_source *source, struct slice version_key, struct meta_row *ret_row);
/* The size with which the version of this INLINE row belongs in the queue, or 0 if it does not. */
MUST_CHECK enum errc pack_queue_judge(const struct pack_queue_source *source, struct slice inline_key, uint64_t *ret_size);

#endif
