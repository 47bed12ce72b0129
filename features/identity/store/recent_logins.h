/*
 * recent_logins - the keys and sessions that each shard of threads has just looked up, so that their next requests need no common lock.
 *
 * It repeats answers, and does not know when they change: its owner clears it before that. Thread: any.
 */
#ifndef FEATURES_IDENTITY_STORE_RECENT_LOGINS_H
#define FEATURES_IDENTITY_STORE_RECENT_LOGINS_H

#include "gateway/access/identity_login.h"

struct recent_logins;

struct recent_logins *recent_logins_create(void);
void recent_logins_destroy(struct recent_logins *logins);
void recent_logins_clear(struct recent_logins *logins);
/* Keeps a reference to the principal. The entry ends when the key expires or its use has to be noted again. */
void recent_logins_add(struct recent_logins *logins, struct identity_term key, const struct identity_login *login);
/* True: the caller has a reference to the principal, which owns the secret. */
bool recent_logins_find(struct recent_logins *logins, struct identity_term key, uint64_t wall_ms, struct principal **ret_principal,
                        struct slice *ret_secret);

#endif
