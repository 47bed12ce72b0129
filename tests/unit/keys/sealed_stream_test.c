/*
 * sealed_stream_test - sealed extents give back what was written, in any range, and nothing where a bit of them has changed.
 * Method: fakes of node and metadata service on virtual time (tests/lib/data_world.h); every byte compared. Changed units are written as
 * extents of their own, so that their CRCs hold and only the tags can tell.
 */
#include "common/base/crypto/hash_feed.h"
#include "common/base/mem.h"
#include "gateway/data/bundle.h"
#include "tests/lib/data_world.h"
#include "tests/lib/tier_mock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define TEXT SEALED_TEXT_BYTES
#define BYTES_MAX (3u << 20)
#define LIMIT_MS 600000

static struct data_world world;
static struct object_seal seal;
static uint8_t text[BYTES_MAX], got[BYTES_MAX + SEALED_UNIT_BYTES];
static size_t got_len;
static bool has_news, is_hashed;
static const struct object_writer_result *written;

static void on_news(void *data)
{
    (void)data;
    has_news = true;
}

static bool news_came(void *data)
{
    (void)data;
    return has_news;
}

static void news_await(void)
{
    assert_true(turn_env_run(&world.env, news_came, NULL, LIMIT_MS));
    has_news = false;
}

static void on_hashed(void *data)
{
    struct object_writer **writer = data;
    if (!is_hashed) {
        object_writer_hashed(*writer);
    }
    has_news = true;
}

static void on_written(void *data, const struct object_writer_result *result)
{
    on_news(data);
    written = result;
}

/* One extent, pushed in pieces of an odd size. With a key its MD5 must be that of the bytes in clear. */
static struct meta_data_extent extent_write(struct object_writer_params params, struct slice bytes)
{
    uint8_t md5[MD5_BYTES], wanted[MD5_BYTES];
    struct object_writer *writer = NULL;
    params.executor = &world.env.executor.executor;
    const struct hash_feed_params hashes = {
        .executor = params.executor, .length = bytes.len, .computes[HASH_MD5] = true, .on_hashed = on_hashed, .data = &writer
    };
    params.feed = params.key != NULL ? hash_feed_new(&hashes) : NULL;
    params.length = bytes.len;
    params.never_inline = true;
    params.owner.key = slice_str("key");
    params.on_ready = on_news;
    written = NULL;
    is_hashed = false;
    writer = object_writer_open(&world.store, &params);
    for (struct slice rest = bytes; rest.len > 0;) {
        const size_t piece = rest.len < 50021 ? rest.len : 50021, taken = object_writer_push(writer, slice_of(rest.data, piece));
        rest = slice_skip(rest, taken);
        if (taken < piece) {
            news_await();
        }
    }
    while (params.feed != NULL && !hash_feed_want(params.feed, bytes.len)) {
        news_await();
    }
    object_writer_finish(writer, SLICE_EMPTY, on_written);
    while (written == NULL) {
        news_await();
    }
    is_hashed = true;
    assert_int_equal(written->status, ERRC_OK);
    assert_int_equal(written->extent_count, 1);
    if (params.feed != NULL) {
        hash_feed_final(params.feed, HASH_MD5, md5);
        digest_once(DIGEST_MD5, bytes.data, bytes.len, wanted);
        assert_memory_equal(md5, wanted, MD5_BYTES);
    }
    const struct meta_data_extent ref = { .extent = written->extents[0], .length = written->refs[0].length };
    hash_feed_end(params.feed);
    object_writer_keep(writer);
    (void)turn_env_drain(&world.env);
    return ref;
}

static struct meta_data_extent sealed_write(uint8_t k, uint8_t m, size_t length)
{
    return extent_write((struct object_writer_params){ .class_k = k, .class_m = m, .key = &seal.key }, slice_of(text, length));
}

