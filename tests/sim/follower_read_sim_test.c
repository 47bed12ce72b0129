/*
 * Goal: a follower answers what the leader would, soon, and for many queries with one question; or it refuses.
 *
 * Method: in the simulated cluster a setting counts up, and voters are asked for it directly. Beside faults and kills the clients of
 * cluster_sim_test.c read from followers too.
 */
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/voter/voter_pipeline.h"
#include "tests/sim/lib/cluster_sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#define MANY 200
#define REFUSED (-1)

struct ask {
    struct rpc_call call;
    struct enc head;
    atomic_bool done;
};

static struct cluster_sim *c;
static unsigned leader, follower;

static void cluster_open(uint64_t seed)
{
    c = mem_zalloc(sizeof(*c));
    cluster_sim_open(c, seed, 6, 1);
    env_sim_run_ms(c->sim, 500); /* all have heard of the level */
    leader = cluster_sim_leader(c);
    follower = (leader + 1) % CLUSTER_VOTERS;
}

static void cluster_close(void)
{
    net_sim_heal(c->net);
    cluster_sim_close(c);
    mem_free(c);
}

static uint64_t now_ms(void)
{
    return env_now_ns(env_sim_env(c->sim)) / 1000000;
}

static struct meta_command count_command(const uint8_t *count)
{
    return (struct meta_command){ .type = META_CMD_SETTING_PUT, .setting_put = { slice_str("count"), slice_of(count, 1) } };
}

static void count_put(uint8_t count)
{
    struct meta_result result;
    const struct meta_command command = count_command(&count);
    cluster_sim_command(c, &command, &result);
}

static void on_answer(struct rpc_call *call)
{
    atomic_store(&container_of(call, struct ask, call)->done, true);
}

static void ask_send(struct ask *ask, unsigned voter, uint16_t method)
{
    ask->call = (struct rpc_call){ .method = method, .head = enc_slice(&ask->head), .reply_to = c->home, .done = on_answer };
    rpc_call_start(voter_channel(c->voters[voter]->voter), &ask->call);
}

static void ask_begin(struct ask *ask, unsigned voter)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str("count") };
    memset(ask, 0, sizeof(*ask));
    meta_query_encode(&ask->head, &query);
    ask_send(ask, voter, RPC_META_READ);
}

static void ask_free(struct ask *ask)
{
    env_sim_run_until(c->sim, &ask->done);
    rpc_call_release(&ask->call);
    enc_free(&ask->head);
}

static int ask_end(struct ask *ask)
{
    struct meta_setting_reply reply;
    int count = REFUSED;
    env_sim_run_until(c->sim, &ask->done);
    if (ask->call.status != ERRC_UNAVAILABLE) {
        assert_int_equal(ask->call.status, ERRC_OK);
        assert_int_equal(meta_setting_reply_decode(enc_slice(&ask->call.reply), NULL, &reply), ERRC_OK);
        count = reply.value.data[0];
    }
    ask_free(ask);
    return count;
}

static int count_get(unsigned voter)
{
    struct ask ask;
    ask_begin(&ask, voter);
    return ask_end(&ask);
}

/* A heartbeat, which would also say that the write is committed, comes every 100 ms. */
static void a_write_is_read_at_once(void **state)
{
    (void)state;
    cluster_open(1);
    count_put(0); /* a follower that raft still probes after its join gets its first entry only with a heartbeat */
    env_sim_run_ms(c->sim, 200);
    for (uint8_t count = 1; count <= 50; count++) {
        count_put(count);
        uint64_t begun_ms = now_ms();
        assert_int_equal(count_get((leader + 1 + count % 2) % CLUSTER_VOTERS), count);
        assert_in_range(now_ms() - begun_ms, 0, 10);
    }
    cluster_close();
}

static void queries_share_a_question(void **state)
{
    (void)state;
    struct ask *asks = mem_zalloc(MANY * sizeof(*asks));
    struct voter_status before, after;
    cluster_open(2);
    count_put(7);
    voter_status(c->voters[follower]->voter, &before);
    for (unsigned i = 0; i < MANY; i++) {
        ask_begin(&asks[i], follower);
    }
    for (unsigned i = 0; i < MANY; i++) {
        assert_int_equal(ask_end(&asks[i]), 7);
    }
    voter_status(c->voters[follower]->voter, &after);
    assert_int_equal(after.follower_reads - before.follower_reads, MANY);
    assert_int_equal(after.read_indexes - before.read_indexes, 1);
    cluster_close();
    mem_free(asks);
}

