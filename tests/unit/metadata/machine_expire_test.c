/* What goes by a lifecycle rule: decided anew against what stands there, and only for the rules of now. */
#include "common/base/bytes.h"
#include "common/base/crc32c.h"
#include "metadata/machine/machine.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>

#define NOW 50000000ull

static struct meta_result rules_put(struct fixture *f, uint64_t bucket, bool remove)
{
    struct meta_command cmd = { .type = META_CMD_DOCUMENT_PUT };
    cmd.document_put = (struct meta_document_put){ bucket, { META_DOC_LIFECYCLE, SLICE_EMPTY, slice_str("rules") }, remove, SLICE_EMPTY };
    return fixture_apply(f, &cmd);
}

static struct meta_result job_put(struct fixture *f, enum meta_job_put_step step, struct meta_job job)
{
    const struct meta_command cmd = { .type = META_CMD_JOB_PUT, .job_put = { (uint8_t)step, job } };
    return fixture_apply(f, &cmd);
}

static struct meta_jobs_reply jobs(struct fixture *f)
{
    const struct meta_query query = { .type = META_QRY_JOBS, .from = META_JOB_LIFECYCLE };
    struct meta_jobs_reply reply;
    assert_int_equal(meta_jobs_reply_decode(fixture_query(f, &query), &f->arena, &reply), ERRC_OK);
    return reply;
}

/* A bucket with rules, and the generation of its job. */
static uint64_t bucket_with_rules(struct fixture *f, enum meta_versioning versioning, uint64_t *ret_generation)
{
    fixture_level(f, 4);
    uint64_t b = fixture_bucket(f, "bucket", versioning);
    assert_int_equal(rules_put(f, b, false).outcome, META_OK);
    struct meta_jobs_reply all = jobs(f);
    assert_int_equal(all.count, 1);
    assert_int_equal(all.jobs[0].id, b);
    *ret_generation = all.jobs[0].generation;
    return b;
}

static struct meta_result expire(struct fixture *f, struct meta_version_expire expire, struct meta_result version)
{
    struct meta_command cmd = { .type = META_CMD_VERSION_EXPIRE, .leader_ms = NOW, .version_expire = expire };
    cmd.version_expire.key = slice_str("k");
    cmd.version_expire.seq = version.seq;
    cmd.version_expire.version_nonce = version.nonce;
    cmd.version_expire.nonce = expire.what == META_EXPIRE_LAST ? expire.nonce : 99;
    cmd.version_expire.mtime_ms = ++f->clock_ms;
    return fixture_apply(f, &cmd);
}

static void only_rules_put_since_then_have_a_job(void **state)
{
    (void)state;
    struct fixture f;
    uint8_t text[] = { 'x' };
    fixture_open(&f);
    uint64_t old = fixture_bucket(&f, "old", META_VERSIONING_UNSET);
    assert_int_equal(rules_put(&f, old, false).outcome, META_OK); /* of level 1: they sleep */
    fixture_level(&f, 4);
    uint64_t b = fixture_bucket(&f, "bucket", META_VERSIONING_UNSET), none = fixture_bucket(&f, "none", META_VERSIONING_UNSET);
    assert_int_equal(jobs(&f).count, 0);
    assert_int_equal(rules_put(&f, b, false).outcome, META_OK);
    struct meta_job job = jobs(&f).jobs[0];
    job.value = slice_of(text, 1);
    assert_int_equal(job_put(&f, META_JOB_SAVE, job).outcome, META_OK);
    assert_int_equal(jobs(&f).jobs[0].value.len, 1);
    assert_int_equal(rules_put(&f, b, false).outcome, META_OK); /* anew */
    assert_int_equal(job_put(&f, META_JOB_SAVE, job).outcome, META_STALE);
    assert_int_equal(jobs(&f).jobs[0].value.len, 0);
    /* Woken by hand, and a generation comes once only, whoever began it. */
    job = (struct meta_job){ .kind = META_JOB_LIFECYCLE, .id = old };
    uint64_t woken = job_put(&f, META_JOB_BEGIN, job).value;
    assert_int_equal(jobs(&f).count, 2);
    assert_int_equal(rules_put(&f, old, false).outcome, META_OK);
    assert_int_not_equal(jobs(&f).jobs[0].generation, woken);
    job.id = none;
    assert_int_equal(job_put(&f, META_JOB_BEGIN, job).outcome, META_NO_KEY);
    job.id = 77;
    assert_int_equal(job_put(&f, META_JOB_BEGIN, job).outcome, META_NO_BUCKET);
    /* It ends with the rules, and with the bucket. */
    assert_int_equal(rules_put(&f, b, true).outcome, META_OK);
    const struct meta_command drop = { .type = META_CMD_BUCKET_DELETE, .bucket_delete.name = slice_str("old") };
    assert_int_equal(fixture_apply(&f, &drop).outcome, META_OK);
    assert_int_equal(jobs(&f).count, 0);
    fixture_close(&f);
}

