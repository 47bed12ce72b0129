/* Levels of commands, and parts of messages by themselves. All messages with random values: message_bytes_test.c. */
#include "common/base/checksum.h"
#include "common/messages/metadata_messages.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

static struct arena arena;

static struct slice text(const char *s)
{
    return slice_str(s);
}

static struct meta_row row(void)
{
    return (struct meta_row){ 5, UINT64_MAX,   1234567,       1ull << 40,    false, true,  true,  2,
                              1, text("etag"), text("CLASS"), text("owner"), .is_tiered = false };
}

static struct meta_bucket bucket(void)
{
    return (struct meta_bucket){ 9,
                                 text("bucket"),
                                 text("owner"),
                                 text("region"),
                                 77,
                                 1,
                                 8,
                                 4,
                                 MEDIUM_ANY,
                                 false,
                                 true,
                                 false,
                                 10,
                                 20,
                                 3,
                                 6,
                                 { .enabled = true, .mode = 1, .days = 30 } };
}

static struct extent extent(uint8_t n)
{
    struct extent e = { .code = { MATRIX_CAUCHY, 4, 2, 65536 }, .logical_bytes = 1000, .stored_bytes = 1000, .group = n,
                        .epoch = 3, .position = { 5, 4, 3, 2, 1, 0 }, .missing = 2, .class_k = 8, .class_m = 4,
                        .references = 6 };
    e.id.bytes[3] = n;
    return e;
}

static struct extent extents[2];
static void command_check(const struct meta_command *in)
{
    struct enc enc = ENC_INIT, again = ENC_INIT;
    struct meta_command out;
    meta_command_encode(&enc, in);
    assert_int_equal(meta_command_decode(enc_slice(&enc), &arena, &out), ERRC_OK);
    meta_command_encode(&again, &out);
    assert_true(slice_equal(enc_slice(&enc), enc_slice(&again)));
    enc_free(&enc);
    enc_free(&again);
}

/* Each of these must not be taken for one of level 1, and takes the leader's clock. */
static void newer_command_check(struct meta_command cmd, unsigned level)
{
    struct enc enc = ENC_INIT;
    struct meta_command out;
    for (unsigned named = 0; named < 2; named++) {
        cmd.request = named == 1 ? (struct meta_request){ { 1 }, 1025 } : (struct meta_request){ .number = 0 };
        command_check(&cmd);
        enc_reset(&enc);
        meta_command_encode(&enc, &cmd);
        assert_int_equal(meta_command_level(enc_slice(&enc)), level);
        meta_command_stamp(enc.data, enc.len, 123456789);
        assert_int_equal(meta_command_decode(enc_slice(&enc), &arena, &out), ERRC_OK);
        assert_int_equal(out.leader_ms, 123456789);
    }
    enc_free(&enc);
}

