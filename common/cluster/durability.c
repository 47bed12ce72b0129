#include "common/cluster/durability.h"

#include "common/base/assert.h"
#include "common/cluster/placement.h"

/* How many places each failure domain of one level has. */
struct census {
    unsigned domain_count;
    uint16_t domains[SPREAD_TAKEN_MAX];
    unsigned sizes[SPREAD_TAKEN_MAX];
};

/* Domains beyond the capacity are left out: no scheme has that many shards. */
static void census_add(struct census *census, uint16_t domain)
{
    for (unsigned i = 0; i < census->domain_count; i++) {
        if (census->domains[i] == domain) {
            census->sizes[i]++;
            return;
        }
    }
    if (census->domain_count < SPREAD_TAKEN_MAX) {
        census->domains[census->domain_count] = domain;
        census->sizes[census->domain_count++] = 1;
    }
}

static void census_take(struct census *census, enum spread_level level, const struct spread_place *places, uint64_t members)
{
    census->domain_count = 0;
    for (; members != 0; members &= members - 1) {
        census_add(census, places[__builtin_ctzll(members)].domain[level]);
    }
}

static unsigned census_pop_largest(struct census *census)
{
    ASSERT(census->domain_count > 0);
    unsigned largest = 0;
    for (unsigned i = 1; i < census->domain_count; i++) {
        if (census->sizes[i] > census->sizes[largest]) {
            largest = i;
        }
    }
    const unsigned size = census->sizes[largest];
    census->sizes[largest] = 0;
    return size;
}

/* The most shards that fit with at most m in a domain. A single domain cannot be lost, however few it holds. */
static unsigned census_width(const struct census *census, unsigned m)
{
    unsigned width = 0;
    for (unsigned i = 0; i < census->domain_count; i++) {
        width += census->sizes[i] < m ? census->sizes[i] : m;
    }
    return census->domain_count > 1 ? width : 0;
}

static enum spread_level domain_level(enum durability level)
{
    ASSERT(level >= DURABILITY_NODE);
    return level == DURABILITY_ZONE ? SPREAD_ZONE : SPREAD_NODE;
}

static int domains_to_spare(enum spread_level level, const struct spread_place *places, uint64_t shards, int spare_shards)
{
    struct census census;
    census_take(&census, level, places, shards);
    int count = -1;
    for (; spare_shards >= 0; count++) {
        spare_shards -= (int)census_pop_largest(&census);
    }
    return count;
}

struct loss_tolerance durability_tolerance(const struct spread_place *places, uint64_t shards, unsigned k)
{
    ASSERT(k >= 1);
    const int spare = __builtin_popcountll(shards) - (int)k;
    if (spare < 0) {
        return (struct loss_tolerance){ -1, -1, -1 };
    }
    return (struct loss_tolerance){
        .disks = spare,
        .nodes = domains_to_spare(SPREAD_NODE, places, shards, spare),
        .zones = domains_to_spare(SPREAD_ZONE, places, shards, spare),
    };
}

enum durability durability_of(const struct spread_place *places, uint64_t shards, struct scheme scheme)
{
    const struct loss_tolerance tolerance = durability_tolerance(places, shards, scheme.k);
    if (tolerance.disks < 0) {
        return DURABILITY_UNREADABLE;
    }
    if (tolerance.disks == 0 && scheme.m > 0) {
        return DURABILITY_READABLE;
    }
    if (tolerance.nodes == 0) {
        return DURABILITY_DISK;
    }
    return tolerance.zones == 0 ? DURABILITY_NODE : DURABILITY_ZONE;
}

static bool layout_allows(enum durability level, const struct spread_place *disks, unsigned disk_count, struct scheme scheme)
{
    struct census census = { .domain_count = 0 };
    for (unsigned i = 0; i < disk_count && census.domain_count < CODE_SHARDS_MAX; i++) {
        census_add(&census, disks[i].domain[domain_level(level)]);
    }
    return census_width(&census, scheme.m) >= (unsigned)scheme.k + scheme.m;
}

enum durability durability_of_layout(const struct spread_place *disks, unsigned disk_count, struct scheme class)
{
    struct scheme scheme;
    if (placement_code(class.k, class.m, disk_count, &scheme.k, &scheme.m) != ERRC_OK ||
        !layout_allows(DURABILITY_NODE, disks, disk_count, scheme)) {
        return DURABILITY_DISK;
    }
    return layout_allows(DURABILITY_ZONE, disks, disk_count, scheme) ? DURABILITY_ZONE : DURABILITY_NODE;
}

struct durability_goal durability_goal_of(enum durability rule, enum durability of_layout, bool is_lone_node)
{
    ASSERT(rule >= DURABILITY_DISK && of_layout >= DURABILITY_DISK);
    const enum durability kept = rule < of_layout ? rule : of_layout;
    return (struct durability_goal){ .wanted = rule == DURABILITY_DISK ? DURABILITY_DISK : of_layout,
                                     .kept = kept,
                                     .required = is_lone_node ? DURABILITY_DISK : kept };
}

unsigned durability_width(enum durability level, const struct spread_place *places, uint64_t usable, unsigned m)
{
    if (level < DURABILITY_NODE) {
        return (unsigned)__builtin_popcountll(usable);
    }
    struct census census;
    census_take(&census, domain_level(level), places, usable);
    return census_width(&census, m);
}

enum errc durability_scheme(enum durability level, const struct spread_place *places, uint64_t usable, struct scheme wanted,
                            struct scheme *ret)
{
    const enum errc rc = placement_code(wanted.k, wanted.m, durability_width(level, places, usable, wanted.m), &ret->k, &ret->m);
    if (rc != ERRC_OK) {
        return rc;
    }
    /* Unequal domains need more parity: three disks on two nodes hold 1+2, not 2+1. */
    while (durability_width(level, places, usable, ret->m) < (unsigned)ret->k + ret->m) {
        ASSERT(ret->k > 1 && ret->m < wanted.m);
        ret->k--;
        ret->m++;
    }
    return ERRC_OK;
}
