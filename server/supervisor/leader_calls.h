/*
 * leader_calls - how a supervisor asks the cluster's leader: through the admin port of its own voter, or through a machine that has one.
 *
 * Each supervisor signs only for its own voter, so calls succeed while the machines have different root keys.
 */
#ifndef SERVER_SUPERVISOR_LEADER_CALLS_H
#define SERVER_SUPERVISOR_LEADER_CALLS_H

#include "server/supervisor/supervisor.h"

/* Takes the request, whose "op" is view, token, promote, set-state, replace-disk or set-scheme. Gives the answer, or NULL. */
json_t *leader_call(struct supervisor *supervisor, json_t *request, struct error *e);
/* The same for a change that the next round repeats if necessary. Logs `what` or the failure, and returns whether it succeeded. */
bool leader_change(struct supervisor *supervisor, json_t *request, const char *what, const char *machine);
/* Sets supervisor->view, or NULL. If it has to ask the other members who reaches a leader, their replies are in `members`. */
void leader_view_refresh(struct supervisor *supervisor, struct peer_survey *members);

/* Gives the view that this machine's voter reaches, or NULL. Any thread, like the next. */
struct cluster_view *leader_view_ask_own(struct supervisor *supervisor, struct error *e);
/* Passes a request to this machine's voter. */
json_t *leader_call_serve(struct supervisor *supervisor, const json_t *request, struct error *e);

#endif
