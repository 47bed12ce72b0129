/* Rows of jobs: changed all or not at all, and a fence for the command that goes with them. */
#include "common/messages/lifecycle_pause.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

static struct meta_result step(struct fixture *f, uint32_t count, const struct meta_job_change *changes, const struct meta_command *with)
{
    struct enc encoded = ENC_INIT;
    if (with != NULL) {
        meta_command_encode(&encoded, with);
    }
    const struct meta_command cmd = { .type = META_CMD_JOB_STEP, .job_step = { count, changes, 0, enc_slice(&encoded) } };
    struct meta_result result = fixture_apply(f, &cmd);
    enc_free(&encoded);
    return result;
}

static struct meta_job_change change(enum meta_job_action action, uint64_t id, uint64_t generation, const char *value)
{
    return (struct meta_job_change){ (uint8_t)action, { META_JOB_RANGE, id, generation, slice_str(value) }, 0 };
}

static struct meta_result one(struct fixture *f, enum meta_job_action action, uint64_t id, uint64_t generation, const char *value)
{
    const struct meta_job_change only = change(action, id, generation, value);
    return step(f, 1, &only, NULL);
}

static struct meta_jobs_reply rows(struct fixture *f, enum meta_job_kind kind)
{
    const struct meta_query query = { .type = META_QRY_JOBS, .from = kind };
    struct meta_jobs_reply reply;
    assert_int_equal(meta_jobs_reply_decode(fixture_query(f, &query), &f->arena, &reply), ERRC_OK);
    return reply;
}

static void who_has_lost_a_row_changes_nothing(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    fixture_level(&f, 5);
    uint64_t b = fixture_bucket(&f, "bucket", META_VERSIONING_UNSET);
    uint64_t first = one(&f, META_ROW_PUT, 7, 0, "begun").value;
    assert_int_equal(one(&f, META_ROW_PUT, 7, 0, "again").outcome, META_FENCED);
    assert_int_equal(one(&f, META_ROW_SAVE, 7, first, "saved").outcome, META_OK);
    uint64_t second = one(&f, META_ROW_PUT, 7, first, "taken").value;
    assert_true(second > first);
    assert_int_equal(one(&f, META_ROW_SAVE, 7, first, "late").outcome, META_FENCED);
    assert_true(slice_equal_str(rows(&f, META_JOB_RANGE).jobs[0].value, "taken"));

    const struct meta_command put = fixture_put_inline(&f, b, slice_str("k"), slice_str("bytes"));
    const struct meta_job_change lost = change(META_ROW_CHECK, 7, first, ""), held = change(META_ROW_CHECK, 7, second, "");
    assert_int_equal(step(&f, 1, &lost, &put).outcome, META_FENCED);
    assert_int_equal(fixture_head(&f, b, "k").outcome, META_NO_KEY);
    assert_int_equal(step(&f, 1, &held, &put).seq, 1);
    assert_int_equal(fixture_head(&f, b, "k").outcome, META_OK);

    assert_int_equal(one(&f, META_ROW_REMOVE, 7, second, "").outcome, META_OK);
    assert_true(one(&f, META_ROW_PUT, 7, 0, "another").value > second);
    fixture_close(&f);
}

static void a_step_is_done_whole_or_not_at_all(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    fixture_level(&f, 5);
    const struct meta_job_change two[] = { change(META_ROW_PUT, 1, 0, "a"), change(META_ROW_CHECK, 2, 9, "") };
    struct meta_result result = step(&f, 2, two, NULL);
    assert_int_equal(result.outcome, META_FENCED);
    assert_int_equal(result.detail, 1);
    const struct meta_command nowhere = fixture_put_inline(&f, 99, slice_str("k"), slice_str("bytes"));
    assert_int_equal(step(&f, 1, two, &nowhere).outcome, META_NO_BUCKET);
    assert_int_equal(rows(&f, META_JOB_RANGE).count, 0);

    for (uint64_t id = 1; id <= 5; id++) {
        assert_int_equal(one(&f, META_ROW_PUT, id, 0, "x").outcome, META_OK);
    }
    struct meta_job_change clear = change(META_ROW_CLEAR, 2, 0, "");
    clear.until = 5;
    assert_int_equal(step(&f, 1, &clear, NULL).outcome, META_OK);
    struct meta_jobs_reply left = rows(&f, META_JOB_RANGE);
    assert_int_equal(left.count, 2);
    assert_int_equal(left.jobs[1].id, 5);
    fixture_close(&f);
}

