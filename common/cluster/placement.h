/*
 * placement - which of a group's disks an extent's shards go to, and in which code.
 *
 * Pure functions: no state, no clock, no randomness.
 *
 * A group (common/cluster/layout.h) has primary positions and spares: shards go to the primaries, rotated by a hash of the extent's id,
 * so that data and parity spread; where some cannot be written to spares, so that no failure domain has more shards than spread.h
 * allows for what is usable.
 */
#ifndef COMMON_CLUSTER_PLACEMENT_H
#define COMMON_CLUSTER_PLACEMENT_H

#include "common/base/error.h"
#include "common/base/extent.h"
#include "common/cluster/durability.h"
#include "common/cluster/spread.h"

#define PLACEMENT_GROUP_DISKS_MAX 64 /* = GROUP_DISKS_MAX of the metadata messages */

/*
 * The code for a new extent of class k+m when `usable` disks of its group can be written.
 *
 * All of it where k + m fit. Otherwise the widest k' + m' that is wholly written: m' as near to m as k' >= m' allows,
 * k' at most k. At least one parity (4 of 4+2: 2+2, 5: 3+2, 3: 2+1, 2: 1+1).
 * Errors  UNAVAILABLE no such code: fewer than two disks, or fewer than k for a class without parity.
 */
MUST_CHECK enum errc placement_code(unsigned k, unsigned m, unsigned usable, uint8_t *ret_k, uint8_t *ret_m);

/* A hash of the id, equal on every machine for ever. */
uint64_t placement_hash(struct extent_id id);
/* Another hash made from one, for the next draw. */
uint64_t placement_hash_next(uint64_t hash);

/* A group, as it is for one extent. */
struct placement_view {
    uint8_t disk_count, m;
    uint64_t primary;
    const struct spread_place *places; /* by position */
};
/* Position in the group for each of `shards` shards: usable primaries first, in rotated order, caps kept. At least `shards` are usable.
 * Cost: a few steps for each shard if it takes all primaries, and they are usable; else some microseconds. */
void placement_spread(struct extent_id id, const struct placement_view *group, uint64_t usable, unsigned shards,
                      uint8_t ret_positions[CODE_SHARDS_MAX]);
/* Chooses the scheme by durability_scheme(), and positions at which it reaches the level. UNAVAILABLE if there is no such scheme. */
MUST_CHECK enum errc placement_fit(struct extent_id id, struct placement_view group, uint64_t usable, enum durability level,
                                   struct scheme wanted, struct scheme *ret_scheme, uint8_t ret_positions[CODE_SHARDS_MAX]);
/*
 * Positions for `wanted` more shards of an extent that has others at `held`: primaries first, caps kept where that can
 * be with what is held, and as evenly as can be where it can't. For shards that are lost, and for shards that are to
 * leave positions which are no primaries any more. Returns how many were found.
 */
unsigned placement_mend(struct extent_id id, const struct placement_view *group, uint64_t usable, uint64_t held,
                        unsigned wanted, uint8_t ret_positions[CODE_SHARDS_MAX]);
/* Does one node, rack or zone of several hold more than m of these shards? Bits by spread_level. */
unsigned placement_crowded(const struct placement_view *group, const uint8_t *positions, unsigned shards);

/* One group as a writer sees it. */
struct placement_candidate {
    unsigned width;            /* how many shards it can take (durability_width) */
    unsigned shortfall;        /* at so many levels below the wanted one */
    uint64_t room_bytes;       /* what its fullest disk has left for it; 0: nothing, or unknown */
    bool writable;             /* the map's flag */
};
/* The group for an extent: the id's hash draws one of those that give the strongest code, each as often as it has room, so that
 * all are full at the same time; one without room only where all are. UNAVAILABLE: none gives any code. */
MUST_CHECK enum errc placement_choose(struct extent_id id, unsigned k, unsigned m,
                                      const struct placement_candidate *groups, unsigned group_count,
                                      unsigned *ret_group);

#endif
