#include "server/supervisor/decisions/own_voter.h"

#include "server/supervisor/decisions/disk_plan.h"

#include <stdio.h>
#include <string.h>

#define FAILURES_MAX 4
#define DECLINE_NS   (30 * NS_PER_SECOND)  /* so that the leader asks other machines first */
#define GIVE_UP_NS   (600 * NS_PER_SECOND) /* between two voters that are given up as broken: the next may fail in the same way */

/* ---- questions ---- */

bool own_voter_is_recorded_in(const struct machine_record *record, const struct dir_facts *dir)
{
    const size_t len = strlen(dir->path);
    return strncmp(record->voter, dir->path, len) == 0 && strcmp(record->voter + len, "/" VOTER_FOLDER_NAME) == 0;
}

bool own_voter_is_missing(const struct round_state *state)
{
    return state->voter.stage == VOTER_NONE && state->record.voter[0] != '\0';
}

bool own_voter_has_metadata(const struct machine_facts *facts, const struct round_state *state)
{
    return state->voter.stage != VOTER_NONE && facts->dirs[state->voter.dir].voter.has_metadata;
}

const struct view_process *own_voter_listed(const struct round *round)
{
    const struct own_voter *voter = &round->state->voter;
    return round->view != NULL && voter->stage == VOTER_MEMBER ? view_process_with_id(round->view, voter->id) : NULL;
}

bool own_voter_is_unknown_in(const struct machine_record *record, const struct dir_facts *dir)
{
    return dir->is_stale || (dir->voter.state == COPY_UNKNOWN && !disk_looks_unmounted(record, dir));
}

static bool is_unknown(const struct round *round, const struct dir_facts *dir)
{
    return own_voter_is_unknown_in(&round->state->record, dir);
}

bool own_voter_is_known_to_lack_metadata(const struct round *round)
{
    FOR_EACH_OF (dir, round->facts->dirs, round->facts->dir_count) {
        if (is_unknown(round, dir) || (dir->voter.state == COPY_WHOLE && dir->voter.has_metadata)) {
            return false;
        }
    }
    return true;
}

static bool disk_has_failed(const struct cluster_view *view, const struct dir_facts *dir)
{
    const struct view_disk *disk = view != NULL && dir->kind == DATA_DIR_KNOWN ? view_disk_with_id(view, dir->disk) : NULL;
    return disk != NULL && disk->has_failed;
}

static bool is_broken(const struct round *round)
{
    const struct role_facts *role = &round->facts->roles[CHILD_VOTER];
    return disk_has_failed(round->view, &round->facts->dirs[round->state->voter.dir]) ||
           (!role->is_running && role->failures >= FAILURES_MAX && role->may_blame_data);
}

/* Proof that the cluster has gone on without this copy: a later restore, or a whole view that does not list it. */
static bool is_obsolete(const struct round *round, const struct voter_copy *copy)
{
    return copy->epoch < round->state->record.epoch || (round->view != NULL && view_process_with_id(round->view, copy->id) == NULL);
}

/* ---- where its data is ---- */

static void record_note(struct machine_record *record, const struct dir_facts *dir)
{
    (void)snprintf(record->voter, sizeof(record->voter), "%s/" VOTER_FOLDER_NAME, dir->path);
}

/* Writes to its open files would go on succeeding, so the process must end. */
static void voter_drop(struct round *round)
{
    round_add(round, (struct action){ ACTION_KILL_ROLE, .role = CHILD_VOTER });
    round->state->voter = (struct own_voter){ .stage = VOTER_NONE };
}

/* A disk that returns may bring a former voter with it, so the one in the record is preferred. */
static bool is_better(const struct round *round, const struct dir_facts *dir, const struct dir_facts *other)
{
    if (dir->voter.epoch != other->voter.epoch) {
        return dir->voter.epoch > other->voter.epoch;
    }
    if (dir == round->facts->metadata_dir || other == round->facts->metadata_dir) {
        return dir == round->facts->metadata_dir;
    }
    return own_voter_is_recorded_in(&round->state->record, dir);
}

/* `best` is the one to beat, or NULL. */
static const struct dir_facts *best_copy(const struct round *round, const struct dir_facts *best)
{
    FOR_EACH_OF (dir, round->facts->dirs, round->facts->dir_count) {
        if (!dir->is_stale && dir->voter.state == COPY_WHOLE && (best == NULL || is_better(round, dir, best))) {
            best = dir;
        }
    }
    return best;
}

