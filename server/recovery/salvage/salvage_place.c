/* Salvage records shards where they are: it finds a placement group for them, and adds the disks that the group lacks. */
#include "common/rpc/rpc_schema.h"
#include "gateway/data/object_writer.h"
#include "metadata/machine/disk_groups.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/cluster_layout.h"
#include "server/recovery/salvage/salvage_parts.h"
#include "server/server.h"

#define WIDEN_ATTEMPTS 5 /* the leader may be planning groups for nodes that have just joined */

/* The shards that stand on disks of this group: *ret_extent gets their positions, the others are missing. */
static unsigned group_try(const struct salvage_walk *walk, const struct salvage_shard *found, uint32_t count,
                          const struct meta_group *group, struct extent *ret_extent)
{
    unsigned shards = (unsigned)ret_extent->code.k + ret_extent->code.m;
    uint64_t taken = 0;
    ret_extent->group = group->id;
    ret_extent->missing = (uint32_t)((UINT64_C(1) << shards) - 1);
    for (uint32_t s = 0; s < count; s++) {
        const struct salvage_shard *shard = &found[s];
        for (unsigned p = 0; p < group->disk_count && shard->index < shards; p++) {
            if (disk_id_equal(group->disks[p], walk->disks[shard->disk].id) && (taken >> p & 1) == 0 &&
                (ret_extent->missing >> shard->index & 1) != 0) {
                ret_extent->position[shard->index] = (uint8_t)p;
                ret_extent->missing &= ~(UINT32_C(1) << shard->index);
                taken |= UINT64_C(1) << p;
            }
        }
    }
    unsigned free_place = 0;
    for (unsigned i = 0; i < shards; i++) { /* where repair will put what is missing */
        while ((ret_extent->missing >> i & 1) != 0 && free_place < group->disk_count && (taken >> free_place & 1) != 0) {
            free_place++;
        }
        if ((ret_extent->missing >> i & 1) != 0) {
            if (free_place == group->disk_count) {
                return 0;
            }
            ret_extent->position[i] = (uint8_t)free_place++;
        }
    }
    return shards - (unsigned)__builtin_popcount(ret_extent->missing);
}

static unsigned position_of(const struct meta_group *group, struct disk_id disk)
{
    for (unsigned i = 0; i < group->disk_count; i++) {
        if (disk_id_equal(group->disks[i], disk)) {
            return i;
        }
    }
    return GROUP_DISKS_MAX;
}

static void disk_append(struct meta_group *group, struct disk_id disk)
{
    if (position_of(group, disk) == GROUP_DISKS_MAX && group->disk_count < GROUP_DISKS_MAX) {
        group->disks[group->disk_count++] = disk;
    }
}

/* The disks become spares, which moves nothing. A group without a class has no spares. False: the metadata did not take it. */
static bool group_widen(struct salvage_walk *walk, uint32_t id, const struct salvage_shard *shards, uint32_t count)
{
    struct server *server = walk->server;
    for (unsigned attempt = 0; attempt < WIDEN_ATTEMPTS; attempt++) {
        const struct meta_group *group = meta_cluster_group(&walk->map, id);
        struct meta_command command = { .type = META_CMD_GROUP_PUT, .group_put.group = *group };
        for (uint32_t i = 0; i < count && group->class_k > 0; i++) {
            disk_append(&command.group_put.group, walk->disks[shards[i].disk].id);
        }
        if (command.group_put.group.disk_count == group->disk_count) {
            return true;
        }
        struct error e = ERROR_INIT;
        struct waiter waiter;
        uint8_t outcome = META_OK; /* the map shows whether it was taken */
        if (meta_call_outcome(&server->context, &command, &outcome, &e) != ERRC_OK || salvage_map_take(walk, &e) != ERRC_OK) {
            return false;
        }
        waiter_init(&waiter);
        cluster_map_refresh(server->map, waiter_on_status, &waiter);
        if (waiter_wait(&waiter) != ERRC_OK) {
            return false;
        }
    }
    return false;
}

bool salvage_groups_make(struct salvage_walk *walk, const struct extent_code *code)
{
    struct server *server = walk->server;
    struct error e = ERROR_INIT;
    if ((walk->planned_schemes[code->m] >> code->k & 1) != 0) {
        return false;
    }
    walk->planned_schemes[code->m] |= UINT32_C(1) << code->k;
    (void)pthread_mutex_lock(&server->topology_lock);
    cluster_map_begin(server);
    const bool is_made = salvage_map_take(walk, &e) == ERRC_OK &&
                         cluster_layout_class(server, &walk->map, (struct layout_class){ code->k, code->m, MEDIUM_ANY }, &e) == ERRC_OK;
    (void)pthread_mutex_unlock(&server->topology_lock);
    return is_made && salvage_map_take(walk, &e) == ERRC_OK && server_map_await(server, &e) == ERRC_OK;
}

unsigned salvage_group_position(struct salvage_walk *walk, uint32_t id, const struct salvage_shard *shard)
{
    return group_widen(walk, id, shard, 1) ? position_of(meta_cluster_group(&walk->map, id), walk->disks[shard->disk].id) : GROUP_DISKS_MAX;
}

bool salvage_group_enter(struct salvage_walk *walk, const struct salvage_shard *shards, uint32_t count, struct extent *extent)
{
    if (group_widen(walk, extent->group, shards, count) &&
        group_try(walk, shards, count, meta_cluster_group(&walk->map, extent->group), extent) >= extent->code.k) {
        return true;
    }
    atomic_fetch_add(&walk->salvage->counts.disks_away, 1); /* so nothing is discarded */
    return false;
}