static void level_two_commands(void **state)
{
    (void)state;
    static const struct meta_document documents[] = { { META_DOC_ACL, { NULL, 0 }, { (const uint8_t *)"acl", 3 } } };
    const struct meta_attributes attributes = { .tags = text("tags"), .acl = text("acl"), .lock_mode = META_LOCK_COMPLIANCE,
                                                .hold = META_HOLD_ON, .retain_until_ms = 99 };
    const struct meta_packed packed[] = { { text("a"), 300, 0, 5, text("bytes") }, { text("b"), 2, 70000, 5, text("other") } };
    const struct meta_checksum newer = { .algorithm = CHECKSUM_XXHASH64, .type = 1, .value = text("01234567") };
    const struct meta_command cases[] = {
        { .type = META_CMD_BUCKET_CREATE, .bucket_create = { bucket(), 1, documents } },
        { .type = META_CMD_BUCKET_CREATE, .bucket_create = { .bucket = { .name = text("b"), .lock = { .enabled = true } } } },
        { .type = META_CMD_BUCKET_DELETE, .bucket_delete = { text("b"), 7 } },
        { .type = META_CMD_BUCKET_VERSIONING, .bucket_versioning = { text("b"), 2, 7 } },
        { .type = META_CMD_BUCKET_LOCK, .bucket_lock = { 7, { true, META_LOCK_GOVERNANCE, 0, 3, 0, 0 } } },
        { .type = META_CMD_DOCUMENT_PUT, .document_put = { 7, { META_DOC_METRICS, text("id"), text("value") }, true, SLICE_EMPTY } },
        { .type = META_CMD_VERSION_SET, .version_set = { 7, text("k"), true, { 1, 2, false }, 15, true, attributes } },
        { .type = META_CMD_OBJECT_PUT, .object_put = { .bucket_id = 7, .key = text("k"), .row = row(), .attributes = attributes } },
        { .type = META_CMD_OBJECT_ADOPT, .object_put = { .bucket_id = 7, .key = text("k"), .row = row(), .attributes = attributes } },
        { .type = META_CMD_OBJECT_PUT, .object_put = { .bucket_id = 7, .key = text("k"), .row = row(), .body = { .checksum = newer } } },
        { .type = META_CMD_UPLOAD_CREATE, .upload_create = { .key = text("k"), .row = { .checksum_algorithm = CHECKSUM_XXHASH128 } } },
        { .type = META_CMD_UPLOAD_PART, .upload_part = { .key = text("k"), .checksum = newer } },
        { .type = META_CMD_UPLOAD_COMPLETE, .upload_complete = { .key = text("k"), .checksum = newer } },
        { .type = META_CMD_OBJECT_DELETE, .object_delete = { .bucket_id = 7, .key = text("k"), .bypass = true } },
        { .type = META_CMD_OBJECT_DELETE, .object_delete = { .bucket_id = 7, .key = text("k"), .lock_time = true } },
        { .type = META_CMD_UPLOAD_CREATE, .upload_create = { .bucket_id = 7, .key = text("k"), .attributes = attributes } },
        { .type = META_CMD_IDENTITY_PUT, .identity_put = { text("a"), text("r"), false, true, 5 } },
        { .type = META_CMD_EXTENT_MOVES, .extent_moves = { extents[0] } },
        { .type = META_CMD_OBJECTS_PACK, .objects_pack = { 7, 8, 9, extents[0], 2, packed } },
        { .type = META_CMD_OBJECTS_UNPACK, .objects_pack = { .bucket_id = 7, .extent = extents[0], .count = 2, .objects = packed } },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        newer_command_check(cases[i], 2);
    }
}

static void level_three_commands(void **state)
{
    (void)state;
    const struct meta_attributes attributes = { .hold = META_HOLD_ON };
    const struct meta_object_put put = { .bucket_id = 7, .key = text("k"), .row = row(), .attributes = attributes };
    newer_command_check((struct meta_command){ .type = META_CMD_VERSION_ADOPT, .object_put = put }, 3);
}

static void level_four_commands(void **state)
{
    (void)state;
    static const struct meta_document document = { META_DOC_DEFAULT_CLASS, { NULL, 0 }, { (const uint8_t *)"xml", 3 } };
    const struct meta_attributes held = { .lock_mode = META_LOCK_GOVERNANCE, .event_hold = META_HOLD_ON, .event_years = 7 };
    const struct meta_object_put put = { .bucket_id = 7, .key = text("k"), .row = row(), .attributes = held };
    const struct meta_bucket_lock lock = { .enabled = true, .mode = META_LOCK_COMPLIANCE, .event_days = 30 };
    const struct meta_command cases[] = {
        { .type = META_CMD_BUCKET_CREATE, .bucket_create = { .bucket = { .name = text("b"), .lock = lock } } },
        { .type = META_CMD_BUCKET_CREATE, .bucket_create = { .bucket = { .name = text("b") }, .document_count = 1, .documents = &document } },
        { .type = META_CMD_BUCKET_LOCK, .bucket_lock = { 7, lock } },
        { .type = META_CMD_DOCUMENT_PUT, .document_put = { .bucket_id = 7, .document = document } },
        { .type = META_CMD_VERSION_SET, .version_set = { .key = text("k"), .parts = META_SET_RETENTION, .attributes = held } },
        { .type = META_CMD_OBJECT_PUT, .object_put = put },
        { .type = META_CMD_OBJECT_ADOPT, .object_put = put },
        { .type = META_CMD_VERSION_ADOPT, .object_put = put },
        { .type = META_CMD_UPLOAD_CREATE, .upload_create = { .key = text("k"), .attributes = held } },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        newer_command_check(cases[i], 4);
    }
}

