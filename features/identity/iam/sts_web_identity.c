/*
 * AssumeRoleWithWebIdentity: as AWS has it, with a role that trusts the issuer; as MinIO has it, without one.
 */
#include "features/identity/federation/issuer_keys.h"
#include "features/identity/federation/provider_mapping.h"
#include "features/identity/iam/sts_groups.h"
#include "features/identity/iam/sts_vouched.h"
#include "features/identity/store/users_view.h"
#include "features/service/service_context.h"
#include "gateway/access/text_list.h"
#include "gateway/s3/documents/s3_xml_write.h"

#define TAGS_CLAIM "https://aws.amazon.com/tags"
#define SOURCE_CLAIM "https://aws.amazon.com/source_identity"
#define OF_ACCOUNT "arn:aws:iam::"
#define TAG_KEY_BYTES_MAX 128
#define TAG_VALUE_BYTES_MAX 256
#define CLAIM_NAME_BYTES_MAX 128
#define CLAIM_VALUES_MAX 1024
#define TEXT(slice) (int)(slice).len, (const char *)(slice).data

struct web {
    struct vouched *vouched;
    struct jwt jwt;
    const char *audience;
    struct slice provider_arn;
};

static struct slice slice_of_json(const json_t *text)
{
    return slice_of(json_string_value(text), json_string_length(text));
}

/* A claim is a value, or a list of them. */
static size_t value_count(const json_t *claim)
{
    return json_is_array(claim) ? json_array_size(claim) : claim != NULL ? 1 : 0;
}

static const json_t *value_at(const json_t *claim, size_t index)
{
    return json_is_array(claim) ? json_array_get(claim, index) : claim;
}

static const json_t *claim_by_setting(const struct web *web, const char *setting)
{
    const char *name = provider_text(&web->vouched->provider, setting);
    return name != NULL ? jwt_claim(&web->jwt, slice_str(name)) : NULL;
}

/* ---- condition keys ---- */

/* An issuer that is called like a service would write that service's keys. */
static bool is_service(struct slice issuer)
{
    static const char *const services[] = { "aws", "s3", "sts", "iam", "jwt", "ldap", "cairn" };
    bool is = false;
    for (size_t i = 0; i < sizeof(services) / sizeof(services[0]); i++) {
        is = is || s3_names_equal(issuer, slice_str(services[i]));
    }
    return is;
}

/* As ISSUER:NAME and jwt:NAME, to a list of pairs. */
static void claim_add(const struct web *web, struct slice name, const json_t *claim, struct enc *pairs)
{
    struct arena *arena = &web->vouched->call->arena;
    const struct slice issuer = web->vouched->provider.record->subject;
    const char *keys[] = { arena_format(arena, "jwt:%.*s", TEXT(name)), arena_format(arena, "%.*s:%.*s", TEXT(issuer), TEXT(name)) };
    for (size_t k = 0; k < (is_service(issuer) ? 1u : 2u); k++) {
        for (size_t i = 0; i < value_count(claim); i++) {
            const json_t *value = value_at(claim, i);
            const char *text = json_is_boolean(value)   ? (json_is_true(value) ? "true" : "false")
                               : json_is_integer(value) ? arena_format(arena, "%lld", json_integer_value(value))
                                                        : json_string_value(value);
            if (text != NULL) {
                text_pair_add(pairs, slice_str(keys[k]), slice_str(text));
            }
        }
    }
}

/* Keys count in any case of letters: a claim SUB is not to add to sub. */
static bool is_basic(struct slice name)
{
    return s3_names_equal(name, slice_str("sub")) || s3_names_equal(name, slice_str("aud"));
}

static void basics_add(const struct web *web, struct enc *pairs)
{
    json_t *audience = json_string(web->audience);
    text_pair_add(pairs, slice_str("aws:FederatedProvider"), web->provider_arn);
    claim_add(web, slice_str("sub"), json_object_get(web->jwt.claims, "sub"), pairs);
    claim_add(web, slice_str("aud"), audience, pairs);
    json_decref(audience);
}