/* To `got`, as far as it comes. */
static enum errc range_read(const struct meta_data_extent *ref, const struct object_seal *with, uint64_t first, uint64_t length)
{
    struct object_reader *reader = object_reader_open(&world.store, &(const struct object_reader_params){
        .executor = &world.env.executor.executor, .first = first, .length = length, .index = 50, .extent_count = 1, .extents = ref,
        .extents_until = ref->object_offset + ref->length, .seal = with, .on_ready = on_news });
    struct slice bytes = { NULL, 1 };
    enum errc rc = ERRC_OK;
    got_len = 0;
    has_news = false;
    while (rc == ERRC_WOULD_BLOCK || (rc == ERRC_OK && bytes.len > 0)) {
        struct buffer *buffer = NULL;
        rc = object_reader_next(reader, &bytes, &buffer);
        if (rc == ERRC_WOULD_BLOCK) {
            news_await();
        } else if (rc == ERRC_OK && bytes.len > 0) {
            memcpy(got + got_len, bytes.data, bytes.len);
            got_len += bytes.len;
        }
        buffer_unref(buffer);
    }
    object_reader_close(reader);
    (void)turn_env_drain(&world.env);
    return rc;
}

static void range_check(const struct meta_data_extent *ref, uint64_t first, uint64_t length)
{
    assert_int_equal(range_read(ref, &seal, first, length), ERRC_OK);
    assert_int_equal(got_len, length);
    assert_true(memcmp(got, text + first, length) == 0);
}

static void world_open(unsigned disks)
{
    const struct data_config config = data_config_default();
    data_world_open(&world, disks, &config);
    env_random(world.store.env, &seal.key, sizeof(seal.key));
    for (size_t i = 0; text[BYTES_MAX - 1] == 0 && i < BYTES_MAX; i++) {
        text[i] = (uint8_t)(world_byte(7, i) | (i == BYTES_MAX - 1));
    }
}

static void every_boundary_round_trips(void **state)
{
    (void)state;
    static const uint8_t codes[][2] = { { 1, 1 }, { 3, 2 }, { 4, 2 } };
    for (size_t c = 0; c < sizeof(codes) / sizeof(codes[0]); c++) {
        const uint8_t k = codes[c][0], m = codes[c][1];
        const size_t marks[] = { 2, TEXT, SEALED_UNIT_BYTES, 2 * TEXT, 2u * k * TEXT, 32 * TEXT };
        world_open((unsigned)k + m);
        for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
            for (size_t length = marks[i] - 1; length <= marks[i] + 1; length++) {
                const struct meta_data_extent ref = sealed_write(k, m, length);
                assert_int_equal(ref.extent.stored_bytes, length + 16 * ((length + 65519) / 65520));
                range_check(&ref, 0, length);
                range_check(&ref, length - 1, 1);
                range_check(&ref, length / 3, length / 2 + 1);
            }
        }
        data_world_close(&world);
    }
}

static void a_range_reads_only_its_units(void **state)
{
    (void)state;
    world_open(6);
    const struct meta_data_extent ref = sealed_write(4, 2, BYTES_MAX);
    const uint64_t before = world.node.cells_read;
    range_check(&ref, 10 * TEXT, 2 * TEXT);
    assert_int_equal(world.node.cells_read - before, 1);
    range_check(&ref, 10 * TEXT - 1, 2);
    assert_int_equal(world.node.cells_read - before, 3);
    data_world_close(&world);
}

static void a_write_that_begins_again_seals_the_same_bytes(void **state)
{
    (void)state;
    world_open(8);
    for (unsigned disk = 0; disk < 3; disk++) {
        world.node.disks[disk].fail = ERRC_IO;
    }
    const struct meta_data_extent ref = sealed_write(4, 2, BYTES_MAX);
    assert_true(world.node.opens > 6);
    range_check(&ref, 0, BYTES_MAX);
    data_world_close(&world);
}

static void damage_on_a_disk_is_read_through_and_reported(void **state)
{
    (void)state;
    world_open(6);
    const struct meta_data_extent ref = sealed_write(4, 2, 8 * TEXT);
    assert_true(fake_node_corrupt(&world.node, ref.extent.id, 0, 100));
    assert_true(fake_node_corrupt(&world.node, ref.extent.id, 1, SEALED_UNIT_BYTES - 1)); /* a tag */
    range_check(&ref, 0, 8 * TEXT);
    assert_int_equal(world.suspects, 2);
    data_world_close(&world);
}

