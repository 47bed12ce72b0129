#include "tests/sim/lib/large_sim.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "server/cluster/cluster.h"

#include <stdio.h>

#define TEXT_BYTES 24
#define BEAT_MS    1000
#define BEATS_MAX  120

struct mock_node {
    struct meta_node node;
    char name[TEXT_BYTES], rack[TEXT_BYTES];
    char paths[NODE_DIRS_MAX][TEXT_BYTES];
    struct node_disk_status_reply disks;
};

struct disk_id large_sim_disk(unsigned number)
{
    struct disk_id id = { { 0xd2 } };
    store_be64(id.bytes + 8, number);
    return id;
}

unsigned large_sim_disk_number(struct disk_id id)
{
    return (unsigned)load_be64(id.bytes + 8);
}

static void mock_fill(const struct large_shape *shape, unsigned number, struct mock_node *mock)
{
    (void)snprintf(mock->name, TEXT_BYTES, "storage-%u", number);
    (void)snprintf(mock->rack, TEXT_BYTES, "rack-%u", number % shape->racks);
    mock->node = (struct meta_node){ .id = { { 0xb0 } },
                                     .role = ROLE_STORAGE_NODE,
                                     .state = META_NODE_IN,
                                     .address = slice_str(mock->name),
                                     .name = slice_str(mock->name),
                                     .rack = slice_str(mock->rack) };
    store_be64(mock->node.id.bytes + 8, number);
    store_be64(mock->node.key_hash, number + 1);
    mock->disks.count = shape->disks_each;
    for (unsigned i = 0; i < shape->disks_each; i++) {
        (void)snprintf(mock->paths[i], TEXT_BYTES, "/srv/disk-%u", i);
        mock->disks.entries[i] = (struct node_disk_status_entry){ .disk = large_sim_disk(number * shape->disks_each + i),
                                                                  .state = DISK_ONLINE,
                                                                  .path = slice_str(mock->paths[i]),
                                                                  .total_bytes = LARGE_SIM_DISK_BYTES,
                                                                  .free_bytes = LARGE_SIM_DISK_BYTES };
    }
}

/* ---- calls ---- */

static void on_answer(struct meta_op *op)
{
    ASSERT(op->status == ERRC_OK);
    *(bool *)op->data = true;
}

static void flag_await(struct large_sim *c, const bool *flag)
{
    while (!*flag) {
        bool more = env_sim_step(c->sim);
        ASSERT(more);
    }
}

struct meta_result large_sim_command(struct large_sim *c, const struct meta_command *command)
{
    bool done = false;
    struct meta_op op;
    meta_op_init(&op, c->leader->process.home, NULL, on_answer, &done);
    meta_propose(&c->leader->meta, &op, command);
    flag_await(c, &done);
    const struct meta_result result = op.result;
    meta_op_release(&op);
    ASSERT(result.outcome == META_OK);
    return result;
}

static void map_read(struct large_sim *c)
{
    bool done = false;
    meta_op_release(&c->map_op);
    meta_op_init(&c->map_op, c->leader->process.home, NULL, on_answer, &done);
    meta_query(&c->leader->meta, &c->map_op, &(struct meta_query){ .type = META_QRY_CLUSTER });
    flag_await(c, &done);
    c->map_op.data = NULL;
    c->map = &c->map_op.cluster;
}

/* ---- time ---- */

static void beat(struct large_sim *c)
{
    struct mock_node mock;
    coordinator_sim_level(c->coordinator, voter_level(c->voter->voter));
    for (unsigned i = 0; i < c->shape.nodes; i++) {
        mock_fill(&c->shape, i, &mock);
        coordinator_sim_report(c->coordinator, &mock.node, c->shape.level, &mock.disks);
    }
    coordinator_sim_poll(c->coordinator);
    if (cluster_map_revision(c->gateway->map) != cluster_map_revision(c->leader->map)) { /* as a heartbeat's answer would say */
        cluster_map_refresh(c->gateway->map, NULL, NULL);
    }
    env_sim_run_ms(c->sim, BEAT_MS);
}

