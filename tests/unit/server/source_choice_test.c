/*
 * Properties of the choice of a restore's source, over seeded histories with several restores.
 *
 * The model knows which changes each copy really has. The decision sees only terms, indexes and the record of restores.
 */
#include "server/recovery/source_choice.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SEED_COUNT      20000
#define STEP_COUNT      40 /* each makes at most one change, which is a bit of a uint64_t */
#define COPIES_MAX      6
#define STEP_MS         30000
#define HISTORY_SPACING (UINT64_C(1) << 32)

#define CHECK(seed, condition) ((condition) ? (void)0 : check_fail(seed, #condition))

struct state {
    struct backup_point point;
    struct restore_record record;
    uint64_t changes;
};

struct world {
    uint64_t random;
    struct state live, states[COPIES_MAX];
    struct restore_source sources[COPIES_MAX];
    unsigned count, restore_count;
};

static void check_fail(uint64_t seed, const char *condition)
{
    fail_msg("seed %llu: %s", (unsigned long long)seed, condition);
}

static unsigned draw(struct world *world, unsigned count)
{
    world->random = world->random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (unsigned)(world->random >> 33) % count;
}

static void copy_take(struct world *world)
{
    const unsigned at = world->count < COPIES_MAX ? world->count++ : draw(world, COPIES_MAX);
    struct restore_source *source = &world->sources[at];
    world->states[at] = world->live;
    *source = (struct restore_source){ .kind = (enum source_kind)draw(world, 3), .point = world->live.point };
    if (source->kind == SOURCE_VOTER) {
        source->point.wall_ms = 0;
    }
}

static void restore_make(struct world *world)
{
    world->live = world->states[draw(world, world->count)];
    restore_record_add(&world->live.record, (struct restore_origin){ .point = world->live.point });
    world->live.point.term = ++world->restore_count * HISTORY_SPACING;
}

static void world_make(struct world *world, uint64_t seed)
{
    *world = (struct world){ .random = seed, .live.point = { .term = 1, .index = 1, .wall_ms = STEP_MS } };
    copy_take(world);
    for (unsigned step = 0; step < STEP_COUNT; step++) {
        const unsigned action = draw(world, 40);
        if (action == 0) {
            restore_make(world);
        } else if (action < 4) {
            world->live.point.term++;
        } else if (action < 12) {
            copy_take(world);
            continue;
        }
        world->live.point.index++;
        world->live.point.wall_ms = (step + 2) * STEP_MS;
        world->live.changes |= UINT64_C(1) << step;
    }
}

static const struct state *state_of(const struct world *world, const struct restore_source *source)
{
    return &world->states[source - world->sources];
}

static struct source_facts facts_of(const struct world *world, const struct restore_source *chosen)
{
    return (struct source_facts){
        .sources = world->sources, .count = world->count, .record = state_of(world, chosen)->record, .now_ms = (STEP_COUNT + 2) * STEP_MS
    };
}

static bool lacks_something(const struct world *world, const struct restore_source *chosen)
{
    uint64_t changes = 0;
    for (unsigned i = 0; i < world->count; i++) {
        changes |= world->sources[i].state == SOURCE_READABLE ? world->states[i].changes : 0;
    }
    return changes != state_of(world, chosen)->changes;
}

static void it_takes_a_copy_only_if_that_has_everything(void **unused)
{
    (void)unused;
    unsigned rival_count = 0;
    for (uint64_t seed = 0; seed < SEED_COUNT; seed++) {
        struct world world;
        world_make(&world, seed);
        const struct restore_source *chosen = source_prefer(world.sources, world.count);
        struct source_facts facts = facts_of(&world, chosen);
        facts.accepts_missing = draw(&world, 2);
        const enum source_ruling ruling = source_judge(&facts, chosen).ruling;
        CHECK(seed, ruling == (lacks_something(&world, chosen) ? SOURCE_HAS_RIVAL : SOURCE_TAKE));
        rival_count += ruling == SOURCE_HAS_RIVAL;
    }
    assert_in_range(rival_count, SEED_COUNT / 20, SEED_COUNT / 2);
}

