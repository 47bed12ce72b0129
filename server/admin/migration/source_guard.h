/*
 * source_guard - keeps other accounts from using the remote of a migration, whose keys can usually write to the whole source.
 *
 * Both functions return the HTTP status. Thread: server->admin_jobs.
 */
#ifndef SERVER_ADMIN_MIGRATION_SOURCE_GUARD_H
#define SERVER_ADMIN_MIGRATION_SOURCE_GUARD_H

#include "server/admin/migration/bucket_plan.h"

/* Sets plan->restricts_remote, or plan->refusal if that restriction would stop another account's replication. */
unsigned source_guard_plan(struct bucket_plan *plan, struct error *e);
/* Before a remote is replaced: 409 if that would open the source of a migration to other accounts. */
unsigned source_guard_accounts_check(struct server *server, const struct target *remote, struct error *e);

#endif
