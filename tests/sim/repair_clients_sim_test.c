/*
 * Goal: while a lost node is rebuilt, the p99 of small GETs stays within twice the quiet one, and the rebuild still gets on.
 *
 * Method: the clusters of repair_scale_sim_test.c, where a shard stands for 1 MiB at 2 Gbit/s, with clients on three gateways
 * (cluster_traffic.h). Their p99 is taken while all is well, while the node is silent, and from where it is given up to full strength.
 * All their objects lie in the lost node's groups, and are the last to be repaired. Of 6 nodes none can take a second shard of an
 * extent: an empty one joins. REPAIR_NODES="6 10 ..." prints a table, REPAIR_SEED=n of another seed.
 */
#include "tests/sim/lib/cluster_loss.h"
#include "tests/sim/lib/cluster_traffic.h"
#include "tests/sim/lib/seed_settings.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>

#define EXTENTS     960
#define FEW         320 /* where that gives requests enough for a p99 */
#define SHARD_BYTES 8192
#define PORT_BYTES  (SHARD_BYTES * 250)
#define K           4
#define M           2
#define GATEWAYS    3
#define TASK_NS     1000
#define WARM_MS     1000
#define QUIET_MS    10000
#define LOOK_MS     50
#define LIMIT_S     120.0

static const struct traffic_load small = { SHARD_BYTES / 4, { 200, 40 } }; /* 256 KiB */
static const struct traffic_load large = { K * SHARD_BYTES, { 30, 6 } };   /* 4 MiB */
static const struct traffic_load light = { SHARD_BYTES / 4, { 20, 2 } };

enum job { REBUILD, DRAIN };

struct outcome {
    struct traffic_waits quiet, degraded, repair;
    double seconds;
    double formula_seconds; /* C (k + 1) / ((N - 1) B): over `seconds`, that is f */
    double ports_seconds;   /* of the few ports that all of C has to pass */
};

static double seconds_now(struct cluster_sim *c)
{
    return (double)env_now_ns(env_sim_env(c->sim)) / 1e9;
}

static struct traffic_waits traffic_for(struct cluster_sim *c, struct cluster_traffic *traffic, unsigned ms)
{
    cluster_traffic_start(traffic);
    env_sim_run_ms(c->sim, ms);
    return cluster_traffic_stop(traffic);
}

static struct traffic_waits traffic_degraded(struct cluster_loss *loss, struct cluster_traffic *traffic, bool replaced)
{
    cluster_traffic_start(traffic);
    cluster_loss_silence(loss);
    if (replaced) {
        cluster_loss_replace(loss);
    }
    return cluster_traffic_stop(traffic);
}

/* Returns the bytes of the shards that were made meanwhile: C, with what the clients had put on the node or could not. */
static uint64_t strength_await(struct cluster_loss *loss)
{
    struct cluster_sim *c = &loss->cluster;
    const struct repair_progress before = repair_worker_progress(c->worker->repair);
    struct repair_progress now = before;
    double begun = seconds_now(c);
    while (now.repaired + now.walk.moved_shards < before.repaired + loss->extent_count || cluster_loss_left(loss) > 0) {
        assert_true(seconds_now(c) - begun < LIMIT_S);
        env_sim_run_ms(c->sim, LOOK_MS);
        now = repair_worker_progress(c->worker->repair);
    }
    return now.bytes_written - before.bytes_written + now.walk.moved_bytes - before.walk.moved_bytes;
}

static struct outcome measured(uint64_t seed, unsigned nodes, unsigned extents, enum job job, const struct traffic_load *load)
{
    struct cluster_loss *loss = cluster_loss_open(seed, nodes, GATEWAYS, extents, K * SHARD_BYTES);
    struct cluster_sim *c = &loss->cluster;
    struct cluster_traffic *traffic = cluster_traffic_open(c, load);
    bool replaced = nodes == K + M;
    struct outcome o = { 0 };
    env_sim_task_time(c->sim, TASK_NS);
    net_sim_rate(c->net, PORT_BYTES);
    (void)traffic_for(c, traffic, WARM_MS);
    o.quiet = traffic_for(c, traffic, QUIET_MS);
    if (job == REBUILD) {
        o.degraded = traffic_degraded(loss, traffic, replaced);
    } else if (replaced) {
        cluster_loss_replace(loss);
    }

    cluster_traffic_start(traffic);
    (job == REBUILD ? cluster_loss_give_up : cluster_loss_drain)(loss);
    double begun = seconds_now(c);
    double port_seconds = (double)strength_await(loss) / PORT_BYTES;
    o.seconds = seconds_now(c) - begun;
    o.repair = cluster_traffic_stop(traffic);
    o.formula_seconds = port_seconds * (K + 1) / (nodes - 1);
    o.ports_seconds = port_seconds / (replaced || job == DRAIN ? 1 : loss->groups);

    net_sim_rate(c->net, 0);
    assert_int_equal(cluster_loss_check(loss), 0);
    cluster_traffic_close(traffic);
    cluster_loss_close(loss);
    return o;
}