static void clocks_do_not_change_the_choice(void **unused)
{
    (void)unused;
    for (uint64_t seed = 0; seed < SEED_COUNT; seed++) {
        struct world world;
        world_make(&world, seed);
        const uint64_t changes = state_of(&world, source_prefer(world.sources, world.count))->changes;
        for (unsigned i = 0; i < world.count; i++) {
            world.sources[i].point.wall_ms = draw(&world, 1000);
        }
        CHECK(seed, state_of(&world, source_prefer(world.sources, world.count))->changes == changes);
    }
}

static void a_named_copy_is_taken_and_better_ones_are_known(void **unused)
{
    (void)unused;
    for (uint64_t seed = 0; seed < SEED_COUNT; seed++) {
        struct world world;
        world_make(&world, seed);
        struct restore_source *named = &world.sources[draw(&world, world.count)];
        named->is_named = true;
        struct source_facts facts = facts_of(&world, named);
        facts.accepts_missing = true;
        CHECK(seed, source_prefer(world.sources, world.count) == named && source_judge(&facts, named).ruling == SOURCE_TAKE);
        for (unsigned i = 0; i < world.count; i++) {
            const bool has_more = (world.states[i].changes & ~state_of(&world, named)->changes) != 0;
            CHECK(seed, source_has_more(&facts, &world.sources[i], named) == has_more);
        }
        CHECK(seed, !lacks_something(&world, named) || source_origin(&facts, named).gap_ms > 0);
    }
}

static void an_unreadable_copy_is_not_taken_for_absent(void **unused)
{
    (void)unused;
    for (uint64_t seed = 0; seed < SEED_COUNT; seed++) {
        struct world world;
        world_make(&world, seed);
        struct restore_source *damaged = &world.sources[draw(&world, world.count)];
        *damaged = (struct restore_source){ .kind = damaged->kind, .state = SOURCE_UNREADABLE };
        const struct restore_source *chosen = source_prefer(world.sources, world.count);
        if (chosen != NULL) {
            const struct source_facts facts = facts_of(&world, chosen);
            CHECK(seed, chosen != damaged && source_judge(&facts, chosen).ruling != SOURCE_TAKE);
        }
    }
}

/* The disks have heard of the last change, or nothing is known of them. */
static void the_gap_is_never_too_short(void **unused)
{
    (void)unused;
    for (uint64_t seed = 0; seed < SEED_COUNT; seed++) {
        struct world world;
        world_make(&world, seed);
        const struct restore_source *chosen = source_prefer(world.sources, world.count);
        struct source_facts facts = facts_of(&world, chosen);
        facts.progress = (struct disk_progress){ draw(&world, 2), world.live.point.index, world.live.point.wall_ms };
        const struct state *taken = state_of(&world, chosen);
        if (terms_share_history(taken->point.term, world.live.point.term)) {
            CHECK(seed, source_origin(&facts, chosen).gap_ms >= world.live.point.wall_ms - taken->point.wall_ms);
        }
    }
}

static void a_review_outlasts_a_later_restore(void **unused)
{
    (void)unused;
    struct restore_record record = { .origin_count = 0 };
    restore_record_add(&record, (struct restore_origin){ .gap_ms = REVIEW_GAP_MS });
    assert_false(record.needs_review);
    restore_record_add(&record, (struct restore_origin){ .gap_ms = RESTORE_GAP_UNKNOWN });
    for (unsigned i = 0; i < 2 * RESTORE_ORIGINS_MAX; i++) {
        restore_record_add(&record, (struct restore_origin){ .point = { .term = 1, .index = i }, .gap_ms = i * REVIEW_GAP_MS });
        json_auto_t *json = restore_record_json(&record);
        record = restore_record_parse(json);
        assert_true(record.needs_review && record.gap_ms == RESTORE_GAP_UNKNOWN && record.origins[record.origin_count - 1].index == i);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_takes_a_copy_only_if_that_has_everything),
        cmocka_unit_test(clocks_do_not_change_the_choice),
        cmocka_unit_test(a_named_copy_is_taken_and_better_ones_are_known),
        cmocka_unit_test(an_unreadable_copy_is_not_taken_for_absent),
        cmocka_unit_test(the_gap_is_never_too_short),
        cmocka_unit_test(a_review_outlasts_a_later_restore),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
