/*
 * The faults and the operator of supervised_world.h.
 *
 * Faults that pass come at any time, and in any number. One that destroys a voter's data comes only while all other voters have theirs,
 * so the cluster must always recover by itself.
 */
#include "tests/sim/lib/supervised_world.h"

static struct sim_view operator_view;

static struct sim_dir *dir_draw(struct supervised_world *world, struct sim_machine *machine)
{
    return &machine->dirs[world_draw(world, machine->disk_count)];
}

static struct sim_machine *leader_of_cluster(struct supervised_world *world)
{
    FOR_EACH_OF (machine, world->machines, SIM_MACHINES_MAX) {
        if (sim_leader_of(world, machine) == machine &&
            machine->supervisor.roles[CHILD_VOTER].disk->voter.map.epoch == world->committed.epoch) {
            return machine;
        }
    }
    return NULL;
}

static bool has_intent(const struct supervised_world *world, const struct sim_machine *machine, enum machine_intent intent)
{
    FOR_EACH_OF (node, world->committed.nodes, world->committed.node_count) {
        if (!node->is_removed && node->intent == intent && (machine == NULL || node->machine == machine->index)) {
            return true;
        }
    }
    return false;
}

/* NULL: it is lost. */
static const struct sim_voter_folder *voter_data(const struct supervised_world *world, const struct sim_node *node)
{
    const struct sim_machine *machine = &world->machines[node->machine];
    struct sim_disk *disks[SIM_DIRS_MAX] = { NULL };
    for (unsigned i = 0; i < machine->disk_count; i++) {
        disks[i] = machine->dirs[i].mounted != NULL ? machine->dirs[i].mounted : machine->dirs[i].shelved;
    }
    const struct sim_disk *mirror = sim_voter_census(disks, node->id).mirror;
    return mirror != NULL ? &mirror->voter : NULL;
}

/* Until then, the cluster has no data and no admin port. */
static bool cluster_has_served(const struct supervised_world *world)
{
    FOR_EACH_OF (node, world->committed.nodes, world->committed.node_count) {
        if (node->role == ROLE_GATEWAY) {
            return true;
        }
    }
    return false;
}

static bool one_machine_is_spare(const struct supervised_world *world, bool needs_current_logs)
{
    unsigned voters = 0;
    FOR_EACH_OF (node, world->committed.nodes, world->committed.node_count) {
        const struct sim_voter_folder *data = node->votes ? voter_data(world, node) : NULL;
        if (node->votes && (data == NULL || (needs_current_logs && data->map.index != world->committed.index))) {
            return false;
        }
        voters += node->votes;
    }
    return cluster_has_served(world) && voters >= 3 && world->disk_count + 3 * SIM_DIRS_MAX < SIM_DISKS_MAX;
}

/* ---- faults that pass ---- */

static void machine_crash(struct supervised_world *world, struct sim_machine *machine)
{
    world_trace(world, machine, "FAULT: crashes");
    sim_machine_stop(world, machine);
}

static void role_crash(struct supervised_world *world, struct sim_machine *machine)
{
    sim_role_end(world, machine, world_draw(world, CHILD_COUNT), false);
}

static void network_cut(struct supervised_world *world, struct sim_machine *machine)
{
    world_trace(world, machine, "FAULT: is cut off");
    machine->is_cut_off = true;
}

/* Nothing tells a mount point that was never used from a new directory, and `cairn machine replace` overrides the hints. */
static void dir_unmount(struct supervised_world *world, struct sim_machine *machine, struct sim_dir *dir)
{
    if (dir->mounted != NULL && dir->has_hint && !has_intent(world, machine, INTENT_REPLACE)) {
        world_trace(world, machine, "FAULT: %s is unmounted", sim_paths[dir - machine->dirs]);
        dir->shelved = dir->mounted;
        dir->mounted = NULL;
    }
}

static void disk_pull(struct supervised_world *world, struct sim_machine *machine)
{
    dir_unmount(world, machine, dir_draw(world, machine));
}

