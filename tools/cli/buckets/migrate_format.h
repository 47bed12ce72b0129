/* migrate_format - plans and migrations as text for a person. The values must be escaped already (tools/cli/terminal.h). */
#ifndef TOOLS_CLI_BUCKETS_MIGRATE_FORMAT_H
#define TOOLS_CLI_BUCKETS_MIGRATE_FORMAT_H

#include <jansson.h>
#include <stdbool.h>

void migrate_format_plan(const json_t *plan);
void migrate_format_list(const json_t *answer);
/* Replaces the last line of standard error with the progress of all these migrations. */
void migrate_format_progress(const json_t *migrations);

bool migrate_state_is(const json_t *migration, const char *state);
bool migrate_is_working(const json_t *migration);

#endif
