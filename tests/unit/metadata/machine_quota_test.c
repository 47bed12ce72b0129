/* Quotas are exact, whatever changes a bucket; usage keeps what changed, for 13 months. Each fixture_close() audits the counters. */
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#define NONE META_QUOTA_NONE

static uint64_t bucket_of(struct fixture *f, const char *name, const char *owner, enum meta_versioning versioning)
{
    struct meta_command cmd = { .type = META_CMD_BUCKET_CREATE };
    cmd.bucket_create.bucket = (struct meta_bucket){ .name = slice_str(name), .owner = slice_str(owner), .class_k = 4, .class_m = 2,
                                                     .versioning = (uint8_t)versioning };
    return fixture_apply(f, &cmd).value;
}

static uint8_t quota_set(struct fixture *f, enum meta_quota_scope scope, const char *name, uint64_t bytes, uint64_t objects)
{
    struct meta_command cmd = { .type = META_CMD_QUOTA_PUT };
    cmd.quota_put.quota = (struct meta_quota){ (uint8_t)scope, slice_str(name), { bytes, objects }, { NONE, NONE }, { 77, 77 } };
    return fixture_apply(f, &cmd).outcome;
}

static uint8_t user_set(struct fixture *f, uint64_t bucket, const char *user)
{
    const struct meta_command cmd = { .type = META_CMD_BUCKET_USER, .bucket_user = { bucket, slice_str(user) } };
    return fixture_apply(f, &cmd).outcome;
}

static struct meta_quotas_reply quotas(struct fixture *f, struct meta_query query)
{
    struct meta_quotas_reply reply;
    query.type = META_QRY_QUOTAS;
    assert_int_equal(meta_quotas_reply_decode(fixture_query(f, &query), &f->arena, &reply), ERRC_OK);
    return reply;
}

static uint64_t used_bytes(struct fixture *f, enum meta_quota_scope scope, const char *name)
{
    struct meta_quotas_reply reply = quotas(f, (struct meta_query){ .from = scope, .name = slice_str(name), .marker_inclusive = true });
    assert_true(reply.count > 0 && slice_equal_str(reply.quotas[0].name, name));
    return reply.quotas[0].used.bytes;
}

static void the_write_that_would_pass_is_refused(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    fixture_level(&f, 5);
    uint64_t b = bucket_of(&f, "bucket", "ann", META_VERSIONING_UNSET);
    (void)bucket_of(&f, "bucket2", "ann", META_VERSIONING_UNSET);
    assert_int_equal(quota_set(&f, META_QUOTA_BUCKET, "bucke", 10, 2), META_NO_BUCKET);
    assert_int_equal(fixture_put(&f, b, "a", "123456").outcome, META_OK);
    assert_int_equal(quota_set(&f, META_QUOTA_BUCKET, "bucket", 10, 2), META_OK);
    fixture_reopen(&f);
    struct meta_result refused = fixture_put(&f, b, "b", "12345");
    assert_int_equal(refused.outcome, META_QUOTA);
    assert_int_equal(refused.detail, META_QUOTA_BUCKET);
    assert_int_equal(fixture_put(&f, b, "b", "1234").outcome, META_OK);
    assert_int_equal(fixture_put(&f, b, "a", "654").outcome, META_OK);
    assert_int_equal(fixture_put(&f, b, "c", "1").detail, META_QUOTA_BUCKET | META_QUOTA_OF_OBJECTS);
    assert_int_equal(used_bytes(&f, META_QUOTA_BUCKET, "bucket"), 7);
    fixture_close(&f);
}

static void below_what_is_stored_it_stops_writes_and_no_deletes(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    fixture_level(&f, 5);
    uint64_t b = bucket_of(&f, "bucket", "ann", META_VERSIONING_ENABLED);
    struct meta_result version = fixture_put(&f, b, "a", "123456");
    assert_int_equal(quota_set(&f, META_QUOTA_BUCKET, "bucket", 1, 0), META_OK);
    assert_int_equal(fixture_put(&f, b, "empty", "").outcome, META_QUOTA);
    struct meta_result marker = fixture_delete(&f, b, "a");
    assert_int_equal(marker.outcome, META_OK);
    assert_int_equal(fixture_delete_version(&f, b, "a", (struct meta_version_ref){ marker.seq, marker.nonce, false }).outcome, META_OK);
    assert_int_equal(fixture_delete_version(&f, b, "a", (struct meta_version_ref){ version.seq, version.nonce, false }).outcome, META_OK);
    assert_int_equal(used_bytes(&f, META_QUOTA_BUCKET, "bucket"), 0);
    fixture_close(&f);
}

