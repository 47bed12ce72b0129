/* migrate_plan - `cairn migrate plan`, and the questions about a source that other commands share. */
#ifndef TOOLS_CLI_BUCKETS_MIGRATE_PLAN_H
#define TOOLS_CLI_BUCKETS_MIGRATE_PLAN_H

#include "tools/cli/command/command_call.h"

#include <jansson.h>

/* Appends the buckets that the command names, each once. */
MUST_CHECK enum errc migrate_named_buckets(const struct command_call *call, json_t *names, struct error *e);
/* The same, or all buckets of the source if it names none. */
MUST_CHECK enum errc migrate_source_buckets(const struct command_call *call, json_t *names, struct error *e);
/* Appends all buckets of the source. */
MUST_CHECK enum errc migrate_listed_buckets(const struct command_call *call, json_t *names, struct error *e);
/* Succeeds if the source lists this bucket now. */
MUST_CHECK enum errc migrate_source_probe(const struct command_call *call, const char *bucket, struct error *e);

#endif