/* One way cut: it gets no entries, or its questions no answer. */
static void a_follower_that_is_cut_off_refuses(void **state)
{
    (void)state;
    for (unsigned way = 0; way < 2; way++) {
        cluster_open(3 + way);
        count_put(1);
        assert_int_equal(count_get(follower), 1);
        net_sim_cut(c->net, way == 0 ? leader : follower, way == 0 ? follower : leader, true);
        count_put(2);
        uint64_t begun_ms = now_ms();
        assert_int_equal(count_get(follower), REFUSED);
        assert_in_range(now_ms() - begun_ms, 0, 510);
        net_sim_heal(c->net);
        env_sim_run_ms(c->sim, 3000);
        assert_int_equal(count_get(follower), 2);
        cluster_close();
    }
}

/* The followers are a majority without it: the write is committed while the leader's own disk is at it. */
static void no_follower_is_ahead_of_a_leader_with_a_slow_disk(void **state)
{
    (void)state;
    struct ask put = { .head = ENC_INIT };
    const uint8_t two = 2;
    const struct meta_command command = count_command(&two);
    cluster_open(5);
    count_put(1);
    env_sim_run_ms(c->sim, 500);
    env_sim_executors_pause(c->voters[leader]->process.env, "meta-log", true);
    meta_command_encode(&put.head, &command);
    ask_send(&put, leader, RPC_META_PROPOSE);
    env_sim_run_ms(c->sim, 500);
    int at_follower = count_get(follower);
    assert_int_equal(count_get(leader), 1);
    assert_int_equal(at_follower, 1);
    env_sim_executors_pause(c->voters[leader]->process.env, "meta-log", false);
    ask_free(&put);
    assert_int_equal(count_get(follower), 2);
    cluster_close();
}

/* The count is 1, and a write of 2 is decided at the leader, whose writer stands still. */
static void writer_hold(uint64_t seed, struct ask *put)
{
    const uint8_t two = 2;
    const struct meta_command command = count_command(&two);
    cluster_open(seed);
    count_put(1);
    env_sim_run_ms(c->sim, 500);
    voter_pipeline_set_threshold(c->voters[leader]->voter, 1);
    env_sim_executors_pause(c->voters[leader]->process.env, "meta-write", true);
    meta_command_encode(&put->head, &command);
    ask_send(put, leader, RPC_META_PROPOSE);
    env_sim_run_ms(c->sim, 150);
    assert_int_equal(count_get(leader), 1);
}

static void a_follower_sees_what_the_leader_has_written_but_not_answered(void **state)
{
    (void)state;
    struct ask put = { .head = ENC_INIT }, get;
    writer_hold(6, &put);
    struct env *env = c->voters[leader]->process.env;
    env_sim_executors_pause(env, "voter", true);
    env_sim_executors_pause(env, "meta-write", false);
    env_sim_run_ms(c->sim, 10);
    assert_int_equal(count_get(leader), 2);
    assert_false(atomic_load(&put.done));
    ask_begin(&get, follower);
    env_sim_run_ms(c->sim, 50);
    env_sim_executors_pause(env, "voter", false);
    assert_int_equal(ask_end(&get), 2);
    ask_free(&put);
    cluster_close();
}

/* The leader cannot tell whether its writer has just finished. */
static void a_followers_question_waits_for_the_leaders_writer(void **state)
{
    (void)state;
    struct ask put = { .head = ENC_INIT }, get;
    writer_hold(7, &put);
    ask_begin(&get, follower);
    env_sim_run_ms(c->sim, 50);
    env_sim_executors_pause(c->voters[leader]->process.env, "meta-write", false);
    assert_int_equal(ask_end(&get), 2);
    ask_free(&put);
    cluster_close();
}

static void a_leader_whose_writer_hangs_hands_over(void **state)
{
    (void)state;
    struct ask put = { .head = ENC_INIT };
    writer_hold(8, &put);
    assert_int_equal(count_get(follower), REFUSED);
    env_sim_run_ms(c->sim, 6000);
    assert_int_not_equal(cluster_sim_leader(c), leader);
    assert_int_equal(put.call.status, ERRC_TIMEOUT);
    assert_int_equal(count_get(follower), 2);
    assert_int_equal(count_get(leader), REFUSED);
    env_sim_executors_pause(c->voters[leader]->process.env, "meta-write", false);
    assert_int_equal(count_get(leader), 2);
    ask_free(&put);
    cluster_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_is_read_at_once),
        cmocka_unit_test(queries_share_a_question),
        cmocka_unit_test(a_follower_that_is_cut_off_refuses),
        cmocka_unit_test(no_follower_is_ahead_of_a_leader_with_a_slow_disk),
        cmocka_unit_test(a_follower_sees_what_the_leader_has_written_but_not_answered),
        cmocka_unit_test(a_followers_question_waits_for_the_leaders_writer),
        cmocka_unit_test(a_leader_whose_writer_hangs_hands_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
