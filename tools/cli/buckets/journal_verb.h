/* journal_verb - the verbs of the journal and of its readers, as admin.h has the others; and their lines of `cairn status`. */
#ifndef TOOLS_CLI_BUCKETS_JOURNAL_VERB_H
#define TOOLS_CLI_BUCKETS_JOURNAL_VERB_H

#include "tools/cli/admin_options.h"

#include <jansson.h>

int admin_journal_run(int argc, char **argv);
int admin_changes_run(int argc, char **argv); /* changes_verb.c */
int admin_audit_run(int argc, char **argv);   /* audit_verb.c */
int admin_target_run(int argc, char **argv);  /* target_verb.c */
int admin_remote_run(int argc, char **argv);  /* replication_verb.c, like the next */
int admin_replication_run(int argc, char **argv);

/* The URL at this place of the arguments, and each SETTING=VALUE behind it. Gives. */
MUST_CHECK enum errc target_settings_read(const struct admin_options *options, unsigned url_index, json_t **ret_settings, struct error *e);
/* `list`: "targets" or "remotes". Has a gateway try the one that the second argument names, and waits for that. */
int target_test_run(const struct admin_options *options, const char *list, void (*format)(const json_t *row));
/* Prints what the path says of the bucket that the second argument names, or without one of all. */
int journal_list_print(const struct admin_options *options, const char *path, void (*format)(const json_t *json));

void format_journal_status(const json_t *status);
void format_replication_status(const json_t *status);

#endif
