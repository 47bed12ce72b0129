#include "gateway/data/map_view.h"

#include "common/base/medium.h"
#include "common/base/mem.h"
#include "common/cluster/layout.h"
#include "common/messages/map_copy.h"

#include <stdlib.h>

struct view_node {
    struct node_id id;
    uint32_t first_disk; /* 1 + its index */
};

struct map_view *map_view_create(void)
{
    struct map_view *view = mem_zalloc(sizeof(*view));
    atomic_init(&view->references, 1);
    arena_init(&view->paths, SIZE_MAX / 2); /* bounded by the answer, which is in memory already */
    return view;
}

struct map_view *map_view_ref(struct map_view *view)
{
    (void)atomic_fetch_add_explicit(&view->references, 1, memory_order_relaxed); /* the old value is not needed */
    return view;
}

static void owned_free(struct map_view *view)
{
    for (unsigned i = 0; i < view->class_count; i++) {
        mem_free((void *)view->classes[i].weights.slots);
    }
    mem_free(view->classes);
    mem_free(view->groups);
    mem_free(view->groups_by_id);
    mem_free(view->positions);
    id_table_free(&view->nodes);
    arena_done(&view->paths);
}

void map_view_unref(struct map_view *view)
{
    while (view != NULL && atomic_fetch_sub_explicit(&view->references, 1, memory_order_acq_rel) == 1) {
        struct map_view *owner = view->owner;
        for (unsigned i = 0; i < view->disk_count; i++) {
            disk_health_unref(view->disks[i].health);
        }
        id_table_free(&view->disk_table);
        if (owner == NULL) {
            owned_free(view);
        }
        mem_free(view);
        view = owner;
    }
}

/* ---- lookups ---- */

const struct map_view_disk *map_view_disk(const struct map_view *view, struct disk_id id)
{
    return id_table_find(&view->disk_table, id.bytes);
}

static int index_compare(const void *left, const void *right)
{
    const struct map_view_group_index *a = left, *b = right;
    return (a->id > b->id) - (a->id < b->id);
}

const struct map_view_group *map_view_group(const struct map_view *view, uint32_t id)
{
    if (view->group_count == 0) {
        return NULL;
    }
    const uint32_t guess = id - view->groups_by_id[0].id; /* the planner numbers groups without gaps */
    if (guess < view->group_count && view->groups_by_id[guess].id == id) {
        return &view->groups[view->groups_by_id[guess].index];
    }
    const struct map_view_group_index wanted = { .id = id };
    const struct map_view_group_index *found = bsearch(&wanted, view->groups_by_id, view->group_count, sizeof(wanted), index_compare);
    return found != NULL ? &view->groups[found->index] : NULL;
}

struct map_view_class *map_view_class(const struct map_view *view, unsigned k, unsigned m, uint8_t medium)
{
    for (unsigned i = 0; i < view->class_count; i++) {
        if (view->classes[i].k == k && view->classes[i].m == m && view->classes[i].medium == medium) {
            return &view->classes[i];
        }
    }
    return NULL;
}

const struct map_view_disk *map_view_first_of_node(const struct map_view *view, struct node_id id)
{
    const struct view_node *node = id_table_find(&view->nodes, id.bytes);
    return node != NULL ? &view->disks[node->first_disk - 1] : NULL;
}

const struct map_view_disk *map_view_next_of_node(const struct map_view *view, const struct map_view_disk *disk)
{
    return disk->sibling != 0 ? &view->disks[disk->sibling - 1] : NULL;
}

void map_view_places(const struct map_view *view, const struct map_view_group *group, struct spread_place ret_places[GROUP_DISKS_MAX])
{
    for (unsigned i = 0; i < group->disk_count; i++) {
        ret_places[i] = view->disks[group->disks[i]].place;
    }
}

/* ---- making one: disks ---- */

static struct map_view_disk *disk_put(struct map_view *view, struct disk_id id)
{
    struct map_view_disk *disk = id_table_put(&view->disk_table, id.bytes, sizeof(*disk));
    view->disks = id_table_at(&view->disk_table, 0);
    view->disk_count = view->disk_table.count;
    return disk;
}

/* They keep their indexes, and borrow their paths. */
static void disks_copy(struct map_view *view, const struct map_view *last)
{
    for (unsigned i = 0; i < last->disk_count; i++) {
        *disk_put(view, last->disks[i].id) = last->disks[i];
        (void)disk_health_ref(last->disks[i].health); /* the same */
    }
}

