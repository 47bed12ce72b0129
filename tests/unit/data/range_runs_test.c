/*
 * Goal: sequential ranges are prefetched once and within bounds, and random ones hardly ever.
 *
 * Method: seeded clients.
 */
#include "gateway/data/range_runs.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MIB (UINT64_C(1) << 20)

static uint64_t random_below(uint64_t *seed, uint64_t bound)
{
    *seed = *seed * UINT64_C(6364136223846793005) + 1;
    return (*seed >> 33) % bound;
}

static struct byte_range get(struct range_runs *runs, uint64_t object, uint64_t first, uint64_t length)
{
    const struct byte_range range = { first, first + length };
    const struct byte_range ahead = range_runs_plan(runs, object, range);
    range_runs_note(runs, object, range, ahead);
    return ahead;
}

struct client {
    uint64_t read_bytes, range_count, prefetched_end;
};

static void client_step(struct range_runs *runs, struct client *client, uint64_t start, uint64_t length)
{
    const struct byte_range ahead = get(runs, 7, start + client->read_bytes, length);
    const int is_established = client->range_count++ >= 2 && client->read_bytes >= RANGE_RUN_BYTES_MIN;
    client->read_bytes += length;
    const uint64_t at = start + client->read_bytes;
    if (ahead.first < ahead.end) {
        assert_int_equal(ahead.first, client->prefetched_end > at ? client->prefetched_end : at);
        assert_true(ahead.end - at <= client->read_bytes && ahead.end - at <= RANGE_AHEAD_BYTES_MAX);
        client->prefetched_end = ahead.end;
    }
    assert_int_equal(client->prefetched_end > at, is_established);
}

static void interleaved_runs_are_prefetched_without_gaps_or_repeats(void **state)
{
    (void)state;
    for (uint64_t round = 0; round < 200; round++) {
        struct range_runs *runs = range_runs_create();
        struct client clients[RANGE_RUNS_PER_OBJECT] = { { 0 } };
        uint64_t seed = round;
        for (unsigned step = 0; step < 400; step++) {
            const uint64_t index = random_below(&seed, RANGE_RUNS_PER_OBJECT);
            client_step(runs, &clients[index], index << 40, 1 + random_below(&seed, UINT64_C(4096) << round % 15));
        }
        range_runs_destroy(runs);
    }
}

static void random_blocks_cause_less_than_a_percent_more_reading(void **state)
{
    (void)state;
    struct range_runs *runs = range_runs_create();
    const uint64_t range_count = 100000;
    uint64_t seed = 1, prefetched_bytes = 0;
    for (uint64_t i = 0; i < range_count; i++) {
        const struct byte_range ahead = get(runs, 7, random_below(&seed, 128) * MIB, MIB);
        prefetched_bytes += ahead.end - ahead.first;
    }
    assert_true(prefetched_bytes < range_count * MIB / 100);
    range_runs_destroy(runs);
}

static void an_object_does_not_continue_the_run_of_another(void **state)
{
    (void)state;
    struct range_runs *runs = range_runs_create();
    for (uint64_t block = 0; block < 8; block++) {
        assert_int_equal(get(runs, block / 2 << 32, block * MIB, MIB).end, 0); /* they all share a slot */
    }
    range_runs_destroy(runs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(interleaved_runs_are_prefetched_without_gaps_or_repeats),
        cmocka_unit_test(random_blocks_cause_less_than_a_percent_more_reading),
        cmocka_unit_test(an_object_does_not_continue_the_run_of_another),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