static void parts_count_until_their_upload_ends(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    fixture_level(&f, 4);
    uint64_t b = bucket_of(&f, "bucket", "ann", META_VERSIONING_UNSET);
    struct fixture_upload old = { b, "old", { 0 } }, idle = { b, "idle", { 0 } }, new = { b, "new", { 0 } };
    (void)fixture_upload_begin(&f, &old);
    (void)fixture_upload_begin(&f, &idle);
    assert_int_equal(fixture_upload_part(&f, &old, 1, 2).outcome, META_OK);
    assert_int_equal(fixture_upload_part(&f, &idle, 1, 9).outcome, META_OK);
    fixture_level(&f, 5);
    assert_int_equal(quota_set(&f, META_QUOTA_ACCOUNT, "ann", 5000, NONE), META_OK);
    assert_int_equal(fixture_upload_abort(&f, &idle).outcome, META_OK); /* it was never counted */
    assert_int_equal(fixture_upload_part(&f, &old, 2, 1).outcome, META_OK);
    assert_int_equal(used_bytes(&f, META_QUOTA_ACCOUNT, "ann"), 3000);
    (void)fixture_upload_begin(&f, &new);
    assert_int_equal(fixture_upload_part(&f, &new, 1, 3).outcome, META_QUOTA);
    assert_int_equal(fixture_upload_part(&f, &new, 1, 2).outcome, META_OK);
    assert_int_equal(fixture_upload_part(&f, &new, 1, 1).outcome, META_OK); /* in its place */
    assert_int_equal(used_bytes(&f, META_QUOTA_ACCOUNT, "ann"), 4000);
    fixture_audit(&f);
    assert_int_equal(quota_set(&f, META_QUOTA_ACCOUNT, "ann", 1, NONE), META_OK);
    assert_int_equal(fixture_upload_complete(&f, &old, 1, 2).outcome, META_OK); /* brings no bytes; part 2 is left out */
    assert_int_equal(used_bytes(&f, META_QUOTA_ACCOUNT, "ann"), 3000);
    assert_int_equal(fixture_delete(&f, b, "old").outcome, META_OK);
    const struct meta_command delete = { .type = META_CMD_BUCKET_DELETE, .bucket_delete = { slice_str("bucket"), 0 } };
    assert_int_equal(fixture_apply(&f, &delete).outcome, META_OK);
    assert_int_equal(used_bytes(&f, META_QUOTA_ACCOUNT, "ann"), 0);
    fixture_close(&f);
}

static void accounts_and_users_have_the_sum_of_their_buckets(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    fixture_level(&f, 5);
    uint64_t one = bucket_of(&f, "one", "team", META_VERSIONING_UNSET), two = bucket_of(&f, "two", "team", META_VERSIONING_UNSET);
    uint64_t other = bucket_of(&f, "other", "else", META_VERSIONING_UNSET);
    assert_int_equal(user_set(&f, one, "ann"), META_OK);
    (void)fixture_put(&f, one, "k", "123");
    (void)fixture_put(&f, two, "k", "12345");
    (void)fixture_put(&f, other, "k", "1234567");
    assert_int_equal(quota_set(&f, META_QUOTA_ACCOUNT, "team", 12, NONE), META_OK);
    assert_int_equal(quota_set(&f, META_QUOTA_USER, "ann", 4, NONE), META_OK);
    assert_int_equal(quota_set(&f, META_QUOTA_USER, "bob", NONE, NONE), META_OK);
    assert_int_equal(fixture_put(&f, one, "l", "12").detail, META_QUOTA_USER);
    assert_int_equal(fixture_put(&f, two, "l", "12345").detail, META_QUOTA_ACCOUNT);
    assert_int_equal(fixture_put(&f, other, "l", "12345").outcome, META_OK);
    assert_int_equal(used_bytes(&f, META_QUOTA_ACCOUNT, "team"), 8); /* nothing of what was refused */
    struct meta_quotas_reply of_one = quotas(&f, (struct meta_query){ .bucket_id = one });
    assert_true(of_one.count == 2 && slice_equal_str(of_one.user, "ann"));
    assert_int_equal(user_set(&f, one, "bob"), META_OK);
    assert_int_equal(used_bytes(&f, META_QUOTA_USER, "ann"), 0);
    assert_int_equal(used_bytes(&f, META_QUOTA_USER, "bob"), 3);
    struct meta_quotas_reply page = quotas(&f, (struct meta_query){ .from = META_QUOTA_ACCOUNT, .name = slice_str("team"), .limit = 1 });
    assert_true(page.count == 1 && page.truncated && slice_equal_str(page.quotas[0].name, "ann"));
    fixture_close(&f);
}