/* The index of the disk, which is added if the view does not have it. */
static uint32_t disk_get(struct map_view *view, struct disk_id id)
{
    struct map_view_disk *disk = disk_put(view, id);
    if (disk->health == NULL) {
        *disk = (struct map_view_disk){ .id = id, .health = disk_health_create(), .map_state = META_DISK_IN, .path = "" };
    }
    return (uint32_t)(disk - view->disks);
}

struct map_view *map_view_add(struct map_view *last, struct disk_id id)
{
    struct map_view *view = map_view_create();
    view->groups_left_out = last->groups_left_out;
    view->revision = last->revision;
    view->layout_digest = last->layout_digest;
    view->owner = map_view_ref(last->owner != NULL ? last->owner : last);
    view->group_count = last->group_count;
    view->groups = last->groups;
    view->groups_by_id = last->groups_by_id;
    view->class_count = last->class_count;
    view->classes = last->classes;
    view->nodes = last->nodes;
    view->pair = last->pair;
    disks_copy(view, last);
    (void)disk_get(view, id);
    return view;
}

/* Give back by mem_free(). */
static struct spread_place *places_of(const struct meta_cluster_reply *reply)
{
    struct layout_disk *disks = mem_zalloc((reply->disk_count + 1) * sizeof(*disks));
    struct spread_place *places = mem_zalloc((reply->disk_count + 1) * sizeof(*places));
    for (uint32_t i = 0; i < reply->disk_count; i++) {
        const struct meta_disk *disk = &reply->disks[i];
        disks[i] = (struct layout_disk){ .id = disk->id, .node = disk->node, .zone = disk->zone, .rack = disk->rack };
    }
    (void)layout_places(disks, reply->disk_count, places); /* nodes that it cannot tell apart count as one domain */
    mem_free(disks);
    return places;
}

static void disk_take(struct map_view *view, const struct meta_disk *from, const struct meta_node *node, struct spread_place place)
{
    const uint32_t index = disk_get(view, from->id);
    struct map_view_disk *disk = &view->disks[index];
    if (!disk->in_map) {
        struct view_node *own = id_table_put(&view->nodes, from->node.bytes, sizeof(*own));
        disk->sibling = own->first_disk;
        own->first_disk = index + 1;
    }
    disk->node = from->node;
    disk->bytes = from->bytes;
    disk->map_state = from->state;
    disk->medium = from->medium;
    disk->in_map = true;
    disk->place = place;
    disk->node_takes = node == NULL || node->state == META_NODE_IN; /* NULL: of before nodes were listed */
    disk->node_leaves = node != NULL && (node->state == META_NODE_DRAINING || node->state == META_NODE_REMOVED_FOR_EVER);
    disk->path = arena_strndup(&view->paths, from->path.data, from->path.len);
}

static void disks_take(struct map_view *view, const struct map_view *last, const struct meta_cluster_reply *reply)
{
    struct spread_place *places = places_of(reply);
    disks_copy(view, last);
    for (unsigned i = 0; i < view->disk_count; i++) {
        view->disks[i].in_map = false;
        view->disks[i].group_count = 0;
    }
    for (uint32_t i = 0; i < reply->disk_count; i++) {
        disk_take(view, &reply->disks[i], meta_cluster_node(reply, reply->disks[i].node), places[i]);
    }
    for (unsigned i = 0; i < view->disk_count; i++) {
        struct map_view_disk *disk = &view->disks[i];
        if (!disk->in_map) {
            disk->path = arena_strndup(&view->paths, disk->path, strlen(disk->path));
        }
    }
    mem_free(places);
}

/* ---- making one: groups ---- */

static void group_take(struct map_view *view, const struct meta_group *from, uint32_t *positions)
{
    if (from->disk_count > GROUP_DISKS_MAX || from->disk_count == 0) {
        view->groups_left_out++;
        return;
    }
    struct map_view_group *group = &view->groups[view->group_count++];
    *group = (struct map_view_group){ .id = from->id,
                                      .disk_count = from->disk_count,
                                      .writable = from->writable,
                                      .class_k = from->class_k,
                                      .class_m = from->class_m,
                                      .medium = from->medium,
                                      .primary = from->class_k > 0 ? from->primary : UINT64_MAX >> (64 - from->disk_count),
                                      .disks = positions };
    for (unsigned i = 0; i < from->disk_count; i++) {
        positions[i] = disk_get(view, from->disks[i]);
        view->disks[positions[i]].group_count += group->writable && map_view_is_primary(group, i);
    }
    group->of_primaries = DURABILITY_DISK;
    if (group->class_k > 0) {
        struct spread_place places[GROUP_DISKS_MAX];
        map_view_places(view, group, places);
        const uint64_t primaries = group->primary & UINT64_MAX >> (64 - group->disk_count);
        group->of_primaries = (uint8_t)durability_of(places, primaries, (struct scheme){ group->class_k, group->class_m });
    }
}

