/*
 * federated_keys - the user record that holds the access keys of somebody from an identity provider.
 *
 * It keeps the groups and claims of that person's latest sign-in, and its keys act with them. The provider is not asked again, so the
 * keys expire. Thread: one that may wait.
 */
#ifndef SERVER_CONSOLE_FEDERATED_KEYS_H
#define SERVER_CONSOLE_FEDERATED_KEYS_H

#include "features/identity/iam/query_call.h"
#include "features/identity/store/users_change.h"

/* The name of the record, in the call's arena. */
const char *federated_keys_holder(struct query_call *call, const struct session_token *session);
/* The longest life of a key. 0: the provider's users may have none. */
uint32_t federated_keys_seconds_max(struct identity_set *set, const struct session_token *session);
/* Has a revocation of sessions ended the keys of this user? False for an ordinary user. */
bool federated_keys_are_revoked(struct identity_set *set, const struct identity *user);
/* Makes the caller's record, which may be new, the target of a change that adds a key. Returns an HTTP status. */
unsigned federated_keys_target(struct query_call *call, struct users_change *change);
/* After a sign-in: existing keys get its groups and claims. A failure is logged. */
void federated_keys_refresh(struct query_call *call, struct identity_set *set, const struct session_token *session);

#endif
