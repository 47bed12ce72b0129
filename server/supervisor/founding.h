/* founding - creates a cluster on the machine that all have agreed on. README.md says what a crash at each step leaves. Thread: main. */
#ifndef SERVER_SUPERVISOR_FOUNDING_H
#define SERVER_SUPERVISOR_FOUNDING_H

#include "server/cluster/machine_scheme.h"
#include "server/supervisor/decisions/entry_plan.h"
#include "server/supervisor/supervisor.h"

MUST_CHECK enum errc founding_create(struct supervisor *supervisor, const json_t *layout, const struct entry_plan *plan, struct error *e);
/* From the single server in the directories. */
MUST_CHECK enum errc founding_convert(struct supervisor *supervisor, const json_t *layout, struct error *e);

#endif
