/*
 *   map -> disks with their standing, groups, classes -> layout_plan() -> GROUPS_PUT of those that changed
 */
#include "server/cluster/disks/cluster_layout.h"

#include "common/base/assert.h"
#include "common/base/cluster_size.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/cluster.h"
#include "server/cluster/stripe_strength.h"

#include <stdlib.h>

#define BYTES_UNKNOWN (UINT64_C(1) << 30) /* the weight of disks where no size is known */

uint8_t cluster_layout_standing(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk)
{
    const struct meta_node *node = meta_cluster_node(map, disk->node);
    if (disk->state != META_DISK_IN ||
        (node != NULL && (node->state == META_NODE_DRAINING || node->state == META_NODE_REMOVED_FOR_EVER))) {
        return LAYOUT_LEAVES;
    }
    if (server->cluster == NULL) { /* one that is away comes back, or is replaced */
        return LAYOUT_TAKES;
    }
    bool heard = !cluster_node_silent(server, disk->node) && !cluster_map_disk_gone(server->map, disk->id);
    return heard && (node == NULL || node->state == META_NODE_IN) ? LAYOUT_TAKES : LAYOUT_KEEPS;
}

/* The weight of a disk whose size was never told: that of the others on average. */
static uint64_t bytes_usual(const struct meta_cluster_reply *map)
{
    uint64_t sum = 0;
    unsigned count = 0;
    for (uint32_t i = 0; i < map->disk_count; i++) {
        bool told = map->disks[i].bytes > 0 && map->disks[i].state != META_DISK_REMOVED;
        sum += told ? map->disks[i].bytes : 0;
        count += told;
    }
    return count > 0 ? sum / count : BYTES_UNKNOWN;
}

static void disk_append(struct cluster_layout *layout, struct server *server, const struct meta_disk *disk, uint64_t usual_bytes)
{
    layout->disks[layout->disk_count++] = (struct layout_disk){
        .id = disk->id,
        .node = disk->node,
        .zone = disk->zone,
        .rack = disk->rack,
        .medium = disk->medium,
        .bytes = disk->bytes > 0 ? disk->bytes : usual_bytes,
        .standing = cluster_layout_standing(server, layout->map, disk),
    };
}

static void disks_fill(struct cluster_layout *layout, struct server *server)
{
    const struct meta_cluster_reply *map = layout->map;
    uint64_t usual = bytes_usual(map);
    layout->disks = mem_alloc((map->disk_count + 1) * sizeof(*layout->disks));
    layout->disk_indices = mem_alloc((map->disk_count + 1) * sizeof(*layout->disk_indices));
    for (uint32_t i = 0; i < map->disk_count; i++) {
        bool is_past = meta_disk_is_past(map, &map->disks[i]);
        layout->disk_indices[i] = is_past ? UINT32_MAX : layout->disk_count;
        if (!is_past) {
            disk_append(layout, server, &map->disks[i], usual);
        }
    }
}

void cluster_layout_disk_add(struct cluster_layout *layout, struct server *server, const struct meta_disk *disk)
{
    ASSERT(layout->disk_count <= layout->map->disk_count);
    disk_append(layout, server, disk, bytes_usual(layout->map));
}

struct layout_disk *cluster_layout_disk(const struct cluster_layout *layout, struct disk_id id)
{
    const struct meta_disk *disk = meta_cluster_disk(layout->map, id);
    uint32_t index = disk != NULL ? layout->disk_indices[disk - layout->map->disks] : UINT32_MAX;
    return index != UINT32_MAX ? &layout->disks[index] : NULL;
}

/* False: there is no room. */
static bool class_add(struct cluster_layout *layout, struct layout_class class)
{
    for (unsigned i = 0; i < layout->class_count; i++) {
        if (layout->classes[i].k == class.k && layout->classes[i].m == class.m && layout->classes[i].medium == class.medium) {
            return true;
        }
    }
    bool room = layout->class_count < sizeof(layout->classes) / sizeof(layout->classes[0]);
    if (room) {
        layout->classes[layout->class_count++] = class;
    }
    return room;
}

