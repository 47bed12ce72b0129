/*
 * leader_duties - what the supervisor of the leading voter does for the whole cluster: it keeps the voters complete, and finishes the
 * replacement and removal of machines. Each round starts from the view, so a new leader simply continues. Thread: main.
 */
#ifndef SERVER_SUPERVISOR_LEADER_DUTIES_H
#define SERVER_SUPERVISOR_LEADER_DUTIES_H

#include "server/supervisor/supervisor.h"

/* Zeroed at first. */
struct leader_duties {
    json_t *away_since; /* by the id of a voter; NULL while another machine leads */
};

/* Does nothing unless this machine leads. Returns whether a change is under way. */
bool leader_duties_run(struct supervisor *supervisor, struct leader_duties *duties);

#endif
