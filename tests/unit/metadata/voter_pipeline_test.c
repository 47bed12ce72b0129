/*
 * Goal: whatever happens while entries wait at a step of the apply pipeline, each command is applied once and answered after its write.
 *
 * Method: on a simulated machine, the thread of one step is paused while commands pile up. Each test runs for each step. The commands
 * add versions of one key, so the count of versions shows one that was lost or repeated.
 */
#include "common/base/assert.h"
#include "common/base/level.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/machine/machine_draft.h"
#include "metadata/voter/voter_pipeline.h"
#include "tests/lib/voter_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define ENTRIES      (MACHINE_DRAFTS_MAX + 4)
#define COMMANDS_MAX 2000

static struct vf f;
static const char *step;
static struct vf_put sent[COMMANDS_MAX];
static unsigned sent_count, answered_count;
static uint64_t bucket;

static void on_answer(struct rpc_call *call)
{
    answered_count++;
    atomic_store(&container_of(call, struct vf_put, call)->done, true);
}

static void command_send(const struct meta_command *command)
{
    struct vf_put *put = &sent[sent_count++];
    memset(put, 0, sizeof(*put));
    meta_command_encode(&put->head, command);
    put->call = (struct rpc_call){ .method = RPC_META_PROPOSE, .head = enc_slice(&put->head), .reply_to = f.home, .done = on_answer };
    rpc_call_start(voter_channel(f.voter), &put->call);
}

/* Each becomes an entry of its own. */
static void puts_send(unsigned count, size_t bytes)
{
    static const uint8_t data[INLINE_BYTES_MAX];
    for (unsigned i = 0; i < count; i++) {
        const struct meta_object_put put = { .bucket_id = bucket,
                                             .key = slice_str("key"),
                                             .row = { .nonce = sent_count + 1, .size = bytes },
                                             .body = { .data_kind = META_DATA_INLINE, .inline_bytes = slice_of(data, bytes) } };
        command_send(&(struct meta_command){ .type = META_CMD_OBJECT_PUT, .object_put = put });
        vf_run_ms(&f, 5);
    }
}

static struct meta_result result_of(unsigned number)
{
    struct meta_result result;
    env_sim_run_until(f.sim, &sent[number].done);
    assert_int_equal(sent[number].call.status, ERRC_OK);
    assert_int_equal(meta_result_decode(enc_slice(&sent[number].call.reply), NULL, &result), ERRC_OK);
    assert_int_equal(result.outcome, META_OK);
    return result;
}

static uint64_t version_count(const struct vf *of)
{
    struct enc query = ENC_INIT, reply = ENC_INIT;
    struct meta_status status;
    meta_query_encode(&query, &(struct meta_query){ .type = META_QRY_STATUS });
    assert_int_equal(voter_query_own(of->voter, enc_slice(&query), &reply, NULL), ERRC_OK);
    assert_int_equal(meta_status_decode(enc_slice(&reply), NULL, &status), ERRC_OK);
    enc_free(&query);
    enc_free(&reply);
    return status.versions;
}

static void step_pause(bool is_paused)
{
    env_sim_executors_pause(env_sim_env(f.sim), step, is_paused);
}

static void begin(unsigned dirs, uint64_t checkpoint_log_bytes)
{
    const uint8_t level = (uint8_t)level_ours();
    const struct meta_command raise = { .type = META_CMD_SETTING_PUT,
                                        .setting_put = { slice_str(META_SETTING_LEVEL), slice_of(&level, 1) } };
    const struct meta_bucket record = { .name = slice_str("b"), .class_k = 4, .class_m = 2, .versioning = META_VERSIONING_ENABLED };
    vf_init(&f, strlen(step), dirs, dirs);
    f.checkpoint_log_bytes = checkpoint_log_bytes;
    f.kv.flush_one_in = 0;
    assert_int_equal(vf_open(&f, true), ERRC_OK);
    assert_int_equal(vf_command(&f, &raise, NULL), META_OK);
    assert_int_equal(vf_command(&f, &(struct meta_command){ .type = META_CMD_BUCKET_CREATE, .bucket_create.bucket = record }, &bucket),
                     META_OK);
    assert_int_equal(voter_pipeline_entry_count(f.voter), 0); /* lone commands bypass it */
    voter_pipeline_set_threshold(f.voter, 1);
    sent_count = answered_count = 0;
}

static void pile_up(void)
{
    step_pause(true);
    puts_send(ENTRIES, 100);
    assert_int_equal(answered_count, 0);
    assert_int_equal(version_count(&f), 0);
}

static void resume(void)
{
    step_pause(false);
    for (unsigned i = 0; i < sent_count; i++) {
        assert_int_equal(result_of(i).nonce, i + 1);
    }
}

