/*
 * Every acknowledged write survives the loss of any one machine, or under that rule of any one zone, whatever the network did.
 *
 * Each seed takes a layout of a few machines with several disks. Gateways upload while machines are cut off, slowed down and crashed.
 * Each write is judged at the moment of its acknowledgement. Repair is paused, so that it cannot hide a violation, until every object
 * has been read without each machine in turn. Then repair must widen all extents without ever making one unsafe.
 * MACHINE_SEED=s runs one seed, and MACHINE_SEEDS=n so many.
 */
#include "common/base/mem.h"
#include "common/cluster/durability.h"
#include "gateway/data/cluster_map_durability.h"
#include "gateway/data/cluster_map_links.h"
#include "tests/sim/lib/cluster_sim.h"
#include "tests/sim/lib/object_sim.h"
#include "tests/sim/lib/seed_loop.h"
#include "upkeep/repair_worker.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <inttypes.h>
#include <stdlib.h>

#define SEEDS_DEFAULT 12
#define OBJECTS       24
#define GATEWAYS      3
#define MIB           (1U << 20)
#define LONG_BYTES    (12 * MIB) /* more than an upload keeps in memory, so that it cannot begin again */
#define WAIT_MS_MAX   600000

/* A full disk would rightly keep extents narrow, so each has room for a whole copy of every object and for its wider scheme. */
#define DISK_BYTES (UINT64_C(2) * OBJECTS * LONG_BYTES)

struct layout {
    unsigned machine_count;
    unsigned disks[6];
    const char *zones; /* a letter for each machine, and the rule is that for zones. NULL: there are none */
};

static const struct layout layouts[] = {
    { 3, { 2, 2, 2 }, NULL },
    { 4, { 2, 2, 2, 2 }, NULL },
    { 3, { 4, 4, 4 }, NULL },
    { 3, { 2, 4, 3 }, NULL },
    { 4, { 1, 1, 4, 4 }, NULL },
    { 6, { 1, 2, 1, 1, 4, 1 }, NULL },
    { 6, { 2, 2, 2, 2, 2, 2 }, "abcabc" },
    { 6, { 1, 1, 1, 1, 1, 1 }, "abcabc" },
    { 5, { 2, 2, 2, 4, 2 }, "abcab" },
};

static struct {
    struct cluster_sim cluster;
    struct object_sim objects[OBJECTS];
    unsigned count, running;
    unsigned acknowledged, narrow, unsafe;
} w;

static unsigned below(unsigned limit)
{
    return (unsigned)(env_sim_random(w.cluster.sim) % limit);
}

static void run_ms(unsigned ms)
{
    env_sim_run_ms(w.cluster.sim, ms);
}

static enum durability rule_of_world(void)
{
    return w.cluster.zones != NULL ? DURABILITY_ZONE : DURABILITY_NODE;
}

/* The machines are the simulation's own, not those of any cluster map. */
static bool survives_its_domain(const struct extent *extent)
{
    unsigned nodes[GROUP_DISKS_MAX];
    struct spread_place places[CODE_SHARDS_MAX] = { { { 0 } } };
    const unsigned shards = (unsigned)extent->code.k + extent->code.m;
    (void)cluster_sim_positions(&w.cluster, nodes);
    for (unsigned i = 0; i < shards; i++) {
        places[i].domain[SPREAD_NODE] = (uint16_t)nodes[extent->position[i]];
        places[i].domain[SPREAD_ZONE] = w.cluster.zones != NULL ? (uint16_t)w.cluster.zones[nodes[extent->position[i]]] : 0;
    }
    const uint64_t durable = ((1U << shards) - 1) & ~extent->missing;
    return durability_of(places, durable, (struct scheme){ extent->code.k, extent->code.m }) >= rule_of_world();
}

static void expect(bool holds, const char *what)
{
    if (!holds) {
        fail_msg("MACHINE_SEED=%" PRIu64 ": %s", w.cluster.seed, what);
    }
}

/* ---- clients ---- */

