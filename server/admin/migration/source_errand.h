/*
 * source_errand - lets an admin command put one question to a remote, while the admin thread serves other commands.
 *
 * The first call starts a thread, suspends the command and returns 202, which the command returns too. When the remote has answered, the
 * command runs again from its beginning, and the same call returns the result. Thread: that of the command.
 */
#ifndef SERVER_ADMIN_MIGRATION_SOURCE_ERRAND_H
#define SERVER_ADMIN_MIGRATION_SOURCE_ERRAND_H

#include "common/messages/metadata_targets.h"
#include "features/migration/buckets/source_survey.h"
#include "features/service/admin_query.h"

#define SOURCE_ERRAND_PENDING 202

/* Returns the HTTP status. With 200, the caller owns *ret_json. */
unsigned source_errand_ask(const struct admin_query *query, const char *remote, const char *bucket, source_question *question,
                           json_t **ret_json, struct error *e);
/* First refuses a remote that is this store. The question may be NULL. */
unsigned source_errand_ask_before_writing(const struct admin_query *query, struct slice remote, struct slice bucket, struct slice prefix,
                                          source_question *question, json_t **ret_json, struct error *e);
/* If the remote has a box, those settings are used instead of the stored ones. */
unsigned source_errand_try(const struct admin_query *query, const struct target *remote, source_question *question, json_t **ret_json,
                           struct error *e);

#endif