static struct outcome told(uint64_t seed, unsigned nodes, unsigned extents, enum job job, const struct traffic_load *load)
{
    const struct outcome o = measured(seed, nodes, extents, job, load);
    print_message("%3u nodes, %s objects: ", nodes, load == &small ? "small" : "large");
    if (job == REBUILD) {
        print_message("full strength after %.2f s; formula %.2f s, f %.2f; ", o.seconds, o.formula_seconds, o.formula_seconds / o.seconds);
    } else {
        print_message("emptied after %.2f s; ", o.seconds);
    }
    print_message("the narrowest ports allow %.2f s\n", o.ports_seconds);
    for (unsigned verb = 0; verb < TRAFFIC_VERBS; verb++) {
        print_message("           %s p99: quiet %.0f ms, ", verb == TRAFFIC_GET ? "GET" : "PUT", o.quiet.p99_ms[verb]);
        if (job == REBUILD) {
            print_message("degraded %.0f, ", o.degraded.p99_ms[verb]);
        }
        print_message("meanwhile %.0f (of %u): %.2f times\n", o.repair.p99_ms[verb], o.repair.count[verb],
                      o.repair.p99_ms[verb] / o.quiet.p99_ms[verb]);
    }
    return o;
}

/*
 * share_min: of f, a little below what is measured, so that repair can't pass by doing less.
 * PUTs are only kept from getting worse. Twice is not reached for them: at a worker they wait behind the k shards that it has asked for
 * at once. And their p95 is judged, since with or without repair the metadata now and then holds a handful of them for 100 ms.
 */
static void rebuild_check(unsigned nodes, unsigned extents, double share_min)
{
    const struct outcome o = told(1, nodes, extents, REBUILD, &small);
    assert_true(o.repair.p99_ms[TRAFFIC_GET] <= 2 * o.quiet.p99_ms[TRAFFIC_GET]);
    assert_true(o.repair.p95_ms[TRAFFIC_PUT] <= 3 * o.quiet.p95_ms[TRAFFIC_PUT]);
    assert_true(o.repair.count[TRAFFIC_GET] >= 500 && o.repair.count[TRAFFIC_PUT] >= 100);
    assert_true(o.seconds >= o.ports_seconds);
    assert_true(o.seconds <= o.formula_seconds / share_min);
}

static void six_nodes_fill_a_new_one_beside_clients(void **state)
{
    (void)state;
    rebuild_check(6, FEW, 0.12);
}

static void ten_nodes_rebuild_beside_clients(void **state)
{
    (void)state;
    rebuild_check(10, FEW, 0.11);
}

/* The lost node's few groups are the limit here, not the formula. */
static void a_hundred_nodes_rebuild_beside_clients(void **state)
{
    (void)state;
    rebuild_check(100, EXTENTS, 0.04);
}

static double rebuild_seconds(bool with_clients)
{
    struct cluster_loss *loss = cluster_loss_open(1, 10, GATEWAYS, FEW / 2, K * SHARD_BYTES);
    struct cluster_sim *c = &loss->cluster;
    struct cluster_traffic *traffic = cluster_traffic_open(c, &light);
    env_sim_task_time(c->sim, TASK_NS);
    net_sim_rate(c->net, PORT_BYTES);
    if (with_clients) {
        cluster_traffic_start(traffic);
    }
    cluster_loss_silence(loss);
    env_sim_run_ms(c->sim, QUIET_MS); /* requests that waited for the lost node go on in a burst, which is no light load */
    cluster_loss_give_up(loss);
    const double begun = seconds_now(c);
    (void)strength_await(loss);
    const double seconds = seconds_now(c) - begun;
    if (with_clients) {
        assert_true(cluster_traffic_stop(traffic).count[TRAFFIC_GET] > 50);
    }
    cluster_traffic_close(traffic);
    cluster_loss_close(loss);
    return seconds;
}

static void a_light_load_does_not_slow_the_rebuild(void **state)
{
    (void)state;
    const double idle_seconds = rebuild_seconds(false);
    const double light_seconds = rebuild_seconds(true);
    print_message("full strength after %.2f s when idle, and after %.2f s under a light load\n", idle_seconds, light_seconds);
    assert_true(light_seconds <= 1.2 * idle_seconds);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_light_load_does_not_slow_the_rebuild),
        cmocka_unit_test(six_nodes_fill_a_new_one_beside_clients),
        cmocka_unit_test(ten_nodes_rebuild_beside_clients),
        cmocka_unit_test(a_hundred_nodes_rebuild_beside_clients),
    };
    char *list = getenv("REPAIR_NODES");
    uint64_t seed = seed_variable_or_exit("REPAIR_SEED", 0, SEED_MAX, 1);
    if (list == NULL) {
        return cmocka_run_group_tests(tests, NULL, NULL);
    }
    for (unsigned long nodes = strtoul(list, &list, 10); nodes > 0 && nodes <= CLUSTER_SIM_NODES_MAX; nodes = strtoul(list, &list, 10)) {
        (void)told(seed, (unsigned)nodes, EXTENTS, REBUILD, &small);
        (void)told(seed, (unsigned)nodes, EXTENTS, REBUILD, &large);
        (void)told(seed, (unsigned)nodes, EXTENTS, DRAIN, &small);
    }
    return 0;
}
