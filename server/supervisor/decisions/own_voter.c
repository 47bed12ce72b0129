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
           (round->facts->voter_is_stranded && !role->is_ready) ||
           (!role->is_running && role->failures >= FAILURES_MAX && role->may_blame_data);
}

/* Proof that the cluster has gone on without this copy: a later restore, or a whole view that does not list it. */
static bool is_obsolete(const struct round *round, const struct voter_copy *copy)
{
    return copy->epoch < round->state->record.epoch || (round->view != NULL && view_process_with_id(round->view, copy->id) == NULL);
}

/* Somebody has rebuilt or recovered this copy, although the cluster has a leader. Its epoch would roll the other machines back. */
static bool is_mistaken(const struct round *round, const struct voter_copy *copy)
{
    return round->view != NULL && copy->has_metadata && copy->epoch > round->state->record.epoch;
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

/* Among the folders of one voter. */
static unsigned folder_rank(const struct round *round, const struct dir_facts *dir)
{
    return (disk_has_failed(round->view, dir) ? 0U : 2U) + (dir->voter.has_metadata ? 1U : 0U);
}

static bool is_listed_here(const struct round *round, const struct view_process *listed)
{
    return listed != NULL && strcmp(listed->name, round->facts->self->name) == 0;
}

/* A disk from another machine brings a folder of that machine's voter. If all disks were moved, it starts here under the new name. */
static bool belongs_elsewhere(const struct round *round, struct node_id id)
{
    const struct view_process *listed = round->view != NULL ? view_process_with_id(round->view, id) : NULL;
    return listed != NULL && !is_listed_here(round, listed) && (listed->is_running || node_id_equal(id, round->state->stranded_voter));
}

/* Among voters. Without a view, each gets its turn to start. */
static unsigned voter_rank(const struct round *round, struct node_id id)
{
    if (round->view != NULL) {
        return is_listed_here(round, view_process_with_id(round->view, id));
    }
    return !node_id_equal(id, round->state->stranded_voter);
}

/* A disk that returns may bring a former voter with it, so the one in the record is preferred. */
static bool is_better(const struct round *round, const struct dir_facts *dir, const struct dir_facts *other)
{
    if (dir->voter.epoch != other->voter.epoch) {
        return dir->voter.epoch > other->voter.epoch;
    }
    if (node_id_equal(dir->voter.id, other->voter.id) && folder_rank(round, dir) != folder_rank(round, other)) {
        return folder_rank(round, dir) > folder_rank(round, other);
    }
    if (voter_rank(round, dir->voter.id) != voter_rank(round, other->voter.id)) {
        return voter_rank(round, dir->voter.id) > voter_rank(round, other->voter.id);
    }
    if (dir->is_for_metadata != other->is_for_metadata) {
        return dir->is_for_metadata;
    }
    return own_voter_is_recorded_in(&round->state->record, dir);
}

/* NULL: no directory is known to have a folder of that voter. */
static const struct dir_facts *best_folder(const struct round *round, struct node_id id)
{
    const struct dir_facts *best = NULL;
    FOR_EACH_OF (dir, round->facts->dirs, round->facts->dir_count) {
        if (!dir->is_stale && dir->voter.state == COPY_WHOLE && node_id_equal(dir->voter.id, id) &&
            (best == NULL || is_better(round, dir, best))) {
            best = dir;
        }
    }
    return best;
}

/* `best` is the one to beat, or NULL. */
static const struct dir_facts *best_copy(const struct round *round, const struct dir_facts *best)
{
    FOR_EACH_OF (dir, round->facts->dirs, round->facts->dir_count) {
        if (!dir->is_stale && dir->voter.state == COPY_WHOLE && (best == NULL || is_better(round, dir, best))) {
            best = dir;
        }
    }
    return best != NULL ? best_folder(round, best->voter.id) : NULL;
}

static bool has_late_folder(const struct round *round, struct node_id id)
{
    FOR_EACH_OF (dir, round->facts->dirs, round->facts->dir_count) {
        if (dir->is_stale && dir->voter.state == COPY_WHOLE && node_id_equal(dir->voter.id, id)) {
            return true;
        }
    }
    return false;
}

/* The right disk may have been late, and there may be no leader without it. */
static bool is_wrong_choice(const struct round *round, const struct dir_facts *dir)
{
    if (round->view != NULL && round->facts->voter_needs[0] == '\0') {
        return false;
    }
    return belongs_elsewhere(round, dir->voter.id) || !node_id_equal(best_copy(round, dir)->voter.id, dir->voter.id);
}

static unsigned folders_count(const struct round *round, struct node_id id)
{
    unsigned count = 0;
    FOR_EACH_OF (dir, round->facts->dirs, round->facts->dir_count) {
        count += dir->voter.state == COPY_WHOLE && node_id_equal(dir->voter.id, id);
    }
    return count;
}

/* A voter that could not start gets another chance when one more of its folders appears. */
static void stranding_note(struct round *round)
{
    struct round_state *state = round->state;
    const bool is_member = state->voter.stage == VOTER_MEMBER, is_ready = round->facts->roles[CHILD_VOTER].is_ready;
    if (is_member && round->facts->voter_is_stranded && !is_ready) {
        state->stranded_voter = state->voter.id;
        state->stranded_folder_count = folders_count(round, state->voter.id);
        return;
    }
    const bool has_started = is_member && is_ready && node_id_equal(state->voter.id, state->stranded_voter);
    if (has_started || folders_count(round, state->stranded_voter) > state->stranded_folder_count) {
        state->stranded_voter = (struct node_id){ { 0 } };
    }
}

static void data_follow(struct round *round)
{
    struct own_voter *voter = &round->state->voter;
    const struct dir_facts *known = voter->stage == VOTER_MEMBER ? best_folder(round, voter->id) : NULL;
    if (known != NULL) {
        voter->dir = (unsigned)(known - round->facts->dirs);
    }
    const struct dir_facts *dir = &round->facts->dirs[voter->dir];
    if (is_unknown(round, dir) || (voter->stage == VOTER_JOINING && dir->voter.state == COPY_UNFINISHED)) {
        return;
    }
    if (dir->voter.state == COPY_WHOLE && voter->stage == VOTER_JOINING) {
        voter->stage = VOTER_MEMBER;
        voter->id = dir->voter.id;
    }
    if (dir->voter.state != COPY_WHOLE || !node_id_equal(dir->voter.id, voter->id)) {
        if (!has_late_folder(round, voter->id)) {
            round->plan->has_lost_voter = true;
            voter_drop(round);
        }
    } else if (is_wrong_choice(round, dir)) {
        voter_drop(round);
    }
}

void own_voter_locate(struct round *round)
{
    const struct machine_facts *facts = round->facts;
    struct own_voter *voter = &round->state->voter;
    stranding_note(round);
    if (voter->stage != VOTER_NONE) {
        data_follow(round);
    } else if (facts->roles[CHILD_VOTER].is_running) {
        voter_drop(round); /* a restore may have cut short the round that dropped it */
    }
    const struct dir_facts *found = voter->stage == VOTER_NONE && !facts->roles[CHILD_VOTER].is_running ? best_copy(round, NULL) : NULL;
    if (found != NULL && !belongs_elsewhere(round, found->voter.id)) {
        *voter = (struct own_voter){ VOTER_MEMBER, (unsigned)(found - facts->dirs), found->voter.id };
    }
    if (voter->stage == VOTER_MEMBER && own_voter_has_metadata(facts, round->state) &&
        !is_mistaken(round, &facts->dirs[voter->dir].voter)) {
        round_epoch_learn(round, facts->dirs[voter->dir].voter.epoch);
    }
}

/* ---- its process ---- */

/* A voter that was replaced while it was offline is set aside before anybody knows of the fork. The next such voter would overwrite it. */
static void removed_voters_archive(struct round *round)
{
    FOR_EACH_OF (dir, round->facts->dirs, round->facts->dir_count) {
        if (dir->has_removed_voter && !dir->is_stale) {
            round_add(round, (struct action){ ACTION_ARCHIVE_REMOVED_VOTER, .dir = (unsigned)(dir - round->facts->dirs) });
        }
    }
}

static bool is_salvaged(const struct round *round, const struct voter_copy *copy)
{
    const struct view_process *listed = round->view != NULL ? view_process_with_id(round->view, copy->id) : NULL;
    return listed != NULL && listed->is_salvaged;
}

/* That voter has started without this folder. The view may still show this machine's former name for the one that runs here. */
static bool is_misplaced(const struct round *round, const struct voter_copy *copy)
{
    const struct own_voter *voter = &round->state->voter;
    const bool may_run_here = voter->stage == VOTER_NONE ? round->facts->roles[CHILD_VOTER].is_running : node_id_equal(voter->id, copy->id);
    return !may_run_here && belongs_elsewhere(round, copy->id) && view_process_with_id(round->view, copy->id)->is_running;
}

/* A former voter must not come back when a disk is missing at a start, and its folders are in the way of the next one. */
static void former_copies_retire(struct round *round)
{
    struct own_voter *voter = &round->state->voter;
    FOR_EACH_OF (dir, round->facts->dirs, round->facts->dir_count) {
        const unsigned index = (unsigned)(dir - round->facts->dirs);
        if (dir->voter.state != COPY_WHOLE || is_unknown(round, dir) || (voter->stage == VOTER_JOINING && index == voter->dir)) {
            continue;
        }
        const bool has_other_history = is_salvaged(round, &dir->voter) || is_mistaken(round, &dir->voter);
        if (!has_other_history && !is_obsolete(round, &dir->voter) && !is_misplaced(round, &dir->voter)) {
            continue;
        }
        if (voter->stage == VOTER_MEMBER && node_id_equal(voter->id, dir->voter.id)) {
            voter_drop(round);
        }
        const bool is_evidence = has_other_history && !dir->voter.has_only_generation;
        round_add(round, (struct action){ is_evidence ? ACTION_ARCHIVE_VOTER : ACTION_SET_VOTER_ASIDE, .dir = index });
    }
}

void own_voter_run(struct round *round)
{
    if (round->view != NULL && round->view->is_forked) {
        removed_voters_archive(round);
    }
    former_copies_retire(round);
    const struct own_voter voter = round->state->voter;
    const struct dir_facts *dir = &round->facts->dirs[voter.dir];
    if (voter.stage == VOTER_MEMBER && dir->voter.state == COPY_WHOLE && !is_unknown(round, dir) &&
        round->facts->roles[CHILD_VOTER].is_due) {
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

/* Even before it has a copy. Otherwise a disk that is lost just after the move would leave a mount point that looks new. */
static bool is_worth_noting(const struct round *round, const struct dir_facts *dir)
{
    if (!dir->mount.is_known || is_unknown(round, dir) || dir->kind == DATA_DIR_ABSENT) {
        return false;
    }
    return dir->voter.state == COPY_WHOLE || own_voter_dir_check(round->facts, &round->state->record, dir, NULL) == ERRC_OK;
}

static void member_tend(struct round *round, const struct view_process *listed)
{
    const struct machine_facts *facts = round->facts;
    struct round_state *state = round->state;
    const struct dir_facts *dir = &facts->dirs[state->voter.dir];
    record_note(&state->record, dir);
    FOR_EACH_OF (given, facts->dirs, facts->dir_count) {
        if (given->is_for_metadata && is_worth_noting(round, given)) {
            machine_record_place_set(&state->record, given->path, given->mount.checksum);
        }
    }
    const bool is_repeated = node_id_equal(state->given_up_voter, listed->id);
    if (!listed->is_running && is_listed_here(round, listed) && is_broken(round) &&
        (is_repeated || facts->now_ns >= state->give_up_due_ns)) {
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
            (is_listed_here(round, own) || !data_may_exist(round, process->id))) {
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

enum errc own_voter_dir_check(const struct machine_facts *facts, const struct machine_record *record, const struct dir_facts *dir,
                              struct error *e)
{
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

static const struct dir_facts *metadata_dir_choose(const struct machine_facts *facts, const struct machine_record *record, struct error *e)
{
    struct error why = ERROR_INIT;
    FOR_EACH_OF (dir, facts->dirs, facts->dir_count) {
        if (dir->is_for_metadata) {
            error_clear(&why);
            if (own_voter_dir_check(facts, record, dir, &why) == ERRC_OK) {
                return dir;
            }
        }
    }
    (void)error_set(e, why.code, "%s", why.text);
    return NULL;
}

/* The fastest medium, then clearly more free space. */
const struct dir_facts *own_voter_dir_choose(const struct machine_facts *facts, const struct machine_record *record, struct error *e)
{
    if (facts->metadata_dir_count > 0) {
        return metadata_dir_choose(facts, record, e);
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