/* The stored bytes of the units that hold a reference's. Gives. */
static struct slice units_read(const struct meta_data_extent *ref, struct extent_transform *ret_transform)
{
    const struct meta_data_extent units = sealed_units_of(ref, ret_transform);
    assert_int_equal(range_read(&units, NULL, units.object_offset, units.length), ERRC_OK);
    return slice_of(memcpy(mem_alloc(got_len), got, got_len), got_len);
}

static struct meta_data_extent units_write(struct slice stored, const struct extent_transform *transform)
{
    return extent_write((struct object_writer_params){ .class_k = 2, .class_m = 1, .sealed_as = *transform }, stored);
}

/* What comes before the refusal is right, and ends before the unit that was changed. */
static void refusal_check(const struct meta_data_extent *ref, uint64_t good_bytes)
{
    assert_int_equal(range_read(ref, &seal, 0, ref->length), ERRC_CORRUPT);
    assert_true(got_len <= good_bytes && memcmp(got, text, got_len) == 0);
}

static void every_flipped_bit_is_refused(void **state)
{
    (void)state;
    static const size_t lengths[] = { 40, 3 * TEXT + 5 };
    struct extent_transform transform;
    world_open(3);
    for (size_t i = 0; i < 2; i++) {
        const struct meta_data_extent ref = sealed_write(2, 1, lengths[i]);
        const struct slice stored = units_read(&ref, &transform);
        uint8_t *bytes = (uint8_t *)(uintptr_t)stored.data;
        const struct meta_data_extent unchanged = units_write(stored, &transform);
        range_check(&unchanged, 0, lengths[i]);
        for (size_t bit = 0; bit < 8 * stored.len; bit += i == 0 ? 1 : 8 * SEALED_UNIT_BYTES / 4 - 1) { /* near the tags, too */
            bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
            const struct meta_data_extent changed = units_write(stored, &transform);
            refusal_check(&changed, bit / 8 / SEALED_UNIT_BYTES * TEXT);
            bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        }
        for (size_t bit = 0; bit < 8 * sizeof(transform); bit++) {
            struct meta_data_extent changed = ref;
            ((uint8_t *)&changed.extent.transform)[bit / 8] ^= (uint8_t)(1u << bit % 8);
            refusal_check(&changed, 0);
        }
        mem_free(bytes);
    }
    data_world_close(&world);
}

static void bytes_open_in_their_place_only(void **state)
{
    (void)state;
    struct extent_transform transform;
    world_open(3);
    const struct meta_data_extent ref = sealed_write(2, 1, 2 * TEXT);
    const struct slice stored = units_read(&ref, &transform);
    uint8_t *swapped = mem_alloc(stored.len);
    memcpy(swapped, stored.data + SEALED_UNIT_BYTES, SEALED_UNIT_BYTES);
    memcpy(swapped + SEALED_UNIT_BYTES, stored.data, SEALED_UNIT_BYTES);
    struct meta_data_extent changed = units_write(slice_of(swapped, stored.len), &transform);
    refusal_check(&changed, 0);
    changed = ref;
    changed.part_number = 1;
    refusal_check(&changed, 0);
    changed = ref;
    changed.offset = changed.length = TEXT; /* the second unit as the object's first */
    refusal_check(&changed, 0);
    assert_int_equal(range_read(&ref, NULL, 0, ref.length), ERRC_CORRUPT); /* no ciphertext for want of a key */
    mem_free(swapped);
    mem_free((void *)(uintptr_t)stored.data);
    data_world_close(&world);
}

/* A range of it becomes the beginning of another object, whose extent then moves without any key. */
static void shared_bytes_open_by_their_own_key(void **state)
{
    (void)state;
    enum { FIRST = 2 * TEXT + 1000, LENGTH = TEXT + 7 };
    struct object_seal other = { .is_small = false };
    struct extent_transform transform;
    world_open(6);
    env_random(world.store.env, &other.key, sizeof(other.key));
    struct meta_data_extent from = sealed_write(4, 2, 6 * TEXT);
    from.offset = from.object_offset = FIRST;
    from.length = LENGTH;
    struct meta_data_extent shared = from;
    shared.object_offset = 0;
    assert_true(extent_key_share(world.store.env, &seal.key, &from, &other.key, 0, 0, &shared.key));
    const struct slice stored = units_read(&shared, &transform);
    struct meta_data_extent moved = shared;
    moved.extent = units_write(stored, &transform).extent;
    moved.offset = FIRST % TEXT;
    assert_int_equal(moved.extent.logical_bytes, 2 * TEXT);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(range_read(i == 0 ? &shared : &moved, &other, 0, LENGTH), ERRC_OK);
        assert_true(got_len == LENGTH && memcmp(got, text + FIRST, LENGTH) == 0);
    }
    refusal_check(&shared, 0); /* with the source's key */
    for (size_t bit = 0; bit < 8 * WRAPPED_KEY_BYTES; bit++) {
        uint8_t key[DATA_KEY_BYTES];
        struct meta_data_extent changed = shared;
        changed.key.bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_false(extent_key_find(&other.key, &changed, key));
    }
    mem_free((void *)(uintptr_t)stored.data);
    data_world_close(&world);
}

