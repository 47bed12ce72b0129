/* The model of the role processes and of the leader, for supervised_world.h. */
#include "tests/sim/lib/supervised_world.h"

#include "common/base/assert.h"
#include "common/base/level.h"
#include "metadata/log/raft_message.h"

#include <stddef.h>

#define SILENT_NS   (5 * NS_PER_SECOND)
#define SHARD_COUNT 8

static const char *const voter_addresses[] = { "m0:19001", "m1:19001", "m2:19001", "m3:19001", "m4:19001", "m5:19001" };
static const char *const storage_addresses[] = { "m0:19002", "m1:19002", "m2:19002", "m3:19002", "m4:19002", "m5:19002" };

struct sim_node *sim_node_find(struct sim_map *map, struct node_id id)
{
    FOR_EACH_OF (node, map->nodes, map->node_count) {
        if (node_id_equal(node->id, id)) {
            return node;
        }
    }
    return NULL;
}

void sim_map_copy(struct sim_map *target, const struct sim_map *source)
{
    memmove(target, source, offsetof(struct sim_map, nodes) + source->node_count * sizeof(source->nodes[0]));
}

static struct sim_node *node_add(struct sim_map *map, struct node_id id, enum cluster_role role, unsigned machine)
{
    ASSERT(map->node_count < SIM_NODES_MAX);
    map->nodes[map->node_count] = (struct sim_node){ .id = id, .role = role, .machine = machine };
    return &map->nodes[map->node_count++];
}

void sim_role_end(struct supervised_world *world, struct sim_machine *machine, enum child_role role, bool has_failed)
{
    struct sim_role *process = &machine->supervisor.roles[role];
    if (!process->runs) {
        return;
    }
    process->runs = process->is_ready = false;
    process->lacks_disks_since_ns = 0;
    memset(process->folders, 0, sizeof(process->folders));
    process->may_blame_data = has_failed;
    process->failures += has_failed;
    process->due_ns = world->now_ns + (SIM_TICK_NS << (process->failures < 5 ? process->failures : 5));
    machine->supervisor.leads &= role != CHILD_VOTER;
}

/* ---- Raft ---- */

/* NULL: the machine has no voter that takes part. */
static struct sim_voter_folder *working_voter(const struct sim_machine *machine)
{
    const struct sim_role *process = &machine->supervisor.roles[CHILD_VOTER];
    return sim_voter_can_write(process) ? &process->disk->voter : NULL;
}

static struct sim_voter_folder *peer_voter(const struct sim_machine *machine, const struct sim_machine *other)
{
    const struct sim_voter_folder *own = working_voter(machine);
    struct sim_voter_folder *voter = world_reaches(machine, other) ? working_voter(other) : NULL;
    const bool is_peer = own != NULL && voter != NULL && voter->map.epoch == own->map.epoch;
    return is_peer && cluster_id_equal(voter->map.cluster, own->map.cluster) ? voter : NULL;
}

/* Among the voters of `map`. One with a longer log does not support the candidate. */
static bool has_majority(struct supervised_world *world, const struct sim_machine *candidate, const struct sim_map *map)
{
    unsigned voters = 0, supporters = 0;
    FOR_EACH_OF (node, map->nodes, map->node_count) {
        const struct sim_voter_folder *voter = node->votes ? peer_voter(candidate, &world->machines[node->machine]) : NULL;
        voters += node->votes;
        supporters += voter != NULL && node_id_equal(voter->id, node->id) && voter->map.index <= map->index;
    }
    return 2 * supporters > voters;
}

static bool may_lead(struct supervised_world *world, const struct sim_machine *machine)
{
    struct sim_voter_folder *own = working_voter(machine);
    const struct sim_node *node = own != NULL ? sim_node_find(&own->map, own->id) : NULL;
    return node != NULL && node->votes && has_majority(world, machine, &own->map);
}

struct sim_machine *sim_leader_of(struct supervised_world *world, const struct sim_machine *machine)
{
    FOR_EACH_OF (other, world->machines, SIM_MACHINES_MAX) {
        if (other->supervisor.leads && peer_voter(machine, other) != NULL && may_lead(world, other)) {
            return other;
        }
    }
    return NULL;
}

