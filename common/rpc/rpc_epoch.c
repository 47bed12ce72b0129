#include "common/rpc/rpc_epoch.h"

#include "common/base/role.h"

#include <stdatomic.h>

static _Atomic uint64_t process_epoch;

uint64_t rpc_epoch(void)
{
    return atomic_load(&process_epoch);
}

bool rpc_epoch_raise(uint64_t epoch)
{
    uint64_t before = rpc_epoch();
    while (before < epoch && !atomic_compare_exchange_weak(&process_epoch, &before, epoch)) {
    }
    return before < epoch;
}

uint64_t rpc_epoch_next(uint64_t highest_known, uint64_t wall_ms)
{
    return wall_ms > highest_known ? wall_ms : highest_known + 1;
}

enum errc rpc_epoch_check(unsigned peer_role, unsigned peer_level, uint64_t peer_epoch, struct error *e)
{
    const uint64_t own = rpc_epoch();
    if (peer_epoch >= own || own == RPC_EPOCH_ANY || peer_role == ROLE_NONE) {
        return ERRC_OK;
    }
    if (peer_level < RPC_EPOCH_LEVEL) { /* it cannot store an epoch */
        return peer_role != ROLE_METADATA
                   ? ERRC_OK
                   : error_set(e, ERRC_UNAVAILABLE, "the metadata was restored, so every voter must join with release 0.10.0 or later");
    }
    if (peer_role == ROLE_METADATA) {
        return error_set(e, ERRC_UNAVAILABLE, "the voter was replaced by a restore of the metadata: stop it, and remove its data");
    }
    return error_set(e, ERRC_UNAVAILABLE, "the metadata was restored, and the %s has not reached the new voters yet: check its --join",
                     cluster_role_name(peer_role));
}
