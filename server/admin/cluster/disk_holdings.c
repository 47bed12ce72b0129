#include "server/admin/cluster/disk_holdings.h"

#include "server/cluster/cluster_layout.h"
#include "server/cluster/cluster_watch.h"
#include "server/cluster/stripe_strength.h"
#include "server/server.h"

static bool is_of(const struct disk_holdings *held, struct disk_id id)
{
    for (unsigned i = 0; i < held->disk_count; i++) {
        if (disk_id_equal(held->disks[i], id)) {
            return true;
        }
    }
    return false;
}

/* Bits of the group's positions that can be counted on: a node in maintenance may be away in a moment, though it speaks. */
static uint64_t staying(struct server *server, const struct meta_cluster_reply *map, const struct meta_group *group)
{
    uint64_t stays = cluster_watch_heard(server, map, group);
    for (unsigned i = 0; i < group->disk_count; i++) {
        const struct meta_disk *disk = meta_cluster_disk(map, group->disks[i]);
        const struct meta_node *node = disk != NULL ? meta_cluster_node(map, disk->node) : NULL;
        stays &= ~((node != NULL && node->state == META_NODE_MAINTENANCE ? UINT64_C(1) : 0) << i);
    }
    return stays;
}

struct look {
    struct disk_holdings *held;
    uint64_t stays; /* of the group that is looked at */
};

static void on_extent(void *data, const struct meta_group *group, uint64_t up, const struct extent *extent)
{
    const struct look *look = data;
    struct disk_holdings *held = look->held;
    unsigned here = 0;
    unsigned others = 0;
    for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m; i++) {
        unsigned at = extent->position[i];
        bool missing = (extent->missing >> i & 1) != 0 || at >= group->disk_count;
        bool own = !missing && is_of(held, group->disks[at]);
        here += own ? 1 : 0;
        bool there = !missing && (up & look->stays & UINT64_C(1) << at) != 0 && !strength_awaits_sweep(held->map, extent, i);
        others += !own && there ? 1 : 0;
    }
    unsigned wide = (unsigned)(extent->class_k > extent->code.k ? extent->class_k : extent->code.k) + extent->class_m;
    held->widest = here > 0 && wide > held->widest ? wide : held->widest;
    held->extents += here > 0;
    held->shards += here;
    held->bytes += here * ((extent->stored_bytes + extent->code.k - 1) / extent->code.k);
    held->unsafe += here > 0 && others < extent->code.k;
}

enum errc disk_holdings_count(struct server *server, struct disk_holdings *held, struct error *e)
{
    struct look look = { .held = held };
    enum errc rc = ERRC_OK;
    for (uint32_t i = 0; rc == ERRC_OK && i < held->map->group_count; i++) {
        const struct meta_group *group = &held->map->groups[i];
        bool concerned = false;
        for (unsigned p = 0; p < group->disk_count; p++) {
            concerned = concerned || is_of(held, group->disks[p]);
        }
        look.stays = concerned ? staying(server, held->map, group) : 0;
        rc = concerned ? strength_walk(server, group, on_extent, &look, e) : ERRC_OK;
    }
    return rc;
}

unsigned places_suffice(struct server *server, const struct disk_holdings *held, struct error *e)
{
    unsigned width = (unsigned)server->context.class_k + server->context.class_m;
    unsigned places = 0;
    width = held->widest > width ? held->widest : width;
    for (uint32_t i = 0; i < held->map->disk_count; i++) {
        const struct meta_disk *disk = &held->map->disks[i];
        bool takes = cluster_layout_standing(server, held->map, disk) == LAYOUT_TAKES;
        places += takes && !is_of(held, disk->id) ? 1 : 0;
    }
    if (places < width) {
        (void)error_set(e, ERRC_CONFLICT,
                        "%u disks would be left, but the erasure scheme of existing data or of new buckets has %u shards: add disks first",
                        places, width);
        return 409;
    }
    return 200;
}