static void counters_hold_under_random_commands(void **state)
{
    (void)state;
    static const char *const keys[] = { "a", "b", "c" }, *const names[] = { "zero", "one", "two" };
    for (uint64_t seed = 1; seed <= 30; seed++) {
        struct fixture f;
        uint64_t chance = seed, buckets[3];
        struct fixture_upload uploads[3];
        fixture_open(&f);
        fixture_level(&f, 5);
        for (unsigned i = 0; i < 3; i++) {
            buckets[i] = bucket_of(&f, names[i], names[i / 2], (enum meta_versioning)i);
            uploads[i] = (struct fixture_upload){ buckets[i], "a", { 0 } };
        }
        assert_int_equal(quota_set(&f, META_QUOTA_ACCOUNT, "zero", 6000, 4), META_OK);
        for (unsigned round = 0; round < 200; round++) {
            uint64_t draw = fixture_random(&chance) >> 8, b = draw % 3, k = draw / 3 % 3;
            switch (draw / 9 % 9) {
            case 0: (void)fixture_put(&f, buckets[b], keys[k], &"123"[k]); break;
            case 1: (void)fixture_delete(&f, buckets[b], keys[k]); break;
            case 2: (void)fixture_upload_begin(&f, &uploads[b]); break;
            case 3:
            case 4: (void)fixture_upload_part(&f, &uploads[b], (uint16_t)(1 + k), 1); break;
            case 5: (void)fixture_upload_complete(&f, &uploads[b], 1, 1); break;
            case 6: (void)fixture_upload_abort(&f, &uploads[b]); break;
            case 7: (void)user_set(&f, buckets[b], keys[k]); break;
            default: (void)quota_set(&f, k == 0 ? META_QUOTA_BUCKET : META_QUOTA_USER, k == 0 ? names[b] : keys[b], draw % 9000, NONE);
            }
            assert_true(used_bytes(&f, META_QUOTA_ACCOUNT, "zero") <= 6000);
        }
        fixture_close(&f);
    }
}

/* ---- usage ---- */

static void point_put(struct fixture *f, const char *series, uint32_t hour, uint64_t bytes)
{
    const struct meta_usage_point point = { slice_str(series), hour, { bytes, bytes > 0 } };
    const struct meta_command cmd = { .type = META_CMD_USAGE_PUT, .usage_put = { 1, &point } };
    assert_int_equal(fixture_apply(f, &cmd).outcome, META_OK);
}

/* All pages of two points, as "series@hour=bytes ". */
static const char *points(struct fixture *f, const char *prefix, uint32_t from)
{
    static char text[256];
    struct meta_query query = { .type = META_QRY_USAGE, .prefix = slice_str(prefix), .from = from, .limit = 2 };
    struct meta_usage_reply reply = { .truncated = true };
    int len = 0;
    text[0] = '\0';
    while (reply.truncated) {
        assert_int_equal(meta_usage_reply_decode(fixture_query(f, &query), &f->arena, &reply), ERRC_OK);
        for (uint32_t i = 0; i < reply.count; i++) {
            const struct meta_usage_point *point = &reply.points[i];
            len += snprintf(text + len, sizeof(text) - (size_t)len, "%.*s@%u=%u ", (int)point->series.len,
                            (const char *)point->series.data, point->hour, (unsigned)point->amount.bytes);
            query.marker = point->series;
            query.marker_seq = point->hour;
        }
    }
    return text;
}

static void usage_keeps_changes_for_13_months(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    fixture_level(&f, 5);
    for (uint32_t hour = 1; hour <= 6; hour++) {
        point_put(&f, "b/x", hour, hour / 2);
        point_put(&f, "b/xy", hour, hour < 3 ? 9 : 0);
    }
    point_put(&f, "c", 1, 1);
    assert_string_equal(points(&f, "b/", 0), "b/x@6=3 b/x@4=2 b/x@2=1 b/xy@3=0 b/xy@1=9 ");
    assert_string_equal(points(&f, "b/", 5), "b/x@6=3 b/x@4=2 b/xy@3=0 ");
    assert_string_equal(points(&f, "", UINT32_MAX), "b/x@6=3 b/xy@3=0 c@1=1 ");
    point_put(&f, "b/x", META_USAGE_HOURS_KEPT + 5, 3);
    point_put(&f, "b/xy", META_USAGE_HOURS_KEPT + 5, 0);
    assert_string_equal(points(&f, "", 0), "b/x@6=3 b/x@4=2 c@1=1 ");
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_write_that_would_pass_is_refused),
        cmocka_unit_test(below_what_is_stored_it_stops_writes_and_no_deletes),
        cmocka_unit_test(parts_count_until_their_upload_ends),
        cmocka_unit_test(accounts_and_users_have_the_sum_of_their_buckets),
        cmocka_unit_test(counters_hold_under_random_commands),
        cmocka_unit_test(usage_keeps_changes_for_13_months),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
