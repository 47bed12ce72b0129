#include "server/cluster/medium_room.h"

#include "common/base/mem.h"
#include "server/cluster/machine_scheme.h"

#include <sys/param.h>

struct room {
    struct layout_disk *disks;
    struct spread_place *places;
    unsigned count;
};

struct domains {
    unsigned count;
    unsigned shards; /* that they hold with at most m in each */
};

enum failed_disks { FAILED_ARE_GONE, FAILED_ARE_REPLACED };

static bool disk_stays(const struct meta_cluster_reply *map, const struct meta_disk *disk, enum failed_disks failed)
{
    const struct meta_node *node = meta_cluster_node(map, disk->node);
    const bool counts = disk->state == META_DISK_IN || (disk->state == META_DISK_OUT && failed == FAILED_ARE_REPLACED);
    return counts && (node == NULL || node->state == META_NODE_IN || node->state == META_NODE_MAINTENANCE);
}

unsigned medium_room_disks(const struct meta_cluster_reply *map, uint8_t medium)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < map->disk_count; i++) {
        count += medium_fits(medium, map->disks[i].medium) && disk_stays(map, &map->disks[i], FAILED_ARE_GONE);
    }
    return count;
}

/* `without` may be NULL. */
static struct room room_of(const struct meta_cluster_reply *map, const struct meta_node *without, enum failed_disks failed)
{
    struct room room = { mem_zalloc(map->disk_count * sizeof(*room.disks)), mem_zalloc(map->disk_count * sizeof(*room.places)), 0 };
    for (uint32_t i = 0; i < map->disk_count; i++) {
        const struct meta_disk *disk = &map->disks[i];
        if (disk_stays(map, disk, failed) && (without == NULL || !node_id_equal(disk->node, without->id))) {
            room.disks[room.count++] =
                (struct layout_disk){ .node = disk->node, .zone = disk->zone, .rack = disk->rack, .medium = disk->medium };
        }
    }
    (void)layout_places(room.disks, room.count, room.places); /* the limits of a cluster keep the numbers in range */
    return room;
}

static struct domains domains_count(const struct room *room, unsigned level, uint8_t medium, uint8_t m)
{
    struct domains domains = { 0 };
    unsigned *disks_in = mem_zalloc(room->count * sizeof(*disks_in));
    for (unsigned i = 0; i < room->count; i++) {
        if (medium_fits(medium, room->disks[i].medium)) {
            const unsigned before = disks_in[room->places[i].domain[level]]++;
            domains.count += before == 0;
            domains.shards += before < m;
        }
    }
    mem_free(disks_in);
    return domains;
}

static enum errc level_check(const struct room *room, unsigned level, struct layout_class class, struct error *e)
{
    static const char *const names[SPREAD_LEVELS] = { [SPREAD_ZONE] = "zone", [SPREAD_RACK] = "rack", [SPREAD_NODE] = "node" };
    const unsigned width = (unsigned)class.k + class.m;
    const struct domains own = domains_count(room, level, class.medium, class.m);
    if (own.shards >= width || domains_count(room, level, MEDIUM_ANY, class.m).shards < width) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_CONFLICT,
                     "too few failure domains for %u+%u: the %s disks are in %u %s%s, which can hold %u of its %u shards with at most %u "
                     "in each. Add disks, choose a narrower scheme, or accept the risk with --force",
                     class.k, class.m, medium_name(class.medium), own.count, names[level], own.count == 1 ? "" : "s", own.shards, width,
                     class.m);
}

enum errc medium_room_check(const struct meta_cluster_reply *map, struct layout_class class, bool may_crowd, struct error *e)
{
    if (class.medium == MEDIUM_ANY) {
        return ERRC_OK;
    }
    const unsigned count = medium_room_disks(map, class.medium);
    if (count < (unsigned)class.k + class.m) {
        return error_set(e, ERRC_CONFLICT, "%u+%u needs %u %s disks, and the store has %u: see 'cairn disk list' and 'cairn disk medium'",
                         class.k, class.m, class.k + class.m, medium_name(class.medium), count);
    }
    const struct room room = room_of(map, NULL, FAILED_ARE_GONE);
    enum errc rc = ERRC_OK;
    for (unsigned level = 0; level < SPREAD_LEVELS && rc == ERRC_OK && !may_crowd; level++) {
        rc = level_check(&room, level, class, e);
    }
    mem_free(room.disks);
    mem_free(room.places);
    return rc;
}

bool medium_room_best_scheme(const struct meta_cluster_reply *map, uint8_t medium, struct layout_class *ret)
{
    const struct layout_class schemes[] = { { 4, 2, medium }, { 3, 2, medium }, { 2, 2, medium }, { 2, 1, medium }, { 1, 1, medium } };
    const struct room room = room_of(map, NULL, FAILED_ARE_GONE);
    bool is_found = false;
    for (size_t i = 0; i < sizeof(schemes) / sizeof(schemes[0]) && !is_found; i++) {
        *ret = schemes[i];
        is_found = domains_count(&room, SPREAD_NODE, medium, ret->m).shards >= (unsigned)ret->k + ret->m;
    }
    mem_free(room.disks);
    mem_free(room.places);
    return is_found;
}

static struct domains domains_without(const struct meta_cluster_reply *map, unsigned level, struct layout_class class,
                                      const struct meta_node *without)
{
    const struct room room = room_of(map, without, FAILED_ARE_REPLACED);
    const struct domains domains = domains_count(&room, level, class.medium, class.m);
    mem_free(room.disks);
    mem_free(room.places);
    return domains;
}

bool medium_room_survives_zone(const struct meta_cluster_reply *map, struct layout_class class, const struct meta_node *without)
{
    const struct domains zones = domains_without(map, SPREAD_ZONE, class, without);
    return zones.count >= RULE_ZONES_MIN && zones.shards >= (unsigned)class.k + class.m;
}

bool medium_room_survives_node(const struct meta_cluster_reply *map, struct layout_class class, const struct meta_node *without)
{
    return domains_without(map, SPREAD_NODE, class, without).shards >= (unsigned)class.k + class.m;
}

bool medium_room_zone_scheme(const struct meta_cluster_reply *map, struct layout_class class, struct layout_class *ret)
{
    *ret = class;
    for (ret->k = (uint8_t)MIN(class.k, 2 * class.m); ret->k > 0; ret->k--) {
        if (medium_room_survives_zone(map, *ret, NULL)) {
            return true;
        }
    }
    return false;
}
