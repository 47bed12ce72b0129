/*
 * Goal: versions that a lost history wrote come back after a rebuild, below those that were written meanwhile.
 *
 * Method: a map of one key in a bucket with versions is rebuilt, the key is written again, and versions of before are adopted in
 * some order, deleted and adopted again. The listing must be in the order of their times, and the audit finds nothing.
 */
#include "common/base/level.h"
#include "metadata/machine/record.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define LOST 6
#define BYTES 100

struct lost {
    struct fixture f;
    uint64_t bucket;
    struct extent extents[LOST];
    struct extent_ref refs[LOST];
    struct meta_command commands[LOST]; /* of what was written after the backup, oldest first */
};

/* The even ones have extents, the others bytes of their own, which lay in a packed extent. */
static void lost_open(struct lost *l, enum meta_versioning versioning)
{
    static const uint8_t bytes[BYTES] = { 1 };
    struct error e = ERROR_INIT;
    fixture_open(&l->f);
    l->bucket = fixture_bucket(&l->f, "bucket", versioning);
    for (unsigned i = 0; i < LOST; i++) {
        struct meta_command *command = &l->commands[i];
        l->extents[i] = fixture_extent(&l->f, BYTES);
        l->refs[i] = (struct extent_ref){ .extent = l->extents[i].id, .length = BYTES };
        *command = fixture_put_inline(&l->f, l->bucket, slice_str("k"), slice_of(bytes, BYTES));
        command->type = META_CMD_VERSION_ADOPT;
        if (i % 2 == 0) {
            command->object_put.session = l->f.session;
            command->object_put.body = (struct meta_body){ .data_kind = META_DATA_EXTENTS, .ref_count = 1, .refs = &l->refs[i] };
            command->object_put.extent_count = 1;
            command->object_put.extents = &l->extents[i];
        }
    }
    l->f.index += 100;
    assert_int_equal(machine_rebuilt(l->f.machine, l->f.index, 0, &e), ERRC_OK);
}

static struct meta_list_reply versions_of(struct lost *l)
{
    const struct meta_query query = { .type = META_QRY_LIST_VERSIONS, .bucket_id = l->bucket, .prefix = slice_str("k"), .limit = 100 };
    struct meta_list_reply reply;
    assert_int_equal(meta_list_reply_decode(fixture_query(&l->f, &query), &l->f.arena, &reply), ERRC_OK);
    return reply;
}

/* Newest first, `count` of them, the first of which is the one that was written since. */
static void order_check(struct lost *l, unsigned count, uint64_t newest)
{
    const struct meta_list_reply reply = versions_of(l);
    assert_int_equal(reply.count, count);
    assert_int_equal(reply.entries[0].row.nonce, newest);
    assert_true(reply.entries[0].latest);
    for (unsigned i = 1; i < count; i++) {
        assert_true(reply.entries[i].row.mtime_ms < reply.entries[i - 1].row.mtime_ms);
        assert_true(reply.entries[i].row.seq < reply.entries[i - 1].row.seq);
    }
    fixture_audit(&l->f);
}

static void they_come_back_in_the_order_of_their_times(void **state)
{
    (void)state;
    static const unsigned orders[][LOST] = { { 0, 1, 2, 3, 4, 5 }, { 5, 4, 3, 2, 1, 0 }, { 0, 2, 4, 1, 3, 5 }, { 3, 0, 5, 1, 4, 2 } };
    for (unsigned o = 0; o < 4; o++) {
        struct lost l;
        lost_open(&l, META_VERSIONING_ENABLED);
        struct meta_result put = fixture_put(&l.f, l.bucket, "k", "newer");
        for (unsigned i = 0; i < LOST; i++) {
            struct meta_command *command = &l.commands[orders[o][i]];
            command->type = META_CMD_OBJECT_ADOPT;
            assert_int_equal(fixture_apply(&l.f, command).outcome, META_PRECONDITION);
            command->type = META_CMD_VERSION_ADOPT;
            assert_int_equal(fixture_apply(&l.f, command).outcome, META_OK);
            assert_int_equal(fixture_apply(&l.f, command).outcome, orders[o][i] % 2 == 0 ? META_STALE : META_EXISTS); /* once */
        }
        order_check(&l, LOST + 1, put.nonce);
        fixture_reopen(&l.f);
        order_check(&l, LOST + 1, put.nonce);
        fixture_close(&l.f);
    }
}

static void deleted_ones_leave_their_places(void **state)
{
    (void)state;
    struct lost l;
    lost_open(&l, META_VERSIONING_ENABLED);
    struct meta_result put = fixture_put(&l.f, l.bucket, "k", "newer");
    for (unsigned round = 0; round < 3; round++) {
        struct meta_result back = fixture_apply(&l.f, &l.commands[1]);
        assert_int_equal(back.outcome, META_OK);
        order_check(&l, 2, put.nonce);
        const struct meta_version_ref version = { .seq = back.seq, .nonce = back.nonce };
        assert_int_equal(fixture_delete_version(&l.f, l.bucket, "k", version).outcome, META_OK);
        order_check(&l, 1, put.nonce);
    }
    assert_int_equal(fixture_apply(&l.f, &l.commands[1]).outcome, META_OK);
    const struct meta_version_ref newer = { .seq = put.seq, .nonce = put.nonce };
    assert_int_equal(fixture_delete_version(&l.f, l.bucket, "k", newer).outcome, META_OK);
    order_check(&l, 1, l.commands[1].object_put.row.nonce); /* the newest that is left */
    fixture_close(&l.f);
}

