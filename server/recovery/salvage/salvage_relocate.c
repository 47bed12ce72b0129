/*
 * Salvage follows shards that a repair, a drain or a rebalance has moved since the backup.
 *
 * It merges the sorted lists of all disks, so it sees each extent's shards together with one page per disk in memory. For one extent:
 *   1 the group gets the disks that it lacks (salvage_place.c)   a crash leaves unused spares
 *   2 the record gets the new places, by compare-and-set         done
 */
#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "server/cluster/upkeep_setting.h"
#include "server/recovery/salvage/salvage_parts.h"
#include "server/server.h"

#include <string.h>

#define NAME_BYTES (ID_BYTES + 1)
#define PAGE_ROWS  1000
#define FOUND_MAX  (4 * CODE_SHARDS_MAX) /* a shard may have copies that were not freed yet */

struct cursor {
    struct salvage_list list;
    size_t at; /* in list.names */
};

struct found {
    uint32_t count;
    struct salvage_shard shards[FOUND_MAX];
};

/* NULL: the disk has no more. */
static const uint8_t *cursor_name(struct salvage_walk *walk, struct cursor *cursor)
{
    if (cursor->at == cursor->list.names.len && !cursor->list.has_ended) {
        salvage_list_next(walk, &cursor->list);
        cursor->at = 0;
    }
    return cursor->at < cursor->list.names.len ? cursor->list.names.data + cursor->at : NULL;
}

/* By the next extent and then by disk. Cursors that have ended come last. */
static bool cursor_precedes(struct salvage_walk *walk, struct cursor *a, struct cursor *b)
{
    const uint8_t *name_a = cursor_name(walk, a);
    const uint8_t *name_b = cursor_name(walk, b);
    if (name_a == NULL || name_b == NULL) {
        return name_a != NULL;
    }
    const int order = memcmp(name_a, name_b, ID_BYTES);
    return order != 0 ? order < 0 : a->list.disk < b->list.disk;
}

/* The cursors are a binary heap. Moves the one at `at` down to its place. */
static void cursor_sink(struct salvage_walk *walk, struct cursor *cursors, unsigned at)
{
    for (unsigned child = 2 * at + 1; child < walk->disk_count; child = 2 * at + 1) {
        if (child + 1 < walk->disk_count && cursor_precedes(walk, &cursors[child + 1], &cursors[child])) {
            child++;
        }
        if (!cursor_precedes(walk, &cursors[child], &cursors[at])) {
            return;
        }
        const struct cursor sunk = cursors[at];
        cursors[at] = cursors[child];
        cursors[child] = sunk;
        at = child;
    }
}

/* The shards of the next extent. False: there is none. */
static bool found_next(struct salvage_walk *walk, struct cursor *cursors, struct found *ret)
{
    const uint8_t *name = walk->disk_count > 0 ? cursor_name(walk, &cursors[0]) : NULL;
    if (name == NULL) {
        return false;
    }
    struct extent_id id;
    memcpy(id.bytes, name, ID_BYTES);
    ret->count = 0;
    for (; name != NULL && memcmp(name, id.bytes, ID_BYTES) == 0; name = cursor_name(walk, &cursors[0])) {
        if (ret->count < FOUND_MAX) {
            ret->shards[ret->count++] = (struct salvage_shard){ id, (uint16_t)cursors[0].list.disk, name[ID_BYTES] };
        }
        cursors[0].at += NAME_BYTES;
        cursor_sink(walk, cursors, 0);
    }
    return true;
}

/* Moves the shards that are where the record says to the front, where they are preferred to copies. Returns their number. */
static uint32_t recorded_first(const struct salvage_walk *walk, const struct extent *extent, struct found *found)
{
    const struct meta_group *group = meta_cluster_group(&walk->map, extent->group);
    uint32_t recorded = 0;
    for (uint32_t i = 0; group != NULL && i < found->count; i++) {
        const struct salvage_shard shard = found->shards[i];
        if (shard.index < extent->code.k + extent->code.m && extent->position[shard.index] < group->disk_count &&
            disk_id_equal(group->disks[extent->position[shard.index]], walk->disks[shard.disk].id)) {
            found->shards[i] = found->shards[recorded];
            found->shards[recorded++] = shard;
        }
    }
    return recorded;
}

