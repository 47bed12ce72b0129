/* plan_actions - carries out what a round has decided. It decides nothing itself. Thread: main. */
#ifndef SERVER_SUPERVISOR_PLAN_ACTIONS_H
#define SERVER_SUPERVISOR_PLAN_ACTIONS_H

#include "server/supervisor/supervisor.h"

/* Saves the record, and runs the actions. Failures are logged. Returns whether a change of the cluster is under way. */
bool plan_actions_run(struct supervisor *supervisor, const struct round_plan *plan);

#endif