static void replicate(struct supervised_world *world, const struct sim_machine *leader, const struct sim_map *map)
{
    FOR_EACH_OF (node, map->nodes, map->node_count) {
        const bool is_member = node->role == ROLE_METADATA && !node->is_removed;
        struct sim_voter_folder *voter = is_member ? peer_voter(leader, &world->machines[node->machine]) : NULL;
        if (voter != NULL && node_id_equal(voter->id, node->id) && voter->map.index < map->index) {
            sim_map_copy(&voter->map, map);
            sim_voter_mirrors_write(&world->machines[node->machine].supervisor.roles[CHILD_VOTER]);
        }
    }
}

static struct sim_map *map_of(const struct sim_machine *leader)
{
    return &leader->supervisor.roles[CHILD_VOTER].disk->voter.map;
}

/* The leader refuses a change that would cost the majority. */
static bool commit(struct supervised_world *world, struct sim_machine *leader, struct sim_map *next)
{
    if (!may_lead(world, leader) || !has_majority(world, leader, next)) {
        return false;
    }
    next->index++;
    replicate(world, leader, next);
    sim_map_copy(map_of(leader), next);
    sim_voter_mirrors_write(&leader->supervisor.roles[CHILD_VOTER]);
    if (next->epoch == world->committed.epoch) {
        sim_map_copy(&world->committed, next);
    }
    return true;
}

static void elect(struct supervised_world *world)
{
    FOR_EACH_OF (machine, world->machines, SIM_MACHINES_MAX) {
        machine->supervisor.leads = machine->supervisor.leads && may_lead(world, machine);
    }
    struct sim_machine *candidate = &world->machines[world_draw(world, SIM_MACHINES_MAX)];
    if (working_voter(candidate) == NULL || sim_leader_of(world, candidate) != NULL || !may_lead(world, candidate)) {
        return;
    }
    const struct sim_map *map = map_of(candidate);
    world_trace(world, candidate, "leads");
    world_require(world, candidate, map->epoch < world->committed.epoch || map->index == world->committed.index,
                  "leads without some committed changes");
    candidate->supervisor.leads = true;
    memset(candidate->supervisor.heard_ns, 0, sizeof(candidate->supervisor.heard_ns));
    world->tally->leader_changes++;
}

void sim_voter_found(struct supervised_world *world, const struct sim_machine *machine, struct sim_voter_folder *folder,
                     struct sim_map *map)
{
    FOR_EACH_OF (node, map->nodes, map->node_count) {
        node->is_removed |= node->role == ROLE_METADATA;
        node->votes = false;
    }
    folder->exists = folder->has_identity = folder->has_metadata = true;
    folder->is_witness = false;
    folder->generation = (struct sim_generation){ .number = 0 };
    folder->id = world_id_draw(world);
    node_add(map, folder->id, ROLE_METADATA, machine->index)->votes = true;
    sim_map_copy(&folder->map, map);
    sim_map_copy(&world->committed, map);
}

/* ---- the roles ---- */

static struct sim_machine *leader_for(struct supervised_world *world, const struct sim_machine *machine, uint64_t epoch)
{
    FOR_EACH_OF (other, world->machines, SIM_MACHINES_MAX) {
        if (other->supervisor.leads && world_reaches(machine, other) && map_of(other)->epoch == epoch) {
            return other;
        }
    }
    return NULL;
}

/* Returns the leader once it lists the process. One that was removed fails. */
static struct sim_machine *heartbeat(struct supervised_world *world, struct sim_machine *machine, enum child_role role)
{
    static const enum cluster_role roles[CHILD_COUNT] = { ROLE_GATEWAY, ROLE_STORAGE_NODE, ROLE_METADATA };
    struct sim_role *process = &machine->supervisor.roles[role];
    struct sim_machine *leader = leader_for(world, machine, process->epoch);
    if (leader == NULL) {
        return NULL;
    }
    const struct sim_node *node = sim_node_find(map_of(leader), process->id);
    if (node == NULL) {
        struct sim_map next;
        sim_map_copy(&next, map_of(leader));
        const struct sim_node *storage = sim_node_find(&next, machine->supervisor.facts.storage_id);
        struct sim_node *added = node_add(&next, process->id, roles[role], machine->index);
        added->shard_count = SHARD_COUNT;
        added->has_joined_late = storage != NULL && storage->is_removed;
        (void)commit(world, leader, &next);
        return NULL;
    }
    if (node->is_removed) {
        sim_role_end(world, machine, role, true);
        return NULL;
    }
    leader->supervisor.heard_ns[node - map_of(leader)->nodes] = world->now_ns;
    return leader;
}

