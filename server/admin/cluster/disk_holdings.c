#include "server/admin/cluster/disk_holdings.h"

#include "common/base/id_table.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/disks/cluster_layout.h"
#include "server/cluster/disks/cluster_watch.h"
#include "server/cluster/stripe_strength.h"
#include "server/server.h"

static struct id_table disks_index(const struct disk_holdings *held)
{
    struct id_table disks = { .count = 0 };
    for (unsigned i = 0; i < held->disk_count; i++) {
        (void)id_table_put(&disks, held->disks[i].bytes, ID_BYTES);
    }
    return disks;
}

static bool is_of(const struct id_table *disks, struct disk_id id)
{
    return id_table_find(disks, id.bytes) != NULL;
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
    struct server *server;
    struct disk_holdings *held;
    struct id_table disks;
    const struct meta_group *group; /* the last one that was seen */
    uint64_t stays;                 /* of that group */
};

static bool is_concerned(void *data, const struct meta_group *group)
{
    const struct look *look = data;
    for (unsigned i = 0; i < group->disk_count; i++) {
        if (is_of(&look->disks, group->disks[i])) {
            return true;
        }
    }
    return false;
}

static bool shard_is_placed(const struct meta_group *group, const struct extent *extent, unsigned shard)
{
    return (extent->missing >> shard & 1) == 0 && extent->position[shard] < group->disk_count;
}

static void shards_count(struct disk_holdings *held, unsigned of_each_extent, const struct meta_tally_amount *amount)
{
    held->extents += of_each_extent > 0 ? amount->extents : 0;
    held->shards += of_each_extent * amount->extents;
    held->bytes += of_each_extent * amount->shard_bytes;
}

static void on_tally(void *data, const struct meta_group *group, uint64_t up, const struct extent *extent,
                     const struct meta_tally_amount *amount)
{
    struct look *look = data;
    struct disk_holdings *held = look->held;
    if (look->group != group) {
        look->group = group;
        look->stays = staying(look->server, held->map, group);
    }
    unsigned here = 0;
    unsigned others = 0;
    for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m; i++) {
        unsigned at = extent->position[i];
        bool missing = !shard_is_placed(group, extent, i);
        bool own = !missing && is_of(&look->disks, group->disks[at]);
        here += own ? 1 : 0;
        bool there = !missing && (up & look->stays & UINT64_C(1) << at) != 0 && !strength_awaits_sweep(held->map, extent, i);
        others += !own && there ? 1 : 0;
    }
    unsigned wide = (unsigned)(extent->class_k > extent->code.k ? extent->class_k : extent->code.k) + extent->class_m;
    if (here > 0 && wide > held->widest[group->medium]) {
        held->widest[group->medium] = wide;
    }
    shards_count(held, here, amount);
    held->unsafe += here > 0 && others < extent->code.k ? amount->extents : 0;
}

enum errc disk_holdings_count(struct server *server, struct disk_holdings *held, struct error *e)
{
    struct look look = { .server = server, .held = held, .disks = disks_index(held) };
    struct strength_survey survey = { held->map, is_concerned, on_tally, .data = &look };
    const enum errc rc = strength_tally(server, &survey, e);
    id_table_free(&look.disks);
    return rc;
}

/* ---- before a removal ---- */

/* One block, because the turn frees it. */
struct confirmation {
    struct error error;
    uint64_t extents, shards, bytes;
    unsigned disk_count;
    struct disk_id disks[];
};

static void on_extent(void *data, const struct meta_group *group, uint64_t up, const struct extent *extent,
                      const struct meta_tally_amount *amount)
{
    const struct look *look = data;
    unsigned here = 0;
    (void)up;
    for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m; i++) {
        here += shard_is_placed(group, extent, i) && is_of(&look->disks, group->disks[extent->position[i]]);
    }
    shards_count(look->held, here, amount);
}

