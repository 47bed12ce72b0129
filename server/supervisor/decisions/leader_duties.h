/*
 * leader_duties - what the supervisor of the leading voter does for the whole cluster: it keeps the voters complete, and finishes the
 * replacement and removal of machines. Each round starts from the view, so a new leader simply continues. Pure.
 */
#ifndef SERVER_SUPERVISOR_DECISIONS_LEADER_DUTIES_H
#define SERVER_SUPERVISOR_DECISIONS_LEADER_DUTIES_H

#include "server/supervisor/decisions/round_state.h"

/* Adds nothing unless this machine leads. */
void leader_duties_add(struct round *round);

#endif
