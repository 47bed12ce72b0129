/*
 * limit_verbs - what the verbs of quotas and of rates share: accounts by name, limits as JSON.
 *
 * Functions that return `unsigned` return the HTTP status. Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_BUCKETS_LIMIT_VERBS_H
#define SERVER_ADMIN_BUCKETS_LIMIT_VERBS_H

#include "features/service/service_context.h"
#include "gateway/access/identity_login.h"
#include "server/metrics/quota_state.h"

#include <jansson.h>

struct server;

/* By the user whose account it is, root, or its number. *ret_owner: borrowed from the set. 404, 400: with what to say instead. */
unsigned limit_account_find(struct server *server, struct identity_set *set, const char *name, const struct principal **ret_owner,
                            struct error *e);

/* A member of the body into *limit: absent leaves it, null makes it `none`. 400: no whole number from `least` on. */
unsigned limit_read(const json_t *body, const char *name, uint64_t least, uint64_t none, uint64_t *limit, struct error *e);
json_t *limit_json(uint64_t limit, uint64_t none); /* null for `none` */

#endif
