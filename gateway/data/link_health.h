/*
 * link_health - decides from transfers and probes whether new shards should avoid a storage node, and for how long.
 *
 *   GOOD -> STALLED or UNREACHABLE -> (a probe passes) PROBATION -> (the period ends) GOOD
 *   GOOD -> SLOW -> (the period ends, and a probe is quick) GOOD
 *
 * The period grows with every failure that follows soon after another, so a flapping link holds up few requests.
 * All functions are pure: the caller brings the time and the lock.
 */
#ifndef GATEWAY_DATA_LINK_HEALTH_H
#define GATEWAY_DATA_LINK_HEALTH_H

#include <stdbool.h>
#include <stdint.h>

#define LINK_PROBE_BYTES (1U << 20) /* the largest write of a shard */

/* From good to bad. */
enum link_condition {
    LINK_GOOD,
    LINK_SLOW,        /* transfers take much longer than those to other nodes */
    LINK_PROBATION,   /* it works again, but has failed recently */
    LINK_STALLED,     /* large messages make no progress */
    LINK_UNREACHABLE, /* not even small messages are answered */
};

struct link_health {
    enum link_condition condition;
    unsigned strikes;  /* failures without a long good time between them */
    uint64_t since_ns; /* when it last began to fail, to be slow or to work */
    uint64_t avoid_until_ns;
    uint64_t least_transit_ns; /* of any call, as an estimate of the round trip; 0: unknown */
    uint64_t usual_transit_ns; /* moving average over transfers */
    uint64_t last_transfer_ns;
    struct link_window {
        uint64_t began_ns, bytes, transit_ns;
        unsigned count, late_count;
    } window;
};

/* `condition` is SLOW, STALLED or UNREACHABLE. */
void link_health_fail(struct link_health *health, enum link_condition condition, uint64_t now_ns);
/* A small call was answered. Transit is a call's duration without the time that the node spent on it. */
void link_health_answered(struct link_health *health, uint64_t transit_ns);
/* A transfer has ended, or with 0 bytes, is still in transit. True: the link has been late and has carried little for a second. */
bool link_health_transfer(struct link_health *health, uint64_t bytes, uint64_t transit_ns, uint64_t now_ns);
/* Positive if `other` is much quicker than a link with this usual transit time, negative if not, and 0 if it is idle. */
int link_health_compare(const struct link_health *other, uint64_t usual_transit_ns, uint64_t now_ns);
/* A probe of LINK_PROBE_BYTES has come back. */
void link_health_probed(struct link_health *health, uint64_t transit_ns, uint64_t now_ns);
/* Ends a probation that is over. True: such a probe is due. */
bool link_health_tick(struct link_health *health, uint64_t now_ns);

#endif
