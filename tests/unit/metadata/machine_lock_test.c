/* Object lock (S3-SURFACE 4.10): buckets, default retention, and what a lock stands against on every path. */
#include "metadata/machine/key.h"
#include "metadata/machine/record.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#define DAY_MS 86400000ull
#define NOW 50000000ull /* the leader's clock in these tests */

/* Milliseconds from NOW on; with no mode there is no time. */
static uint64_t until(uint8_t mode, int from_now)
{
    return mode == META_LOCK_NONE ? 0 : (uint64_t)((int64_t)NOW + from_now);
}

enum { NONE = META_LOCK_NONE, GOV = META_LOCK_GOVERNANCE, COMP = META_LOCK_COMPLIANCE };

static struct meta_result lock_put(struct fixture *f, uint64_t bucket, struct meta_bucket_lock lock)
{
    const struct meta_command cmd = { .type = META_CMD_BUCKET_LOCK, .bucket_lock = { bucket, lock } };
    return fixture_apply(f, &cmd);
}

static struct meta_result versioning_put(struct fixture *f, const char *bucket, enum meta_versioning versioning)
{
    const struct meta_command cmd = { .type = META_CMD_BUCKET_VERSIONING,
                                      .bucket_versioning = { .name = slice_str(bucket), .versioning = (uint8_t)versioning } };
    return fixture_apply(f, &cmd);
}

static uint64_t locked_bucket(struct fixture *f, struct meta_bucket_lock lock)
{
    uint64_t b = fixture_bucket(f, "bucket", META_VERSIONING_ENABLED);
    lock.enabled = true;
    assert_int_equal(lock_put(f, b, lock).outcome, META_OK);
    return b;
}

static struct meta_result put_locked(struct fixture *f, uint64_t bucket, struct meta_attributes attributes)
{
    struct meta_command cmd = fixture_put_inline(f, bucket, slice_str("k"), slice_str("x"));
    cmd.object_put.attributes = attributes;
    return fixture_apply(f, &cmd);
}

static struct meta_version_ref ref_of(struct meta_result result)
{
    return (struct meta_version_ref){ .seq = result.seq, .nonce = result.nonce };
}

/* leader_ms 0: as a program of level 1 says it. */
static struct meta_result delete_at(struct fixture *f, uint64_t bucket, const struct meta_version_ref *ref, uint64_t leader_ms, bool bypass)
{
    struct meta_command cmd = { .type = META_CMD_OBJECT_DELETE, .leader_ms = leader_ms };
    cmd.object_delete = (struct meta_object_delete){ .bucket_id = bucket, .key = slice_str("k"), .has_version = ref != NULL, .nonce = 77,
                                                     .mtime_ms = ++f->clock_ms, .bypass = bypass, .lock_time = leader_ms != 0 };
    if (ref != NULL) {
        cmd.object_delete.version = *ref;
    }
    return fixture_apply(f, &cmd);
}

static struct meta_attributes attributes_of(struct fixture *f, uint64_t bucket, struct meta_version_ref ref)
{
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = bucket, .key = slice_str("k"), .has_version = true,
                                      .version = ref };
    struct meta_object_reply reply = fixture_get(f, &query);
    assert_int_equal(reply.outcome, META_OK);
    return reply.attributes;
}

static void a_bucket_lock_is_for_ever(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    uint64_t b = fixture_bucket(&f, "bucket", META_VERSIONING_UNSET);
    const struct meta_bucket_lock enabled = { .enabled = true };
    assert_int_equal(lock_put(&f, b, enabled).outcome, META_BUCKET_STATE);
    versioning_put(&f, "bucket", META_VERSIONING_ENABLED);
    versioning_put(&f, "bucket", META_VERSIONING_SUSPENDED);
    assert_int_equal(lock_put(&f, b, enabled).outcome, META_BUCKET_STATE);
    versioning_put(&f, "bucket", META_VERSIONING_ENABLED);
    uint64_t revision = fixture_bucket_get(&f, b).revision;
    assert_int_equal(lock_put(&f, b, enabled).outcome, META_OK);
    assert_true(fixture_bucket_get(&f, b).lock.enabled);
    assert_int_equal(fixture_bucket_get(&f, b).revision, revision + 1);
    assert_int_equal(versioning_put(&f, "bucket", META_VERSIONING_SUSPENDED).outcome, META_BUCKET_STATE);
    assert_int_equal(versioning_put(&f, "bucket", META_VERSIONING_ENABLED).outcome, META_OK);
    assert_int_equal(lock_put(&f, b, (struct meta_bucket_lock){ .enabled = false }).outcome, META_INVALID);
    assert_int_equal(lock_put(&f, 99, enabled).outcome, META_NO_BUCKET);
    fixture_reopen(&f);
    assert_true(fixture_bucket_get(&f, b).lock.enabled);
    fixture_close(&f);
}