static void extents_walk(struct server *server, void *state)
{
    struct confirmation *confirmation = state;
    META_CALL(map);
    if (meta_call_map(&server->context, &map, &confirmation->error) != ERRC_OK) {
        return;
    }
    struct disk_holdings held = { .map = &map.op.cluster, .disks = confirmation->disks, .disk_count = confirmation->disk_count };
    struct look look = { .server = server, .held = &held, .disks = disks_index(&held) };
    const struct strength_survey survey = { held.map, is_concerned, on_extent, .data = &look, .always_walks = true };
    confirmation->error.code = strength_tally(server, &survey, &confirmation->error);
    confirmation->extents = held.extents;
    confirmation->shards = held.shards;
    confirmation->bytes = held.bytes;
    id_table_free(&look.disks);
}

static struct confirmation *confirmation_create(const struct disk_holdings *held)
{
    struct confirmation *confirmation = mem_zalloc(sizeof(*confirmation) + held->disk_count * sizeof(*held->disks));
    confirmation->disk_count = held->disk_count;
    memcpy(confirmation->disks, held->disks, held->disk_count * sizeof(*held->disks));
    return confirmation;
}

static unsigned confirmation_take(const struct confirmation *confirmation, struct disk_holdings *held, struct error *e)
{
    if (confirmation->error.code != ERRC_OK) {
        return server_fail(e, 503, confirmation->error.text);
    }
    if (confirmation->disk_count != held->disk_count ||
        memcmp(confirmation->disks, held->disks, held->disk_count * sizeof(*held->disks)) != 0) {
        return server_fail(e, 503, "the disks have changed while their extents were counted: repeat the command");
    }
    held->extents = confirmation->extents;
    held->shards = confirmation->shards;
    held->bytes = confirmation->bytes;
    return 200;
}

unsigned disk_holdings_confirm(const struct admin_query *query, struct disk_holdings *held, struct error *e)
{
    if (held->shards > 0 || held->disk_count == 0) {
        return 200;
    }
    if (query->wait == NULL) {
        struct confirmation *confirmation = confirmation_create(held);
        extents_walk(query->server, confirmation);
        const unsigned status = confirmation_take(confirmation, held, e);
        mem_free(confirmation);
        return status;
    }
    if (query->wait->state != NULL) {
        return confirmation_take(query->wait->state, held, e);
    }
    query->wait->state = confirmation_create(held);
    query->wait->long_read = extents_walk;
    admin_repeat(query->wait, 0);
    return server_fail(e, 503, "the extents have yet to be counted: repeat the command");
}

static unsigned medium_suffices(struct server *server, const struct disk_holdings *held, uint8_t medium, struct layout_class standard,
                                struct error *e)
{
    unsigned places = 0;
    bool loses_disks = medium == MEDIUM_ANY;
    struct id_table disks = disks_index(held);
    for (uint32_t i = 0; i < held->map->disk_count; i++) {
        const struct meta_disk *disk = &held->map->disks[i];
        if (medium_fits(medium, disk->medium)) {
            loses_disks = loses_disks || is_of(&disks, disk->id);
            places += !is_of(&disks, disk->id) && cluster_layout_standing(server, held->map, disk) == LAYOUT_TAKES;
        }
    }
    id_table_free(&disks);
    unsigned width = loses_disks && medium == standard.medium ? (unsigned)standard.k + standard.m : 0;
    width = held->widest[medium] > width ? held->widest[medium] : width;
    if (places < width) {
        (void)error_set(
            e, ERRC_CONFLICT,
            "%u%s%s disks would be left, but the erasure scheme of existing data or of new buckets has %u shards: add disks first", places,
            medium != MEDIUM_ANY ? " " : "", medium != MEDIUM_ANY ? medium_name(medium) : "", width);
        return 409;
    }
    return 200;
}

unsigned places_suffice(struct server *server, const struct disk_holdings *held, struct error *e)
{
    struct layout_class standard;
    unsigned status = class_code_standard(server, &standard, e) == ERRC_OK ? 200 : 503;
    for (uint8_t medium = MEDIUM_ANY; medium < MEDIUM_COUNT && status == 200; medium++) {
        status = medium_suffices(server, held, medium, standard, e);
    }
    return status;
}