static int end(void **state)
{
    (void)state;
    assert_int_equal(version_count(&f), sent_count);
    vf_restart(&f);
    assert_int_equal(version_count(&f), sent_count);
    for (unsigned i = 0; i < sent_count; i++) {
        rpc_call_release(&sent[i].call);
        enc_free(&sent[i].head);
    }
    vf_done(&f);
    return 0;
}

static void the_log_does_not_run_far_ahead(void **state)
{
    (void)state;
    begin(1, 0);
    pile_up();
    puts_send(200, 100);
    assert_in_range(vf_status(&f)->commit_index - vf_status(&f)->applied_index, ENTRIES, 64);
    resume();
    assert_true(voter_pipeline_entry_count(f.voter) >= ENTRIES);
}

/* The first clone lacks all of the entries in its store, and later ones have more and more. */
static void a_power_cut_after_any_task_loses_nothing(void **state)
{
    (void)state;
    begin(1, 0);
    pile_up();
    f.kv.flush_one_in = 1;
    step_pause(false);
    do {
        struct vf after;
        vf_init(&after, 1, 1, 1);
        vf_adopt(&after, env_sim_crash_clone(f.sim, env_sim_random(f.sim)));
        vf_restart(&after);
        assert_int_equal(version_count(&after), ENTRIES);
        vf_done(&after);
    } while (answered_count < ENTRIES && env_sim_step(f.sim));
}

static uint64_t racing_now_ns(struct env *env)
{
    static uint64_t ahead_ns;
    (void)env;
    ahead_ns += 4000000;
    return env_now_ns(env_sim_env(f.sim)) + ahead_ns;
}

/* A mock clock makes each command seem slow. */
static void a_run_that_pauses_keeps_its_place(void **state)
{
    (void)state;
    static struct env_vt racing;
    begin(1, 0);
    pile_up();
    puts_send(200, 100);
    racing = *f.fault.env.vt;
    racing.now_ns = racing_now_ns;
    f.fault.env.vt = &racing;
    resume();
    for (unsigned i = 1; i < sent_count; i++) {
        assert_int_equal(result_of(i).seq, result_of(0).seq + i);
    }
}

static void a_checkpoint_does_not_pass_the_store(void **state)
{
    (void)state;
    begin(1, 1500);
    pile_up();
    assert_in_range(vf_status(&f)->checkpoint_index, 1, vf_status(&f)->applied_index);
    resume();
    vf_close(&f);
    vf_dir_remove(&f, 0, "/metadata/store");
    vf_restart(&f);
}

static void a_failed_write_moves_the_store(void **state)
{
    (void)state;
    begin(3, 0);
    pile_up();
    f.kv.flush_one_in = f.kv.full_flushes = 1;
    resume();
    assert_true(vf_event(&f, "metadata_store_moved"));
}

static void a_failed_read_moves_the_store(void **state)
{
    (void)state;
    begin(3, 0);
    step_pause(true);
    puts_send(2, 100);
    f.kv.unreadable = vf_path(0);
    const struct meta_object_delete marker = { .bucket_id = bucket, .key = slice_str("other"), .nonce = sent_count + 1 };
    command_send(&(struct meta_command){ .type = META_CMD_OBJECT_DELETE, .object_delete = marker });
    puts_send(ENTRIES, 100);
    resume();
    assert_true(vf_event(&f, "metadata_store_moved"));
    f.kv.unreadable = NULL;
}

static void the_only_disk_is_full_for_a_while(void **state)
{
    (void)state;
    begin(1, 0);
    pile_up();
    f.kv.flush_one_in = f.kv.full_flushes = 1;
    step_pause(false);
    vf_run_ms(&f, 5000);
    for (unsigned i = 0; i < sent_count; i++) {
        assert_int_equal(sent[i].call.status, ERRC_TIMEOUT);
    }
    puts_send(1, 100);
    assert_int_equal(result_of(ENTRIES).nonce, ENTRIES + 1);
}

static void a_move_waits_for_the_pipeline(void **state)
{
    (void)state;
    begin(3, 0);
    pile_up();
    voter_mirror_failed(f.voter, vf_disk(0), "test");
    vf_run_ms(&f, 1000);
    assert_false(vf_event(&f, "metadata_store_moved"));
    resume();
    assert_true(vf_event(&f, "metadata_store_moved"));
}

static bool has_store_folder(unsigned dir)
{
    char *path = NULL;
    const unsigned count = vf_files(&f, dir, "", "store", &path, 1);
    mem_free(path);
    return count > 0;
}

/* A join empties its directory first. */
static void a_returning_disk_joins_after_the_store_has_left_it(void **state)
{
    (void)state;
    begin(3, 0);
    pile_up();
    voter_mirror_failed(f.voter, vf_disk(0), "test");
    vf_run_ms(&f, 1000);
    voter_mirror_replace(f.voter, vf_disk(0), vf_disk(0), vf_path(0));
    vf_run_ms(&f, 1000);
    assert_true(has_store_folder(0));
    resume();
    vf_run_ms(&f, 1000);
    assert_true(vf_event(&f, "metadata_store_moved"));
    assert_int_equal(vf_status(&f)->replicas_behind, 0);
}