/* What the session keeps. Only groups are left out if it is too much for a token (sts_groups.h): a Deny may go by any claim. */
static void kept_add(const struct web *web, struct enc *pairs)
{
    basics_add(web, pairs);
    for (struct slice rest = slice_str(provider_text(&web->vouched->provider, "claims")), name; provider_list_next(&rest, ',', &name);) {
        if (!is_basic(name)) {
            claim_add(web, name, jwt_claim(&web->jwt, name), pairs);
        }
    }
}

static bool is_kept(const struct web *web, struct slice wanted)
{
    bool is = is_basic(wanted);
    for (struct slice rest = slice_str(provider_text(&web->vouched->provider, "claims")), name; provider_list_next(&rest, ',', &name);) {
        is = is || s3_names_equal(name, wanted);
    }
    return is;
}

/* A trust policy sees those, and each other claim. */
static void context_add(const struct web *web)
{
    struct enc *context = &web->vouched->call->context;
    const char *name;
    json_t *claim;
    enc_raw(context, web->vouched->claims.data, web->vouched->claims.len);
    json_object_foreach(web->jwt.claims, name, claim) {
        if (strlen(name) <= CLAIM_NAME_BYTES_MAX && !is_kept(web, slice_str(name))) {
            claim_add(web, slice_str(name), claim, context);
        }
    }
}

/* ---- claims that the issuer has left out ---- */

/* Distributed claims (OpenID Connect Core 5.6.2) are not fetched. Entra ID sends one, or `hasgroups`, in place of over 200 groups. */
static bool is_withheld(const struct web *web, const char *name)
{
    const json_t *names = json_object_get(web->jwt.claims, "_claim_names"), *has_groups = json_object_get(web->jwt.claims, "hasgroups");
    if (name == NULL) {
        return false;
    }
    if (json_object_get(names, name) != NULL || json_object_getn(names, name, strcspn(name, ".")) != NULL) {
        return true;
    }
    return strcmp(name, "groups") == 0 && has_groups != NULL && !json_is_false(has_groups);
}

static bool withheld_fail(const struct web *web, const char *name)
{
    const char *text =
        arena_format(&web->vouched->call->arena,
                     "The issuer has left the claim '%.128s' out of the token, as it does for too many groups, and a Deny may "
                     "depend on it: have it send only the groups that are assigned to this application",
                     name);
    return vouched_fail(web->vouched, 403, "IDPRejectedClaim", text);
}

static bool withheld_mark(const struct web *web, const char *name)
{
    struct vouched *vouched = web->vouched;
    struct arena *arena = &vouched->call->arena;
    const struct slice issuer = vouched->provider.record->subject, mark = slice_str(SESSION_PARTIAL_KEYS);
    if (!is_withheld(web, name)) {
        return true;
    }
    if (users_view_level(vouched->set) < IDENTITY_FORMS_LEVEL) {
        return withheld_fail(web, name);
    }
    text_pair_add(&vouched->claims, mark, slice_str(arena_format(arena, "jwt:%s", name)));
    if (!is_service(issuer)) {
        text_pair_add(&vouched->claims, mark, slice_str(arena_format(arena, "%.*s:%s", TEXT(issuer), name)));
    }
    return true;
}

/* So that no condition takes them for empty. */
static bool withheld_mark_all(const struct web *web)
{
    const char *name;
    json_t *source;
    json_object_foreach(json_object_get(web->jwt.claims, "_claim_names"), name, source)
    {
        if (!is_kept(web, slice_str(name)) && !withheld_mark(web, name)) {
            return false;
        }
    }
    for (struct slice rest = slice_str(provider_text(&web->vouched->provider, "claims")), kept; provider_list_next(&rest, ',', &kept);) {
        if (!withheld_mark(web, arena_format(&web->vouched->call->arena, "%.*s", TEXT(kept)))) {
            return false;
        }
    }
    return is_kept(web, slice_str("groups")) || withheld_mark(web, "groups");
}

static bool on_mapping(void *data, const struct identity *mapping)
{
    bool *may_be_of_group = data;
    *may_be_of_group = true;
    if (mapping->damage == ERRC_OK) {
        (void)mapping_who(mapping, may_be_of_group);
    }
    return !*may_be_of_group;
}

