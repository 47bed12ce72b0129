/* Packing: inline bytes leave for a shared extent and come back; what was deleted or changed meanwhile is passed over. */
#include "common/base/bytes.h"
#include "common/base/cluster_size.h"
#include "common/base/level.h"
#include "metadata/machine/key.h"
#include "metadata/machine/machine_audit.h"
#include "tests/lib/kv_memory.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#define EXTENT_BYTES (128u << 10)
#define OBJECT_BYTES 2000u

static const char *const names[] = { "a", "b", "c", "d" };
#define OBJECTS (sizeof(names) / sizeof(names[0]))

struct packing {
    struct fixture f;
    uint64_t bucket;
    uint8_t bytes[OBJECTS][OBJECT_BYTES];
    struct meta_packed objects[OBJECTS];
    struct extent extent;
};

static size_t table_count(struct fixture *f, enum key_table table)
{
    uint8_t byte = (uint8_t)table;
    return kv_memory_count_prefix(f->kv, slice_of(&byte, 1));
}

static void packing_open(struct packing *p, enum meta_versioning versioning)
{
    fixture_open(&p->f);
    p->bucket = fixture_bucket(&p->f, "bucket", versioning);
    for (uint32_t i = 0; i < OBJECTS; i++) {
        memset(p->bytes[i], 'a' + (int)i, OBJECT_BYTES);
        struct slice bytes = slice_of(p->bytes[i], OBJECT_BYTES);
        struct meta_command put = fixture_put_inline(&p->f, p->bucket, slice_str(names[i]), bytes);
        struct meta_result result = fixture_apply(&p->f, &put);
        assert_int_equal(result.outcome, META_OK);
        p->objects[i] = (struct meta_packed){ slice_str(names[i]), result.seq, i * OBJECT_BYTES, OBJECT_BYTES, bytes };
    }
    p->extent = fixture_extent(&p->f, EXTENT_BYTES);
}

static struct meta_result pack(struct packing *p, uint16_t type, uint32_t count)
{
    struct meta_command command = { .type = type };
    command.objects_pack = (struct meta_objects_pack){ .bucket_id = p->bucket, .session = p->f.session, .extent = p->extent,
                                                       .count = count, .objects = p->objects };
    return fixture_apply(&p->f, &command);
}

static struct meta_object_reply read_object(struct packing *p, const char *key)
{
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = p->bucket, .key = slice_str(key), .want_body = true,
                                      .want_data = true, .range_length = UINT64_MAX };
    return fixture_get(&p->f, &query);
}

static struct meta_repair_reply sparse(struct packing *p)
{
    struct meta_repair_reply reply;
    const struct meta_query query = { .type = META_QRY_SPARSE };
    assert_int_equal(meta_repair_reply_decode(fixture_query(&p->f, &query), &p->f.arena, &reply), ERRC_OK);
    return reply;
}

static void bytes_move_and_come_back(void **state)
{
    (void)state;
    struct packing p;
    packing_open(&p, META_VERSIONING_UNSET);
    assert_int_equal(pack(&p, META_CMD_OBJECTS_PACK, OBJECTS).value, OBJECTS);
    assert_int_equal(table_count(&p.f, TABLE_INLINE), 0);
    struct meta_object_reply reply = read_object(&p, "c");
    assert_int_equal(reply.extent_count, 1);
    assert_true(extent_id_equal(reply.extents[0].extent.id, p.extent.id));
    assert_int_equal(reply.extents[0].extent.packed, OBJECTS);
    assert_int_equal(reply.extents[0].extent.references, OBJECTS);
    assert_int_equal(reply.extents[0].offset, 2 * OBJECT_BYTES);
    assert_int_equal(reply.extents[0].length, OBJECT_BYTES);
    fixture_audit(&p.f);

    assert_int_equal(fixture_delete(&p.f, p.bucket, "a").outcome, META_OK);
    assert_int_equal(sparse(&p).count, 0);
    assert_int_equal(fixture_delete(&p.f, p.bucket, "d").outcome, META_OK);
    assert_int_equal(sparse(&p).count, 1);
    fixture_audit(&p.f);

    assert_int_equal(pack(&p, META_CMD_OBJECTS_UNPACK, OBJECTS).value, 2);
    assert_int_equal(sparse(&p).count, 0);
    reply = read_object(&p, "c");
    assert_int_equal(reply.extent_count, 0);
    assert_true(slice_equal(reply.inline_bytes, slice_of(p.bytes[2], OBJECT_BYTES)));
    assert_int_equal(fixture_status(&p.f).extents, 0);
    assert_int_equal(fixture_gc(&p.f).count, 1);
    assert_int_equal(pack(&p, META_CMD_OBJECTS_UNPACK, OBJECTS).outcome, META_STALE); /* again: nothing is there */
    fixture_close(&p.f);
}