static void a_start_in_place_waits_for_the_pipeline(void **state)
{
    (void)state;
    begin(1, 0);
    pile_up();
    voter_mirror_failed(f.voter, vf_disk(0), "test");
    vf_run_ms(&f, 5000);
    assert_true(vf_status(&f)->is_read_only);
    step_pause(false);
    vf_run_ms(&f, 5000);
    assert_false(vf_status(&f)->is_read_only);
}

static void on_closed(void *flag)
{
    atomic_store((atomic_bool *)flag, true);
}

static void a_shutdown_waits_for_the_pipeline(void **state)
{
    (void)state;
    atomic_bool is_closed = false;
    begin(1, 0);
    pile_up();
    voter_close(f.voter, on_closed, &is_closed);
    vf_run_ms(&f, 1000);
    assert_false(atomic_load(&is_closed));
    resume();
    env_sim_run_until(f.sim, &is_closed);
    f.voter = NULL;
    vf_restart(&f);
}

/* A copy is a short command that writes all the bytes of a small object. */
static void an_entry_may_outgrow_its_draft(void **state)
{
    (void)state;
    begin(1, 0);
    puts_send(1, INLINE_BYTES_MAX);
    struct meta_version_copy copy = { .source_bucket = bucket,
                                      .source_key = slice_str("key"),
                                      .source_seq = result_of(0).seq,
                                      .source_nonce = 1,
                                      .bucket_id = bucket,
                                      .key = slice_str("copy") };
    step_pause(true);
    while (sent_count < MACHINE_DRAFT_FULL_BYTES / INLINE_BYTES_MAX + 100) {
        copy.nonce = sent_count + 1;
        command_send(&(struct meta_command){ .type = META_CMD_VERSION_COPY, .version_copy = copy });
    }
    vf_run_ms(&f, 100);
    puts_send(ENTRIES, 100);
    resume();
    assert_int_equal(result_of(2).index, result_of(sent_count - ENTRIES - 1).index);
}

static unsigned level_at_answer;

static void on_answer_posted(struct executor *executor, struct task *task)
{
    (void)executor;
    level_at_answer = voter_level(f.voter);
    executor_post(f.home, task);
}

/* The mock executor stands for a caller whose thread runs as soon as the answer is posted. */
static void a_new_level_shows_before_its_answer(void **state)
{
    (void)state;
    const uint8_t level = (uint8_t)level_ours();
    vf_init(&f, 1, 1, 1);
    assert_int_equal(vf_open(&f, true), ERRC_OK);
    assert_true(voter_level(f.voter) < level);
    struct executor caller = { &(const struct executor_vt){ .post = on_answer_posted }, f.home->env };
    sent_count = 0;
    command_send(
        &(struct meta_command){ .type = META_CMD_SETTING_PUT, .setting_put = { slice_str(META_SETTING_LEVEL), slice_of(&level, 1) } });
    sent[0].call.reply_to = &caller;
    (void)result_of(0);
    sent[0].call.reply_to = f.home;
    assert_int_equal(level_at_answer, level);
    rpc_call_release(&sent[0].call);
    enc_free(&sent[0].head);
    vf_done(&f);
}

int main(void)
{
    static const char *const steps[] = { "meta-ahead", "meta-hash", "meta-write" };
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_log_does_not_run_far_ahead, end),
        cmocka_unit_test_teardown(a_power_cut_after_any_task_loses_nothing, end),
        cmocka_unit_test_teardown(a_run_that_pauses_keeps_its_place, end),
        cmocka_unit_test_teardown(a_checkpoint_does_not_pass_the_store, end),
        cmocka_unit_test_teardown(a_failed_write_moves_the_store, end),
        cmocka_unit_test_teardown(a_failed_read_moves_the_store, end),
        cmocka_unit_test_teardown(the_only_disk_is_full_for_a_while, end),
        cmocka_unit_test_teardown(a_move_waits_for_the_pipeline, end),
        cmocka_unit_test_teardown(a_returning_disk_joins_after_the_store_has_left_it, end),
        cmocka_unit_test_teardown(a_start_in_place_waits_for_the_pipeline, end),
        cmocka_unit_test_teardown(a_shutdown_waits_for_the_pipeline, end),
        cmocka_unit_test_teardown(an_entry_may_outgrow_its_draft, end),
        cmocka_unit_test(a_new_level_shows_before_its_answer),
    };
    int failures = 0;
    asserts_slow = true;
    for (unsigned i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        step = steps[i];
        failures += cmocka_run_group_tests_name(step, tests, NULL, NULL);
    }
    return failures;
}
