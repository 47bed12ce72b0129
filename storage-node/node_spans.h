/*
 * node_spans - joins the reads of shards that lie close together (inside storage-node only).
 *
 * Shards that are rebuilt together are written next to each other. Reading each one back by itself would cost a hard disk three seeks.
 * A span is read when its first bytes are needed, and lives for one round of checks, so it never stands in for a later look at the disk.
 * Thread: its owner's.
 */
#ifndef STORAGE_NODE_NODE_SPANS_H
#define STORAGE_NODE_NODE_SPANS_H

#include "common/base/env.h"

#define SPANS_MAX       32
#define SPANS_BYTES_MAX (8u << 20) /* of all together */

struct span_range {
    uint64_t segment, offset, len;
};

/* All zeros is empty. */
struct spans {
    unsigned count;
    uint64_t bytes;
    struct span {
        struct span_range range;
        uint8_t *data; /* NULL: not read yet */
        size_t data_len;
    } all[SPANS_MAX];
};

/* Announces a read, before the first spans_read(). One that does not fit is left to its reader. */
void spans_plan(struct spans *spans, struct span_range range);
/* `file` is the range's segment. False: the caller has to read the range itself, and so sees any error that concerns it. */
bool spans_read(struct spans *spans, struct env *env, struct env_file *file, struct span_range range, void *target);
void spans_free(struct spans *spans);

#endif
