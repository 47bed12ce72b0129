/*
 * bucket_reach - what somebody can read, list, write and delete in one bucket, and by which statement or grant.
 *
 * Each answer is access_decide()'s, for the whole bucket and for every pattern of keys that a policy names (policy_samples.h): once as if
 * every condition on the request were against him, once as if all were for him. Objects are taken to be the bucket owner's, without
 * grants of their own.
 * Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_SECURITY_BUCKET_REACH_H
#define SERVER_ADMIN_SECURITY_BUCKET_REACH_H

#include "gateway/access/identity_login.h"
#include "gateway/access/policy/policy.h"

#include <jansson.h>

struct server;
struct bucket_reach;

/* NOT_FOUND: there is no such bucket. Borrows the name and the set. */
MUST_CHECK enum errc bucket_reach_open(struct server *server, struct identity_set *set, struct slice bucket, struct bucket_reach **ret,
                                       struct error *e);
void bucket_reach_close(struct bucket_reach *reach); /* NULL is fine */

const struct policy *bucket_reach_policy(const struct bucket_reach *reach); /* NULL: the bucket has none */
bool bucket_reach_obeys_public_acls(const struct bucket_reach *reach);

/* Rows of server/admin/openapi/policies.yaml. First of all: what it gives to everybody is not said again of each. */
void bucket_reach_public(struct bucket_reach *reach, json_t *rows);
void bucket_reach_root(struct bucket_reach *reach, json_t *rows);
/* A user, with what his account can give itself if it is his; a role; a mapping. */
void bucket_reach_holder(struct bucket_reach *reach, const struct identity *holder, json_t *rows);

/* Somebody of an account that no policy names, without policies. */
struct principal bucket_reach_stranger(void);
bool bucket_reach_no_value(void *data, struct slice key, struct policy_values *ret); /* of a request that is not made */

#endif