static void disk_hang(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_dir *dir = dir_draw(world, machine);
    if (dir->mounted != NULL && dir->mounted->hangs_since_ns == 0) {
        world_trace(world, machine, "FAULT: %s hangs", sim_paths[dir - machine->dirs]);
        dir->mounted->hangs_since_ns = world->now_ns;
    }
}

static void descriptors_exhaust(struct supervised_world *world, struct sim_machine *machine)
{
    world_trace(world, machine, "FAULT: cannot read its voter's identity");
    machine->unreadable_until_ns = world->now_ns + (1 + world_draw(world, 30)) * NS_PER_SECOND;
}

static void power_fail(struct supervised_world *world, struct sim_machine *unused)
{
    const bool mounts_are_late = world_draw(world, 2) == 0;
    (void)unused;
    FOR_EACH_OF (machine, world->machines, SIM_MACHINES_MAX) {
        if (!machine->is_present) {
            continue;
        }
        machine_crash(world, machine);
        FOR_EACH_OF (dir, machine->dirs, mounts_are_late ? machine->disk_count : 0) {
            dir_unmount(world, machine, dir);
        }
        sim_machine_start(world, machine);
    }
}

static void stray_dir_add(struct supervised_world *world, struct sim_machine *machine)
{
    if (machine->supervisor.state.has_served) {
        world_trace(world, machine, "FAULT: is given a directory on the system disk");
        machine->dir_count = machine->disk_count + 1;
        sim_machine_stop(world, machine);
    }
}

/* ---- faults that destroy ---- */

static void disk_fail(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_dir *dir = dir_draw(world, machine);
    if (dir->mounted != NULL && one_machine_is_spare(world, false)) {
        world_trace(world, machine, "FAULT: %s fails", sim_paths[dir - machine->dirs]);
        dir->mounted->fails = true;
    }
}

static void voter_damage(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_dir *dir = dir_draw(world, machine);
    if (dir->mounted != NULL && dir->mounted->voter.has_metadata && one_machine_is_spare(world, false)) {
        world_trace(world, machine, "FAULT: the voter in %s is damaged", sim_paths[dir - machine->dirs]);
        sim_role_end(world, machine, CHILD_VOTER, true);
        dir->mounted->voter.has_metadata = false;
    }
}

static void machine_lose(struct supervised_world *world, struct sim_machine *machine)
{
    if (one_machine_is_spare(world, false)) {
        world_trace(world, machine, "FAULT: loses all disks");
        sim_machine_stop(world, machine);
        FOR_EACH_OF (dir, machine->dirs, machine->disk_count) {
            *dir = (struct sim_dir){ .mounted = world_disk_create(world), .has_hint = dir->has_hint };
        }
    }
}

static bool disks_are_sound(const struct sim_machine *machine)
{
    FOR_EACH_OF (dir, machine->dirs, machine->disk_count) {
        if (dir->mounted == NULL || dir->mounted->fails || dir->mounted->hangs_since_ns != 0) {
            return false;
        }
    }
    return true;
}

/* Together with a voter that has gone back, it could be a majority of former voters. No supervisor can prevent that fork. */
static bool former_voter_remains(struct supervised_world *world)
{
    FOR_EACH_OF (machine, world->machines, SIM_MACHINES_MAX) {
        FOR_EACH_OF (dir, machine->dirs, machine->is_present ? machine->disk_count : 0) {
            const struct sim_voter_folder *folder = &(dir->mounted != NULL ? dir->mounted : dir->shelved)->voter;
            const struct sim_node *node = sim_node_find(&world->committed, folder->id);
            if (folder->has_metadata && (node == NULL || node->is_removed)) {
                return true;
            }
        }
    }
    return false;
}

