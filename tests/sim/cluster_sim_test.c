/*
 * Goal: a cluster keeps what it acknowledged, whatever happens to its processes and the network between them.
 *
 * Method: by seed, three voters, storage nodes and gateways run in this process on virtual time (cluster_sim) and clients
 * write, overwrite, copy, delete, read, list and upload in parts to a few keys, in a bucket with or without versions. Histories are
 * checked for linearizability, bytes against what was written.
 * At the end everything is healed; within a bounded virtual time repair and garbage collection are quiet, every object
 * reads back, counters agree, disks hold what the records name and nothing else, and the audit of every voter finds nothing.
 * A failure prints its seed; CLUSTER_SEED=s runs that one alone, CLUSTER_SEEDS=n so many, from CAIRN_FIRST_SEED=s on.
 */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/voter/voter_pipeline.h"
#include "tests/sim/lib/cluster_faults.h"
#include "tests/sim/lib/cluster_leftovers.h"
#include "tests/sim/lib/cluster_move.h"
#include "tests/sim/lib/cluster_workload.h"
#include "tests/sim/lib/seed_loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define SEEDS_DEFAULT 60
#define OPERATIONS 120
#define QUIET_MS 180000   /* bound of the rest after healing, virtual */
#define HEALED_MS 20000   /* after healing, until operations must succeed: elections, sessions, disks that failed calls */
#define SLEEPS 16         /* moments of a write at which a gateway falls asleep, 1 ms apart */
#define SLEEP_MS 45000    /* the lease of a session is 30 s */
#define GIVEN_UP_S 5      /* a disk that is away for so long is rebuilt elsewhere */
#define GIVEN_UP_LATE_S 600
#define MOVE_MS 250       /* between looks at a node that leaves */
#define REST_MS 5000      /* between looks whether all is quiet */

struct totals {
    uint64_t ok, refused, unknown, unreadable, completed, complete_lost, complete_again, packed, unpacked, listed, copied, pruned;
    uint64_t faults[FAULT_KINDS], moves, fills, fills_refused;
};

#define NOT_FORCED UINT64_MAX

/* What the variables of run_cluster.sh impose on every seed. */
static struct {
    uint64_t faults, moves, versions;
} forced;

static uint64_t forced_or(uint64_t value, uint64_t drawn)
{
    return value != NOT_FORCED ? value : drawn;
}

/* Which faults a seed may have: an eighth of the seeds none (there every read must succeed), a third of the others one kind
 * alone, the rest a random set. CLUSTER_FAULTS overrides. */
static unsigned faults_of(struct cluster_sim *c)
{
    uint64_t random = env_sim_random(c->sim);
    unsigned chosen = random % 3 == 0 ? 1u << (random >> 8) % FAULT_KINDS : (unsigned)(random >> 8) % (1u << FAULT_KINDS);
    if (random >> 56 < 32) {
        chosen = 0;
    }
    return (unsigned)forced_or(forced.faults, chosen);
}

static bool quiet(struct cluster_sim *c, const struct workload *w, struct meta_status *ret_status)
{
    if (cluster_sim_status(c, ret_status) != ERRC_OK) {
        return false;
    }
    return ret_status->gc_items == 0 && ret_status->extents_full == ret_status->extents && ret_status->objects == workload_objects(w);
}

/* All is healed: within QUIET_MS nothing is degraded, no garbage is left, and the counters are what was read. */
static unsigned settle(struct cluster_sim *c, struct workload *w)
{
    struct meta_status status;
    w->strict = true;
    workload_list(w);
    for (unsigned key = 0; key < WORKLOAD_KEYS; key++) {
        workload_read(w, key);
    }
    workload_wait(w);
    for (unsigned ms = 0; ms < QUIET_MS; ms += REST_MS) {
        if (quiet(c, w, &status)) {
            return cluster_sim_audit(c);
        }
        env_sim_run_ms(c->sim, REST_MS);
    }
    (void)fprintf(stderr,
                  "seed %" PRIu64 ": not quiet: objects %" PRIu64 " of %u, garbage %" PRIu64 ", extents %" PRIu64 ", full %" PRIu64 "\n",
                  c->seed, status.objects, workload_objects(w), status.gc_items, status.extents, status.extents_full);
    return 1 + cluster_sim_audit(c);
}