static void defaults_are_checked(void **state)
{
    (void)state;
    static const struct { uint8_t mode; uint32_t days, years, event_days, event_years; uint8_t outcome; } cases[] = {
        { GOV, 1, 0, 0, 0, META_OK },         { COMP, 0, 1, 0, 0, META_OK },        { GOV, 36500, 0, 0, 0, META_OK },
        { GOV, 0, 100, 0, 0, META_OK },       { NONE, 0, 0, 0, 0, META_OK },        { GOV, 0, 0, 0, 0, META_INVALID },
        { GOV, 1, 1, 0, 0, META_INVALID },    { NONE, 1, 0, 0, 0, META_INVALID },   { GOV, 36501, 0, 0, 0, META_INVALID },
        { GOV, 0, 101, 0, 0, META_INVALID },  { GOV, 0, 0, 30, 0, META_OK },        { COMP, 5, 0, 0, 100, META_OK },
        { NONE, 0, 0, 30, 0, META_INVALID },  { GOV, 0, 0, 1, 1, META_INVALID },    { GOV, 5, 0, 36501, 0, META_INVALID },
        { GOV, 5, 0, 0, 101, META_INVALID },
    };
    struct fixture f;
    fixture_open(&f);
    uint64_t b = fixture_bucket(&f, "bucket", META_VERSIONING_ENABLED);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct meta_bucket_lock lock = { true, cases[i].mode, cases[i].days, cases[i].years, cases[i].event_days,
                                               cases[i].event_years };
        if (lock_put(&f, b, lock).outcome != cases[i].outcome) {
            fail_msg("case %zu", i);
        }
    }
    fixture_close(&f);
}

static void a_bucket_may_begin_with_a_lock(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    struct meta_command create = { .type = META_CMD_BUCKET_CREATE, .bucket_create = {
        .bucket = { .name = slice_str("bucket"), .class_k = 4, .class_m = 2, .lock = { .enabled = true, .mode = COMP, .days = 2 } } } };
    struct meta_result made = fixture_apply(&f, &create);
    assert_int_equal(made.outcome, META_OK);
    assert_int_equal(made.bucket.versioning, META_VERSIONING_ENABLED);
    struct meta_bucket bucket = fixture_bucket_get(&f, made.value);
    assert_true(bucket.lock.enabled);
    assert_int_equal(bucket.lock.days, 2);
    assert_int_equal(bucket.versioning, META_VERSIONING_ENABLED);
    fixture_close(&f);
}

static void new_versions_get_the_default_and_keep_it(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    uint64_t b = fixture_bucket(&f, "bucket", META_VERSIONING_ENABLED);
    struct meta_result before = put_locked(&f, b, (struct meta_attributes){ .lock_mode = NONE });
    assert_int_equal(lock_put(&f, b, (struct meta_bucket_lock){ .enabled = true, .mode = GOV, .days = 3 }).outcome, META_OK);
    struct meta_result days = put_locked(&f, b, (struct meta_attributes){ .lock_mode = NONE });
    assert_int_equal(lock_put(&f, b, (struct meta_bucket_lock){ .enabled = true, .mode = COMP, .years = 2 }).outcome, META_OK);
    struct meta_result years = put_locked(&f, b, (struct meta_attributes){ .tags = slice_str("t") });
    struct meta_result own = put_locked(&f, b, (struct meta_attributes){ .lock_mode = GOV, .retain_until_ms = NOW });
    struct meta_result marker = delete_at(&f, b, NULL, 0, false);
    assert_int_equal(lock_put(&f, b, (struct meta_bucket_lock){ .enabled = true }).outcome, META_OK);

    assert_int_equal(attributes_of(&f, b, ref_of(before)).lock_mode, NONE);
    struct meta_attributes got = attributes_of(&f, b, ref_of(days));
    assert_int_equal(got.lock_mode, GOV);
    assert_int_equal(got.retain_until_ms, days.mtime_ms + 3 * DAY_MS);
    got = attributes_of(&f, b, ref_of(years));
    assert_int_equal(got.lock_mode, COMP);
    assert_int_equal(got.retain_until_ms, years.mtime_ms + 2 * 365 * DAY_MS);
    assert_int_equal(got.tags.len, 1);
    got = attributes_of(&f, b, ref_of(own));
    assert_int_equal(got.lock_mode, GOV);
    assert_int_equal(got.retain_until_ms, NOW);
    assert_true(marker.made_marker);
    struct meta_version_ref marker_ref = ref_of(marker);
    assert_int_equal(delete_at(&f, b, &marker_ref, 0, false).outcome, META_OK); /* delete markers get none */
    fixture_close(&f);
}

