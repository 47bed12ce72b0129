/* salvage_verb - `cairn metadata salvage`, see admin.h for what is returned. */
#ifndef TOOLS_CLI_CLUSTER_SALVAGE_VERB_H
#define TOOLS_CLI_CLUSTER_SALVAGE_VERB_H

#include "tools/cli/admin_options.h"

int salvage_run(const struct admin_options *options);

#endif