/* Without these claims it is not known which policies apply. */
static bool policy_claims_check(const struct web *web)
{
    const struct provider *provider = &web->vouched->provider;
    const char *of_policies = provider_text(provider, "policy-claim"), *of_groups = provider_text(provider, "groups-claim");
    bool groups_have_policies = false;
    if (is_withheld(web, of_policies)) {
        return withheld_fail(web, of_policies);
    }
    if (is_withheld(web, of_groups)) {
        mapping_walk(web->vouched->set, provider->record, on_mapping, &groups_have_policies);
    }
    return !groups_have_policies || withheld_fail(web, of_groups);
}

/* ---- with a role ---- */

static bool tag_is_among(struct slice pairs, struct slice wanted)
{
    struct slice key, value;
    return query_tag_find(pairs, wanted, &key, &value);
}

static bool tags_read(const struct web *web)
{
    struct query_call *call = web->vouched->call;
    const json_t *claim = json_object_get(web->jwt.claims, TAGS_CLAIM), *passed = json_object_get(claim, "transitive_tag_keys");
    json_t *all = json_object_get(claim, "principal_tags"), *values;
    struct enc tags = ENC_INIT, transitive = ENC_INIT;
    const char *name;
    bool ok = claim == NULL || (json_is_object(all) && json_object_size(all) <= IDENTITY_TAGS_MAX);
    json_object_foreach(all, name, values) {
        const struct slice key = slice_str(name), value = slice_of_json(value_at(values, 0));
        ok = ok && value_count(values) == 1 && json_is_string(value_at(values, 0)) && key.len > 0 && key.len <= TAG_KEY_BYTES_MAX &&
             value.len <= TAG_VALUE_BYTES_MAX && !s3_name_starts(key, "aws:") && !tag_is_among(enc_slice(&tags), key);
        text_pair_add(&tags, key, value);
        query_context_add(call, "aws:RequestTag/", key, value);
        query_context_add(call, "aws:TagKeys", SLICE_EMPTY, key);
    }
    for (size_t i = 0; ok && i < value_count(passed); i++) {
        const struct slice key = slice_of_json(value_at(passed, i));
        ok = tag_is_among(enc_slice(&tags), key);
        enc_bytes(&transitive, key);
        query_context_add(call, "sts:TransitiveTagKeys", SLICE_EMPTY, key);
    }
    web->vouched->session.tags = query_keep(call, &tags);
    web->vouched->session.transitive = query_keep(call, &transitive);
    return ok || query_fail(call, 403, "IDPRejectedClaim",
                            "The claim " TAGS_CLAIM
                            " must have principal_tags with up to %d keys of one string each, which must include all transitive_tag_keys",
                            IDENTITY_TAGS_MAX);
}

static bool source_identity_read(const struct web *web)
{
    const json_t *claim = json_object_get(web->jwt.claims, SOURCE_CLAIM);
    web->vouched->session.source_identity = slice_of_json(claim);
    return claim == NULL || identity_name_valid(IDENTITY_USER, slice_of_json(claim)) ||
           query_fail(web->vouched->call, 403, "IDPRejectedClaim",
                      "The claim " SOURCE_CLAIM " must be a name of letters, digits and " STS_NAME_OTHERS);
}

static bool role_take(const struct web *web)
{
    struct vouched *vouched = web->vouched;
    context_add(web);
    return tags_read(web) && source_identity_read(web) &&
           sts_role_assume(vouched->call, vouched->set, "sts:AssumeRoleWithWebIdentity", web->provider_arn, &vouched->session);
}

/* ---- without ---- */

