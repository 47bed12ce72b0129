/* The model of a voter's folders, for supervised_world.h: its generations, its mirrors, and its rule for a start. */
#include "tests/sim/lib/supervised_world.h"

static bool is_sound(const struct sim_disk *disk)
{
    return disk != NULL && !disk->fails && disk->hangs_since_ns == 0;
}

static bool has_folder(const struct sim_disk *disk, struct node_id id)
{
    return disk != NULL && !disk->fails && disk->voter.has_identity && node_id_equal(disk->voter.id, id);
}

struct sim_census sim_voter_census(struct sim_disk *const disks[SIM_DIRS_MAX], struct node_id id)
{
    const struct sim_generation *newest = NULL;
    struct sim_census census = { .is_provable = false };
    for (unsigned i = 0; i < SIM_DIRS_MAX; i++) {
        if (has_folder(disks[i], id) && (newest == NULL || disks[i]->voter.generation.number > newest->number)) {
            newest = &disks[i]->voter.generation;
        }
    }
    unsigned counted = 0, present = 0;
    bool has_mirror = false;
    for (unsigned i = 0; newest != NULL && i < SIM_DIRS_MAX; i++) {
        const bool is_counted = has_folder(disks[i], id) && (newest->number == 0 || newest->disks[i] == disks[i]->number);
        const bool is_mirror = is_counted && (newest->number == 0 || newest->is_mirror[i]);
        counted += newest->disks[i] != 0;
        present += is_counted;
        has_mirror |= is_mirror;
        census.generation.number = newest->number;
        census.generation.disks[i] = is_counted ? disks[i]->number : 0;
        census.generation.is_mirror[i] = is_mirror && disks[i]->voter.has_metadata;
        census.mirror = census.generation.is_mirror[i] ? disks[i] : census.mirror;
    }
    census.is_provable = has_mirror && 2 * present > counted;
    census.mirror = census.is_provable ? census.mirror : NULL;
    return census;
}

static void generation_publish(struct sim_role *process)
{
    process->generation.number++;
    for (unsigned i = 0; i < SIM_DIRS_MAX; i++) {
        if (process->folders[i] != NULL) {
            process->folders[i]->voter.generation = process->generation;
            process->disk = process->generation.is_mirror[i] ? process->folders[i] : process->disk;
        }
    }
}

void sim_voter_mirrors_write(const struct sim_role *process)
{
    for (unsigned i = 0; i < SIM_DIRS_MAX; i++) {
        if (process->generation.is_mirror[i] && is_sound(process->folders[i])) {
            sim_map_copy(&process->folders[i]->voter.map, &process->disk->voter.map);
        }
    }
}

bool sim_voter_can_write(const struct sim_role *process)
{
    for (unsigned i = 0; i < SIM_DIRS_MAX; i++) {
        if (process->folders[i] != NULL && !is_sound(process->folders[i])) {
            return false;
        }
    }
    return process->is_ready;
}

void sim_voter_open(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_role *process = &machine->supervisor.roles[CHILD_VOTER];
    struct sim_disk *present[SIM_DIRS_MAX] = { NULL };
    for (unsigned i = 0; i < machine->disk_count; i++) {
        const bool is_offered = machine->supervisor.plan.folders[i].is_present || machine->dirs[i].mounted == process->disk;
        present[i] = is_offered && is_sound(machine->dirs[i].mounted) ? machine->dirs[i].mounted : NULL;
    }
    const struct sim_census census = sim_voter_census(present, process->id);
    if (!census.is_provable) {
        process->lacks_disks_since_ns = process->lacks_disks_since_ns != 0 ? process->lacks_disks_since_ns : world->now_ns;
        return;
    }
    if (census.mirror == NULL) {
        sim_role_end(world, machine, CHILD_VOTER, true);
        return;
    }
    process->lacks_disks_since_ns = 0;
    process->is_ready = true;
    process->generation = census.generation;
    for (unsigned i = 0; i < SIM_DIRS_MAX; i++) {
        process->folders[i] = census.generation.disks[i] != 0 ? present[i] : NULL;
    }
    generation_publish(process);
}

unsigned sim_voter_mirror_count(const struct sim_role *process)
{
    unsigned count = 0;
    for (unsigned i = 0; i < SIM_DIRS_MAX; i++) {
        count += process->generation.is_mirror[i];
    }
    return count;
}

static bool folder_add(struct sim_machine *machine, unsigned index)
{
    struct sim_role *process = &machine->supervisor.roles[CHILD_VOTER];
    struct sim_disk *disk = machine->dirs[index].mounted;
    if (!is_sound(disk) || !disk->voter.exists || (disk->voter.has_identity && !node_id_equal(disk->voter.id, process->id))) {
        return false;
    }
    disk->voter.is_witness = disk->voter.is_witness || !disk->voter.has_identity;
    disk->voter.has_identity = true;
    disk->voter.id = process->id;
    disk->voter.map.cluster = process->disk->voter.map.cluster;
    disk->voter.map.epoch = process->disk->voter.map.epoch;
    process->folders[index] = disk;
    process->generation.disks[index] = disk->number;
    return true;
}

/* Returns whether it has changed anything. */
static bool folder_tend(struct supervised_world *world, struct sim_machine *machine, unsigned index)
{
    struct sim_role *process = &machine->supervisor.roles[CHILD_VOTER];
    const struct round_plan *plan = &machine->supervisor.plan;
    struct sim_disk *disk = process->folders[index];
    if (disk == NULL) {
        return plan->folders[index].is_wanted && sim_voter_can_write(process) && folder_add(machine, index);
    }
    const unsigned mirror_count = sim_voter_mirror_count(process);
    const bool is_only_mirror = process->generation.is_mirror[index] && mirror_count == 1;
    if (disk->fails && is_only_mirror) {
        sim_role_end(world, machine, CHILD_VOTER, true);
        return false;
    }
    if (!is_only_mirror && (disk->fails || (plan->mirrors_wanted > 0 && !plan->folders[index].is_wanted))) {
        process->folders[index] = NULL;
        process->generation.disks[index] = 0;
        process->generation.is_mirror[index] = false;
        return true;
    }
    if (process->generation.is_mirror[index] || !plan->folders[index].may_mirror || mirror_count >= plan->mirrors_wanted ||
        !sim_voter_can_write(process)) {
        return false;
    }
    disk->voter.has_metadata = process->generation.is_mirror[index] = true;
    disk->voter.is_witness = false;
    sim_voter_mirrors_write(process);
    return true;
}

void sim_voter_folders_tend(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_role *process = &machine->supervisor.roles[CHILD_VOTER];
    for (unsigned i = 0; i < SIM_DIRS_MAX; i++) {
        if (process->folders[i] != NULL && process->folders[i]->hangs_since_ns != 0) {
            return;
        }
    }
    for (unsigned i = 0; i < machine->disk_count && process->runs; i++) {
        if (folder_tend(world, machine, i)) {
            generation_publish(process);
            world->tally->generations++;
        }
    }
}
