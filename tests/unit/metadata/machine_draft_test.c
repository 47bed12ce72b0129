/*
 * The overlay against a plain map, and the rules of drafts one by one. In addition, fixture_close() replays the log of every machine
 * test through drafts (tests/lib/draft_replay.h). The store here is a mock in memory, whose calls are counted and can fail.
 */
#include "metadata/machine/machine_draft.h"
#include "metadata/machine/overlay.h"
#include "tests/lib/kv_memory.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static struct fixture f;
static uint64_t bucket, seed;
static const struct kv_vt *memory_vt;
static struct kv_vt mock_vt;
static unsigned get_count, write_count;
static void (*during_write)(void);

static enum errc counted_get(struct kv *kv, struct slice key, bool cached_only, struct enc *ret_value, struct error *e)
{
    get_count++;
    return memory_vt->get(kv, key, cached_only, ret_value, e);
}

static enum errc counted_write(struct kv *kv, struct kv_batch *batch, struct error *e)
{
    write_count++;
    if (during_write != NULL) {
        during_write();
    }
    return memory_vt->write(kv, batch, e);
}

static struct kv *mock_create(void)
{
    struct kv *kv = kv_memory_create();
    memory_vt = kv->vt;
    mock_vt = *memory_vt;
    mock_vt.get = counted_get;
    mock_vt.write = counted_write;
    kv->vt = &mock_vt;
    return kv;
}

/* ---- the overlay ---- */

static unsigned below(unsigned end)
{
    return (unsigned)(fixture_random(&seed) >> 33) % end;
}

static struct slice random_key(void)
{
    static const char text[] = "aabacadbbcbdccdda";
    const unsigned at = below(sizeof(text) - 3);
    return slice_of(text + at, 1 + below(3));
}

/* The same seed gives the same batch. */
static void random_write(struct kv *kv, uint64_t batch_seed)
{
    struct kv_batch *batch = kv->vt->batch_create(kv);
    seed = batch_seed;
    const struct slice first = random_key(), end = random_key();
    if (below(4) == 0 && slice_compare(first, end) < 0) {
        kv->vt->batch_delete_range(batch, first, end);
    }
    for (unsigned i = 0; i < 8; i++) {
        const struct slice key = random_key();
        if (below(3) == 0) {
            kv->vt->batch_delete(batch, key);
        } else {
            kv->vt->batch_put(batch, key, slice_skip(random_key(), 1));
        }
    }
    assert_int_equal(kv->vt->write(kv, batch, NULL), ERRC_OK);
    kv->vt->batch_destroy(batch);
}

static void random_read(struct kv *kv, uint64_t read_seed, struct enc *seen)
{
    seed = read_seed;
    const struct slice first = random_key(), end = below(3) == 0 ? SLICE_EMPTY : random_key(), key = random_key();
    enc_u8(seen, (uint8_t)kv->vt->get(kv, key, false, seen, NULL));
    struct kv_iterator *it = kv->vt->iterate(kv, first, end);
    for (kv->vt->iterator_seek(it, key); kv->vt->iterator_valid(it); kv->vt->iterator_next(it)) {
        enc_bytes(seen, kv->vt->iterator_key(it));
        enc_bytes(seen, kv->vt->iterator_value(it));
    }
    kv->vt->iterator_destroy(it);
}

static void reads_compare(struct kv *model, struct kv *overlay, uint64_t round)
{
    struct enc expected = ENC_INIT, seen = ENC_INIT;
    for (uint64_t i = 0; i < 20; i++) {
        random_read(model, round * 20 + i, &expected);
        random_read(overlay, round * 20 + i, &seen);
    }
    assert_true(slice_equal(enc_slice(&expected), enc_slice(&seen)));
    enc_free(&expected);
    enc_free(&seen);
}

/* Of four layers, the store has the older two as well. */
static void an_overlay_reads_like_a_map(void **state)
{
    (void)state;
    struct kv *store = kv_memory_create(), *model = kv_memory_create();
    struct row_list layers[4] = { 0 }, nothing = { 0 };
    struct overlay overlay;
    overlay_init(&overlay, store);
    for (uint64_t round = 1; round <= 2000; round++) {
        if (overlay.layer_count == 4) {
            overlay_drop_oldest(&overlay);
            row_list_done(&layers[round % 4]);
        }
        row_list_init(&layers[round % 4]);
        overlay_push(&overlay, &layers[round % 4], &nothing);
        random_write(&overlay.kv, round);
        random_write(model, round);
        if (round > 2) {
            random_write(store, round - 2);
        }
        reads_compare(model, &overlay.kv, round);
    }
    for (unsigned i = 0; i < 4; i++) {
        row_list_done(&layers[i]);
    }
    store->vt->close(store);
    model->vt->close(model);
}

static enum errc damaged(struct kv_iterator *it, struct error *e)
{
    (void)it;
    return error_set(e, ERRC_CORRUPT, "a damaged block");
}

static void a_layer_does_not_hide_a_failed_iterator(void **state)
{
    (void)state;
    struct row_list layer, nothing = { 0 };
    struct overlay overlay;
    const struct slice first = slice_str("a"), end = slice_str("z");
    overlay_init(&overlay, mock_create());
    mock_vt.iterator_error = damaged;
    row_list_init(&layer);
    row_list_put(&layer, slice_str("m"), &first);
    overlay_push(&overlay, &layer, &nothing);
    const struct kv_vt *vt = overlay.kv.vt;
    struct kv_iterator *it = vt->iterate(&overlay.kv, first, end);
    vt->iterator_seek(it, first);
    assert_false(vt->iterator_valid(it));
    assert_int_equal(vt->iterator_error(it, NULL), ERRC_CORRUPT);
    vt->iterator_destroy(it);
    struct kv_batch *batch = vt->batch_create(&overlay.kv);
    vt->batch_delete_range(batch, first, end);
    assert_int_equal(vt->write(&overlay.kv, batch, NULL), ERRC_CORRUPT);
    vt->batch_destroy(batch);
    row_list_done(&layer);
    mock_vt.close(overlay.store);
}

