/*
 * rpc_echo - tests whether a link carries large messages in both directions.
 */
#ifndef COMMON_RPC_RPC_ECHO_H
#define COMMON_RPC_RPC_ECHO_H

#include "common/rpc/rpc.h"

#define RPC_ECHO_FRAME_BYTES (9U << 10) /* more than a jumbo frame */
#define RPC_ECHO_STALL_MS    2000

/* The caller has set reply_to, done and data. UNSUPPORTED means that the peer is below level 12. */
void rpc_echo_start(struct rpc_channel *channel, struct rpc_call *call, size_t bytes);
/* In place of rpc_call_release(). */
void rpc_echo_release(struct rpc_call *call);
void rpc_echo_serve(struct rpc_call *call);

#endif
