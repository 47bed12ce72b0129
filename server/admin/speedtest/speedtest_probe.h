/*
 * speedtest_probe - the measurements that one process makes for `cairn speedtest`.
 *
 * Each blocks for about the order's "duration_ms", or until it is canceled. It returns an object, which has "error" if it failed.
 */
#ifndef SERVER_ADMIN_SPEEDTEST_SPEEDTEST_PROBE_H
#define SERVER_ADMIN_SPEEDTEST_SPEEDTEST_PROBE_H

#include "server/admin/live/survey.h"

#include <stdatomic.h>

#define SPEEDTEST_UNTOUCHED_PERCENT 10 /* of each disk stays free: twice the reserve of storage-node/node.h */

struct speedtest_probe {
    struct server *server;
    const json_t *order;
    const atomic_bool *is_canceled;
};

/* probe_disks.c: all disks of this process at once, each within "space_bytes". Returns a result for each disk id. */
json_t *probe_disks(const struct speedtest_probe *probe);
/* probe_link.c: the link to the storage node "node" at "address". */
json_t *probe_link(const struct speedtest_probe *probe);
/* probe_s3.c: up to "objects" PUTs or GETs through this gateway's own port. */
json_t *probe_s3(const struct speedtest_probe *probe);

static inline uint64_t speedtest_room_bytes(uint64_t total_bytes, uint64_t available_bytes)
{
    const uint64_t untouched_bytes = total_bytes / 100 * SPEEDTEST_UNTOUCHED_PERCENT;
    return available_bytes > untouched_bytes ? available_bytes - untouched_bytes : 0;
}

static inline uint64_t speedtest_rate(uint64_t amount, uint64_t elapsed_ns)
{
    return elapsed_ns > 0 ? (uint64_t)((double)amount * 1e9 / (double)elapsed_ns) : 0;
}

#endif