/* ---- drafts ---- */

static int setup(void **state)
{
    (void)state;
    during_write = NULL;
    fixture_open_on(&f, mock_create());
    bucket = fixture_bucket(&f, "bucket", META_VERSIONING_UNSET);
    (void)fixture_put(&f, bucket, "old", "1");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fixture_close(&f);
    return 0;
}

static struct slice encoded(struct meta_command command)
{
    enc_reset(&f.command);
    meta_command_encode(&f.command, &command);
    return arena_copy(&f.arena, enc_slice(&f.command));
}

static struct slice put_of(const char *key)
{
    return encoded(fixture_put_inline(&f, bucket, slice_str(key), slice_str("22")));
}

static struct machine_draft *decided(struct machine_draft *draft, const struct slice *commands, unsigned count)
{
    struct error e = ERROR_INIT;
    machine_draft_begin(draft);
    f.index++;
    for (unsigned i = 0; i < count; i++) {
        assert_int_equal(machine_draft_decide(draft, f.index, i, &commands[i], &f.result, &e), ERRC_OK);
    }
    machine_draft_hash(draft);
    return draft;
}

static void finish(struct machine_draft *draft)
{
    assert_int_equal(machine_draft_write(draft, NULL), ERRC_OK);
    machine_draft_close(draft);
}

static void queries_and_their_cache_follow_the_write(void **state)
{
    (void)state;
    const struct meta_bucket_versioning enable = { .name = slice_str("bucket"), .versioning = META_VERSIONING_ENABLED };
    const struct slice commands[] = { encoded((struct meta_command){ .type = META_CMD_BUCKET_VERSIONING, .bucket_versioning = enable }),
                                      put_of("old") };
    struct machine_draft *draft = decided(machine_draft_create(f.machine), commands, 2);
    const struct meta_object_reply before = fixture_head(&f, bucket, "old");
    finish(draft);
    const struct meta_object_reply after = fixture_head(&f, bucket, "old");
    assert_int_equal(before.row.size, 1);
    assert_int_equal(before.bucket.versioning, META_VERSIONING_UNSET);
    assert_int_equal(after.row.size, 2);
    assert_int_equal(after.bucket.versioning, META_VERSIONING_ENABLED);
}

static void a_value_read_before_a_write_is_not_used(void **state)
{
    (void)state;
    const struct slice put = put_of("new");
    struct machine_draft *first = machine_draft_create(f.machine), *second = machine_draft_create(f.machine);
    machine_draft_look_ahead(second, put);
    finish(decided(first, &put, 1));
    finish(decided(second, &put, 1));
    assert_int_equal(fixture_status(&f).objects, 2);
}

static void nothing_is_written_after_a_failed_write(void **state)
{
    (void)state;
    const struct slice puts[] = { put_of("a"), put_of("b") };
    struct machine_draft *first = decided(machine_draft_create(f.machine), &puts[0], 1);
    struct machine_draft *second = decided(machine_draft_create(f.machine), &puts[1], 1);
    kv_memory_fail_writes(f.kv, true);
    assert_int_equal(machine_draft_write(first, NULL), ERRC_IO);
    kv_memory_fail_writes(f.kv, false);
    assert_int_equal(machine_draft_write(second, NULL), ERRC_INTERNAL);
    machine_draft_close(first);
    machine_draft_close(second);
    assert_int_equal(machine_skip_to(f.machine, f.index + 1, 0, NULL), ERRC_INTERNAL);
    fixture_reopen(&f);
    assert_int_equal(fixture_status(&f).objects, 1);
}

static void puts_are_decided_without_a_read_and_share_one_write(void **state)
{
    (void)state;
    const struct slice puts[] = { put_of("a"), put_of("b"), put_of("a"), put_of("old") };
    struct machine_draft *draft = machine_draft_create(f.machine);
    get_count = write_count = 0;
    for (unsigned i = 0; i < 4; i++) {
        machine_draft_look_ahead(draft, puts[i]);
    }
    assert_int_equal(get_count, 4); /* three keys and the body of the old object */
    finish(decided(draft, puts, 4));
    assert_int_equal(get_count, 4);
    assert_int_equal(write_count, 1);
}

static void tags_read(void)
{
    assert_true(slice_equal_str(fixture_head(&f, bucket, "old").attributes.tags, "t"));
}

/* It would wait for ever here, because it runs inside the write. */
static void a_query_of_several_rows_does_not_wait_for_the_writer(void **state)
{
    (void)state;
    const struct slice put = put_of("new");
    (void)fixture_set(&f, bucket, "old", NULL, META_SET_TAGS, (struct meta_attributes){ .tags = slice_str("t") });
    during_write = tags_read;
    finish(decided(machine_draft_create(f.machine), &put, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_overlay_reads_like_a_map),
        cmocka_unit_test(a_layer_does_not_hide_a_failed_iterator),
        cmocka_unit_test_setup_teardown(queries_and_their_cache_follow_the_write, setup, teardown),
        cmocka_unit_test_setup_teardown(a_value_read_before_a_write_is_not_used, setup, teardown),
        cmocka_unit_test_setup_teardown(nothing_is_written_after_a_failed_write, setup, teardown),
        cmocka_unit_test_setup_teardown(puts_are_decided_without_a_read_and_share_one_write, setup, teardown),
        cmocka_unit_test_setup_teardown(a_query_of_several_rows_does_not_wait_for_the_writer, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
