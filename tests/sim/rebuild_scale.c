/*
 * Goal: the rebuild of a lost node with 32 disks keeps getting faster up to 1,000 nodes.
 *
 * Method: the planner lays out all disks of the cluster, with and without the node. Every node runs and asks for repair work. To fit one
 * process, the map gets only the lost node's groups, and only the disks that are or become their primaries are opened. The node holds the
 * same data at every size. Ports are the limit, as in repair_scale_sim_test.c, and the time is virtual.
 *
 *     sim_rebuild_scale NODES...     each number at least twice the one before
 */
#include "common/base/cluster_size.h"
#include "common/base/mem.h"
#include "common/cluster/layout.h"
#include "storage-node/superblock.h"
#include "tests/sim/lib/cluster_sim.h"
#include "tests/sim/lib/object_sim.h"

#include <stdio.h>
#include <stdlib.h>

#define NODE_DISKS  32
#define DISK_BYTES  (UINT64_C(1) << 40)
#define EXTENTS     4096
#define K           4
#define M           2
#define SHARD_BYTES 1024
#define PORT_BYTES  (SHARD_BYTES * 64) /* a second: the 16 MiB of a real shard at 8.6 Gbit/s */
#define CLIENTS     128
#define TASK_NS     100
#define QUIET_MS    5000
#define LIMIT_S     60.0
#define SHARE_MAX   0.9 /* of the time that the previous size took */

/* Node 0 is the one that is lost. */
struct world {
    struct cluster_sim cluster;
    unsigned disk_count;
    struct layout_disk *disks;
    struct disk_id *ids; /* in the map; zero: it is not there */
    unsigned open_counts[CLUSTER_SIM_NODES_MAX];
    struct layout_groups before, after;
    unsigned pending; /* commands or objects */
};

struct proposal {
    struct world *world;
    struct meta_op op;
};

struct client {
    struct world *world;
    struct object_sim op;
};

static void pending_await(struct world *w, unsigned most)
{
    while (w->pending > most) {
        (void)env_sim_step(w->cluster.sim); /* calls have deadlines */
    }
}

static void on_decided(struct meta_op *op)
{
    struct proposal *proposal = op->data;
    ASSERT(op->status == ERRC_OK && op->result.outcome == META_OK);
    proposal->world->pending--;
    meta_op_release(op);
    mem_free(proposal);
}

static void propose(struct world *w, const struct meta_command *command)
{
    struct proposal *proposal = mem_zalloc(sizeof(*proposal));
    pending_await(w, CLIENTS);
    w->pending++;
    proposal->world = w;
    meta_op_init(&proposal->op, w->cluster.worker->process.home, NULL, on_decided, proposal);
    meta_propose(&w->cluster.worker->meta, &proposal->op, command);
}

/* ---- the layout ---- */

static void plan(struct world *w, struct layout_groups *groups)
{
    const struct layout_class class = { K, M, MEDIUM_ANY };
    const struct layout_input input = {
        .disks = w->disks, .disk_count = w->disk_count, .classes = &class, .class_count = 1, .limits = layout_limits(LEVEL_LARGE)
    };
    struct layout_report report;
    const enum errc rc = layout_plan(&input, groups, &report, NULL);
    ASSERT(rc == ERRC_OK);
    for (unsigned i = 0; i < groups->count; i++) {
        groups->at[i].id = i + 1;
        groups->at[i].occupied = UINT64_MAX;
        groups->at[i].changed = false;
    }
}

static void layouts_make(struct world *w)
{
    w->disk_count = w->cluster.node_count * NODE_DISKS;
    w->disks = mem_zalloc(w->disk_count * sizeof(*w->disks));
    w->ids = mem_zalloc(w->disk_count * sizeof(*w->ids));
    for (unsigned i = 0; i < w->disk_count; i++) {
        const unsigned host = w->cluster.node_hosts[i / NODE_DISKS];
        w->disks[i] = (struct layout_disk){
            .id = process_sim_disk(host, 1 + i % NODE_DISKS), .node = process_sim_node(host), .bytes = DISK_BYTES, .standing = LAYOUT_TAKES
        };
    }
    plan(w, &w->before);
    w->after = (struct layout_groups){ mem_alloc(w->before.count * sizeof(*w->after.at)), w->before.count };
    memcpy(w->after.at, w->before.at, w->before.count * sizeof(*w->after.at));
    for (unsigned i = 0; i < NODE_DISKS; i++) {
        w->disks[i].standing = LAYOUT_LEAVES;
    }
    plan(w, &w->after);
}