static void what_no_job_does_is_refused_and_stops_nobody(void **state)
{
    (void)state;
    struct fixture f;
    const uint8_t level = 200;
    fixture_open(&f);
    fixture_level(&f, 5);
    const struct meta_command raise = { .type = META_CMD_SETTING_PUT, .setting_put = { slice_str("level"), slice_of(&level, 1) } };
    const struct meta_command nested = { .type = META_CMD_JOB_STEP };
    const struct meta_command noise = { .type = META_CMD_JOB_STEP, .job_step.command = slice_str("no command") };
    const struct meta_job_change rules = { META_ROW_PUT, { META_JOB_LIFECYCLE, 1, 0, SLICE_EMPTY }, 0 };
    assert_int_equal(step(&f, 0, NULL, &raise).outcome, META_INVALID);
    assert_int_equal(step(&f, 0, NULL, &nested).outcome, META_INVALID);
    assert_int_equal(fixture_apply(&f, &noise).outcome, META_INVALID);
    assert_int_equal(step(&f, 1, &rules, NULL).outcome, META_INVALID);
    assert_int_equal(one(&f, META_ROW_SAVE, 1, 0, "of no row").outcome, META_INVALID);
    fixture_close(&f);
}

static void only_a_job_expires_without_rules(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    fixture_level(&f, 5);
    uint64_t b = fixture_bucket(&f, "bucket", META_VERSIONING_UNSET);
    struct meta_result put = fixture_put(&f, b, "k", "bytes");
    const struct meta_command expire = {
        .type = META_CMD_VERSION_EXPIRE,
        .version_expire = { .bucket_id = b, .key = slice_str("k"), .seq = put.seq, .version_nonce = put.nonce },
    };
    assert_int_equal(fixture_apply(&f, &expire).outcome, META_STALE);
    assert_int_equal(step(&f, 0, NULL, &expire).outcome, META_OK);
    assert_int_equal(fixture_head(&f, b, "k").outcome, META_NO_KEY);
    fixture_close(&f);
}

static void transitions_of_level_4_sleep_until_they_are_begun(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    fixture_level(&f, 4);
    uint64_t b = fixture_bucket(&f, "bucket", META_VERSIONING_UNSET);
    const struct meta_command rules = {
        .type = META_CMD_DOCUMENT_PUT, .document_put = { b, { META_DOC_LIFECYCLE, SLICE_EMPTY, slice_str("rules") }, false, SLICE_EMPTY }
    };
    const struct meta_command begin = { .type = META_CMD_JOB_PUT,
                                        .job_put = { META_JOB_BEGIN, { META_JOB_LIFECYCLE, b, 0, SLICE_EMPTY } } };
    assert_int_equal(fixture_apply(&f, &rules).outcome, META_OK);
    fixture_level(&f, 5);
    struct meta_job before = rows(&f, META_JOB_LIFECYCLE).jobs[0];
    assert_int_equal(before.value.len, 0);
    uint64_t generation = fixture_apply(&f, &begin).value;
    assert_true(generation > before.generation);
    assert_int_equal(rows(&f, META_JOB_LIFECYCLE).jobs[0].value.data[0], META_RULES_MOVE);
    assert_int_equal(fixture_apply(&f, &begin).value, generation);
    fixture_close(&f);
}

static void owner_record_put(struct fixture *f, struct lifecycle_pause_term term)
{
    const struct meta_command cmd = { .type = META_CMD_IDENTITY_SET,
                                      .identity_set = { .step = META_IDENTITY_PUT,
                                                        .name = slice_str("user/owner"),
                                                        .record = slice_str("box"),
                                                        .term_count = 1,
                                                        .terms = slice_of(term.bytes, sizeof(term.bytes)) } };
    assert_int_equal(fixture_apply(f, &cmd).outcome, META_OK);
}

