/* policy_reach - warns when a new user's policy names buckets of another account, which that policy alone cannot open. */
#ifndef TOOLS_CLI_SECURITY_POLICY_REACH_H
#define TOOLS_CLI_SECURITY_POLICY_REACH_H

#include "tools/cli/command/command_call.h"

/* Prints to standard error. It stays silent if the caller may not read the user, the policy or the list of buckets. */
void policy_reach_warn(const struct command_call *call, const char *user, const char *policy);

#endif
