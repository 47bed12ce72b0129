/* The lease of a cache, and the lease of a row. */
#include "common/base/leased_cache.h"
#include "features/service/row_lease.h"
#include "tests/lib/feature_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define MS UINT64_C(1000000)

static void on_written(struct meta_op *op)
{
    (void)row_lease_settle(op->data);
}

static enum row_lease_state row_write(struct feature_world *world, struct row_lease *lease, uint8_t action)
{
    const struct job_caller caller = { &world->meta, &world->env.env, &world->env.executor.executor };
    const struct meta_job_change change = { .action = action, .job = { META_JOB_DUTY, 7, lease->generation, slice_str("beat") } };
    row_lease_write(&caller, lease, &change, 1, on_written, lease);
    assert_true(row_lease_is_busy(lease));
    (void)turn_env_drain(&world->env);
    meta_call_end(&lease->call);
    return lease->state;
}

static void a_cache_ages_from_its_latest_question(void **state)
{
    (void)state;
    struct leased_cache cache = { .lease_ms = 1000 };
    assert_int_equal(leased_cache_state(&cache, 0), LEASED_EXPIRED);
    leased_cache_renew(&cache, 5000 * MS);
    leased_cache_renew(&cache, 4000 * MS);
    assert_int_equal(leased_cache_state(&cache, 5500 * MS), LEASED_FRESH);
    assert_int_equal(leased_cache_state(&cache, 5501 * MS), LEASED_AGING);
    assert_int_equal(leased_cache_state(&cache, 6000 * MS), LEASED_EXPIRED);
    assert_true(leased_cache_read_begin(&cache));
    assert_false(leased_cache_read_begin(&cache));
    leased_cache_read_end(&cache);
    assert_true(leased_cache_read_begin(&cache));
}

static void taking_a_row_fences_its_holder(void **state)
{
    struct feature_world *world = *state;
    struct row_lease first = { 0 };
    struct row_lease second = { 0 };
    assert_int_equal(row_write(world, &first, META_ROW_PUT), ROW_LEASE_HELD);
    assert_int_equal(row_write(world, &second, META_ROW_PUT), ROW_LEASE_FREE);
    assert_int_equal(row_write(world, &first, META_ROW_SAVE), ROW_LEASE_HELD);
    second.generation = first.generation;
    assert_int_equal(row_write(world, &second, META_ROW_PUT), ROW_LEASE_HELD);
    assert_int_equal(row_write(world, &first, META_ROW_SAVE), ROW_LEASE_FREE);
    world->failure = ERRC_TIMEOUT;
    assert_int_equal(row_write(world, &second, META_ROW_SAVE), ROW_LEASE_HELD);
    assert_int_equal(row_write(world, &first, META_ROW_PUT), ROW_LEASE_FREE);
}

static void a_row_expires_only_while_unchanged(void **state)
{
    (void)state;
    const uint64_t lease_ns = ROW_LEASE_MS * MS;
    struct row_watch watch = { 0 };
    struct meta_job row = { .id = 7, .generation = 1 };
    assert_false(row_watch_expired(&watch, &row, 1, lease_ns));
    assert_false(row_watch_expired(&watch, &row, 2, 2 * lease_ns));
    row.generation++;
    assert_false(row_watch_expired(&watch, &row, 2, 3 * lease_ns));
    assert_false(row_watch_expired(&watch, &row, 2, 4 * lease_ns - 1));
    assert_true(row_watch_expired(&watch, &row, 2, 4 * lease_ns));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cache_ages_from_its_latest_question),
        cmocka_unit_test_setup_teardown(taking_a_row_fences_its_holder, feature_world_open, feature_world_close),
        cmocka_unit_test(a_row_expires_only_while_unchanged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
