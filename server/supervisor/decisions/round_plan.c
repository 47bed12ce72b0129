#include "server/supervisor/decisions/round_plan.h"

#include "common/base/assert.h"
#include "server/supervisor/decisions/disk_plan.h"
#include "server/supervisor/decisions/leader_duties.h"
#include "server/supervisor/decisions/own_voter.h"
#include "server/supervisor/decisions/scheme_choice.h"
#include "server/supervisor/decisions/voter_plan.h"
#include "server/supervisor/decisions/voter_spread.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define BUSY_FOR_NS    (20 * NS_PER_SECOND) /* a role that takes longer to start is not watched closely */
#define DRAINED_FOR_NS (6 * NS_PER_SECOND)  /* gateways write to a node until they have heard of its drain */
#define NO_LEADER      "the metadata has no leader that this machine reaches: "

static const struct view_process *own_storage(const struct round *round)
{
    return view_process_with_id(round->view, round->facts->storage_id);
}

static const struct view_machine *own_machine(const struct round *round)
{
    return view_machine_named(round->view, round->facts->self->name);
}

/* ---- without a leader ---- */

/* A voter gives way only to most of the machines that answer, so that one mistaken rebuild does not roll the cluster back. */
static void epoch_follow(struct round *round, const struct peer_survey *members)
{
    const uint64_t own = round->state->record.epoch;
    uint64_t highest = own;
    unsigned equal_count = 1, ahead_count = 0;
    FOR_EACH_OF (reply, members->replies, members->count) {
        if (reply->is_usable) {
            equal_count += reply->hello.epoch == own;
            ahead_count += reply->hello.epoch > own;
            highest = MAX(highest, reply->hello.epoch);
        }
    }
    if (ahead_count > equal_count || (round->view == NULL && own_voter_is_known_to_lack_metadata(round))) {
        round_epoch_learn(round, highest);
    }
}

static void absence_judge(const struct machine_record *record, struct peer_reply *reply)
{
    if (reply->hello.stage == STAGE_EMPTY) {
        peer_reply_reject(reply, "its directories are empty: mount its disks");
    } else if (!cluster_id_equal(reply->hello.cluster, record->cluster)) {
        peer_reply_reject(reply, FOREIGN_PEER_TEXT);
    } else if (reply->hello.epoch > record->epoch) {
        peer_reply_reject(reply, "it has restored the metadata. If that was intended, move this machine's folder 'voter' away");
    } else if (reply->hello.voter_needs != NULL) {
        peer_reply_reject(reply, "%s", reply->hello.voter_needs);
    } else if (reply->hello.lacks_voter) {
        peer_reply_reject(reply, "its metadata is missing: mount it, or use 'cairn recovery restore'");
    } else {
        peer_reply_check_clock(reply);
    }
}

static void absence_explain(struct round *round, struct peer_survey *others)
{
    FOR_EACH_OF (reply, others->replies, others->count) {
        if (reply->is_usable) {
            absence_judge(&round->state->record, reply);
        }
    }
    if (round->facts->voter_needs[0] != '\0') {
        round_wait(round, NO_LEADER "on %s, %s. See docs/reference/hardware.md", round->facts->self->name, round->facts->voter_needs);
    } else if (own_voter_is_missing(round->state) && own_voter_is_known_to_lack_metadata(round)) {
        round_wait(round,
                   NO_LEADER "if most copies are lost for good, run 'cairn recovery restore'. Otherwise start all machines, and mount '%s'",
                   round->state->record.voter);
    } else if (round->facts->roles[CHILD_VOTER].failures > 1 && !round->facts->roles[CHILD_VOTER].is_ready) {
        round_wait(round, NO_LEADER "its voter does not start: read the log. If most voters are damaged, run 'cairn recovery restore'");
    } else if (!peer_survey_explain(others, NO_LEADER, round->plan->waiting, sizeof(round->plan->waiting))) {
        round_wait(round, NO_LEADER "the voters are starting. If this lasts, read their logs, and open TCP port %u between all machines",
                   machine_address(round->facts->self->s3, MACHINE_PORT_VOTER).port);
    }
}

/* ---- the machine's place in the cluster ---- */

