/*
 * quota_rows - quotas in the metadata: read, written, and as the admin API shows them.
 *
 * Voters below level 5 have none. Thread: an admin command's, and waits.
 */
#ifndef SERVER_ADMIN_BUCKETS_QUOTA_ROWS_H
#define SERVER_ADMIN_BUCKETS_QUOTA_ROWS_H

#include "common/messages/metadata_messages.h"
#include "gateway/access/identity_login.h"
#include "server/metrics/quota_state.h"

#include <jansson.h>

struct server;

json_t *quota_json(const struct meta_quota *quota, struct identity_set *set);

/* ---- metadata ---- */

/* Of the scope and name in *quota; one without limits where there is none. */
MUST_CHECK enum errc quota_rows_get(struct server *server, struct meta_quota *quota, struct error *e);
/* The same, appended to the array where there is one. */
MUST_CHECK enum errc quota_rows_add(struct server *server, uint8_t scope, struct slice name, struct identity_set *set, json_t *quotas,
                                    struct error *e);
/* One without limits is removed. NOT_FOUND: no such bucket. */
MUST_CHECK enum errc quota_rows_put(struct server *server, const struct meta_quota *quota, struct error *e);
/* Empty: the bucket counts for no user. One that is gone is passed over. */
MUST_CHECK enum errc quota_rows_assign(struct server *server, uint64_t bucket_id, struct slice user, struct error *e);

/* Shows the next page, and moves behind it. */
MUST_CHECK enum errc quota_rows_page(struct server *server, struct quota_cursor *cursor,
                                     void (*see)(void *data, const struct meta_quota *quota), void *data, struct error *e);

/* Adds `quotas`, all that count for the bucket, and `quota_user` to what is shown of it. */
MUST_CHECK enum errc quota_rows_of_bucket(struct server *server, uint64_t bucket_id, struct identity_set *set, json_t *json,
                                          struct error *e);
/* Adds `quotas`: his own, and his account's. */
MUST_CHECK enum errc quota_rows_of_user(struct server *server, const struct identity *user, struct identity_set *set, json_t *json,
                                        struct error *e);
/* Adds `quota_warnings`, the first 20 that are not QUOTA_OK, and `quota_warning_count`. */
MUST_CHECK enum errc quota_rows_warnings(struct server *server, json_t *json, struct error *e);

#endif
