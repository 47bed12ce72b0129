/*
 * admin_journal - the verbs of journals, of their feed, of the targets of events and of remotes (docs/reference/admin-api.md), and what
 * they share.
 *
 * Functions that return `unsigned` return the HTTP status. Thread: server->admin_jobs.
 */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_JOURNAL_H
#define SERVER_ADMIN_BUCKETS_ADMIN_JOURNAL_H

#include "service/admin_query.h"
#include "service/job_call.h"

/* admin_journal.c */
unsigned admin_journal(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_journal_limits(const struct admin_query *query, json_t **ret_json, struct error *e);
/* These wait. The answer is call->op until the next one or job_call_end(); 503: there is none. */
unsigned journal_ask(struct server *server, struct job_call *call, const struct meta_query *query, struct error *e);
unsigned journal_propose(struct server *server, struct job_call *call, const struct meta_command *command, struct error *e);
unsigned journal_setting_put(struct server *server, const char *name, struct slice value, struct error *e); /* 409: not at this level */
unsigned journal_bucket_find(struct server *server, const char *name, uint64_t *ret_id, struct error *e);  /* 404 */
/* Every reader of every bucket, until `visit` returns another status than 200. None in a cluster that has no journals yet. */
unsigned journal_rows_visit(struct server *server, unsigned (*visit)(void *data, const struct meta_reader_row *row, struct error *e),
                            void *data,
                            struct error *e);

/* admin_changes.c */
unsigned admin_changes(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_changes_open(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_changes_ack(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_changes_remove(const struct admin_query *query, json_t **ret_json, struct error *e);

/* admin_target.c */
unsigned admin_targets(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_target_add(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_target_test(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_target_skip(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_target_remove(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_remotes(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_remote_add(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_remote_reserve(struct server *server, const char *name, struct error *e); /* for root's account, from level 11 on */
unsigned admin_remote_test(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_remote_remove(const struct admin_query *query, json_t **ret_json, struct error *e);
json_t *admin_targets_failing(struct server *server); /* as admin_targets() shows them. Gives */

#endif