static void a_current_version_goes_as_by_a_delete(void **state)
{
    (void)state;
    for (int versioning = META_VERSIONING_UNSET; versioning <= META_VERSIONING_SUSPENDED; versioning++) {
        struct fixture f;
        uint64_t generation;
        fixture_open(&f);
        uint64_t b = bucket_with_rules(&f, (enum meta_versioning)versioning, &generation);
        struct meta_version_expire wanted = { .bucket_id = b, .generation = generation, .what = META_EXPIRE_CURRENT };
        struct meta_result first = fixture_put(&f, b, "k", "x"), second = fixture_put(&f, b, "k", "yy");
        assert_int_equal(expire(&f, wanted, first).outcome, META_PRECONDITION); /* it was overwritten */
        assert_int_equal(fixture_head(&f, b, "k").outcome, META_OK);
        wanted.generation++;
        assert_int_equal(expire(&f, wanted, second).outcome, META_STALE);
        wanted.generation--;
        struct meta_result gone = expire(&f, wanted, second);
        assert_int_equal(gone.outcome, META_OK);
        assert_int_equal(gone.made_marker, versioning != META_VERSIONING_UNSET);
        assert_int_equal(fixture_head(&f, b, "k").outcome, META_NO_KEY);
        assert_int_equal(fixture_bucket_get(&f, b).bytes, versioning == META_VERSIONING_ENABLED ? 3 : 0);
        assert_int_equal(expire(&f, wanted, gone).outcome, META_PRECONDITION); /* a marker does not expire so */
        wanted.what = META_EXPIRE_MARKER;
        enum meta_outcome alone = versioning == META_VERSIONING_SUSPENDED ? META_OK : META_PRECONDITION;
        assert_int_equal(expire(&f, wanted, gone).outcome, alone);
        fixture_close(&f);
    }
}

static void an_older_version_goes_where_it_stood(void **state)
{
    (void)state;
    struct fixture f;
    uint64_t generation;
    struct meta_result versions[5];
    fixture_open(&f);
    uint64_t b = bucket_with_rules(&f, META_VERSIONING_ENABLED, &generation);
    for (size_t i = 0; i < 5; i++) {
        versions[i] = fixture_put(&f, b, "k", "x");
    }
    struct meta_version_expire wanted = { .bucket_id = b, .generation = generation, .what = META_EXPIRE_NONCURRENT };
    wanted.successor = versions[1].seq;
    wanted.newer = 4;
    assert_int_equal(expire(&f, wanted, versions[0]).outcome, META_PRECONDITION); /* three are newer, beside the current one */
    wanted.newer = 3;
    wanted.successor = versions[0].seq;
    assert_int_equal(expire(&f, wanted, versions[0]).outcome, META_PRECONDITION);
    wanted.successor = versions[1].seq;
    assert_int_equal(expire(&f, wanted, versions[0]).outcome, META_OK);
    assert_int_equal(expire(&f, wanted, versions[0]).outcome, META_PRECONDITION); /* a second time */
    wanted.newer = 0;
    wanted.successor = 1000;
    assert_int_equal(expire(&f, wanted, versions[4]).outcome, META_PRECONDITION); /* the current one */
    /* What took its place is gone: it was replaced later than whoever read it thought. */
    assert_int_equal(fixture_delete_version(&f, b, "k", (struct meta_version_ref){ .seq = versions[2].seq, .nonce = versions[2].nonce }).outcome,
                     META_OK);
    wanted.successor = versions[2].seq;
    assert_int_equal(expire(&f, wanted, versions[1]).outcome, META_PRECONDITION);
    wanted.successor = versions[4].seq;
    assert_int_equal(expire(&f, wanted, versions[3]).outcome, META_OK);
    assert_int_equal(fixture_bucket_get(&f, b).bytes, 2);
    fixture_close(&f);
}

