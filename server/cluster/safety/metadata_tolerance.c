#include "server/cluster/safety/metadata_tolerance.h"

#include "server/cluster/safety/machine_count.h"
#include "server/cluster/safety/tolerance.h"

#include <string.h>

struct voters {
    unsigned count;
    uint64_t current, working;                                       /* bits. A full voter is current, but not working */
    struct slice hosts[VOTER_MEMBERS_MAX], zones[VOTER_MEMBERS_MAX]; /* empty: unknown */
    int mirrors[VOTER_MEMBERS_MAX], fatal_disks[VOTER_MEMBERS_MAX];  /* how many disks must fail to lose its log, and to stop it */
};

static struct slice zone_of(const struct meta_cluster_reply *map, const struct meta_node *voter)
{
    struct slice zone = voter->zone;
    for (uint32_t i = 0; zone.len == 0 && i < map->node_count; i++) {
        if (machine_is_storage_node(&map->nodes[i]) && slice_equal(machine_host(&map->nodes[i]), machine_host(voter))) {
            zone = map->nodes[i].zone;
        }
    }
    return zone;
}

static void voters_add(struct voters *voters, const struct meta_cluster_reply *map, const struct voter_member_status *member)
{
    struct node_id id;
    const struct meta_node *node = id_from_hex(member->node, strlen(member->node), id.bytes) ? meta_cluster_node(map, id) : NULL;
    if (node != NULL) {
        voters->hosts[voters->count] = machine_host(node);
        voters->zones[voters->count] = zone_of(map, node);
    }
    voters->current |= (uint64_t)voter_condition_keeps_up(member->condition) << voters->count;
    voters->working |= (uint64_t)(member->condition == VOTER_WORKING) << voters->count;
    voters->mirrors[voters->count] = MAX(member->spread.mirrors, 1);
    voters->fatal_disks[voters->count] = MAX(member->spread.fatal_disks, 1);
    voters->count++;
}

static uint64_t members_named(const struct slice *names, uint64_t members, struct slice name)
{
    uint64_t named = 0;
    for (unsigned i = 0; i < VOTER_MEMBERS_MAX; i++) {
        named |= (uint64_t)(name.len > 0 && slice_equal(names[i], name)) << i;
    }
    return named & members;
}

/* A domain is numbered by its first member. Those without a name join the largest. */
static void domains_number(const struct slice *names, uint64_t members, enum spread_level level, struct spread_place *places)
{
    uint64_t largest = 0;
    for (unsigned i = 0; i < VOTER_MEMBERS_MAX; i++) {
        const uint64_t domain = members_named(names, members, names[i]);
        largest = __builtin_popcountll(domain) > __builtin_popcountll(largest) ? domain : largest;
    }
    for (unsigned i = 0; i < VOTER_MEMBERS_MAX; i++) {
        const uint64_t domain = names[i].len > 0 ? members_named(names, members, names[i]) : largest;
        places[i].domain[level] = (uint16_t)__builtin_ffsll((long long)domain);
    }
}

/* The losses that leave `needed` of these members. */
static struct loss_tolerance members_tolerance(const struct voters *voters, uint64_t members, int needed)
{
    struct spread_place places[VOTER_MEMBERS_MAX] = { 0 };
    domains_number(voters->hosts, members, SPREAD_NODE, places);
    domains_number(voters->zones, members, SPREAD_ZONE, places);
    return durability_tolerance(places, members, (unsigned)MAX(needed, 1));
}

/* One voter more than `tolerance` allows has to fall, and those that need the fewest disks fall first. */
static void disks_weigh(struct loss_tolerance *tolerance, uint64_t members, const int *disks)
{
    for (int falling = tolerance->disks + 1; falling > 0 && members != 0; falling--) {
        unsigned weakest = (unsigned)__builtin_ctzll(members);
        for (unsigned i = weakest; i < VOTER_MEMBERS_MAX; i++) {
            weakest = (members >> i & 1) != 0 && disks[i] < disks[weakest] ? i : weakest;
        }
        tolerance->disks += disks[weakest] - 1;
        members &= ~(UINT64_C(1) << weakest);
    }
}

struct metadata_tolerance metadata_tolerance_of_voters(const struct voter_status *leader, const struct meta_cluster_reply *map,
                                                       struct key_shares shares)
{
    struct voters voters = { .count = 0 };
    for (unsigned i = 0; i < leader->member_count; i++) {
        if (leader->members[i].votes) {
            voters_add(&voters, map, &leader->members[i]);
        }
    }
    const int majority = (int)voters.count / 2 + 1, current = __builtin_popcountll(voters.current);
    struct metadata_tolerance tolerance = {
        .copies = members_tolerance(&voters, voters.current, current - majority + 1), /* the latest change may be on any majority */
        .quorum = members_tolerance(&voters, voters.working, majority),
        .whole_quorum = members_tolerance(&voters, (UINT64_C(1) << voters.count) - 1, majority),
        .key_shares = TOLERANCE_UNLIMITED,
    };
    disks_weigh(&tolerance.copies, voters.current, voters.mirrors);
    disks_weigh(&tolerance.quorum, voters.working, voters.fatal_disks);
    disks_weigh(&tolerance.whole_quorum, (UINT64_C(1) << voters.count) - 1, voters.fatal_disks);
    if (shares.threshold > 0) {
        const int without_share = MAX(current - shares.holders, 0);
        tolerance.key_shares = members_tolerance(&voters, voters.current, shares.threshold + without_share);
    }
    return tolerance;
}

/* Changes need half of the directories (metadata/README.md, "Generations"). */
struct metadata_tolerance metadata_tolerance_of_mirrors(const struct voter_status *voter, unsigned disk_count, unsigned online_count,
                                                        struct key_shares shares)
{
    const int half = (int)(disk_count + 1) / 2, online = (int)online_count;
    struct metadata_tolerance tolerance = {
        .copies.disks = MIN((int)(voter->replicas_wanted - voter->replicas_behind), online) - 1,
        .quorum.disks = online - half,
        .whole_quorum.disks = (int)disk_count - half,
        .key_shares = TOLERANCE_UNLIMITED,
    };
    if (shares.threshold > 0) {
        tolerance.key_shares = (struct loss_tolerance){ .disks = MIN(shares.holders, online) - shares.threshold };
    }
    return tolerance;
}