static void on_put(struct object_sim *op)
{
    w.running--;
    if (!op->has_failed) {
        w.acknowledged++;
        w.narrow += meta_extent_smaller(&op->written);
        w.unsafe += !survives_its_domain(&op->written);
    }
}

static void put_start(unsigned gateway, uint64_t bytes)
{
    struct object_sim *op = &w.objects[w.count];
    *op = (struct object_sim){ .gateway = w.cluster.gateways[gateway], .bucket = w.cluster.bucket, .number = w.count++, .bytes = bytes };
    op->may_fail = true;
    op->done = on_put;
    w.running++;
    object_sim_put(op);
}

static void clients_await(void)
{
    for (unsigned ms = 0; w.running > 0 && ms < WAIT_MS_MAX; ms += 100) {
        run_ms(100);
    }
    expect(w.running == 0, "a request never ends");
    expect(w.unsafe == 0, "a write was acknowledged that would not survive what the rule promises");
}

static void on_got(struct object_sim *op)
{
    (void)op;
    w.running--;
}

static void objects_read(void)
{
    for (unsigned i = 0; i < w.count; i++) {
        if (!w.objects[i].has_failed) {
            w.objects[i].done = on_got;
            w.running++;
            object_sim_get(&w.objects[i]);
        }
    }
    clients_await();
}

/* ---- faults ---- */

static bool runs_on(unsigned host, unsigned machine, bool with_voter)
{
    return host == w.cluster.node_hosts[machine] || (machine < GATEWAYS && host == w.cluster.gateway_hosts[machine]) ||
           (with_voter && machine < CLUSTER_VOTERS && host == machine);
}

/* Without zones, each machine is a domain by itself. */
static bool share_domain(unsigned machine, unsigned other)
{
    return w.cluster.zones != NULL ? w.cluster.zones[machine] == w.cluster.zones[other] : machine == other;
}

static bool runs_in_domain(unsigned host, unsigned machine, bool with_voter)
{
    for (unsigned other = 0; other < w.cluster.node_count; other++) {
        if (share_domain(machine, other) && runs_on(host, other, with_voter)) {
            return true;
        }
    }
    return false;
}

static void domain_crash(unsigned machine)
{
    for (unsigned other = 0; other < w.cluster.node_count; other++) {
        if (share_domain(machine, other)) {
            cluster_sim_node_crash(&w.cluster, other);
        }
    }
}

/* Without the voters, it is a firewall that closes only the storage port: the gateway can still commit. */
static void machine_cut(unsigned machine, bool with_voters)
{
    for (unsigned inside = 0; inside < w.cluster.host_count; inside++) {
        for (unsigned outside = with_voters ? 0 : CLUSTER_VOTERS; outside < w.cluster.host_count; outside++) {
            if (runs_in_domain(inside, machine, with_voters) && !runs_in_domain(outside, machine, with_voters)) {
                net_sim_cut(w.cluster.net, inside, outside, true);
                net_sim_cut(w.cluster.net, outside, inside, true);
            }
        }
    }
}

static void heal(void)
{
    net_sim_heal(w.cluster.net);
    for (unsigned host = 0; host < w.cluster.host_count; host++) {
        net_sim_host_rate(w.cluster.net, host, 0);
    }
    for (unsigned machine = 0; machine < w.cluster.node_count; machine++) {
        if (w.cluster.nodes[machine] == NULL) {
            cluster_sim_node_start(&w.cluster, machine);
        }
    }
}

static void fault_draw(void)
{
    const unsigned machine = below(w.cluster.node_count), gateway_host = w.cluster.gateway_hosts[below(GATEWAYS)];
    switch (below(8)) {
    case 0:
    case 1:
        machine_cut(machine, below(2) == 0);
        break;
    case 2:
        net_sim_cut(w.cluster.net, w.cluster.node_hosts[machine], gateway_host, true);
        break;
    case 3:
        net_sim_host_rate(w.cluster.net, below(2) == 0 ? w.cluster.node_hosts[machine] : gateway_host, MIB / 8 + below(MIB));
        break;
    case 4:
        if (w.cluster.nodes[machine] != NULL && w.cluster.nodes[machine]->online) {
            cluster_sim_node_crash(&w.cluster, machine);
        }
        break;
    default:
        heal();
    }
}