static void backup_step(struct packing *p, enum meta_backup_step step, const char *destination, uint64_t oldest_index)
{
    const struct meta_command command = { .type = META_CMD_BACKUP_PUT,
                                          .backup_put = { (uint8_t)step, slice_str(destination), oldest_index } };
    assert_int_equal(fixture_apply(&p->f, &command).outcome, META_OK);
}

/* A backup has all objects in the pack. Then "a" and "d" are deleted, and "b" and "c" unpacked. */
static void packing_empty_after_backup(struct packing *p, uint8_t level)
{
    packing_open(p, META_VERSIONING_UNSET);
    fixture_level(&p->f, level);
    for (uint32_t i = 0; i < OBJECTS; i++) {
        p->objects[i].bytes = SLICE_EMPTY; /* no nonce is compared */
    }
    assert_int_equal(pack(p, META_CMD_OBJECTS_PACK, OBJECTS).value, OBJECTS);
    backup_step(p, META_BACKUP_BEGIN, "earlier", 0);
    assert_int_equal(fixture_delete(&p->f, p->bucket, "a").outcome, META_OK);
    assert_int_equal(fixture_delete(&p->f, p->bucket, "d").outcome, META_OK);
    for (uint32_t i = 0; i < OBJECTS; i++) {
        p->objects[i].bytes = slice_of(p->bytes[i], OBJECT_BYTES);
    }
    assert_int_equal(pack(p, META_CMD_OBJECTS_UNPACK, OBJECTS).value, 2);
    fixture_audit(&p->f);
}

static bool is_pack_kept(struct packing *p)
{
    const struct meta_gc_reply page = fixture_gc(&p->f);
    assert_int_equal(page.count, 1);
    return page.items[0].kind == META_GC_KEPT;
}

static void an_emptied_pack_waits_for_its_last_inline_object(void **state)
{
    (void)state;
    struct packing p;
    packing_empty_after_backup(&p, LEVEL_MOVED_FROM);
    assert_true(is_pack_kept(&p));
    assert_int_equal(fixture_delete(&p.f, p.bucket, "b").outcome, META_OK);
    assert_true(is_pack_kept(&p));

    p.extent = fixture_extent(&p.f, EXTENT_BYTES);
    p.objects[0] = p.objects[2];
    p.objects[0].bytes = SLICE_EMPTY;
    assert_int_equal(pack(&p, META_CMD_OBJECTS_PACK, 1).value, 1);
    assert_false(is_pack_kept(&p));
    fixture_collect(&p.f);
    fixture_close(&p.f);
}

static void an_emptied_pack_waits_only_for_earlier_backups(void **state)
{
    (void)state;
    struct packing p;
    packing_empty_after_backup(&p, LEVEL_MOVED_FROM);
    const uint64_t emptied_index = fixture_gc(&p.f).items[0].index;
    backup_step(&p, META_BACKUP_BEGIN, "a later one", 0);
    backup_step(&p, META_BACKUP_SET, "earlier", emptied_index - 1);
    assert_true(is_pack_kept(&p));
    backup_step(&p, META_BACKUP_SET, "earlier", emptied_index);
    assert_false(is_pack_kept(&p));
    fixture_close(&p.f);
}

/* The previous release can read neither the record nor the answer. */
static void no_pack_is_kept_during_an_upgrade(void **state)
{
    (void)state;
    struct packing p;
    packing_empty_after_backup(&p, LEVEL_MOVED_FROM - 1);
    assert_false(is_pack_kept(&p));
    fixture_close(&p.f);
}

