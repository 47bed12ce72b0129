/*
 * Goal: any majority elects a leader, whatever membership changes its members have missed, and two voters never hold the read lease.
 *
 * Method: one to four voters add a member, promote it and remove another. Each member is crashed, and partitioned, at several moments
 * of each change, and the changes go on without it. Then it returns, and as many others are cut off as a majority can spare. A voter
 * reaches only those in its address book. The books are the real ones; the rounds of greetings that fill them are a model of
 * server/cluster/cluster_greeting.c.
 */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/voter/voter_member.h"
#include "server/datadir/voter_book.h"
#include "tests/sim/lib/process_sim.h"
#include "tests/sim/lib/seed_loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define HOSTS_MAX        5
#define NOBODY           HOSTS_MAX
#define DISK_BYTES       (64u << 20)
#define TICK_MS          20
#define GREETING_TICKS   25
#define CHANGE_TICKS     250
#define ELECTION_TICKS   3000
#define MOMENTS          4
#define PLANS_MAX        (HOSTS_MAX * HOSTS_MAX * MEMBER_REMOVE * FAULT_COUNT * MOMENTS)
#define TASKS_PER_MOMENT 12

enum fault { FAULT_CRASH, FAULT_PARTITION, FAULT_COUNT };

struct plan {
    unsigned voters, victim, moment;
    enum member_change change;
    enum fault fault;
};

struct world {
    struct plan plan;
    struct env_sim *sim;
    struct net_sim *net;
    struct executor *home;
    struct voter_sim *hosts[HOSTS_MAX]; /* NULL: it does not run */
    struct voter_book books[HOSTS_MAX];
    struct voter_sim *crashed;
    struct env *crashed_disk;
    struct timer timer;
    atomic_bool has_ticked;
    unsigned ticks;
    bool is_armed, has_struck;
};

struct ask {
    struct rpc_call call;
    struct enc head;
    atomic_bool done;
};

static struct cluster_voter address_of(unsigned host)
{
    static const char *const addresses[HOSTS_MAX] = { "a:1", "b:1", "c:1", "d:1", "e:1" };
    return (struct cluster_voter){ process_sim_node(host), slice_str(addresses[host]) };
}

static void greet(struct world *w, unsigned from, unsigned to)
{
    const uint64_t now_ns = env_now_ns(env_sim_env(w->sim));
    struct cluster_voter said[CLUSTER_VOTERS_MAX] = { address_of(from) };
    if (from == to || w->hosts[from] == NULL || w->hosts[to] == NULL || net_sim_is_cut(w->net, from, to) ||
        voter_book_address(&w->books[from], process_sim_node(to)) == NULL) {
        return;
    }
    (void)voter_book_learn(&w->books[to], said, 1, VOTER_SOURCE_GREETING, now_ns);
    const unsigned count = voter_book_greeting(&w->books[to], address_of(to), now_ns, said);
    (void)voter_book_learn(&w->books[from], said, count, VOTER_SOURCE_GREETING, now_ns);
}

static void on_tick(struct task *task)
{
    atomic_store(&container_of(task, struct world, timer.task)->has_ticked, true);
}

/* Returns the holder of the lease. Without a timer the simulated clock would jump to the next heartbeat. */
static unsigned tick(struct world *w)
{
    unsigned leader = NOBODY;
    atomic_store(&w->has_ticked, false);
    w->timer.task.run = on_tick;
    timer_start(w->home, &w->timer, TICK_MS);
    env_sim_run_until(w->sim, &w->has_ticked);
    for (unsigned pair = 0; w->ticks % GREETING_TICKS == 0 && pair < HOSTS_MAX * HOSTS_MAX; pair++) {
        greet(w, pair / HOSTS_MAX, pair % HOSTS_MAX);
    }
    w->ticks++;
    for (unsigned host = 0; host < HOSTS_MAX; host++) {
        if (w->hosts[host] != NULL && voter_leads(w->hosts[host]->voter)) {
            assert_int_equal(leader, NOBODY);
            leader = host;
        }
    }
    return leader;
}

static struct env *machine_add(struct world *w)
{
    struct env *machine = env_sim_machine_add(w->sim, DISK_BYTES);
    assert_int_equal(machine->vt->mkdir(machine, "/d", NULL), ERRC_OK);
    assert_int_equal(machine->vt->fsync_dir(machine, "/", NULL), ERRC_OK);
    return machine;
}

static void host_open(struct world *w, unsigned host, struct env *machine, bool bootstrap)
{
    net_sim_name(w->net, host, ROLE_METADATA, process_sim_node(host));
    w->hosts[host] = voter_sim_open(w->net, host, machine, bootstrap);
    w->hosts[host]->book = &w->books[host];
}

static void isolate(struct world *w, unsigned host)
{
    for (unsigned other = 0; other < HOSTS_MAX; other++) {
        net_sim_cut(w->net, host, other, true);
        net_sim_cut(w->net, other, host, true);
    }
}