/* The version's mtime is never below that of the one before it: the default counts from what is shown. */
static void the_default_counts_from_last_modified(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    uint64_t b = locked_bucket(&f, (struct meta_bucket_lock){ .mode = GOV, .days = 1 });
    struct meta_result first = put_locked(&f, b, (struct meta_attributes){ .lock_mode = NONE });
    struct meta_command behind = fixture_put_inline(&f, b, slice_str("k"), slice_str("y"));
    behind.object_put.row.mtime_ms = first.mtime_ms - 5000;
    struct meta_result second = fixture_apply(&f, &behind);
    assert_int_equal(second.mtime_ms, first.mtime_ms);
    assert_int_equal(attributes_of(&f, b, ref_of(second)).retain_until_ms, first.mtime_ms + DAY_MS);
    fixture_close(&f);
}

static void locks_need_a_bucket_with_one(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    uint64_t b = fixture_bucket(&f, "bucket", META_VERSIONING_ENABLED);
    const struct meta_attributes retention = { .lock_mode = GOV, .retain_until_ms = NOW };
    const struct meta_attributes hold = { .hold = META_HOLD_ON };
    assert_int_equal(put_locked(&f, b, retention).outcome, META_BUCKET_STATE);
    assert_int_equal(put_locked(&f, b, hold).outcome, META_BUCKET_STATE);
    struct meta_command create = { .type = META_CMD_UPLOAD_CREATE };
    create.upload_create = (struct meta_upload_create){ .bucket_id = b, .key = slice_str("k"), .attributes = retention };
    assert_int_equal(fixture_apply(&f, &create).outcome, META_BUCKET_STATE);
    assert_int_equal(fixture_put(&f, b, "k", "x").outcome, META_OK);
    assert_int_equal(fixture_set(&f, b, "k", NULL, META_SET_RETENTION, retention).outcome, META_BUCKET_STATE);
    assert_int_equal(fixture_set(&f, b, "k", NULL, META_SET_HOLD, hold).outcome, META_BUCKET_STATE);
    assert_int_equal(lock_put(&f, b, (struct meta_bucket_lock){ .enabled = true }).outcome, META_OK);
    assert_int_equal(put_locked(&f, b, (struct meta_attributes){ .lock_mode = GOV }).outcome, META_INVALID);
    assert_int_equal(fixture_apply(&f, &create).outcome, META_OK);
    fixture_close(&f);
}

