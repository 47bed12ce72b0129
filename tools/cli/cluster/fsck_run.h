/* fsck_run - the check of `cairn fsck`, for commands that end with it. */
#ifndef TOOLS_CLI_CLUSTER_FSCK_RUN_H
#define TOOLS_CLI_CLUSTER_FSCK_RUN_H

#include "tools/cli/admin_run.h"

/* Prints the report, and returns the exit status. Findings of `expected_kind`, which may be NULL, do not count as a failure. */
int fsck_run(const struct command_call *call, const char *expected_kind);

#endif
