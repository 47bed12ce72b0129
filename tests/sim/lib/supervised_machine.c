/* The model of what server/supervisor does around its decisions, for supervised_world.h. It checks each step that destroys something. */
#include "tests/sim/lib/supervised_world.h"

#include "common/base/assert.h"
#include "server/supervisor/decisions/disk_plan.h"
#include "server/supervisor/decisions/own_voter.h"
#include "server/supervisor/decisions/round_plan.h"
#include "server/supervisor/decisions/scheme_choice.h"

#include <stdio.h>

#define HUNG_NS         (20 * NS_PER_SECOND)
#define STRANDED_NS     (10 * NS_PER_SECOND)
#define PLACE_OF_DISK   1
#define PLACE_BELOW_ALL 2

static struct peer_survey members, others; /* too large to clear in each round */

static bool is_member(const struct sim_machine *machine)
{
    return machine->supervisor.phase >= PHASE_LOOK;
}

/* ---- disks ---- */

static struct voter_copy voter_read(const struct sim_voter_folder *folder, struct cluster_id cluster)
{
    if (!folder->has_identity) {
        return (struct voter_copy){ .state = folder->exists ? COPY_UNFINISHED : COPY_NONE };
    }
    return (struct voter_copy){ cluster_id_equal(folder->map.cluster, cluster) ? COPY_WHOLE : COPY_FOREIGN,
                                folder->map.cluster,
                                folder->id,
                                folder->map.epoch,
                                .has_metadata = folder->has_metadata,
                                .has_only_generation = folder->is_witness };
}

static void dir_look(struct supervised_world *world, struct sim_machine *machine, unsigned index)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    struct dir_facts *dir = &supervisor->facts.dirs[index];
    struct sim_disk *disk = machine->dirs[index].mounted;
    if (disk != NULL && disk->hangs_since_ns != 0 && world->now_ns - disk->hangs_since_ns < HUNG_NS && is_member(machine)) {
        dir->is_stale = true;
        return;
    }
    const unsigned empty_looks = supervisor->seen[index] == disk ? dir->empty_looks : 0;
    supervisor->seen[index] = disk;
    *dir = (struct dir_facts){ .path = sim_paths[index],
                               .total_bytes = UINT64_C(1) << 40,
                               .voter.state = COPY_NONE,
                               .mount = { .is_known = true,
                                          .is_whole_disk = disk != NULL,
                                          .is_on_system_disk = disk == NULL,
                                          .checksum = disk != NULL ? PLACE_OF_DISK : PLACE_BELOW_ALL } };
    if (disk != NULL && (disk->fails || disk->hangs_since_ns != 0)) {
        dir->kind = DATA_DIR_UNREADABLE;
        dir->voter.state = COPY_DAMAGED;
        (void)error_set(&dir->problem, ERRC_IO, "its disk has failed");
    } else if (disk == NULL || disk->number == 0) {
        dir->kind = DATA_DIR_EMPTY;
        dir->empty_looks = empty_looks + 1;
        dir->is_writable = true;
        dir->has_hint = machine->dirs[index].has_hint;
        dir->hinted_place = PLACE_OF_DISK;
    } else {
        dir->kind = cluster_id_equal(disk->cluster, supervisor->facts.cluster) ? DATA_DIR_KNOWN : DATA_DIR_UNREADABLE;
        dir->disk = world_disk_id(disk->number);
        dir->free_bytes = (uint64_t)disk->number % 3 << 30;
        dir->voter = voter_read(&disk->voter, supervisor->facts.cluster);
        dir->has_shards = disk->has_shards;
        dir->has_server_metadata = disk->has_server_metadata;
        dir->has_moved_metadata = disk->has_moved_metadata;
    }
    if (dir->voter.state == COPY_WHOLE && world->now_ns < machine->unreadable_until_ns) {
        dir->voter = (struct voter_copy){ .state = COPY_UNKNOWN };
    }
}

static void dirs_look(struct supervised_world *world, struct sim_machine *machine)
{
    for (unsigned i = 0; i < machine->supervisor.facts.dir_count; i++) {
        dir_look(world, machine, i);
    }
}

