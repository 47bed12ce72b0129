/*
 * command_completion - `cairn completion`. The scripts contain no list of commands. They pass the words of the line to the hidden
 * command `cairn __complete`, so an installed script stays correct after an upgrade. Without candidates, they complete file names.
 */
#ifndef TOOLS_CLI_COMMAND_COMMAND_COMPLETION_H
#define TOOLS_CLI_COMMAND_COMMAND_COMPLETION_H

#include "tools/cli/command/command_table.h"

/* Prints the candidates for the last word, and returns the command that the words before it name. */
const struct command *completion_candidates_print(int count, char **words);
/* Prints the line "CANDIDATE<tab>SUMMARY" if the candidate begins with `typed`. */
void completion_offer(const char *typed, struct slice candidate, const char *help);

#endif