/* Two machines with one name, or two names with one identity, would corrupt each other's entries. */
static bool name_is_free(struct round *round)
{
    const char *name = round->facts->self->name;
    const struct view_process *own = own_storage(round);
    const struct view_machine *machine = own_machine(round);
    if (own != NULL && own->is_running && strcmp(own->name, name) != 0) {
        round_wait(round, "these disks belong to %s, which is running: give this machine empty disks", own->name);
        return false;
    }
    if (machine == NULL) {
        return true;
    }
    const bool may_swap = own != NULL && own->intent == INTENT_STAY; /* members may have exchanged their addresses */
    FOR_EACH_OF (process, machine->processes, machine->process_count) {
        if (process != own && process->role == ROLE_STORAGE_NODE &&
            (process->is_running || (process->intent == INTENT_STAY && !may_swap))) {
            round_wait(round,
                       "the cluster knows %s with other disks than these. Mount those, and list these as further directories if they "
                       "hold its older data. If those are lost, run 'cairn machine replace %s' with --admin set to another machine",
                       name, name);
            return false;
        }
    }
    return true;
}

static bool list_needs_check(const struct machine_facts *facts, const struct round_state *state)
{
    return state->record.is_alone && !state->has_served && !facts->roles[CHILD_STORAGE].is_running;
}

/* Disks that are a whole cluster by themselves would serve other data than the listed machines do. */
static bool list_fits(struct round *round)
{
    const struct peer_survey *others = round->facts->others;
    if (!list_needs_check(round->facts, round->state)) {
        return true;
    }
    ASSERT(others != NULL);
    FOR_EACH_OF (reply, others->replies, others->count) {
        if (reply->is_usable && reply->hello.stage == STAGE_MEMBER &&
            !cluster_id_equal(reply->hello.cluster, round->state->record.cluster)) {
            round_wait(round, "waiting for %s (" FOREIGN_PEER_TEXT ")", reply->name);
            return false;
        }
    }
    return true;
}

static void peers_note(struct round *round)
{
    struct machine_record *record = &round->state->record;
    const bool had_peers = record->peer_count > 0;
    record->peer_count = 0;
    FOR_EACH_OF (machine, round->view->machines, round->view->machine_count) {
        if (machine != own_machine(round) && view_machine_stays(machine) && record->peer_count < MACHINES_MAX) {
            record->peer_count += peer_address_of(machine, &record->peers[record->peer_count]);
        }
    }
    /* Only a removal leaves a machine alone. While a cluster forms, the others are just not listed yet. */
    if (had_peers || record->peer_count > 0) {
        record->is_alone = record->peer_count == 0;
    }
    (void)snprintf(record->name, sizeof(record->name), "%s", round->facts->self->name);
}

static bool has_left(struct round *round)
{
    const struct view_process *storage = own_storage(round), *voter = own_voter_listed(round);
    struct round_state *state = round->state;
    if (storage == NULL || storage->intent != INTENT_REMOVE || !view_storage_is_empty(round->view, storage) ||
        (voter != NULL && voter->votes)) {
        state->leave_at_ns = 0;
        return false;
    }
    if (state->leave_at_ns == 0) {
        state->leave_at_ns = round->facts->now_ns + DRAINED_FOR_NS;
    }
    return round->facts->now_ns >= state->leave_at_ns;
}

/* ---- the gateway ---- */

static bool has_its_disks(const struct view_machine *machine)
{
    return machine != NULL && (machine->disk_count > 0 || view_machine_is_witness(machine));
}

/* A new cluster serves only once it is complete, so that its first write is as safe as any other. */
static bool cluster_is_complete(struct round *round)
{
    const struct machine_list *list = round->facts->options->machines;
    FOR_EACH_OF (machine, round->view->machines, round->view->machine_count) {
        if (view_machine_process(machine, ROLE_GATEWAY) != NULL) {
            return true;
        }
    }
    FOR_EACH_OF (listed, list->machines, list->count) {
        if (!has_its_disks(view_machine_named(round->view, listed->name))) {
            round_wait(round, "waiting for %s to join the new cluster. If this lasts, see its log", listed->name);
            return false;
        }
    }
    if (!voter_plan_is_fulfilled(round->view) || round->view->is_planning) {
        round_wait(round, "waiting for the new cluster's voters and placement groups. If this lasts, check that all machines are running");
        return false;
    }
    return true;
}

/* A small cluster cannot read without this machine's disks. Disks that take long to open do not hold up S3. */
static bool awaits_disks(const struct round *round)
{
    const struct view_process *storage = own_storage(round);
    const bool has_joined =
        round->facts->roles[CHILD_STORAGE].is_ready && storage != NULL && storage->is_running && has_its_disks(own_machine(round));
    return !has_joined && !round->state->has_served && round->facts->now_ns < round->state->busy_until_ns;
}

