/* Small objects in a shared extent: none crosses a cell, all fit, and what was laid out is read back; damaged extents are refused. */
#include "common/base/bytes.h"
#include "common/base/mem.h"
#include "erasure/geometry.h"
#include "upkeep/pack_layout.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#define NAME_BYTES 24

struct objects {
    uint8_t bytes[8192];
    char names[PACKED_OBJECTS_MAX + 1][NAME_BYTES];
};

static struct meta_object_put object(struct objects *o, unsigned i, size_t length)
{
    (void)snprintf(o->names[i], NAME_BYTES, "folder/object-%04u", i);
    memset(o->bytes, (int)(i % 251 + 1), sizeof(o->bytes));
    return (struct meta_object_put){
        .bucket_id = 7,
        .key = slice_str(o->names[i]),
        .row = { .size = length, .etag = slice_str("e"), .mtime_ms = 1000 + i },
        .body = { .data_kind = META_DATA_INLINE, .inline_bytes = slice_of(o->bytes, length) },
    };
}

static void all_come_back(unsigned k, size_t bytes_min, size_t bytes_max)
{
    struct pack *pack = mem_zalloc(sizeof(*pack));
    struct objects *objects = mem_zalloc(sizeof(*objects));
    struct meta_objects_pack read;
    struct arena arena;
    unsigned seed = k;
    unsigned count = 0;
    uint64_t total = 0;
    arena_init(&arena, 8u << 20);
    pack_begin(pack, k);
    for (;; count++) {
        size_t length = bytes_min + (size_t)rand_r(&seed) % (bytes_max - bytes_min + 1);
        struct meta_object_put put = object(objects, count, length);
        if (!pack_add(pack, count + 1, &(struct meta_command){ .object_put = put })) {
            break;
        }
        total += length;
    }
    assert_true(pack->full);
    struct slice extent = pack_finish(pack);
    assert_int_equal(extent.len, pack_bytes(k));
    assert_true(total >= extent.len / 4 * 3); /* what is not data is entries and the ends of cells */
    struct meta_command *records = arena_zalloc(&arena, PACKED_OBJECTS_MAX * sizeof(*records));
    assert_int_equal(pack_read(extent, &arena, &read, records), ERRC_OK);
    assert_int_equal(read.bucket_id, 7);
    assert_int_equal(read.count, count);
    uint32_t cell = geometry_cell_bytes(extent.len, k);
    for (unsigned i = 0; i < count; i++) {
        const struct meta_packed *in = &read.objects[i];
        assert_int_equal(in->offset / cell, (in->offset + in->length - 1) / cell);
        assert_true(slice_equal_str(in->key, objects->names[i]));
        assert_int_equal(in->seq, i + 1);
        assert_int_equal(pack->objects[i].bytes.len, sizeof(records[i].object_put.row.nonce));
        assert_true(slice_equal(records[i].object_put.key, in->key));
        assert_int_equal(records[i].object_put.row.mtime_ms, 1000 + i);
        assert_int_equal(in->offset, pack->objects[i].offset);
        for (uint32_t at = 0; at < in->length; at++) {
            assert_int_equal(in->bytes.data[at], i % 251 + 1);
        }
    }
    pack_done(pack);
    arena_done(&arena);
    mem_free(objects);
    mem_free(pack);
}

static void objects_come_back(void **state)
{
    (void)state;
    for (unsigned k = 2; k <= CODE_K_MAX; k++) {
        all_come_back(k, PACK_OBJECT_BYTES_MIN, 8192);
        all_come_back(k, 4096, 4096);
        all_come_back(k, PACK_OBJECT_BYTES_MIN, PACK_OBJECT_BYTES_MIN);
    }
}

static void damage_is_refused(void **state)
{
    (void)state;
    struct pack *pack = mem_zalloc(sizeof(*pack));
    struct objects *objects = mem_zalloc(sizeof(*objects));
    struct meta_objects_pack read;
    struct arena arena;
    struct meta_object_put put = object(objects, 0, 2000);
    pack_begin(pack, 4);
    assert_true(pack_add(pack, 1, &(struct meta_command){ .object_put = put }));
    struct slice extent = pack_finish(pack);
    uint8_t *end = pack->data + extent.len - 4;
    uint32_t entries = load_le32(end);
    arena_init(&arena, 1u << 20);
    for (uint32_t i = 1; i <= entries; i++) { /* each byte of the entries: any answer but a read beyond the extent */
        uint8_t kept = end[-(int)i];
        end[-(int)i] ^= 0xff;
        if (pack_read(extent, &arena, &read, NULL) == ERRC_OK && read.count > 0) {
            assert_true(read.objects[0].offset + (uint64_t)read.objects[0].length <= extent.len);
        }
        end[-(int)i] = kept;
        arena_done(&arena);
        arena_init(&arena, 1u << 20);
    }
    store_le32(end, (uint32_t)extent.len);
    assert_int_equal(pack_read(extent, &arena, &read, NULL), ERRC_CORRUPT);
    assert_int_equal(pack_read(slice_of(end, 3), &arena, &read, NULL), ERRC_CORRUPT);
    pack_done(pack);
    arena_done(&arena);
    mem_free(objects);
    mem_free(pack);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(objects_come_back), cmocka_unit_test(damage_is_refused) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