/* The first call takes a snapshot, and the next restores it. Only one machine goes back, while the others have the latest log. */
static void machine_roll_back(struct supervised_world *world, struct sim_machine *drawn)
{
    struct sim_machine *machine = world->snapshot_owner != NULL ? world->snapshot_owner : drawn;
    if (!machine->is_present || !machine->supervisor.state.has_served || !disks_are_sound(machine) || !one_machine_is_spare(world, true)) {
        return;
    }
    if (world->snapshot_owner == NULL) {
        world->snapshot_owner = machine;
        for (unsigned i = 0; i < machine->disk_count; i++) {
            *(world->snapshot[i] = world_disk_create(world)) = *machine->dirs[i].mounted;
        }
        return;
    }
    world->snapshot_owner = NULL;
    if (machine_id_equal(world->snapshot[0]->record.machine, machine->supervisor.state.record.machine) && !former_voter_remains(world)) {
        world_trace(world, machine, "FAULT: is restored from a snapshot");
        world->tally->rollbacks++;
        sim_machine_stop(world, machine);
        for (unsigned i = 0; i < machine->disk_count; i++) {
            machine->dirs[i].mounted = world->snapshot[i];
        }
    }
}

/* The operator restores a backup, while one machine may be stopped and miss it. */
static void metadata_restore(struct supervised_world *world, struct sim_machine *target)
{
    unsigned stopped_count = 0;
    FOR_EACH_OF (machine, world->machines, SIM_MACHINES_MAX) {
        const enum sim_phase phase = machine->supervisor.phase;
        stopped_count += machine->is_present && phase == PHASE_OFF;
        const bool takes_part = phase >= PHASE_LOOK && !machine->is_cut_off && disks_are_sound(machine);
        if (phase != PHASE_OFF && !takes_part) {
            return;
        }
    }
    struct sim_disk *disk = dir_draw(world, target)->mounted;
    const struct sim_node *storage = sim_node_find(&world->committed, target->supervisor.facts.storage_id);
    const bool target_fits = target->supervisor.phase != PHASE_OFF && storage != NULL && !storage->is_removed;
    if (stopped_count > 1 || !target_fits || disk->number == 0 || !one_machine_is_spare(world, false)) {
        return;
    }
    world_trace(world, target, "FAULT: the metadata is restored here");
    world->tally->restores++;
    struct sim_map backup = world->committed;
    backup.epoch++;
    sim_role_end(world, target, CHILD_VOTER, false);
    sim_voter_found(world, target, &disk->voter, &backup);
    FOR_EACH_OF (machine, world->machines, SIM_MACHINES_MAX) {
        if (machine->supervisor.phase != PHASE_OFF) {
            sim_machine_fence(world, machine, machine == target ? disk : NULL);
        }
    }
    world->snapshot_owner = NULL;
}

/* ---- the operator ---- */

/* NULL: there is no leader, or it does not list the machine. */
static const struct view_process *listed_storage(struct supervised_world *world, const struct sim_machine *machine)
{
    struct sim_machine *leader = leader_of_cluster(world);
    if (leader == NULL || !cluster_has_served(world)) {
        return NULL;
    }
    sim_view_make(world, leader, &operator_view);
    return view_machine_process(view_machine_named(&operator_view.view, sim_names[machine->index]), ROLE_STORAGE_NODE);
}

static void machine_add(struct supervised_world *world, struct sim_machine *unused)
{
    (void)unused;
    FOR_EACH_OF (machine, world->machines, SIM_MACHINES_MAX) {
        if (!machine->is_present && machine->list.count == 0 && one_machine_is_spare(world, false)) {
            world_trace(world, machine, "OPERATOR: adds it");
            machine->is_present = true;
            world_list_set(world, machine);
            return;
        }
    }
}

static void machine_remove(struct supervised_world *world, struct sim_machine *machine)
{
    const struct view_process *storage = listed_storage(world, machine);
    if (storage != NULL && view_staying_count(&operator_view.view) > 3 && !has_intent(world, NULL, INTENT_REPLACE) &&
        sim_leader_intend(world, leader_of_cluster(world), storage->id, INTENT_REMOVE)) {
        world_trace(world, machine, "OPERATOR: removes it");
    }
}