/* NULL: there is none. */
static const struct layout_class *class_as_wide(const struct cluster_layout *layout, unsigned width)
{
    for (unsigned i = 0; i < layout->class_count; i++) {
        if ((unsigned)layout->classes[i].k + layout->classes[i].m == width && layout->classes[i].medium == MEDIUM_ANY) {
            return &layout->classes[i];
        }
    }
    return NULL;
}

/* Positions of removed disks may get another disk: what stood there is lost, and marked by the sweep that follows. */
static bool group_take(struct cluster_layout *layout, const struct meta_group *from)
{
    struct layout_group group = { .id = from->id,
                                  .epoch = from->epoch,
                                  .class_k = from->class_k,
                                  .class_m = from->class_m,
                                  .medium = from->medium,
                                  .count = from->disk_count,
                                  .primary = from->primary,
                                  .taken = from->writable };
    for (unsigned i = 0; i < from->disk_count; i++) {
        const struct meta_disk *disk = meta_cluster_disk(layout->map, from->disks[i]);
        if (disk == NULL) {
            return false;
        }
        group.disks[i] = (uint16_t)layout->disk_indices[disk - layout->map->disks]; /* cluster_layout_init() has checked their number */
        group.occupied |= (uint64_t)(disk->state != META_DISK_REMOVED) << i;
    }
    if (from->class_k == 0) {
        const struct layout_class *class = class_as_wide(layout, from->disk_count);
        if (class == NULL) {
            return false;
        }
        group.class_k = class->k;
        group.class_m = class->m;
        group.primary = (UINT64_C(1) << from->disk_count) - 1;
        group.changed = true;
    }
    layout->groups.at[layout->groups.count++] = group;
    return true;
}

static void on_class(void *data, struct layout_class class)
{
    struct cluster_layout *layout = data;
    if (!class_add(layout, class)) {
        LOG_WARN(log_event("class_left_alone"), log_u64("k", class.k), log_u64("m", class.m)); /* cluster_layout_class() refuses more */
    }
}

/* Where a group has no class, its extents are of any: each class that is in use needs groups of its own before that one gets a class. A
 * start that ends between begins again here. */