static void voter_tick(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_role *process = &machine->supervisor.roles[CHILD_VOTER];
    struct sim_voter_folder *folder = &process->disk->voter;
    if (process->is_ready) {
        sim_voter_folders_tend(world, machine);
        return;
    }
    if (process->disk->hangs_since_ns != 0) {
        return;
    }
    if (process->disk->fails || !folder->exists) {
        sim_role_end(world, machine, CHILD_VOTER, true);
        return;
    }
    if (node_id_is_zero(folder->id)) {
        folder->id = world_id_draw(world);
    }
    process->id = folder->id;
    if (folder->has_identity) {
        sim_voter_open(world, machine);
        return;
    }
    const struct sim_machine *leader = heartbeat(world, machine, CHILD_VOTER);
    if (leader != NULL) {
        folder->has_identity = folder->has_metadata = true;
        folder->map.cluster = map_of(leader)->cluster;
        folder->map.epoch = map_of(leader)->epoch;
    }
}

/* The number of the disk that the machine's storage node serves at this path, or 0. */
static uint16_t served_disk(const struct sim_machine *machine, unsigned dir)
{
    const struct sim_disk *disk = machine->dirs[dir].mounted;
    return disk != NULL && !disk->fails && disk->hangs_since_ns == 0 ? disk->number : 0;
}

/* A disk at the path of another is taken in only when that is replaced. */
static void storage_tick(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_role *process = &machine->supervisor.roles[CHILD_STORAGE];
    struct sim_machine *leader = heartbeat(world, machine, CHILD_STORAGE);
    if (leader == NULL) {
        return;
    }
    process->is_ready = true;
    for (unsigned i = 0; i < machine->disk_count && !machine->options.is_witness; i++) {
        if (served_disk(machine, i) == 0) {
            continue;
        }
        machine->dirs[i].mounted->has_shards = true;
        if (sim_node_find(map_of(leader), process->id)->disks[i] == 0) {
            struct sim_map next;
            sim_map_copy(&next, map_of(leader));
            sim_node_find(&next, process->id)->disks[i] = served_disk(machine, i);
            (void)commit(world, leader, &next);
        }
    }
}

static void shards_move(struct supervised_world *world, struct sim_machine *leader)
{
    FOR_EACH_OF (node, map_of(leader)->nodes, map_of(leader)->node_count) {
        if (node->intent != INTENT_STAY && node->shard_count > 0 && world_draw(world, 3) == 0) {
            struct sim_map next;
            sim_map_copy(&next, map_of(leader));
            sim_node_find(&next, node->id)->shard_count--;
            (void)commit(world, leader, &next);
            return;
        }
    }
}

void sim_cluster_tick(struct supervised_world *world)
{
    elect(world);
    FOR_EACH_OF (machine, world->machines, SIM_MACHINES_MAX) {
        struct sim_role *roles = machine->supervisor.roles;
        if (world_draw(world, 4) == 0) {
            continue;
        }
        if (roles[CHILD_VOTER].runs) {
            voter_tick(world, machine);
        }
        if (roles[CHILD_STORAGE].runs) {
            storage_tick(world, machine);
        }
        if (roles[CHILD_GATEWAY].runs && heartbeat(world, machine, CHILD_GATEWAY) != NULL) {
            roles[CHILD_GATEWAY].is_ready = true;
        }
        if (machine->supervisor.leads) {
            replicate(world, machine, map_of(machine));
            shards_move(world, machine);
        }
    }
}

/* ---- the leader's answers ---- */

static bool node_runs(const struct supervised_world *world, const struct sim_machine *leader, const struct sim_node *node)
{
    if (node->role == ROLE_METADATA) {
        const struct sim_voter_folder *voter = peer_voter(leader, &world->machines[node->machine]);
        return voter != NULL && node_id_equal(voter->id, node->id) && voter->map.index == map_of(leader)->index;
    }
    const uint64_t heard_ns = leader->supervisor.heard_ns[node - map_of(leader)->nodes];
    return heard_ns != 0 && world->now_ns - heard_ns < SILENT_NS;
}

