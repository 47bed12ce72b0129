/*
 * Goal: whoever dies or stands still in the middle of a shared repair, it ends, little is done twice, and twice does no harm.
 *
 * Method: a simulated cluster of ten nodes loses one, or has one emptied (cluster_loss.h). At a moment that the seed chooses a worker,
 * a gateway, the leader or the voter that leads is killed or stopped. Attempts are counted by the shards that storage nodes have
 * lent. In the end every extent reads right from any four shards, and the disks hold what the records name and nothing else.
 * REPAIR_SEEDS=n runs so many seeds, REPAIR_SEED=s that one.
 */
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "tests/sim/lib/cluster_leftovers.h"
#include "tests/sim/lib/cluster_loss.h"
#include "tests/sim/lib/seed_loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <inttypes.h>
#include <stdlib.h>

#define NODES         10
#define EXTENTS       120
#define EXTENT_BYTES  32768
#define PORT_BYTES    2048000
#define SEEDS_DEFAULT 24
#define MOMENT_MS     700 /* a repair that nothing disturbs is over by then */
#define MOVES_S       6   /* a dead worker's extents are done within this */
#define WHOLE_S       120
#define STEP_MS       50

enum blow { KILL_GATEWAY, STOP_WORKER, KILL_NODE, KILL_LEADER, STOP_LEADER, KILL_VOTER, BLOWS };

static unsigned below(struct cluster_sim *c, unsigned limit)
{
    return (unsigned)(env_sim_random(c->sim) % limit);
}

static uint64_t lent(const struct cluster_sim *c)
{
    return net_sim_answers(c->net, RPC_NODE_SHARD_LEND, ERRC_OK);
}

static struct cluster_loss *loss_open(uint64_t seed, unsigned extents, uint64_t extent_bytes)
{
    struct cluster_loss *loss = cluster_loss_open(seed, NODES, 1, extents, extent_bytes);
    net_sim_rate(loss->cluster.net, PORT_BYTES);
    return loss;
}

static void must(const struct cluster_loss *loss, bool holds, const char *what)
{
    if (!holds) {
        fail_msg("REPAIR_SEED=%" PRIu64 ": %s", loss->cluster.seed, what);
    }
}

static void whole_await(struct cluster_loss *loss, unsigned seconds)
{
    for (unsigned ms = 0; !loss->cluster.worker->ready || cluster_loss_left(loss) > 0; ms += STEP_MS) {
        must(loss, ms < seconds * 1000, "not at full strength in time");
        env_sim_run_ms(loss->cluster.sim, STEP_MS);
    }
}

static void loss_close(struct cluster_loss *loss)
{
    struct cluster_sim *c = &loss->cluster;
    struct cluster_leftovers left = { .garbage = 1 };
    cluster_sim_ready(c);
    for (unsigned s = 0; s < WHOLE_S && !(cluster_leftovers_count(c, &left) && left.garbage == 0); s++) {
        env_sim_run_ms(c->sim, 1000);
    }
    must(loss, left.garbage == 0, "shards that no record names are left");
    must(loss, left.lost == 0, "shards that records name are not there");
    must(loss, net_sim_answers(c->net, RPC_NODE_SHARD_FILL, ERRC_INVALID) == 0, "two workers have written into one shard");
    must(loss, cluster_loss_check(loss) == 0, "an extent does not read right");
    cluster_loss_close(loss);
}

static struct repair_crew_worker worker_at(struct cluster_sim *c, unsigned host)
{
    struct repair_crew_worker *workers = NULL;
    struct repair_crew_worker found = { .slots = 0 };
    unsigned count = repair_crew_workers(repair_worker_crew(c->worker->repair), &workers);
    for (unsigned i = 0; i < count; i++) {
        if (process_sim_host(workers[i].node) == host) {
            found = workers[i];
        }
    }
    mem_free(workers);
    return found;
}

/* Strikes, and waits for the end. */
static void blow_bear(struct cluster_loss *loss, enum blow blow)
{
    struct cluster_sim *c = &loss->cluster;
    unsigned node = 1 + below(c, NODES - 1);
    unsigned voter = cluster_sim_leader(c);
    switch (blow) {
    case KILL_GATEWAY:
        cluster_sim_gateway_crash(c, 0);
        whole_await(loss, MOVES_S);
        cluster_sim_gateway_start(c, 0, true);
        return;
    case STOP_WORKER:
        hand_sim_pause(c->hands[c->node_hosts[node]], true);
        whole_await(loss, MOVES_S);
        hand_sim_pause(c->hands[c->node_hosts[node]], false);
        return;
    case KILL_NODE:
        cluster_sim_node_crash(c, node);
        env_sim_run_ms(c->sim, below(c, 8000));
        cluster_sim_node_start(c, node);
        break;
    case KILL_LEADER:
        must(loss, cluster_sim_worker_crash(c), "no leader");
        break;
    case STOP_LEADER:
        must(loss, cluster_sim_worker_depose(c, 6000 + below(c, 1500), below(c, 2) == 0), "no leader"); /* back while the next one works */
        break;
    default:
        cluster_sim_voter_crash(c, voter);
        env_sim_run_ms(c->sim, below(c, 8000));
        cluster_sim_voter_start(c, voter);
        break;
    }
    whole_await(loss, WHOLE_S);
}