/* Its own, unless that is a converted server's group, which cannot take more disks. */
static const struct meta_group *group_choose(const struct salvage_walk *walk, const struct extent *extent)
{
    const struct meta_group *own = meta_cluster_group(&walk->map, extent->group);
    for (uint32_t i = 0; own != NULL && own->class_k == 0 && i < walk->map.group_count; i++) {
        const struct meta_group *group = &walk->map.groups[i];
        if (group->class_k >= extent->class_k && group->class_m == extent->class_m && group->medium == MEDIUM_ANY) {
            return group;
        }
    }
    return own;
}

static unsigned shards_in_group(const struct salvage_walk *walk, const struct found *found, const struct meta_group *group)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < found->count; i++) {
        for (unsigned position = 0; position < group->disk_count; position++) {
            count += disk_id_equal(group->disks[position], walk->disks[found->shards[i].disk].id);
        }
    }
    return count;
}

/* Moves the extent to the group of its scheme that has most of its shards. False if the scheme has no groups. */
static bool scheme_group_choose(const struct salvage_walk *walk, const struct found *found, struct extent *extent)
{
    const struct extent_code code = extent->code;
    const uint8_t medium = cluster_map_group_medium(walk->server->map, extent->group);
    unsigned best_rank = 0;
    for (uint32_t i = 0; i < walk->map.group_count; i++) {
        const struct meta_group *group = &walk->map.groups[i];
        if (group->class_m != code.m || (group->class_k != code.k && code.k > 1)) {
            continue;
        }
        const unsigned rank = 1 + 2 * shards_in_group(walk, found, group) + (group->medium == medium);
        if (rank > best_rank) {
            best_rank = rank;
            extent->group = group->id;
        }
    }
    return best_rank > 0;
}

/* An extent was upgraded if its shards have a scheme that its class cannot have. Without groups for that, it is readable in its own. */
static void upgrade_follow(struct salvage_walk *walk, const struct found *found, struct extent *extent)
{
    if (extent->code.k <= extent->class_k && extent->code.m <= extent->class_m) {
        return;
    }
    extent->class_k = extent->code.k;
    extent->class_m = extent->code.m;
    extent->upgrade = (struct extent_upgrade){ 0 };
    if (!scheme_group_choose(walk, found, extent) && salvage_groups_make(walk, &extent->code)) {
        (void)scheme_group_choose(walk, found, extent);
    }
}

/* After two changes of scheme, other shards may have the very names and places of the recorded ones. */
static bool is_recoded(struct salvage_walk *walk, const struct extent *extent, struct found found)
{
    struct extent_code code;
    return salvage_code_choose(walk, RPC_NODE_SHARD_STAT, found.shards, &found.count, &code) && !salvage_code_equal(&code, &extent->code);
}

static int spare_count(const struct extent *extent)
{
    return extent->code.m - __builtin_popcount(extent->missing);
}

/* A copy that the lost metadata was about to free. The repair worker frees the places of a retired set that no record names. */
static enum errc copy_retire(struct salvage_walk *walk, const struct extent *extent, const struct salvage_shard *copy)
{
    struct meta_command command = { .type = META_CMD_EXTENT_MOVES, .extent_moves = { *extent } };
    uint8_t *positions = command.extent_moves.after.position;
    const unsigned count = (unsigned)extent->code.k + extent->code.m;
    const unsigned position = copy->index < count ? salvage_group_position(walk, extent->group, copy) : GROUP_DISKS_MAX;
    if (position == GROUP_DISKS_MAX) {
        return ERRC_OK;
    }
    uint8_t *same = memchr(positions, (int)position, count); /* the positions of a set have to differ */
    if (same != NULL) {
        *same = positions[copy->index];
    }
    positions[copy->index] = (uint8_t)position;
    uint8_t outcome = META_OK;
    return meta_call_outcome(&walk->server->context, &command, &outcome, walk->e);
}

/* Only of an extent whose recorded shards are all intact. */
static enum errc copies_discard(struct salvage_walk *walk, struct extent extent, const struct found *found, uint32_t recorded)
{
    enum errc rc = ERRC_OK;
    if (salvage_extent_verify(walk, &extent) && extent.missing == 0) {
        for (uint32_t i = recorded; i < found->count && rc == ERRC_OK; i++) {
            rc = copy_retire(walk, &extent, &found->shards[i]);
        }
    }
    return rc;
}

