#include "server/admin/space/capacity.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/cluster/placement.h"
#include "features/service/json_set.h"
#include "gateway/data/cluster_map_durability.h"
#include "server/admin/space/disk_filesystems.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/cluster.h"
#include "server/cluster/roles/server_node.h"
#include "server/cluster/scheme_room.h"
#include "server/metrics/server_observe.h"
#include "server/server.h"

#include <string.h>

struct filesystem {
    uint8_t id[ID_BYTES];
    unsigned placed_count, taking_count; /* of its disks, which divide its space */
    bool is_counted;
};

struct measured_disk {
    const struct meta_disk *known;
    const struct node_disk_status_entry *entry; /* NULL: it is offline */
    uint8_t filesystem[ID_BYTES];
    bool is_placed; /* the default scheme is meant to use it */
    bool takes;     /* and can do so now */
};

struct measurement {
    struct measured_disk *disks;
    size_t count;
    struct id_table filesystems;
};

static void disk_add(struct measurement *measurement, struct server *server, const struct meta_cluster_reply *map,
                     const struct meta_disk *known, const struct node_disk_status_entry *entry, uint8_t medium)
{
    const struct meta_node *node = meta_cluster_node(map, known->node);
    const bool is_leaving = node != NULL && (node->state == META_NODE_DRAINING || node->state == META_NODE_REMOVED_FOR_EVER);
    const bool is_online = entry != NULL && (entry->state == DISK_ONLINE || entry->state == DISK_FULL) &&
                           (server->node != NULL || server_disk_state(server, known->id) != DISK_ABSENT);
    struct measured_disk *disk = &measurement->disks[measurement->count++];
    *disk = (struct measured_disk){ .known = known, .entry = is_online ? entry : NULL };
    disk->is_placed = known->state == META_DISK_IN && !is_leaving && medium_fits(medium, known->medium);
    disk->takes = disk->is_placed && is_online && (node == NULL || node->state != META_NODE_MAINTENANCE);
    if (!disk_filesystems_find(server, known->id, disk->filesystem)) {
        memcpy(disk->filesystem, known->id.bytes, ID_BYTES);
    }
    struct filesystem *filesystem = id_table_put(&measurement->filesystems, disk->filesystem, sizeof(*filesystem));
    filesystem->placed_count += disk->is_placed;
    filesystem->taking_count += disk->takes;
}

static uint64_t unreserved_bytes(const struct node_disk_status_entry *entry)
{
    ASSERT(entry != NULL); /* a disk that takes data is online */
    return scheme_room_unreserved(entry->total_bytes, entry->free_bytes);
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

static void objects_add(const struct measurement *measurement, struct server *server, struct layout_class code, json_t *json)
{
    struct disk_room *whole = mem_alloc((measurement->count + 1) * sizeof(*whole));
    struct disk_room *left = mem_alloc((measurement->count + 1) * sizeof(*left));
    size_t whole_count = 0, left_count = 0;
    for (const struct measured_disk *disk = measurement->disks; disk < measurement->disks + measurement->count; disk++) {
        const struct filesystem *filesystem = id_table_find(&measurement->filesystems, disk->filesystem);
        const uint64_t size_bytes = disk->entry != NULL ? disk->entry->total_bytes : disk->known->bytes;
        if (disk->is_placed) {
            whole[whole_count++] =
                (struct disk_room){ disk->known->node, scheme_room_unreserved(size_bytes, size_bytes) / filesystem->placed_count };
        }
        if (disk->takes) {
            left[left_count++] =
                (struct disk_room){ disk->known->node, unreserved_bytes(disk->entry) / filesystem->taking_count + disk->entry->dead_bytes };
        }
    }
    const unsigned width = (unsigned)code.k + code.m;
    const bool spreads = code.m > 0 && place_count(whole, whole_count, code.m) >= width;
    const bool must_spread =
        spreads && cluster_map_goal(server->map, (struct scheme){ code.k, code.m }, code.medium).required >= DURABILITY_NODE;
    const bool is_refused = server_writes_refused(server, code) != NULL || (must_spread && place_count(left, left_count, 1) < 2);
    json_number_set(json, "usable_bytes", object_bytes(whole, whole_count, code, spreads ? code.m : width));
    json_number_set(json, "room_bytes", is_refused ? 0 : object_bytes(left, left_count, code, must_spread ? code.m : width));
    mem_free(whole);
    mem_free(left);
}

static void disks_add(const struct measurement *measurement, json_t *json)
{
    uint64_t size_bytes = 0, shard_bytes = 0, free_bytes = 0;
    for (const struct measured_disk *disk = measurement->disks; disk < measurement->disks + measurement->count; disk++) {
        struct filesystem *filesystem = id_table_find(&measurement->filesystems, disk->filesystem);
        if (disk->entry == NULL) {
            continue;
        }
        shard_bytes += disk->entry->used_bytes;
        free_bytes += disk->entry->dead_bytes;
        if (!filesystem->is_counted) {
            filesystem->is_counted = true;
            size_bytes += disk->entry->total_bytes;
            free_bytes += unreserved_bytes(disk->entry);
        }
    }
    json_number_set(json, "size_bytes", size_bytes);
    json_number_set(json, "shard_bytes", shard_bytes);
    json_number_set(json, "free_bytes", free_bytes);
    (void)json_object_set_new(json, "shares_filesystem", json_boolean(measurement->filesystems.count < measurement->count));
}

json_t *capacity_json(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *reports, struct error *e)
{
    struct layout_class standard;
    if (class_code_standard(server, &standard, e) != ERRC_OK) {
        return NULL;
    }
    disk_filesystems_learn(server, map, reports);
    struct measurement measurement = { .disks = mem_alloc((map->disk_count + 1) * sizeof(struct measured_disk)) };
    for (const struct meta_disk *disk = map->disks; disk < map->disks + map->disk_count; disk++) {
        if (disk->state != META_DISK_REMOVED) {
            disk_add(&measurement, server, map, disk, disk_reports_find(reports, disk->id), standard.medium);
        }
    }
    json_t *json = json_object();
    disks_add(&measurement, json);
    objects_add(&measurement, server, standard, json);
    mem_free(measurement.disks);
    id_table_free(&measurement.filesystems);
    return json;
}