static void a_lock_wins(void **state)
{
    (void)state;
    struct fixture f;
    uint64_t generation;
    fixture_open(&f);
    uint64_t b = bucket_with_rules(&f, META_VERSIONING_ENABLED, &generation);
    const struct meta_command lock = { .type = META_CMD_BUCKET_LOCK, .bucket_lock = { b, { .enabled = true } } };
    assert_int_equal(fixture_apply(&f, &lock).outcome, META_OK);
    const struct meta_attributes locks[] = {
        { .hold = META_HOLD_ON },
        { .lock_mode = META_LOCK_GOVERNANCE, .retain_until_ms = NOW + 1 },
        { .lock_mode = META_LOCK_COMPLIANCE, .event_hold = META_HOLD_ON, .event_days = 1 },
    };
    for (size_t i = 0; i < sizeof(locks) / sizeof(locks[0]); i++) {
        struct meta_command put = fixture_put_inline(&f, b, slice_str("k"), slice_str("x"));
        put.object_put.attributes = locks[i];
        struct meta_result held = fixture_apply(&f, &put), above = fixture_put(&f, b, "k", "y");
        struct meta_version_expire wanted = { .bucket_id = b, .generation = generation, .what = META_EXPIRE_NONCURRENT,
                                              .successor = above.seq };
        assert_int_equal(expire(&f, wanted, held).outcome, META_LOCKED);
    }
    assert_int_equal(fixture_bucket_get(&f, b).bytes, 6);
    fixture_close(&f);
}

static void a_tag_that_was_changed_spares(void **state)
{
    (void)state;
    struct fixture f;
    uint64_t generation;
    fixture_open(&f);
    uint64_t b = bucket_with_rules(&f, META_VERSIONING_UNSET, &generation);
    struct meta_command put = fixture_put_inline(&f, b, slice_str("k"), slice_str("x"));
    put.object_put.attributes.tags = slice_str("old");
    struct meta_result version = fixture_apply(&f, &put);
    struct meta_version_expire wanted = { .bucket_id = b, .generation = generation, .what = META_EXPIRE_CURRENT, .tags = slice_str("old") };
    for (size_t i = 0; i < 2; i++) {
        const struct meta_attributes changed = { .tags = i == 0 ? slice_str("new") : SLICE_EMPTY };
        assert_int_equal(fixture_set(&f, b, "k", NULL, META_SET_TAGS, changed).outcome, META_OK);
        assert_int_equal(expire(&f, wanted, version).outcome, META_PRECONDITION);
    }
    assert_int_equal(fixture_set(&f, b, "k", NULL, META_SET_TAGS, put.object_put.attributes).outcome, META_OK);
    assert_int_equal(expire(&f, wanted, version).outcome, META_OK);
    fixture_close(&f);
}