/*
 * Too few shards were found; fsck names the objects if they are unreadable. After a partial salvage the rest may be on a disk that comes
 * back. A move by the old record would fail and free its targets, which may be just those shards. So the record is told what it lacks:
 * then repair only looks for the marked shards, and takes back those that it finds.
 */
static enum errc incomplete_note(struct salvage_walk *walk, const struct extent *extent, uint32_t present)
{
    const uint32_t all = (uint32_t)((UINT64_C(1) << (extent->code.k + extent->code.m)) - 1);
    const struct meta_command command = { .type = META_CMD_EXTENT_MISSING, .extent_missing = { extent->id, all & ~present } };
    uint8_t outcome = META_OK;
    atomic_fetch_add(&walk->salvage->counts.incomplete, 1);
    return walk->salvage->partial ? meta_call_outcome(&walk->server->context, &command, &outcome, walk->e) : ERRC_OK;
}

/* `after` has every intact shard of `before` in the same place, and some more. */
static bool only_adds(const struct extent *before, const struct extent *after)
{
    if (before->group != after->group || !salvage_code_equal(&before->code, &after->code) || (after->missing & ~before->missing) != 0) {
        return false;
    }
    for (unsigned i = 0; i < (unsigned)before->code.k + before->code.m; i++) {
        if ((before->missing >> i & 1) == 0 && before->position[i] != after->position[i]) {
            return false;
        }
    }
    return after->missing != before->missing;
}

/*
 * Repair is paused until the first salvage has finished. Later a list may name copies that it is writing or about to free, so then
 * an extent that can be read as it is recorded keeps all that it has.
 */
