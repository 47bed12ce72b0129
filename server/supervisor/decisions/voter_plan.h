/*
 * voter_plan - the next change that brings the voters to the number that the machines call for. Pure.
 *
 * A replacement is promoted before the voter that it replaces is removed. The leader itself refuses a change that would cost its majority.
 */
#ifndef SERVER_SUPERVISOR_DECISIONS_VOTER_PLAN_H
#define SERVER_SUPERVISOR_DECISIONS_VOTER_PLAN_H

#include "server/supervisor/decisions/round_state.h"

enum voter_step { VOTER_STEP_NONE, VOTER_STEP_INVITE, VOTER_STEP_PROMOTE, VOTER_STEP_REMOVE };

struct voter_plan {
    enum voter_step step;
    const struct view_process *subject; /* the storage node of the machine to invite, or else the voter */
};

/* `overdue` has the voters that have been offline for too long, and `refusals` the storage nodes whose machines have declined. */
struct voter_plan voter_plan_make(const struct cluster_view *view, const struct node_times *overdue, const struct node_times *refusals);
/* There are as many voters as the machines call for, and no zone has too many. */
bool voter_plan_is_fulfilled(const struct cluster_view *view);

#endif
