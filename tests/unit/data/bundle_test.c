/*
 * bundle_test - a bundle gives back what was put into it, and nothing where a bit has changed.
 * Method: seeded random bundles, read by the real object_reader from a MOCK of the remote (tests/lib/tier_mock.h) on virtual time.
 */
#include "common/base/crc32c.h"
#include "gateway/data/bundle.h"
#include "tests/lib/data_world.h"
#include "tests/lib/tier_mock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define BLOCK BUNDLE_BLOCK_BYTES
#define MIB   (UINT64_C(1) << 20)
#define SEED  5 /* of the contents */

static const struct extent_id bundle_id = { { 1 } };
static struct data_world world;
static struct tier_mock remote;
static struct tier_mock_port port;
static struct written object;
static uint64_t random_state;

static uint64_t below(uint64_t limit)
{
    random_state = random_state * UINT64_C(6364136223846793005) + 1;
    return (random_state >> 32) % limit;
}

static int world_open(void **state)
{
    (void)state;
    const struct data_config config = data_config_default();
    data_world_open(&world, 6, &config);
    tier_mock_init(&remote, 1);
    tier_mock_port_init(&port, &remote, world.store.env);
    world.store.tiers = &port.io;
    random_state = 1;
    return 0;
}

static int world_close(void **state)
{
    (void)state;
    assert_true(turn_env_run(&world.env, NULL, NULL, 1000));
    assert_int_equal(data_budget_used(tier_io_read_budget(&port.io, 1, true)), 0);
    assert_int_equal(data_budget_used(tier_io_read_budget(&port.io, 1, false)), 0);
    data_world_close(&world);
    tier_mock_port_done(&port);
    tier_mock_done(&remote);
    return 0;
}

static void bytes_append(struct bundle_builder *builder, uint64_t at, uint64_t end)
{
    static uint8_t piece[2 * BLOCK];
    while (at < end) {
        size_t len = 0;
        for (const size_t most = 1 + below(sizeof(piece)); len < most && at < end; len++) {
            piece[len] = world_byte(SEED, at++);
        }
        bundle_extent_append(builder, slice_of(piece, len));
    }
}

/* Sets `object` to a version with one part of each size. Every extent is first begun and dropped. */
static struct mock_bundle *bundle_make(uint64_t tier, const uint64_t *sizes, unsigned count)
{
    struct meta_part_ref parts[8];
    struct meta_object_reply version = {
        .bucket.id = 3, .row = { .seq = 9, .nonce = 77 }, .parts_count = (uint16_t)count, .body = { .part_count = count, .parts = parts }
    };
    struct bundle_builder builder;
    for (unsigned i = 0; i < count; i++) {
        parts[i] = (struct meta_part_ref){ .number = (uint16_t)(2 * i + 1), .size = sizes[i], .checksum = slice_str("sum") };
        version.row.size += sizes[i];
    }
    bundle_builder_init(&builder, tier, bundle_id);
    object = (struct written){ .extent_count = count };
    for (unsigned i = 0; i < count; object.length += sizes[i++]) {
        const struct bundle_source source = { .key = slice_str("key"), .version = &version, .from = &object.extents[i] };
        object.extents[i] = (struct meta_data_extent){ .length = sizes[i], .object_offset = object.length };
        object.extents[i].extent = bundle_extent_begin(&builder, (struct extent_id){ { 2, (uint8_t)i } }, &source);
        bytes_append(&builder, object.length, object.length + sizes[i]);
        bundle_extent_end(&builder);
    }
    struct mock_bundle *bundle = tier_mock_store(&remote, tier, bundle_id, bundle_builder_finish(&builder));
    bundle_builder_done(&builder);
    return bundle;
}

/* world_read() aborts at a wrong byte. */
static enum errc range_read(uint64_t first, uint64_t length)
{
    uint64_t got;
    return world_read(&world, &object, first, length, SEED, &got);
}

