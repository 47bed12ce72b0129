#include "server/admin/space/capacity.h"

#include "common/base/assert.h"
#include "common/base/digest.h"
#include "common/base/mem.h"
#include "common/cluster/placement.h"
#include "features/service/json_set.h"
#include "gateway/data/cluster_map_disks.h"
#include "gateway/data/cluster_map_durability.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/disk_filesystems.h"
#include "server/cluster/roles/server_node.h"
#include "server/cluster/scheme_room.h"
#include "server/metrics/server_observe.h"
#include "server/server.h"

#include <string.h>
#include <sys/param.h>

struct filesystem {
    uint8_t id[ID_BYTES];
    unsigned placed_count, taking_count; /* of its disks, which divide its space */
    uint64_t size_bytes, unused_bytes, stored_bytes; /* from its online disks */
};

struct measured_disk {
    struct disk_id id;
    struct node_id node;
    struct slice zone;
    uint64_t total_bytes, free_bytes, used_bytes, dead_bytes; /* of an offline disk, only the first is known */
    uint8_t filesystem[ID_BYTES];
    bool is_online;
    bool is_placed; /* the default scheme is meant to use it */
    bool takes;     /* and can do so now */
};

struct measurement {
    struct measured_disk *disks;
    size_t count;
    struct id_table filesystems;
};

static void disk_add(struct measurement *measurement, struct server *server, struct measured_disk measured)
{
    struct measured_disk *disk = &measurement->disks[measurement->count++];
    struct disk_filesystem found;
    *disk = measured;
    memcpy(disk->filesystem, disk_filesystems_find(server, disk->id, &found) ? found.space : disk->id.bytes, ID_BYTES);
    struct filesystem *filesystem = id_table_put(&measurement->filesystems, disk->filesystem, sizeof(*filesystem));
    filesystem->placed_count += disk->is_placed;
    filesystem->taking_count += disk->takes;
    if (!disk->is_online) {
        return;
    }
    filesystem->size_bytes = MAX(filesystem->size_bytes, disk->total_bytes);
    filesystem->unused_bytes = MAX(filesystem->unused_bytes, disk->free_bytes);
    filesystem->stored_bytes += disk->used_bytes + disk->dead_bytes;
    if (filesystem->stored_bytes > disk->used_bytes + disk->dead_bytes) { /* the size of a ZFS dataset lacks what the others hold */
        filesystem->size_bytes = MAX(filesystem->size_bytes, filesystem->stored_bytes + filesystem->unused_bytes);
    }
}

static struct measured_disk disk_of_report(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *known,
                                           const struct node_disk_status_entry *entry, uint8_t medium)
{
    const struct meta_node *node = meta_cluster_node(map, known->node);
    const bool is_leaving = node != NULL && (node->state == META_NODE_DRAINING || node->state == META_NODE_REMOVED_FOR_EVER);
    struct measured_disk disk = { .id = known->id, .node = known->node, .zone = known->zone, .total_bytes = known->bytes };
    disk.is_placed = known->state == META_DISK_IN && !is_leaving && medium_fits(medium, known->medium);
    if (entry == NULL || (entry->state != DISK_ONLINE && entry->state != DISK_FULL) ||
        (server->node == NULL && server_disk_state(server, known->id) == DISK_ABSENT)) {
        return disk;
    }
    disk.is_online = true;
    disk.takes = disk.is_placed && (node == NULL || node->state != META_NODE_MAINTENANCE);
    disk.total_bytes = entry->total_bytes;
    disk.free_bytes = entry->free_bytes;
    disk.used_bytes = entry->used_bytes;
    disk.dead_bytes = entry->dead_bytes;
    return disk;
}

/* `node` is NULL for all disks. */
static struct measurement measurement_of_reports(struct server *server, const struct meta_cluster_reply *map,
                                                 const struct disk_reports *reports, uint8_t medium, const struct node_id *node)
{
    struct measurement measurement = { .disks = mem_alloc((map->disk_count + 1) * sizeof(struct measured_disk)) };
    for (const struct meta_disk *disk = map->disks; disk < map->disks + map->disk_count; disk++) {
        if (disk->state != META_DISK_REMOVED && (node == NULL || node_id_equal(*node, disk->node))) {
            disk_add(&measurement, server, disk_of_report(server, map, disk, disk_reports_find(reports, disk->id), medium));
        }
    }
    return measurement;
}

static void measurement_free(struct measurement *measurement)
{
    mem_free(measurement->disks);
    id_table_free(&measurement->filesystems);
}

/* How many shards of one stripe the disks can take, with at most `per_node` on each node. */
static unsigned place_count(const struct disk_room *rooms, size_t count, unsigned per_node)
{
    struct node_places {
        struct node_id node;
        unsigned count;
    };
    struct id_table nodes = { 0 };
    unsigned places = 0;
    for (size_t i = 0; i < count; i++) {
        struct node_places *node = id_table_put(&nodes, rooms[i].node.bytes, sizeof(*node));
        places += node->count++ < per_node;
    }
    id_table_free(&nodes);
    return places;
}

/* The bytes of objects that fit. With too few places, writes use a narrower scheme. */
static uint64_t object_bytes(struct disk_room *rooms, size_t count, struct layout_class code, unsigned per_node)
{
    uint8_t k, m;
    if (placement_code(code.k, code.m, place_count(rooms, count, per_node), &k, &m) != ERRC_OK) {
        return 0;
    }
    return scheme_room_bytes(rooms, count, k + m, per_node) / (k + m) * k;
}