static void data_follow(struct round *round)
{
    struct own_voter *voter = &round->state->voter;
    const struct dir_facts *dir = &round->facts->dirs[voter->dir];
    if (is_unknown(round, dir) || (voter->stage == VOTER_JOINING && dir->voter.state == COPY_UNFINISHED)) {
        return;
    }
    if (dir->voter.state == COPY_WHOLE && voter->stage == VOTER_JOINING) {
        voter->stage = VOTER_MEMBER;
        voter->id = dir->voter.id;
    }
    if (dir->voter.state != COPY_WHOLE || !node_id_equal(dir->voter.id, voter->id)) {
        round->plan->has_lost_voter = true;
        voter_drop(round);
    } else if (round->view == NULL && best_copy(round, dir) != dir) {
        voter_drop(round); /* the right disk was late, and there may be no leader without it */
    }
}

void own_voter_locate(struct round *round)
{
    const struct machine_facts *facts = round->facts;
    struct own_voter *voter = &round->state->voter;
    if (voter->stage != VOTER_NONE) {
        data_follow(round);
    }
    const struct dir_facts *found = voter->stage == VOTER_NONE && !facts->roles[CHILD_VOTER].is_running ? best_copy(round, NULL) : NULL;
    if (found != NULL) {
        *voter = (struct own_voter){ VOTER_MEMBER, (unsigned)(found - facts->dirs), found->voter.id };
    }
    if (voter->stage == VOTER_MEMBER && own_voter_has_metadata(facts, round->state)) {
        round_epoch_learn(round, facts->dirs[voter->dir].voter.epoch);
    }
}

/* ---- its process ---- */

void own_voter_run(struct round *round)
{
    const struct own_voter voter = round->state->voter;
    const struct dir_facts *dir = &round->facts->dirs[voter.dir];
    if (voter.stage != VOTER_MEMBER || is_unknown(round, dir)) {
        return;
    }
    if (is_obsolete(round, &dir->voter)) {
        voter_drop(round);
        round_add(round, (struct action){ ACTION_SET_VOTER_ASIDE, .dir = voter.dir });
    } else if (round->facts->roles[CHILD_VOTER].is_due) {
        round_add(round, (struct action){ ACTION_START_ROLE, .role = CHILD_VOTER });
    }
}

/* One that cannot join may have been removed halfway, and then never will. The next invitation begins again, with a new identity. */
static void joiner_tend(struct round *round)
{
    const struct machine_facts *facts = round->facts;
    const struct role_facts *role = &facts->roles[CHILD_VOTER];
    if (!role->is_running && is_broken(round)) {
        const bool has_other_dir = own_voter_dir_choose(facts, &round->state->record, NULL) != &facts->dirs[round->state->voter.dir];
        round->state->declines_until_ns = has_other_dir ? 0 : facts->now_ns + DECLINE_NS;
        voter_drop(round);
    } else if (role->is_due) {
        round_add(round, (struct action){ ACTION_START_ROLE, .role = CHILD_VOTER });
    }
}

static void member_tend(struct round *round, const struct view_process *listed)
{
    const struct machine_facts *facts = round->facts;
    struct round_state *state = round->state;
    const struct dir_facts *dir = &facts->dirs[state->voter.dir];
    record_note(&state->record, dir);
    if (dir == facts->metadata_dir && dir->mount.is_known && !is_unknown(round, dir)) {
        machine_record_place_set(&state->record, dir->path, dir->mount.checksum);
    }
    const bool is_repeated = node_id_equal(state->given_up_voter, listed->id);
    if (!listed->is_running && is_broken(round) && (is_repeated || facts->now_ns >= state->give_up_due_ns)) {
        state->given_up_voter = listed->id;
        state->give_up_due_ns = facts->now_ns + GIVE_UP_NS;
        round_add(round, (struct action){ ACTION_REMOVE_PROCESS, .process = listed });
    }
}

static bool data_may_exist(const struct round *round, struct node_id id)
{
    FOR_EACH_OF (dir, round->facts->dirs, round->facts->dir_count) {
        if (is_unknown(round, dir) || (dir->voter.state == COPY_WHOLE && node_id_equal(dir->voter.id, id))) {
            return true;
        }
    }
    return false;
}

/* A stopped voter at this machine's address cannot return if another has taken its place, or if no directory has its data. */
static void predecessors_retire(struct round *round, const struct view_machine *machine, const struct view_process *own)
{
    char address[SERVER_ADDRESS_TEXT_BYTES];
    const struct server_address own_address = machine_address(round->facts->self->s3, MACHINE_PORT_VOTER);
    server_address_text(&own_address, address);
    FOR_EACH_OF (process, machine->processes, machine->process_count) {
        if (process->role == ROLE_METADATA && process != own && !process->is_running && strcmp(process->address, address) == 0 &&
            (own != NULL || !data_may_exist(round, process->id))) {
            round_add(round, (struct action){ ACTION_REMOVE_PROCESS, .process = process });
        }
    }
}

