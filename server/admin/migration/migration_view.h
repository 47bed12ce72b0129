/*
 * migration_view - one bucket's migration as it stands: its record, its jobs and its state.
 *
 * Functions that return `unsigned` return the HTTP status. Thread: an admin command's, which also keeps their changes in order.
 */
#ifndef SERVER_ADMIN_MIGRATION_MIGRATION_VIEW_H
#define SERVER_ADMIN_MIGRATION_MIGRATION_VIEW_H

#include "features/migration/buckets/migration_notes.h"
#include "server/admin/buckets/admin_job.h"

struct migration_view {
    struct server *server;
    struct meta_call call;        /* the next three borrow from it */
    struct meta_bucket bucket;    /* id 0: there is no such bucket */
    struct meta_migration record; /* phase 0: it has no migration */
    struct migration_notes notes;
    struct admin_job_view *copy, *verify; /* NULL: none, or no longer kept */
    enum migration_state state;
};

/* Declares a view that ends with its scope. */
#define MIGRATION_VIEW(name) __attribute__((cleanup(migration_view_end))) struct migration_view name = { .server = NULL }

/* Also succeeds if there is no such bucket or migration. */
unsigned migration_view_read(struct server *server, struct slice bucket, struct migration_view *view, struct error *e);
void migration_view_end(struct migration_view *view);
/* Reads the migration again, as the admin API shows it. */
unsigned migration_view_answer(struct server *server, struct slice bucket, json_t **ret_json, struct error *e);
/* Each step also stores view->notes. */
unsigned migration_view_step(const struct migration_view *view, enum meta_migration_step step, struct error *e);
/* Enables the lifecycle rules that came from the source, or disables them if the notes say that the migration is abandoned. */
MUST_CHECK enum errc migration_view_rules_settle(const struct migration_view *view, struct error *e);
/* Whether the next comparison must read the contents, so that it cannot hide what an earlier one has found. */
bool migration_view_doubts_contents(const struct migration_view *view);

/* Adds "migrations" to the answer of `cairn status`. */
MUST_CHECK enum errc migrations_status_add(struct server *server, json_t *status, struct error *e);
/* Before a remote gets another address: comparisons with the old one no longer count. */
unsigned migrations_verifications_forget(struct server *server, struct slice remote, struct error *e);
/* At a standby site: 409 if a migration had not finished before its cursor. */
unsigned migrations_promotion_check(struct server *server, uint64_t cursor_ms, struct error *e);
/* Records those migrations as abandoned, once the site is promoted. */
unsigned migrations_promotion_end(struct server *server, uint64_t cursor_ms, struct error *e);

#endif
