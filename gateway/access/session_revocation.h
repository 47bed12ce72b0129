/*
 * session_revocation - "the sessions of X that were issued so far are void": the text of the one record of that kind.
 *
 * "So far" is a revision of the identities, not a time: clocks of gateways differ. A revocation is never forgotten,
 * because work that a session started outlives it (author.h). Pure.
 */
#ifndef GATEWAY_ACCESS_SESSION_REVOCATION_H
#define GATEWAY_ACCESS_SESSION_REVOCATION_H

#include "gateway/access/identity_record.h"
#include "gateway/access/session_token.h"

#define SESSION_REVOCATIONS_NAME "all"
#define SESSION_REVOCATIONS_BYTES_MAX (IDENTITY_RECORD_BYTES_MAX / 2)

enum revocation_of {
    REVOCATION_OF_ALL,
    REVOCATION_OF_USER,     /* his name, or root: his own sessions and his guests' */
    REVOCATION_OF_ROLE,
    REVOCATION_OF_PROVIDER,
    REVOCATION_OF_SUBJECT,  /* as a provider knows him, or the name of a session */
    REVOCATION_OF_KEY,      /* a temporary access key; or a permanent one, which asked for them */
    REVOCATION_OF_END
};

struct session_revocation {
    enum revocation_of of;
    struct slice name;
    uint64_t revision;      /* at which it is written: sessions of lower ones are void */
    uint64_t made_ms;
};

/* Takes the first off *rest. False: there is none. */
bool session_revocation_next(struct slice *rest, struct session_revocation *ret);
/* Appends `text` with one more, without those that it takes in. The result is too long if no line is old enough to make room. */
void session_revocation_add(struct slice text, const struct session_revocation *added, struct enc *out);
bool session_is_revoked(const struct session_token *session, struct slice text);

/*
 * Sign-outs from the console have a record of the same form for each account. Its entries are dropped once their sessions have ended, so
 * that users can neither fill the operator's list nor affect another account.
 */
#define SESSION_SIGN_OUT_OWNERS_LEVEL 12u /* entries name their owners, so that one user cannot end another's sessions */
#define SESSION_CONSOLE_SECONDS_MAX  43200u
#define SESSION_SIGN_OUTS_NAME_BYTES (sizeof("sign-outs-") + ACCOUNT_NUMBER_BYTES)
struct slice session_sign_outs_name(struct slice account, char ret_name[SESSION_SIGN_OUTS_NAME_BYTES]);
/* Below that level. Appends `text` with one more entry. If that is too long, the result signs out the whole account. */
void session_sign_out_add(struct slice text, const struct session_revocation *added, struct enc *out);
/*
 * Appends `text` with the sign-out of `session`. In a long list, that ends all console sessions of its owner, which takes one entry. If
 * thousands of owners fill the list even so, the oldest entries become one for everybody except root.
 */
void session_sign_out_add_owned(struct slice text, const struct session_token *session, uint64_t revision, uint64_t now_ms,
                                struct enc *out);
bool session_has_signed_out(const struct session_token *session, struct slice text);

#endif