/* What dead gateways and refused writes left on disks is given back, and nothing else. */
static unsigned sweep(struct cluster_sim *c)
{
    struct cluster_leftovers left = { 0 };
    cluster_sim_sessions_renew(c);
    for (unsigned ms = 0; ms < QUIET_MS; ms += REST_MS) {
        if (cluster_leftovers_count(c, &left) && left.garbage == 0 && left.lost == 0) {
            return 0;
        }
        env_sim_run_ms(c->sim, REST_MS);
    }
    (void)fprintf(stderr, "seed %" PRIu64 ": of %u extents %u shards are not on their disks, and %u others are\n", c->seed, left.extents,
                  left.lost, left.garbage);
    return 1;
}

/* Nodes come and go in a fifth of the seeds. Somebody follows them and gives disks up there, where disks are replaced, and in
 * a third of the others. An empty disk takes a place only where that was given up: there is no operator who says so earlier. */
static bool moves_begin(struct cluster_sim *c, const struct cluster_faults *faults, struct cluster_move *move)
{
    uint64_t random = env_sim_random(c->sim);
    bool moves = forced_or(forced.moves, random % 5 == 0) == 1;
    bool replaced = (faults->enabled >> FAULT_WIPE & 1) != 0;
    if (moves || replaced || (random >> 32) % 3 == 0) {
        cluster_sim_coordinate(c, replaced || (random >> 8 & 1) != 0 ? GIVEN_UP_S : GIVEN_UP_LATE_S);
    }
    if (moves) {
        cluster_move_open(move, c, 1 + (unsigned)((random >> 16) % (c->node_count - 1)));
    }
    return moves;
}

/* The node that is to leave has left. */
static unsigned moves_end(struct cluster_sim *c, struct cluster_move *move)
{
    for (unsigned ms = 0; ms < QUIET_MS && move->phase != MOVE_DONE; ms += MOVE_MS) {
        cluster_move_step(move);
        env_sim_run_ms(c->sim, MOVE_MS);
    }
    cluster_move_rest(move);
    if (move->phase != MOVE_DONE) {
        (void)fprintf(stderr, "seed %" PRIu64 ": node %u could not leave: %u %s, %" PRIu64 " shards\n", c->seed, move->leaving,
                      move->verb.status, move->verb.error.text, move->verb.shards);
    }
    return move->phase != MOVE_DONE ? 1 : 0;
}

/* In a third of the seeds. */
static void versions_begin(struct cluster_sim *c)
{
    uint64_t random = env_sim_random(c->sim);
    if (forced_or(forced.versions, random % 3 == 0) == 1) {
        cluster_sim_keep_versions(c);
    }
}

static void totals_add(struct totals *totals, const struct workload *w, const struct cluster_faults *faults, bool moves)
{
    totals->ok += w->ok;
    totals->refused += w->refused;
    totals->unknown += w->unknown;
    totals->unreadable += w->unreadable;
    totals->fills += net_sim_answers(w->cluster->net, RPC_NODE_SHARD_FILL, ERRC_OK);
    totals->fills_refused += net_sim_answers(w->cluster->net, RPC_NODE_SHARD_FILL, ERRC_CONFLICT) +
                             net_sim_answers(w->cluster->net, RPC_NODE_SHARD_FILL, ERRC_NOT_FOUND);
    totals->moves += moves ? 1 : 0;
    totals->completed += w->completed;
    totals->listed += w->listed;
    totals->copied += w->copied;
    totals->pruned += w->pruned;
    totals->complete_lost += w->complete_lost;
    totals->complete_again += w->complete_again;
    for (unsigned i = 0; i < FAULT_KINDS; i++) {
        totals->faults[i] += faults->counts[i];
    }
}

/* A worker sends its cells in order, one call at a time: only a second one in the same shard makes them come out of order. */
static unsigned writers_met(const struct cluster_sim *c)
{
    uint64_t count = net_sim_answers(c->net, RPC_NODE_SHARD_FILL, ERRC_INVALID);
    if (count > 0) {
        (void)fprintf(stderr, "seed %" PRIu64 ": two workers have written into one shard\n", c->seed);
    }
    return count > 0;
}

