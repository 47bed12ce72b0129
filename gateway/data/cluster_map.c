#include "gateway/data/cluster_map.h"

#include "common/base/assert.h"
#include "common/base/cluster_size.h"
#include "common/base/medium.h"
#include "common/base/mem.h"
#include "common/cluster/placement.h"
#include "gateway/data/cluster_map_disks.h"
#include "gateway/data/cluster_map_parts.h"

#include <string.h>

#define SLOW_DISK_NS UINT64_C(12000000000) /* more than two of a gateway's routine questions to the node */

struct cluster_map *cluster_map_create(const struct cluster_map_config *config)
{
    struct cluster_map *map = mem_zalloc(sizeof(*map));
    map->config = *config;
    map->rule = DURABILITY_NODE;
    map->view = map_view_create();
    sharded_lock_init(&map->view_lock);
    spin_lock_init(&map->lock);
    list_init(&map->refresh_waits);
    list_init(&map->answer_waits);
    list_init(&map->quiet_waits);
    return map;
}

void cluster_map_destroy(struct cluster_map *map)
{
    if (map == NULL) {
        return;
    }
    ASSERT(!map->refreshing && map->pending == 0);
    for (struct cluster_map_node *node = atomic_load(&map->nodes), *next; node != NULL; node = next) {
        next = node->next;
        mem_free(node);
    }
    id_table_free(&map->node_index);
    map_view_unref(map->view);
    mem_free(map);
}

struct cluster_id cluster_map_cluster(const struct cluster_map *map)
{
    return map->config.cluster;
}

/* ---- the view ---- */

struct map_view *cluster_map_view(struct cluster_map *map)
{
    const unsigned shard = sharded_lock_take_own(&map->view_lock); /* or it might be freed before it is counted */
    struct map_view *view = map_view_ref(map->view);
    sharded_lock_give(&map->view_lock, shard);
    return view;
}

bool cluster_map_exchange(struct cluster_map *map, struct map_view *last, struct map_view *next)
{
    sharded_lock_take_all(&map->view_lock);
    bool done = map->view == last;
    if (done) {
        map->view = next;
    }
    sharded_lock_give_all(&map->view_lock);
    map_view_unref(done ? last : next); /* the map's, or the one that nobody has seen */
    map_view_unref(last);
    return done;
}

unsigned cluster_map_group_count(struct cluster_map *map)
{
    struct map_view *view = cluster_map_view(map);
    unsigned count = view->group_count;
    map_view_unref(view);
    return count;
}

uint64_t cluster_map_revision(struct cluster_map *map)
{
    struct map_view *view = cluster_map_view(map);
    uint64_t revision = view->revision;
    map_view_unref(view);
    return revision;
}

unsigned cluster_map_groups(struct cluster_map *map, uint32_t *ret_ids, unsigned limit)
{
    struct map_view *view = cluster_map_view(map);
    unsigned count = view->group_count < limit ? view->group_count : limit;
    for (unsigned i = 0; i < count; i++) {
        ret_ids[i] = view->groups_by_id[i].id;
    }
    map_view_unref(view);
    return count;
}

/* ---- what is told of a disk ---- */

static uint64_t state_hash(struct disk_id id, uint8_t state)
{
    return placement_hash_next(placement_hash_next(placement_hash_next(state) ^ load_le64(id.bytes)) ^ load_le64(id.bytes + 8));
}

static void disk_tell(struct cluster_map *map, const struct map_view_disk *disk, uint8_t state, uint64_t total_bytes, uint64_t free_bytes)
{
    const bool fill_changes = total_bytes > 0 && free_bytes != atomic_load(&disk->health->free_bytes);
    const uint8_t before = disk_health_tell(disk->health, state, total_bytes, free_bytes);
    if (state == DISK_ONLINE && before != DISK_ONLINE && before != 0) {
        atomic_fetch_add(&disk->health->returns, 1);
        atomic_fetch_add(&map->disk_returns, 1);
    }
    if (before != state) {
        atomic_fetch_add(&map->health, state_hash(disk->id, state) - state_hash(disk->id, before));
    }
    if (fill_changes) {
        atomic_fetch_add(&map->fill, 1);
    }
}

void cluster_map_disk_state(struct cluster_map *map, struct disk_id id, uint8_t state, uint64_t total_bytes, uint64_t free_bytes)
{
    struct map_view *view = cluster_map_view(map);
    while (map_view_disk(view, id) == NULL && view->disk_count < CLUSTER_NAMED_DISKS_MAX) {
        (void)cluster_map_exchange(map, view, map_view_add(view, id)); /* where another was quicker, it is looked for there */
        view = cluster_map_view(map);
    }
    const struct map_view_disk *disk = map_view_disk(view, id);
    if (disk != NULL) {
        disk_tell(map, disk, state, total_bytes, free_bytes);
    }
    map_view_unref(view);
}