static void node_describe(const struct supervised_world *world, const struct sim_machine *leader, const struct sim_node *node,
                          struct view_machine *listed)
{
    const struct sim_machine *machine = &world->machines[node->machine];
    const bool runs = node_runs(world, leader, node);
    listed->processes[listed->process_count++] = (struct view_process){
        .id = node->id,
        .role = node->role,
        .name = listed->name,
        .zone = machine->options.zone,
        .is_of_witness = machine->options.is_witness,
        .address = node->role == ROLE_METADATA ? voter_addresses[node->machine] : storage_addresses[node->machine],
        .is_running = runs,
        .votes = node->votes,
        .leads = node_id_equal(node->id, leader->supervisor.roles[CHILD_VOTER].id),
        .intent = node->intent,
        .shard_count = node->intent != INTENT_STAY ? node->shard_count : 0,
    };
    listed->is_offline &= !runs;
    for (unsigned i = 0; i < SIM_DIRS_MAX; i++) {
        const bool is_reported = runs && machine->dirs[i].mounted != NULL && machine->dirs[i].mounted->number == node->disks[i];
        if (node->disks[i] != 0) {
            listed->disks[listed->disk_count++] = (struct view_disk){ .id = world_disk_id(node->disks[i]),
                                                                      .node = node->id,
                                                                      .path = sim_paths[i],
                                                                      .is_online = is_reported && served_disk(machine, i) != 0,
                                                                      .has_failed = is_reported && machine->dirs[i].mounted->fails,
                                                                      .total_bytes = UINT64_C(1) << 40 };
        }
    }
}

void sim_view_make(struct supervised_world *world, struct sim_machine *leader, struct sim_view *ret)
{
    const struct sim_map *map = map_of(leader);
    struct view_machine next = { .processes = ret->processes, .disks = ret->disks };
    ret->view = (struct cluster_view){ .epoch = map->epoch, .scheme = map->scheme, .machines = ret->machines, .removed = ret->removed };
    ret->view.level = world_has_mirrors(world) ? LEVEL_MIRRORS : LEVEL_MIRRORS - 1;
    ret->view.has_zone_rule = world_has_zones(world);
    for (unsigned i = 0; i < SIM_MACHINES_MAX; i++) {
        next = (struct view_machine){ sim_names[i], true, next.processes + next.process_count, next.disks + next.disk_count, 0, 0 };
        FOR_EACH_OF (node, map->nodes, map->node_count) {
            if (node->machine == i && node->is_removed) {
                ret->removed[ret->view.removed_count++] = node->id;
            } else if (node->machine == i) {
                node_describe(world, leader, node, &next);
            }
        }
        if (next.process_count > 0) {
            ret->machines[ret->view.machine_count++] = next;
        }
    }
}

static bool disk_replace(struct supervised_world *world, struct sim_map *map, const struct view_disk *disk)
{
    struct sim_node *node = sim_node_find(map, disk->node);
    for (unsigned i = 0; i < SIM_DIRS_MAX; i++) {
        const uint16_t successor = served_disk(&world->machines[node->machine], i);
        if (disk_id_equal(world_disk_id(node->disks[i]), disk->id) && successor != 0 && successor != node->disks[i]) {
            node->disks[i] = successor;
            world->tally->disk_replacements++;
            return true;
        }
    }
    return false;
}

static bool node_change(struct supervised_world *world, const struct sim_machine *leader, struct sim_node *node, enum action_kind kind)
{
    if (node == NULL || node->is_removed) {
        return false;
    }
    if (kind == ACTION_PROMOTE_VOTER) {
        node->votes = true;
        world->tally->promotions++;
        return node_runs(world, leader, node);
    }
    if (kind == ACTION_KEEP_STORAGE) {
        node->intent = INTENT_STAY;
        node->shard_count = SHARD_COUNT;
        return true;
    }
    node->is_removed = true;
    node->votes = false;
    return node->role != ROLE_STORAGE_NODE || node->shard_count == 0;
}

bool sim_leader_serve(struct supervised_world *world, struct sim_machine *leader, const struct action *action)
{
    struct sim_map next;
    sim_map_copy(&next, map_of(leader));
    bool is_valid = true;
    if (action->kind == ACTION_SET_SCHEME) {
        next.scheme = action->scheme;
    } else if (action->kind == ACTION_REPLACE_DISK) {
        is_valid = disk_replace(world, &next, action->disk);
    } else {
        is_valid = node_change(world, leader, sim_node_find(&next, action->process->id), action->kind);
    }
    unsigned voter_count = 0;
    FOR_EACH_OF (node, next.nodes, next.node_count) {
        voter_count += node->votes;
    }
    return is_valid && voter_count <= RAFT_VOTERS_MAX && commit(world, leader, &next);
}

bool sim_leader_intend(struct supervised_world *world, struct sim_machine *leader, struct node_id storage, enum machine_intent intent)
{
    struct sim_map next;
    sim_map_copy(&next, map_of(leader));
    sim_node_find(&next, storage)->intent = intent;
    return commit(world, leader, &next);
}