static void what_a_lock_stands_against(void **state)
{
    (void)state;
    static const struct {
        uint8_t mode;
        int until;      /* from NOW on; with a mode */
        uint8_t hold;
        uint64_t leader_ms;
        bool bypass;
        uint8_t outcome;
    } cases[] = {
        { NONE, 0, META_HOLD_UNSET, NOW, false, META_OK },   { NONE, 0, META_HOLD_OFF, NOW, false, META_OK },
        { NONE, 0, META_HOLD_ON, NOW, false, META_LOCKED },  { NONE, 0, META_HOLD_ON, NOW, true, META_LOCKED },
        { GOV, 1, META_HOLD_UNSET, NOW, false, META_LOCKED }, { GOV, 1, META_HOLD_UNSET, NOW, true, META_OK },
        { GOV, 0, META_HOLD_UNSET, NOW, false, META_OK },    { GOV, -1, META_HOLD_UNSET, NOW, false, META_OK },
        { GOV, 1, META_HOLD_ON, NOW, true, META_LOCKED },    { GOV, -1, META_HOLD_ON, NOW, true, META_LOCKED },
        { COMP, 1, META_HOLD_UNSET, NOW, false, META_LOCKED }, { COMP, 1, META_HOLD_UNSET, NOW, true, META_LOCKED },
        { COMP, 0, META_HOLD_UNSET, NOW, false, META_OK },   { COMP, -1, META_HOLD_OFF, NOW, false, META_OK },
        { COMP, -1, META_HOLD_UNSET, 0, false, META_LOCKED }, /* without a clock nothing has ended */
        { GOV, -1, META_HOLD_UNSET, 0, false, META_LOCKED },
    };
    struct fixture f;
    fixture_open(&f);
    uint64_t b = locked_bucket(&f, (struct meta_bucket_lock){ .mode = NONE });
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        for (unsigned older = 0; older < 2; older++) { /* as the current version, and below another */
            struct meta_attributes attributes = { .lock_mode = cases[i].mode, .hold = cases[i].hold };
            attributes.retain_until_ms = until(cases[i].mode, cases[i].until);
            struct meta_version_ref ref = ref_of(put_locked(&f, b, attributes));
            if (older == 1) {
                fixture_put(&f, b, "k", "above");
            }
            struct meta_bucket before = fixture_bucket_get(&f, b);
            struct meta_result result = delete_at(&f, b, &ref, cases[i].leader_ms, cases[i].bypass);
            if (result.outcome != cases[i].outcome) {
                fail_msg("case %zu, older %u: outcome %u", i, older, result.outcome);
            }
            bool there = result.outcome == META_LOCKED;
            assert_int_equal(fixture_bucket_get(&f, b).bytes, before.bytes - (there ? 0 : 1));
            if (there) {
                assert_int_equal(attributes_of(&f, b, ref).lock_mode, cases[i].mode);
            }
            fixture_audit(&f);
        }
    }
    assert_int_equal(delete_at(&f, b, NULL, NOW, false).outcome, META_OK); /* a marker on top is always allowed */
    const struct meta_command drop = { .type = META_CMD_BUCKET_DELETE, .bucket_delete.name = slice_str("bucket") };
    assert_int_equal(fixture_apply(&f, &drop).outcome, META_BUCKET_NOT_EMPTY);
    fixture_close(&f);
}

static void how_retention_may_change(void **state)
{
    (void)state;
    static const struct {
        uint8_t mode;
        int until;
        uint8_t to_mode;
        int to_until;
        uint8_t plain, bypassing; /* outcomes */
    } cases[] = {
        { NONE, 0, GOV, 5, META_OK, META_OK },      { NONE, 0, COMP, 5, META_OK, META_OK },
        { NONE, 0, NONE, 0, META_OK, META_OK },     { GOV, 5, GOV, 6, META_OK, META_OK },
        { GOV, 5, GOV, 5, META_OK, META_OK },       { GOV, 5, GOV, 4, META_LOCKED, META_OK },
        { GOV, 5, NONE, 0, META_LOCKED, META_OK },  { GOV, 5, COMP, 5, META_LOCKED, META_OK },
        { GOV, 5, COMP, 4, META_LOCKED, META_OK },  { COMP, 5, COMP, 6, META_OK, META_OK },
        { COMP, 5, COMP, 5, META_OK, META_OK },     { COMP, 5, COMP, 4, META_LOCKED, META_LOCKED },
        { COMP, 5, GOV, 9, META_LOCKED, META_LOCKED }, { COMP, 5, NONE, 0, META_LOCKED, META_LOCKED },
        { GOV, -1, GOV, 1, META_OK, META_OK },      { GOV, -1, NONE, 0, META_OK, META_OK }, /* it has ended */
        { COMP, -1, GOV, 1, META_OK, META_OK },     { COMP, -1, NONE, 0, META_OK, META_OK },
    };
    struct fixture f;
    fixture_open(&f);
    uint64_t b = locked_bucket(&f, (struct meta_bucket_lock){ .mode = NONE });
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        for (unsigned bypass = 0; bypass < 2; bypass++) {
            struct meta_attributes now = { .tags = slice_str("t"), .lock_mode = cases[i].mode };
            now.retain_until_ms = until(now.lock_mode, cases[i].until);
            struct meta_version_ref ref = ref_of(put_locked(&f, b, now));
            struct meta_command cmd = { .type = META_CMD_VERSION_SET, .leader_ms = NOW };
            cmd.version_set = (struct meta_version_set){ .bucket_id = b, .key = slice_str("k"), .parts = META_SET_RETENTION,
                                                         .bypass = bypass == 1, .attributes = { .lock_mode = cases[i].to_mode } };
            cmd.version_set.attributes.retain_until_ms = until(cases[i].to_mode, cases[i].to_until);
            uint8_t expected = bypass == 1 ? cases[i].bypassing : cases[i].plain;
            struct meta_result result = fixture_apply(&f, &cmd);
            if (result.outcome != expected) {
                fail_msg("case %zu, bypass %u: outcome %u", i, bypass, result.outcome);
            }
            struct meta_attributes after = attributes_of(&f, b, ref);
            const struct meta_attributes *kept = expected == META_OK ? &cmd.version_set.attributes : &now;
            assert_int_equal(after.lock_mode, kept->lock_mode);
            assert_int_equal(after.retain_until_ms, kept->retain_until_ms);
            assert_int_equal(after.tags.len, 1);
        }
    }
    fixture_close(&f);
}