void cluster_map_disk_failed(struct cluster_map *map, struct disk_id id, enum errc status)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_disk *disk = map_view_disk(view, id);
    if (disk != NULL) {
        disk_health_failed(disk->health, status, env_now_ns(map->config.env));
    }
    map_view_unref(view);
}

void cluster_map_disk_slow(struct cluster_map *map, struct disk_id id)
{
    const uint64_t until_ns = env_now_ns(map->config.env) + SLOW_DISK_NS;
    struct map_view *view = cluster_map_view(map);
    const struct map_view_disk *disk = map_view_disk(view, id);
    if (disk != NULL) {
        atomic_store(&disk->health->avoided_until_ns, until_ns);
        atomic_store(&map->avoids_disks_until_ns, until_ns);
    }
    map_view_unref(view);
}

unsigned cluster_map_disk_sharers(struct cluster_map *map, struct disk_id id)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_disk *disk = map_view_disk(view, id);
    const unsigned count = disk != NULL ? atomic_load(&disk->health->sharers) : 0;
    map_view_unref(view);
    return count > 0 ? count : 1;
}

void cluster_map_disk_sharers_set(struct cluster_map *map, struct disk_id id, unsigned count)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_disk *disk = map_view_disk(view, id);
    if (disk != NULL) {
        atomic_store(&disk->health->sharers, count);
    }
    map_view_unref(view);
}

void cluster_map_disk_late(struct cluster_map *map, struct disk_id id)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_disk *disk = map_view_disk(view, id);
    if (disk != NULL) {
        disk_health_late(disk->health, env_now_ns(map->config.env));
    }
    map_view_unref(view);
}

void cluster_map_disk_prompt(struct cluster_map *map, struct disk_id id)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_disk *disk = map_view_disk(view, id);
    if (disk != NULL) {
        disk_health_prompt(disk->health);
    }
    map_view_unref(view);
}

bool cluster_map_disk_try(struct cluster_map *map, struct disk_id id)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_disk *disk = map_view_disk(view, id);
    bool due = disk != NULL && disk_health_try(disk->health, env_now_ns(map->config.env));
    map_view_unref(view);
    return due;
}

/* ---- what is known of disks ---- */

uint8_t cluster_map_disk_told(struct cluster_map *map, struct disk_id id)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_disk *disk = map_view_disk(view, id);
    uint8_t told = disk != NULL ? atomic_load(&disk->health->told) : 0;
    map_view_unref(view);
    return told != 0 ? told : DISK_ABSENT;
}

bool cluster_map_disk_gone(struct cluster_map *map, struct disk_id id)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_disk *disk = map_view_disk(view, id);
    bool gone = disk != NULL && (!disk_health_serves(disk->health) || disk->map_state == META_DISK_REMOVED ||
                                 disk_health_is_silent(disk->health, env_now_ns(map->config.env)));
    map_view_unref(view);
    return gone;
}

uint64_t cluster_map_health(struct cluster_map *map)
{
    struct map_view *view = cluster_map_view(map);
    const uint64_t of_view = placement_hash_next(placement_hash_next(view->revision) + view->disk_count) + view->layout_digest;
    map_view_unref(view);
    return of_view + atomic_load(&map->health);
}

uint64_t cluster_map_disk_returns(struct cluster_map *map)
{
    return atomic_load(&map->disk_returns);
}

uint64_t cluster_map_group_health(struct cluster_map *map, uint32_t id)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_group *group = map_view_group(view, id);
    uint64_t hash = group != NULL ? placement_hash_next(group->primary) + group->class_k : 0;
    if (group != NULL) {
        hash = placement_hash_next(hash) + cluster_map_group_goal(map, view, group).wanted;
    }
    for (unsigned i = 0; group != NULL && i < group->disk_count; i++) {
        const struct map_view_disk *disk = &view->disks[group->disks[i]];
        const uint8_t facts[8] = { disk_health_state(disk->health), disk->map_state, disk->medium, disk->node_takes, disk->node_leaves };
        hash = placement_hash_next(hash + load_le64(disk->id.bytes));
        hash = placement_hash_next(hash + load_le64(disk->id.bytes + 8));
        hash = placement_hash_next(hash + load_le64(facts));
        hash = placement_hash_next(hash + atomic_load(&disk->health->returns));
    }
    map_view_unref(view);
    return hash;
}

uint64_t cluster_map_groups_compared(struct cluster_map *map)
{
    return atomic_load(&map->groups_compared);
}

bool cluster_map_disk_takes(const struct map_view_disk *disk, uint64_t now_ns)
{
    return cluster_map_disk_belongs(disk) && disk_health_is_readable(disk->health, now_ns);
}

