/* admin_rate - admin verbs of rates. Thread: an admin command's. */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_RATE_H
#define SERVER_ADMIN_BUCKETS_ADMIN_RATE_H

#include "gateway/access/identity_record.h"
#include "server/admin/admin_routes.h"

/* Adds `rates` to what is shown of him: his account's, and those of his keys. */
MUST_CHECK enum errc admin_rate_of_user(struct server *server, const struct identity *user, json_t *json, struct error *e);
/* He has been deleted: the rates of his keys go, and his account's with the account. */
MUST_CHECK enum errc admin_rate_user_end(struct server *server, const struct identity *user, struct error *e);
MUST_CHECK enum errc admin_rate_key_end(struct server *server, struct slice access_key, struct error *e);

#endif