#define DAY (int)DAY_MS
static const struct meta_attributes event_day = { .lock_mode = GOV, .event_hold = META_HOLD_ON, .event_days = 1 };

static struct meta_result retention_at(struct fixture *f, uint64_t bucket, uint64_t leader_ms, bool bypass, struct meta_attributes wanted)
{
    struct meta_command cmd = { .type = META_CMD_VERSION_SET, .leader_ms = leader_ms };
    cmd.version_set = (struct meta_version_set){ .bucket_id = bucket, .key = slice_str("k"), .parts = META_SET_RETENTION,
                                                 .bypass = bypass, .attributes = wanted };
    return fixture_apply(f, &cmd);
}

/* Kept while the event hold is ON, and so long after its release; a least date holds beside it. */
static void an_event_hold_counts_from_its_release(void **state)
{
    (void)state;
    const struct meta_attributes release = { .lock_mode = GOV, .event_hold = META_HOLD_OFF };
    static const struct { int least, released, until; } cases[] = { /* from NOW on; least 0: no date was given */
        { 0, 10 * DAY, 11 * DAY }, { 5 * DAY, 1 * DAY, 5 * DAY }, { 5 * DAY, 10 * DAY, 11 * DAY },
    };
    struct fixture f;
    fixture_open(&f);
    uint64_t b = locked_bucket(&f, (struct meta_bucket_lock){ .mode = NONE });
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct meta_attributes held = event_day;
        held.retain_until_ms = cases[i].least > 0 ? until(GOV, cases[i].least) : 0;
        struct meta_version_ref ref = ref_of(put_locked(&f, b, held));
        uint64_t until_ms = until(GOV, cases[i].until);
        assert_int_equal(delete_at(&f, b, &ref, NOW + 1000 * DAY_MS, false).outcome, META_LOCKED);
        assert_int_equal(retention_at(&f, b, until(GOV, cases[i].released), false, release).outcome, META_OK);
        struct meta_attributes after = attributes_of(&f, b, ref);
        assert_int_equal(after.retain_until_ms, until_ms);
        assert_int_equal(after.event_hold, META_HOLD_OFF);
        assert_int_equal(after.event_days, 0);
        assert_int_equal(retention_at(&f, b, until_ms, false, release).outcome, META_INVALID); /* nothing to release any more */
        assert_int_equal(delete_at(&f, b, &ref, until_ms - 1, false).outcome, META_LOCKED);
        assert_int_equal(delete_at(&f, b, &ref, until_ms, false).outcome, META_OK);
    }
    fixture_close(&f);
}

