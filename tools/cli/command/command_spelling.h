/* command_spelling - synonyms of commands, suggestions for typing errors, and the accepted spellings of buckets and durations. */
#ifndef TOOLS_CLI_COMMAND_COMMAND_SPELLING_H
#define TOOLS_CLI_COMMAND_COMMAND_SPELLING_H

#include "common/base/error.h"
#include "tools/cli/command/command_table.h"

/* The subcommand with this name, or else the only one for which the word is a synonym. NULL if there is none. */
const struct command *command_child_find(const struct command *parent, const char *word);

/* Both set the error, with a suggestion if a known name is close, and return ERRC_INVALID. */
enum errc command_unknown(const struct command *parent, const char *word, struct error *e);
enum errc command_option_unknown(const struct command *command, struct slice name, struct error *e);

/* Replaces the allocated *value by the spelling that its placeholder shows (see commands.def). Other values are left as they are. */
MUST_CHECK enum errc command_value_normalize(struct slice placeholder, char **value, struct error *e);
const char *command_without_scheme(const char *text); /* skips "s3://" */

#endif
