/*
 * admin_journal - the verbs of journals, of their feed, of the targets of events and of remotes (docs/reference/admin-api.md), and what
 * they share.
 *
 * Functions that return `unsigned` return the HTTP status. Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_JOURNAL_H
#define SERVER_ADMIN_BUCKETS_ADMIN_JOURNAL_H

#include "features/journal/reader_walk.h"
#include "features/service/job_call.h"
#include "server/admin/admin_routes.h"

/* admin_journal.c */
unsigned journal_setting_put(struct server *server, const char *name, struct slice value, struct error *e); /* 409: not at this level */
unsigned journal_bucket_find(struct server *server, const char *name, uint64_t *ret_id, struct error *e);   /* 404 */

/* admin_target.c */
/* For root's account, from level 11 on. Only remote_guard.c calls it. */
unsigned admin_remote_reserve(struct server *server, struct slice name, struct error *e);
json_t *admin_targets_failing(struct server *server); /* as admin_targets() shows them. Gives */

#endif