static void what_changed_meanwhile_stays(void **state)
{
    (void)state;
    struct packing p;
    packing_open(&p, META_VERSIONING_ENABLED);
    assert_int_equal(fixture_put(&p.f, p.bucket, "a", "newer").outcome, META_OK);
    struct meta_version_ref b = { .seq = p.objects[1].seq, .nonce = read_object(&p, "b").row.nonce };
    assert_int_equal(fixture_delete_version(&p.f, p.bucket, "b", b).outcome, META_OK);
    assert_int_equal(pack(&p, META_CMD_OBJECTS_PACK, OBJECTS).value, 3); /* an older version goes too */
    assert_true(slice_equal_str(read_object(&p, "a").inline_bytes, "newer"));
    assert_int_equal(read_object(&p, "b").outcome, META_NO_KEY);
    assert_int_equal(read_object(&p, "c").extents[0].extent.packed, OBJECTS);
    fixture_close(&p.f);
}

static void refused(void **state)
{
    (void)state;
    struct packing p;
    packing_open(&p, META_VERSIONING_UNSET);
    struct meta_packed first = p.objects[0];
    p.objects[0] = p.objects[1]; /* twice the same */
    assert_int_equal(pack(&p, META_CMD_OBJECTS_PACK, OBJECTS).outcome, META_INVALID);
    p.objects[0] = first;
    assert_int_equal(pack(&p, META_CMD_OBJECTS_PACK, 0).outcome, META_INVALID);
    p.objects[3].offset = EXTENT_BYTES - 1;
    struct meta_result beyond = pack(&p, META_CMD_OBJECTS_PACK, OBJECTS); /* beyond the extent */
    assert_int_equal(beyond.outcome, META_INVALID);
    assert_int_equal(beyond.value, 0); /* none of them moved */
    assert_int_equal(table_count(&p.f, TABLE_INLINE), OBJECTS);
    p.objects[3].offset = 3 * OBJECT_BYTES;
    assert_int_equal(pack(&p, META_CMD_OBJECTS_PACK, OBJECTS).value, OBJECTS);
    p.extent = fixture_extent(&p.f, EXTENT_BYTES);
    assert_int_equal(pack(&p, META_CMD_OBJECTS_PACK, OBJECTS).outcome, META_STALE); /* none is inline any more */

    /* A copy may not share: it would keep the extent from being emptied. */
    const struct meta_object_reply source = read_object(&p, "b");
    const struct extent_ref ref = { .extent = source.extents[0].extent.id, .offset = source.extents[0].offset, .length = OBJECT_BYTES };
    struct meta_command copy = fixture_put_inline(&p.f, p.bucket, slice_str("copy"), SLICE_EMPTY);
    copy.object_put.row.size = OBJECT_BYTES;
    copy.object_put.body.data_kind = META_DATA_EXTENTS;
    copy.object_put.body.ref_count = 1;
    copy.object_put.body.refs = &ref;
    assert_int_equal(fixture_apply(&p.f, &copy).outcome, META_STALE);
    fixture_close(&p.f);
}

/* Pages stop at the end of a bucket and at the bytes that were asked for, leave out what is not to be packed, and go on where they
 * were. */
static void pages(void **state)
{
    (void)state;
    struct packing p;
    packing_open(&p, META_VERSIONING_UNSET);
    assert_int_equal(fixture_put(&p.f, p.bucket, "bb", "small").outcome, META_OK);
    struct meta_command classed = fixture_put_inline(&p.f, p.bucket, slice_str("ab"), slice_of(p.bytes[0], OBJECT_BYTES));
    classed.object_put.row.storage_class = slice_str("SMALL");
    assert_int_equal(fixture_apply(&p.f, &classed).outcome, META_OK);
    uint64_t other = fixture_bucket(&p.f, "other", META_VERSIONING_UNSET);
    struct meta_command put = fixture_put_inline(&p.f, other, slice_str("z"), slice_of(p.bytes[0], OBJECT_BYTES));
    assert_int_equal(fixture_apply(&p.f, &put).outcome, META_OK);
    static const unsigned expected[] = { 3, 1, 1 };
    struct meta_query query = { .type = META_QRY_INLINE, .limit = 1000, .range_length = 3 * OBJECT_BYTES };
    struct meta_inline_reply reply = { .more = true };
    for (unsigned i = 0; i < 3; i++) {
        assert_true(reply.more);
        assert_int_equal(meta_inline_reply_decode(fixture_query(&p.f, &query), &p.f.arena, &reply), ERRC_OK);
        assert_int_equal(reply.count, expected[i]);
        assert_int_equal(reply.bucket_id, i < 2 ? p.bucket : other);
        query.bucket_id = reply.bucket_id;
        query.key = reply.key;
        query.marker_seq = reply.seq;
    }
    assert_false(reply.more);
    struct meta_command record;
    assert_int_equal(meta_command_decode(reply.objects[0].record, &p.f.arena, &record), ERRC_OK);
    assert_int_equal(record.type, META_CMD_OBJECT_PUT);
    assert_true(slice_equal_str(record.object_put.key, "z"));
    assert_true(slice_equal(record.object_put.body.inline_bytes, slice_of(p.bytes[0], OBJECT_BYTES)));
    fixture_close(&p.f);
}

