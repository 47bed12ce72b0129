#include "server/supervisor/decisions/round_state.h"

#include <stdarg.h>
#include <stdio.h>

void round_add(struct round *round, struct action action)
{
    if (round->plan->action_count < ROUND_ACTIONS_MAX) {
        round->plan->actions[round->plan->action_count++] = action;
    }
}

void round_wait(struct round *round, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(round->plan->waiting, sizeof(round->plan->waiting), format, arguments);
    va_end(arguments);
}

void round_epoch_learn(struct round *round, uint64_t epoch)
{
    if (epoch <= round->state->record.epoch) {
        return;
    }
    round->state->record.epoch = epoch;
    round->view = NULL;
    /* The gateway must not finish requests with the former voters. */
    round_add(round, (struct action){ ACTION_KILL_ROLE, .role = CHILD_GATEWAY });
    round_add(round, (struct action){ ACTION_STOP_ROLE, .role = CHILD_STORAGE });
    if (round->state->voter.stage == VOTER_JOINING) {
        round_add(round, (struct action){ ACTION_KILL_ROLE, .role = CHILD_VOTER }); /* it would go on asking for the former leader */
    }
}

const struct node_time *node_times_find(const struct node_times *times, struct node_id id)
{
    FOR_EACH_OF (time, times->of, times->count) {
        if (node_id_equal(time->id, id)) {
            return time;
        }
    }
    return NULL;
}

void node_times_set(struct node_times *times, struct node_id id, uint64_t at_ns)
{
    const struct node_time *known = node_times_find(times, id);
    if (known != NULL) {
        times->of[known - times->of].at_ns = at_ns;
    } else if (times->count < MACHINES_MAX) {
        times->of[times->count++] = (struct node_time){ id, at_ns };
    }
}
