/*
 * durability - which losses a set of shards survives. Writes, repair, rebalancing, status and the simulator all judge by this.
 *
 * A set of shards is a bit mask over `places`, which are the positions of a placement group. All functions are pure.
 * docs/guides/guarantees.md states the rule.
 */
#ifndef COMMON_CLUSTER_DURABILITY_H
#define COMMON_CLUSTER_DURABILITY_H

#include "common/base/error.h"
#include "common/base/scheme.h"
#include "common/cluster/spread.h"

/* Each level includes those before it. */
enum durability {
    DURABILITY_UNREADABLE, /* fewer than k shards */
    DURABILITY_READABLE,   /* k shards of a scheme with parity */
    DURABILITY_DISK,       /* k + 1 shards, or all shards of a scheme without parity */
    DURABILITY_NODE,       /* k shards are left without any one storage node */
    DURABILITY_ZONE,       /* k shards are left without any one zone */
};

/* How many of each may be lost in the worst case; -1 if the data cannot be read even now. */
struct loss_tolerance {
    int disks, nodes, zones;
};

struct durability_goal {
    enum durability wanted;   /* worth a narrower scheme */
    enum durability kept;     /* stored stripes that fall short of it are rewritten */
    enum durability required; /* worth refusing a write */
};

struct loss_tolerance durability_tolerance(const struct spread_place *places, uint64_t shards, unsigned k);
enum durability durability_of(const struct spread_place *places, uint64_t shards, struct scheme scheme);

/* The level that a class can reach on these disks: at least DURABILITY_DISK. With fewer than k + m, that of the scheme that fits. */
enum durability durability_of_layout(const struct spread_place *disks, unsigned disk_count, struct scheme class);
/*
 * `rule` is the cluster's setting, from DURABILITY_DISK up.
 * `is_lone_node`: the cluster has two storage nodes, and the leader holds one of them offline or in maintenance.
 */
struct durability_goal durability_goal_of(enum durability rule, enum durability of_layout, bool is_lone_node);

/* How many of the usable places an extent with m parity shards can occupy at this level. */
unsigned durability_width(enum durability level, const struct spread_place *places, uint64_t usable, unsigned m);
/* The widest scheme up to `wanted` that reaches the level on the usable places. UNAVAILABLE if there is none. */
MUST_CHECK enum errc durability_scheme(enum durability level, const struct spread_place *places, uint64_t usable, struct scheme wanted,
                                       struct scheme *ret);

#endif
