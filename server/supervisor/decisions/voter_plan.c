#include "server/supervisor/decisions/voter_plan.h"

#include <string.h>

/* The reasons to remove one voter rather than another, the strongest first. */
struct dispensability {
    bool is_leaving, is_to_be_replaced, is_offline;
    unsigned zone_voters;
    bool has_disks; /* a witness is there only to vote */
    bool is_follower;
};

struct census {
    struct voter_quota quota;
    const char *zones[2 * MACHINES_MAX]; /* of each voter that counts as lasting or joining */
    unsigned zone_count;
    unsigned voters;  /* all that vote */
    unsigned lasting; /* of those, the ones that are not to be replaced, and within their zone's quota */
    unsigned running; /* of all that vote */
    unsigned joining;
    const struct view_process *promotable, *spare, *dispensable;
    const struct view_process *lost; /* a voter that is offline and is to be replaced */
    struct dispensability dispensability;
};

static bool is_at_least_as_dispensable(const struct dispensability *a, const struct dispensability *b)
{
    if (a->is_leaving != b->is_leaving) {
        return a->is_leaving;
    }
    if (a->is_to_be_replaced != b->is_to_be_replaced) {
        return a->is_to_be_replaced;
    }
    if (a->is_offline != b->is_offline) {
        return a->is_offline;
    }
    if (a->zone_voters != b->zone_voters) {
        return a->zone_voters > b->zone_voters;
    }
    if (a->has_disks != b->has_disks) {
        return a->has_disks;
    }
    return a->is_follower || !b->is_follower;
}

static unsigned zone_voter_count(const struct cluster_view *view, const char *zone)
{
    unsigned count = 0;
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        const struct view_process *voter = view_machine_process(machine, ROLE_METADATA);
        count += voter != NULL && strcmp(voter->zone, zone) == 0 && view_machine_stays(machine) && !machine->is_offline;
    }
    return count;
}

static bool zone_has_place(const struct census *census, const char *zone)
{
    unsigned count = 0;
    FOR_EACH_OF (taken, census->zones, census->zone_count) {
        count += strcmp(*taken, zone) == 0;
    }
    return count < census->quota.per_zone;
}

static bool place_take(struct census *census, const char *zone)
{
    if (!zone_has_place(census, zone) || census->zone_count == sizeof(census->zones) / sizeof(census->zones[0])) {
        return false;
    }
    census->zones[census->zone_count++] = zone;
    return true;
}

/* `storage` is that of the voter's machine, or NULL. */
static void voter_count(const struct cluster_view *view, const struct view_process *voter, const struct view_process *storage,
                        bool is_overdue, struct census *census)
{
    const bool is_leaving = storage != NULL && storage->intent != INTENT_STAY;
    const bool lasts = !is_leaving && (!is_overdue || (storage != NULL && storage->is_in_maintenance));
    if (voter->votes) {
        const struct dispensability own = {
            is_leaving, !lasts, !voter->is_running, zone_voter_count(view, voter->zone), !voter->is_of_witness, !voter->leads
        };
        census->voters++;
        census->running += voter->is_running;
        if (!lasts && !voter->is_running) {
            census->lost = voter;
        }
        census->lasting += lasts && place_take(census, voter->zone);
        if (census->dispensable == NULL || is_at_least_as_dispensable(&own, &census->dispensability)) {
            census->dispensable = voter;
            census->dispensability = own;
        }
        return;
    }
    if (storage == NULL && !is_overdue) {
        return; /* a standby that an operator has added */
    }
    const bool is_wanted = lasts && zone_has_place(census, voter->zone);
    census->joining += is_wanted && storage != NULL && storage->is_running && place_take(census, voter->zone);
    census->spare = voter;
    if (is_wanted && voter->is_running) {
        census->promotable = voter;
    }
}

/* 0: it has not declined. */
static uint64_t refusal_ns(const struct node_times *refusals, const struct view_process *storage)
{
    const struct node_time *refusal = node_times_find(refusals, storage->id);
    return refusal != NULL ? refusal->at_ns : 0;
}

