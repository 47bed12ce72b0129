/*
 * rpc_epoch - keeps a restored cluster apart from its former voters (docs/formats/rpc.md, "Epochs").
 *
 * A process has one epoch, which only rises, and names it in each HELLO. Thread: any.
 */
#ifndef COMMON_RPC_RPC_EPOCH_H
#define COMMON_RPC_RPC_EPOCH_H

#include "common/base/error.h"

#define RPC_EPOCH_ANY   UINT64_MAX /* of a restore or a rehearsal, which talks to everybody */
#define RPC_EPOCH_LEVEL 12u

uint64_t rpc_epoch(void);
/* False: it was at least that already. */
bool rpc_epoch_raise(uint64_t epoch);
/* Higher than `highest_known`, and by the clock also than those of earlier restores that nobody present knows of. */
uint64_t rpc_epoch_next(uint64_t highest_known, uint64_t wall_ms);
/* UNAVAILABLE: the peer has missed a restore. */
MUST_CHECK enum errc rpc_epoch_check(unsigned peer_role, unsigned peer_level, uint64_t peer_epoch, struct error *e);

#endif