/* After a rebuild: a packed object whose version nobody knows. Older versions first, each once, below nothing that is newer. */
static void adopted(void **state)
{
    (void)state;
    static const enum meta_versioning states[] = { META_VERSIONING_UNSET, META_VERSIONING_ENABLED };
    for (unsigned s = 0; s < 2; s++) {
        struct packing p;
        packing_open(&p, states[s]);
        uint64_t before = fixture_status(&p.f).versions;
        struct meta_command versions[3];
        for (unsigned i = 0; i < 3; i++) {
            versions[i] = fixture_put_inline(&p.f, p.bucket, slice_str("late"), slice_of(p.bytes[i], OBJECT_BYTES));
            versions[i].type = META_CMD_OBJECT_ADOPT;
        }
        if (s > 0) { /* a clock was set back */
            versions[1].object_put.row.mtime_ms = versions[0].object_put.row.mtime_ms;
        }
        for (unsigned i = 0; i < 3; i++) {
            assert_int_equal(fixture_apply(&p.f, &versions[i]).outcome, META_OK);
            assert_int_equal(fixture_apply(&p.f, &versions[i]).outcome, META_EXISTS);
            assert_int_equal(fixture_apply(&p.f, &versions[0]).outcome, i > s ? META_PRECONDITION : META_EXISTS);
        }
        assert_true(slice_equal(read_object(&p, "late").inline_bytes, slice_of(p.bytes[2], OBJECT_BYTES)));
        assert_int_equal(fixture_status(&p.f).versions - before, s == 0 ? 1 : 3);
        struct meta_command empty = versions[2];
        empty.object_put.row.size = 0;
        empty.object_put.body.data_kind = META_DATA_NONE;
        assert_int_equal(fixture_apply(&p.f, &empty).outcome, META_INVALID);
        fixture_close(&p.f);
    }
}

/* ---- the queue ---- */

static struct meta_inline_reply queue_page(struct packing *p, uint64_t bucket_bytes_min)
{
    const struct meta_query query = {
        .type = META_QRY_INLINE, .limit = PACK_OBJECT_BYTES_MIN, .range_length = EXTENT_BYTES, .from = bucket_bytes_min
    };
    struct meta_inline_reply reply;
    assert_int_equal(meta_inline_reply_decode(fixture_query(&p->f, &query), &p->f.arena, &reply), ERRC_OK);
    return reply;
}

static void queue_check(struct packing *p, size_t count)
{
    assert_int_equal(table_count(&p->f, TABLE_PACK_QUEUE), count);
    assert_int_equal(queue_page(p, 1).count, count);
    fixture_audit(&p->f);
}

static void class_set(struct packing *p, const char *key, const char *class)
{
    const struct meta_row row = read_object(p, key).row;
    struct meta_command move = { .type = META_CMD_VERSION_MOVE };
    move.version_move = (struct meta_version_move){ .bucket_id = p->bucket,
                                                    .key = slice_str(key),
                                                    .seq = row.seq,
                                                    .nonce = row.nonce,
                                                    .sets_class = true,
                                                    .storage_class = slice_str(class) };
    assert_int_equal(fixture_apply(&p->f, &move).outcome, META_OK);
}

