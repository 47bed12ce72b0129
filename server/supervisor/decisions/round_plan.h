/* round_plan - one round of a member: from the facts and its state to its next state and the actions (README.md). Pure. */
#ifndef SERVER_SUPERVISOR_DECISIONS_ROUND_PLAN_H
#define SERVER_SUPERVISOR_DECISIONS_ROUND_PLAN_H

#include "server/supervisor/decisions/round_state.h"

/* Whether the round needs facts->others. Without a view it also needs facts->members. */
bool round_needs_others(const struct machine_facts *facts, const struct round_state *state);
/* Whether this member may pass on a view. */
bool round_may_ask(const struct round_state *state, const struct peer_reply *member);

/* The plan borrows from the view. */
void round_plan_make(const struct machine_facts *facts, struct round_state *state, struct round_plan *ret);
/* Call this after each action. */
void round_note_result(const struct machine_facts *facts, struct round_state *state, const struct action *action, bool has_succeeded);

#endif
