#include "server/supervisor/decisions/voter_spread.h"

#include "common/base/level.h"
#include "server/supervisor/decisions/own_voter.h"

#include <sys/param.h>

#define MIRRORS_MAX 2
#define ELECTION_NS (20 * NS_PER_SECOND) /* longer than any takes */

static unsigned index_of(const struct round *round, const struct dir_facts *dir)
{
    return (unsigned)(dir - round->facts->dirs);
}

static bool has_own_copy(const struct round *round, const struct dir_facts *dir)
{
    return dir->voter.state == COPY_WHOLE && node_id_equal(dir->voter.id, round->state->voter.id);
}

static bool may_mirror(const struct round *round, const struct dir_facts *dir)
{
    const struct machine_facts *facts = round->facts;
    return facts->metadata_dir_count > 0 ? dir->is_for_metadata : dir->medium == facts->dirs[round->state->voter.dir].medium;
}

/* Only a view says so, and an election must not bring a failed disk back into use. */
static void verdicts_note(struct round *round)
{
    struct round_state *state = round->state;
    state->viewed_ns = round->facts->now_ns;
    state->may_spread = round->view->level >= LEVEL_MIRRORS;
    FOR_EACH_OF (dir, round->facts->dirs, round->facts->disk_count) {
        const struct view_disk *disk = dir->kind == DATA_DIR_KNOWN ? view_disk_with_id(round->view, dir->disk) : NULL;
        enum disk_verdict *verdict = &state->disk_verdicts[index_of(round, dir)];
        if (state->record.is_witness) { /* no storage node judges its disks */
            *verdict = VERDICT_FIT;
        } else if (disk == NULL || disk->has_failed) {
            *verdict = VERDICT_UNFIT;
        } else {
            *verdict = disk->is_slow ? VERDICT_SLOW : VERDICT_FIT;
        }
    }
}

static bool is_fit(const struct round *round, const struct dir_facts *dir)
{
    const struct round_state *state = round->state;
    if (index_of(round, dir) < round->facts->disk_count && state->disk_verdicts[index_of(round, dir)] == VERDICT_UNFIT) {
        return false;
    }
    if (has_own_copy(round, dir)) {
        return true;
    }
    const bool is_vacant = dir->voter.state == COPY_NONE || dir->voter.state == COPY_UNFINISHED;
    return state->may_spread && is_vacant && own_voter_dir_check(round->facts, &state->record, dir, NULL) == ERRC_OK;
}

struct tally {
    unsigned fit, suitable, copies;
};

static struct tally tally_take(const struct round *round)
{
    struct tally tally = { .fit = 0 };
    FOR_EACH_OF (dir, round->facts->dirs, round->facts->dir_count) {
        tally.fit += is_fit(round, dir);
        tally.suitable += is_fit(round, dir) && may_mirror(round, dir);
        tally.copies += has_own_copy(round, dir);
    }
    return tally;
}

/* Each election waits for every folder, and each write for both mirrors. */
static bool is_avoidable(const struct round *round, const struct dir_facts *dir, struct tally *left)
{
    const bool is_slow =
        index_of(round, dir) < round->facts->disk_count && round->state->disk_verdicts[index_of(round, dir)] == VERDICT_SLOW;
    if (!is_slow || left->fit <= MIRRORS_MAX || (may_mirror(round, dir) && left->suitable <= MIRRORS_MAX)) {
        return false;
    }
    left->fit--;
    left->suitable -= may_mirror(round, dir);
    return true;
}

static void folders_advise(struct round *round, struct tally tally)
{
    const struct machine_facts *facts = round->facts;
    struct tally left = tally;
    unsigned wanted_count = facts->metadata_dir_count; /* these have their places, wherever they stand in the list */
    FOR_EACH_OF (dir, facts->dirs, facts->dir_count) {
        const bool is_needed = may_mirror(round, dir) || tally.suitable >= MIRRORS_MAX;
        const bool is_wanted = is_fit(round, dir) && is_needed && !is_avoidable(round, dir, &left) &&
                               (dir->is_for_metadata || wanted_count < SERVER_ALL_DIRS_MAX);
        wanted_count += is_wanted && !dir->is_for_metadata;
        if (is_wanted && dir->voter.state == COPY_NONE && round->view != NULL && facts->roles[CHILD_VOTER].is_ready) {
            round_add(round, (struct action){ ACTION_MAKE_VOTER_FOLDER, .dir = index_of(round, dir) });
        }
        round->plan->folders[index_of(round, dir)] = (struct folder_advice){ .is_present = has_own_copy(round, dir),
                                                                             .is_wanted = is_wanted && dir->voter.state != COPY_NONE,
                                                                             .may_mirror = is_wanted && may_mirror(round, dir) };
    }
}

/*
 * A call to a disk that hangs cannot be abandoned, so only a restart frees the voter. Its other folders must then suffice for a start, or
 * a leader must be there to replace it. Otherwise it is better off waiting for the call to fail.
 */
static bool is_held_up(const struct round *round, struct tally tally)
{
    bool uses_hung_disk = false, may_use_detached_disk = false;
    FOR_EACH_OF (dir, round->facts->dirs, round->facts->dir_count) {
        uses_hung_disk |= dir->is_offered_to_voter && dir_hangs(dir);
        may_use_detached_disk |= round->state->had_voter_folder[index_of(round, dir)] && !has_own_copy(round, dir) &&
                                 !own_voter_is_unknown_in(&round->state->record, dir);
    }
    const struct view_process *listed = own_voter_listed(round);
    if (listed == NULL) {
        const bool is_past_election = round->facts->now_ns - round->state->viewed_ns >= ELECTION_NS;
        return (uses_hung_disk || (may_use_detached_disk && is_past_election)) && tally.copies >= MIRRORS_MAX;
    }
    return (uses_hung_disk || may_use_detached_disk) && (!listed->is_running || listed->is_stalled);
}

/* The voter may have opened a new folder just before its disk hung, so that no round saw its identity there. */
static bool offered_folder_is_gone(const struct round *round, const struct dir_facts *dir)
{
    return dir->is_offered_to_voter && dir->voter.state == COPY_NONE && !own_voter_is_unknown_in(&round->state->record, dir);
}

void voter_spread_plan(struct round *round)
{
    const struct machine_facts *facts = round->facts;
    if (round->view != NULL) {
        verdicts_note(round);
    }
    FOR_EACH_OF (dir, facts->dirs, facts->dir_count) {
        bool *had_folder = &round->state->had_voter_folder[index_of(round, dir)];
        *had_folder = facts->roles[CHILD_VOTER].is_running && !dir->is_released_by_voter &&
                      (*had_folder || has_own_copy(round, dir) || offered_folder_is_gone(round, dir));
    }
    if (round->state->voter.stage != VOTER_MEMBER) {
        return;
    }
    const struct tally tally = tally_take(round);
    const unsigned possible = facts->metadata_dir_count > 0 ? facts->metadata_dir_count : tally.suitable;
    round->plan->mirrors_wanted = round->state->may_spread || tally.copies > 1 ? MAX(1, MIN(possible, MIRRORS_MAX)) : 1;
    folders_advise(round, tally);
    const struct role_facts *role = &facts->roles[CHILD_VOTER];
    if (role->is_running && (is_held_up(round, tally) || (role->is_ready && facts->voter_is_stranded))) {
        round_add(round, (struct action){ ACTION_KILL_ROLE, .role = CHILD_VOTER });
    }
}