/* As in dir_access_run(), nothing is done unless the directory is still what its facts say. */
static bool dir_is_as_seen(const struct sim_machine *machine, unsigned index)
{
    const struct sim_disk *disk = machine->dirs[index].mounted;
    return disk == machine->supervisor.seen[index] && (disk == NULL || (!disk->fails && disk->hangs_since_ns == 0));
}

static bool record_write(struct sim_machine *machine, unsigned index)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    struct machine_record *record = &supervisor->state.record;
    if (memcmp(record, &supervisor->saved, offsetof(struct machine_record, authority)) != 0) {
        record->serial++;
        supervisor->saved = *record;
    }
    if (!dir_is_as_seen(machine, index)) {
        return false;
    }
    struct sim_disk *disk = machine->dirs[index].mounted;
    if (!disk->has_record || disk->record.serial != record->serial || !machine_id_equal(disk->record.machine, record->machine)) {
        disk->record = *record;
        disk->has_record = true;
    }
    return true;
}

static bool record_save_in(struct sim_machine *machine, unsigned index)
{
    disk_places_note(&machine->supervisor.facts, &machine->supervisor.state.record);
    if (machine->supervisor.facts.dirs[index].kind != DATA_DIR_KNOWN) {
        return true;
    }
    const bool is_written = record_write(machine, index);
    machine->dirs[index].has_hint |= is_written;
    return is_written;
}

static void record_flush(struct sim_machine *machine)
{
    for (unsigned i = 0; i < machine->supervisor.facts.disk_count; i++) {
        (void)record_save_in(machine, i);
    }
}

static bool dir_format(struct supervised_world *world, struct sim_machine *machine, unsigned index)
{
    struct sim_disk *disk = machine->dirs[index].mounted;
    world_require(world, machine, machine->supervisor.seen[index] != NULL, "formats a directory on the system disk");
    world_require(world, machine, machine->supervisor.seen[index]->number == 0, "formats a disk that is in use");
    if (!record_write(machine, index)) {
        return false;
    }
    world_trace(world, machine, "formats %s", sim_paths[index]);
    disk->number = (uint16_t)++world->next_number;
    disk->cluster = machine->supervisor.facts.cluster;
    dir_look(world, machine, index);
    return true;
}

static bool is_listed_voter(struct supervised_world *world, const struct sim_voter_folder *folder)
{
    const struct sim_node *node = folder->has_identity ? sim_node_find(&world->committed, folder->id) : NULL;
    return node != NULL && !node->is_removed;
}

static bool voter_set_aside(struct supervised_world *world, struct sim_machine *machine, unsigned index)
{
    if (!dir_is_as_seen(machine, index) || machine->dirs[index].mounted == NULL) {
        return false;
    }
    struct sim_voter_folder *folder = &machine->dirs[index].mounted->voter;
    const struct voter_copy *planned = &machine->supervisor.facts.dirs[index].voter;
    if (voter_read(folder, machine->supervisor.facts.cluster).state != planned->state) {
        return false;
    }
    world_require(world, machine, !world->has_cluster || !is_listed_voter(world, folder), "discards the data of a voter of the cluster");
    world->tally->voters_set_aside += folder->has_identity;
    memset(folder, 0, offsetof(struct sim_voter_folder, map.nodes));
    machine->supervisor.roles[CHILD_VOTER].failures = 0;
    dir_look(world, machine, index);
    return true;
}

static bool voter_folder_make(struct supervised_world *world, struct sim_machine *machine, unsigned index)
{
    world_require(world, machine, machine->supervisor.seen[index] != NULL, "makes a voter's folder on the system disk");
    world_require(world, machine, world_has_mirrors(world), "spreads a voter before format level 13");
    if (!dir_is_as_seen(machine, index)) {
        return false;
    }
    machine->dirs[index].mounted->voter.exists = true;
    dir_look(world, machine, index);
    return true;
}

static bool voter_place(struct supervised_world *world, struct sim_machine *machine, const struct dir_facts *dir)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    const unsigned index = (unsigned)(dir - supervisor->facts.dirs);
    if (!voter_set_aside(world, machine, index)) {
        return false;
    }
    world_trace(world, machine, "places a voter in %s", dir->path);
    machine->dirs[index].mounted->voter.exists = true;
    dir_look(world, machine, index);
    own_voter_note_placed(&supervisor->facts, &supervisor->state, dir);
    record_flush(machine);
    return true;
}

