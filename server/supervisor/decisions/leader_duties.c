#include "server/supervisor/decisions/leader_duties.h"

#include "server/supervisor/decisions/own_voter.h"
#include "server/supervisor/decisions/voter_plan.h"

static void overdue_find(struct round *round, struct node_times *overdue)
{
    const uint64_t now_ns = round->facts->now_ns;
    const struct node_times before = round->state->offline_voters;
    round->state->offline_voters.count = 0;
    FOR_EACH_OF (machine, round->view->machines, round->view->machine_count) {
        FOR_EACH_OF (process, machine->processes, machine->process_count) {
            if (process->role != ROLE_METADATA || process->is_running) {
                continue;
            }
            const struct node_time *known = node_times_find(&before, process->id);
            const uint64_t since_ns = known != NULL ? known->at_ns : now_ns;
            node_times_set(&round->state->offline_voters, process->id, since_ns);
            if (now_ns - since_ns >= round->facts->options->repair_wait_s * NS_PER_SECOND) {
                node_times_set(overdue, process->id, since_ns);
            }
        }
    }
}

static void voters_complete(struct round *round)
{
    static const enum action_kind actions[] = {
        [VOTER_STEP_INVITE] = ACTION_INVITE_VOTER, [VOTER_STEP_PROMOTE] = ACTION_PROMOTE_VOTER, [VOTER_STEP_REMOVE] = ACTION_REMOVE_PROCESS
    };
    struct node_times overdue = { .count = 0 };
    overdue_find(round, &overdue);
    const struct voter_plan plan = voter_plan_make(round->view, &overdue, &round->state->refusals);
    if (plan.step != VOTER_STEP_INVITE) {
        round->state->refusals.count = 0;
    }
    if (plan.step != VOTER_STEP_NONE) {
        round_add(round, (struct action){ actions[plan.step], .process = plan.subject });
    }
}

/* The storage node goes last, because the intent is stored with it. */
static const struct view_process *next_to_remove(const struct view_machine *machine, const struct view_process *storage)
{
    const struct view_process *successor = view_machine_process(machine, ROLE_STORAGE_NODE);
    if (successor != storage && successor->intent != INTENT_REPLACE) {
        return storage; /* the successor retires the other roles */
    }
    const struct view_process *voter = view_machine_process(machine, ROLE_METADATA);
    if (storage->intent == INTENT_REPLACE || (voter != NULL && voter->votes)) {
        return NULL;
    }
    FOR_EACH_OF (process, machine->processes, machine->process_count) {
        if (process->role != ROLE_STORAGE_NODE) {
            return process;
        }
    }
    return storage;
}

static void intent_follow(struct round *round, const struct view_machine *machine, const struct view_process *storage)
{
    if (storage->is_running) {
        if (storage->intent == INTENT_REPLACE) {
            round_add(round, (struct action){ ACTION_KEEP_STORAGE, .process = storage }); /* it was not lost after all */
        }
        return;
    }
    const struct view_process *process = view_storage_is_empty(round->view, storage) ? next_to_remove(machine, storage) : NULL;
    if (process != NULL) {
        round_add(round, (struct action){ ACTION_REMOVE_PROCESS, .process = process });
    }
}

/* A machine can start its gateway once more while its storage node is being removed. A gateway holds nothing, and could join again. */
static bool is_leftover_gateway(const struct view_machine *machine, const struct view_process *process)
{
    return process->role == ROLE_GATEWAY && !process->is_running && view_machine_process(machine, ROLE_STORAGE_NODE) == NULL;
}

void leader_duties_add(struct round *round)
{
    const struct view_process *own = own_voter_listed(round);
    round->plan->leads = own != NULL && own->leads && round->facts->roles[CHILD_VOTER].is_ready;
    if (!round->plan->leads) {
        round->state->offline_voters.count = 0;
        round->state->refusals.count = 0;
        return;
    }
    FOR_EACH_OF (machine, round->view->machines, round->view->machine_count) {
        FOR_EACH_OF (process, machine->processes, machine->process_count) {
            if (process->intent != INTENT_STAY) {
                intent_follow(round, machine, process);
            } else if (is_leftover_gateway(machine, process)) {
                round_add(round, (struct action){ ACTION_REMOVE_PROCESS, .process = process });
            }
        }
    }
    voters_complete(round);
}