/* The request is on its way. A seeded number of tasks decides whether it is sent, written or committed by now. */
static void strike(struct world *w)
{
    const unsigned victim = w->plan.victim;
    const uint64_t tasks = (uint64_t)w->plan.moment * TASKS_PER_MOMENT + 1 + env_sim_random(w->sim) % TASKS_PER_MOMENT;
    for (uint64_t task = 0; task < tasks; task++) {
        (void)env_sim_step(w->sim);
    }
    w->is_armed = false;
    w->has_struck = true;
    if (w->plan.fault == FAULT_PARTITION) {
        isolate(w, victim);
        return;
    }
    w->crashed = w->hosts[victim];
    w->hosts[victim] = NULL;
    w->crashed_disk = env_sim_machine_crash(w->crashed->process.env);
    net_sim_kill(w->net, victim);
    voter_sim_close(w->crashed);
}

static void on_answer(struct rpc_call *call)
{
    atomic_store(&container_of(call, struct ask, call)->done, true);
}

/* From a client that no partition affects. Frees the request. */
static enum errc ask_run(struct world *w, unsigned host, uint16_t method, struct ask *ask)
{
    ask->call = (struct rpc_call){ .method = method,
                                   .head = enc_slice(&ask->head),
                                   .reply_to = w->home,
                                   .done = on_answer,
                                   .deadline_ns = env_now_ns(env_sim_env(w->sim)) + UINT64_C(2000000000) };
    rpc_call_start(net_sim_channel(w->net, NOBODY, 0, host), &ask->call);
    if (w->is_armed) {
        strike(w);
    }
    while (!atomic_load(&ask->done)) {
        (void)tick(w);
    }
    const enum errc rc = ask->call.status;
    rpc_call_release(&ask->call);
    enc_free(&ask->head);
    return rc;
}

static enum errc change_ask(struct world *w, unsigned leader, enum member_change change, unsigned host)
{
    struct member_request request = { .change = (uint8_t)change, .id = host + 1 };
    struct ask ask = { .done = false };
    id_hex(process_sim_node(host).bytes, request.node);
    member_request_encode(&ask.head, &request);
    return ask_run(w, leader, RPC_RAFT_MEMBER, &ask);
}

/* Returns the leader that has committed a command; NOBODY: none has in that time. */
static unsigned commit_await(struct world *w, unsigned ticks)
{
    const struct meta_command command = { .type = META_CMD_SETTING_PUT, .setting_put = { slice_str("name"), slice_str("value") } };
    for (const unsigned end = w->ticks + ticks; w->ticks < end;) {
        const unsigned leader = tick(w);
        struct ask ask = { .done = false };
        if (leader == NOBODY) {
            continue;
        }
        meta_command_encode(&ask.head, &command);
        if (ask_run(w, leader, RPC_META_PROPOSE, &ask) == ERRC_OK) {
            return leader;
        }
    }
    return NOBODY;
}

/* False: it is not known to be committed. The first request for a promotion is always refused, so the fault meets the second. */
static bool change_run(struct world *w, enum member_change change, unsigned host, bool is_tested)
{
    for (unsigned attempt = 0; attempt < 4; attempt++) {
        const unsigned leader = commit_await(w, CHANGE_TICKS);
        if (leader == NOBODY) {
            return false;
        }
        w->is_armed = is_tested && change == w->plan.change && attempt == (change == MEMBER_PROMOTE ? 1u : 0u);
        const enum errc rc = change_ask(w, leader, change, host);
        for (unsigned i = 0; i < GREETING_TICKS; i++) {
            (void)tick(w);
        }
        if (rc == ERRC_OK) {
            return commit_await(w, CHANGE_TICKS) != NOBODY;
        }
    }
    return false;
}

/* As the answer to a join does, this tells the new member of the others, and nobody of the new member. */
static void host_join(struct world *w, unsigned host)
{
    struct env *machine = machine_add(w);
    struct cluster_voter others[HOSTS_MAX];
    for (unsigned other = 0; other < host; other++) {
        others[other] = address_of(other);
    }
    (void)voter_book_learn(&w->books[host], others, host, VOTER_SOURCE_LEADER, 0);
    for (unsigned attempt = 0; voter_sim_seed(w->net, w->sim, host, machine, commit_await(w, ELECTION_TICKS)) != ERRC_OK; attempt++) {
        assert_true(attempt < 100); /* the first attempts ask for a checkpoint */
    }
    host_open(w, host, machine, false);
}

static bool is_majority(unsigned present, unsigned voters)
{
    return 2 * __builtin_popcount(present & voters) > __builtin_popcount(voters);
}

/* `before` and `after` are the voters, as bits, on both sides of a change that may or may not be committed. */
static void smallest_majority_leave(struct world *w, unsigned before, unsigned after)
{
    unsigned present = (1u << HOSTS_MAX) - 1;
    net_sim_heal(w->net);
    if (w->crashed != NULL) {
        host_open(w, w->plan.victim, w->crashed_disk, false);
    }
    for (unsigned host = 0; host < HOSTS_MAX; host++) { /* the oldest members first: the victim knows them best */
        const unsigned without = present & ~(1u << host);
        if (host != w->plan.victim && is_majority(without, before) && is_majority(without, after)) {
            present = without;
            isolate(w, host);
        }
    }
}