/* ---- other machines ---- */

static struct sim_machine *machine_named(struct supervised_world *world, const char *name)
{
    return &world->machines[name[1] - '0'];
}

static void survey_add(struct supervised_world *world, const struct sim_machine *machine, struct peer_survey *survey, const char *name)
{
    const struct sim_machine *peer = machine_named(world, name);
    FOR_EACH_OF (reply, survey->replies, survey->count) {
        if (strcmp(reply->name, name) == 0) {
            return;
        }
    }
    if (peer == machine) {
        return;
    }
    struct peer_reply *reply = &survey->replies[survey->count++];
    const bool has_key =
        survey == &others || (is_member(peer) && cluster_id_equal(peer->supervisor.facts.cluster, machine->supervisor.facts.cluster));
    *reply = (struct peer_reply){ .is_usable = world_reaches(machine, peer) && has_key };
    memcpy(reply->name, name, strlen(name));
    if (reply->is_usable) {
        reply->hello = peer->supervisor.hello;
    } else {
        reply->error = (struct error){ .code = ERRC_UNAVAILABLE, .text = "it does not answer" };
    }
}

static struct peer_survey *survey_run(struct supervised_world *world, const struct sim_machine *machine, struct peer_survey *survey)
{
    const struct machine_record *record = &machine->supervisor.state.record;
    survey->count = 0;
    FOR_EACH_OF (listed, machine->list.machines, machine->list.count) {
        survey_add(world, machine, survey, listed->name);
    }
    FOR_EACH_OF (peer, record->peers, record->peer_count) {
        survey_add(world, machine, survey, peer->host);
    }
    return survey;
}

/* Through its own voter, or through a member that says that it reaches one. */
static struct sim_machine *leader_find(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    const uint64_t epoch = supervisor->state.record.epoch;
    struct sim_machine *leader = supervisor->state.voter.stage != VOTER_NONE ? sim_leader_of(world, machine) : NULL;
    supervisor->hello.reaches_leader = leader != NULL && leader->supervisor.roles[CHILD_VOTER].disk->voter.map.epoch == epoch;
    supervisor->facts.members = NULL;
    if (supervisor->hello.reaches_leader) {
        return leader;
    }
    supervisor->facts.members = survey_run(world, machine, &members);
    FOR_EACH_OF (reply, members.replies, members.count) {
        leader = round_may_ask(&supervisor->state, reply) ? sim_leader_of(world, machine_named(world, reply->name)) : NULL;
        if (leader != NULL && leader->supervisor.roles[CHILD_VOTER].disk->voter.map.epoch == epoch) {
            return leader;
        }
    }
    return NULL;
}

/* ---- starting and stopping ---- */

void sim_machine_stop(struct supervised_world *world, struct sim_machine *machine)
{
    for (enum child_role role = 0; role < CHILD_COUNT; role++) {
        sim_role_end(world, machine, role, false);
    }
    machine->supervisor.phase = PHASE_OFF;
}

static void membership_begin(struct sim_machine *machine)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    supervisor->phase = PHASE_LOOK;
    supervisor->hello.stage = STAGE_MEMBER;
    supervisor->hello.epoch = supervisor->state.record.epoch;
    supervisor->hello.is_forming = supervisor->state.record.is_forming;
    memcpy(supervisor->facts.storage_id.bytes, supervisor->state.record.machine.bytes, ID_BYTES);
    supervisor->facts.gateway_id = supervisor->facts.storage_id;
    supervisor->facts.gateway_id.bytes[ID_BYTES - 1] = 1;
    record_flush(machine);
}