static enum errc index_open(struct slice bytes, struct bundle_trailer *ret)
{
    const enum errc rc = bundle_trailer_read(bytes, bundle_id, bytes.len, ret);
    return rc != ERRC_OK ? rc : bundle_index_check(ret, slice_of(bytes.data + ret->index_offset, ret->index_bytes));
}

static void index_compare(const struct mock_bundle *bundle)
{
    struct bundle_trailer trailer = { .index_bytes = 0 };
    struct bundle_entry entry;
    struct meta_command record;
    struct arena arena;
    arena_init(&arena, MIB);
    assert_int_equal(index_open(enc_slice(&bundle->bytes), &trailer), ERRC_OK);
    struct dec index = dec_of(slice_of(bundle->bytes.data + trailer.index_offset, trailer.index_bytes));
    for (unsigned i = 0; i < object.extent_count; i++) {
        assert_true(bundle_entry_next(&index, &trailer, &entry));
        assert_true(extent_id_equal(entry.reference.extent.id, object.extents[i].extent.id));
        assert_int_equal(entry.reference.extent.remote.offset, object.extents[i].extent.remote.offset);
        assert_int_equal(entry.reference.length, object.extents[i].length);
        assert_int_equal(entry.reference.part_offset, object.extents[i].object_offset);
        assert_int_equal(entry.reference.part_number, 2 * i + 1);
        assert_true(entry.seq == 9 && slice_equal_str(entry.part_checksum, "sum"));
        assert_int_equal(bundle_entry_record(&entry, &arena, &record), ERRC_OK);
        assert_true(record.object_put.bucket_id == 3 && record.object_put.row.nonce == 77 && slice_equal_str(record.object_put.key, "key"));
    }
    assert_true(dec_done(&index));
    arena_done(&arena);
}

static void random_bundles_round_trip(void **state)
{
    (void)state;
    remote.faults.delay_ms_max = 50;
    for (unsigned round = 0; round < 30; round++) {
        uint64_t sizes[5];
        for (unsigned i = 0; i < 5; i++) {
            sizes[i] = below(2) == 0 ? 1 + below(3000) : (1 + below(3)) * BLOCK + below(3) - 1;
        }
        index_compare(bundle_make(1, sizes, 1 + (unsigned)below(5)));
        assert_int_equal(range_read(0, object.length), ERRC_OK);
        for (unsigned i = 0; i < 10; i++) {
            const uint64_t first = below(object.length);
            assert_int_equal(range_read(first, 1 + below(object.length - first)), ERRC_OK);
        }
    }
}

static void the_stored_bytes_do_not_change(void **state)
{
    (void)state;
    const struct mock_bundle *bundle = bundle_make(1, (uint64_t[]){ 20, 3 }, 2);
    assert_int_equal(crc32c(bundle->bytes.data, bundle->bytes.len - BUNDLE_CRC_BYTES), 0x37639202);
}

static void every_changed_byte_and_every_cut_is_noticed(void **state)
{
    (void)state;
    struct bundle_trailer trailer;
    const struct enc *bytes = &bundle_make(1, (uint64_t[]){ 100, 1, 50 }, 3)->bytes;
    for (size_t at = 0; at < bytes->len; at++) {
        const uint8_t bit = (uint8_t)(1u << below(8));
        assert_int_equal(index_open(slice_of(bytes->data, at), &trailer), ERRC_CORRUPT);
        bytes->data[at] ^= bit;
        assert_true((index_open(enc_slice(bytes), &trailer) == ERRC_CORRUPT) != (range_read(0, object.length) == ERRC_UNAVAILABLE));
        bytes->data[at] ^= bit;
    }
    assert_int_equal(bundle_trailer_read(enc_slice(bytes), (struct extent_id){ { 2 } }, bytes->len, &trailer), ERRC_CORRUPT);
}

static void intact_blocks_from_another_place_are_refused(void **state)
{
    (void)state;
    (void)bundle_make(1, (uint64_t[]){ UINT64_C(2) * BLOCK, BLOCK }, 2);
    for (unsigned i = 0; i < 2; i++) { /* its own second block, then the first of the next extent */
        object.extents[0].extent.remote.offset += bundle_framed_bytes(BLOCK);
        assert_int_equal(range_read(0, 1), ERRC_UNAVAILABLE);
    }
    assert_int_equal(atomic_load(&port.io.counters.damaged_reads), 2);
}