/* Machines that decline take turns, so that none keeps a willing one from being asked. */
static bool is_better_candidate(const struct cluster_view *view, const struct node_times *refusals, const struct view_process *storage,
                                const struct view_process *other)
{
    if (refusal_ns(refusals, storage) != refusal_ns(refusals, other)) {
        return refusal_ns(refusals, storage) < refusal_ns(refusals, other);
    }
    const unsigned own_count = zone_voter_count(view, storage->zone), other_count = zone_voter_count(view, other->zone);
    return own_count != other_count ? own_count < other_count : storage->is_of_witness && !other->is_of_witness;
}

static const struct view_process *candidate_find(const struct cluster_view *view, const struct census *census,
                                                 const struct node_times *refusals)
{
    const struct view_process *best = NULL;
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        const struct view_process *storage = view_machine_process(machine, ROLE_STORAGE_NODE);
        const bool is_fit = storage != NULL && storage->is_running && storage->intent == INTENT_STAY &&
                            view_machine_process(machine, ROLE_METADATA) == NULL && zone_has_place(census, storage->zone);
        if (is_fit && (best == NULL || is_better_candidate(view, refusals, storage, best))) {
            best = storage;
        }
    }
    return best;
}

/* A voter can be listed before its machine's storage node, and must not count as one too many. */
static bool machine_counts(const struct view_machine *machine)
{
    const struct view_process *voter = view_machine_process(machine, ROLE_METADATA);
    if (view_machine_process(machine, ROLE_STORAGE_NODE) == NULL) {
        return voter != NULL && voter->is_running && voter->votes;
    }
    return view_machine_stays(machine);
}

static void voters_count(const struct cluster_view *view, const struct node_times *overdue, bool votes, struct census *census)
{
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        const struct view_process *storage = view_machine_process(machine, ROLE_STORAGE_NODE);
        FOR_EACH_OF (process, machine->processes, machine->process_count) {
            if (process->role == ROLE_METADATA && process->votes == votes) {
                voter_count(view, process, storage, node_times_find(overdue, process->id) != NULL, census);
            }
        }
    }
}

/* Those that vote take their zones' places first. */
static void census_take(const struct cluster_view *view, const struct node_times *overdue, struct census *ret)
{
    unsigned machines = 0;
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        machines += machine_counts(machine);
    }
    *ret = (struct census){ .quota = view_voter_quota(view, machines) };
    voters_count(view, overdue, true, ret);
    voters_count(view, overdue, false, ret);
}

bool voter_plan_is_fulfilled(const struct cluster_view *view)
{
    struct census census;
    census_take(view, &(struct node_times){ .count = 0 }, &census);
    return census.lasting >= census.quota.target && census.voters == census.lasting;
}

/* The leader refuses a removal that leaves no running majority, and would refuse the same one for ever. */
static const struct view_process *surplus_voter(const struct census *census)
{
    const unsigned running_after = census->running - census->dispensable->is_running;
    const bool keeps_majority = 2 * running_after > census->voters - 1;
    return keeps_majority || census->lost == NULL ? census->dispensable : census->lost;
}

struct voter_plan voter_plan_make(const struct cluster_view *view, const struct node_times *overdue, const struct node_times *refusals)
{
    struct census census;
    census_take(view, overdue, &census);
    const unsigned target = census.quota.target;
    if (target > 0 && census.voters > target) {
        return (struct voter_plan){ VOTER_STEP_REMOVE, surplus_voter(&census) };
    }
    if (census.lasting >= target) {
        return (struct voter_plan){ census.spare != NULL ? VOTER_STEP_REMOVE : VOTER_STEP_NONE, census.spare };
    }
    if (census.promotable != NULL) {
        return (struct voter_plan){ VOTER_STEP_PROMOTE, census.promotable };
    }
    const struct view_process *candidate = census.lasting + census.joining < target ? candidate_find(view, &census, refusals) : NULL;
    return (struct voter_plan){ candidate != NULL ? VOTER_STEP_INVITE : VOTER_STEP_NONE, candidate };
}