/* ---- a run ---- */

static void world_open(uint64_t seed, const struct layout *layout)
{
    memset(&w, 0, sizeof(w));
    cluster_sim_open_machines(&w.cluster, seed, layout->disks, DISK_BYTES, layout->zones, layout->machine_count, GATEWAYS);
    cluster_map_set_rule(w.cluster.worker->map, rule_of_world());
    for (unsigned i = 0; i < GATEWAYS; i++) {
        cluster_map_set_rule(w.cluster.gateways[i]->map, rule_of_world());
    }
    net_sim_rate(w.cluster.net, 12 * MIB);
    repair_worker_pause(w.cluster.worker->repair, true);
    run_ms(1000);
}

static void each_machine_lose(void)
{
    for (unsigned machine = 0; machine < w.cluster.node_count; machine++) {
        domain_crash(machine);
        objects_read();
        heal();
        run_ms(5000);
    }
}

/* Also checks that each is safe. */
static bool extents_are_whole(void)
{
    bool are_whole = true;
    for (unsigned i = 0; i < w.count; i++) {
        const struct meta_query query = { .type = META_QRY_EXTENT, .extent = w.objects[i].extent };
        struct meta_op op;
        if (w.objects[i].has_failed) {
            continue;
        }
        expect(cluster_sim_query(&w.cluster, &query, NULL, &op) == ERRC_OK && op.extent.outcome == META_OK, "an extent is unknown");
        expect(survives_its_domain(&op.extent.extent), "repair has made an extent unsafe");
        are_whole = are_whole && !rebuild_wanted(&op.extent.extent);
        meta_op_release(&op);
    }
    return are_whole;
}

/* It begins while a machine is down, when a wider scheme would be crowded. */
static void repair_watch(void)
{
    domain_crash(below(w.cluster.node_count));
    run_ms(5000);
    repair_worker_pause(w.cluster.worker->repair, false);
    run_ms(10000);
    (void)extents_are_whole();
    heal();
    for (unsigned ms = 0; ms < WAIT_MS_MAX && !extents_are_whole(); ms += 2000) {
        run_ms(2000);
    }
    expect(extents_are_whole(), "repair does not end");
    objects_read();
}

static void seed_run(uint64_t seed)
{
    static const unsigned sizes[] = { 16000, 48000, 400000, 400000, 5 * MIB, LONG_BYTES };
    world_open(seed, &layouts[seed % (sizeof(layouts) / sizeof(layouts[0]))]);
    while (w.count < OBJECTS) {
        put_start(below(GATEWAYS), sizes[below(sizeof(sizes) / sizeof(sizes[0]))]);
        run_ms(below(600));
        fault_draw();
        run_ms(below(3) == 0 ? below(7000) : 0);
    }
    heal();
    clients_await();
    run_ms(40000); /* closed sessions are replaced */
    each_machine_lose();
    repair_watch();
    cluster_sim_close(&w.cluster);
}

static bool has_done_enough(const struct seed_loop *loop, uint64_t acknowledged, uint64_t narrow)
{
    return acknowledged > loop->run_count * OBJECTS / 2 && narrow > 0;
}

static void acknowledged_writes_survive_a_machine(void **state)
{
    (void)state;
    struct seed_loop loop = seed_loop_begin(SIMULATION_MACHINE, 0, SEEDS_DEFAULT);
    uint64_t acknowledged = 0, narrow = 0;
    while (seed_loop_next_until(&loop, has_done_enough(&loop, acknowledged, narrow))) {
        seed_run(loop.seed);
        acknowledged += w.acknowledged;
        narrow += w.narrow;
    }
    print_message("%" PRIu64 " of %" PRIu64 " writes acknowledged, %" PRIu64 " narrow\n", acknowledged, loop.run_count * OBJECTS, narrow);
    assert_true(loop.is_replay || has_done_enough(&loop, acknowledged, narrow));
}

