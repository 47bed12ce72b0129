#include "gateway/data/map_view.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

/* A disk of an answer. */
struct disk_news {
    const struct meta_disk *disk;
    struct spread_place place;
};

struct map_view *map_view_create(void)
{
    struct map_view *view = mem_alloc(sizeof(*view)); /* most of it is never touched */
    atomic_init(&view->references, 1);
    view->groups_left_out = 0;
    view->revision = 0;
    view->disk_count = 0;
    view->group_count = 0;
    return view;
}

void map_view_unref(struct map_view *view)
{
    if (atomic_fetch_sub_explicit(&view->references, 1, memory_order_acq_rel) != 1) {
        return;
    }
    for (unsigned i = 0; i < view->disk_count; i++) {
        disk_health_unref(view->disks[i].health);
    }
    mem_free(view);
}

const struct map_view_disk *map_view_disk(const struct map_view *view, struct disk_id id)
{
    for (unsigned i = 0; i < view->disk_count; i++) {
        if (disk_id_equal(view->disks[i].id, id)) {
            return &view->disks[i];
        }
    }
    return NULL;
}

const struct map_view_group *map_view_group(const struct map_view *view, uint32_t id)
{
    for (unsigned i = 0; i < view->group_count; i++) {
        if (view->groups[i].id == id) {
            return &view->groups[i];
        }
    }
    return NULL;
}

/* ---- making one ---- */

static struct map_view_disk *disk_copy(struct map_view *view, const struct map_view_disk *from)
{
    ASSERT(view->disk_count < NODE_DISKS_MAX);
    struct map_view_disk *disk = &view->disks[view->disk_count++];
    *disk = *from;
    (void)disk_health_ref(disk->health); /* the same */
    return disk;
}

/* Index of the disk, which is added where the view has not got it; NODE_DISKS_MAX: there is no room, more disks than a map can name. */
static unsigned disk_get(struct map_view *view, struct disk_id id)
{
    const struct map_view_disk *known = map_view_disk(view, id);
    if (known != NULL) {
        return (unsigned)(known - view->disks);
    }
    if (view->disk_count == NODE_DISKS_MAX) {
        return NODE_DISKS_MAX;
    }
    view->disks[view->disk_count] = (struct map_view_disk){ .id = id, .health = disk_health_create(), .map_state = META_DISK_IN };
    return view->disk_count++;
}

struct map_view *map_view_add(const struct map_view *last, struct disk_id id)
{
    struct map_view *view = map_view_create();
    view->groups_left_out = last->groups_left_out;
    view->revision = last->revision;
    for (unsigned i = 0; i < last->disk_count; i++) {
        (void)disk_copy(view, &last->disks[i]); /* at the same place */
    }
    view->group_count = last->group_count;
    memcpy(view->groups, last->groups, last->group_count * sizeof(last->groups[0]));
    unsigned added = disk_get(view, id);
    ASSERT(added < NODE_DISKS_MAX);
    return view;
}

static bool in_one_domain(const struct meta_disk *a, const struct meta_disk *b, unsigned level)
{
    return slice_equal(a->zone, b->zone) && (level < SPREAD_RACK || slice_equal(a->rack, b->rack)) &&
           (level < SPREAD_NODE || node_id_equal(a->node, b->node));
}

/* Failure domains are numbered in the order of their first disks. The disks before `index` have their places. */
static struct spread_place place_of(const struct disk_news *news, uint32_t index)
{
    struct spread_place place;
    for (unsigned level = 0; level < SPREAD_LEVELS; level++) {
        uint32_t first = 0;
        unsigned domains = 0;
        while (first < index && !in_one_domain(news[first].disk, news[index].disk, level)) {
            domains += news[first].place.domain[level] == domains && domains < UINT16_MAX ? 1 : 0;
            first++;
        }
        place.domain[level] = first < index ? news[first].place.domain[level] : (uint16_t)domains;
    }
    return place;
}