static void the_queue_follows_the_objects(void **state)
{
    (void)state;
    struct packing p;
    packing_open(&p, META_VERSIONING_UNSET);
    assert_int_equal(table_count(&p.f, TABLE_PACK_QUEUE), 0);
    assert_false(queue_page(&p, 1).is_from_queue);
    fixture_level(&p.f, LEVEL_LARGE);
    queue_check(&p, OBJECTS);
    assert_int_equal(pack(&p, META_CMD_OBJECTS_PACK, OBJECTS).value, OBJECTS);
    queue_check(&p, 0);
    assert_int_equal(pack(&p, META_CMD_OBJECTS_UNPACK, OBJECTS).value, OBJECTS);
    queue_check(&p, OBJECTS);
    assert_int_equal(queue_page(&p, 1).queued_bytes, OBJECTS * OBJECT_BYTES);
    assert_int_equal(fixture_delete(&p.f, p.bucket, "a").outcome, META_OK);
    assert_int_equal(fixture_put(&p.f, p.bucket, "b", "tiny").outcome, META_OK);
    class_set(&p, "c", "SMALL");
    queue_check(&p, 1);
    class_set(&p, "c", "");
    queue_check(&p, 2);
    fixture_close(&p.f);
}

static const struct kv_vt *real_vt;
static unsigned rows_passed;

static void counting_next(struct kv_iterator *it)
{
    rows_passed++;
    real_vt->iterator_next(it);
}

static void a_pass_reads_neither_tiny_objects_nor_small_remainders(void **state)
{
    (void)state;
    enum { TINY = 300 };
    struct packing p;
    packing_open(&p, META_VERSIONING_ENABLED);
    fixture_level(&p.f, LEVEL_LARGE);
    for (unsigned i = 0; i < TINY; i++) {
        assert_int_equal(fixture_put(&p.f, p.bucket, "a", "tiny").outcome, META_OK);
    }
    struct kv_vt counting = *p.f.kv->vt;
    real_vt = p.f.kv->vt;
    counting.iterator_next = counting_next;
    p.f.kv->vt = &counting;
    assert_int_equal(queue_page(&p, OBJECTS * OBJECT_BYTES + 1).count, 0);
    assert_int_equal(rows_passed, OBJECTS);
    assert_int_equal(queue_page(&p, OBJECTS * OBJECT_BYTES).count, OBJECTS);
    assert_int_equal(rows_passed, 3 * OBJECTS);
    assert_int_equal(queue_page(&p, 0).count, OBJECTS); /* without the queue */
    assert_int_equal(rows_passed, 4 * OBJECTS + TINY);
    p.f.kv->vt = real_vt;
    fixture_close(&p.f);
}

static void on_found(void *data, const char *kind, const char *text)
{
    (void)text;
    assert_string_equal(kind, "pack_queue");
    ++*(unsigned *)data;
}

static void the_audit_finds_missing_and_surplus_rows(void **state)
{
    (void)state;
    struct packing p;
    struct key key;
    struct audit_counts counts;
    unsigned found = 0;
    packing_open(&p, META_VERSIONING_UNSET);
    fixture_level(&p.f, LEVEL_LARGE);
    struct kv *kv = p.f.kv;
    struct kv_batch *batch = kv->vt->batch_create(kv);
    key_version(&key, TABLE_PACK_QUEUE, p.bucket, p.objects[0].key, p.objects[0].seq);
    kv->vt->batch_delete(batch, key_slice(&key));
    key_version(&key, TABLE_PACK_QUEUE, p.bucket, slice_str("absent"), 1);
    kv->vt->batch_put(batch, key_slice(&key), slice_str("x"));
    assert_int_equal(kv->vt->write(kv, batch, NULL), ERRC_OK);
    kv->vt->batch_destroy(batch);
    assert_int_equal(machine_audit(kv, &(struct machine_audit){ .found = on_found, .data = &found }, &counts, NULL), ERRC_OK);
    assert_int_equal(found, 2);
    assert_int_equal(queue_page(&p, 1).count, OBJECTS - 1);
    fixture_close_damaged(&p.f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bytes_move_and_come_back),
        cmocka_unit_test(an_emptied_pack_waits_for_its_last_inline_object),
        cmocka_unit_test(an_emptied_pack_waits_only_for_earlier_backups),
        cmocka_unit_test(no_pack_is_kept_during_an_upgrade),
        cmocka_unit_test(what_changed_meanwhile_stays),
        cmocka_unit_test(refused),
        cmocka_unit_test(pages),
        cmocka_unit_test(adopted),
        cmocka_unit_test(the_queue_follows_the_objects),
        cmocka_unit_test(a_pass_reads_neither_tiny_objects_nor_small_remainders),
        cmocka_unit_test(the_audit_finds_missing_and_surplus_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
