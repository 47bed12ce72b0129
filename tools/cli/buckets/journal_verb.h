/* journal_verb - what the commands of the journal and its readers share, and their lines of `cairn status`. */
#ifndef TOOLS_CLI_BUCKETS_JOURNAL_VERB_H
#define TOOLS_CLI_BUCKETS_JOURNAL_VERB_H

#include "tools/cli/command/command_call.h"

#include <jansson.h>

/* The URL at this place of the arguments, and each SETTING=VALUE behind it. Gives. */
MUST_CHECK enum errc target_settings_read(const struct command_call *call, unsigned url_index, json_t **ret_settings, struct error *e);
/* `list`: "targets" or "remotes". Has a gateway try the one that the first argument names, and waits for that. */
int target_test_run(const struct command_call *call, const char *list, void (*format)(const json_t *row));
/* Prints what the path says of the bucket that the first argument names, or without one of all. */
int journal_list_print(const struct command_call *call, const char *path, void (*format)(const json_t *json));

void format_journal_status(const json_t *status);
void format_replication_status(const json_t *status);

#endif