static void a_small_object_is_opened_whole(void **state)
{
    (void)state;
    static uint8_t sealed[3000];
    const struct object_writer_params plain = { .class_k = 2, .class_m = 1 };
    world_open(3);
    struct object_seal small = seal;
    small_seal_close(world.store.env, &small, slice_of(text, sizeof(sealed)), sealed);
    struct meta_data_extent ref = extent_write(plain, slice_of(sealed, sizeof(sealed)));
    assert_int_equal(range_read(&ref, &small, 100, 200), ERRC_OK);
    assert_true(got_len == 200 && memcmp(got, text + 100, 200) == 0);
    refusal_check(&ref, 0); /* with a seal that is not small: no tag would cover these bytes */
    sealed[2999] ^= 1;
    ref = extent_write(plain, slice_of(sealed, sizeof(sealed)));
    assert_int_equal(range_read(&ref, &small, 100, 200), ERRC_CORRUPT);
    assert_int_equal(got_len, 0);
    data_world_close(&world);
}

/* The remote is a mock. The reference begins within a unit, as that of a copied range does. */
static void a_tiered_extent_opens_in_any_range(void **state)
{
    (void)state;
    struct tier_mock remote;
    struct tier_mock_port port;
    struct bundle_builder builder;
    struct extent_transform transform;
    world_open(6);
    tier_mock_init(&remote, 1);
    tier_mock_port_init(&port, &remote, world.store.env);
    world.store.tiers = &port.io;
    struct meta_data_extent ref = sealed_write(4, 2, 9 * TEXT + 5);
    ref.offset = ref.object_offset = 2 * TEXT + 77;
    ref.length -= ref.offset;
    const struct meta_data_extent units = sealed_units_of(&ref, &transform);
    assert_int_equal(range_read(&units, NULL, units.object_offset, units.length), ERRC_OK);
    bundle_builder_init(&builder, 1, (struct extent_id){ { 1 } });
    ref.extent = bundle_extent_begin(&builder, builder.id,
                                     &(struct bundle_source){ .version = &(struct meta_object_reply){ .index = 0 }, .from = &ref });
    ref.offset %= TEXT;
    bundle_extent_append(&builder, slice_of(got, got_len));
    bundle_extent_end(&builder);
    (void)tier_mock_store(&remote, 1, builder.id, bundle_builder_finish(&builder));
    for (uint64_t skip = 0; skip < ref.length; skip += TEXT - 39) {
        range_check(&ref, ref.object_offset + skip, ref.length - skip);
        range_check(&ref, ref.object_offset + skip, 1);
    }
    assert_int_equal(range_read(&ref, NULL, ref.object_offset, 1), ERRC_CORRUPT);
    data_world_close(&world);
    bundle_builder_done(&builder);
    tier_mock_port_done(&port);
    tier_mock_done(&remote);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_boundary_round_trips),
        cmocka_unit_test(a_tiered_extent_opens_in_any_range),
        cmocka_unit_test(a_range_reads_only_its_units),
        cmocka_unit_test(a_write_that_begins_again_seals_the_same_bytes),
        cmocka_unit_test(damage_on_a_disk_is_read_through_and_reported),
        cmocka_unit_test(every_flipped_bit_is_refused),
        cmocka_unit_test(bytes_open_in_their_place_only),
        cmocka_unit_test(shared_bytes_open_by_their_own_key),
        cmocka_unit_test(a_small_object_is_opened_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