/* The class of the group, or of the bucket where the group has none. Small ones are whole copies. */
static void class_take(const struct salvage_walk *walk, const struct meta_group *group, const struct meta_bucket *bucket,
                       struct extent *extent)
{
    bool classed = group->class_k > 0;
    extent->class_m = classed ? group->class_m : bucket->class_m;
    extent->class_k =
        object_writer_k(&walk->server->store, extent->logical_bytes, classed ? group->class_k : bucket->class_k, extent->class_m);
}

struct choice {
    const struct salvage_extent *found;
    const struct meta_bucket *bucket;
    uint8_t medium; /* that all its disks share */
    struct extent best;
    unsigned overflow, rank, shard_count; /* of the best group so far */
};

/* How many shards would be left out because the group has no positions for their disks. It has `here` of them already. */
static unsigned overflow_count(const struct salvage_extent *found, const struct meta_group *group, unsigned here)
{
    const unsigned shards = (unsigned)found->extent.code.k + found->extent.code.m;
    const unsigned positions = group->disk_count + (found->count < shards ? found->count : shards) - here;
    return group->class_k > 0 && positions > GROUP_DISKS_MAX ? positions - GROUP_DISKS_MAX : 0;
}

static bool is_better(const struct choice *choice, uint32_t group, unsigned overflow, unsigned rank)
{
    if (choice->rank > 0 && overflow != choice->overflow) {
        return overflow < choice->overflow;
    }
    return rank > choice->rank || (rank == choice->rank && group < choice->best.group);
}

static void group_consider(const struct salvage_walk *walk, const struct meta_group *group, struct choice *choice)
{
    const struct salvage_extent *found = choice->found;
    const struct extent_code code = found->extent.code;
    if (group->class_k > 0 && (code.k > group->class_k || code.m > group->class_m)) {
        return;
    }
    struct extent placed = found->extent;
    const unsigned here = group_try(walk, &walk->shards[found->first], found->count, group, &placed);
    class_take(walk, group, choice->bucket, &placed);
    const unsigned fit = 2 * here + (placed.class_k == code.k && placed.class_m == code.m ? 2 : 1);
    /* Shards do not record a medium. Those that all lie on one stay there, and others are not forced onto one. */
    const bool keeps_medium = group->medium == choice->medium;
    const unsigned rank = 3 * fit + keeps_medium + medium_fits(group->medium, choice->medium);
    const unsigned overflow = overflow_count(found, group, here);
    if (is_better(choice, group->id, overflow, rank) && (group->class_k > 0 || here >= code.k)) {
        choice->overflow = overflow;
        choice->rank = rank;
        choice->shard_count = here;
        choice->best = placed;
    }
}

static void groups_index(struct salvage_walk *walk)
{
    disk_groups_free(&walk->disk_groups);
    for (uint32_t i = 0; i < walk->map.group_count; i++) {
        for (unsigned position = 0; position < walk->map.groups[i].disk_count; position++) {
            disk_groups_add(&walk->disk_groups, walk->map.groups[i].disks[position], walk->map.groups[i].id);
        }
    }
    walk->indexed_revision = walk->map.revision;
}

/* A group with one of the shards and positions for the rest outranks all without a shard, so those are tried only if there is none. */
static void groups_consider(struct salvage_walk *walk, struct choice *choice)
{
    if (walk->indexed_revision != walk->map.revision) {
        groups_index(walk);
    }
    for (uint32_t s = 0; s < choice->found->count; s++) {
        const struct salvage_shard *shard = &walk->shards[choice->found->first + s];
        const uint32_t *ids;
        const uint32_t count = disk_groups_find(&walk->disk_groups, walk->disks[shard->disk].id, &ids);
        for (uint32_t i = 0; i < count; i++) {
            group_consider(walk, meta_cluster_group(&walk->map, ids[i]), choice);
        }
    }
    if (choice->shard_count > 0 && choice->overflow == 0) {
        return;
    }
    for (uint32_t i = 0; i < walk->map.group_count; i++) {
        group_consider(walk, &walk->map.groups[i], choice);
    }
}

static uint8_t shared_medium(const struct salvage_walk *walk, const struct salvage_shard *shards, uint32_t count)
{
    uint8_t medium = MEDIUM_ANY;
    for (uint32_t i = 0; i < count; i++) {
        const struct meta_disk *disk = meta_cluster_disk(&walk->map, walk->disks[shards[i].disk].id);
        if (disk == NULL || (i > 0 && disk->medium != medium)) {
            return MEDIUM_ANY;
        }
        medium = disk->medium;
    }
    return medium;
}

bool salvage_group_choose(struct salvage_walk *walk, struct salvage_extent *found, const struct meta_bucket *bucket)
{
    struct choice choice = { .found = found, .bucket = bucket, .best = found->extent };
    choice.medium = shared_medium(walk, &walk->shards[found->first], found->count);
    groups_consider(walk, &choice);
    found->extent = choice.best;
    return choice.rank > 0;
}

bool salvage_place(struct salvage_walk *walk, struct salvage_extent *found, const struct meta_bucket *bucket)
{
    struct salvage_shard *shards = &walk->shards[found->first];
    if (found->extent.code.k == 0 || !salvage_code_choose(walk, RPC_NODE_SHARD_STAT, shards, &found->count, &found->extent.code)) {
        return false;
    }
    found->extent.epoch = 1;
    const bool has_group = salvage_group_choose(walk, found, bucket) ||
                           (salvage_groups_make(walk, &found->extent.code) && salvage_group_choose(walk, found, bucket));
    return has_group && salvage_group_enter(walk, shards, found->count, &found->extent);
}
