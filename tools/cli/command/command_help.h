/* command_help - prints --help and usage lines from the command table. */
#ifndef TOOLS_CLI_COMMAND_COMMAND_HELP_H
#define TOOLS_CLI_COMMAND_COMMAND_HELP_H

#include "tools/cli/command/command_table.h"

#include <stdio.h>

/* `cairn --help`. Unless `describes_all` is set, only the featured commands get a line of their own. */
void command_overview_print(FILE *out, bool describes_all);
struct slice command_summary(const char *help); /* its first sentence, without the full stop */
void command_help_print(const struct command *command);
void command_subcommands_print(const struct command *command);
void command_synopsis_print(FILE *out, const char *label, const struct command *command);
/* What follows the message about a wrong command line, on standard error. */
void command_usage_print(const struct command *command);

#endif
