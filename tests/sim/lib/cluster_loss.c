#include "tests/sim/lib/cluster_loss.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/cluster/layout.h"
#include "gateway/data/read_unit.h"
#include "gateway/data/shard_call.h"
#include "tests/sim/lib/object_sim.h"

#define ARENA_BYTES (4u << 20)
#define DISK_BYTES  (UINT64_C(1) << 40)
#define PIECE_BYTES (4 * READ_CALL_BYTES_MAX)
#define SILENT_MS   5000
#define HEARD_MS    1000
#define QUIET_MS    8000

static void on_flag(void *data, enum errc status)
{
    ASSERT(status == ERRC_OK);
    atomic_store((atomic_bool *)data, true);
}

static void query_after(struct cluster_sim *c, uint8_t type, struct extent_id after, struct arena *arena, struct meta_op *op)
{
    const struct meta_query asked = { .type = type, .extent = after, .limit = LOSS_EXTENTS_MAX };
    arena_init(arena, ARENA_BYTES);
    enum errc rc = cluster_sim_query(c, &asked, arena, op);
    ASSERT(rc == ERRC_OK);
}

static void query(struct cluster_sim *c, uint8_t type, struct arena *arena, struct meta_op *op)
{
    query_after(c, type, (struct extent_id){ { 0 } }, arena, op);
}

static void query_end(struct arena *arena, struct meta_op *op)
{
    meta_op_release(op);
    arena_done(arena);
}

static void maps_refresh(struct cluster_sim *c)
{
    for (unsigned i = 0; i <= c->gateway_count; i++) {
        atomic_bool done = false;
        cluster_map_refresh((i < c->gateway_count ? c->gateways[i] : c->worker)->map, on_flag, &done);
        env_sim_run_until(c->sim, &done);
    }
}

/* ---- groups ---- */

static unsigned groups_read(struct cluster_sim *c, struct layout_group **ret_groups)
{
    struct arena arena;
    struct meta_op op;
    query(c, META_QRY_CLUSTER, &arena, &op);
    unsigned count = op.cluster.group_count;
    struct layout_group *groups = *ret_groups = mem_alloc((count + 1) * sizeof(*groups));
    for (unsigned i = 0; i < count; i++) {
        const struct meta_group *from = &op.cluster.groups[i];
        groups[i] = (struct layout_group){ .id = from->id,
                                           .epoch = from->epoch,
                                           .class_k = 4,
                                           .class_m = 2,
                                           .count = from->disk_count,
                                           .primary = from->primary,
                                           .occupied = UINT64_MAX,
                                           .taken = true };
        for (unsigned p = 0; p < from->disk_count; p++) {
            while (!disk_id_equal(c->disk_ids[groups[i].disks[p]], from->disks[p])) {
                groups[i].disks[p]++;
            }
        }
    }
    query_end(&arena, &op);
    return count;
}

/* Returns whether it takes extents: only if the node is one of its primaries, or was. */
static bool group_put(struct cluster_loss *loss, const struct layout_group *group, uint32_t id)
{
    struct cluster_sim *c = &loss->cluster;
    bool *takes = &loss->takes[id - 1];
    struct meta_command command = { .type = META_CMD_GROUP_PUT };
    struct meta_group *put = &command.group_put.group;
    struct meta_result result;
    *put = (struct meta_group){
        .id = id, .epoch = group->epoch, .disk_count = group->count, .class_k = 4, .class_m = 2, .primary = group->primary
    };
    for (unsigned p = 0; p < group->count; p++) {
        put->disks[p] = c->disk_ids[group->disks[p]];
        *takes = *takes || (group->disks[p] == LOSS_NODE && (group->primary >> p & 1) != 0);
    }
    put->writable = *takes;
    cluster_sim_command(c, &command, &result);
    return put->writable;
}