static void locks_come_back_with_them(void **state)
{
    (void)state;
    struct lost l;
    lost_open(&l, META_VERSIONING_ENABLED);
    fixture_put(&l.f, l.bucket, "k", "newer");
    l.commands[0].object_put.attributes = (struct meta_attributes){ .hold = META_HOLD_ON };
    struct meta_result back = fixture_apply(&l.f, &l.commands[0]);
    assert_int_equal(back.outcome, META_OK);
    const struct meta_version_ref version = { .seq = back.seq, .nonce = back.nonce };
    assert_int_equal(fixture_delete_version(&l.f, l.bucket, "k", version).outcome, META_LOCKED);
    fixture_close(&l.f);
}

/* Without versions the newer one has replaced them; the current one comes back by OBJECT_ADOPT. */
static void where_nothing_is_newer_they_are_refused(void **state)
{
    (void)state;
    static const enum meta_versioning states[] = { META_VERSIONING_UNSET, META_VERSIONING_ENABLED };
    for (unsigned i = 0; i < 2; i++) {
        struct lost l;
        lost_open(&l, states[i]);
        assert_int_equal(fixture_apply(&l.f, &l.commands[0]).outcome, META_PRECONDITION);
        fixture_put(&l.f, l.bucket, "k", "newer");
        assert_int_equal(fixture_apply(&l.f, &l.commands[0]).outcome, i == 0 ? META_PRECONDITION : META_OK);
        fixture_close(&l.f);
    }
}

/* After a rebuild by cairn 0.1.0 there may be no room where a version belongs: it goes lower, and is found there. */
static void without_room_they_come_back_once(void **state)
{
    (void)state;
    static const uint8_t bytes[BYTES] = { 1 };
    struct fixture f;
    fixture_open(&f);
    uint64_t bucket = fixture_bucket(&f, "bucket", META_VERSIONING_ENABLED);
    for (unsigned i = 0; i < 5; i++) {
        fixture_put(&f, bucket, "other", "takes a sequence");
    }
    fixture_put(&f, bucket, "k", "older");
    struct meta_command lost = fixture_put_inline(&f, bucket, slice_str("k"), slice_of(bytes, BYTES));
    lost.type = META_CMD_VERSION_ADOPT;
    fixture_put(&f, bucket, "k", "newer");
    assert_int_equal(fixture_apply(&f, &lost).outcome, META_OK);
    assert_int_equal(fixture_apply(&f, &lost).outcome, META_EXISTS);
    fixture_audit(&f);
    fixture_close(&f);
}

static void leftovers_set(struct lost *l, bool exist)
{
    static const uint8_t restored_ms[sizeof(uint64_t)] = { 1 };
    const struct meta_command command = {
        .type = META_CMD_SETTING_PUT,
        .setting_put = { slice_str(META_SETTING_LEFTOVERS), slice_of(restored_ms, exist ? sizeof(restored_ms) : 0) },
    };
    assert_int_equal(fixture_apply(&l->f, &command).outcome, META_OK);
}

static void a_key_that_was_deleted_since_stays_deleted(void **state)
{
    (void)state;
    for (unsigned was_written = 0; was_written < 2; was_written++) {
        struct lost l;
        lost_open(&l, META_VERSIONING_UNSET);
        fixture_level(&l.f, LEVEL_REMOVALS);
        leftovers_set(&l, true);
        if (was_written) {
            fixture_put(&l.f, l.bucket, "k", "newer");
        }
        fixture_delete(&l.f, l.bucket, "k");
        fixture_reopen(&l.f);
        l.commands[1].type = META_CMD_OBJECT_ADOPT;
        assert_int_equal(fixture_apply(&l.f, &l.commands[1]).outcome, META_NO_KEY);
        leftovers_set(&l, false);
        leftovers_set(&l, true); /* the next restore */
        assert_int_equal(fixture_apply(&l.f, &l.commands[1]).outcome, META_OK);
        fixture_close(&l.f);
    }
}

static void a_second_salvage_leaves_a_deleted_version_deleted(void **state)
{
    (void)state;
    struct lost l;
    lost_open(&l, META_VERSIONING_ENABLED);
    fixture_level(&l.f, LEVEL_REMOVALS);
    leftovers_set(&l, true);
    const struct meta_result put = fixture_put(&l.f, l.bucket, "k", "newer"), back = fixture_apply(&l.f, &l.commands[1]);
    const struct meta_version_ref version = { .seq = back.seq, .nonce = back.nonce };
    assert_int_equal(fixture_delete_version(&l.f, l.bucket, "k", version).outcome, META_OK);
    assert_int_equal(fixture_apply(&l.f, &l.commands[1]).outcome, META_EXISTS);
    assert_int_equal(fixture_apply(&l.f, &l.commands[3]).outcome, META_OK);
    order_check(&l, 2, put.nonce);
    fixture_close(&l.f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(they_come_back_in_the_order_of_their_times),
        cmocka_unit_test(deleted_ones_leave_their_places),
        cmocka_unit_test(locks_come_back_with_them),
        cmocka_unit_test(where_nothing_is_newer_they_are_refused),
        cmocka_unit_test(without_room_they_come_back_once),
        cmocka_unit_test(a_key_that_was_deleted_since_stays_deleted),
        cmocka_unit_test(a_second_salvage_leaves_a_deleted_version_deleted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