void cluster_map_shard_fill(struct cluster_map *map, const struct map_view *view, const struct map_view_group *group, uint8_t position,
                            uint64_t now_ns, struct cluster_map_shard *ret)
{
    const struct map_view_disk *disk = &view->disks[group->disks[position]];
    const struct disk_health *health = disk->health;
    *ret = (struct cluster_map_shard){
        .disk = disk->id,
        .channel = cluster_map_disk_channel(map, disk),
        .link = disk->link,
        .position = position,
        .readable = disk->map_state != META_DISK_REMOVED && disk_health_is_readable(health, now_ns),
        .slow = disk_health_is_slow(health) || cluster_map_link_condition(disk->link) != LINK_GOOD,
        .late = atomic_load(&health->late_reads) > 0,
        .writable = cluster_map_disk_takes(disk, now_ns) && !disk_health_is_full(health, now_ns),
        .removed = disk->map_state == META_DISK_REMOVED,
        .primary = map_view_is_primary(group, position),
        .is_local = disk->link != NULL && atomic_load(&disk->link->link.is_local),
        .is_near = disk->link != NULL && atomic_load(&disk->link->link.is_near),
        .reads_runs = disk->medium == MEDIUM_HDD && atomic_load(&map->nodes_read_runs),
        .reads_parts = atomic_load(&map->nodes_read_parts),
    };
}

enum errc cluster_map_locate(struct cluster_map *map, const struct extent *extent, struct cluster_map_shard ret_shards[CODE_SHARDS_MAX])
{
    uint64_t now_ns = env_now_ns(map->config.env);
    struct map_view *view = cluster_map_view(map);
    const struct map_view_group *group = map_view_group(view, extent->group);
    enum errc rc = group == NULL ? ERRC_NOT_FOUND : ERRC_OK;
    for (unsigned i = 0; rc == ERRC_OK && i < (unsigned)extent->code.k + extent->code.m; i++) {
        if (extent->position[i] >= group->disk_count) {
            rc = ERRC_NOT_FOUND;
        } else {
            cluster_map_shard_fill(map, view, group, extent->position[i], now_ns, &ret_shards[i]);
        }
    }
    map_view_unref(view);
    return rc;
}

unsigned cluster_map_group(struct cluster_map *map, uint32_t id, struct cluster_map_shard *ret_positions)
{
    uint64_t now_ns = env_now_ns(map->config.env);
    struct map_view *view = cluster_map_view(map);
    const struct map_view_group *group = map_view_group(view, id);
    unsigned count = group == NULL ? 0 : group->disk_count;
    for (unsigned i = 0; i < count; i++) {
        cluster_map_shard_fill(map, view, group, (uint8_t)i, now_ns, &ret_positions[i]);
    }
    map_view_unref(view);
    return count;
}

uint8_t cluster_map_group_bears(struct cluster_map *map, uint32_t id)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_group *group = map_view_group(view, id);
    uint8_t m = group != NULL ? group->class_m : 0;
    map_view_unref(view);
    return m;
}

uint8_t cluster_map_group_medium(struct cluster_map *map, uint32_t id)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_group *group = map_view_group(view, id);
    uint8_t medium = group != NULL ? group->medium : MEDIUM_ANY;
    map_view_unref(view);
    return medium;
}

uint8_t cluster_map_group_k(struct cluster_map *map, uint32_t id)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_group *group = map_view_group(view, id);
    const uint8_t k = group != NULL ? group->class_k : 0;
    map_view_unref(view);
    return k;
}

enum errc cluster_map_channel(struct cluster_map *map, struct disk_id id, struct rpc_channel **ret_channel)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_disk *disk = map_view_disk(view, id);
    struct rpc_channel *channel = disk == NULL ? NULL : cluster_map_disk_channel(map, disk);
    map_view_unref(view);
    if (channel == NULL) {
        return ERRC_NOT_FOUND;
    }
    *ret_channel = channel;
    return ERRC_OK;
}

static void disk_show(const struct map_view_disk *disk, struct cluster_map_disk *ret)
{
    uint64_t total_bytes = atomic_load(&disk->health->total_bytes);
    *ret = (struct cluster_map_disk){
        .id = disk->id,
        .node = disk->node,
        .in_map = disk->in_map,
        .map_state = disk->in_map ? disk->map_state : META_DISK_REMOVED,
        .state = disk_health_state(disk->health),
        .medium = disk->medium,
        .total_bytes = total_bytes > 0 ? total_bytes : disk->bytes,
        .free_bytes = atomic_load(&disk->health->free_bytes),
    };
    memcpy(ret->path, disk->path, strnlen(disk->path, sizeof(ret->path) - 1));
}

bool cluster_map_disk_find(struct cluster_map *map, struct disk_id id, struct cluster_map_disk *ret)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_disk *disk = map_view_disk(view, id);
    bool found = disk != NULL;
    if (found) {
        disk_show(disk, ret);
    }
    map_view_unref(view);
    return found;
}

unsigned cluster_map_disks(struct cluster_map *map, struct cluster_map_disk *ret_disks, unsigned limit)
{
    struct map_view *view = cluster_map_view(map);
    unsigned count = view->disk_count;
    for (unsigned i = 0; i < count && i < limit; i++) {
        disk_show(&view->disks[i], &ret_disks[i]);
    }
    map_view_unref(view);
    return count;
}
