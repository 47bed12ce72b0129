/* Follows the plan on seeded models of a cluster until it has no further step. */
#include "server/supervisor/decisions/voter_plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define MACHINES_TOP 8

enum health { RUNS, IS_AWAY, IS_OVERDUE };
enum seat { SEAT_NONE, SEAT_STANDBY, SEAT_VOTER };

struct model {
    unsigned count;
    struct model_machine {
        enum health health;
        enum seat seat;
        bool leaves;
        char zone[2];
    } machines[MACHINES_TOP];
    struct node_times refusals;
    bool has_zone_rule;
};

static struct node_id id_of(unsigned machine, enum cluster_role role)
{
    return (struct node_id){ { (uint8_t)machine, (uint8_t)role } };
}

static enum voter_step step_take(struct model *model)
{
    struct view_process processes[MACHINES_TOP][2];
    struct view_machine machines[MACHINES_TOP];
    struct node_times overdue = { .count = 0 };
    for (unsigned i = 0; i < model->count; i++) {
        const struct model_machine *machine = &model->machines[i];
        processes[i][0] = (struct view_process){ .id = id_of(i, ROLE_STORAGE_NODE),
                                                 .role = ROLE_STORAGE_NODE,
                                                 .zone = machine->zone,
                                                 .is_running = machine->health == RUNS,
                                                 .intent = machine->leaves ? INTENT_REMOVE : INTENT_STAY };
        processes[i][1] = (struct view_process){ .id = id_of(i, ROLE_METADATA),
                                                 .role = ROLE_METADATA,
                                                 .zone = machine->zone,
                                                 .is_running = machine->health == RUNS,
                                                 .votes = machine->seat == SEAT_VOTER };
        machines[i] = (struct view_machine){ .processes = processes[i], .process_count = machine->seat != SEAT_NONE ? 2 : 1 };
        if (machine->health == IS_OVERDUE) {
            node_times_set(&overdue, id_of(i, ROLE_METADATA), 1);
        }
    }
    static const enum seat after[] = {
        [VOTER_STEP_INVITE] = SEAT_STANDBY, [VOTER_STEP_PROMOTE] = SEAT_VOTER, [VOTER_STEP_REMOVE] = SEAT_NONE
    };
    const struct cluster_view view = { .machines = machines, .machine_count = model->count, .has_zone_rule = model->has_zone_rule };
    const struct voter_plan plan = voter_plan_make(&view, &overdue, &model->refusals);
    if (plan.step != VOTER_STEP_NONE) {
        struct model_machine *subject = &model->machines[plan.subject->id.bytes[0]];
        assert_true(plan.step == VOTER_STEP_REMOVE ||
                    (subject->health == RUNS && !subject->leaves && subject->seat + 1 == after[plan.step]));
        subject->seat = after[plan.step];
    }
    return plan.step;
}

struct tally {
    unsigned target, voters, lasting, unused;
};

static struct tally tally_of(const struct model *model)
{
    struct tally tally = { .voters = 0 };
    unsigned staying = 0;
    for (const struct model_machine *machine = model->machines; machine < model->machines + model->count; machine++) {
        staying += !machine->leaves;
        tally.voters += machine->seat == SEAT_VOTER;
        tally.lasting += machine->seat == SEAT_VOTER && !machine->leaves && machine->health != IS_OVERDUE;
        tally.unused += machine->seat != SEAT_VOTER && !machine->leaves && machine->health == RUNS;
    }
    tally.target = machine_voter_target(staying);
    return tally;
}

static struct model model_draw(unsigned seed)
{
    static const enum health healths[] = { RUNS, RUNS, RUNS, IS_AWAY, IS_OVERDUE };
    struct model model = { .count = 1 + (unsigned)rand_r(&seed) % MACHINES_TOP, .machines = { { .seat = SEAT_VOTER } } };
    for (unsigned i = 1; i < model.count; i++) {
        model.machines[i].health = healths[rand_r(&seed) % 5];
        model.machines[i].seat = (enum seat)(rand_r(&seed) % 3);
        model.machines[i].leaves = rand_r(&seed) % 6 == 0;
    }
    return model;
}

static void the_plan_ends_with_the_best_voters_and_never_has_too_few(void **state)
{
    (void)state;
    for (unsigned seed = 0; seed < 2000; seed++) {
        struct model model = model_draw(seed);
        struct tally before = tally_of(&model);
        for (unsigned steps = 0; step_take(&model) != VOTER_STEP_NONE; steps++) {
            const struct tally now = tally_of(&model);
            assert_true(steps < 3 * MACHINES_TOP);
            assert_true(now.voters >= before.voters || now.voters >= now.target);
            assert_true(now.lasting >= before.lasting || now.lasting >= now.target);
            before = now;
        }
        assert_true(before.voters <= before.target);
        assert_true(before.lasting == before.target || before.unused == 0);
    }
}

