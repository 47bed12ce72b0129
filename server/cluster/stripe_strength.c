#include "server/cluster/stripe_strength.h"

#include "server/cluster/roles/server_node.h"
#include "server/cluster/safety/stripe_judge.h"
#include "server/cluster/safety/tolerance.h"
#include "server/server.h"
#include "upkeep/rebuild_plan.h"

#include <string.h>

#define WALK_ROWS 1000
#define QUERY_GROUPS_MAX 2048
#define FEW_EXTENTS      10000 /* so few may be read one by one */

bool strength_disk_up(struct server *server, struct disk_id id)
{
    enum disk_state state = server_disk_state(server, id);
    return state == DISK_ONLINE || state == DISK_FULL;
}

static bool all_disks_up(struct server *server, const struct meta_cluster_reply *map)
{
    for (uint32_t i = 0; i < map->disk_count; i++) {
        if (map->disks[i].state != META_DISK_REMOVED && !strength_disk_up(server, map->disks[i].id)) {
            return false;
        }
    }
    return true;
}

/* The index of the group's first sweep, or of the first one of a later group. */
static uint32_t sweeps_find(const struct meta_cluster_reply *map, uint32_t group)
{
    uint32_t low = 0;
    for (uint32_t high = map->sweep_count; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        if (map->sweeps[middle].group < group) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool strength_awaits_sweep(const struct meta_cluster_reply *map, const struct extent *extent, unsigned shard)
{
    for (uint32_t i = sweeps_find(map, extent->group); i < map->sweep_count && map->sweeps[i].group == extent->group; i++) {
        const struct meta_sweep *sweep = &map->sweeps[i];
        if (sweep->position == extent->position[shard] && memcmp(extent->id.bytes, sweep->from.bytes, ID_BYTES) > 0) {
            return true;
        }
    }
    return false;
}

/* Bits of the positions whose disks are up. */
uint64_t strength_group_up(struct server *server, const struct meta_group *group)
{
    uint64_t up = 0;
    for (unsigned i = 0; i < group->disk_count; i++) {
        up |= (strength_disk_up(server, group->disks[i]) ? UINT64_C(1) : 0) << i;
    }
    return up;
}

/* Bits by index. */
static uint32_t shards_online(const struct meta_cluster_reply *map, uint64_t up, const struct extent *extent)
{
    uint32_t online = 0;
    for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m; i++) {
        bool there = (extent->missing >> i & 1) == 0 && extent->position[i] < GROUP_DISKS_MAX &&
                     (up >> extent->position[i] & 1) != 0 && !strength_awaits_sweep(map, extent, i);
        online |= (uint32_t)there << i;
    }
    return online;
}

void strength_add(struct strength *strength, const struct meta_cluster_reply *map, uint64_t up, const struct extent *extent, bool is_narrow,
                  const struct meta_tally_amount *amount)
{
    const uint64_t stripes = amount->stripes;
    const int away = extent->code.k + extent->code.m - __builtin_popcount(shards_online(map, up, extent));
    if (is_narrow) {
        strength->stripes_narrow += stripes;
    } else if (rebuild_wanted(extent)) {
        strength->extents_queued += amount->extents;
        strength->stripes_queued += stripes;
    }
    strength->extents += amount->extents;
    strength->stripes += stripes;
    if (away > extent->code.m) {
        strength->stripes_unreadable += stripes;
    } else if (away > 0) {
        strength->stripes_missing[away - 1] += stripes;
    } else if (meta_extent_smaller(extent) && !is_narrow) {
        strength->stripes_smaller += stripes;
    } else {
        strength->extents_full += amount->extents;
        strength->stripes_full += stripes;
    }
}

enum errc strength_walk(struct server *server, const struct meta_group *group, strength_extent *see, void *data,
                        struct error *e)
{
    META_PAGES(pages, .type = META_QRY_GROUP_EXTENTS, .from = group->id, .limit = WALK_ROWS);
    while (meta_pages_next(&server->context, &pages, e)) {
        const uint64_t up = strength_group_up(server, group);
        for (uint32_t i = 0; i < pages.call.op.repair.count; i++) {
            see(data, group, up, &pages.call.op.repair.extents[i]);
        }
    }
    return pages.status;
}

/* ---- tallies ---- */

static bool survey_wants(const struct strength_survey *survey, const struct meta_group *group)
{
    return survey->wants_group == NULL || survey->wants_group(survey->data, group);
}

static void on_walked_extent(void *data, const struct meta_group *group, uint64_t up, const struct extent *extent)
{
    const struct strength_survey *survey = data;
    const struct meta_tally tally = meta_tally_of(extent);
    survey->see(survey->data, group, up, extent, &tally.amount);
}

/* Takes the place of tallies where the metadata has none. */
static enum errc survey_walk(struct server *server, struct strength_survey survey, uint32_t first, struct error *e)
{
    enum errc rc = ERRC_OK;
    for (uint32_t i = first; rc == ERRC_OK && i < survey.map->group_count; i++) {
        if (survey.wants_degraded || survey_wants(&survey, &survey.map->groups[i])) {
            rc = strength_walk(server, &survey.map->groups[i], on_walked_extent, &survey, e);
        }
    }
    return rc;
}

/* Asks about the groups from the index `first` on. */
static enum errc tallies_ask(struct server *server, const struct strength_survey *survey, uint32_t first, struct meta_call *call,
                             struct error *e)
{
    const struct meta_group *groups = survey->map->groups;
    struct meta_query query = { .type = META_QRY_TALLIES, .from = groups[first].id };
    struct enc wanted = ENC_INIT;
    for (uint32_t i = first; i < survey->map->group_count && i - first < QUERY_GROUPS_MAX; i++) {
        query.marker_seq = groups[i].id;
        if (survey_wants(survey, &groups[i])) {
            enc_u32(&wanted, groups[i].id);
        }
    }
    query.ids = enc_slice(&wanted);
    const enum errc rc = meta_call_query(&server->context, call, &query, e);
    enc_free(&wanted);
    return rc;
}

/* Moves *at behind the page's tallies of this group. */
static void group_show(struct server *server, const struct strength_survey *survey, const struct meta_group *group,
                       const struct meta_tallies_reply *page, uint32_t *at)
{
    while (*at < page->count && page->tallies[*at].group < group->id) {
        ++*at;
    }
    if (*at == page->count || page->tallies[*at].group != group->id || !(survey->wants_degraded || survey_wants(survey, group))) {
        return;
    }
    const uint64_t up = strength_group_up(server, group);
    for (; *at < page->count && page->tallies[*at].group == group->id; ++*at) {
        const struct extent sample = meta_tally_sample(&page->tallies[*at]);
        survey->see(survey->data, group, up, &sample, &page->tallies[*at].amount);
    }
}

enum errc strength_tally(struct server *server, const struct strength_survey *survey, struct error *e)
{
    if (survey->always_walks) {
        return survey_walk(server, *survey, 0, e);
    }
    META_CALL(call);
    const struct meta_cluster_reply *map = survey->map;
    const struct meta_tallies_reply *page = &call.op.tallies;
    for (uint32_t i = 0; i < map->group_count;) {
        const enum errc rc = tallies_ask(server, survey, i, &call, e);
        if (rc != ERRC_OK && rc != ERRC_FORMAT) {
            return rc;
        }
        if (rc == ERRC_FORMAT || !page->is_counted || page->next_group <= map->groups[i].id) {
            if (e != NULL) {
                error_clear(e);
            }
            return survey->never_walks ? error_set(e, ERRC_NOT_FOUND, "the extents are not counted yet")
                                       : survey_walk(server, *survey, i, e);
        }
        for (uint32_t at = 0; i < map->group_count && map->groups[i].id < page->next_group; i++) {
            group_show(server, survey, &map->groups[i], page, &at);
        }
    }
    return ERRC_OK;
}

/* ---- the whole cluster ---- */

struct count_all {
    struct server *server;
    const struct meta_cluster_reply *map;
    struct stripe_judge judge;
    struct strength strength;
};

/* Whether the group may lack shards that no record calls missing. */
static bool is_impaired(void *data, const struct meta_group *group)
{
    const struct count_all *all = data;
    const uint32_t sweep = sweeps_find(all->map, group->id);
    return (sweep < all->map->sweep_count && all->map->sweeps[sweep].group == group->id) ||
           __builtin_popcountll(strength_group_up(all->server, group)) < group->disk_count;
}

static void on_tally(void *data, const struct meta_group *group, uint64_t up, const struct extent *sample,
                     const struct meta_tally_amount *amount)
{
    struct count_all *all = data;
    struct strength *strength = &all->strength;
    if (amount->extents == 0) {
        return;
    }
    strength_add(strength, all->map, up, sample, stripe_judge_is_narrow(&all->judge, group, sample), amount);
    strength->stripes_crowded += stripe_judge_is_crowded(&all->judge, group, sample) ? amount->stripes : 0;
    const uint32_t online = shards_online(all->map, up, sample);
    strength->weakest = tolerance_min(strength->weakest, stripe_judge_tolerance(&all->judge, group, sample, online));
}

/* What was not seen is whole. Writes since the totals were read can make them smaller than what was seen. */
static void rest_add(struct strength *strength, const struct meta_status *totals)
{
    if (totals->extents > strength->extents) {
        strength->extents_full += totals->extents - strength->extents;
        strength->extents = totals->extents;
    }
    if (totals->stripes > strength->stripes) {
        strength->stripes_full += totals->stripes - strength->stripes;
        strength->stripes = totals->stripes;
    }
}

/* The map is asked first: a sweep that it does not show any more has marked what the counters are asked for next. */
static enum errc groups_count(struct server *server, bool reads_all, struct strength *ret_strength, struct error *e)
{
    META_CALL(map);
    META_CALL(totals);
    struct count_all all = { .server = server, .map = &map.op.cluster, .judge.map = server->map, .strength.weakest = TOLERANCE_UNLIMITED };
    enum errc rc = meta_call_map(&server->context, &map, e);
    if (rc == ERRC_OK) {
        rc = meta_call_query(&server->context, &totals, &(struct meta_query){ .type = META_QRY_STATUS }, e);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    if (reads_all) {
        const bool has_many = totals.op.service_status.extents > FEW_EXTENTS;
        rc = strength_tally(server, &(struct strength_survey){ all.map, NULL, on_tally, &all, .never_walks = has_many }, e);
    } else if (totals.op.service_status.stripes_degraded > 0 || all.map->sweep_count > 0 || !all_disks_up(server, all.map)) {
        rc = strength_tally(server, &(struct strength_survey){ all.map, is_impaired, on_tally, &all, .wants_degraded = true }, e);
    }
    rest_add(&all.strength, &totals.op.service_status);
    *ret_strength = all.strength;
    return rc;
}

enum errc strength_count(struct server *server, struct strength *ret_strength, struct error *e)
{
    return groups_count(server, false, ret_strength, e);
}

enum errc strength_count_all(struct server *server, struct strength *ret_strength, struct error *e)
{
    return groups_count(server, true, ret_strength, e);
}