static void a_range_takes_one_request_for_its_blocks(void **state)
{
    (void)state;
    (void)bundle_make(1, (uint64_t[]){ 10 * MIB }, 1);
    assert_int_equal(range_read(4 * MIB - 1, 2), ERRC_OK);
    assert_int_equal(atomic_load(&port.io.counters.requests), 1);
    assert_int_equal(atomic_load(&port.io.counters.read_bytes), 2 * bundle_framed_bytes(BLOCK));
    assert_int_equal(range_read(0, object.length), ERRC_OK);
    assert_int_equal(atomic_load(&port.io.counters.requests), 1 + 3);
}

static void a_faulty_remote_never_gives_wrong_bytes(void **state)
{
    (void)state;
    unsigned results[ERRC_COUNT] = { 0 };
    (void)bundle_make(1, (uint64_t[]){ 70000, 9, 70000 }, 3);
    remote.faults = (struct tier_faults){ .delay_ms_max = 30, .refusal_percent = 5, .lost_answer_percent = 5, .wrong_read_percent = 30 };
    for (unsigned i = 0; i < 100; i++) {
        results[range_read(0, object.length)]++;
    }
    assert_true(results[ERRC_OK] > 0 && results[ERRC_UNAVAILABLE] > 0);
    assert_int_equal(results[ERRC_OK] + results[ERRC_UNAVAILABLE], 100);
}

static void on_ready(void *data)
{
    (void)data;
}

static void a_hanging_tier_takes_only_its_own_memory(void **state)
{
    (void)state;
    enum { READERS = 200 };
    struct object_reader *readers[READERS];
    (void)bundle_make(1, (uint64_t[]){ 9 * MIB }, 1);
    const struct object_reader_params params = { .executor = &world.env.executor.executor,
                                                 .length = object.length,
                                                 .index = 50,
                                                 .extent_count = 1,
                                                 .extents = object.extents,
                                                 .extents_until = object.length,
                                                 .is_for_client = true,
                                                 .on_ready = on_ready };
    remote.faults.hanging_tier = 1;
    for (unsigned i = 0; i < READERS; i++) {
        readers[i] = object_reader_open(&world.store, &params);
    }
    assert_in_range(data_budget_used(tier_io_read_budget(&port.io, 1, true)), TIER_READ_BUDGET_BYTES - MIB, TIER_READ_BUDGET_BYTES);
    assert_true(object_reader_holds_up_tier(readers[60])); /* the first few have not taken it all */
    assert_int_equal(data_budget_used(&world.store.read_budget), 0);
    (void)bundle_make(2, (uint64_t[]){ MIB }, 1);
    assert_int_equal(range_read(0, MIB), ERRC_OK);
    remote.faults = (struct tier_faults){ .is_down = true };
    assert_true(turn_env_run(&world.env, NULL, NULL, 3000));
    for (unsigned i = READERS; i-- > 0;) { /* also those that still wait for memory */
        struct slice bytes;
        struct buffer *buffer;
        assert_int_equal(object_reader_next(readers[i], &bytes, &buffer), ERRC_UNAVAILABLE);
        assert_false(object_reader_found_tier_damage(readers[i]));
        object_reader_close(readers[i]);
    }
}

#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, world_open, world_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_WORLD(random_bundles_round_trip),
        IN_WORLD(the_stored_bytes_do_not_change),
        IN_WORLD(every_changed_byte_and_every_cut_is_noticed),
        IN_WORLD(intact_blocks_from_another_place_are_refused),
        IN_WORLD(a_range_takes_one_request_for_its_blocks),
        IN_WORLD(a_faulty_remote_never_gives_wrong_bytes),
        IN_WORLD(a_hanging_tier_takes_only_its_own_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
