#include "server/cluster/safety/write_tolerance.h"

#include "common/cluster/placement.h"
#include "server/cluster/safety/tolerance.h"

#define NARROWEST_SHARDS 2 /* a scheme with parity narrows down to 1+1 */

/* Those in the same domain as this one. */
static uint64_t domain_positions(const struct group_site *site, enum spread_level level, unsigned position)
{
    uint64_t positions = 0;
    for (unsigned i = 0; i < site->disk_count; i++) {
        positions |= (uint64_t)(site->places[i].domain[level] == site->places[position].domain[level]) << i;
    }
    return positions;
}

static int domain_count(const struct group_site *site, enum spread_level level, uint64_t positions)
{
    int count = 0;
    for (; positions != 0; count++) {
        positions &= ~domain_positions(site, level, (unsigned)__builtin_ctzll(positions));
    }
    return count;
}

/* Two zones must keep a disk each, so writes stop when everything outside one zone is lost. */
static struct loss_tolerance two_zones_tolerance(const struct group_site *site)
{
    struct loss_tolerance tolerance = TOLERANCE_UNLIMITED;
    for (uint64_t left = site->usable; left != 0;) {
        const uint64_t of_zone = domain_positions(site, SPREAD_ZONE, (unsigned)__builtin_ctzll(left)), outside = site->usable & ~of_zone;
        const struct loss_tolerance others = { __builtin_popcountll(outside) - 1, domain_count(site, SPREAD_NODE, outside) - 1,
                                               domain_count(site, SPREAD_ZONE, outside) - 1 };
        tolerance = tolerance_min(tolerance, others);
        left &= ~of_zone;
    }
    return tolerance;
}

/* Two nodes must keep a disk each. The fewest lost disks that prevent this are all those outside the largest node. */
static struct loss_tolerance two_nodes_tolerance(const struct group_site *site)
{
    uint64_t one_per_node = 0;
    int largest = 0;
    for (uint64_t left = site->usable; left != 0;) {
        const unsigned first = (unsigned)__builtin_ctzll(left);
        const uint64_t of_node = left & domain_positions(site, SPREAD_NODE, first);
        one_per_node |= UINT64_C(1) << first;
        largest = MAX(largest, __builtin_popcountll(of_node));
        left &= ~of_node;
    }
    struct loss_tolerance tolerance = durability_tolerance(site->places, one_per_node, NARROWEST_SHARDS);
    tolerance.disks = __builtin_popcountll(site->usable) - largest - 1;
    return tolerance;
}

struct loss_tolerance write_tolerance_of_service(const struct group_site *site, struct scheme class, bool may_write_alone)
{
    struct scheme scheme;
    if (durability_scheme(site->goal.required, site->places, site->usable, class, &scheme) != ERRC_OK) {
        return TOLERANCE_NONE;
    }
    if (site->goal.required == DURABILITY_ZONE && !may_write_alone) {
        return two_zones_tolerance(site);
    }
    if (site->goal.required == DURABILITY_NODE && !may_write_alone) {
        return two_nodes_tolerance(site);
    }
    return durability_tolerance(site->places, site->usable, class.m > 0 ? NARROWEST_SHARDS : class.k);
}

struct loss_tolerance write_tolerance_of_data(const struct group_site *site, struct scheme class)
{
    const struct placement_view view = { site->disk_count, class.m, site->primary, site->places };
    for (enum durability level = site->goal.wanted; level >= site->goal.required; level--) {
        struct extent extent = { .missing = 0 };
        struct scheme scheme;
        if (placement_fit(extent.id, view, site->usable, level, class, &scheme, extent.position) == ERRC_OK) {
            extent.code = (struct extent_code){ .k = scheme.k, .m = scheme.m };
            return durability_tolerance(site->places, extent_positions(&extent, UINT32_MAX, site->disk_count), scheme.k);
        }
    }
    return TOLERANCE_UNLIMITED;
}
