/* The figures for writes and voters, compared with trying every set of failures. */
#include "server/cluster/safety/machine_count.h"
#include "server/cluster/safety/metadata_tolerance.h"
#include "server/cluster/safety/tolerance.h"
#include "server/cluster/safety/write_tolerance.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define SEEDS 2000

static unsigned draw(unsigned *seed, unsigned below)
{
    return (unsigned)rand_r(seed) % below;
}

typedef bool survives(const void *data, uint64_t left);

static int domains_hit(const struct spread_place *places, uint64_t lost, enum spread_level level)
{
    unsigned domains = 0;
    for (; lost != 0; lost &= lost - 1) {
        domains |= 1U << places[__builtin_ctzll(lost)].domain[level];
    }
    return __builtin_popcount(domains);
}

static struct loss_tolerance tried(const struct spread_place *places, uint64_t members, survives *check, const void *data)
{
    struct loss_tolerance least = TOLERANCE_UNLIMITED;
    for (uint64_t lost = 0; lost <= members; lost++) {
        if ((lost & ~members) == 0 && !check(data, members & ~lost)) {
            const int nodes = domains_hit(places, lost, SPREAD_NODE), zones = domains_hit(places, lost, SPREAD_ZONE);
            least = tolerance_min(least, (struct loss_tolerance){ __builtin_popcountll(lost) - 1, nodes - 1, zones - 1 });
        }
    }
    return tolerance_normalized(least);
}

static void figures_check(unsigned seed, struct loss_tolerance claimed, struct loss_tolerance real, bool knows_zones)
{
    claimed = tolerance_normalized(claimed);
    if (claimed.disks != real.disks || claimed.nodes != real.nodes || claimed.zones > real.zones ||
        (knows_zones && claimed.zones < real.zones)) {
        fail_msg("seed %u: claimed %d, %d, %d; true %d, %d, %d", seed, claimed.disks, claimed.nodes, claimed.zones, real.disks, real.nodes,
                 real.zones);
    }
}

static struct spread_place place_draw(unsigned *seed, unsigned node_count, unsigned zone_count)
{
    const uint16_t node = (uint16_t)draw(seed, node_count), zone = (uint16_t)(node % zone_count);
    return (struct spread_place){ { [SPREAD_ZONE] = zone, [SPREAD_RACK] = zone, [SPREAD_NODE] = node } };
}

/* ---- writes ---- */

struct writing {
    struct group_site site;
    struct scheme class;
    enum durability rule;
    bool is_pair;
};

static struct durability_goal goal_with(const struct writing *writing, uint64_t usable)
{
    const struct group_site *site = &writing->site;
    const bool is_lone = writing->is_pair && domains_hit(site->places, usable, SPREAD_NODE) < 2;
    return durability_goal_of(writing->rule, durability_of_layout(site->places, site->disk_count, writing->class), is_lone);
}

static bool can_write(const void *data, uint64_t left)
{
    const struct writing *writing = data;
    struct scheme scheme;
    return durability_scheme(goal_with(writing, left).required, writing->site.places, left, writing->class, &scheme) == ERRC_OK;
}

static struct writing writing_draw(unsigned seed)
{
    struct writing writing = { .class.k = (uint8_t)(1 + draw(&seed, 4)) };
    writing.class.m = (uint8_t)draw(&seed, 3);
    const unsigned width = (unsigned)writing.class.k + writing.class.m, node_count = 1 + draw(&seed, 6), zone_count = 1 + draw(&seed, 4);
    struct group_site *site = &writing.site;
    site->disk_count = (uint8_t)(width + draw(&seed, 4));
    site->primary = (UINT64_C(1) << width) - 1;
    for (unsigned i = 0; i < site->disk_count; i++) {
        site->places[i] = place_draw(&seed, node_count, zone_count);
        site->usable |= (uint64_t)(draw(&seed, 6) > 0) << i;
    }
    writing.is_pair = domains_hit(site->places, (UINT64_C(1) << site->disk_count) - 1, SPREAD_NODE) == 2;
    writing.rule = draw(&seed, 2) == 0 ? DURABILITY_NODE : DURABILITY_ZONE;
    site->goal = goal_with(&writing, site->usable);
    return writing;
}

static void writes_tolerate_exactly_what_is_claimed(void **state)
{
    (void)state;
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        const struct writing writing = writing_draw(seed);
        const struct group_site *site = &writing.site;
        figures_check(seed, write_tolerance_of_service(site, writing.class, writing.is_pair),
                      tried(site->places, site->usable, can_write, &writing), true);
        const struct loss_tolerance data = write_tolerance_of_data(site, writing.class);
        assert_int_equal(data.disks <= writing.class.m, can_write(&writing, site->usable));
        assert_true(site->goal.required < DURABILITY_NODE || data.nodes > 0);
        assert_true(site->goal.required < DURABILITY_ZONE || data.zones > 0);
    }
}

/* ---- voters ---- */

struct quorum {
    struct voter_status leader;
    struct meta_node nodes[VOTER_MEMBERS_MAX];
    struct spread_place places[VOTER_MEMBERS_MAX];
    uint64_t current, working;
    int majority;
    bool knows_zones;
};

static bool has_majority(const void *data, uint64_t left)
{
    return __builtin_popcountll(left) >= ((const struct quorum *)data)->majority;
}