void sim_machine_start(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    struct machine_facts *facts = &supervisor->facts;
    const struct machine_record *copies[SIM_DIRS_MAX];
    unsigned count = 0;
    world_trace(world, machine, "starts");
    memset(supervisor, 0, sizeof(*supervisor));
    facts->options = &machine->options;
    facts->dir_count = facts->disk_count = machine->dir_count;
    FOR_EACH_OF (listed, machine->list.machines, machine->list.count) {
        if (machine_named(world, listed->name) == machine) {
            facts->self = listed;
        }
    }
    FOR_EACH_OF (dir, machine->dirs, machine->disk_count) {
        const struct sim_disk *disk = dir->mounted;
        if (disk != NULL && disk->number != 0 && !disk->fails && disk->hangs_since_ns == 0) {
            facts->cluster = disk->cluster;
            copies[count] = &disk->record;
            count += disk->has_record;
        }
    }
    const struct machine_record *record = disk_record_choose(copies, count, facts->self->name);
    if (record != NULL) {
        supervisor->saved = supervisor->state.record = *record;
    }
    supervisor->phase = PHASE_ENTRY;
    dirs_look(world, machine);
    supervisor->hello = (struct peer_hello){ .name = facts->self->name, .list = "", .wish = "the default", .root_keys = "" };
    entry_hello_update(facts, &supervisor->state.record, &supervisor->hello);
    if (!entry_is_needed(&supervisor->state.record)) {
        membership_begin(machine);
    }
}

/* ---- founding and joining ---- */

static struct machine_record *record_begin(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    struct machine_record *record = &supervisor->state.record;
    *record = (struct machine_record){ .serial = record->serial, .cluster = supervisor->facts.cluster, .wish = "the default" };
    memcpy(record->machine.bytes, world_id_draw(world).bytes, ID_BYTES);
    (void)snprintf(record->name, sizeof(record->name), "%s", sim_names[machine->index]);
    (void)snprintf(record->zone, sizeof(record->zone), "%s", machine->options.zone);
    record->is_witness = machine->options.is_witness;
    supervisor->phase = PHASE_ENROLL;
    supervisor->hello.cluster = record->cluster;
    return record;
}

static void join_try(struct supervised_world *world, struct sim_machine *machine, const struct entry_plan *plan)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    struct sim_machine *leader = sim_leader_of(world, machine_named(world, plan->member->name));
    bool is_replacement = false;
    if (leader == NULL) {
        return;
    }
    sim_view_make(world, leader, &supervisor->view);
    const struct entry_applicant applicant = { sim_names[machine->index], machine->options.zone, machine->options.is_witness };
    if (entry_admission_check(&supervisor->view.view, applicant, &is_replacement, NULL) != ERRC_OK ||
        (plan->only_as_replacement && !is_replacement)) {
        return;
    }
    world_trace(world, machine, "joins");
    world->tally->joins++;
    supervisor->facts.cluster = plan->member->hello.cluster;
    supervisor->hello.stage = STAGE_LOCKED;
    record_begin(world, machine)->is_forming = plan->member->hello.is_forming;
}

static void founding_begin(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    world_trace(world, machine, "founds");
    world_require(world, machine, !world->has_cluster, "founds a second cluster");
    supervisor->hello.stage = STAGE_FOUNDING;
    if (cluster_id_is_zero(supervisor->facts.cluster)) {
        memcpy(supervisor->facts.cluster.bytes, world_id_draw(world).bytes, ID_BYTES);
    }
    FOR_EACH_OF (dir, machine->dirs, machine->disk_count) {
        if (dir->mounted != NULL) {
            memset(&dir->mounted->voter, 0, offsetof(struct sim_voter_folder, map.nodes));
        }
    }
    struct machine_record *record = record_begin(world, machine);
    record->is_alone = supervisor->entry == ENTRY_CONVERT;
    record->is_forming = !record->is_alone;
    record->founding = record->is_alone ? FOUNDING_FROM_SERVER : FOUNDING_FROM_EMPTY;
}

static void entry_step(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    struct machine_facts *facts = &supervisor->facts;
    const uint32_t disks = entry_disks_checksum(facts);
    dirs_look(world, machine);
    if (entry_disks_checksum(facts) != disks) {
        sim_machine_start(world, machine);
        return;
    }
    struct entry_plan plan;
    facts->others = survey_run(world, machine, &others);
    entry_hello_update(facts, &supervisor->state.record, &supervisor->hello);
    if (entry_plan_make(facts, &supervisor->state.record, &supervisor->hello, &plan, &(struct error)ERROR_INIT) != ERRC_OK) {
        sim_machine_stop(world, machine);
        return;
    }
    supervisor->hello.agrees = plan.agrees;
    supervisor->entry = plan.step;
    supervisor->wake_ns = world->now_ns + SIM_TICK_NS;
    world->tally->waits_for_mounts += plan.only_as_replacement;
    if (plan.step == ENTRY_JOIN) {
        join_try(world, machine, &plan);
    } else if (plan.step != ENTRY_WAIT) {
        founding_begin(world, machine);
    }
}

