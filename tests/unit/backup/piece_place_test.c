/* On random layouts, a piece of the metadata backup survives whatever an object of the strongest class can. */
#include "common/cluster/placement.h"
#include "features/backup/piece_place.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define DISKS_MAX 64

static unsigned draw(uint64_t *seed, unsigned count)
{
    *seed = placement_hash_next(*seed + 1);
    return (unsigned)(*seed % count);
}

static void layout_check(uint64_t seed)
{
    struct roster_disk disks[DISKS_MAX];
    struct spread_place writable[DISKS_MAX];
    struct map_roster roster = { .disks = disks, .count = 1 + draw(&seed, DISKS_MAX) };
    roster.strongest.k = (uint8_t)(1 + draw(&seed, CODE_K_MAX));
    roster.strongest.m = (uint8_t)(1 + draw(&seed, CODE_M_MAX));
    const unsigned nodes = 1 + draw(&seed, 12), zones = 1 + draw(&seed, 4);
    unsigned writable_count = 0;
    for (unsigned i = 0; i < roster.count; i++) {
        const uint16_t node = (uint16_t)draw(&seed, nodes), zone = (uint16_t)(node % zones);
        disks[i] = (struct roster_disk){ .id.bytes[0] = (uint8_t)i, .place.domain = { zone, zone, node }, .standing = ROSTER_GOOD };
        if (draw(&seed, 4) == 0) {
            disks[i].standing = (enum roster_standing)draw(&seed, ROSTER_DOUBTFUL);
        } else {
            writable[writable_count++] = disks[i].place;
        }
    }
    const struct piece_place place = piece_place_choose(&roster, seed);
    assert_int_equal(place.scheme.k == 0, writable_count < 2);
    if (place.scheme.k == 0) {
        return;
    }
    uint64_t used = 0;
    for (unsigned i = 0; i < piece_place_shards(&place); i++) {
        assert_int_equal(place.disks[i]->standing, ROSTER_GOOD);
        used |= UINT64_C(1) << place.disks[i]->id.bytes[0];
    }
    assert_int_equal(__builtin_popcountll(used), place.scheme.k + place.scheme.m);
    assert_true(place.scheme.k <= roster.strongest.k);
    assert_true(place.scheme.m >= roster.strongest.m || place.scheme.m == writable_count - 1);
    assert_true(place.scheme.m >= 3 || writable_count < roster.strongest.k + 3u);
    const enum durability of_objects = durability_of_layout(writable, writable_count, roster.strongest);
    assert_true(piece_place_tolerance(&place).nodes > 0 || of_objects < DURABILITY_NODE);
    assert_true(piece_place_tolerance(&place).zones > 0 || of_objects < DURABILITY_ZONE);
}

static void a_piece_is_as_safe_as_any_object(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 3000; seed++) {
        layout_check(seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(a_piece_is_as_safe_as_any_object) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