static bool himself_take(const struct web *web)
{
    struct vouched *vouched = web->vouched;
    const json_t *policies = claim_by_setting(web, "policy-claim"), *groups = claim_by_setting(web, "groups-claim");
    const struct slice name = slice_of_json(claim_by_setting(web, "name-claim"));
    if (!policy_claims_check(web)) {
        return false;
    }
    bool is_name = name.len > 0 && name.len <= JWT_SUBJECT_BYTES_MAX;
    for (size_t i = 0; i < name.len; i++) {
        is_name = is_name && name.data[i] >= ' ';
    }
    if (!is_name || value_count(policies) + value_count(groups) > CLAIM_VALUES_MAX) {
        return is_name ? query_fail(vouched->call, 403, "IDPRejectedClaim", "The token names more than %d policies and groups",
                                    CLAIM_VALUES_MAX)
                       : query_fail(vouched->call, 403, "IDPRejectedClaim", "The token has no name in the claim set by name-claim");
    }
    for (size_t i = 0; i < value_count(policies); i++) {
        const struct slice names = slice_of_json(value_at(policies, i));
        if (vouched->call->process->answers_as_minio) {
            vouched_grant_known_policies(vouched, names);
            continue;
        }
        if (names.len > 0 && memchr(names.data, '/', names.len) != NULL) { /* built-in rights over IAM and the cluster are ours to give */
            return query_fail(vouched->call, 403, "IDPRejectedClaim",
                              "A claim cannot name a policy that contains a slash: use 'cairn idp attach'");
        }
        if (!vouched_grant_policies(vouched, names, "The token's claim")) {
            return false;
        }
    }
    (void)vouched_grant_mapping(vouched, false, slice_str(web->jwt.subject));
    for (size_t i = 0; i < value_count(groups); i++) {
        (void)vouched_grant_mapping(vouched, true, slice_of_json(value_at(groups, i)));
    }
    return vouched_as_himself(vouched, name, 0);
}

/* ---- the token ---- */

static bool no_provider_fail(struct web *web)
{
    const char *text = arena_format(
        &web->vouched->call->arena,
        "No OpenIDConnect provider found in your account for %.255s that can be reached and accepts this token's signature and audience",
        web->jwt.issuer);
    return vouched_fail(web->vouched, 400, "InvalidIdentityToken", text);
}

/* The provider is that of the token's issuer in the account of RoleArn, which may be the provider's own ARN; without one in root's. */
static bool provider_find(struct web *web, const char *arn, bool *ret_has_role)
{
    struct vouched *vouched = web->vouched;
    const bool is_aws = strncmp(arn, OF_ACCOUNT, strlen(OF_ACCOUNT)) == 0 && strlen(arn) > strlen(OF_ACCOUNT) + ACCOUNT_NUMBER_BYTES;
    const struct slice account = slice_of(is_aws ? arn + strlen(OF_ACCOUNT) : ACCOUNT_ROOT, ACCOUNT_NUMBER_BYTES);
    const char *issuer = web->jwt.issuer;
    if (strstr(issuer, "://") == NULL) { /* Google's tokens come with and without the scheme */
        issuer = arena_format(&vouched->call->arena, "https://%s", issuer);
    }
    const struct slice subject = provider_subject_of(issuer);
    const struct identity *record = identity_set_get(vouched->set, identity_term_subject(account, IDENTITY_PROVIDER, subject));
    struct enc text = ENC_INIT;
    if (subject.len == 0 || !vouched_provider_take(vouched, record, PROVIDER_OIDC) ||
        strncmp(vouched->provider.url, issuer, strlen("https")) != 0) {
        return no_provider_fail(web);
    }
    identity_arn(record, &text);
    web->provider_arn = query_keep(vouched->call, &text);
    *ret_has_role = *arn != '\0' && strncmp(arn, "arn:minio:", 10) != 0 && strncmp(arn, "arn:xxx:", 8) != 0 &&
                    !slice_equal_str(web->provider_arn, arn);
    return true;
}

static bool token_fail(struct web *web, enum errc code, const struct error *story)
{
    return code == ERRC_LIMIT || code == ERRC_UNAVAILABLE
               ? vouched_fail_away(web->vouched, code, story)
               : vouched_fail(web->vouched, 400, code == ERRC_TIMEOUT ? "ExpiredTokenException" : "InvalidIdentityToken", story->text);
}

