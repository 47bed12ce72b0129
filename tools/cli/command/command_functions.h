/* command_functions - declares the function of each COMMAND in commands.def. Each returns the exit status. */
#ifndef TOOLS_CLI_COMMAND_COMMAND_FUNCTIONS_H
#define TOOLS_CLI_COMMAND_COMMAND_FUNCTIONS_H

#include "tools/cli/command/command_call.h"

#define TOPIC(...)
#define PROGRAM(...)
#define COMMAND(words, pattern, function, ...) int function(const struct command_call *call);
#include "tools/cli/command/commands.def"

#endif