static bool voter_create(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    dirs_look(world, machine);
    const struct dir_facts *dir = own_voter_dir_choose(&supervisor->facts, &supervisor->state.record, NULL);
    if (dir == NULL || !voter_place(world, machine, dir)) {
        return false;
    }
    json_auto_t *layout = entry_layout(&supervisor->hello, NULL);
    struct sim_map map = { .cluster = supervisor->facts.cluster, .index = 1 };
    if (supervisor->entry == ENTRY_CONVERT) {
        scheme_choice_note(&machine->options, layout, &supervisor->state.record);
    }
    map.scheme = supervisor->state.record.interim_scheme;
    sim_voter_found(world, machine, &machine->dirs[supervisor->state.voter.dir].mounted->voter, &map);
    supervisor->state.record.founding = FOUNDING_NONE;
    return true;
}

/* One directory in each step: all are formatted, then all get the record, and after the founder's voter all get it again. */
static void enroll_step(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    const unsigned count = supervisor->facts.disk_count, pass = supervisor->step / count, index = supervisor->step % count;
    const bool founds = supervisor->entry != ENTRY_JOIN;
    bool has_succeeded = true;
    supervisor->step++;
    if (pass == 0) {
        has_succeeded = supervisor->facts.dirs[index].empty_looks == 0 || dir_format(world, machine, index);
    } else if (pass == 2 && index == 0 && founds) {
        has_succeeded = voter_create(world, machine);
    }
    has_succeeded = has_succeeded && (pass == 0 || record_save_in(machine, index));
    if (has_succeeded && pass == 2 && founds && !world->has_cluster) {
        world->has_cluster = true;
        world->tally->foundings++;
        world->tally->conversions += supervisor->entry == ENTRY_CONVERT;
    }
    if (!has_succeeded) {
        sim_machine_stop(world, machine);
    } else if (supervisor->step == 3 * count) {
        membership_begin(machine);
    }
}

/* ---- a member's round ---- */

static void voter_observe(const struct supervised_world *world, struct sim_machine *machine)
{
    struct machine_facts *facts = &machine->supervisor.facts;
    const struct sim_role *process = &machine->supervisor.roles[CHILD_VOTER];
    const uint64_t since_ns = process->lacks_disks_since_ns;
    (void)snprintf(facts->voter_needs, sizeof(facts->voter_needs), "%s", since_ns != 0 ? "a disk" : "");
    facts->voter_is_stranded = since_ns != 0 && world->now_ns - since_ns >= STRANDED_NS;
    for (unsigned i = 0; i < machine->disk_count; i++) {
        facts->dirs[i].is_offered_to_voter = process->folders[i] != NULL;
    }
}

/* Zeros: there is none, or more than one. */
static struct node_id intact_voter_find(struct supervised_world *world, const struct sim_machine *machine)
{
    struct sim_disk *sound[SIM_DIRS_MAX] = { NULL };
    struct node_id found = { { 0 } };
    for (unsigned i = 0; i < machine->disk_count; i++) {
        struct sim_disk *disk = machine->dirs[i].mounted;
        sound[i] = disk != NULL && !disk->fails && disk->hangs_since_ns == 0 ? disk : NULL;
    }
    for (unsigned i = 0; i < machine->disk_count; i++) {
        if (sound[i] == NULL || !is_listed_voter(world, &sound[i]->voter) || sim_voter_census(sound, sound[i]->voter.id).mirror == NULL) {
            continue;
        }
        if (!node_id_is_zero(found) && !node_id_equal(found, sound[i]->voter.id)) {
            return (struct node_id){ { 0 } };
        }
        found = sound[i]->voter.id;
    }
    return found;
}

