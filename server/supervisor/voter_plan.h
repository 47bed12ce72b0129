/*
 * voter_plan - the next change that brings the voters to the number that the machines call for. Pure.
 *
 * A replacement is promoted before the voter that it replaces is removed. The leader itself refuses a change that would cost its majority.
 */
#ifndef SERVER_SUPERVISOR_VOTER_PLAN_H
#define SERVER_SUPERVISOR_VOTER_PLAN_H

#include "server/cluster/machine_json.h"

enum voter_step { VOTER_STEP_NONE, VOTER_STEP_INVITE, VOTER_STEP_PROMOTE, VOTER_STEP_REMOVE };

struct voter_plan {
    enum voter_step step;
    const json_t *subject; /* in the view: the machine to invite, or else the process */
};

/* `overdue` has a member for the id of each voter that was away for too long, and `unwilling` for each machine that has declined. */
struct voter_plan voter_plan_make(const json_t *view, const json_t *overdue, const json_t *unwilling);

#endif