static void a_purge_depends_on_the_current_version(void **state)
{
    (void)state;
    struct fixture f;
    uint64_t generation;
    fixture_open(&f);
    const uint64_t b = bucket_with_rules(&f, META_VERSIONING_ENABLED, &generation);
    const struct meta_result first = fixture_put(&f, b, "k", "x"), second = fixture_put(&f, b, "k", "y");
    struct meta_version_expire wanted = { .bucket_id = b, .generation = generation, .what = META_EXPIRE_LAST };
    assert_int_equal(expire(&f, wanted, second).outcome, META_PRECONDITION); /* it is not alone */
    wanted.successor = fixture_put(&f, b, "k", "z").seq;
    wanted.nonce = UINT64_C(1) + crc32c("old", 3);
    assert_int_equal(expire(&f, wanted, first).outcome, META_PRECONDITION); /* the tag is gone */
    assert_int_equal(fixture_set(&f, b, "k", NULL, META_SET_TAGS, (struct meta_attributes){ .tags = slice_str("old") }).outcome, META_OK);
    assert_int_equal(expire(&f, wanted, first).outcome, META_OK);
    wanted.nonce = 0;
    (void)fixture_put(&f, b, "k", "new");
    assert_int_equal(expire(&f, wanted, second).outcome, META_PRECONDITION);
    fixture_close(&f);
}

static void an_upload_ends_by_the_rules_of_now(void **state)
{
    (void)state;
    struct fixture f;
    uint64_t generation;
    fixture_open(&f);
    uint64_t b = bucket_with_rules(&f, META_VERSIONING_UNSET, &generation);
    const struct meta_command begin = { .type = META_CMD_UPLOAD_CREATE, .upload_create = { .bucket_id = b, .key = slice_str("k") } };
    struct meta_result upload = fixture_apply(&f, &begin);
    assert_int_equal(upload.outcome, META_OK);
    struct meta_version_expire wanted = { .bucket_id = b, .generation = generation - 1, .what = META_EXPIRE_UPLOAD };
    memcpy(wanted.upload_id, upload.upload_id, sizeof(wanted.upload_id));
    assert_int_equal(expire(&f, wanted, upload).outcome, META_STALE);
    assert_int_equal(fixture_status(&f).uploads, 1);
    wanted.generation = generation;
    assert_int_equal(expire(&f, wanted, upload).outcome, META_OK);
    assert_int_equal(fixture_status(&f).uploads, 0);
    assert_int_equal(expire(&f, wanted, upload).outcome, META_NO_UPLOAD);
    fixture_close(&f);
}

/* Whoever has changed or removed his rules since the backup has not woken those of then. */
static void rules_of_a_backup_sleep(void **state)
{
    (void)state;
    struct fixture f;
    uint64_t generation;
    struct error e = ERROR_INIT;
    fixture_open(&f);
    (void)bucket_with_rules(&f, META_VERSIONING_UNSET, &generation);
    f.index++;
    assert_int_equal(machine_rebuilt(f.machine, f.index, 0, &e), ERRC_OK);
    assert_int_equal(jobs(&f).count, 0);
    fixture_close(&f);
}

/* A retention until NOW + a year, and a leader whose clock says that this is over. */
static void a_wrong_clock_ends_no_retention(void **state)
{
    (void)state;
    struct fixture f;
    uint64_t generation;
    uint8_t day[8];
    const uint64_t year_ms = UINT64_C(365) * 86400000;
    fixture_open(&f);
    uint64_t b = bucket_with_rules(&f, META_VERSIONING_ENABLED, &generation);
    const struct meta_command lock = { .type = META_CMD_BUCKET_LOCK, .bucket_lock = { b, { .enabled = true } } };
    assert_int_equal(fixture_apply(&f, &lock).outcome, META_OK);
    struct meta_command put = fixture_put_inline(&f, b, slice_str("k"), slice_str("x"));
    put.object_put.attributes = (struct meta_attributes){ .lock_mode = META_LOCK_COMPLIANCE, .retain_until_ms = NOW + year_ms };
    struct meta_result version = fixture_apply(&f, &put);
    const struct meta_command drop = { .type = META_CMD_OBJECT_DELETE, .leader_ms = NOW + 2 * year_ms, .object_delete = {
        .bucket_id = b, .key = slice_str("k"), .has_version = true, .version = { .seq = version.seq, .nonce = version.nonce },
        .lock_time = true } };
    const struct meta_command clock = { .type = META_CMD_SETTING_PUT,
                                        .setting_put = { slice_str(META_SETTING_RULE_CLOCK), slice_of(day, sizeof(day)) } };
    store_le64(day, NOW);
    assert_int_equal(fixture_apply(&f, &clock).outcome, META_OK);
    assert_int_equal(fixture_apply(&f, &drop).outcome, META_LOCKED);
    fixture_reopen(&f);
    assert_int_equal(fixture_apply(&f, &drop).outcome, META_LOCKED);
    store_le64(day, NOW + year_ms - 2 * META_LOCK_MARGIN_MS);
    assert_int_equal(fixture_apply(&f, &clock).outcome, META_OK);
    assert_int_equal(fixture_apply(&f, &drop).outcome, META_LOCKED);
    store_le64(day, NOW + 2 * year_ms); /* somebody has said that the clock is right */
    assert_int_equal(fixture_apply(&f, &clock).outcome, META_OK);
    assert_int_equal(fixture_apply(&f, &drop).outcome, META_OK);
    fixture_close(&f);
}

