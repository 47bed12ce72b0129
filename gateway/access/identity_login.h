/*
 * identity_login - who an access key, a token or an account is: principals, made of the records of a set.
 *
 * A principal keeps what it is made of, whatever becomes of the set. The set keeps it in turn until a record changes: who wants it for
 * longer takes a reference. Where identity_set_misses() has grown, "none" only means that more has to be read.
 * Thread: the set's. Pure.
 */
#ifndef GATEWAY_ACCESS_IDENTITY_LOGIN_H
#define GATEWAY_ACCESS_IDENTITY_LOGIN_H

#include "gateway/access/identity_set.h"

enum login_outcome {
    LOGIN_OK,
    LOGIN_UNKNOWN,   /* no such key; or it, its user or one of his policies is out of use */
    LOGIN_BAD_TOKEN,
    LOGIN_EXPIRED,
    LOGIN_VOID,      /* revoked; or the session's user, key, role or provider is gone or out of use */
};

struct identity_login {
    struct principal *principal; /* no reference */
    struct slice secret_key;     /* of the principal */
    uint64_t *note_ms;           /* the caller's, kept with the principal and 0 at first: when a use is to be noted again */
    uint64_t expires_ms;         /* of the key; 0: never */
};

/* The time does not depend on how much of a key is right. */
enum login_outcome identity_login_key(struct identity_set *set, struct slice access_key, uint64_t wall_ms, struct identity_login *ret);
enum login_outcome identity_login_session(struct identity_set *set, struct slice access_key, struct slice token, uint64_t wall_ms,
                                          struct identity_login *ret);
/* A hash of both, which names the session. */
struct identity_term identity_login_session_term(struct slice access_key, struct slice token);

/* Of a user or role that is not damaged, as he is with a key that has no policy. Never NULL for a set with a source. */
struct principal *identity_principal(struct identity_set *set, const struct identity *holder);
/* Can some of his policies or groups not be read? What they forbid is not known: he is let in nowhere. */
bool identity_is_refused(struct identity_set *set, const struct identity *holder);

/* The user whose account it is, or root; with ACCOUNT_BY_PRINCIPAL a canonical id, an account's number, or the ARN of a user, a role or a
 * session. NULL: nobody. */
struct principal *identity_account(struct identity_set *set, enum account_question question, struct slice text);
/* Whether the account is suspended or deleted, so that only root can use its buckets. */
bool identity_account_is_gone(struct identity_set *set, struct slice canonical_id);
/* As identity_account() by ARN, as a policy_principal_find whose data is the set. */
const struct principal *identity_holder_of(void *set, struct slice arn);

#endif
