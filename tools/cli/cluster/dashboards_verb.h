/* dashboards_verb - `cairn support dashboards`: writes the files of monitoring_files.h into a folder. It asks no server. */
#ifndef TOOLS_CLI_CLUSTER_DASHBOARDS_VERB_H
#define TOOLS_CLI_CLUSTER_DASHBOARDS_VERB_H

#include "tools/cli/admin_options.h"

int dashboards_verb_run(const struct admin_options *options); /* the exit status */

#endif