/* Returns how many shards were begun again, at most. */
static uint64_t run(uint64_t seed)
{
    struct cluster_loss *loss = loss_open(seed, EXTENTS, EXTENT_BYTES);
    struct cluster_sim *c = &loss->cluster;
    enum blow blow = (enum blow)(seed % BLOWS);
    bool drains = seed / BLOWS % 4 == 3;
    (drains ? cluster_loss_drain : cluster_loss_begin)(loss);
    env_sim_run_ms(c->sim, below(c, MOMENT_MS));
    unsigned under_way = repair_worker_progress(c->worker->repair).under_way;
    blow_bear(loss, blow);
    uint64_t again = lent(c) - EXTENTS;
    if (blow == KILL_GATEWAY || blow == STOP_WORKER) {
        must(loss, again <= 4, "more was done twice than one worker holds");
    } else if (blow != KILL_NODE) { /* shards go elsewhere while a node is away, and come back */
        must(loss, again <= under_way + 2, "more was done twice than was under way"); /* the count may be a task old */
    }
    loss_close(loss);
    return again;
}

static bool blows_have_hit(const uint64_t most[BLOWS])
{
    return most[KILL_GATEWAY] > 0 && most[STOP_WORKER] > 0 && most[KILL_LEADER] > 0;
}

static void a_repair_outlives_whoever_works_at_it(void **state)
{
    (void)state;
    struct seed_loop loop = seed_loop_begin(SIMULATION_REPAIR, 0, SEEDS_DEFAULT);
    uint64_t most[BLOWS] = { 0 };
    while (seed_loop_next_until(&loop, blows_have_hit(most))) {
        uint64_t again = run(loop.seed);
        most[loop.seed % BLOWS] = again > most[loop.seed % BLOWS] ? again : most[loop.seed % BLOWS];
    }
    print_message("%" PRIu64 " seeds; of %u extents begun again at most: gateway killed %" PRIu64 ", worker stopped %" PRIu64
                  ", node killed %" PRIu64 ", leader killed %" PRIu64 ", stopped %" PRIu64 ", voter killed %" PRIu64 "\n",
                  loop.run_count, EXTENTS, most[KILL_GATEWAY], most[STOP_WORKER], most[KILL_NODE], most[KILL_LEADER], most[STOP_LEADER],
                  most[KILL_VOTER]);
    assert_true(loop.is_replay || blows_have_hit(most));
}

/* Runs until one more worker has begun an order and stands still. */
static struct hand_sim *trapped_await(struct cluster_sim *c, const struct hand_sim *former)
{
    for (unsigned ms = 0; ms < WHOLE_S * 1000; ms++) {
        for (unsigned host = 0; host < c->host_count; host++) {
            if (c->hands[host] != NULL && c->hands[host] != former && c->hands[host]->stands_still) {
                return c->hands[host];
            }
        }
        env_sim_run_ms(c->sim, 1);
    }
    fail_msg("nobody has got an order");
    return NULL;
}

/* It has read its cells and goes on at the worst moment: when the shard is open for the next one, of its leader or of another. */
static void a_worker_that_stood_still_writes_nothing(void **state)
{
    (void)state;
    for (unsigned deposed = 0; deposed < 2; deposed++) {
        struct cluster_loss *loss = loss_open(1, 1, EXTENT_BYTES);
        struct cluster_sim *c = &loss->cluster;
        for (unsigned host = 0; host < c->host_count; host++) {
            if (c->hands[host] != NULL) {
                c->hands[host]->trapped = true;
            }
        }
        cluster_loss_begin(loss);
        struct hand_sim *first = trapped_await(c, NULL);
        assert_true(deposed == 0 || cluster_sim_worker_depose(c, 30000, true));
        struct hand_sim *second = trapped_await(c, first);
        hand_sim_pause(first, false);
        env_sim_run_ms(c->sim, 100);
        assert_int_equal(net_sim_answers(c->net, RPC_NODE_SHARD_FILL, ERRC_CONFLICT), 1);
        hand_sim_pause(second, false);
        whole_await(loss, 1);
        assert_int_equal(lent(c), 2);
        loss_close(loss);
    }
}

/* A firewall lets gateways and voters through to storage nodes, and nobody else; the only gateway is busy. The leader alone would take
 * 33 s. Two attempts that wait for their time-outs take 80. */
static void the_leader_does_what_no_worker_can(void **state)
{
    (void)state;
    struct cluster_loss *loss = loss_open(1, EXTENTS, EXTENT_BYTES);
    struct cluster_sim *c = &loss->cluster;
    net_sim_rate(c->net, 10 * EXTENT_BYTES);
    for (unsigned from = 0; from < NODES; from++) {
        for (unsigned to = 0; to < NODES; to++) {
            net_sim_cut(c->net, c->node_hosts[from], c->node_hosts[to], from != to);
        }
    }
    data_sim_enter(c->gateways[0]);
    cluster_loss_begin(loss);
    whole_await(loss, 2 * WHOLE_S);
    assert_int_equal(worker_at(c, c->worker->process.host).extents, EXTENTS);
    assert_int_equal(worker_at(c, c->gateway_hosts[0]).extents, 0);
    data_sim_leave(c->gateways[0]);
    net_sim_rate(c->net, 0);
    loss_close(loss);
}

