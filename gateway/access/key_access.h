/*
 * key_access - may this principal do this with a key of the KMS? The one place that says so (docs/reference/encrypt.md, "Who may").
 *
 * Any Deny refuses; root may do everything else; nobody who has not signed may do anything. Others need, within their limits:
 *   of the key's account    a key policy that names them, or one that names the account and an Allow of their own
 *   of another account      an Allow of the key policy and one of their own
 * A key of root's account is the operator's, and so are the users that he makes, each of whom is an account: there it is enough to be
 * named, and who is allowed by a policy that the operator has written counts as of root's account. Pure.
 */
#ifndef GATEWAY_ACCESS_KEY_ACCESS_H
#define GATEWAY_ACCESS_KEY_ACCESS_H

#include "gateway/access/policy/policy.h"

struct key_guard {
    struct slice account;        /* the key's */
    const struct policy *policy; /* NULL: it cannot be read, and allows nothing */
    bool is_default;             /* its account's key for S3: anybody of the account may whom no Deny forbids it */
    bool is_lent;                /* the same for anybody at all, because the bucket has allowed the request */
};

/* NULL: he may. Else why not, and what would help (static). */
const char *key_access_refusal(const struct policy_request *request, const struct key_guard *guard);
/* For work that another right allows: does a policy of the principal or the key deny it? */
bool key_access_is_denied(const struct policy_request *request, const struct key_guard *guard);
/* Whether a refusal must not reveal the key: it is another tenant's, and is not shared with this principal. */
bool key_access_is_hidden(const struct principal *principal, const struct key_guard *guard);

/* As policy_parse(). is_new: a condition key of kms: that no request here has is refused, for a Deny would not act. */
MUST_CHECK enum errc key_policy_parse(struct slice text, struct slice pins, bool is_new, struct policy **ret, struct error *e);

#endif