static enum errc extent_relocate(struct salvage_walk *walk, struct extent before, struct found *found, bool is_repair_paused)
{
    const uint32_t recorded = recorded_first(walk, &before, found);
    const struct meta_group *group = group_choose(walk, &before);
    uint32_t present = 0;
    for (uint32_t i = 0; i < recorded; i++) {
        present |= UINT32_C(1) << found->shards[i].index;
    }
    if (group == NULL || (recorded == found->count && !is_recoded(walk, &before, *found))) {
        /* The lists may lack shards of an extent that a client wrote while they were read. */
        const bool is_readable = found->count >= before.code.k || salvage_extent_verify(walk, &before);
        return is_readable ? ERRC_OK : incomplete_note(walk, &before, present);
    }
    if (recorded == (uint32_t)before.code.k + before.code.m && !is_recoded(walk, &before, *found)) {
        return copies_discard(walk, before, found, recorded);
    }
    struct extent after = before;
    after.group = group->id;
    after.epoch++;
    const bool must_keep = !is_repair_paused && salvage_extent_verify(walk, &before);
    if (must_keep && before.missing == 0) {
        return copies_discard(walk, before, found, recorded);
    }
    const uint32_t listed = found->count;
    if (!salvage_code_choose(walk, RPC_NODE_SHARD_VERIFY, found->shards, &found->count, &after.code)) {
        return must_keep ? ERRC_OK : incomplete_note(walk, &before, present);
    }
    upgrade_follow(walk, found, &after);
    if (!salvage_group_enter(walk, found->shards, found->count, &after)) {
        return must_keep ? ERRC_OK : incomplete_note(walk, &before, present);
    }
    const bool is_stronger = !salvage_code_equal(&before.code, &after.code) || spare_count(&after) > (int)recorded - before.code.k;
    if (!is_stronger || (must_keep && !only_adds(&before, &after))) {
        return ERRC_OK;
    }
    after.is_stopgap = before.is_stopgap && salvage_code_equal(&before.code, &after.code);
    const struct meta_command command = {
        .type = META_CMD_EXTENT_REPAIRED,
        .extent_repaired = { .id = before.id,
                             .epoch = before.epoch,
                             .after = after,
                             .map_revision = walk->map.revision,
                             .is_salvage = voter_level(walk->server->voter) >= LEVEL_REWRITES },
    };
    uint8_t outcome = META_OK;
    const enum errc rc = meta_call_outcome(&walk->server->context, &command, &outcome, walk->e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (outcome != META_OK) {
        return ERRC_CONFLICT;
    }
    atomic_fetch_add(&walk->salvage->counts.relocated, 1);
    walk->has_copies = walk->has_copies || listed > (uint32_t)after.code.k + after.code.m;
    return ERRC_OK;
}

/* CONFLICT, without an error text: the record or the map has changed meanwhile. */
static enum errc found_try(struct salvage_walk *walk, struct found *found, bool is_repair_paused)
{
    const struct meta_query query = { .type = META_QRY_EXTENT, .extent = found->shards[0].extent };
    META_CALL(call);
    enum errc rc = meta_call_query(&walk->server->context, &call, &query, walk->e);
    if (rc == ERRC_OK && call.op.extent.outcome == META_OK) {
        rc = extent_relocate(walk, call.op.extent.extent, found, is_repair_paused);
    }
    return rc;
}

/* A client that reads the extent marks its shards as missing, one after the other. */
static enum errc found_follow(struct salvage_walk *walk, struct found *found, bool is_repair_paused)
{
    for (unsigned attempt = 0; attempt <= CODE_SHARDS_MAX; attempt++) {
        if (salvage_stopped(walk)) {
            return error_set(walk->e, ERRC_CANCELED, "the server is stopping");
        }
        const enum errc rc = found_try(walk, found, is_repair_paused);
        if (rc != ERRC_CONFLICT || walk->e->code != ERRC_OK) {
            return rc;
        }
        if (salvage_map_take(walk, walk->e) != ERRC_OK) {
            return walk->e->code;
        }
    }
    return error_set(walk->e, ERRC_CONFLICT, "the record of a moved extent keeps changing: run the salvage again");
}

/* The records in the order of their ids, which is that of the disks' lists. */
struct records {
    struct extent_id page[PAGE_ROWS];
    uint32_t count, at;
    struct extent_id last;
    bool has_ended;
};

static enum errc records_read(struct salvage_walk *walk, struct records *records)
{
    const struct meta_query query = { .type = META_QRY_EXTENT_ROWS, .extent = records->last, .limit = PAGE_ROWS };
    META_CALL(call);
    const enum errc rc = meta_call_query(&walk->server->context, &call, &query, walk->e);
    records->at = records->count = 0;
    for (; rc == ERRC_OK && records->count < call.op.repair.count && records->count < PAGE_ROWS; records->count++) {
        records->page[records->count] = records->last = call.op.repair.extents[records->count].id;
    }
    records->has_ended = records->count < PAGE_ROWS; /* not at an empty page, which clients that write could put off for ever */
    return rc;
}

/* Follows the records before `next` (NULL: all that are left). No list names them, so all of their shards may be on absent disks. */
static enum errc unlisted_follow(struct salvage_walk *walk, struct records *records, const struct extent_id *next, bool is_repair_paused)
{
    enum errc rc = ERRC_OK;
    while (rc == ERRC_OK && (records->at < records->count || !records->has_ended)) {
        if (records->at == records->count) {
            rc = records_read(walk, records);
            continue;
        }
        const struct extent_id id = records->page[records->at];
        const int order = next != NULL ? memcmp(id.bytes, next->bytes, ID_BYTES) : -1;
        if (order > 0) {
            break;
        }
        records->at++;
        if (order < 0) {
            rc = found_follow(walk, &(struct found){ .count = 0, .shards[0].extent = id }, is_repair_paused);
        }
    }
    return rc;
}

enum errc salvage_relocate(struct salvage_walk *walk)
{
    struct upkeep_setting upkeep = { .repair_paused = false };
    struct found found = { .count = 0 };
    struct records records = { .has_ended = !walk->salvage->partial };
    struct cursor *cursors = mem_zalloc((walk->disk_count + 1) * sizeof(*cursors));
    for (unsigned disk = 0; disk < walk->disk_count; disk++) {
        cursors[disk].list.disk = disk;
    }
    enum errc rc = upkeep_setting_get(walk->server, &upkeep, walk->e);
    for (unsigned at = walk->disk_count / 2; rc == ERRC_OK && at > 0; at--) {
        cursor_sink(walk, cursors, at - 1);
    }
    while (rc == ERRC_OK && found_next(walk, cursors, &found)) {
        rc = unlisted_follow(walk, &records, &found.shards[0].extent, upkeep.awaits_salvage);
        if (rc == ERRC_OK) {
            rc = found_follow(walk, &found, upkeep.awaits_salvage);
        }
    }
    if (rc == ERRC_OK) {
        rc = unlisted_follow(walk, &records, NULL, upkeep.awaits_salvage);
    }
    for (unsigned disk = 0; disk < walk->disk_count; disk++) {
        enc_free(&cursors[disk].list.names);
    }
    mem_free(cursors);
    return rc;
}