static void a_pass_that_began_before_a_pause_deletes_nothing(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    fixture_level(&f, LIFECYCLE_PAUSE_LEVEL);
    const uint64_t b = fixture_bucket(&f, "bucket", META_VERSIONING_UNSET);
    const struct meta_result put = fixture_put(&f, b, "k", "bytes");
    const struct meta_command rules = {
        .type = META_CMD_DOCUMENT_PUT, .document_put = { b, { META_DOC_LIFECYCLE, SLICE_EMPTY, slice_str("rules") }, false, SLICE_EMPTY }
    };
    assert_int_equal(fixture_apply(&f, &rules).outcome, META_OK);
    const uint64_t generation = rows(&f, META_JOB_LIFECYCLE).jobs[0].generation;
    const struct meta_job_change fence = { META_ROW_CHECK, { META_JOB_LIFECYCLE, b, generation, SLICE_EMPTY }, 0 };
    const struct meta_command expire = {
        .type = META_CMD_VERSION_EXPIRE,
        .version_expire = { .bucket_id = b, .generation = generation, .key = slice_str("k"), .seq = put.seq, .version_nonce = put.nonce },
    };
    owner_record_put(&f, lifecycle_pause_term_of(fixture_head(&f, b, "k").bucket.owner));
    assert_int_equal(step(&f, 1, &fence, &expire).outcome, META_FENCED);
    assert_int_equal(fixture_head(&f, b, "k").outcome, META_OK);
    assert_int_equal(step(&f, 1, &fence, NULL).outcome, META_OK); /* so the pass can close */

    owner_record_put(&f, (struct lifecycle_pause_term){ { 1 } });
    assert_int_equal(step(&f, 1, &fence, &expire).outcome, META_OK);
    assert_int_equal(fixture_head(&f, b, "k").outcome, META_NO_KEY);
    fixture_close(&f);
}

static void inventory_put(struct fixture *f, uint64_t bucket, const char *name, bool remove)
{
    const struct meta_command cmd = { .type = META_CMD_DOCUMENT_PUT,
                                      .document_put = {
                                          bucket, { META_DOC_INVENTORY, slice_str(name), slice_str("text") }, remove, SLICE_EMPTY } };
    assert_int_equal(fixture_apply(f, &cmd).outcome, META_OK);
}

/* "place=name ..." of one bucket. */
static void assert_schedules(struct fixture *f, uint64_t bucket, const char *wanted)
{
    char text[200] = "";
    struct meta_jobs_reply reply = rows(f, META_JOB_SCHEDULE);
    for (const struct meta_job *row = reply.jobs; row < reply.jobs + reply.count; row++) {
        if (row->id / META_SCHEDULE_PLACES == bucket) {
            (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%u=%.*s ", (unsigned)(row->id % META_SCHEDULE_PLACES),
                           (int)row->value.len - 1, (const char *)row->value.data + 1);
        }
    }
    assert_string_equal(text, wanted);
}

static void each_inventory_that_is_put_at_level_5_has_a_row(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    fixture_level(&f, 4);
    uint64_t b = fixture_bucket(&f, "bucket", META_VERSIONING_UNSET), other = fixture_bucket(&f, "other", META_VERSIONING_UNSET);
    inventory_put(&f, b, "old", false);
    fixture_level(&f, 5);
    inventory_put(&f, b, "x", false);
    inventory_put(&f, b, "y", false);
    inventory_put(&f, b, "z", false);
    inventory_put(&f, other, "y", false);
    inventory_put(&f, b, "y", true);
    inventory_put(&f, b, "old", true);
    assert_schedules(&f, b, "0=x 2=z ");

    struct meta_job_change saved = { META_ROW_SAVE, rows(&f, META_JOB_SCHEDULE).jobs[1], 0 };
    saved.job.value = slice_str("\1z and how far it is");
    assert_int_equal(step(&f, 1, &saved, NULL).outcome, META_OK);
    inventory_put(&f, b, "z", false);
    assert_int_equal(step(&f, 1, &saved, NULL).outcome, META_FENCED);
    inventory_put(&f, b, "w", false);
    assert_schedules(&f, b, "0=x 1=w 2=z ");

    const struct meta_job_change last = { META_ROW_PUT, { META_JOB_SCHEDULE, meta_schedule_id(b + 1, 0) - 1, 0, slice_str("\1p") }, 0 };
    const struct meta_command end = { .type = META_CMD_BUCKET_DELETE, .bucket_delete = { slice_str("bucket"), b } };
    assert_int_equal(step(&f, 1, &last, NULL).outcome, META_OK);
    assert_int_equal(fixture_apply(&f, &end).outcome, META_OK);
    assert_schedules(&f, b, "");
    assert_schedules(&f, other, "0=y ");
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_has_lost_a_row_changes_nothing),
        cmocka_unit_test(a_step_is_done_whole_or_not_at_all),
        cmocka_unit_test(what_no_job_does_is_refused_and_stops_nobody),
        cmocka_unit_test(only_a_job_expires_without_rules),
        cmocka_unit_test(transitions_of_level_4_sleep_until_they_are_begun),
        cmocka_unit_test(a_pass_that_began_before_a_pause_deletes_nothing),
        cmocka_unit_test(each_inventory_that_is_put_at_level_5_has_a_row),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