static uint64_t run(uint64_t seed, struct totals *totals)
{
    struct cluster_sim *c = mem_zalloc(sizeof(*c));
    struct workload *w = mem_zalloc(sizeof(*w));
    cluster_sim_open(c, seed, 6 + (unsigned)(seed % 2), 1 + (unsigned)(seed % 3));
    versions_begin(c);
    if (seed % 7 == 0) {
        cluster_sim_no_leases(c);
    }
    workload_open(w, c);
    struct cluster_faults faults;
    cluster_faults_open(&faults, c, faults_of(c));
    w->strict = faults.enabled == 0;
    struct cluster_move move;
    bool moves = moves_begin(c, &faults, &move);
    for (unsigned i = 0; i < OPERATIONS; i++) {
        (void)workload_start(w);
        cluster_faults_step(&faults);
        if (moves) {
            cluster_move_step(&move);
        }
        env_sim_run_ms(c->sim, env_sim_random(c->sim) % (env_sim_random(c->sim) % 8 == 0 ? 4000 : 40));
    }
    cluster_faults_heal(&faults);
    cluster_sim_ready(c);
    workload_wait(w);
    env_sim_run_ms(c->sim, HEALED_MS);
    workload_uploads_end(w);
    unsigned bad = moves ? moves_end(c, &move) : 0;
    bad += settle(c, w);
    bad += sweep(c);
    for (unsigned key = 0; key < WORKLOAD_KEYS; key++) {
        workload_read(w, key);
    }
    workload_wait(w);
    bad += workload_versions_check(w);
    bad += workload_check(w);
    bad += writers_met(c);
    uint64_t trace = env_sim_trace(c->sim);
    totals_add(totals, w, &faults, moves);
    cluster_sim_close(c);
    mem_free(w);
    mem_free(c);
    if (bad > 0) {
        fail_msg("seed %" PRIu64 " failed %u checks", seed, bad);
    }
    return trace;
}

static bool has_done_enough(struct totals *totals, const struct seed_loop *loop)
{
    data_sim_packed(&totals->packed, &totals->unpacked);
    const bool has_rare_work = totals->fills > 0 && totals->packed > 0 && totals->unpacked > 0 && totals->copied > 0 && totals->pruned > 0;
    return totals->ok > loop->run_count * OPERATIONS / 2 && (loop->count < SEEDS_DEFAULT || has_rare_work);
}

static void a_cluster_keeps_what_it_acknowledged(void **state)
{
    (void)state;
    struct totals totals = { 0 };
    struct seed_loop loop = seed_loop_begin(SIMULATION_CLUSTER, 1, SEEDS_DEFAULT);
    uint64_t trace = 0;
    while (seed_loop_next_until(&loop, has_done_enough(&totals, &loop))) {
        trace = run(loop.seed, &totals);
    }
    if (loop.is_replay) {
        print_message("trace %016" PRIx64 "\n", trace);
        return;
    }
    print_message("%" PRIu64 " seeds: %" PRIu64 " operations ok, %" PRIu64 " refused, %" PRIu64 " of unknown outcome, %" PRIu64
                  " unreadable for a while\n",
                  loop.run_count, totals.ok, totals.refused, totals.unknown, totals.unreadable);
    print_message("copies by reference %" PRIu64 ", older versions deleted %" PRIu64 "\n", totals.copied, totals.pruned);
    print_message("listings %" PRIu64 ", uploads completed %" PRIu64 ", completed again %" PRIu64 ", completes that lost a race %" PRIu64
                  ", objects packed %" PRIu64 ", unpacked %" PRIu64 "\n", totals.listed, totals.completed, totals.complete_again,
                  totals.complete_lost, totals.packed, totals.unpacked);
    print_message("power cuts of nodes %" PRIu64 ", of voters %" PRIu64 ", partitions %" PRIu64 ", disconnects %" PRIu64
                  ", slow links %" PRIu64 ", flipped bits %" PRIu64 ", blackouts %" PRIu64 ", failing disks %" PRIu64
                  ", wrong clocks %" PRIu64 ", power cuts of gateways %" PRIu64 ", gateways paused %" PRIu64
                  ", disks replaced %" PRIu64 ", power cuts of background workers %" PRIu64 ", replaced while they were away %" PRIu64
                  ", nodes that came and left %" PRIu64 "\n",
                  totals.faults[FAULT_NODE_CRASH], totals.faults[FAULT_VOTER_CRASH], totals.faults[FAULT_PARTITION],
                  totals.faults[FAULT_DISCONNECT], totals.faults[FAULT_SLOW], totals.faults[FAULT_FLIP],
                  totals.faults[FAULT_BLACKOUT], totals.faults[FAULT_DISK_ERROR], totals.faults[FAULT_CLOCK],
                  totals.faults[FAULT_GATEWAY_CRASH], totals.faults[FAULT_GATEWAY_PAUSE],
                  totals.faults[FAULT_WIPE], totals.faults[FAULT_WORKER_CRASH], totals.faults[FAULT_WORKER_AWAY], totals.moves);
    print_message("workers told to stand still %" PRIu64 "; writes under a lease %" PRIu64 ", refused since it was over %" PRIu64 "\n",
                  totals.faults[FAULT_HAND_PAUSE], totals.fills, totals.fills_refused);
    assert_true(has_done_enough(&totals, &loop));
}