static bool has_every_change(const void *data, uint64_t left)
{
    return left != 0 && !has_majority(data, ((const struct quorum *)data)->current & ~left);
}

static void quorum_draw(unsigned seed, struct quorum *ret)
{
    static const char *const addresses[] = { "a:1", "b:1", "[::1]:1", "[::2]:1", "ab:1", "a:2", "b:2", "[::1]:2", "[::2]:2", "ab:2" };
    static const char *const zones[] = { "v", "w", "x", "y", "z" };
    const unsigned count = 1 + draw(&seed, 5), zone_count = 1 + draw(&seed, 5);
    *ret = (struct quorum){ .leader.member_count = count + 1, .majority = (int)count / 2 + 1, .knows_zones = draw(&seed, 2) == 0 };
    for (unsigned i = 0; i <= count; i++) { /* the last is a standby */
        const struct spread_place place = ret->places[i] = place_draw(&seed, 5, zone_count);
        struct voter_member_status *member = &ret->leader.members[i];
        ret->nodes[i] = (struct meta_node){ .id = { { (uint8_t)(i + 1) } }, .role = ROLE_METADATA };
        ret->nodes[i].address = slice_str(addresses[place.domain[SPREAD_NODE] + 5 * (i % 2)]);
        ret->nodes[i].zone = slice_str(ret->knows_zones || draw(&seed, 3) > 0 ? zones[place.domain[SPREAD_ZONE]] : "");
        const enum voter_condition least = i == 0 ? VOTER_FULL : VOTER_OFFLINE; /* the first is the leader */
        const enum voter_condition condition = draw(&seed, 4) > 0 ? VOTER_WORKING : least + draw(&seed, VOTER_WORKING - least);
        *member = (struct voter_member_status){ .votes = i < count, .is_current = condition != VOTER_OFFLINE, .condition = condition };
        id_hex(ret->nodes[i].id.bytes, member->node);
        ret->current |= (uint64_t)(member->votes && condition >= VOTER_FULL) << i;
        ret->working |= (uint64_t)(member->votes && condition == VOTER_WORKING) << i;
    }
}

static void voters_tolerate_what_is_claimed_wherever_unlabelled_ones_are(void **state)
{
    static struct quorum quorum;
    (void)state;
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        quorum_draw(seed, &quorum);
        const struct meta_cluster_reply map = { .node_count = quorum.leader.member_count, .nodes = quorum.nodes };
        const struct key_shares shares = { (uint16_t)quorum.majority, (uint16_t)(map.node_count - 1) };
        const struct metadata_tolerance claimed = metadata_tolerance_of_voters(&quorum.leader, &map, shares);
        const struct loss_tolerance of_majority = tried(quorum.places, quorum.current, has_majority, &quorum);
        figures_check(seed, claimed.quorum, tried(quorum.places, quorum.working, has_majority, &quorum), quorum.knows_zones);
        figures_check(seed, claimed.key_shares, of_majority, quorum.knows_zones);
        figures_check(seed, claimed.copies, tried(quorum.places, quorum.current, has_every_change, &quorum), quorum.knows_zones);
    }
}

static void the_voters_that_need_the_fewest_disks_fall_first(void **state)
{
    static const struct {
        uint8_t fatal_disks[3];
        int tolerated;
    } cases[] = { { { 0, 0, 0 }, 1 }, { { 2, 2, 2 }, 3 }, { { 2, 1, 2 }, 2 }, { { 1, 2, 1 }, 1 } };
    static struct voter_status leader = { .member_count = 3 };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        for (unsigned k = 0; k < leader.member_count; k++) {
            const uint8_t disks = cases[i].fatal_disks[k];
            leader.members[k] = (struct voter_member_status){ .votes = true, .condition = VOTER_WORKING, .spread = { disks, 0, disks } };
        }
        const struct metadata_tolerance claimed =
            metadata_tolerance_of_voters(&leader, &(struct meta_cluster_reply){ .node_count = 0 }, (struct key_shares){ 0, 0 });
        assert_int_equal(claimed.quorum.disks, cases[i].tolerated);
        assert_int_equal(claimed.copies.disks, cases[i].tolerated);
    }
}

static void only_storage_nodes_that_remain_share_a_host(void **state)
{
    struct meta_node nodes[] = {
        { .role = ROLE_STORAGE_NODE, .address = slice_str("a:1") },
        { .role = ROLE_STORAGE_NODE, .address = slice_str("b:1") },
        { .role = ROLE_METADATA, .address = slice_str("a:2") },
        { .role = ROLE_STORAGE_NODE, .address = slice_str("a:3") },
    };
    const struct meta_cluster_reply map = { .node_count = 4, .nodes = nodes };
    (void)state;
    assert_int_equal(machine_most_nodes(&map), 2);
    nodes[3].state = META_NODE_REMOVED_FOR_EVER;
    assert_int_equal(machine_most_nodes(&map), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writes_tolerate_exactly_what_is_claimed),
        cmocka_unit_test(voters_tolerate_what_is_claimed_wherever_unlabelled_ones_are),
        cmocka_unit_test(the_voters_that_need_the_fewest_disks_fall_first),
        cmocka_unit_test(only_storage_nodes_that_remain_share_a_host),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
