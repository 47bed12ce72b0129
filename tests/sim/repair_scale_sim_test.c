/*
 * Goal: the rebuild of a lost node, and the emptying of one that leaves, get faster with the number of nodes.
 *
 * Method: simulated clusters of 10 and of 100 storage nodes with a disk each, whose every port carries PORT_BYTES a second each way,
 * lose a node that holds the same in both. Disks and processors cost next to nothing: the ports are the limit. Timed, on the virtual
 * clock, from where the node is given up to where every extent is at full strength; and again with a leader that works alone.
 * A shard takes 4 ms through a port, as the 1 MiB of one real call does at 2 Gbit/s. REPAIR_NODES="10 20 ..." prints a table.
 */
#include "common/base/mem.h"
#include "tests/sim/lib/cluster_loss.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>

#define EXTENTS     960
#define FEW         200
#define SHARD_BYTES 8192
#define PORT_BYTES  (SHARD_BYTES * 250)
#define K           4
#define TASK_NS     1000
#define LOOK_MS     10
#define LIMIT_S     90.0
#define BEGIN_S     0.35 /* marking the first extents, and the first and last ones' way: the same for any amount of data */

enum job { REBUILD, REBUILD_ALONE, DRAIN, DRAIN_ALONE };

struct timing {
    double seconds;
    unsigned groups, workers;
    uint64_t leader_bytes; /* through its port */
};

static unsigned workers_used(struct cluster_sim *c)
{
    struct repair_crew_worker *workers = NULL;
    unsigned count = repair_crew_workers(repair_worker_crew(c->worker->repair), &workers);
    unsigned used = 0;
    for (unsigned i = 0; i < count; i++) {
        used += workers[i].extents > 0;
    }
    mem_free(workers);
    return used;
}

static double seconds_now(struct cluster_sim *c)
{
    return (double)env_now_ns(env_sim_env(c->sim)) / 1e9;
}

static struct timing timed(unsigned nodes, enum job job, unsigned extents)
{
    struct cluster_loss *loss = cluster_loss_open(nodes, nodes, 1, extents, K * SHARD_BYTES);
    struct cluster_sim *c = &loss->cluster;
    env_sim_task_time(c->sim, TASK_NS);
    net_sim_rate(c->net, PORT_BYTES);
    if (job == REBUILD_ALONE || job == DRAIN_ALONE) {
        cluster_sim_no_leases(c);
    }
    (job == DRAIN || job == DRAIN_ALONE ? cluster_loss_drain : cluster_loss_begin)(loss);
    double begun = seconds_now(c);
    for (struct repair_progress done = { 0 }; done.repaired + done.walk.moved_shards < extents;) {
        assert_true(seconds_now(c) - begun < LIMIT_S);
        env_sim_run_ms(c->sim, LOOK_MS);
        done = repair_worker_progress(c->worker->repair);
    }
    while (cluster_loss_left(loss) > 0) { /* other shards may have been moved, to keep the shares */
        assert_true(seconds_now(c) - begun < LIMIT_S);
        env_sim_run_ms(c->sim, LOOK_MS);
    }
    const struct timing timing = { seconds_now(c) - begun, loss->groups, workers_used(c),
                                   net_sim_carried(c->net, c->worker->process.host) };
    net_sim_rate(c->net, 0);
    assert_int_equal(cluster_loss_check(loss), 0);
    cluster_loss_close(loss);
    return timing;
}

/* T = C (k + 1) / ((N - 1) B), as if every node had its part in it. */
static double formula_seconds(unsigned nodes)
{
    return (double)EXTENTS * SHARD_BYTES * (K + 1) / ((nodes - 1.0) * PORT_BYTES);
}

/* Only one node takes the lost one's place in each of its groups: all of that group's new shards go through one port. */
static double groups_seconds(unsigned groups)
{
    return (double)EXTENTS * SHARD_BYTES / ((double)groups * PORT_BYTES);
}

static struct timing rebuild_told(unsigned nodes)
{
    struct timing t = timed(nodes, REBUILD, EXTENTS);
    print_message("%3u nodes: full strength after %.2f s, by %u workers; formula %.2f s; its %u groups allow %.2f s\n", nodes, t.seconds,
                  t.workers, formula_seconds(nodes), t.groups, groups_seconds(t.groups));
    return t;
}

static void more_nodes_rebuild_faster(void **state)
{
    (void)state;
    struct timing alone = timed(10, REBUILD_ALONE, FEW);
    double port_seconds = (double)EXTENTS * SHARD_BYTES * K / PORT_BYTES; /* the best that one machine could do */
    struct timing ten = rebuild_told(10);
    struct timing hundred = rebuild_told(100);
    assert_true(alone.leader_bytes >= (uint64_t)FEW * SHARD_BYTES * (K + 1));
    assert_int_equal(ten.leader_bytes + hundred.leader_bytes, 0);
    assert_true(ten.seconds < BEGIN_S + 1.2 * formula_seconds(10));
    assert_true(hundred.seconds < BEGIN_S + 1.2 * groups_seconds(hundred.groups));
    assert_true(ten.seconds < port_seconds / 5);
    assert_true(hundred.seconds < ten.seconds / 2);
}

/* What leaves goes through its port once, and that port is kept busy. */
static void a_node_is_emptied_as_fast_as_its_port_allows(void **state)
{
    (void)state;
    struct timing shared = timed(10, DRAIN, FEW);
    double port_seconds = (double)FEW * SHARD_BYTES / PORT_BYTES;
    print_message("emptied after %.2f s; its port allows %.2f s\n", shared.seconds, port_seconds);
    assert_int_equal(shared.leader_bytes, 0);
    assert_true(shared.seconds < BEGIN_S + 1.1 * port_seconds);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(more_nodes_rebuild_faster),
        cmocka_unit_test(a_node_is_emptied_as_fast_as_its_port_allows),
    };
    char *list = getenv("REPAIR_NODES");
    if (list == NULL) {
        return cmocka_run_group_tests(tests, NULL, NULL);
    }
    for (unsigned long nodes = strtoul(list, &list, 10); nodes > 0 && nodes <= CLUSTER_SIM_NODES_MAX; nodes = strtoul(list, &list, 10)) {
        (void)rebuild_told((unsigned)nodes);
        print_message("           the leader alone %.2f s; emptied after %.2f s, by the leader alone %.2f s\n",
                      timed((unsigned)nodes, REBUILD_ALONE, EXTENTS).seconds, timed((unsigned)nodes, DRAIN, EXTENTS).seconds,
                      timed((unsigned)nodes, DRAIN_ALONE, EXTENTS).seconds);
    }
    return 0;
}
