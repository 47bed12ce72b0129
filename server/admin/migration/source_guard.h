/*
 * source_guard - keeps other accounts from using the remote of a migration or a class, whose keys can write to everybody's data.
 *
 * An unsigned result is the HTTP status. Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_MIGRATION_SOURCE_GUARD_H
#define SERVER_ADMIN_MIGRATION_SOURCE_GUARD_H

#include "server/admin/migration/bucket_plan.h"

bool source_guard_is_restricted(const struct server *server, const struct target *remote);
/* CONFLICT: restricting the remote would stop another account's replication. `cause` is for the message, such as "a migration". */
MUST_CHECK enum errc source_guard_tenants_check(struct server *server, const struct target *remote, const char *cause, struct error *e);
/* Sets plan->restricts_remote, or plan->refusal if that restriction would stop another account's replication. */
unsigned source_guard_plan(struct bucket_plan *plan, struct error *e);
/* Adds notes to the plan's problems if other accounts can reach the source through another remote, or may have written to the bucket. */
unsigned source_guard_warn(struct bucket_plan *plan, struct error *e);
/* Before a remote is replaced: 409 if that would open the source of a migration, or a tier, to other accounts. */
unsigned source_guard_accounts_check(struct server *server, const struct target *remote, struct error *e);

#endif