static void a_seed_is_replayed_exactly(void **state)
{
    (void)state;
    struct totals totals = { 0 };
    for (uint64_t seed = 4711; seed < 4713; seed++) {
        uint64_t trace = run(seed, &totals);
        assert_int_equal(trace, run(seed, &totals));
    }
}

/*
 * A gateway stands still for longer than its session's lease, at any moment of a write and of a read, while another one
 * overwrites and deletes: what it then commits under the closed session is refused, what it has not read it does not read.
 */
static void a_gateway_that_slept_is_refused(void **state)
{
    (void)state;
    struct cluster_sim *c = mem_zalloc(sizeof(*c));
    struct workload *w = mem_zalloc(sizeof(*w));
    cluster_sim_open(c, 1, 6, 2);
    workload_open(w, c);
    for (unsigned ms = 0; ms < SLEEPS; ms++) {
        unsigned key = ms % WORKLOAD_KEYS;
        w->through = c->gateways[1];
        workload_write(w, key);
        workload_wait(w);
        w->through = c->gateways[0];
        workload_read(w, key);
        workload_write(w, key);
        env_sim_run_ms(c->sim, ms);
        env_sim_machine_pause(c->gateways[0]->process.env, true);
        w->through = c->gateways[1];
        workload_delete(w, key);
        env_sim_run_ms(c->sim, SLEEP_MS);
        env_sim_machine_pause(c->gateways[0]->process.env, false);
        workload_wait(w);
        workload_read(w, key);
        workload_wait(w);
    }
    w->through = NULL;
    print_message("late commits refused %u, reads cut %u\n", w->late, w->cut);
    assert_true(voter_pipeline_entry_count(c->voters[0]->voter) > 0);
    assert_true(w->late > 0);
    assert_true(w->cut > 0);
    env_sim_run_ms(c->sim, HEALED_MS); /* it opens another session */
    unsigned bad = settle(c, w) + sweep(c);
    assert_int_equal(bad + workload_check(w), 0);
    cluster_sim_close(c);
    mem_free(w);
    mem_free(c);
}

/* Groups that have the node's disk. */
static unsigned groups_with(struct cluster_sim *c, unsigned node)
{
    const struct meta_query query = { .type = META_QRY_CLUSTER };
    struct arena arena;
    struct meta_op op;
    unsigned count = 0;
    arena_init(&arena, 4u << 20);
    assert_int_equal(cluster_sim_query(c, &query, &arena, &op), ERRC_OK);
    for (uint32_t i = 0; i < op.cluster.group_count; i++) {
        for (unsigned p = 0; p < op.cluster.groups[i].disk_count; p++) {
            count += disk_id_equal(op.cluster.groups[i].disks[p], c->disk_ids[node]) ? 1 : 0;
        }
    }
    meta_op_release(&op);
    arena_done(&arena);
    return count;
}

