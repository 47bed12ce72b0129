/*
 * admin_site - the verbs of `cairn site` (docs/reference/admin-api.md). They change roles; the work is site_watch.h's.
 *
 * Functions that return `unsigned` return the HTTP status. Thread: server->admin_jobs.
 */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_SITE_H
#define SERVER_ADMIN_BUCKETS_ADMIN_SITE_H

#include "replication/site/site_state.h"
#include "service/admin_query.h"

unsigned admin_site(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_site_add(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_site_promote(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_site_remove(const struct admin_query *query, json_t **ret_json, struct error *e);

json_t *admin_site_json(struct server *server);                   /* as admin_site() answers; null without another site. Gives */
unsigned admin_site_writes_check(struct server *server, struct error *e); /* 409 at a stand-by */
const char *site_role_word(const struct site_state *state, const struct site_report *report); /* any thread */

#endif
