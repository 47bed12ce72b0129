/* tolerance - combines the losses that the parts of a store tolerate. Pure. */
#ifndef SERVER_CLUSTER_SAFETY_TOLERANCE_H
#define SERVER_CLUSTER_SAFETY_TOLERANCE_H

#include "common/cluster/durability.h"

#include <limits.h>
#include <sys/param.h>

#define TOLERANCE_NONE      ((struct loss_tolerance){ 0, 0, 0 })
#define TOLERANCE_UNLIMITED ((struct loss_tolerance){ INT_MAX, INT_MAX, INT_MAX })

/* Of two things that are both needed. */
static inline struct loss_tolerance tolerance_min(struct loss_tolerance a, struct loss_tolerance b)
{
    return (struct loss_tolerance){ MIN(a.disks, b.disks), MIN(a.nodes, b.nodes), MIN(a.zones, b.zones) };
}

/* Of two things of which either will do. */
static inline struct loss_tolerance tolerance_max(struct loss_tolerance a, struct loss_tolerance b)
{
    return (struct loss_tolerance){ MAX(a.disks, b.disks), MAX(a.nodes, b.nodes), MAX(a.zones, b.zones) };
}

/* What is reported: nothing negative, and no more zones than machines, or machines than disks. */
static inline struct loss_tolerance tolerance_normalized(struct loss_tolerance tolerance)
{
    tolerance.nodes = MIN(tolerance.nodes, tolerance.disks);
    tolerance.zones = MIN(tolerance.zones, tolerance.nodes);
    return tolerance_max(tolerance, TOLERANCE_NONE);
}

#endif
