/* The durability rule against an exhaustive search, on random layouts. */
#include "common/cluster/durability.h"
#include "common/cluster/placement.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define ROUNDS    3000
#define NODES     5
#define DISKS_MAX 10

static uint64_t random_state;
static struct spread_place places[DISKS_MAX];
static unsigned disk_count;

static unsigned below(unsigned limit)
{
    random_state = placement_hash_next(random_state);
    return (unsigned)(random_state % limit);
}

static void layout_draw(uint64_t seed)
{
    random_state = seed;
    const unsigned nodes = 1 + below(NODES), zones = 1 + below(3);
    disk_count = 1 + below(DISKS_MAX);
    for (unsigned i = 0; i < disk_count; i++) {
        const unsigned node = below(nodes);
        places[i] = (struct spread_place){ { (uint16_t)(node % zones), (uint16_t)(node % zones), (uint16_t)node } };
    }
}

/* One less than the smallest set of domains whose loss leaves fewer than k shards. */
static int tolerance_search(enum spread_level level, uint64_t shards, unsigned k)
{
    int smallest = NODES;
    for (unsigned lost = 0; lost < 1U << NODES; lost++) {
        unsigned left = 0;
        for (unsigned i = 0; i < disk_count; i++) {
            left += (shards >> i & 1) != 0 && (lost >> places[i].domain[level] & 1) == 0;
        }
        if (left < k && __builtin_popcount(lost) < smallest) {
            smallest = __builtin_popcount(lost);
        }
    }
    return smallest - 1;
}

static void tolerances_are_those_of_the_worst_loss(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < ROUNDS; seed++) {
        layout_draw(seed);
        const unsigned shards = below(1U << disk_count), k = 1 + below(4);
        const struct loss_tolerance tolerance = durability_tolerance(places, shards, k);
        assert_int_equal(tolerance.nodes, tolerance_search(SPREAD_NODE, shards, k));
        assert_int_equal(tolerance.zones, tolerance_search(SPREAD_ZONE, shards, k));
    }
}

static unsigned widest_search(enum durability level, uint64_t usable, struct scheme class)
{
    unsigned widest = 0;
    for (uint64_t set = usable; set != 0; set = (set - 1) & usable) {
        const unsigned width = (unsigned)__builtin_popcountll(set), k = width > class.m ? width - class.m : 1;
        if (width > widest && k <= class.k && durability_of(places, set, (struct scheme){ (uint8_t)k, (uint8_t)(width - k) }) >= level) {
            widest = width;
        }
    }
    return widest;
}

static void placements_are_safe_and_as_wide_as_can_be(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < ROUNDS; seed++) {
        layout_draw(seed);
        const struct scheme class = { (uint8_t)(1 + below(5)), (uint8_t)(1 + below(4)) };
        const enum durability level = below(2) == 0 ? DURABILITY_NODE : DURABILITY_ZONE;
        const uint64_t all = (1U << disk_count) - 1, usable = below(3) == 0 ? all : below(1U << disk_count);
        const struct placement_view group = { (uint8_t)disk_count, class.m, below(1U << disk_count), places };
        const struct extent_id id = { { (uint8_t)seed } };
        const unsigned widest = widest_search(level, usable, class);
        struct scheme scheme;
        uint8_t positions[CODE_SHARDS_MAX];
        assert_int_equal(placement_fit(id, group, usable, level, class, &scheme, positions), widest > 0 ? ERRC_OK : ERRC_UNAVAILABLE);
        if (usable == all && disk_count >= (unsigned)class.k + class.m) {
            assert_int_equal(durability_of_layout(places, disk_count, class) >= level, widest == (unsigned)class.k + class.m);
        }
        if (widest == 0) {
            continue;
        }
        uint64_t taken = 0;
        assert_true(scheme.k <= class.k && scheme.m <= class.m && (unsigned)scheme.k + scheme.m == widest);
        for (unsigned i = 0; i < widest; i++) {
            taken |= UINT64_C(1) << positions[i];
        }
        assert_int_equal(__builtin_popcountll(taken & usable), widest);
        assert_true(tolerance_search(level == DURABILITY_ZONE ? SPREAD_ZONE : SPREAD_NODE, taken, scheme.k) >= 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tolerances_are_those_of_the_worst_loss),
        cmocka_unit_test(placements_are_safe_and_as_wide_as_can_be),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
