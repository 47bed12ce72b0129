/* The decisions of upkeep that need no cluster: light load, places for permits, the packer's backlog, and the walk's agenda. */
#include "common/messages/repair_messages.h"
#include "tests/lib/data_world.h"
#include "tests/lib/machine_fixture.h"
#include "upkeep/client_meter.h"
#include "upkeep/pack_backlog.h"
#include "upkeep/permit_places.h"
#include "upkeep/walk_agenda.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MS_NS UINT64_C(1000000)

static void the_rate_decides_however_often_the_meter_is_read(void **state)
{
    (void)state;
    uint64_t seed = 1;
    for (uint64_t rate = 1; rate < 100000; rate *= 2) {
        struct client_meter meter = { 0 };
        uint64_t ms = 0;
        while (ms < 60000) {
            ms += fixture_random(&seed) % 2000;
            const bool is_busy = client_meter_is_busy(&meter, ms * rate / 1000, ms * MS_NS);
            assert_true(rate <= CLIENT_METER_LIGHT_PER_SECOND ? !is_busy : is_busy || ms < 2000);
        }
        assert_false(client_meter_is_busy(&meter, meter.counter, (ms + 3000) * MS_NS));
    }
}

static void no_place_is_given_twice_and_needed_sources_find_one(void **state)
{
    (void)state;
    struct permit_places places = { .nodes.count = 0 };
    bool is_used[2][REPAIR_PERMITS_MAX] = { { false } };
    unsigned counts[2] = { 0 };
    uint64_t seed = 1;
    for (unsigned step = 0; step < 20000; step++) {
        const uint64_t drawn = fixture_random(&seed);
        const uint8_t node = drawn >> 8 & 1;
        const bool is_needed = (drawn >> 9 & 1) != 0;
        struct permit_place place = { { { node } }, (uint8_t)drawn };
        if ((drawn >> 10 & 3) == 0 && is_used[node][place.place]) {
            permit_places_give(&places, place);
            is_used[node][place.place] = false;
            counts[node]--;
        } else if (permit_places_take(&places, place.node, is_needed, &place)) {
            assert_true(!is_used[node][place.place] && (is_needed || counts[node] < REPAIR_PERMITS_MAX / 2));
            is_used[node][place.place] = true;
            counts[node]++;
        } else {
            assert_true(counts[node] >= (is_needed ? REPAIR_PERMITS_MAX : REPAIR_PERMITS_MAX / 2));
        }
    }
    permit_places_done(&places);
}

static void an_overflow_ends_when_the_backlog_is_packed_or_cannot_be(void **state)
{
    (void)state;
    struct pack_backlog backlog = { 0 };
    pack_backlog_observe(&backlog, 5000);
    assert_false(pack_backlog_judge(&backlog, 100));
    pack_backlog_observe(&backlog, 5100);
    assert_true(pack_backlog_judge(&backlog, 100));
    pack_backlog_packed(&backlog, 50);
    assert_true(pack_backlog_judge(&backlog, 100));
    pack_backlog_packed(&backlog, 1);
    assert_false(pack_backlog_judge(&backlog, 100));
    pack_backlog_observe(&backlog, 0); /* the state was reopened */
    pack_backlog_observe(&backlog, 60);
    assert_true(pack_backlog_judge(&backlog, 100));
    pack_backlog_pass_begin(&backlog);
    pack_backlog_observe(&backlog, 70);
    pack_backlog_pass_end(&backlog);
    assert_int_equal(backlog.bytes, 10);
    assert_false(pack_backlog_judge(&backlog, 100));
}

/* Four groups, each on its own three disks, one of which is a spare. */
static void groups_make(struct data_world *world)
{
    struct fake_meta *meta = &world->meta_service;
    for (meta->group_count = 0; meta->group_count < 4; meta->group_count++) {
        struct meta_group *group = &meta->groups[meta->group_count];
        *group = (struct meta_group){ .id = meta->group_count + 1, .disk_count = 3, .class_k = 1, .class_m = 1, .primary = 3 };
        for (unsigned p = 0; p < group->disk_count; p++) {
            group->disks[p] = fake_disk_id(meta->group_count * group->disk_count + p);
        }
    }
    meta->map_changes++;
    cluster_map_refresh(world->map, NULL, NULL);
    (void)turn_env_drain(&world->env);
}

/* Empties the queue, and returns a bit for each group that was in it. */
static unsigned groups_take(struct walk_agenda *agenda, enum walk_queue queue)
{
    unsigned groups = 0;
    while (!list_empty(&agenda->queues[queue])) {
        groups |= 1u << container_of(list_pop(&agenda->queues[queue]), struct walk_cursor, node)->group;
    }
    return groups;
}

static void a_change_restarts_only_the_groups_that_it_concerns(void **state)
{
    (void)state;
    static struct data_world world;
    const struct data_config config = data_config_default();
    struct walk_agenda agenda;
    data_world_open(&world, 12, &config);
    groups_make(&world);
    walk_agenda_init(&agenda, world.map);
    walk_agenda_fill(&agenda, WALK_FOR_CHANGE);
    walk_agenda_forget_changes(&agenda);
    walk_agenda_fill(&agenda, WALK_FOR_ALL);
    struct walk_cursor *first = container_of(agenda.queues[WALK_ROUTINE].next, struct walk_cursor, node);
    first->after.bytes[0] = 7;

    cluster_map_disk_state(world.map, fake_disk_id(4), DISK_FENCED, 0, 0);
    walk_agenda_fill(&agenda, WALK_FOR_CHANGE);
    assert_int_equal(walk_agenda_next(&agenda), WALK_MOVE);
    assert_int_equal(groups_take(&agenda, WALK_MOVE), 1u << 2);
    assert_int_equal(first->after.bytes[0], 7);

    walk_agenda_retry(&agenda, 3);
    walk_agenda_fill(&agenda, WALK_FOR_RETRY);
    assert_int_equal(groups_take(&agenda, WALK_MOVE), 1u << 2 | 1u << 3);
    assert_int_equal(groups_take(&agenda, WALK_ROUTINE), 1u << 1 | 1u << 4);
    walk_agenda_done(&agenda);
    data_world_close(&world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_rate_decides_however_often_the_meter_is_read),
        cmocka_unit_test(no_place_is_given_twice_and_needed_sources_find_one),
        cmocka_unit_test(an_overflow_ends_when_the_backlog_is_packed_or_cannot_be),
        cmocka_unit_test(a_change_restarts_only_the_groups_that_it_concerns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
