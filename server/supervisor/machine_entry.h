/* machine_entry - a machine that is not a member yet joins the cluster, or founds it. README.md has the steps. Thread: main. */
#ifndef SERVER_SUPERVISOR_MACHINE_ENTRY_H
#define SERVER_SUPERVISOR_MACHINE_ENTRY_H

#include "server/supervisor/supervisor.h"

/* Tells other machines what is in the directories. Call it before they can connect. */
void machine_entry_announce(struct supervisor *supervisor);
/* Returns when the machine has a record and the credentials. WOULD_BLOCK: disks with data have been mounted, so start again. */
MUST_CHECK enum errc machine_entry_run(struct supervisor *supervisor, struct error *e);

#endif
