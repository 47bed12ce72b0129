/* salvage_run - runs a salvage through the admin API, for `cairn metadata salvage` and `cairn recovery finish`. Blocks. */
#ifndef TOOLS_CLI_CLUSTER_SALVAGE_RUN_H
#define TOOLS_CLI_CLUSTER_SALVAGE_RUN_H

#include "tools/cli/command/command_call.h"

/* With the call's --partial and --discard. It prints the report. */
MUST_CHECK enum errc salvage_run(const struct command_call *call, bool is_existing_only, struct error *e);

#endif