static void look_step(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    for (enum child_role role = 0; role < CHILD_COUNT; role++) {
        const struct sim_role *process = &supervisor->roles[role];
        supervisor->facts.roles[role] =
            (struct role_facts){ process->runs, process->is_ready, !process->runs && world->now_ns >= process->due_ns,
                                 process->may_blame_data, process->failures };
    }
    dirs_look(world, machine);
    voter_observe(world, machine);
    supervisor->intact_voter = intact_voter_find(world, machine);
    supervisor->phase = PHASE_PLAN;
}

static void removal_check(struct supervised_world *world, const struct sim_machine *machine, const struct view_process *process)
{
    const struct sim_supervisor *supervisor = &machine->supervisor;
    if (process->role == ROLE_STORAGE_NODE) {
        world_require(world, machine, process->intent != INTENT_STAY && process->shard_count == 0,
                      "removes a storage node that has shards");
    }
    if (node_id_equal(process->id, supervisor->intact_voter) && !supervisor->plan.leads) {
        const struct sim_disk *disk = supervisor->seen[supervisor->state.voter.dir];
        const bool has_failed_since =
            (disk != NULL && disk->fails) || supervisor->facts.roles[CHILD_VOTER].may_blame_data || supervisor->facts.voter_is_stranded;
        world_require(world, machine, has_failed_since, "gives up a voter whose data is intact");
    }
}

static void plan_step(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    struct machine_facts *facts = &supervisor->facts;
    struct sim_machine *leader = leader_find(world, machine);
    facts->view = NULL;
    if (leader != NULL) {
        sim_view_make(world, leader, &supervisor->view);
        facts->view = &supervisor->view.view;
    }
    facts->others = round_needs_others(facts, &supervisor->state) ? survey_run(world, machine, &others) : NULL;
    facts->now_ns = world->now_ns;
    round_plan_make(facts, &supervisor->state, &supervisor->plan);
    if (supervisor->plan.outcome != ROUND_CONTINUES) {
        world_trace(world, machine, "has been removed");
        world->tally->departures++;
        sim_machine_stop(world, machine);
        machine->is_present = false;
        return;
    }
    FOR_EACH_OF (action, supervisor->plan.actions, supervisor->plan.action_count) {
        if (action->kind == ACTION_REMOVE_PROCESS) {
            removal_check(world, machine, action->process);
        }
    }
    record_flush(machine);
    supervisor->hello.epoch = supervisor->state.record.epoch;
    supervisor->hello.is_forming = supervisor->state.record.is_forming;
    supervisor->hello.lacks_voter = own_voter_is_missing(&supervisor->state);
    supervisor->phase = PHASE_ACT;
    supervisor->step = 0;
}

static bool role_start(struct supervised_world *world, struct sim_machine *machine, enum child_role role)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    struct sim_role *process = &supervisor->roles[role];
    ASSERT(!process->runs);
    if (role == CHILD_GATEWAY) {
        unsigned storage_count = 0;
        FOR_EACH_OF (node, world->committed.nodes, world->committed.node_count) {
            storage_count += node->role == ROLE_STORAGE_NODE;
        }
        const bool was_server = world->committed.cluster.bytes[0] == 0xff;
        world_require(world, machine, was_server || storage_count >= world->founder_count, "serves before the new cluster is complete");
    }
    process->disk = role == CHILD_VOTER ? machine->dirs[supervisor->state.voter.dir].mounted : NULL;
    process->id = role == CHILD_GATEWAY ? supervisor->facts.gateway_id : supervisor->facts.storage_id;
    process->epoch = supervisor->state.record.epoch;
    process->runs = role != CHILD_VOTER || process->disk != NULL;
    return process->runs;
}

static bool voter_invite(struct supervised_world *world, const struct sim_machine *machine, struct sim_machine *guest)
{
    const struct dir_facts *dir = NULL;
    if (!world_reaches(machine, guest) || (guest != machine && guest->supervisor.phase != PHASE_PAUSE) ||
        own_voter_invite(&guest->supervisor.facts, &guest->supervisor.state, &dir, NULL) != ERRC_OK) {
        return false;
    }
    return dir == NULL || voter_place(world, guest, dir);
}

