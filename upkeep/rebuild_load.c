#include "upkeep/rebuild_load.h"

#include "common/base/assert.h"

#define COST_FAR 1024 /* more than any load */

#define SMALL_EXTENT_BYTES_MAX (1u << 20)
#define SMALL_PER_PLACE        12

struct load_row {
    uint8_t id[ID_BYTES];
    uint32_t index;
    uint16_t under_way, window;
    uint16_t small; /* of those under way on a disk */
    bool serving;   /* a node that is busy with clients */
};

static struct load_row *row_at(const struct id_table *table, uint32_t index)
{
    return id_table_at(table, index);
}

static uint32_t row_of(struct id_table *table, const uint8_t id[ID_BYTES], uint16_t window)
{
    struct load_row *row = id_table_put(table, id, sizeof(*row));
    if (row->window == 0) {
        row->index = table->count - 1;
        row->window = window;
    }
    return row->index;
}

void rebuild_load_done(struct rebuild_load *load)
{
    id_table_free(&load->disks);
    id_table_free(&load->nodes);
}

static struct claim_place place_of(struct rebuild_load *load, struct cluster_map *map, struct disk_id id)
{
    struct cluster_map_disk disk = { .in_map = false };
    (void)cluster_map_disk_find(map, id, &disk); /* it was located there a moment ago; else it is of a node without a name */
    return (struct claim_place){ row_of(&load->disks, id.bytes, REBUILD_WINDOW_FIRST),
                                 row_of(&load->nodes, disk.node.bytes, REBUILD_NODE_SHARDS_MAX) };
}

void rebuild_claim_make(struct rebuild_load *load, struct cluster_map *map, const struct extent *extent, const struct rebuild_plan *plan,
                        struct rebuild_claim *ret)
{
    struct cluster_map_shard sources[CODE_SHARDS_MAX];
    struct cluster_map_shard targets[CODE_SHARDS_MAX];
    *ret = (struct rebuild_claim){ .load = load, .urgent = extent->missing != 0 && meta_repair_rank(extent) == 0 };
    ret->is_small = extent->stored_bytes <= SMALL_EXTENT_BYTES_MAX;
    if (cluster_map_locate(map, extent, sources) != ERRC_OK || cluster_map_locate(map, &plan->after, targets) != ERRC_OK) {
        return; /* its rebuild ends at once */
    }
    for (unsigned i = 0; i < CODE_SHARDS_MAX; i++) {
        if (i < (unsigned)extent->code.k + extent->code.m && (extent->missing >> i & 1) == 0 && sources[i].readable) {
            ret->offered |= 1u << i;
            ret->sources[i] = place_of(load, map, sources[i].disk);
        }
        if ((plan->targets >> i & 1) != 0) {
            ret->targets[i] = place_of(load, map, targets[i].disk);
        }
    }
    uint32_t wanted = plan->recode ? (1u << extent->code.k) - 1 : plan->targets;
    unsigned offered = (unsigned)__builtin_popcount(ret->offered);
    ret->written = plan->targets;
    ret->copied = wanted & ret->offered;
    ret->needed = (unsigned)__builtin_popcount(ret->copied);
    if (ret->copied != wanted && !plan->adopt_only && ret->needed < extent->code.k) {
        ret->needed = extent->code.k < offered ? extent->code.k : offered;
    }
    ret->bytes = extent->stored_bytes / extent->code.k * ret->needed +
                 extent->stored_bytes / plan->after.code.k * (unsigned)__builtin_popcount(ret->written);
}

/* ---- taking and giving ---- */

void rebuild_load_serving(struct rebuild_load *load, bool serving)
{
    load->serving = serving;
}

void rebuild_load_node_serving(struct rebuild_load *load, struct node_id node, bool serving)
{
    row_at(&load->nodes, row_of(&load->nodes, node.bytes, REBUILD_NODE_SHARDS_MAX))->serving = serving;
}

static uint16_t window_within(const struct rebuild_load *load, const struct load_row *node, unsigned window)
{
    unsigned most = load->serving || node->serving ? REBUILD_WINDOW_SERVING : REBUILD_WINDOW_MAX;
    return (uint16_t)(window < 1 ? 1 : window < most ? window : most);
}

unsigned rebuild_load_weight(const struct rebuild_load *load, unsigned count, unsigned small)
{
    ASSERT(small <= count);
    return load->is_local && !load->serving ? count - small + small / SMALL_PER_PLACE : count;
}

static bool has_room(const struct rebuild_claim *claim, struct claim_place place)
{
    const struct load_row *disk = row_at(&claim->load->disks, place.disk);
    const struct load_row *node = row_at(&claim->load->nodes, place.node);
    unsigned window = claim->urgent ? REBUILD_WINDOW_MAX : window_within(claim->load, node, disk->window);
    return rebuild_load_weight(claim->load, disk->under_way, disk->small) < window &&
           (claim->load->is_local || node->under_way < node->window);
}

static bool all_have_room(const struct rebuild_claim *claim, const struct claim_place *places, uint32_t shards)
{
    for (; shards != 0; shards &= shards - 1) {
        if (!has_room(claim, places[__builtin_ctz(shards)])) {
            return false;
        }
    }
    return true;
}

