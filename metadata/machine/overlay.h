/*
 * overlay - a map as it will be once some layers of rows have been written to it.
 *
 *   get:  newest layer -> ... -> oldest layer -> rows that were read ahead -> the store
 *
 * write() changes only the newest layer. Another thread may write the older ones to the store meanwhile, in their order: a layer hides
 * the store's rows of the same keys, so the result is the same before and after.
 * It has only what commands use: gets, batches and forward iterators. No iterator may be open during a write or a change of layers.
 * Thread: one. Memory: borrows the store and all rows.
 */
#ifndef METADATA_MACHINE_OVERLAY_H
#define METADATA_MACHINE_OVERLAY_H

#include "common/base/kv.h"
#include "metadata/machine/row_list.h"

#define OVERLAY_LAYERS_MAX 16

struct overlay_call;

struct overlay {
    struct kv kv;
    struct kv *store;
    struct row_list *layers[OVERLAY_LAYERS_MAX]; /* newest first */
    unsigned layer_count;
    const struct row_list *read_ahead;
};

void overlay_init(struct overlay *overlay, struct kv *store);
/* Every row that the store has received since `read_ahead` was begun must still be in a layer. */
void overlay_push(struct overlay *overlay, struct row_list *layer, const struct row_list *read_ahead);
void overlay_drop_oldest(struct overlay *overlay);

/* The calls that made one of the overlay's batches. They last as long as the newest layer. */
const struct overlay_call *overlay_batch_calls(const struct kv_batch *batch);
/* Repeats them on a batch of the store, for its batch_bytes(). Any thread. */
void overlay_calls_repeat(const struct overlay_call *calls, const struct kv_vt *store_vt, struct kv_batch *store_batch);

#endif