static void an_event_hold_takes_nothing_back(void **state)
{
    (void)state;
    struct meta_attributes years = event_day, compliance = event_day, fixed = { .lock_mode = GOV, .retain_until_ms = until(GOV, DAY) };
    years.event_days = 0;
    years.event_years = 2;
    compliance.lock_mode = COMP;
    struct fixture f;
    fixture_open(&f);
    uint64_t b = locked_bucket(&f, (struct meta_bucket_lock){ .mode = NONE });
    struct meta_version_ref ref = ref_of(put_locked(&f, b, years));
    /* A shorter one: what the longer one had come to stays the least. */
    assert_int_equal(retention_at(&f, b, NOW, false, event_day).outcome, META_OK);
    struct meta_attributes after = attributes_of(&f, b, ref);
    assert_int_equal(after.event_days, 1);
    assert_int_equal(after.retain_until_ms, NOW + 730 * DAY_MS);
    assert_int_equal(retention_at(&f, b, NOW, false, compliance).outcome, META_LOCKED);
    assert_int_equal(retention_at(&f, b, NOW, false, (struct meta_attributes){ .lock_mode = NONE }).outcome, META_LOCKED);
    /* An earlier date than the least one; also with the release. */
    assert_int_equal(retention_at(&f, b, NOW, false, fixed).outcome, META_LOCKED);
    fixed.event_hold = META_HOLD_OFF;
    assert_int_equal(retention_at(&f, b, NOW, false, fixed).outcome, META_LOCKED);
    /* A date alone leaves the hold where it is. */
    fixed = (struct meta_attributes){ .lock_mode = GOV, .retain_until_ms = NOW + 800 * DAY_MS };
    assert_int_equal(retention_at(&f, b, NOW, false, fixed).outcome, META_OK);
    after = attributes_of(&f, b, ref);
    assert_int_equal(after.event_hold, META_HOLD_ON);
    assert_int_equal(after.retain_until_ms, NOW + 800 * DAY_MS);
    /* Governance falls to the bypass, with the hold; compliance does not. */
    assert_int_equal(retention_at(&f, b, NOW, true, event_day).outcome, META_OK);
    assert_int_equal(attributes_of(&f, b, ref).retain_until_ms, 0);
    assert_int_equal(retention_at(&f, b, NOW, true, compliance).outcome, META_OK);
    assert_int_equal(retention_at(&f, b, NOW, true, (struct meta_attributes){ .lock_mode = NONE }).outcome, META_LOCKED);
    assert_int_equal(delete_at(&f, b, &ref, NOW + 1000 * DAY_MS, true).outcome, META_LOCKED);
    fixture_close(&f);
}

static void new_versions_may_begin_with_an_event_hold(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    uint64_t b = locked_bucket(&f, (struct meta_bucket_lock){ .mode = COMP, .event_years = 1 });
    struct meta_attributes got = attributes_of(&f, b, ref_of(put_locked(&f, b, (struct meta_attributes){ .lock_mode = NONE })));
    assert_int_equal(got.lock_mode, COMP);
    assert_int_equal(got.retain_until_ms, 0);
    assert_int_equal(got.event_hold, META_HOLD_ON);
    assert_int_equal(got.event_years, 1);
    got = attributes_of(&f, b, ref_of(put_locked(&f, b, (struct meta_attributes){ .lock_mode = GOV, .retain_until_ms = NOW })));
    assert_int_equal(got.event_hold, META_HOLD_UNSET); /* its own retention comes before the bucket's */
    assert_int_equal(lock_put(&f, b, (struct meta_bucket_lock){ .enabled = true, .mode = GOV, .days = 3, .event_days = 7 }).outcome, META_OK);
    struct meta_result put = put_locked(&f, b, (struct meta_attributes){ .lock_mode = NONE });
    fixture_reopen(&f);
    got = attributes_of(&f, b, ref_of(put));
    assert_int_equal(got.retain_until_ms, put.mtime_ms + 3 * DAY_MS);
    assert_int_equal(got.event_days, 7);
    assert_int_equal(fixture_bucket_get(&f, b).lock.event_days, 7);
    static const struct meta_attributes wrong[] = {
        { .event_hold = META_HOLD_ON, .event_days = 1 },                    /* no mode */
        { .lock_mode = GOV, .event_hold = META_HOLD_ON },                   /* no duration */
        { .lock_mode = GOV, .event_hold = META_HOLD_ON, .event_days = 1, .event_years = 1 },
        { .lock_mode = GOV, .event_hold = META_HOLD_ON, .event_days = 36501 },
        { .lock_mode = GOV, .event_hold = META_HOLD_OFF },                  /* nothing to release */
    };
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        assert_int_equal(put_locked(&f, b, wrong[i]).outcome, META_INVALID);
        assert_int_equal(retention_at(&f, b, NOW + 10 * DAY_MS, true, wrong[i]).outcome, i == 4 ? META_OK : META_INVALID);
    }
    fixture_close(&f);
}