static unsigned busy_of(const struct rebuild_claim *claim, struct claim_place place)
{
    return (unsigned)row_at(&claim->load->disks, place.disk)->under_way + row_at(&claim->load->nodes, place.node)->under_way;
}

/* The bit of the one of these sources that has room and the least to do; 0: none has. */
static uint32_t source_best(const struct rebuild_claim *claim, uint32_t shards)
{
    uint32_t best = 0;
    for (; shards != 0; shards &= shards - 1) {
        struct claim_place place = claim->sources[__builtin_ctz(shards)];
        if (has_room(claim, place) && (best == 0 || busy_of(claim, place) < busy_of(claim, claim->sources[__builtin_ctz(best)]))) {
            best = 1u << __builtin_ctz(shards);
        }
    }
    return best;
}

static void places_count(const struct rebuild_claim *claim, const struct claim_place *places, uint32_t shards, int step)
{
    struct rebuild_load *load = claim->load;
    for (; shards != 0; shards &= shards - 1) {
        struct load_row *disk = row_at(&load->disks, places[__builtin_ctz(shards)].disk);
        struct load_row *node = row_at(&load->nodes, places[__builtin_ctz(shards)].node);
        ASSERT(step > 0 || (disk->under_way > 0 && node->under_way > 0));
        disk->under_way = (uint16_t)(disk->under_way + step);
        disk->small = (uint16_t)(disk->small + (claim->is_small ? step : 0));
        node->under_way = (uint16_t)(node->under_way + step);
    }
}

bool rebuild_claim_take(struct rebuild_claim *claim)
{
    uint32_t read = claim->copied;
    if (!all_have_room(claim, claim->targets, claim->written) || !all_have_room(claim, claim->sources, read)) {
        return false;
    }
    while ((unsigned)__builtin_popcount(read) < claim->needed) {
        uint32_t next = source_best(claim, claim->offered & ~read);
        if (next == 0) {
            return false;
        }
        read |= next;
    }
    claim->read = read;
    claim->load->small_claims += claim->is_small ? 1 : 0;
    places_count(claim, claim->sources, claim->read, 1);
    places_count(claim, claim->targets, claim->written, 1);
    return true;
}

void rebuild_claim_give(struct rebuild_claim *claim)
{
    places_count(claim, claim->sources, claim->read, -1);
    places_count(claim, claim->targets, claim->written, -1);
    claim->read = 0;
    claim->load->small_claims -= claim->is_small ? 1 : 0;
}

static void windows_move(struct rebuild_load *load, const struct claim_place *places, uint32_t shards, bool slow)
{
    for (; shards != 0; shards &= shards - 1) {
        struct load_row *disk = row_at(&load->disks, places[__builtin_ctz(shards)].disk);
        const struct load_row *node = row_at(&load->nodes, places[__builtin_ctz(shards)].node);
        unsigned window = window_within(load, node, disk->window);
        disk->window = window_within(load, node, slow ? window - 1 : window + 1);
    }
}

void rebuild_claim_judge(const struct rebuild_claim *claim, bool slow)
{
    windows_move(claim->load, claim->sources, claim->read, slow);
    windows_move(claim->load, claim->targets, claim->written, slow);
}

/* ---- who carries the bytes ---- */

static unsigned nodes_list(const struct rebuild_load *load, const struct claim_place *places, uint32_t shards, struct node_id *ret_nodes)
{
    unsigned count = 0;
    for (; shards != 0; shards &= shards - 1) {
        memcpy(ret_nodes[count++].bytes, row_at(&load->nodes, places[__builtin_ctz(shards)].node)->id, ID_BYTES);
    }
    return count;
}

unsigned rebuild_claim_nodes(const struct rebuild_claim *claim, struct node_id ret_nodes[2 * CODE_SHARDS_MAX])
{
    const unsigned count = nodes_list(claim->load, claim->sources, claim->read, ret_nodes);
    return count + nodes_list(claim->load, claim->targets, claim->written, ret_nodes + count);
}

static unsigned shards_at(const struct claim_place *places, uint32_t shards, unsigned node)
{
    unsigned count = 0;
    for (; shards != 0; shards &= shards - 1) {
        count += places[__builtin_ctz(shards)].node == node;
    }
    return count;
}

/*
 * Shards that would go through the node's network port, with those of others. What is only copied is best carried by one of its two
 * ends, which halves the traffic. What is decoded is not: the shards of a lost disk go to a few new ones, and k times as much comes
 * in where they are made.
 */
unsigned rebuild_claim_cost(const struct rebuild_claim *claim, struct node_id node, unsigned others)
{
    const struct load_row *known = id_table_find(&claim->load->nodes, node.bytes);
    unsigned row = known != NULL ? known->index : UINT32_MAX;
    unsigned shards = (unsigned)__builtin_popcount(claim->read) + (unsigned)__builtin_popcount(claim->written);
    unsigned here = shards_at(claim->sources, claim->read, row) + shards_at(claim->targets, claim->written, row);
    unsigned serves = known != NULL ? known->under_way : 0;
    bool far = here == 0 && claim->copied == claim->written;
    return serves - here + others * shards + (shards - here) + (far ? COST_FAR : 0);
}