static void an_upload_outlives_a_machine_at_any_moment(void **state)
{
    (void)state;
    world_open(1, &layouts[0]);
    for (unsigned ms = 0; ms <= 700; ms += 100) {
        put_start(0, 5 * MIB);
        run_ms(ms);
        cluster_sim_node_crash(&w.cluster, 2);
        clients_await();
        heal();
        run_ms(5000);
    }
    assert_int_equal(w.acknowledged, w.count);
    each_machine_lose();
    cluster_sim_close(&w.cluster);
}

static void a_long_upload_that_loses_a_machine_is_copied(void **state)
{
    (void)state;
    world_open(1, &layouts[0]);
    put_start(0, LONG_BYTES);
    while (net_sim_carried(w.cluster.net, w.cluster.node_hosts[2]) < LONG_BYTES / 2 - MIB) {
        assert_int_equal(w.running, 1);
        run_ms(10);
    }
    cluster_sim_node_crash(&w.cluster, 2);
    clients_await();
    assert_int_equal(w.acknowledged, 1);
    assert_int_equal(atomic_load(&w.cluster.gateways[0]->store.extents_degraded), 2); /* the original, and its narrower copy */
    heal();
    run_ms(5000);
    each_machine_lose();
    cluster_sim_close(&w.cluster);
}

static void a_saturated_gateway_is_slow_and_blames_no_node(void **state)
{
    (void)state;
    world_open(1, &layouts[0]);
    net_sim_host_rate(w.cluster.net, w.cluster.gateway_hosts[0], MIB / 2); /* the last write waits for over a minute */
    while (w.count < OBJECTS) {
        put_start(0, MIB);
    }
    clients_await();
    assert_int_equal(w.acknowledged, OBJECTS);
    assert_int_equal(atomic_load(&w.cluster.gateways[0]->store.extents_degraded), 0);
    assert_int_equal(cluster_map_link_survey(w.cluster.gateways[0]->map, NULL, 0).fault_count, 0);
    cluster_sim_close(&w.cluster);
}

static void a_slow_node_is_avoided_until_a_probe_is_quick(void **state)
{
    (void)state;
    struct link_fault fault;
    world_open(1, &layouts[1]);
    struct cluster_map *map = w.cluster.gateways[0]->map;
    net_sim_rate(w.cluster.net, 100 * MIB);
    cluster_map_ask_space(map);
    net_sim_host_rate(w.cluster.net, w.cluster.node_hosts[1], MIB);
    uint64_t carried_before = 0;
    while (w.count < OBJECTS) {
        carried_before = net_sim_carried(w.cluster.net, w.cluster.node_hosts[1]);
        put_start(0, MIB);
        clients_await();
    }
    assert_int_equal(net_sim_carried(w.cluster.net, w.cluster.node_hosts[1]) % LINK_PROBE_BYTES, carried_before % LINK_PROBE_BYTES);
    assert_int_equal(w.acknowledged, OBJECTS);
    assert_int_equal(w.narrow, 0);
    for (unsigned second = 0; second < 120; second++) {
        if (second == 60) {
            assert_int_equal(cluster_map_link_survey(map, &fault, 1).fault_count, 1);
            assert_true(fault.condition == LINK_SLOW && node_id_equal(fault.node, process_sim_node(w.cluster.node_hosts[1])));
            heal();
        }
        cluster_map_links_watch(map);
        run_ms(1000);
    }
    assert_int_equal(cluster_map_link_survey(map, NULL, 0).fault_count, 0);
    cluster_sim_close(&w.cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(acknowledged_writes_survive_a_machine),
        cmocka_unit_test(an_upload_outlives_a_machine_at_any_moment),
        cmocka_unit_test(a_long_upload_that_loses_a_machine_is_copied),
        cmocka_unit_test(a_saturated_gateway_is_slow_and_blames_no_node),
        cmocka_unit_test(a_slow_node_is_avoided_until_a_probe_is_quick),
    };
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