static bool is_settled(struct large_sim *c)
{
    if (cluster_topology_plans(coordinator_sim_server(c->coordinator))) {
        return false;
    }
    map_read(c);
    return c->map->disk_count == c->shape.nodes * c->shape.disks_each && c->map->revision == cluster_map_revision(c->gateway->map) &&
           voter_level(c->voter->voter) == c->shape.level;
}

void large_sim_settle(struct large_sim *c)
{
    unsigned beats = 0;
    do {
        beat(c);
        beats++;
        ASSERT(beats < BEATS_MAX);
    } while (!is_settled(c));
}

/* ---- life ---- */

static void node_put(struct large_sim *c, unsigned number, bool with_disks)
{
    struct mock_node mock;
    mock_fill(&c->shape, number, &mock);
    (void)large_sim_command(c, &(struct meta_command){ .type = META_CMD_NODE_PUT, .node_put.node = mock.node });
    for (unsigned i = 0; with_disks && i < mock.disks.count; i++) {
        const struct node_disk_status_entry *entry = &mock.disks.entries[i];
        const struct meta_disk disk = { .id = entry->disk,
                                        .node = mock.node.id,
                                        .state = META_DISK_IN,
                                        .bytes = entry->total_bytes,
                                        .path = entry->path,
                                        .rack = mock.node.rack };
        (void)large_sim_command(c, &(struct meta_command){ .type = META_CMD_DISK_PUT, .disk_put.disk = disk });
    }
}

void large_sim_join(struct large_sim *c)
{
    node_put(c, c->shape.nodes++, false);
    large_sim_settle(c);
}

static struct data_sim *process_open(struct large_sim *c, unsigned host)
{
    struct data_sim *process = data_sim_open(c->net, host, env_sim_machine_add(c->sim, 1u << 20), false);
    flag_await(c, &process->ready);
    return process;
}

static void voter_begin(struct large_sim *c)
{
    struct env *env = env_sim_machine_add(c->sim, UINT64_C(1) << 40);
    enum errc rc = env->vt->mkdir(env, "/d", NULL);
    ASSERT(rc == ERRC_OK);
    c->voter = voter_sim_open_large(c->net, 0, env);
}

void large_sim_open(struct large_sim *c, struct large_shape shape)
{
    const struct meta_setting_put level = { slice_str(META_SETTING_LEVEL), slice_of(&shape.level, 1) };
    *c = (struct large_sim){ .shape = shape, .sim = env_sim_create(1, 1u << 20) };
    c->net = net_sim_create(c->sim);
    voter_begin(c);
    c->leader = process_open(c, PROCESS_SIM_VOTERS);
    c->gateway = process_open(c, PROCESS_SIM_VOTERS + 1);
    (void)large_sim_command(c, &(struct meta_command){ .type = META_CMD_SETTING_PUT, .setting_put = level });
    for (unsigned i = 0; i < shape.nodes; i++) {
        node_put(c, i, true);
    }
    c->coordinator = coordinator_sim_open(c->leader, BEATS_MAX);
    coordinator_sim_server(c->coordinator)->context.class_k = shape.k;
    coordinator_sim_server(c->coordinator)->context.class_m = shape.m;
    large_sim_settle(c);
}

void large_sim_close(struct large_sim *c)
{
    meta_op_release(&c->map_op);
    coordinator_sim_close(c->coordinator, c->sim);
    data_sim_close(c->gateway);
    data_sim_close(c->leader);
    flag_await(c, &c->gateway->process.closed);
    flag_await(c, &c->leader->process.closed);
    net_sim_kill(c->net, 0);
    voter_sim_close(c->voter);
    flag_await(c, &c->voter->process.closed);
    net_sim_destroy(c->net);
    process_sim_free(&c->gateway->process);
    process_sim_free(&c->leader->process);
    process_sim_free(&c->voter->process);
    env_sim_destroy(c->sim);
}
