#include "server/supervisor/voter_plan.h"

struct census {
    unsigned voters;  /* all that vote */
    unsigned lasting; /* of those, the ones that are not to be replaced */
    unsigned joining;
    const json_t *promotable, *spare, *dispensable;
    int dispensable_rank;
};

static unsigned zone_voter_count(const json_t *view, const json_t *machine)
{
    const char *zone = member_text(machine_process(machine, "storage-node"), "zone");
    unsigned count = 0;
    FOR_EACH_IN (other, view, "machines") {
        const json_t *voter = machine_process(other, "metadata");
        count += voter != NULL && member_is(voter, "zone", zone) && machine_stays(other) && !member_is(other, "state", "offline");
    }
    return count;
}

static void process_count(const json_t *view, const json_t *machine, const json_t *process, bool is_overdue, struct census *census)
{
    const json_t *storage = machine_process(machine, "storage-node");
    const bool is_leaving = !member_is(storage, "intent", "");
    const bool lasts = !is_leaving && (!is_overdue || member_is(storage, "state", "maintenance"));
    const bool runs = member_flag(process, "running");
    if (member_flag(process, "votes")) {
        const int rank =
            1000 * is_leaving + 400 * !lasts + 200 * !runs + 2 * (int)zone_voter_count(view, machine) + !member_flag(process, "leads");
        census->voters++;
        census->lasting += lasts;
        if (rank >= census->dispensable_rank) {
            census->dispensable = process;
            census->dispensable_rank = rank;
        }
        return;
    }
    if (storage == NULL && !is_overdue) {
        return; /* a standby that an operator has added */
    }
    census->joining += lasts && member_flag(storage, "running");
    census->promotable = lasts && runs ? process : census->promotable;
    census->spare = process;
}

static const json_t *candidate_find(const json_t *view, const json_t *unwilling)
{
    const json_t *best = NULL;
    FOR_EACH_IN (machine, view, "machines") {
        const json_t *storage = machine_process(machine, "storage-node");
        const bool is_fit = member_flag(storage, "running") && member_is(storage, "intent", "") &&
                            machine_process(machine, "metadata") == NULL &&
                            json_object_get(unwilling, member_text(machine, "name")) == NULL;
        if (is_fit && (best == NULL || zone_voter_count(view, machine) < zone_voter_count(view, best))) {
            best = machine;
        }
    }
    return best;
}

struct voter_plan voter_plan_make(const json_t *view, const json_t *overdue, const json_t *unwilling)
{
    struct census census = { .voters = 0 };
    unsigned machines = 0;
    FOR_EACH_IN (machine, view, "machines") {
        /* A voter can be listed before its machine's storage node, and must not count as one too many. */
        machines += machine_stays(machine) || (machine_process(machine, "storage-node") == NULL && machine_role_runs(machine, "metadata") &&
                                               !member_is(machine, "metadata", "standby"));
        FOR_EACH_IN (process, machine, "processes") {
            if (member_is(process, "role", "metadata")) {
                process_count(view, machine, process, json_object_get(overdue, member_text(process, "id")) != NULL, &census);
            }
        }
    }
    const unsigned target = machine_voter_target(machines);
    if (target > 0 && census.voters > target) {
        return (struct voter_plan){ VOTER_STEP_REMOVE, census.dispensable };
    }
    if (census.lasting >= target) {
        return (struct voter_plan){ census.spare != NULL ? VOTER_STEP_REMOVE : VOTER_STEP_NONE, census.spare };
    }
    if (census.promotable != NULL) {
        return (struct voter_plan){ VOTER_STEP_PROMOTE, census.promotable };
    }
    const json_t *candidate = census.lasting + census.joining < target ? candidate_find(view, unwilling) : NULL;
    return (struct voter_plan){ candidate != NULL ? VOTER_STEP_INVITE : VOTER_STEP_NONE, candidate };
}