static bool is_concerned(const struct world *w, unsigned index)
{
    const struct layout_group *group = &w->before.at[index];
    for (unsigned p = 0; p < group->count; p++) {
        if ((group->primary >> p & 1) != 0 && group->disks[p] < NODE_DISKS) {
            return true;
        }
    }
    return false;
}

/* ---- disks and groups ---- */

static void disk_put(struct world *w, unsigned disk, enum meta_disk_state state)
{
    struct meta_command command = { .type = META_CMD_DISK_PUT };
    if (disk_id_is_zero(w->ids[disk])) {
        w->ids[disk] = w->disks[disk].id;
    }
    command.disk_put.disk = (struct meta_disk){
        .id = w->ids[disk], .node = w->disks[disk].node, .state = (uint8_t)state, .bytes = DISK_BYTES, .path = slice_str("/d")
    };
    propose(w, &command);
}

/* A node's first one is the disk that cluster_sim gave it. */
static void disk_open(struct world *w, unsigned disk)
{
    struct node_sim *node = w->cluster.nodes[disk / NODE_DISKS];
    struct env *env = node->process.env;
    if (w->open_counts[disk / NODE_DISKS]++ == 0) {
        w->ids[disk] = node->disk;
        return;
    }
    char *path = mem_format("/disk%u", disk);
    const struct superblock superblock = { .cluster = process_sim_cluster(), .disk = w->disks[disk].id };
    const struct node_disk_config config = { .id = superblock.disk, .path = path, .options.segment_bytes = 256u << 10 };
    const bool added = env->vt->mkdir(env, path, NULL) == ERRC_OK && superblock_write(env, path, &superblock, NULL) == ERRC_OK &&
                       node_disk_add(node->node, &config, NULL) == ERRC_OK;
    ASSERT(added);
    mem_free(path);
    disk_put(w, disk, META_DISK_IN);
}

static void disks_add(struct world *w, const struct layout_groups *groups, bool primaries)
{
    for (unsigned i = 0; i < w->before.count; i++) {
        const struct layout_group *group = &groups->at[i];
        for (unsigned p = 0; p < group->count && is_concerned(w, i); p++) {
            if (!disk_id_is_zero(w->ids[group->disks[p]])) {
                continue;
            }
            if (!primaries) {
                disk_put(w, group->disks[p], META_DISK_IN);
            } else if ((group->primary >> p & 1) != 0) {
                disk_open(w, group->disks[p]);
            }
        }
    }
    pending_await(w, 0);
}

static void on_refreshed(void *data, enum errc status)
{
    ASSERT(status == ERRC_OK);
    ((struct world *)data)->pending--;
}

/* Returns how many. */
static unsigned groups_put(struct world *w, const struct layout_groups *groups, uint32_t epoch)
{
    unsigned count = 0;
    for (unsigned i = 0; i < w->before.count; i++) {
        if (!is_concerned(w, i)) {
            continue;
        }
        const struct layout_group *group = &groups->at[i];
        struct meta_command command = { .type = META_CMD_GROUP_PUT };
        command.group_put.group = (struct meta_group){ .id = ++count,
                                                       .epoch = epoch,
                                                       .disk_count = group->count,
                                                       .writable = true,
                                                       .class_k = K,
                                                       .class_m = M,
                                                       .primary = group->primary };
        for (unsigned p = 0; p < group->count; p++) {
            command.group_put.group.disks[p] = w->ids[group->disks[p]];
        }
        propose(w, &command);
    }
    pending_await(w, 0);
    w->pending = 2;
    cluster_map_refresh(w->cluster.worker->map, on_refreshed, w);
    cluster_map_refresh(w->cluster.gateways[0]->map, on_refreshed, w);
    pending_await(w, 0);
    return count;
}

/* ---- objects ---- */

static void on_object(struct object_sim *op)
{
    struct client *client = container_of(op, struct client, op);
    client->world->pending--;
    mem_free(client);
}

static void objects_each(struct world *w, void (*start)(struct object_sim *op))
{
    for (unsigned number = 0; number < EXTENTS; number++) {
        struct client *client = mem_zalloc(sizeof(*client));
        client->world = w;
        client->op = (struct object_sim){ .gateway = w->cluster.gateways[0],
                                          .bucket = w->cluster.bucket,
                                          .number = number,
                                          .bytes = (uint64_t)K * SHARD_BYTES,
                                          .done = on_object };
        w->pending++;
        start(&client->op);
        pending_await(w, CLIENTS);
    }
    pending_await(w, 0);
}