static void former_gateways_retire(struct round *round)
{
    const struct view_process *own = view_process_with_id(round->view, round->facts->gateway_id);
    const struct view_machine *machine = own_machine(round);
    if (own == NULL || machine == NULL || strcmp(own->name, machine->name) != 0) {
        return;
    }
    FOR_EACH_OF (process, machine->processes, machine->process_count) {
        if (process->role == ROLE_GATEWAY && process != own && !process->is_running) {
            round_add(round, (struct action){ ACTION_REMOVE_PROCESS, .process = process });
        }
    }
}

static void gateway_tend(struct round *round)
{
    const struct role_facts *gateway = &round->facts->roles[CHILD_GATEWAY];
    if (view_id_is_removed(round->view, round->facts->gateway_id)) {
        round_add(round, (struct action){ ACTION_STOP_ROLE, .role = CHILD_GATEWAY });
        round_add(round, (struct action){ .kind = ACTION_RENEW_GATEWAY_ID });
        return;
    }
    if (round->state->record.is_forming && !cluster_is_complete(round)) {
        return;
    }
    round->state->record.is_forming = false;
    if (gateway->is_due && !awaits_disks(round)) {
        round_add(round, (struct action){ ACTION_START_ROLE, .role = CHILD_GATEWAY });
    }
    former_gateways_retire(round);
    round->state->has_served |= gateway->is_ready;
}

/* ---- the round ---- */

static void service_tend(struct round *round)
{
    const struct machine_facts *facts = round->facts;
    peers_note(round);
    if (facts->storage_is_outdated || facts->storage_is_stuck) {
        round_add(round, (struct action){ facts->storage_is_stuck ? ACTION_KILL_ROLE : ACTION_STOP_ROLE, .role = CHILD_STORAGE });
    }
    own_voter_tend(round);
    if (has_left(round)) {
        round_add(round,
                  (struct action){ ACTION_STOP_ROLE, .role = facts->roles[CHILD_GATEWAY].is_running ? CHILD_GATEWAY : CHILD_STORAGE });
        return;
    }
    disk_plan_add(round);
    if (facts->roles[CHILD_STORAGE].is_due) {
        round_add(round, (struct action){ ACTION_START_ROLE, .role = CHILD_STORAGE });
    }
    if (round->state->has_served) {
        scheme_choice_follow(round);
    }
    gateway_tend(round);
}

bool round_needs_others(const struct machine_facts *facts, const struct round_state *state)
{
    return facts->view == NULL || list_needs_check(facts, state);
}

bool round_may_ask(const struct round_state *state, const struct peer_reply *member)
{
    return member->is_usable && member->hello.reaches_leader && member->hello.epoch <= state->record.epoch;
}

void round_plan_make(const struct machine_facts *facts, struct round_state *state, struct round_plan *ret)
{
    ASSERT(machine_record_exists(&state->record) && state->record.founding == FOUNDING_NONE);
    ASSERT(facts->view == NULL || facts->view->epoch == state->record.epoch);
    *ret = (struct round_plan){ .outcome = ROUND_CONTINUES };
    struct round round = { facts, state, ret, facts->view };
    if (round.view != NULL && view_id_is_removed(round.view, facts->storage_id)) {
        ret->outcome = state->was_listed ? ROUND_HAS_LEFT : ROUND_WAS_REMOVED;
    }
    disk_places_note(facts, &state->record);
    own_voter_locate(&round);
    if (facts->members != NULL) {
        epoch_follow(&round, facts->members);
    }
    if (ret->outcome != ROUND_CONTINUES) {
        return;
    }
    own_voter_run(&round);
    voter_spread_plan(&round);
    if (round.view == NULL || state->busy_until_ns == 0) {
        state->busy_until_ns = facts->now_ns + BUSY_FOR_NS;
    }
    if (facts->view == NULL) {
        absence_explain(&round, facts->others);
    }
    if (round.view != NULL) {
        state->was_listed |= own_storage(&round) != NULL;
        ret->is_in_service = facts->roles[CHILD_STORAGE].is_running || (name_is_free(&round) && list_fits(&round));
        if (ret->is_in_service) {
            service_tend(&round);
        }
    }
    leader_duties_add(&round);
    ret->is_starting = !state->has_served && facts->now_ns < state->busy_until_ns;
}

void round_note_result(const struct machine_facts *facts, struct round_state *state, const struct action *action, bool has_succeeded)
{
    if (action->kind == ACTION_INVITE_VOTER && !has_succeeded) {
        node_times_set(&state->refusals, action->process->id, facts->now_ns);
    }
    if (action->kind == ACTION_SET_SCHEME && has_succeeded) {
        scheme_choice_note_set(facts->options, action->scheme, &state->record);
    }
}
