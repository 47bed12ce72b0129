/* Machines of `cairn server --cluster` found a cluster, suffer random faults, and must end complete (lib/supervised_world.h). */
#include "tests/sim/lib/seed_loop.h"
#include "tests/sim/lib/supervised_world.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define FAULT_TICKS  800
#define REPAIR_TICKS 2800 /* a second broken voter is given up only ten minutes after the first */
#define QUIET_TICKS  40
#define SEED_COUNT   200

/* An invited voter can join after its machine was removed. It then looks like an operator's standby, which stays for the repair wait. */
static bool is_late_standby(struct supervised_world *world, const struct sim_machine *machine, const struct view_machine *listed)
{
    const struct view_process *voter = view_machine_process(listed, ROLE_METADATA);
    const bool wait_outlasts_run = machine->options.repair_wait_s * NS_PER_SECOND > REPAIR_TICKS * SIM_TICK_NS;
    return listed->process_count == 1 && voter != NULL && !voter->votes && wait_outlasts_run &&
           sim_node_find(&world->committed, voter->id)->has_joined_late;
}

static const char *machine_lack(struct supervised_world *world, const struct sim_machine *machine, const struct view_machine *listed)
{
    if (!machine->is_present) {
        return listed != NULL && !is_late_standby(world, machine, listed) ? "a machine that has left is still listed" : NULL;
    }
    if (listed == NULL || !view_machine_runs(listed, ROLE_STORAGE_NODE) || !view_machine_runs(listed, ROLE_GATEWAY) ||
        !machine->supervisor.state.has_served) {
        return "a machine does not serve";
    }
    const struct view_process *voter = view_machine_process(listed, ROLE_METADATA);
    if (voter != NULL && (!voter->is_running || !voter->votes)) {
        return "a voter does not work";
    }
    if (listed->process_count != 2u + (voter != NULL) || view_machine_process(listed, ROLE_STORAGE_NODE)->intent != INTENT_STAY) {
        return "a process is left over";
    }
    if ((voter != NULL) != machine->supervisor.roles[CHILD_VOTER].runs) {
        return "a former voter is still running";
    }
    const unsigned mirrors_wanted = world_has_mirrors(world) && machine->disk_count > 1 ? 2 : 1;
    if (voter != NULL && sim_voter_mirror_count(&machine->supervisor.roles[CHILD_VOTER]) != mirrors_wanted) {
        return "a voter lacks a mirror";
    }
    unsigned online_count = 0;
    FOR_EACH_OF (disk, listed->disks, listed->disk_count) {
        online_count += disk->is_online;
    }
    return online_count == (machine->options.is_witness ? 0 : machine->disk_count) ? NULL : "a disk is not in service";
}

/* NULL: the cluster is complete. */
static const char *cluster_lack(struct supervised_world *world)
{
    static struct sim_view answer;
    struct sim_machine *leader = NULL;
    FOR_EACH_OF (machine, world->machines, SIM_MACHINES_MAX) {
        if (machine->supervisor.leads) {
            leader = machine;
        }
    }
    if (leader == NULL) {
        return "there is no leader";
    }
    sim_view_make(world, leader, &answer);
    unsigned machines = 0, voters = 0;
    FOR_EACH_OF (machine, world->machines, SIM_MACHINES_MAX) {
        const struct view_machine *listed = view_machine_named(&answer.view, sim_names[machine->index]);
        const char *lack = machine_lack(world, machine, listed);
        if (lack != NULL) {
            return lack;
        }
        machines += machine->is_present;
        voters += view_machine_runs(listed, ROLE_METADATA);
    }
    const struct voter_quota quota = view_voter_quota(&answer.view, machines);
    FOR_EACH_OF (machine, world->machines, SIM_MACHINES_MAX) {
        unsigned zone_voters = 0;
        FOR_EACH_OF (other, world->machines, SIM_MACHINES_MAX) {
            zone_voters += strcmp(machine->options.zone, other->options.zone) == 0 && other->supervisor.roles[CHILD_VOTER].runs;
        }
        if (zone_voters > quota.per_zone) {
            return "a zone has too many voters";
        }
    }
    return voters == quota.target ? NULL : "the number of voters is wrong";
}

static void seed_run(const struct seed_loop *loop, struct sim_tally *tally)
{
    struct supervised_world *world = world_create(loop->seed, tally);
    world->traces = loop->is_replay;
    for (unsigned tick = 0; tick < FAULT_TICKS; tick++) {
        sim_fault_draw(world);
        world_tick(world);
    }
    const char *lack = NULL;
    unsigned quiet_ticks = 0;
    for (unsigned tick = 0; tick < REPAIR_TICKS && quiet_ticks < QUIET_TICKS; tick++) {
        const uint64_t index = world->committed.index;
        sim_operator_repair(world);
        world_tick(world);
        lack = cluster_lack(world);
        quiet_ticks = lack == NULL && world->committed.index == index ? quiet_ticks + 1 : 0;
    }
    FOR_EACH_OF (machine, world->machines, SIM_MACHINES_MAX) {
        world_trace(world, machine, "ends in phase %d: %s", machine->supervisor.phase, machine->supervisor.plan.waiting);
    }
    world_destroy(world);
    if (quiet_ticks < QUIET_TICKS) {
        fail_msg("seed %" PRIu64 ": after all repairs, %s", loop->seed, lack != NULL ? lack : "the cluster keeps changing");
    }
}

static bool has_seen_everything(const struct sim_tally *tally)
{
    return tally->conversions > 0 && tally->foundings > tally->conversions && tally->disk_replacements > 0 && tally->voters_set_aside > 0 &&
           tally->departures > 0 && tally->replacements > 0 && tally->waits_for_mounts > 0 && tally->rollbacks > 0 && tally->restores > 0 &&
           tally->generations > 0;
}

static void machines_destroy_nothing_and_end_complete(void **state)
{
    (void)state;
    struct sim_tally tally = { 0 };
    struct seed_loop loop = seed_loop_begin(SIMULATION_SUPERVISOR, 1, SEED_COUNT);
    while (seed_loop_next_until(&loop, has_seen_everything(&tally))) {
        seed_run(&loop, &tally);
    }
    print_message("%" PRIu64 " seeds: %u joins, %u disks replaced, %u voters set aside, %u promoted, %u machines replaced, %u removed, "
                  "%u rollbacks, %u restores, %u elections\n",
                  loop.run_count, tally.joins, tally.disk_replacements, tally.voters_set_aside, tally.promotions, tally.replacements,
                  tally.departures, tally.rollbacks, tally.restores, tally.leader_changes);
    assert_true(loop.run_count < SEED_COUNT || has_seen_everything(&tally));
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(machines_destroy_nothing_and_end_complete) };
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