/* ---- the loss ---- */

static struct world *world_open(unsigned nodes)
{
    struct world *w = mem_zalloc(sizeof(*w));
    struct cluster_sim *c = &w->cluster;
    cluster_sim_open_bare(c, nodes, nodes, 1);
    env_sim_task_time(c->sim, TASK_NS);
    c->gateways[0]->store.config.inline_bytes_max = 0;
    c->gateways[0]->store.config.copies_bytes_max = 0;
    repair_worker_pause(c->worker->repair, true);
    layouts_make(w);
    disks_add(w, &w->before, true);
    disks_add(w, &w->after, true);
    disks_add(w, &w->before, false);
    disks_add(w, &w->after, false);
    return w;
}

static void world_close(struct world *w)
{
    cluster_sim_close(&w->cluster);
    mem_free(w->before.at);
    mem_free(w->after.at);
    mem_free(w->ids);
    mem_free(w->disks);
    mem_free(w);
}

static void node_lose(struct world *w)
{
    cluster_sim_node_leave(&w->cluster, 0);
    env_sim_run_ms(w->cluster.sim, QUIET_MS);
    for (unsigned disk = 0; disk < NODE_DISKS; disk++) {
        disk_put(w, disk, META_DISK_OUT);
        cluster_map_disk_state(w->cluster.worker->map, w->ids[disk], DISK_ABSENT, 0, 0);
    }
    (void)groups_put(w, &w->after, 1);
}

/* Returns the virtual seconds. */
static double rebuild_await(struct cluster_sim *c, unsigned *ret_most_under_way)
{
    const uint64_t began_ns = env_now_ns(env_sim_env(c->sim));
    struct repair_progress progress = { .repaired = 0 };
    double seconds = 0;
    net_sim_rate(c->net, PORT_BYTES);
    repair_worker_pause(c->worker->repair, false);
    while (progress.repaired < EXTENTS) {
        (void)env_sim_step(c->sim); /* heartbeats never end */
        progress = repair_worker_progress(c->worker->repair);
        seconds = (double)(env_now_ns(env_sim_env(c->sim)) - began_ns) / 1e9;
        *ret_most_under_way = progress.under_way > *ret_most_under_way ? progress.under_way : *ret_most_under_way;
        ASSERT(seconds < LIMIT_S && progress.failed == 0);
    }
    net_sim_rate(c->net, 0);
    return seconds;
}

/* Reads that need no decoding have used the rebuilt data shards. */
static void result_check(struct world *w)
{
    struct cluster_sim *c = &w->cluster;
    struct meta_status status;
    const enum errc rc = cluster_sim_status(c, &status);
    ASSERT(rc == ERRC_OK && status.extents_full == EXTENTS);
    ASSERT(net_sim_carried(c->net, c->worker->process.host) == 0);
    objects_each(w, object_sim_get);
    ASSERT(atomic_load(&c->gateways[0]->store.reads_decoded) == 0);
}

static double rebuild_seconds(unsigned nodes)
{
    struct world *w = world_open(nodes);
    const unsigned groups = groups_put(w, &w->before, 0);
    const double port_seconds = (double)EXTENTS * SHARD_BYTES / PORT_BYTES;
    unsigned most_under_way = 0;
    objects_each(w, object_sim_put);
    node_lose(w);
    const double seconds = rebuild_await(&w->cluster, &most_under_way);
    (void)printf("%4u nodes: rebuilt in %.2f s, up to %u extents at once; all ports allow %.2f s; its %u of %u groups allow %.2f s\n",
                 nodes, seconds, most_under_way, port_seconds * (K + 1) / (nodes - 1), groups, w->before.count, port_seconds / groups);
    (void)fflush(stdout);
    result_check(w);
    world_close(w);
    return seconds;
}

int main(int argc, char **argv)
{
    double before = LIMIT_S;
    voter_sim_expect_large_states();
    for (int i = 1; i < argc; i++) {
        const unsigned long nodes = strtoul(argv[i], NULL, 10);
        if (nodes <= K + M || nodes > CLUSTER_SIM_NODES_MAX) {
            (void)fprintf(stderr, "'%s' is not a number of nodes from %d to %d\n", argv[i], K + M + 1, CLUSTER_SIM_NODES_MAX);
            return 2;
        }
        const double seconds = rebuild_seconds((unsigned)nodes);
        if (seconds > SHARE_MAX * before) {
            (void)fprintf(stderr, "the rebuild did not get faster with %lu nodes\n", nodes);
            return 1;
        }
        before = seconds;
    }
    return 0;
}