/* The leader reads no cell itself: that another shard is gone too it hears from the workers. */
static void what_a_worker_finds_lost_is_repaired_too(void **state)
{
    (void)state;
    struct cluster_loss *loss = loss_open(1, 40, EXTENT_BYTES);
    struct cluster_sim *c = &loss->cluster;
    struct cluster_leftovers left;
    for (unsigned i = 0; i < loss->extent_count; i++) {
        cluster_loss_drop(loss, i, 3); /* never the one that the leader asks for the header */
    }
    assert_true(cluster_leftovers_count(c, &left));
    unsigned lost = left.lost;
    cluster_loss_begin(loss);
    env_sim_run_ms(c->sim, 30000);
    assert_int_equal(cluster_loss_left(loss), 0);
    assert_true(cluster_leftovers_count(c, &left));
    assert_true(left.lost < lost / 2); /* four of five shards are read */
    cluster_loss_close(loss);
}

static void who_serves_clients_takes_less(void **state)
{
    (void)state;
    struct cluster_loss *loss = cluster_loss_open(1, NODES, 1, 20, EXTENT_BYTES);
    struct cluster_sim *c = &loss->cluster;
    assert_int_equal(worker_at(c, c->node_hosts[LOSS_NODE]).slots, 4);
    assert_int_equal(worker_at(c, c->gateway_hosts[0]).slots, 2);
    data_sim_enter(c->gateways[0]);
    cluster_loss_write(loss);
    env_sim_run_ms(c->sim, REPAIR_ASK_MS + 800);
    assert_int_equal(worker_at(c, c->node_hosts[LOSS_NODE]).slots, 4); /* a light load */
    for (unsigned i = 0; i < 150; i++) {
        cluster_loss_write(loss);
    }
    env_sim_run_ms(c->sim, REPAIR_ASK_MS + 800);
    assert_int_equal(worker_at(c, c->node_hosts[LOSS_NODE]).slots, 1);
    assert_int_equal(worker_at(c, c->gateway_hosts[0]).slots, 0);
    data_sim_leave(c->gateways[0]);
    env_sim_run_ms(c->sim, 10000);
    assert_int_equal(worker_at(c, c->node_hosts[LOSS_NODE]).slots, 4);
    cluster_loss_close(loss);
}

/* Through ports in which the reads of one extent take 100 ms. */
static unsigned narrow_ms(bool clients)
{
    struct cluster_loss *loss = cluster_loss_open(1, NODES, 1, 60, EXTENT_BYTES);
    struct cluster_sim *c = &loss->cluster;
    unsigned ms = 0;
    net_sim_rate(c->net, 10 * EXTENT_BYTES);
    c->gateways[0]->users += clients;
    cluster_loss_begin(loss);
    for (; cluster_loss_left(loss) > 0 && ms < WHOLE_S * 1000; ms += STEP_MS) {
        env_sim_run_ms(c->sim, STEP_MS);
    }
    c->gateways[0]->users -= clients;
    cluster_loss_close(loss);
    return ms;
}

static void repair_gives_way_to_clients_and_to_nobody_else(void **state)
{
    (void)state;
    unsigned formula_ms = 60 * 125 / (NODES - 1);
    unsigned without = narrow_ms(false);
    unsigned with = narrow_ms(true);
    print_message("narrow ports: %u ms without clients, %u with; formula %u\n", without, with, formula_ms);
    assert_true(without < 2 * formula_ms);
    assert_true(with > 3 * without);
}

/* Extents of several rounds each, through ports so narrow that a lease has to be kept alive by reports. */
static void a_long_copy_keeps_its_lease(void **state)
{
    (void)state;
    struct cluster_loss *loss = loss_open(1, 1, 16u << 20);
    struct cluster_sim *c = &loss->cluster;
    net_sim_rate(c->net, 6000000);
    data_sim_enter(c->gateways[0]); /* it rests */
    cluster_loss_begin(loss);
    env_sim_run_ms(c->sim, REPAIR_LEASE_MS + 500);
    assert_int_equal(cluster_loss_left(loss), 1);
    whole_await(loss, WHOLE_S);
    assert_int_equal(lent(c), 1);
    data_sim_leave(c->gateways[0]);
    net_sim_rate(c->net, 0);
    loss_close(loss);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_worker_that_stood_still_writes_nothing),       cmocka_unit_test(the_leader_does_what_no_worker_can),
        cmocka_unit_test(what_a_worker_finds_lost_is_repaired_too),       cmocka_unit_test(who_serves_clients_takes_less),
        cmocka_unit_test(repair_gives_way_to_clients_and_to_nobody_else), cmocka_unit_test(a_long_copy_keeps_its_lease),
        cmocka_unit_test(a_repair_outlives_whoever_works_at_it),
    };
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