static void a_hold_comes_and_goes_by_itself(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    uint64_t b = locked_bucket(&f, (struct meta_bucket_lock){ .mode = NONE });
    struct meta_version_ref ref = ref_of(put_locked(&f, b, (struct meta_attributes){ .lock_mode = COMP, .retain_until_ms = NOW + 1 }));
    const struct meta_attributes on = { .hold = META_HOLD_ON }, off = { .hold = META_HOLD_OFF };
    assert_int_equal(fixture_set(&f, b, "k", &ref, META_SET_HOLD, on).outcome, META_OK);
    assert_int_equal(attributes_of(&f, b, ref).lock_mode, COMP);
    assert_int_equal(delete_at(&f, b, &ref, NOW + 2, true).outcome, META_LOCKED);
    assert_int_equal(fixture_set(&f, b, "k", &ref, META_SET_HOLD, off).outcome, META_OK);
    assert_int_equal(attributes_of(&f, b, ref).hold, META_HOLD_OFF);
    assert_int_equal(delete_at(&f, b, &ref, NOW, true).outcome, META_LOCKED);
    assert_int_equal(delete_at(&f, b, &ref, NOW + 2, false).outcome, META_OK);
    fixture_close(&f);
}

/* No command leads there: a bucket with a lock cannot leave Enabled. If it did, a lock would still stand. */
static void versioning_turned_back(struct fixture *f, enum meta_versioning versioning)
{
    struct key key;
    struct error e = ERROR_INIT;
    struct enc value = ENC_INIT, record = ENC_INIT;
    struct meta_bucket bucket;
    key_table_raw(&key, TABLE_BUCKET, "bucket", 6);
    assert_int_equal(f->kv->vt->get(f->kv, key_slice(&key), false, &value, &e), ERRC_OK);
    assert_int_equal(record_bucket_decode(enc_slice(&value), &bucket), ERRC_OK);
    bucket.versioning = (uint8_t)versioning;
    record_bucket_encode(&record, &bucket);
    struct kv_batch *batch = f->kv->vt->batch_create(f->kv);
    f->kv->vt->batch_put(batch, key_slice(&key), enc_slice(&record));
    assert_int_equal(f->kv->vt->write(f->kv, batch, &e), ERRC_OK);
    f->kv->vt->batch_destroy(batch);
    enc_free(&value);
    enc_free(&record);
    fixture_reopen(f);
}

/* Its session is forgotten: OBJECT_ADOPT may use it. */
static void rebuild(struct fixture *f)
{
    struct error e = ERROR_INIT;
    f->index += 100;
    assert_int_equal(machine_rebuilt(f->machine, f->index, 0, &e), ERRC_OK);
}

/* "k" of 100 bytes in one extent, which the caller keeps with its reference. */
static struct meta_command adopt_command(struct fixture *f, uint64_t bucket, struct extent *extent, struct extent_ref *ref)
{
    *extent = fixture_extent(f, 100);
    *ref = (struct extent_ref){ .extent = extent->id, .length = 100 };
    struct meta_command adopt = fixture_put_inline(f, bucket, slice_str("k"), SLICE_EMPTY);
    adopt.type = META_CMD_OBJECT_ADOPT;
    adopt.object_put.row.size = 100;
    adopt.object_put.session = f->session;
    adopt.object_put.body = (struct meta_body){ .data_kind = META_DATA_EXTENTS, .ref_count = 1, .refs = ref };
    adopt.object_put.extent_count = 1;
    adopt.object_put.extents = extent;
    return adopt;
}