/* The rule clock was saved at NOW, and the store has been idle since. */
static void retention_ends_on_time_beside_a_resting_clock(void **state)
{
    (void)state;
    static const struct {
        uint8_t level;
        uint64_t lead_hours, passed_hours;
        uint8_t outcome;
    } cases[] = {
        { META_CLOCK_RESTS_LEVEL, 0, 24, META_OK },         { META_CLOCK_RESTS_LEVEL, 0, 26, META_LOCKED },
        { META_CLOCK_RESTS_LEVEL, 20, 4, META_OK },         { META_CLOCK_RESTS_LEVEL, 20, 6, META_LOCKED },
        { META_CLOCK_RESTS_LEVEL - 1, 0, 24, META_LOCKED },
    };
    const uint64_t hour_ms = 3600000;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        uint64_t generation = 0;
        uint8_t value[16];
        fixture_open(&f);
        const uint64_t b = bucket_with_rules(&f, META_VERSIONING_ENABLED, &generation);
        fixture_level(&f, cases[i].level);
        const struct meta_command lock = { .type = META_CMD_BUCKET_LOCK, .bucket_lock = { b, { .enabled = true } } };
        assert_int_equal(fixture_apply(&f, &lock).outcome, META_OK);
        struct meta_command put = fixture_put_inline(&f, b, slice_str("k"), slice_str("x"));
        put.object_put.attributes = (struct meta_attributes){ .lock_mode = META_LOCK_COMPLIANCE, .retain_until_ms = NOW + 3 * hour_ms };
        const struct meta_result version = fixture_apply(&f, &put);
        store_le64(value, NOW);
        store_le64(value + 8, cases[i].lead_hours * hour_ms);
        const struct meta_command clock = { .type = META_CMD_SETTING_PUT,
                                            .setting_put = { slice_str(META_SETTING_RULE_CLOCK), slice_of(value, sizeof(value)) } };
        assert_int_equal(fixture_apply(&f, &clock).outcome, META_OK);
        fixture_reopen(&f);
        const struct meta_command drop = { .type = META_CMD_OBJECT_DELETE,
                                           .leader_ms = NOW + cases[i].passed_hours * hour_ms,
                                           .object_delete = { .bucket_id = b,
                                                              .key = slice_str("k"),
                                                              .has_version = true,
                                                              .version = { .seq = version.seq, .nonce = version.nonce },
                                                              .lock_time = true } };
        assert_int_equal(fixture_apply(&f, &drop).outcome, cases[i].outcome);
        fixture_close(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_rules_put_since_then_have_a_job), cmocka_unit_test(a_current_version_goes_as_by_a_delete),
        cmocka_unit_test(an_older_version_goes_where_it_stood), cmocka_unit_test(a_lock_wins),
        cmocka_unit_test(a_tag_that_was_changed_spares),        cmocka_unit_test(a_purge_depends_on_the_current_version),
        cmocka_unit_test(an_upload_ends_by_the_rules_of_now),   cmocka_unit_test(rules_of_a_backup_sleep),
        cmocka_unit_test(a_wrong_clock_ends_no_retention),      cmocka_unit_test(retention_ends_on_time_beside_a_resting_clock),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