/* A new node is silent when the groups are planned, and comes back: its disk is used all the same. */
static void a_node_that_was_silent_at_the_plan_is_used(void **state)
{
    (void)state;
    struct cluster_sim *c = mem_zalloc(sizeof(*c));
    cluster_sim_open(c, 3, 6, 1);
    cluster_sim_coordinate(c, GIVEN_UP_LATE_S);
    env_sim_run_ms(c->sim, HEALED_MS);
    unsigned node = cluster_sim_node_join(c);
    env_sim_run_ms(c->sim, 1500); /* it is in the map, and no group is planned yet */
    cluster_sim_node_crash(c, node);
    env_sim_run_ms(c->sim, 1000);
    (void)cluster_sim_node_join(c); /* puts the plan off until the first one is silent */
    env_sim_run_ms(c->sim, HEALED_MS);
    assert_int_equal(groups_with(c, node), 0);
    cluster_sim_node_start(c, node);
    env_sim_run_ms(c->sim, HEALED_MS);
    assert_true(groups_with(c, node) > 0);
    cluster_sim_close(c);
    mem_free(c);
}

/*
 * The voter that led took a new node's disk into the map and died before it planned the groups. Another one leads now, which
 * led before and had planned everything then: it must look again, or the disk is never used.
 */
static void a_disk_outlives_the_leader_that_took_it(void **state)
{
    (void)state;
    struct cluster_sim *c = mem_zalloc(sizeof(*c));
    struct meta_result result;
    cluster_sim_open(c, 2, 6, 1);
    cluster_sim_coordinate(c, GIVEN_UP_LATE_S);
    env_sim_run_ms(c->sim, HEALED_MS);
    coordinator_sim_lead(c->coordinator, false);
    unsigned node = cluster_sim_node_join(c);
    struct meta_command disk = { .type = META_CMD_DISK_PUT };
    disk.disk_put.disk = (struct meta_disk){ .id = c->disk_ids[node], .node = process_sim_node(c->node_hosts[node]),
                                             .state = META_DISK_IN, .bytes = UINT64_C(1) << 40, .path = slice_str("/d") };
    cluster_sim_command(c, &disk, &result);
    env_sim_run_ms(c->sim, HEALED_MS);
    coordinator_sim_lead(c->coordinator, true);
    env_sim_run_ms(c->sim, HEALED_MS);
    assert_true(groups_with(c, node) > 0);
    cluster_sim_close(c);
    mem_free(c);
}

/* The checker itself: it must see a lost write, a value that came back, and a create over an object. */
static void the_checker_sees_what_is_wrong(void **state)
{
    (void)state;
    const struct register_op good[] = { { REGISTER_WRITE, 1, 1, 2 }, { REGISTER_WRITE, 2, 3, UINT64_MAX },
                                        { REGISTER_READ, 1, 4, 5 }, { REGISTER_READ, 2, 6, 7 } };
    const struct register_op lost[] = { { REGISTER_WRITE, 1, 1, 2 }, { REGISTER_READ, 0, 3, 4 } };
    const struct register_op back[] = { { REGISTER_WRITE, 1, 1, 2 }, { REGISTER_WRITE, 0, 3, 4 }, { REGISTER_READ, 1, 5, 6 } };
    const struct register_op twice[] = { { REGISTER_WRITE, 1, 1, 2 }, { REGISTER_CREATE, 2, 3, 4 } };
    const struct register_op flip[] = { { REGISTER_WRITE, 1, 1, 2 }, { REGISTER_WRITE, 2, 3, UINT64_MAX },
                                        { REGISTER_READ, 2, 4, 5 }, { REGISTER_READ, 1, 6, 7 } };
    assert_true(register_check(good, 4));
    assert_false(register_check(lost, 2));
    assert_false(register_check(back, 3));
    assert_false(register_check(twice, 2));
    assert_false(register_check(flip, 4));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_checker_sees_what_is_wrong),
        cmocka_unit_test(a_cluster_keeps_what_it_acknowledged),
        cmocka_unit_test(a_gateway_that_slept_is_refused),
        cmocka_unit_test(a_disk_outlives_the_leader_that_took_it),
        cmocka_unit_test(a_node_that_was_silent_at_the_plan_is_used),
        cmocka_unit_test(a_seed_is_replayed_exactly),
    };
    forced.faults = seed_variable_or_exit("CLUSTER_FAULTS", 0, (1u << FAULT_KINDS) - 1, NOT_FORCED);
    forced.moves = seed_variable_or_exit("CLUSTER_MOVE", 0, 1, NOT_FORCED);
    forced.versions = seed_variable_or_exit("CLUSTER_VERSIONS", 0, 1, NOT_FORCED);
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