static bool token_exchange(struct web *web, const char *token)
{
    struct vouched *vouched = web->vouched;
    struct query_call *call = vouched->call;
    const char *arn = query_text(call, "RoleArn");
    struct error e = ERROR_INIT;
    bool has_role = false;
    if (jwt_parse(slice_of(token, strcspn(token, "\r\n")), &web->jwt, &e) != ERRC_OK) { /* SDKs send a file as it is */
        return token_fail(web, ERRC_INVALID, &e);
    }
    if (!provider_find(web, arn != NULL ? arn : "", &has_role)) {
        return false;
    }
    vouched->provider.tenant_proxy = vouched->call->process->tenant_issuer_proxy;
    enum errc rc = issuer_keys_verify(&vouched->provider, &web->jwt, &e);
    const json_t *client_ids = json_object_get(vouched->provider.json, "client_ids");
    web->jwt.azp_is_audience = call->process->answers_as_minio && vouched->provider.is_roots; /* a tenant's trust is not widened */
    rc = rc == ERRC_OK ? jwt_claims_check(&web->jwt, client_ids, call->now_ms, &web->audience, &e) : rc;
    if (rc != ERRC_OK && rc != ERRC_TIMEOUT && !vouched->provider.is_roots) {
        return no_provider_fail(web); /* anyone can send such a token to learn which issuers a tenant trusts */
    }
    if (rc != ERRC_OK) {
        return token_fail(web, rc, &e);
    }
    kept_add(web, &vouched->claims);
    if (!withheld_mark_all(web) || !(has_role ? role_take(web) : himself_take(web))) {
        return false;
    }
    if (provider_setting_is(&vouched->provider, "session-groups", "mapped")) {
        const struct slice claims =
            sts_groups_reduce(call, vouched->set, vouched->provider.record, enc_slice(&vouched->claims), STS_GROUPS_MAPPED);
        enc_reset(&vouched->claims);
        enc_raw(&vouched->claims, claims.data, claims.len);
    }
    return vouched_issue(vouched, slice_str(web->jwt.subject));
}

bool vouched_by_token(struct vouched *vouched, const char *token)
{
    struct web web = { .vouched = vouched };
    const bool ok = token_exchange(&web, token);
    jwt_done(&web.jwt);
    return ok;
}

static bool web_run(struct vouched *vouched)
{
    struct web web = { .vouched = vouched };
    const char *token;
    const bool ok = query_text_check(vouched->call, "WebIdentityToken", 4, JWT_BYTES_MAX, NULL, &token) && token_exchange(&web, token);
    if (ok) {
        s3_xml_element_str(&vouched->call->out, "SubjectFromWebIdentityToken", web.jwt.subject);
        s3_xml_element(&vouched->call->out, "Provider", web.provider_arn);
        s3_xml_element_str(&vouched->call->out, "Audience", web.audience);
    }
    jwt_done(&web.jwt);
    return ok;
}

static bool web_with(struct query_call *call, struct identity_set *set)
{
    return vouched_run(call, set, web_run);
}

bool sts_web_identity(struct query_call *call)
{
    return query_with_identities(call, web_with);
}

/* ---- for `cairn login` ---- */

static bool logins_run(struct vouched *vouched)
{
    struct enc *out = &vouched->call->out;
    for (struct slice names = vouched_providers(vouched, PROVIDER_OIDC), name; text_list_next(&names, &name);) {
        if (vouched_provider_take(vouched, identity_set_find(vouched->set, IDENTITY_PROVIDER, name), PROVIDER_OIDC) &&
            provider_text(&vouched->provider, "login-client") != NULL) {
            s3_xml_open(out, "Provider");
            s3_xml_element(out, "Name", name);
            s3_xml_element_str(out, "Issuer", vouched->provider.url);
            s3_xml_element_str(out, "ClientId", provider_text(&vouched->provider, "login-client"));
            s3_xml_element_str(out, "Scopes", provider_text(&vouched->provider, "login-scopes"));
            s3_xml_close(out, "Provider");
        }
    }
    return true;
}

static bool logins_with(struct query_call *call, struct identity_set *set)
{
    return vouched_run(call, set, logins_run);
}

bool sts_login_providers(struct query_call *call)
{
    return query_with_identities(call, logins_with);
}
