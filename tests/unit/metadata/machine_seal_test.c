/* Sealed versions as the state machine has them: wraps that are replaced, and references that move in whole units. */
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define ENVELOPE(wrap) slice_of("\x80\x00\x03" wrap "contents", 14)

static uint64_t begin(struct fixture *f)
{
    fixture_open(f);
    fixture_level(f, META_SEAL_LEVEL);
    return fixture_bucket(f, "bucket", META_VERSIONING_ENABLED);
}

static struct meta_result sealed_put(struct fixture *f, uint64_t bucket)
{
    struct meta_command cmd = fixture_put_inline(f, bucket, slice_str("k"), slice_str("bytes"));
    cmd.object_put.body.user_metadata = ENVELOPE("old");
    return fixture_apply(f, &cmd);
}

static struct meta_object_reply get(struct fixture *f, uint64_t bucket, struct meta_result version)
{
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = bucket, .key = slice_str("k"), .has_version = true,
                                      .version = { .seq = version.seq, .nonce = version.nonce }, .want_body = true, .want_data = true,
                                      .range_length = UINT64_MAX };
    return fixture_get(f, &query);
}

static uint8_t rewrap(struct fixture *f, uint64_t bucket, struct meta_result version, const char *before, bool keeps_key)
{
    struct meta_command cmd = { .type = META_CMD_VERSION_REWRAP };
    cmd.version_rewrap = (struct meta_version_rewrap){ bucket, slice_str("k"), version.seq, version.nonce, keeps_key, slice_str(before),
                                                       slice_str("new") };
    return fixture_apply(f, &cmd).outcome;
}

static void only_the_wrap_of_that_version_changes(void **state)
{
    (void)state;
    struct fixture f;
    uint64_t b = begin(&f);
    struct meta_result older = sealed_put(&f, b), newer = sealed_put(&f, b);
    assert_int_equal(rewrap(&f, b, older, "other", false), META_STALE);
    assert_int_equal(rewrap(&f, b, older, "old", false), META_OK);
    assert_int_equal(rewrap(&f, b, older, "old", false), META_STALE);
    struct meta_object_reply reply = get(&f, b, older);
    assert_true(slice_equal(reply.body.user_metadata, ENVELOPE("new")) && slice_equal_str(reply.inline_bytes, "bytes"));
    assert_int_equal(reply.row.mtime_ms, older.mtime_ms);
    assert_true(slice_equal(get(&f, b, newer).body.user_metadata, ENVELOPE("old")));
    fixture_close(&f);
}

static void what_has_no_wrap_is_refused(void **state)
{
    (void)state;
    struct fixture f;
    uint64_t b = begin(&f);
    struct meta_result sealed = sealed_put(&f, b);
    assert_int_equal(rewrap(&f, b + 1, sealed, "old", false), META_NO_BUCKET);
    assert_int_equal(rewrap(&f, b, fixture_put(&f, b, "k", "plain"), "old", false), META_STALE);
    assert_int_equal(rewrap(&f, b, fixture_delete(&f, b, "k"), "old", false), META_NO_VERSION);
    sealed.nonce++;
    assert_int_equal(rewrap(&f, b, sealed, "old", false), META_NO_VERSION);
    fixture_close(&f);
}

static void a_lock_allows_only_a_rotation(void **state)
{
    (void)state;
    struct fixture f;
    uint64_t b = begin(&f);
    const struct meta_command lock = { .type = META_CMD_BUCKET_LOCK, .bucket_lock = { .bucket_id = b, .lock.enabled = true } };
    assert_int_equal(fixture_apply(&f, &lock).outcome, META_OK);
    struct meta_result version = sealed_put(&f, b);
    assert_int_equal(fixture_set(&f, b, "k", NULL, META_SET_HOLD, (struct meta_attributes){ .hold = META_HOLD_ON }).outcome, META_OK);
    assert_int_equal(rewrap(&f, b, version, "old", false), META_LOCKED);
    assert_int_equal(rewrap(&f, b, version, "old", true), META_OK);
    fixture_close(&f);
}

static struct extent sealed_extent(struct fixture *f, uint64_t logical_bytes)
{
    struct extent extent = fixture_extent(f, sealed_stored_bytes(logical_bytes));
    extent.transform.kind = TRANSFORM_SEALED;
    extent.logical_bytes = logical_bytes;
    return extent;
}

static uint8_t move(struct fixture *f, uint64_t bucket, struct meta_result version, uint64_t logical_bytes)
{
    const struct extent to = sealed_extent(f, logical_bytes);
    struct meta_command cmd = { .type = META_CMD_VERSION_MOVE };
    cmd.version_move = (struct meta_version_move){ .bucket_id = bucket, .key = slice_str("k"), .seq = version.seq, .nonce = version.nonce,
                                                   .session = f->session, .extent_count = 1, .extents = &to };
    return fixture_apply(f, &cmd).outcome;
}

/* From byte 7 of unit 3 to byte 7 of unit 5. */
static void a_reference_moves_with_its_units_and_its_key(void **state)
{
    (void)state;
    struct fixture f;
    uint64_t b = begin(&f);
    const struct extent extent = sealed_extent(&f, 10 * SEALED_TEXT_BYTES);
    const struct extent_ref ref = { extent.id, 3 * SEALED_TEXT_BYTES + 7, 2 * SEALED_TEXT_BYTES, { true, { 1, 2, 3 } } };
    struct meta_command cmd = fixture_put_inline(&f, b, slice_str("k"), SLICE_EMPTY);
    cmd.object_put.body =
        (struct meta_body){ .user_metadata = ENVELOPE("old"), .data_kind = META_DATA_EXTENTS, .ref_count = 1, .refs = &ref };
    cmd.object_put.row.size = ref.length;
    cmd.object_put.session = f.session;
    cmd.object_put.extent_count = 1;
    cmd.object_put.extents = &extent;
    struct meta_result version = fixture_apply(&f, &cmd);
    assert_int_equal(version.outcome, META_OK);
    assert_int_equal(move(&f, b, version, 2 * SEALED_TEXT_BYTES + 6), META_STALE);
    assert_int_equal(move(&f, b, version, 3 * SEALED_TEXT_BYTES + 7), META_STALE);
    for (unsigned times = 0; times < 2; times++) {
        assert_int_equal(move(&f, b, version, 3 * SEALED_TEXT_BYTES), META_OK);
        const struct meta_data_extent now = get(&f, b, version).extents[0];
        assert_true(now.offset == 7 && now.length == ref.length && now.extent.logical_bytes == 3 * SEALED_TEXT_BYTES && now.key.given);
        assert_memory_equal(now.key.bytes, ref.key.bytes, WRAPPED_KEY_BYTES);
    }
    fixture_collect(&f);
    assert_int_equal(fixture_status(&f).extents, 1);
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_wrap_of_that_version_changes),
        cmocka_unit_test(what_has_no_wrap_is_refused),
        cmocka_unit_test(a_lock_allows_only_a_rotation),
        cmocka_unit_test(a_reference_moves_with_its_units_and_its_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