static void nothing_replaces_a_locked_null_version(void **state)
{
    (void)state;
    static const enum meta_versioning states[] = { META_VERSIONING_UNSET, META_VERSIONING_SUSPENDED };
    for (unsigned i = 0; i < 4; i++) {
        struct fixture f;
        fixture_open(&f);
        bool below = i >= 2; /* the null version stands below another */
        uint64_t b = fixture_bucket(&f, "bucket", META_VERSIONING_UNSET);
        const struct meta_version_ref null_ref = { .null_version = true };
        fixture_put(&f, b, "k", "x");
        versioning_put(&f, "bucket", META_VERSIONING_ENABLED);
        assert_int_equal(lock_put(&f, b, (struct meta_bucket_lock){ .enabled = true }).outcome, META_OK);
        assert_int_equal(fixture_set(&f, b, "k", NULL, META_SET_HOLD, (struct meta_attributes){ .hold = META_HOLD_ON }).outcome, META_OK);
        if (below) {
            fixture_put(&f, b, "k", "above");
        }
        rebuild(&f);
        versioning_turned_back(&f, below ? META_VERSIONING_SUSPENDED : states[i % 2]);
        struct extent extent;
        struct extent_ref ref;
        const struct meta_command adopt = adopt_command(&f, b, &extent, &ref);
        assert_int_equal(fixture_put(&f, b, "k", "y").outcome, META_LOCKED);
        assert_int_equal(delete_at(&f, b, NULL, NOW, true).outcome, META_LOCKED);
        assert_int_equal(delete_at(&f, b, &null_ref, NOW, true).outcome, META_LOCKED);
        assert_int_equal(fixture_apply(&f, &adopt).outcome, META_LOCKED);
        assert_int_equal(attributes_of(&f, b, null_ref).hold, META_HOLD_ON);
        fixture_close(&f);
    }
}

/* What is found on the disks after a rebuild is as protected as it was, also where the older state has no lock for the bucket. */
static void an_adopted_version_keeps_what_it_was_written_with(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        struct fixture f;
        struct extent extent;
        struct extent_ref ref;
        fixture_open(&f);
        uint64_t b = i == 0 ? locked_bucket(&f, (struct meta_bucket_lock){ .enabled = true })
                            : fixture_bucket(&f, "bucket", META_VERSIONING_UNSET);
        rebuild(&f);
        struct meta_command adopt = adopt_command(&f, b, &extent, &ref);
        adopt.object_put.attributes = (struct meta_attributes){ .tags = slice_str("tags"), .acl = slice_str("acl"), .lock_mode = COMP,
                                                                .retain_until_ms = until(COMP, 1) };
        struct meta_result put = fixture_apply(&f, &adopt);
        assert_int_equal(put.outcome, META_OK);
        const struct meta_version_ref version = ref_of(put);
        struct meta_attributes kept = attributes_of(&f, b, version);
        assert_true(slice_equal_str(kept.tags, "tags") && slice_equal_str(kept.acl, "acl"));
        assert_int_equal(kept.lock_mode, COMP);
        assert_int_equal(delete_at(&f, b, &version, NOW, true).outcome, META_LOCKED);
        assert_int_equal(delete_at(&f, b, &version, until(COMP, 1), false).outcome, META_OK);
        fixture_close(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_bucket_lock_is_for_ever),
        cmocka_unit_test(defaults_are_checked),
        cmocka_unit_test(a_bucket_may_begin_with_a_lock),
        cmocka_unit_test(new_versions_get_the_default_and_keep_it),
        cmocka_unit_test(the_default_counts_from_last_modified),
        cmocka_unit_test(locks_need_a_bucket_with_one),
        cmocka_unit_test(what_a_lock_stands_against),
        cmocka_unit_test(how_retention_may_change),
        cmocka_unit_test(an_event_hold_counts_from_its_release),
        cmocka_unit_test(an_event_hold_takes_nothing_back),
        cmocka_unit_test(new_versions_may_begin_with_an_event_hold),
        cmocka_unit_test(a_hold_comes_and_goes_by_itself),
        cmocka_unit_test(nothing_replaces_a_locked_null_version),
        cmocka_unit_test(an_adopted_version_keeps_what_it_was_written_with),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
