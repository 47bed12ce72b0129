#include "gateway/access/key_access.h"

#include "gateway/access/policy/policy_document.h"
#include "gateway/s3/s3_request.h"

struct own_say {
    bool denies, allows;
    bool operator_allows; /* by a policy that no tenant can write or attach */
    bool is_beyond;       /* a boundary, or the policy of his access key or session, does not allow it */
};

static struct own_say own_ask(const struct policy_request *request)
{
    const struct principal *principal = request->principal;
    struct policy_request limited = *request;
    struct own_say say = { .denies = false };
    for (size_t i = 0; i < principal->policy_count; i++) {
        const struct policy *policy = principal->policies[i];
        const enum policy_effect effect = policy_evaluate(policy, request).effect;
        say.denies |= effect == POLICY_DENY;
        say.allows |= effect == POLICY_ALLOW;
        say.operator_allows |= effect == POLICY_ALLOW && !policy->star_is_iam && policy_canned(policy->name) == NULL;
    }
    limited.is_limit = true;
    for (const struct principal_limit *limit = principal->limits; limit < principal->limits + PRINCIPAL_LIMITS; limit++) {
        bool allows = !limit->applies;
        for (size_t i = 0; i < limit->count && limit->applies; i++) {
            const enum policy_effect effect = policy_evaluate(limit->policies[i], &limited).effect;
            say.denies |= effect == POLICY_DENY;
            allows |= effect == POLICY_ALLOW;
        }
        say.is_beyond |= !allows;
    }
    return say;
}

static enum policy_effect key_says(const struct key_guard *guard, struct policy_request request, enum policy_naming naming)
{
    request.naming = naming;
    return guard->policy != NULL ? policy_evaluate(guard->policy, &request).effect : POLICY_NONE;
}

static bool allows_as_of_root(const struct key_guard *guard, struct policy_request request)
{
    const struct principal *him = request.principal;
    const struct principal member = { .kind = him->kind, .account.number = guard->account, .name = him->name, .full_name = him->full_name,
                                      .user_id = him->user_id, .arn = him->arn, .role_arn = him->role_arn, .keys = him->keys,
                                      .key_count = him->key_count, .session = him->session };
    request.principal = &member;
    return key_says(guard, request, POLICY_NAMES_ANYHOW) == POLICY_ALLOW;
}

static const char *refusal_find(const struct policy_request *request, const struct key_guard *guard)
{
    const struct principal *principal = request->principal;
    if (principal->kind == PRINCIPAL_ANONYMOUS && !guard->is_lent) {
        return "the request is not signed";
    }
    const bool is_own = slice_equal(principal->account.number, guard->account), is_roots = slice_equal_str(guard->account, ACCOUNT_ROOT);
    const struct own_say own = own_ask(request);
    const enum policy_effect of_key = key_says(guard, *request, POLICY_NAMES_ANYHOW);
    if (own.denies || of_key == POLICY_DENY) {
        return own.denies ? "a policy of the user denies it" : "the key's policy denies it";
    }
    if (principal->kind == PRINCIPAL_ROOT || (guard->is_lent && (guard->policy != NULL || guard->is_default))) {
        return NULL;
    }
    if (guard->is_default) {
        return is_own ? NULL : "it is the default key of another account, which cannot be shared";
    }
    if (own.is_beyond) {
        return "the user's permissions boundary, or the policy of the access key or session, does not allow it";
    }
    if ((of_key == POLICY_ALLOW && own.allows) || ((is_own || is_roots) && key_says(guard, *request, POLICY_NAMES_HIM) == POLICY_ALLOW) ||
        (is_roots && own.operator_allows && allows_as_of_root(guard, *request))) {
        return NULL;
    }
    return own.allows ? "the key's policy does not allow it for this user or account"
                      : "attach a policy that allows this action to the user, or name the user in the key's policy";
}

const char *key_access_refusal(const struct policy_request *request, const struct key_guard *guard)
{
    struct policy_budget own_budget = { 0 };
    struct policy_request budgeted = *request;
    if (budgeted.budget == NULL) {
        budgeted.budget = &own_budget;
    }
    const char *refusal = refusal_find(&budgeted, guard);
    return policy_budget_is_spent(budgeted.budget) ? POLICY_BUDGET_REFUSAL : refusal;
}

bool key_access_is_denied(const struct policy_request *request, const struct key_guard *guard)
{
    return own_ask(request).denies || key_says(guard, *request, POLICY_NAMES_ANYHOW) == POLICY_DENY;
}

bool key_access_is_hidden(const struct principal *principal, const struct key_guard *guard)
{
    if (principal->kind == PRINCIPAL_ROOT || slice_equal(principal->account.number, guard->account)) {
        return false;
    }
    if (slice_equal_str(guard->account, ACCOUNT_ROOT)) {
        return false; /* the operator's keys are there for all tenants, who need to learn which right they lack */
    }
    return guard->is_default || guard->policy == NULL || !policy_addresses(guard->policy, principal);
}

static bool condition_key_acts(struct slice key)
{
    /* Those of grants are asked of no request that there is here, which is as it should be. */
    static const char *const known[] = { "kms:ViaService", "kms:CallerAccount", "kms:EncryptionContextKeys", "kms:RequestAlias",
                                         "kms:KeySpec", "kms:KeyUsage", "kms:KeyOrigin", "kms:EncryptionAlgorithm", "kms:MultiRegion" };
    bool acts = !s3_name_starts(key, "kms:") || s3_name_starts(key, "kms:EncryptionContext:") || s3_name_starts(key, "kms:Grant");
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        acts = acts || s3_name_equal(key, known[i]);
    }
    return acts;
}

enum errc key_policy_parse(struct slice text, struct slice pins, bool is_new, struct policy **ret, struct error *e)
{
    struct policy *policy = NULL;
    enum errc rc = policy_parse(text, &(struct policy_scope){ .kind = POLICY_KEY, .star_is_iam = true, .pins = pins }, &policy, e);
    for (size_t i = 0; rc == ERRC_OK && is_new && i < policy->statement_count; i++) {
        for (size_t k = 0; rc == ERRC_OK && k < policy->statements[i].condition_count; k++) {
            const struct slice key = policy->statements[i].conditions[k].key;
            if (!condition_key_acts(key)) {
                rc = error_set(e, ERRC_INVALID, "Unsupported condition key %.*s", (int)key.len, (const char *)key.data);
            }
        }
    }
    if (rc != ERRC_OK) {
        policy_destroy(policy);
        return rc;
    }
    *ret = policy;
    return ERRC_OK;
}
