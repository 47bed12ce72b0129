/* role_setup - gives a role process its addresses, identity and token, and starts it. Thread: main. */
#ifndef SERVER_SUPERVISOR_ROLE_SETUP_H
#define SERVER_SUPERVISOR_ROLE_SETUP_H

#include "features/service/default_scheme.h"
#include "server/supervisor/decisions/entry_plan.h"
#include "server/supervisor/supervisor.h"

/* Sets the ids of the storage node and the gateway in the facts. Their keys follow from the cluster secret and the machine's id. */
MUST_CHECK enum errc role_ids_derive(struct supervisor *supervisor, struct error *e);
/* Only a voter that has joined starts without a view. A failure is logged. */
void role_launch(struct supervisor *supervisor, enum child_role role);
/* Runs `cairn cluster init` for the voter that has been placed, and waits. A scheme of zeros converts the single server in the directories.
 */
MUST_CHECK enum errc role_run_init(struct supervisor *supervisor, const struct entry_plan *plan, struct error *e);
/* Starts the storage node without a leader. It then only lets its disks be read. */
struct recovery_file;
MUST_CHECK enum errc role_launch_for_restore(struct supervisor *supervisor, const struct recovery_file *secrets, struct error *e);

#endif
