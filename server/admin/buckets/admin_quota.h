/* admin_quota - admin verbs of quotas. Thread: server->admin_jobs. */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_QUOTA_H
#define SERVER_ADMIN_BUCKETS_ADMIN_QUOTA_H

#include "gateway/access/identity_record.h"
#include "service/admin_query.h"

unsigned admin_quotas(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_quota_of_bucket(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_quota_of_account(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_quota_of_user(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_quota_set(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_quota_remove(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_quota_assign(const struct admin_query *query, json_t **ret_json, struct error *e);

/* He has been deleted: his quota goes, and his account's with the account; whoever gets his name does not get his buckets. */
MUST_CHECK enum errc admin_quota_user_end(struct server *server, const struct identity *user, struct error *e);

#endif