static void process_end(struct world *w, struct voter_sim *voter)
{
    while (!voter->process.closed) {
        env_sim_run_ms(w->sim, TICK_MS);
    }
    process_sim_free(&voter->process);
}

static void world_end(struct world *w)
{
    for (unsigned host = 0; host <= w->plan.voters; host++) {
        net_sim_kill(w->net, host);
        voter_sim_close(w->hosts[host]);
    }
    for (unsigned host = 0; host <= w->plan.voters; host++) {
        process_end(w, w->hosts[host]);
    }
    if (w->crashed != NULL) {
        process_end(w, w->crashed);
    }
    net_sim_destroy(w->net);
    executor_destroy(w->home);
    env_sim_destroy(w->sim);
    mem_free(w);
}

static struct world *world_begin(struct plan plan, uint64_t seed)
{
    struct world *w = mem_alloc(sizeof(*w));
    *w = (struct world){ .plan = plan, .sim = env_sim_create(seed, DISK_BYTES) };
    struct env *env = env_sim_env(w->sim);
    w->net = net_sim_create(w->sim);
    w->home = env->vt->executor_create(env, "test", 1);
    host_open(w, 0, machine_add(w), true);
    return w;
}

static void plan_run(struct plan plan, uint64_t seed)
{
    struct world *w = world_begin(plan, seed);
    for (unsigned host = 1; host < plan.voters; host++) {
        host_join(w, host);
        assert_true(change_run(w, MEMBER_ADD, host, false) && change_run(w, MEMBER_PROMOTE, host, false));
    }
    const unsigned added = plan.voters;
    const unsigned removed = 1;
    const unsigned all = (2u << added) - 1;
    const unsigned voters_after[] = { all >> 1, [MEMBER_ADD] = all >> 1, [MEMBER_PROMOTE] = all, [MEMBER_REMOVE] = all & ~(1u << removed) };
    unsigned done = 0;
    host_join(w, added);
    while (done < MEMBER_REMOVE && change_run(w, (enum member_change)(done + 1), done + 1 == MEMBER_REMOVE ? removed : added, true)) {
        done++;
    }
    assert_true(w->has_struck);
    smallest_majority_leave(w, voters_after[done], voters_after[done < MEMBER_REMOVE ? done + 1 : done]);
    if (commit_await(w, ELECTION_TICKS) == NOBODY) {
        fail_msg("no leader: %u voters, fault %d of host %u at moment %u of change %d; %u changes done", plan.voters, plan.fault,
                 plan.victim, plan.moment, plan.change, done);
    }
    world_end(w);
}

/* Returns the number of plans. */
static unsigned plans_list(struct plan plans[PLANS_MAX])
{
    unsigned count = 0;
    for (unsigned voters = 1; voters < HOSTS_MAX; voters++) {
        for (unsigned victim = 0; victim <= voters; victim++) {
            for (unsigned i = 0; i < (unsigned)MEMBER_REMOVE * FAULT_COUNT * MOMENTS; i++) {
                const struct plan plan = { .voters = voters,
                                           .victim = victim,
                                           .moment = i % MOMENTS,
                                           .fault = (enum fault)(i / MOMENTS % FAULT_COUNT),
                                           .change = (enum member_change)(MEMBER_ADD + i / MOMENTS / FAULT_COUNT) };
                plans[count++] = plan;
            }
        }
    }
    return count;
}

/* Consecutive seeds take consecutive plans, so a range of the default length runs every plan wherever it begins. */
static void any_majority_elects_a_leader(void **state)
{
    struct plan plans[PLANS_MAX];
    const unsigned plan_count = plans_list(plans);
    (void)state;
    struct seed_loop loop = seed_loop_begin(SIMULATION_MEMBERSHIP, 1, plan_count);
    while (seed_loop_next(&loop)) {
        plan_run(plans[(loop.seed + plan_count - 1) % plan_count], loop.seed);
    }
}

/* As the pods of the Helm chart do. A request for one standby must not restart the wait for the other's answer. */
static void two_standbys_that_ask_in_turns_are_promoted(void **state)
{
    (void)state;
    struct world *w = world_begin((struct plan){ .voters = 2 }, 1);
    bool is_promoted[3] = { true, false, false };
    for (unsigned host = 1; host <= 2; host++) {
        host_join(w, host);
        assert_true(change_run(w, MEMBER_ADD, host, false));
    }
    for (unsigned turn = 0; turn < 40; turn++) {
        const unsigned host = 1 + turn % 2;
        is_promoted[host] = is_promoted[host] || change_ask(w, commit_await(w, CHANGE_TICKS), MEMBER_PROMOTE, host) == ERRC_OK;
        for (unsigned i = 0; i < GREETING_TICKS / 2; i++) {
            (void)tick(w);
        }
    }
    assert_true(is_promoted[1] && is_promoted[2]);
    world_end(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(two_standbys_that_ask_in_turns_are_promoted),
                                        cmocka_unit_test(any_majority_elects_a_leader) };
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