static void a_voter_is_replaced_only_once_it_is_overdue(void **state)
{
    (void)state;
    struct model model = { 4, .machines = { { .seat = SEAT_VOTER }, { .seat = SEAT_VOTER }, { .seat = SEAT_VOTER, .health = IS_AWAY } } };
    assert_int_equal(step_take(&model), VOTER_STEP_NONE);
    model.machines[2].health = IS_OVERDUE;
    assert_int_equal(step_take(&model), VOTER_STEP_INVITE);
    assert_int_equal(step_take(&model), VOTER_STEP_PROMOTE);
    assert_int_equal(step_take(&model), VOTER_STEP_REMOVE);
    assert_int_equal(model.machines[2].seat, SEAT_NONE);
}

static void lost_voters_go_first_if_a_leaving_one_holds_the_majority(void **state)
{
    (void)state;
    struct model model = { .count = 5 };
    for (unsigned i = 0; i < model.count; i++) {
        model.machines[i].seat = SEAT_VOTER;
    }
    model.machines[1].health = model.machines[2].health = IS_OVERDUE;
    model.machines[3].leaves = true;
    assert_int_equal(step_take(&model), VOTER_STEP_REMOVE);
    assert_int_equal(model.machines[3].seat, SEAT_VOTER);
    assert_int_equal(step_take(&model), VOTER_STEP_REMOVE);
    assert_int_equal(model.machines[3].seat, SEAT_NONE);
    assert_int_equal(step_take(&model), VOTER_STEP_NONE);
}

static void voters_are_spread_over_zones(void **state)
{
    (void)state;
    struct model model = { 4, .machines = { { .seat = SEAT_VOTER, .zone = "x" }, { .zone = "x" }, { .zone = "y" }, { .zone = "z" } } };
    while (step_take(&model) != VOTER_STEP_NONE) {
        assert_int_equal(model.machines[1].seat, SEAT_NONE);
    }
    assert_int_equal(tally_of(&model).voters, 3);
}

static void plan_finish(struct model *model)
{
    for (unsigned steps = 0; step_take(model) != VOTER_STEP_NONE; steps++) {
        assert_true(steps < 4 * MACHINES_TOP);
    }
}

static void zones_check(const struct model *model)
{
    for (unsigned zone = 0; zone < 4; zone++) {
        unsigned count = 0;
        for (unsigned i = 0; i < model->count; i++) {
            count += model->machines[i].seat == SEAT_VOTER && model->machines[i].zone[0] == (char)('a' + zone);
        }
        assert_true(2 * count < tally_of(model).voters);
    }
}

static void under_the_rule_no_zone_gets_half_of_the_voters(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 2000; round++) {
        unsigned seed = round;
        struct model model = { .count = 3 + (unsigned)rand_r(&seed) % (MACHINES_TOP - 2), .has_zone_rule = true };
        for (unsigned i = 0; i < model.count; i++) {
            model.machines[i].zone[0] = (char)('a' + (i < 3 ? i : (unsigned)rand_r(&seed) % (1 + round % 4)));
            model.machines[i].seat = i == 0 ? SEAT_VOTER : (enum seat)(rand_r(&seed) % 3);
        }
        plan_finish(&model);
        zones_check(&model);
        for (unsigned i = 0; i < model.count; i++) { /* a zone stays offline, and its voters may be replaced */
            model.machines[i].health = model.machines[i].zone[0] == (char)('a' + round % 3) ? IS_OVERDUE : RUNS;
        }
        plan_finish(&model);
        zones_check(&model);
    }
}

static void the_machine_that_declined_longest_ago_is_asked_first(void **state)
{
    (void)state;
    struct model model = { 4, .machines = { { .seat = SEAT_VOTER }, { .seat = SEAT_VOTER } } };
    node_times_set(&model.refusals, id_of(2, ROLE_STORAGE_NODE), 20);
    node_times_set(&model.refusals, id_of(3, ROLE_STORAGE_NODE), 10);
    assert_int_equal(step_take(&model), VOTER_STEP_INVITE);
    assert_int_equal(model.machines[3].seat, SEAT_STANDBY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_plan_ends_with_the_best_voters_and_never_has_too_few),
        cmocka_unit_test(a_voter_is_replaced_only_once_it_is_overdue),
        cmocka_unit_test(lost_voters_go_first_if_a_leaving_one_holds_the_majority),
        cmocka_unit_test(voters_are_spread_over_zones),
        cmocka_unit_test(under_the_rule_no_zone_gets_half_of_the_voters),
        cmocka_unit_test(the_machine_that_declined_longest_ago_is_asked_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
