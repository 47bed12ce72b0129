/*
 * shard_prefetch - asks storage nodes to bring a range of an object into their page caches.
 *
 * It is only a hint. No bytes come back, nothing is pinned, and nobody waits for it or learns of its failure.
 * Thread: the executor given.
 */
#ifndef GATEWAY_DATA_SHARD_PREFETCH_H
#define GATEWAY_DATA_SHARD_PREFETCH_H

#include "gateway/data/data_store.h"
#include "gateway/data/range_runs.h"

/* Whatever of `range` the reply's extents do not cover, or is in a tier, is left out. */
void shard_prefetch(struct data_store *store, struct executor *executor, const struct meta_object_reply *reply, struct byte_range range);

#endif