/* All disks; those that are past come behind the first *ret_used. Give back by mem_free. */
static struct disk_news *news_of(const struct meta_cluster_reply *reply, uint32_t *ret_used)
{
    struct disk_news *news = mem_alloc((reply->disk_count + 1) * sizeof(*news));
    uint32_t used = 0;
    uint32_t past = reply->disk_count;
    for (uint32_t i = 0; i < reply->disk_count; i++) {
        news[meta_disk_is_past(reply, &reply->disks[i]) ? --past : used++].disk = &reply->disks[i];
    }
    for (uint32_t i = 0; i < reply->disk_count; i++) {
        news[i].place = place_of(news, i);
    }
    *ret_used = used;
    return news;
}

/* What is known already. Where there is no room for the answer's disks, nothing else stays. */
static void disks_keep(struct map_view *view, const struct map_view *last, const struct disk_news *news, uint32_t used)
{
    bool named[NODE_DISKS_MAX] = { false };
    unsigned wanted = last->disk_count;
    for (uint32_t i = 0; i < used; i++) {
        const struct map_view_disk *disk = map_view_disk(last, news[i].disk->id);
        if (disk != NULL) {
            named[disk - last->disks] = true;
        } else {
            wanted++;
        }
    }
    for (unsigned i = 0; i < last->disk_count; i++) {
        if (named[i] || wanted <= NODE_DISKS_MAX) {
            struct map_view_disk *disk = disk_copy(view, &last->disks[i]);
            disk->in_map = false;
            disk->group_count = 0;
        }
    }
}

static void disk_take(struct map_view *view, const struct meta_cluster_reply *reply, const struct disk_news *news)
{
    const struct meta_disk *from = news->disk;
    const struct meta_node *node = meta_cluster_node(reply, from->node); /* NULL: of before nodes were listed, takes data */
    unsigned index = disk_get(view, from->id);
    if (index == NODE_DISKS_MAX) {
        return;
    }
    struct map_view_disk *disk = &view->disks[index];
    disk->node = from->node;
    disk->bytes = from->bytes;
    disk->map_state = from->state;
    disk->in_map = true;
    disk->place = news->place;
    disk->node_takes = node == NULL || node->state == META_NODE_IN;
    disk->node_leaves = node != NULL && (node->state == META_NODE_DRAINING || node->state == META_NODE_REMOVED_FOR_EVER);
    size_t len = from->path.len < sizeof(disk->path) - 1 ? from->path.len : sizeof(disk->path) - 1;
    if (len > 0) {
        memcpy(disk->path, from->path.data, len);
    }
    disk->path[len] = '\0';
}

static void group_take(struct map_view *view, const struct meta_group *from)
{
    if (view->group_count == MAP_VIEW_GROUPS_MAX || from->disk_count > GROUP_DISKS_MAX || from->disk_count == 0) {
        return;
    }
    struct map_view_group *group = &view->groups[view->group_count];
    *group = (struct map_view_group){ .id = from->id,
                                      .disk_count = from->disk_count,
                                      .writable = from->writable,
                                      .class_k = from->class_k,
                                      .class_m = from->class_m,
                                      .primary = from->class_k > 0 ? from->primary : UINT64_MAX >> (64 - from->disk_count) };
    for (unsigned i = 0; i < from->disk_count; i++) {
        unsigned disk = disk_get(view, from->disks[i]);
        if (disk == NODE_DISKS_MAX) {
            return;
        }
        group->disks[i] = (uint16_t)disk;
        group->places[i] = view->disks[disk].place;
    }
    view->group_count++;
    for (unsigned i = 0; i < group->disk_count; i++) {
        view->disks[group->disks[i]].group_count += group->writable && map_view_is_primary(group, i);
    }
}

struct map_view *map_view_next(const struct map_view *last, const struct meta_cluster_reply *reply)
{
    struct map_view *view = map_view_create();
    uint32_t used = 0;
    struct disk_news *news = news_of(reply, &used);
    view->revision = reply->revision;
    disks_keep(view, last, news, used);
    for (uint32_t i = 0; i < reply->disk_count; i++) {
        disk_take(view, reply, &news[i]);
    }
    for (uint32_t i = 0; i < reply->group_count; i++) {
        group_take(view, &reply->groups[i]);
    }
    view->groups_left_out = reply->group_count - view->group_count;
    mem_free(news);
    return view;
}