/* What a program copies out of an answer (the row of a copied version, a bucket's record) makes no command of a higher level. */
static void level_one_stays_level_one(void **state)
{
    (void)state;
    struct meta_bucket plain = bucket();
    plain.lock = (struct meta_bucket_lock){ .enabled = false };
    const struct meta_command cases[] = {
        { .type = META_CMD_BUCKET_CREATE, .bucket_create = { .bucket = plain } },
        { .type = META_CMD_BUCKET_DELETE, .bucket_delete = { .name = text("b") } },
        { .type = META_CMD_OBJECT_PUT, .leader_ms = 5, .object_put = { .bucket_id = 7, .key = text("k"), .row = row() } },
        { .type = META_CMD_UPLOAD_CREATE, .upload_create = { .bucket_id = 7, .key = text("k"), .row = row() } },
        { .type = META_CMD_OBJECT_DELETE, .object_delete = { .bucket_id = 7, .key = text("k") } },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct enc enc = ENC_INIT, stamped = ENC_INIT;
        struct meta_command out;
        meta_command_encode(&enc, &cases[i]);
        enc_raw(&stamped, enc.data, enc.len);
        assert_int_equal(meta_command_level(enc_slice(&enc)), 1);
        meta_command_stamp(stamped.data, stamped.len, UINT64_MAX);
        assert_true(slice_equal(enc_slice(&enc), enc_slice(&stamped)));
        assert_int_equal(meta_command_decode(enc_slice(&enc), &arena, &out), ERRC_OK);
        assert_int_equal(out.leader_ms, 0);
        enc_free(&enc);
        enc_free(&stamped);
    }
}

/* What is in logs and maps of before groups had classes is what is still written for groups without one. */
static void groups_without_a_class_are_as_before(void **state)
{
    (void)state;
    static const uint8_t before[] = { 3, 4, 1, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 1 };
    struct meta_group group = { .id = 3, .epoch = 4, .disk_count = 1, .writable = true };
    struct meta_group decoded;
    struct enc enc = ENC_INIT;
    memset(group.disks[0].bytes, 9, ID_BYTES);
    meta_group_encode(&enc, &group);
    assert_int_equal(enc.len, sizeof(before));
    assert_memory_equal(enc.data, before, sizeof(before));
    struct dec dec = dec_of(slice_of(before, sizeof(before)));
    meta_group_decode(&dec, &decoded);
    assert_true(dec_done(&dec));
    assert_int_equal(decoded.class_k, 0);
    assert_true(decoded.writable);
    enc_free(&enc);
}

static void pairs_walk(void **state)
{
    (void)state;
    struct enc enc = ENC_INIT;
    struct meta_pair pair;
    size_t at = 0;
    meta_pairs_append(&enc, text("name"), text("value"));
    meta_pairs_append(&enc, text("n"), text(""));
    assert_true(meta_pairs_next(enc_slice(&enc), &at, &pair));
    assert_true(slice_equal_str(pair.value, "value"));
    assert_true(meta_pairs_next(enc_slice(&enc), &at, &pair));
    assert_true(slice_equal_str(pair.name, "n"));
    assert_false(meta_pairs_next(enc_slice(&enc), &at, &pair));
    at = 0;
    assert_false(meta_pairs_next(slice_of(enc.data, 7), &at, &pair));
    enc_free(&enc);
}

static void arrays_are_bounded(void **state)
{
    (void)state;
    struct arena small;
    struct meta_repair_reply reply;
    struct enc enc = ENC_INIT;
    struct meta_repair_reply in = { 2, extents };
    arena_init(&small, 100);
    meta_repair_reply_encode(&enc, &in);
    assert_int_equal(meta_repair_reply_decode(enc_slice(&enc), &small, &reply), ERRC_LIMIT);
    enc_reset(&enc);
    enc_uint(&enc, 99999); /* a count that the input can't hold allocates nothing */
    assert_int_equal(meta_repair_reply_decode(enc_slice(&enc), &small, &reply), ERRC_CORRUPT);
    enc_free(&enc);
    arena_done(&small);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(groups_without_a_class_are_as_before),
        cmocka_unit_test(level_two_commands),
        cmocka_unit_test(level_three_commands),
        cmocka_unit_test(level_four_commands),
        cmocka_unit_test(level_one_stays_level_one),
        cmocka_unit_test(pairs_walk),
        cmocka_unit_test(arrays_are_bounded),
    };
    arena_init(&arena, 1u << 30);
    for (uint8_t i = 0; i < 2; i++) {
        extents[i] = extent((uint8_t)(i + 1));
    }
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_done(&arena);
    return failed;
}