static uint64_t class_number(const struct map_view_group *group)
{
    return (uint64_t)group->medium << 16 | (uint64_t)group->class_k << 8 | group->class_m;
}

static int group_compare(const void *left, const void *right)
{
    const struct map_view_group *a = left, *b = right;
    const uint64_t of_a = class_number(a) << 32 | a->id, of_b = class_number(b) << 32 | b->id;
    return (of_a > of_b) - (of_a < of_b);
}

static void groups_take(struct map_view *view, const struct meta_cluster_reply *reply)
{
    size_t position_count = 0;
    for (uint32_t i = 0; i < reply->group_count; i++) {
        position_count += reply->groups[i].disk_count;
    }
    view->groups = mem_alloc((reply->group_count + 1) * sizeof(*view->groups));
    view->positions = mem_alloc((position_count + 1) * sizeof(*view->positions));
    for (size_t i = 0, at = 0; i < reply->group_count; at += reply->groups[i++].disk_count) {
        group_take(view, &reply->groups[i], &view->positions[at]);
    }
    qsort(view->groups, view->group_count, sizeof(*view->groups), group_compare);
    view->groups_by_id = mem_alloc((view->group_count + 1) * sizeof(*view->groups_by_id));
    for (uint32_t i = 0; i < view->group_count; i++) {
        view->groups_by_id[i] = (struct map_view_group_index){ view->groups[i].id, i };
    }
    qsort(view->groups_by_id, view->group_count, sizeof(*view->groups_by_id), index_compare);
}

static enum durability layout_judge(const struct map_view *view, const struct map_view_group *group)
{
    if (group->class_k == 0) {
        return DURABILITY_DISK;
    }
    struct spread_place *places = mem_alloc((view->disk_count + 1) * sizeof(*places));
    unsigned count = 0;
    for (unsigned i = 0; i < view->disk_count; i++) {
        if (map_view_is_in_layout(&view->disks[i]) && medium_fits(group->medium, view->disks[i].medium)) {
            places[count++] = view->disks[i].place;
        }
    }
    const enum durability level = durability_of_layout(places, count, (struct scheme){ group->class_k, group->class_m });
    mem_free(places);
    return level;
}

static void pair_find(struct map_view *view)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < view->nodes.count && count <= 2; i++) {
        const struct view_node *node = id_table_at(&view->nodes, i);
        const struct map_view_disk *disk = map_view_first_of_node(view, node->id);
        while (disk != NULL && !map_view_is_in_layout(disk)) {
            disk = map_view_next_of_node(view, disk);
        }
        if (disk != NULL) {
            view->pair.nodes[count++ % 2] = node->id;
        }
    }
    view->pair.is_all = count == 2;
}

static void classes_find(struct map_view *view)
{
    for (uint32_t first = 0, end = 0; first < view->group_count; first = end) {
        const struct map_view_group *group = &view->groups[first];
        while (end < view->group_count && class_number(&view->groups[end]) == class_number(group)) {
            end++;
        }
        view->classes = mem_realloc(view->classes, (view->class_count + 1) * sizeof(*view->classes));
        view->classes[view->class_count++] = (struct map_view_class){
            .k = group->class_k,
            .m = group->class_m,
            .medium = group->medium,
            .of_layout = layout_judge(view, group),
            .group_count = end - first,
            .groups = group,
            .weights.slots = mem_zalloc((end - first) * sizeof(_Atomic uint64_t)),
        };
    }
}

struct map_view *map_view_next(const struct map_view *last, const struct meta_cluster_reply *reply)
{
    struct map_view *view = map_view_create();
    view->revision = reply->revision;
    view->layout_digest = reply->copy != NULL ? map_copy_layout_digest(reply->copy) : 0;
    disks_take(view, last, reply);
    groups_take(view, reply);
    classes_find(view);
    pair_find(view);
    return view;
}
