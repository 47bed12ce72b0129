/* Stores and their copies around one modeled remote, with seeded crashes, lost PUTs and late PUTs. */
#include "features/tiering/tier_owner.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#define SEEDS    500
#define ROUND_MS 10000

enum fault { NO_FAULT, CRASH_AFTER_HOLD, CRASH_AFTER_HISTORY, CRASH_AFTER_PUT, PUT_LOST, PUT_LATE, FAULT_END };

struct store {
    struct owner_history history;
    struct owner_session session;
    bool is_held;
};

struct world {
    unsigned short seed[3];
    uint64_t now_ms;
    struct owner_record record, late; /* the run 0: none */
};

static uint64_t draw(struct world *world, uint64_t end)
{
    return (uint64_t)nrand48(world->seed) % end;
}

/* Returns whether the store deletes. */
static bool round_run(struct world *world, struct store *store, enum fault fault)
{
    const struct owner_view view = { world->record.stamp.run != 0 ? &world->record : NULL, store->is_held, world->now_ms,
                                     draw(world, INT32_MAX) };
    struct owner_history history = store->history;
    const struct owner_plan plan = owner_plan_make(&history, &store->session, &view);
    store->is_held = plan.holds;
    if (fault != CRASH_AFTER_HOLD) {
        store->history = history;
    }
    if (plan.writes && (fault == NO_FAULT || fault == CRASH_AFTER_PUT)) {
        world->record = plan.record;
    } else if (plan.writes && fault == PUT_LATE) {
        world->late = plan.record;
    }
    if (fault >= CRASH_AFTER_HOLD && fault <= CRASH_AFTER_PUT) {
        store->session = (struct owner_session){ .run = 0 };
    }
    return plan.may_delete;
}

/* `other` may be NULL, and must not delete. Returns whether `store` deletes in the end. */
static bool minute_run(struct world *world, struct store *store, struct store *other)
{
    bool deletes = false;
    for (unsigned i = 0; i < 6; i++) {
        world->now_ms += ROUND_MS;
        assert_false(other != NULL && round_run(world, other, NO_FAULT));
        deletes = round_run(world, store, NO_FAULT);
    }
    return deletes;
}

static struct store store_with_a_past(struct world *world)
{
    struct store store = { .is_held = false };
    for (uint64_t left = draw(world, 300); left > 0; left--) {
        world->now_ms += draw(world, 4) == 0 ? OWNER_RENEW_MS : ROUND_MS;
        (void)round_run(world, &store, (enum fault)draw(world, FAULT_END));
        if (left % 20 == 0 && world->late.stamp.run != 0) {
            world->record = world->late;
            world->late.stamp.run = 0;
        }
    }
    assert_true(minute_run(world, &store, NULL));
    return store;
}

static void one_store_never_suspects_itself(void **state)
{
    (void)state;
    for (unsigned short seed = 0; seed < SEEDS; seed++) {
        struct world world = { .seed = { 1, seed, 1 } };
        struct store store = store_with_a_past(&world);
        for (unsigned i = 0; i < 3 * OWNER_RUNS_MAX; i++) {
            (void)round_run(&world, &store, CRASH_AFTER_HISTORY);
        }
        assert_true(minute_run(&world, &store, NULL));
    }
}

static void both_stop_until_one_is_chosen(void **state)
{
    (void)state;
    for (unsigned short seed = 0; seed < SEEDS; seed++) {
        struct world world = { .seed = { 2, seed, 2 } };
        struct store original = store_with_a_past(&world), copy = { .history = original.history };
        for (uint64_t left = draw(&world, 10); left > 0; left--) {
            world.now_ms += draw(&world, 4) == 0 ? OWNER_RENEW_MS : ROUND_MS;
            /* An original that keeps failing is like one that is switched off. */
            (void)round_run(&world, &original, left % 2 == 0 ? NO_FAULT : (enum fault)draw(&world, FAULT_END));
            assert_false(round_run(&world, &copy, (enum fault)draw(&world, FAULT_END)));
        }
        assert_false(minute_run(&world, &original, &copy));
        assert_true(original.is_held && copy.is_held);

        struct store *chosen = seed % 2 == 0 ? &original : &copy, *other = seed % 2 == 0 ? &copy : &original;
        chosen->is_held = false;
        assert_true(minute_run(&world, chosen, other));
        other->is_held = false;
        assert_false(minute_run(&world, chosen, other));
        assert_true(original.is_held && copy.is_held);
    }
}

static void a_snapshot_with_memory_is_out_of_date_after_an_hour(void **state)
{
    (void)state;
    struct world world = { .seed = { 3, 3, 3 } };
    struct store original = store_with_a_past(&world), snapshot = original;
    world.now_ms += OWNER_RENEW_MS;
    assert_true(round_run(&world, &original, NO_FAULT));
    assert_false(minute_run(&world, &original, &snapshot));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_store_never_suspects_itself),
        cmocka_unit_test(both_stop_until_one_is_chosen),
        cmocka_unit_test(a_snapshot_with_memory_is_out_of_date_after_an_hour),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
