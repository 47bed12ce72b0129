/*
 * Goal: whoever uses an extent is found: versions with extents of their own, completed uploads, uploads under way; nobody else.
 *
 * Method: one of each, and each extent asked for alone and all at once.
 */
#include "metadata/machine/machine_users.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define BYTES 1000000
#define EXTENTS 5

struct world {
    struct fixture f;
    uint64_t bucket;
    struct extent extents[EXTENTS];
    char found[256];
};

static void on_user(void *data, const struct machine_user *user)
{
    struct world *w = data;
    size_t at = strlen(w->found);
    (void)snprintf(w->found + at, sizeof(w->found) - at, "%.*s/%.*s ", (int)user->bucket.len, (const char *)user->bucket.data,
                   (int)user->key.len, (const char *)user->key.data);
}

static const char *users_of(struct world *w, unsigned first, unsigned count)
{
    struct extent_id ids[EXTENTS];
    struct error e = ERROR_INIT;
    const struct machine_audit audit = { .cancel = NULL };
    const struct machine_users users = { .extents = ids, .extent_count = count, .found = on_user, .data = w };
    for (unsigned i = 0; i < count; i++) {
        ids[i] = w->extents[first + i].id;
    }
    w->found[0] = '\0';
    assert_int_equal(machine_users(w->f.kv, &audit, &users, &e), ERRC_OK);
    return w->found;
}

static void object_put(struct world *w, const char *name, unsigned extent)
{
    struct extent_ref ref = { .extent = w->extents[extent].id, .length = BYTES };
    struct meta_command cmd = fixture_put_inline(&w->f, w->bucket, slice_str(name), SLICE_EMPTY);
    cmd.object_put.row.size = BYTES;
    cmd.object_put.body = (struct meta_body){ .data_kind = META_DATA_EXTENTS, .ref_count = 1, .refs = &ref };
    cmd.object_put.session = w->f.session;
    cmd.object_put.extent_count = 1;
    cmd.object_put.extents = &w->extents[extent];
    assert_int_equal(fixture_apply(&w->f, &cmd).outcome, META_OK);
}

/* An upload of one part, completed or not. */
static void upload_put(struct world *w, const char *name, unsigned extent, bool complete)
{
    struct extent_ref ref = { .extent = w->extents[extent].id, .length = BYTES };
    const struct slice etag = slice_str("0123456789abcdef");
    struct meta_command create = { .type = META_CMD_UPLOAD_CREATE };
    struct meta_command part = { .type = META_CMD_UPLOAD_PART };
    struct meta_command end = { .type = META_CMD_UPLOAD_COMPLETE };
    create.upload_create.bucket_id = w->bucket;
    create.upload_create.key = slice_str(name);
    create.upload_create.nonce[0] = (uint8_t)(extent + 1);
    const struct meta_result created = fixture_apply(&w->f, &create);
    assert_int_equal(created.outcome, META_OK);
    part.upload_part = (struct meta_upload_part){
        .bucket_id = w->bucket, .key = slice_str(name), .number = 1, .size = BYTES, .etag_md5 = etag, .session = w->f.session,
        .ref_count = 1, .refs = &ref, .extent_count = 1, .extents = &w->extents[extent], .part_id = { (uint8_t)(extent + 1) },
    };
    memcpy(part.upload_part.upload_id, created.upload_id, sizeof(created.upload_id));
    assert_int_equal(fixture_apply(&w->f, &part).outcome, META_OK);
    const struct meta_complete_part listed = { .number = 1, .etag_md5 = etag };
    end.upload_complete = (struct meta_upload_complete){
        .bucket_id = w->bucket, .key = slice_str(name), .size = BYTES, .nonce = extent + 1, .mtime_ms = 1,
        .part_count = 1, .parts = &listed,
    };
    memcpy(end.upload_complete.upload_id, created.upload_id, sizeof(created.upload_id));
    assert_int_equal(complete ? fixture_apply(&w->f, &end).outcome : META_OK, META_OK);
}

static void all_kinds_of_users_are_found(void **state)
{
    (void)state;
    static const char *const expected[EXTENTS] = { "bucket/a ", "bucket/a ", "bucket/whole ", "bucket/ ", "" };
    struct world w = { .bucket = 0 };
    fixture_open(&w.f);
    w.bucket = fixture_bucket(&w.f, "bucket", META_VERSIONING_ENABLED);
    for (unsigned i = 0; i < EXTENTS; i++) {
        w.extents[i] = fixture_extent(&w.f, BYTES);
    }
    object_put(&w, "a", 0);
    object_put(&w, "a", 1);
    upload_put(&w, "whole", 2, true);
    upload_put(&w, "half", 3, false);
    fixture_put(&w.f, w.bucket, "inline", "bytes");
    for (unsigned i = 0; i < EXTENTS; i++) {
        assert_string_equal(users_of(&w, i, 1), expected[i]);
    }
    assert_string_equal(users_of(&w, 0, EXTENTS), "bucket/ bucket/a bucket/a bucket/whole ");
    fixture_close(&w.f);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(all_kinds_of_users_are_found) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