void own_voter_tend(struct round *round)
{
    if (round->state->voter.stage == VOTER_JOINING) {
        joiner_tend(round);
        return;
    }
    const struct view_machine *machine = view_machine_named(round->view, round->facts->self->name);
    const struct view_process *listed = own_voter_listed(round);
    if (listed != NULL) {
        member_tend(round, listed);
    }
    if (machine != NULL) {
        predecessors_retire(round, machine, listed);
    }
    if (round->state->voter.stage == VOTER_NONE && view_machine_process(machine, ROLE_METADATA) == NULL) {
        round->state->record.voter[0] = '\0';
    }
}

/* ---- a new voter ---- */

static bool is_roomier(const struct dir_facts *dir, const struct dir_facts *other)
{
    if (dir->medium != other->medium) {
        return dir->medium > other->medium;
    }
    return dir->free_bytes > other->free_bytes + other->free_bytes / 8;
}

static enum errc metadata_dir_check(const struct machine_facts *facts, const struct machine_record *record, struct error *e)
{
    const struct dir_facts *dir = facts->metadata_dir;
    const bool is_disk = dir < facts->dirs + facts->disk_count;
    if (own_voter_is_unknown_in(record, dir) || dir->kind == DATA_DIR_UNREADABLE || (is_disk && dir->kind != DATA_DIR_KNOWN)) {
        return error_set(e, ERRC_UNAVAILABLE, "the disk of '%s' is not in service", dir->path);
    }
    if (dir->voter.state == COPY_FOREIGN) {
        return error_set(e, ERRC_EXISTS, "'%s/" VOTER_FOLDER_NAME "' belongs to another cluster", dir->path);
    }
    struct format_evidence evidence = disk_evidence(facts, record, dir);
    evidence.needs_mount = false; /* the system disk is often the machine's only fast one */
    evidence.is_writable = true;
    if (!is_disk && dir->voter.state == COPY_NONE && format_proof_judge(&evidence) != FORMAT_ALLOWED) {
        return error_set(e, ERRC_NOT_FOUND,
                         "the disk of --metadata-dir is not mounted: mount it, or an empty one, or create '%s/" VOTER_FOLDER_NAME "'",
                         dir->path);
    }
    return ERRC_OK;
}

/* The fastest medium, then clearly more free space. */
const struct dir_facts *own_voter_dir_choose(const struct machine_facts *facts, const struct machine_record *record, struct error *e)
{
    if (facts->metadata_dir != NULL) {
        return metadata_dir_check(facts, record, e) == ERRC_OK ? facts->metadata_dir : NULL;
    }
    const struct dir_facts *best = NULL;
    FOR_EACH_OF (dir, facts->dirs, facts->disk_count) {
        const bool is_fit = dir->kind == DATA_DIR_KNOWN && !own_voter_is_unknown_in(record, dir) && !disk_has_failed(facts->view, dir);
        if (is_fit && (best == NULL || is_roomier(dir, best))) {
            best = dir;
        }
    }
    if (best == NULL) {
        (void)error_set(e, ERRC_UNAVAILABLE, "it has no working disk");
    }
    return best;
}

enum errc own_voter_invite(const struct machine_facts *facts, const struct round_state *state, const struct dir_facts **ret_dir,
                           struct error *e)
{
    *ret_dir = NULL;
    const bool has_voter = state->voter.stage != VOTER_NONE;
    if (has_voter ? facts->roles[CHILD_VOTER].failures >= FAILURES_MAX : facts->now_ns < state->declines_until_ns) {
        return error_set(e, ERRC_IO, "its voter does not start: see its log");
    }
    if (has_voter) {
        return ERRC_OK;
    }
    if (facts->roles[CHILD_VOTER].is_running) {
        return error_set(e, ERRC_UNAVAILABLE, "its former voter has not ended yet"); /* on a disk that hangs, it may never */
    }
    *ret_dir = own_voter_dir_choose(facts, &state->record, e);
    return *ret_dir != NULL ? ERRC_OK : ERRC_UNAVAILABLE;
}

void own_voter_note_placed(const struct machine_facts *facts, struct round_state *state, const struct dir_facts *dir)
{
    state->voter = (struct own_voter){ .stage = VOTER_JOINING, .dir = (unsigned)(dir - facts->dirs) };
    record_note(&state->record, dir);
}