/* Returns how many of the groups that have changed take extents. */
static unsigned groups_plan(struct cluster_loss *loss, enum layout_standing standing)
{
    struct cluster_sim *c = &loss->cluster;
    struct layout_disk disks[CLUSTER_SIM_NODES_MAX];
    struct layout_groups groups;
    const struct layout_class class = { 4, 2, MEDIUM_ANY };
    struct layout_report report;
    groups.count = groups_read(c, &groups.at);
    unsigned with = 0;
    for (unsigned i = 0; i < c->node_count; i++) {
        disks[i] = (struct layout_disk){ .id = c->disk_ids[i],
                                         .node = process_sim_node(c->node_hosts[i]),
                                         .bytes = DISK_BYTES,
                                         .standing = (uint8_t)(i == LOSS_NODE ? standing : LAYOUT_TAKES) };
    }
    const struct layout_input input = { disks, c->node_count, &class, 1, layout_limits(LEVEL_LARGE - 1) };
    enum errc rc = layout_plan(&input, &groups, &report, NULL);
    ASSERT(rc == ERRC_OK);
    for (unsigned i = 0; i < groups.count; i++) {
        with += groups.at[i].changed && group_put(loss, &groups.at[i], i + 1);
    }
    mem_free(groups.at);
    return with;
}

static void disk_put(struct cluster_sim *c, unsigned node, enum meta_disk_state state)
{
    struct meta_command command = { .type = META_CMD_DISK_PUT };
    struct meta_result result;
    command.disk_put.disk = (struct meta_disk){ .id = c->disk_ids[node],
                                                .node = process_sim_node(c->node_hosts[node]),
                                                .state = (uint8_t)state,
                                                .bytes = DISK_BYTES,
                                                .path = slice_str("/d") };
    cluster_sim_command(c, &command, &result);
}

static void disk_leave(struct cluster_loss *loss, enum meta_disk_state state)
{
    struct cluster_sim *c = &loss->cluster;
    repair_worker_pause(c->worker->repair, true);
    disk_put(c, LOSS_NODE, state);
    (void)groups_plan(loss, LAYOUT_LEAVES);
    maps_refresh(c);
    repair_worker_pause(c->worker->repair, false);
}

/* ---- extents ---- */

struct put {
    struct object_sim op;
    atomic_bool done;
};

static void on_put(struct object_sim *op)
{
    atomic_store(&container_of(op, struct put, op)->done, true);
}

void cluster_loss_write(struct cluster_loss *loss)
{
    ASSERT(loss->extent_count < LOSS_EXTENTS_MAX);
    struct put put = { .op = { .gateway = loss->cluster.gateways[0],
                               .bucket = loss->cluster.bucket,
                               .number = loss->extent_count,
                               .bytes = loss->extent_bytes,
                               .done = on_put } };
    object_sim_put(&put.op);
    env_sim_run_until(loss->cluster.sim, &put.done);
    loss->ids[loss->extent_count++] = put.op.extent;
}

void cluster_loss_drop(struct cluster_loss *loss, unsigned extent, unsigned shard)
{
    struct cluster_sim *c = &loss->cluster;
    struct cluster_map_shard where[CODE_SHARDS_MAX];
    struct arena arena;
    struct meta_op op;
    query(c, META_QRY_EXTENT_ROWS, &arena, &op);
    enum errc rc = cluster_map_locate(c->worker->map, &op.repair.extents[extent], where);
    ASSERT(rc == ERRC_OK);
    shard_call_free_shards(&c->worker->store, c->worker->process.home, loss->ids[extent], 1u << shard, where);
    query_end(&arena, &op);
    env_sim_run_ms(c->sim, 10);
}

static void on_read(void *data)
{
    (void)data; /* its state is looked at */
}

static bool piece_reads(struct cluster_sim *c, struct extent extent, uint32_t without, uint64_t first, const uint8_t *expected)
{
    uint64_t end = first + PIECE_BYTES < extent.stored_bytes ? first + PIECE_BYTES : extent.stored_bytes;
    struct read_unit *unit = NULL;
    extent.missing = without;
    enum errc rc = read_unit_new(&c->worker->store, c->worker->process.home, &extent, on_read, NULL, &unit);
    ASSERT(rc == ERRC_OK);
    read_unit_want_range(unit, first, end - first);
    read_unit_start(unit);
    while (unit->state == UNIT_READING) {
        (void)env_sim_step(c->sim); /* its calls have deadlines */
    }
    bool good = unit->state == UNIT_READY;
    for (unsigned i = 0; i < 6; i++) {
        good = good && unit->shards[i].state != UNIT_BAD;
    }
    for (uint64_t at = first; good && at < end;) {
        struct geometry_piece piece = geometry_piece_at(&unit->geometry, at, end - at);
        struct buffer *buffer = NULL;
        good = memcmp(read_unit_cell(unit, piece.cell, piece.stripe, &buffer).data + piece.offset, expected + at, piece.length) == 0;
        at += piece.length;
    }
    read_unit_free(unit);
    return good;
}

