/* admin_identities - admin verbs of roles, accounts, sessions, limits and reports. Thread: an admin command's. */
#ifndef SERVER_ADMIN_SECURITY_ADMIN_IDENTITIES_H
#define SERVER_ADMIN_SECURITY_ADMIN_IDENTITIES_H

#include "features/identity/store/users_change.h"
#include "gateway/access/policy/policy.h"
#include "server/admin/admin_routes.h"

/* admin_policy.c. 200, or 400: it is no policy of that kind, or names somebody who is not there. */
unsigned identity_policy_check(struct users_change *change, enum policy_kind kind, struct slice text);
/* Checks the identity policy in that member of the body, and adapts it if the body asks for that. *ret_text may lie in change->list. */
unsigned identity_policy_take(struct users_change *change, const char *member, struct slice *ret_text);
/* Adds "as_written" if the stored policy was adapted. Returns `json`. */
json_t *identity_written_add(json_t *json, struct slice stored);
/* The policies that the body names as "policy" and "boundary", for a new user or role. */
unsigned identity_policies_give(struct users_change *change);
/* admin_account.c. By its owner's name, its number, or root. NULL: there is none. */
const struct principal *identity_account_named(struct identity_set *set, const char *name);
/* admin_key.c. Adds "last_used" of a key's or role's term. */
MUST_CHECK enum errc identity_use_add(struct server *server, struct identity_term term, json_t *json, struct error *e);
MUST_CHECK enum errc identity_keys_use_add(struct server *server, json_t *keys, struct error *e); /* to each */

#endif