/* Sometimes for a machine that is only switched off. */
static void machine_replace(struct supervised_world *world, struct sim_machine *machine)
{
    const struct view_process *storage = listed_storage(world, machine);
    if (storage != NULL && !storage->is_running && storage->intent == INTENT_STAY && disks_are_sound(machine) &&
        sim_leader_intend(world, leader_of_cluster(world), storage->id, INTENT_REPLACE)) {
        world_trace(world, machine, "OPERATOR: replaces it");
        world->tally->replacements++;
    }
}

static void machine_repair(struct supervised_world *world, struct sim_machine *machine)
{
    machine->is_cut_off = false;
    FOR_EACH_OF (dir, machine->dirs, machine->disk_count) {
        if (dir->mounted == NULL) {
            world_trace(world, machine, "OPERATOR: mounts %s", sim_paths[dir - machine->dirs]);
            dir->mounted = dir->shelved;
        }
        if (dir->mounted->fails) {
            world_trace(world, machine, "OPERATOR: exchanges %s", sim_paths[dir - machine->dirs]);
            dir->mounted = world_disk_create(world);
        }
        dir->mounted->hangs_since_ns = 0;
    }
    if (machine->supervisor.phase == PHASE_ENTRY && machine->dir_count > machine->disk_count) {
        machine->dir_count = machine->disk_count;
        sim_machine_stop(world, machine);
    }
    if (machine->supervisor.phase == PHASE_ENTRY) {
        machine_replace(world, machine);
    }
}

static void machine_switch_on(struct supervised_world *world, struct sim_machine *machine)
{
    if (machine->is_present && machine->supervisor.phase == PHASE_OFF) {
        sim_machine_start(world, machine);
    }
}

static bool knows(const struct sim_machine *machine, const char *name)
{
    FOR_EACH_OF (peer, machine->supervisor.state.record.peers, machine->supervisor.state.record.peer_count) {
        if (strcmp(peer->host, name) == 0) {
            return true;
        }
    }
    FOR_EACH_OF (listed, machine->list.machines, machine->list.count) {
        if (strcmp(listed->name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* A machine that has missed the arrival of others cannot find them, and all that it knows may have left. */
static void list_correct(struct supervised_world *world, struct sim_machine *machine)
{
    FOR_EACH_OF (other, world->machines, SIM_MACHINES_MAX) {
        if (other->is_present && machine->supervisor.facts.view == NULL && !knows(machine, sim_names[other->index])) {
            sim_machine_stop(world, machine);
        }
    }
    if (machine->supervisor.phase == PHASE_OFF) {
        world_list_set(world, machine);
    }
}

void sim_operator_repair(struct supervised_world *world)
{
    FOR_EACH_OF (machine, world->machines, SIM_MACHINES_MAX) {
        if (machine->is_present) {
            machine_repair(world, machine);
            list_correct(world, machine);
            machine_switch_on(world, machine);
        }
    }
}

void sim_fault_draw(struct supervised_world *world)
{
    static const struct {
        unsigned per_thousand_ticks;
        void (*run)(struct supervised_world *world, struct sim_machine *machine);
    } events[] = {
        { 300, machine_switch_on }, { 200, machine_repair }, { 14, machine_crash },      { 10, role_crash },        { 8, network_cut },
        { 10, disk_pull },          { 6, disk_hang },        { 6, descriptors_exhaust }, { 3, power_fail },         { 1, stray_dir_add },
        { 10, disk_fail },          { 6, voter_damage },     { 5, machine_lose },        { 30, machine_roll_back }, { 4, metadata_restore },
        { 8, machine_add },         { 8, machine_remove },   { 10, machine_replace },
    };
    struct sim_machine *machine = &world->machines[world_draw(world, SIM_MACHINES_MAX)];
    unsigned draw = world_draw(world, 1000);
    for (size_t i = 0; i < sizeof(events) / sizeof(events[0]) && machine->is_present; i++) {
        if (draw < events[i].per_thousand_ticks) {
            events[i].run(world, machine);
            return;
        }
        draw -= events[i].per_thousand_ticks;
    }
}
