/* journal_verb - `cairn journal`, `cairn changes`, `cairn target`, as admin.h has the others; and their lines of `cairn status`. */
#ifndef TOOLS_JOURNAL_VERB_H
#define TOOLS_JOURNAL_VERB_H

#include "tools/admin_options.h"

#include <jansson.h>

int admin_journal_run(int argc, char **argv);
int admin_changes_run(int argc, char **argv); /* changes_verb.c */
int admin_audit_run(int argc, char **argv);   /* audit_verb.c */
int admin_target_run(int argc, char **argv);  /* target_verb.c */

/* The URL at this place of the arguments, and each SETTING=VALUE behind it. Gives. */
MUST_CHECK enum errc target_settings_read(const struct admin_options *options, unsigned url_index, json_t **ret_settings, struct error *e);

void format_journal_status(const json_t *status);

#endif
