/*
 * Goal: a leader that stood still answers no query once another one may have led, whatever its wall clock says.
 *
 * Method: in the simulated cluster the leader's wall clock is set back by an hour and its process stops. The others choose a
 * leader and acknowledge a command. Then the old one is asked, before any timer of its own could tell it how late it is.
 */
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "tests/sim/lib/cluster_sim.h"
#include "tests/sim/lib/seed_loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define ASKS 16 /* some queries need the disk and wait for the process */
#define HOUR_MS 3600000
#define LEAD_MS 20000

static void on_answer(struct rpc_call *call)
{
    atomic_store((atomic_bool *)call->data, true);
}

static void setting_put(struct cluster_sim *c, const char *value)
{
    struct meta_result result;
    struct meta_command command = { .type = META_CMD_SETTING_PUT };
    command.setting_put.name = slice_str("name");
    command.setting_put.value = slice_str(value);
    cluster_sim_command(c, &command, &result);
}

static void another_awaits(struct cluster_sim *c, unsigned old)
{
    for (unsigned ms = 0; ms < LEAD_MS; ms += 20) {
        for (unsigned i = 0; i < CLUSTER_VOTERS; i++) {
            if (i != old && voter_leads(c->voters[i]->voter)) {
                return;
            }
        }
        env_sim_run_ms(c->sim, 20);
    }
    fail_msg("nobody else leads");
}

static void refused(struct cluster_sim *c, unsigned voter, const struct meta_query *query)
{
    struct rpc_call calls[ASKS];
    atomic_bool done[ASKS];
    struct enc head = ENC_INIT;
    meta_query_encode(&head, query);
    env_sim_machine_pause(c->voters[voter]->process.env, true);
    for (unsigned i = 0; i < ASKS; i++) {
        atomic_init(&done[i], false);
        calls[i] = (struct rpc_call){ .method = RPC_META_QUERY, .head = enc_slice(&head), .reply_to = c->home,
                                      .done = on_answer, .data = &done[i] };
        rpc_call_start(voter_channel(c->voters[voter]->voter), &calls[i]);
    }
    env_sim_machine_pause(c->voters[voter]->process.env, false);
    for (unsigned i = 0; i < ASKS; i++) {
        env_sim_run_until(c->sim, &done[i]);
        assert_int_equal(calls[i].status, ERRC_UNAVAILABLE);
        rpc_call_release(&calls[i]);
    }
    enc_free(&head);
}

static void a_leader_that_stood_still_answers_nothing(void **state)
{
    (void)state;
    const struct meta_query queries[] = { { .type = META_QRY_SETTING, .name = slice_str("name") },
                                          { .type = META_QRY_LIST, .limit = 10 } };
    const size_t query_count = sizeof(queries) / sizeof(queries[0]);
    struct seed_loop loop = seed_loop_begin(SIMULATION_LEASE, 1, query_count);
    while (seed_loop_next(&loop)) {
        struct cluster_sim *c = mem_zalloc(sizeof(*c));
        struct meta_query query = queries[(loop.seed - 1) % query_count];
        cluster_sim_open(c, loop.seed, 6, 1);
        query.bucket_id = query.type == META_QRY_LIST ? c->bucket : 0;
        setting_put(c, "old");
        unsigned old = cluster_sim_leader(c);
        assert_true(old < CLUSTER_VOTERS);
        env_sim_machine_wall(c->voters[old]->process.env, -HOUR_MS);
        env_sim_machine_pause(c->voters[old]->process.env, true);
        another_awaits(c, old);
        setting_put(c, "new");
        refused(c, old, &query);
        cluster_sim_close(c);
        mem_free(c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(a_leader_that_stood_still_answers_nothing) };
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
