/* Goal: joined reads give the bytes that single reads would, within their memory, and neighbours cost one read. The disk is a mock. */
#include "storage-node/node_spans.h"

#include "tests/sim/lib/env_sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define FILE_BYTES  (6u << 20)
#define RANGES      64
#define RANGE_BYTES 20000

struct mock_disk {
    struct env env;
    uint64_t segment, bad_offset;
    unsigned reads;
};

static uint8_t byte_at(uint64_t segment, uint64_t offset)
{
    return (uint8_t)(segment * 101 + offset + (offset >> 8) + (offset >> 16));
}

static enum errc mock_pread(struct env *env, struct env_file *file, void *target, size_t len, uint64_t offset, size_t *ret_len,
                            struct error *e)
{
    struct mock_disk *disk = (struct mock_disk *)env;
    (void)file;
    (void)e;
    disk->reads++;
    *ret_len = offset + len <= FILE_BYTES ? len : FILE_BYTES - offset;
    for (size_t i = 0; i < *ret_len; i++) {
        ((uint8_t *)target)[i] = byte_at(disk->segment, offset + i);
    }
    return offset <= disk->bad_offset && disk->bad_offset < offset + len ? ERRC_IO : ERRC_OK;
}

static const struct env_vt mock_vt = { .pread = mock_pread };

/* Returns how many of the ranges the spans have served. */
static unsigned ranges_read(struct mock_disk *disk, const struct span_range ranges[RANGES])
{
    static uint8_t bytes[RANGE_BYTES];
    struct spans spans = { .count = 0 };
    unsigned served = 0;
    for (unsigned i = 0; i < RANGES; i++) {
        spans_plan(&spans, ranges[i]);
    }
    assert_true(spans.bytes <= SPANS_BYTES_MAX);
    for (const struct span_range *range = ranges; range < ranges + RANGES; range++) {
        disk->segment = range->segment;
        if (!spans_read(&spans, &disk->env, NULL, *range, bytes)) {
            continue;
        }
        served++;
        assert_true(range->offset + range->len <= FILE_BYTES);
        assert_true(disk->bad_offset < range->offset || disk->bad_offset >= range->offset + range->len);
        for (size_t at = 0; at < range->len; at++) {
            assert_int_equal(bytes[at], byte_at(range->segment, range->offset + at));
        }
    }
    spans_free(&spans);
    return served;
}

static void neighbours_cost_one_read(void **state)
{
    struct mock_disk disk = { .env.vt = &mock_vt, .bad_offset = UINT64_MAX };
    struct span_range ranges[RANGES];
    (void)state;
    for (uint64_t i = 0; i < RANGES; i++) {
        ranges[i] = (struct span_range){ 1 + i % 2, (i ^ 6) * RANGE_BYTES, RANGE_BYTES };
    }
    assert_int_equal(ranges_read(&disk, ranges), RANGES);
    assert_int_equal(disk.reads, 2);
}

static void random_ranges_are_right_or_left_to_the_caller(void **state)
{
    struct env_sim *sim = env_sim_create(12, 1u << 20);
    (void)state;
    for (unsigned round = 0; round < 30; round++) {
        struct mock_disk disk = { .env.vt = &mock_vt, .bad_offset = env_sim_random(sim) % FILE_BYTES };
        struct span_range ranges[RANGES] = { { 0, FILE_BYTES - 1, 2 } };
        for (unsigned i = 1; i < RANGES; i++) {
            ranges[i].segment = env_sim_random(sim) % 3;
            ranges[i].offset = env_sim_random(sim) % FILE_BYTES;
            ranges[i].len = 1 + env_sim_random(sim) % RANGE_BYTES;
        }
        assert_true(ranges_read(&disk, ranges) > 0);
    }
    env_sim_destroy(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(neighbours_cost_one_read),
        cmocka_unit_test(random_ranges_are_right_or_left_to_the_caller),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