static enum errc classes_fill(struct cluster_layout *layout, struct server *server, struct error *e)
{
    const struct meta_cluster_reply *map = layout->map;
    bool all_classed = true;
    struct layout_class standard; /* it has no groups yet if --erasure has changed */
    const enum errc rc = class_code_standard(server, &standard, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    on_class(layout, (struct layout_class){ standard.k, standard.m, MEDIUM_ANY });
    for (uint32_t i = 0; i < map->group_count; i++) {
        all_classed = all_classed && map->groups[i].class_k > 0;
        if (map->groups[i].class_k > 0) {
            on_class(layout, (struct layout_class){ map->groups[i].class_k, map->groups[i].class_m, map->groups[i].medium });
        }
    }
    on_class(layout, standard);
    /* Once the default can change, a bucket may have an earlier one, for which there were never enough disks. */
    return all_classed && layout->level < LEVEL_MACHINES ? ERRC_OK : class_codes_walk(server, on_class, layout, e);
}

enum errc cluster_layout_init(struct cluster_layout *layout, struct server *server, const struct meta_cluster_reply *map, struct error *e)
{
    *layout = (struct cluster_layout){ .map = map, .level = voter_level(server->voter) };
    disks_fill(layout, server);
    if (layout->disk_count >= CLUSTER_NAMED_DISKS_MAX) {
        return error_set(e, ERRC_LIMIT, "a plan must have fewer than %d disks", CLUSTER_NAMED_DISKS_MAX);
    }
    layout->groups.at = mem_alloc((map->group_count + 1) * sizeof(*layout->groups.at));
    enum errc rc = classes_fill(layout, server, e);
    for (uint32_t i = 0; rc == ERRC_OK && i < map->group_count; i++) {
        if (!group_take(layout, &map->groups[i])) {
            layout->groups_left_out++;
            LOG_DEBUG(log_event("group_left_alone"), log_u64("group", map->groups[i].id));
        }
    }
    return rc;
}

void cluster_layout_done(struct cluster_layout *layout)
{
    mem_free(layout->disks);
    mem_free(layout->disk_indices);
    mem_free(layout->groups.at);
}

static int group_id_compare(const void *key, const void *element)
{
    uint32_t id = *(const uint32_t *)key;
    const struct layout_group *group = element;
    return (id > group->id) - (id < group->id);
}

struct layout_group *cluster_layout_group(const struct cluster_layout *layout, uint32_t id)
{
    return bsearch(&id, layout->groups.at, layout->map->group_count - layout->groups_left_out, sizeof(*layout->groups.at),
                   group_id_compare);
}

static void on_tally(void *data, const struct meta_group *of, uint64_t up, const struct extent *sample,
                     const struct meta_tally_amount *amount)
{
    struct layout_group *group = cluster_layout_group(data, of->id);
    (void)up;
    if (group != NULL) {
        group->bytes += amount->shard_bytes * ((unsigned)sample->code.k + sample->code.m);
    }
}

/* A rebuild waits for the plan, so the plan neither fails nor walks the extents for the sake of a better choice. */
void cluster_layout_weigh(struct cluster_layout *layout, struct server *server)
{
    const struct strength_survey survey = { .map = layout->map, .see = on_tally, .data = layout, .never_walks = true };
    struct error e = ERROR_INIT;
    if (layout->level >= META_INDEX_LEVEL && strength_tally(server, &survey, &e) != ERRC_OK) {
        for (unsigned i = 0; i < layout->groups.count; i++) {
            layout->groups.at[i].bytes = 0;
        }
    }
}

struct layout_input cluster_layout_input(const struct cluster_layout *layout)
{
    struct layout_limits limits = layout_limits(layout->level);
    limits.groups -= layout->groups_left_out < limits.groups ? layout->groups_left_out : limits.groups;
    return (struct layout_input){ layout->disks, layout->disk_count, layout->classes, layout->class_count, limits };
}

enum errc cluster_layout_plan(struct cluster_layout *layout, struct layout_report *ret_report, struct error *e)
{
    const struct layout_input input = cluster_layout_input(layout);
    return layout_plan(&input, &layout->groups, ret_report, e);
}

static void group_convert(const struct cluster_layout *layout, const struct layout_group *group, struct meta_group *ret)
{
    *ret = (struct meta_group){ .id = group->id,
                                .epoch = group->epoch,
                                .disk_count = group->count,
                                .writable = group->taken,
                                .class_k = group->class_k,
                                .class_m = group->class_m,
                                .medium = group->medium,
                                .primary = group->primary };
    for (unsigned i = 0; i < group->count; i++) {
        ret->disks[i] = layout->disks[group->disks[i]].id;
    }
}

static enum errc batch_put(struct server *server, const struct meta_group *groups, unsigned count, struct error *e)
{
    struct meta_command command = { .type = META_CMD_GROUPS_PUT, .groups_put = { count, groups } };
    if (count == 1) {
        command = (struct meta_command){ .type = META_CMD_GROUP_PUT, .group_put.group = groups[0] };
    }
    return cluster_map_propose(server, &command, "a placement group", e);
}

/* Only one command is under way at a time, so that clients' writes and Raft's heartbeats never wait for more than that. */
static enum errc changed_put(struct server *server, const struct cluster_layout *layout, unsigned first, unsigned end, unsigned *changed,
                             struct error *e)
{
    const unsigned limit = layout->level >= LEVEL_LARGE ? META_GROUPS_PUT_MAX : 1;
    struct meta_group *batch = mem_alloc(limit * sizeof(*batch));
    unsigned count = 0;
    enum errc rc = ERRC_OK;
    for (unsigned i = first; rc == ERRC_OK && i < end; i++) {
        if (layout->groups.at[i].changed) {
            group_convert(layout, &layout->groups.at[i], &batch[count++]);
        }
        if (count == limit || (count > 0 && i + 1 == end)) {
            rc = batch_put(server, batch, count, e);
            *changed += rc == ERRC_OK ? count : 0;
            count = 0;
        }
    }
    mem_free(batch);
    return rc;
}

/* New groups are put first: classes_fill() says why. */
static enum errc groups_put(struct server *server, struct cluster_layout *layout, unsigned *ret_changed, struct error *e)
{
    const struct meta_cluster_reply *map = layout->map;
    const unsigned old_count = map->group_count - layout->groups_left_out;
    uint32_t last_id = map->group_count > 0 ? map->groups[map->group_count - 1].id : 0;
    for (unsigned i = old_count; i < layout->groups.count; i++) {
        layout->groups.at[i].id = ++last_id;
    }
    enum errc rc = changed_put(server, layout, old_count, layout->groups.count, ret_changed, e);
    return rc == ERRC_OK ? changed_put(server, layout, 0, old_count, ret_changed, e) : rc;
}

static void planned_log(const struct layout_report *report, unsigned changed)
{
    if (changed > 0) {
        LOG_INFO(log_event("groups_planned"), log_u64("put", changed), log_u64("new", report->groups_new),
                 log_u64("primaries", report->primaries), log_u64("moved", report->moved),
                 log_u64("moved_min", report->moved_min), log_u64("over", report->over), log_u64("under", report->under));
    }
}

static bool class_has_groups(const struct cluster_layout *layout, struct layout_class class)
{
    for (unsigned i = 0; i < layout->groups.count; i++) {
        if (layout_group_is_of(&layout->groups.at[i], class)) {
            return true;
        }
    }
    return false;
}

/* `required` is a class without whose groups nothing is put, or NULL. */
static enum errc plan_and_put(struct server *server, struct cluster_layout *layout, const struct layout_class *required,
                              unsigned *ret_changed, struct error *e)
{
    struct layout_report report;
    cluster_layout_weigh(layout, server);
    enum errc rc = cluster_layout_plan(layout, &report, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (required != NULL && !class_has_groups(layout, *required)) {
        return error_set(e, ERRC_UNAVAILABLE, "%u+%u needs %u disks that accept writes", required->k, required->m,
                         required->k + required->m);
    }
    rc = groups_put(server, layout, ret_changed, e);
    planned_log(&report, *ret_changed);
    return rc;
}

enum errc cluster_layout_settle(struct server *server, const struct meta_cluster_reply *map, unsigned *ret_changed, struct error *e)
{
    struct cluster_layout layout;
    *ret_changed = 0;
    enum errc rc = cluster_layout_init(&layout, server, map, e);
    if (rc == ERRC_OK) {
        rc = plan_and_put(server, &layout, NULL, ret_changed, e);
    }
    if (rc == ERRC_OK && !class_has_groups(&layout, layout.classes[0])) {
        LOG_WARN(log_event("too_few_disks"), log_u64("k", layout.classes[0].k), log_u64("m", layout.classes[0].m),
                 log_text("note", "there are too few disks for the erasure scheme of new buckets: add disks to allow writes"));
    }
    cluster_layout_done(&layout);
    return rc;
}

static enum errc class_put(struct server *server, struct cluster_layout *layout, struct layout_class class, struct error *e)
{
    unsigned changed = 0;
    if (!class_add(layout, class)) {
        return error_set(e, ERRC_LIMIT, "a cluster can have at most %d erasure schemes at once, including those of earlier classes",
                         LAYOUT_CLASSES_MAX);
    }
    return plan_and_put(server, layout, &class, &changed, e);
}

enum errc cluster_layout_class(struct server *server, const struct meta_cluster_reply *map, struct layout_class class, struct error *e)
{
    struct cluster_layout layout;
    enum errc rc = cluster_layout_init(&layout, server, map, e);
    if (rc == ERRC_OK && !class_has_groups(&layout, class)) {
        rc = class_put(server, &layout, class, e);
    }
    cluster_layout_done(&layout);
    return rc;
}