/* ---- doors ---- */

struct cluster_loss *cluster_loss_open(uint64_t seed, unsigned nodes, unsigned gateways, unsigned extents, uint64_t extent_bytes)
{
    struct cluster_loss *loss = mem_zalloc(sizeof(*loss));
    struct cluster_sim *c = &loss->cluster;
    loss->extent_bytes = extent_bytes;
    cluster_sim_open_bare(c, seed, nodes, gateways);
    loss->groups = groups_plan(loss, LAYOUT_TAKES);
    maps_refresh(c);
    while (loss->extent_count < extents) {
        cluster_loss_write(loss);
    }
    env_sim_run_ms(c->sim, QUIET_MS);
    return loss;
}

void cluster_loss_close(struct cluster_loss *loss)
{
    cluster_sim_close(&loss->cluster);
    mem_free(loss);
}

void cluster_loss_silence(struct cluster_loss *loss)
{
    cluster_sim_node_leave(&loss->cluster, LOSS_NODE);
    env_sim_run_ms(loss->cluster.sim, SILENT_MS);
}

void cluster_loss_replace(struct cluster_loss *loss)
{
    struct cluster_sim *c = &loss->cluster;
    unsigned node = cluster_sim_node_join(c);
    disk_put(c, node, META_DISK_IN);
    maps_refresh(c);
    env_sim_run_ms(c->sim, HEARD_MS);
    ASSERT(c->nodes[node]->online);
}

void cluster_loss_give_up(struct cluster_loss *loss)
{
    disk_leave(loss, META_DISK_OUT);
}

void cluster_loss_begin(struct cluster_loss *loss)
{
    cluster_loss_silence(loss);
    cluster_loss_give_up(loss);
}

void cluster_loss_drain(struct cluster_loss *loss)
{
    disk_leave(loss, META_DISK_DRAINING);
}

unsigned cluster_loss_left(struct cluster_loss *loss)
{
    struct cluster_sim *c = &loss->cluster;
    struct extent_id after = { { 0 } };
    unsigned seen = 0;
    unsigned left = 0;
    for (bool more = true; more;) {
        struct arena arena;
        struct meta_op op;
        query_after(c, META_QRY_EXTENT_ROWS, after, &arena, &op);
        for (uint32_t i = 0; i < op.repair.count; i++) {
            struct cluster_map_stand stand = cluster_map_stand(c->worker->map, &op.repair.extents[i]);
            left += (op.repair.extents[i].missing | stand.lost | stand.leaving) != 0;
            after = op.repair.extents[i].id;
        }
        seen += op.repair.count;
        more = op.repair.count == LOSS_EXTENTS_MAX;
        query_end(&arena, &op);
    }
    ASSERT(seen >= loss->extent_count);
    return left;
}

unsigned cluster_loss_check(struct cluster_loss *loss)
{
    struct arena arena;
    struct meta_op op;
    uint8_t *expected = mem_alloc(loss->extent_bytes);
    struct session_read pin;
    unsigned bad = 0;
    session_read_begin(loss->cluster.worker->session, &pin); /* shards may still be moved */
    query(&loss->cluster, META_QRY_EXTENT_ROWS, &arena, &op);
    ASSERT(op.repair.count >= loss->extent_count);
    for (uint32_t i = 0; i < loss->extent_count; i++) {
        ASSERT(extent_id_equal(op.repair.extents[i].id, loss->ids[i])); /* ids are given out in their order */
        object_sim_content(i, expected, loss->extent_bytes);
        for (unsigned pair = 0; pair < 3; pair++) {
            for (uint64_t first = 0; first < loss->extent_bytes; first += PIECE_BYTES) {
                bad += !piece_reads(&loss->cluster, op.repair.extents[i], 3u << 2 * pair, first, expected);
            }
        }
    }
    query_end(&arena, &op);
    session_read_end(loss->cluster.worker->session, &pin);
    mem_free(expected);
    return bad;
}
