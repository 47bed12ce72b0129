/*
 * rpc_span - the spans of a call that has ended: the caller's, and within it that of the process that answered.
 *
 * The reply says how long that one took, not when: its span stands in the middle of the caller's, so no two clocks must agree.
 * Thread: the call's `reply_to`.
 */
#ifndef COMMON_RPC_RPC_SPAN_H
#define COMMON_RPC_RPC_SPAN_H

#include "common/base/span.h"
#include "common/rpc/rpc.h"

/* parent: one that is wanted. disk: NULL for a call that is about none. */
void rpc_span_tell(const struct span_context *parent, const struct rpc_call *call, uint64_t started_ns, const struct disk_id *disk);

#endif