/* What may hold at most m shards of a stripe: its node, or its zone under an id of that. */
static struct node_id domain_of(const struct measured_disk *disk, enum durability level)
{
    if (level < DURABILITY_ZONE) {
        return disk->node;
    }
    uint8_t digest[SHA256_BYTES];
    struct node_id id;
    sha256_once(disk->zone.data, disk->zone.len, digest);
    memcpy(id.bytes, digest, ID_BYTES);
    return id;
}

static void objects_add(const struct measurement *measurement, struct server *server, struct layout_class code, struct capacity *capacity)
{
    struct disk_room *whole = mem_alloc((measurement->count + 1) * sizeof(*whole));
    struct disk_room *left = mem_alloc((measurement->count + 1) * sizeof(*left));
    const struct durability_goal goal = cluster_map_goal(server->map, (struct scheme){ code.k, code.m }, code.medium);
    size_t whole_count = 0, left_count = 0;
    for (const struct measured_disk *disk = measurement->disks; disk < measurement->disks + measurement->count; disk++) {
        const struct filesystem *filesystem = id_table_find(&measurement->filesystems, disk->filesystem);
        const uint64_t size_bytes = disk->is_online ? filesystem->size_bytes : disk->total_bytes;
        const uint64_t free_bytes = scheme_room_unreserved(disk->total_bytes, disk->free_bytes);
        if (disk->is_placed) {
            whole[whole_count++] =
                (struct disk_room){ domain_of(disk, goal.kept), scheme_room_unreserved(size_bytes, size_bytes) / filesystem->placed_count };
        }
        if (disk->takes) {
            left[left_count++] =
                (struct disk_room){ domain_of(disk, goal.required), free_bytes / filesystem->taking_count + disk->dead_bytes };
        }
    }
    const unsigned width = (unsigned)code.k + code.m;
    const bool spreads = code.m > 0 && place_count(whole, whole_count, code.m) >= width;
    const bool must_spread = spreads && goal.required >= DURABILITY_NODE;
    const bool is_refused = server_writes_refused(server, code) != NULL || (must_spread && place_count(left, left_count, 1) < 2);
    capacity->usable_bytes = object_bytes(whole, whole_count, code, spreads ? code.m : width);
    capacity->room_bytes = is_refused ? 0 : object_bytes(left, left_count, code, must_spread ? code.m : width);
    mem_free(whole);
    mem_free(left);
}

static struct capacity disks_sum(const struct measurement *measurement)
{
    struct capacity sum = { .shares_filesystem = measurement->filesystems.count < measurement->count };
    for (const struct measured_disk *disk = measurement->disks; disk < measurement->disks + measurement->count; disk++) {
        sum.shard_bytes += disk->used_bytes;
        sum.free_bytes += disk->dead_bytes;
        sum.unused_bytes += disk->dead_bytes;
        sum.offline_bytes += disk->is_online ? 0 : disk->total_bytes;
    }
    for (uint32_t i = 0; i < measurement->filesystems.count; i++) {
        const struct filesystem *filesystem = id_table_at(&measurement->filesystems, i);
        sum.size_bytes += filesystem->size_bytes;
        sum.unused_bytes += filesystem->unused_bytes;
        sum.free_bytes += scheme_room_unreserved(filesystem->size_bytes, filesystem->unused_bytes);
    }
    return sum;
}

json_t *capacity_json(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *reports, struct error *e)
{
    struct layout_class standard;
    if (class_code_standard(server, &standard, e) != ERRC_OK) {
        return NULL;
    }
    disk_filesystems_learn(server, map, reports);
    struct measurement measurement = measurement_of_reports(server, map, reports, standard.medium, NULL);
    struct capacity capacity = disks_sum(&measurement);
    objects_add(&measurement, server, standard, &capacity);
    measurement_free(&measurement);
    json_t *json = json_object();
    json_number_set(json, "size_bytes", capacity.size_bytes);
    json_number_set(json, "shard_bytes", capacity.shard_bytes);
    json_number_set(json, "free_bytes", capacity.free_bytes);
    (void)json_object_set_new(json, "shares_filesystem", json_boolean(capacity.shares_filesystem));
    json_number_set(json, "usable_bytes", capacity.usable_bytes);
    json_number_set(json, "room_bytes", capacity.room_bytes);
    return json;
}

struct capacity capacity_of_node(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *reports,
                                 struct node_id node)
{
    struct measurement measurement = measurement_of_reports(server, map, reports, MEDIUM_ANY, &node);
    const struct capacity capacity = disks_sum(&measurement);
    measurement_free(&measurement);
    return capacity;
}

struct capacity capacity_as_seen(struct server *server, struct layout_class code)
{
    unsigned count;
    struct cluster_map_disk *disks = cluster_map_disks_copy(server->map, &count);
    struct measurement measurement = { .disks = mem_alloc((count + 1) * sizeof(struct measured_disk)) };
    for (const struct cluster_map_disk *seen = disks; seen < disks + count; seen++) {
        struct measured_disk disk = {
            .id = seen->id, .node = seen->node, .total_bytes = seen->total_bytes, .free_bytes = seen->free_bytes
        };
        disk.is_online = server_disk_serves(server, seen->id);
        disk.is_placed = seen->map_state == META_DISK_IN && medium_fits(code.medium, seen->medium);
        disk.takes = disk.is_placed && disk.is_online;
        if (seen->map_state != META_DISK_REMOVED) {
            disk_add(&measurement, server, disk);
        }
    }
    struct capacity capacity = disks_sum(&measurement);
    if (code.k > 0) {
        objects_add(&measurement, server, code, &capacity);
    }
    measurement_free(&measurement);
    mem_free(disks);
    return capacity;
}
