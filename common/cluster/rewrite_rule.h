/*
 * rewrite_rule - whether new shards may replace stored ones, and when a rewrite is worth its space. All functions are pure.
 *
 * The state machine applies the rule to its records (metadata/machine/apply/apply_rewrite.h). Jobs and repair apply it to the cluster map
 * before they propose (gateway/data/cluster_map_rewrite.h). docs/guides/guarantees.md states it.
 */
#ifndef COMMON_CLUSTER_REWRITE_RULE_H
#define COMMON_CLUSTER_REWRITE_RULE_H

#include "common/base/extent.h"
#include "common/cluster/durability.h"

#define PART_COPY_SHARE_DIVISOR 16 /* a range that uses less than this part of an extent is copied, not shared */

/* An extent, and the disks of its shards by index. Whether a disk answers plays no part, since the records do not say. */
struct rewrite_side {
    const struct extent *extent;
    struct spread_place places[CODE_SHARDS_MAX];
    uint32_t removed; /* shards on disks that never return */
    uint32_t leaving; /* shards on disks that are being emptied */
};

struct rewrite_case {
    struct rewrite_side before, after; /* a repair keeps the extent's id */
    struct scheme class;               /* that the owner has chosen; for a repair, rewrite_repair_class() */
    bool counts_machines;
};

/*
 * The new shards must survive as many disks, machines and zones as the old ones. These are the exceptions:
 *   - the complete scheme of the class, unless a repair only moves shards;
 *   - a move to a tier, which is verified there. Data that returns from one needs all the parity of its class;
 *   - a drain may give up machines and zones, because it must end;
 *   - a repair may give up a disk in order to survive a machine, or a further machine in order to survive a zone.
 */
bool rewrite_is_safe(const struct rewrite_case *rewrite);
/* The shards begin to survive the loss of a zone, and survive as many disks as before. */
bool rewrite_gains_zone(struct loss_tolerance before, struct loss_tolerance after);
/* Such a repair is safe wherever the disks are. */
bool rewrite_only_adds_shards(const struct extent *before, const struct extent *after);
/* It has all shards of the class's scheme, or is small and has as many whole copies as that asks for. */
bool rewrite_is_complete(const struct extent *extent, struct scheme class);
struct scheme rewrite_repair_class(const struct extent *before, const struct extent *after);

/* Whether so many stored bytes in this scheme take less space than the extent does. */
bool rewrite_shrinks(const struct extent *before, uint64_t stored_bytes, struct scheme scheme);
/*
 * The share of an extent that is held for a reference of this length without being used, if that is worth a repack; otherwise 0.
 * An extent only counts its references, so each is judged as if the others were as long.
 */
double rewrite_unused_share(const struct extent *extent, uint64_t length);

#endif
