/* machine_rounds - a member's main loop: it gathers the facts, has the round planned, and reports (README.md). */
#ifndef SERVER_SUPERVISOR_MACHINE_ROUNDS_H
#define SERVER_SUPERVISOR_MACHINE_ROUNDS_H

#include "server/supervisor/supervisor.h"

/* Returns OK when the machine has been removed from the cluster, and INVALID if that happened before this start. */
MUST_CHECK enum errc machine_rounds_run(struct supervisor *supervisor, struct error *e);

#endif