static bool action_run(struct supervised_world *world, struct sim_machine *machine, const struct action *action)
{
    switch (action->kind) {
    case ACTION_START_ROLE:
        return role_start(world, machine, action->role);
    case ACTION_STOP_ROLE:
    case ACTION_KILL_ROLE:
        sim_role_end(world, machine, action->role, false);
        return true;
    case ACTION_RENEW_GATEWAY_ID:
        machine->supervisor.facts.gateway_id.bytes[ID_BYTES - 1]++;
        return true;
    case ACTION_FORMAT_DIR:
        return dir_format(world, machine, action->dir);
    case ACTION_MAKE_VOTER_FOLDER:
        return voter_folder_make(world, machine, action->dir);
    case ACTION_SET_VOTER_ASIDE:
    case ACTION_ARCHIVE_VOTER:
        return voter_set_aside(world, machine, action->dir);
    case ACTION_INVITE_VOTER:
        return voter_invite(world, machine, machine_named(world, action->process->name));
    default: {
        struct sim_machine *leader = leader_find(world, machine);
        return leader != NULL && sim_leader_serve(world, leader, action);
    }
    }
}

static void action_trace(const struct supervised_world *world, const struct sim_machine *machine, const struct action *action, bool is_done)
{
    static const char *const names[] = { "start",
                                         "stop",
                                         "kill",
                                         "renew the gateway's id",
                                         "format",
                                         "make a folder",
                                         "set aside",
                                         "archive",
                                         "archive the removed voter",
                                         "replace a disk",
                                         "set the scheme",
                                         "invite",
                                         "promote",
                                         "remove",
                                         "keep" };
    const char *outcome = is_done ? "done" : "failed";
    if (action->kind >= ACTION_INVITE_VOTER) {
        world_trace(world, machine, "%s %s %u of %s: %s", names[action->kind], cluster_role_name(action->process->role),
                    load_le32(action->process->id.bytes), action->process->name, outcome);
    } else {
        world_trace(world, machine, "%s %u: %s", names[action->kind], action->kind < ACTION_REPLACE_DISK ? action->dir : 0, outcome);
    }
}

static void act_step(struct supervised_world *world, struct sim_machine *machine)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    if (supervisor->step == supervisor->plan.action_count) {
        record_flush(machine);
        supervisor->phase = PHASE_PAUSE;
        supervisor->wake_ns = world->now_ns + (supervisor->facts.view == NULL || supervisor->plan.is_starting ? 1 : 4) * SIM_TICK_NS;
        return;
    }
    const struct action *action = &supervisor->plan.actions[supervisor->step++];
    const bool is_done = action_run(world, machine, action);
    action_trace(world, machine, action, is_done);
    round_note_result(&supervisor->facts, &supervisor->state, action, is_done);
}

void sim_machine_step(struct supervised_world *world, struct sim_machine *machine)
{
    static void (*const steps[])(struct supervised_world *, struct sim_machine *) = {
        [PHASE_ENTRY] = entry_step, [PHASE_ENROLL] = enroll_step, [PHASE_LOOK] = look_step,
        [PHASE_PLAN] = plan_step,   [PHASE_ACT] = act_step,       [PHASE_PAUSE] = look_step
    };
    if (machine->supervisor.phase != PHASE_OFF && world->now_ns >= machine->supervisor.wake_ns) {
        steps[machine->supervisor.phase](world, machine);
    }
}

void sim_machine_fence(struct supervised_world *world, struct sim_machine *machine, const struct sim_disk *restored)
{
    struct sim_supervisor *supervisor = &machine->supervisor;
    dirs_look(world, machine);
    for (unsigned i = 0; i < machine->disk_count && restored != NULL; i++) {
        if (machine->dirs[i].mounted == restored) {
            sim_role_end(world, machine, CHILD_VOTER, false);
            own_voter_note_placed(&supervisor->facts, &supervisor->state, &supervisor->facts.dirs[i]);
        }
    }
    supervisor->plan.action_count = 0;
    round_epoch_learn(&(struct round){ &supervisor->facts, &supervisor->state, &supervisor->plan, NULL }, world->committed.epoch);
    record_flush(machine);
    supervisor->hello.epoch = supervisor->state.record.epoch;
    supervisor->phase = PHASE_ACT;
    supervisor->step = 0;
    supervisor->wake_ns = 0;
}
