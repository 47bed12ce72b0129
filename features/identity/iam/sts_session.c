#include "features/identity/iam/sts_session.h"

#include "common/base/mem.h"
#include "features/identity/iam/sts_groups.h"
#include "features/identity/store/users_view.h"
#include "features/service/service_context.h"
#include "gateway/access/policy/minio_policy.h"
#include "gateway/access/session_revocation.h"
#include "gateway/access/text_list.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "gateway/s3/s3_time.h"

#include <jansson.h>
#include <stdlib.h>

#define POLICY_ARNS_MAX 10
#define POLICY_CHARACTERS_MAX 20480 /* as it is sent; AWS takes 2,048, which catalogs of tables run into. The token is the limit */

bool sts_duration_read(struct query_call *call, uint32_t usual, uint32_t most, struct session_token *session)
{
    uint32_t seconds = usual;
    if (!query_number(call, "DurationSeconds", SESSION_SECONDS_MIN, most, &seconds)) {
        return false;
    }
    session->issued_ms = call->now_ms;
    session->expires_ms = (call->now_ms / 1000 + seconds) * 1000; /* as the answer says it */
    return true;
}

/* Without its white space: it travels with every request. */
static bool policy_read(struct query_call *call, struct identity_set *set, const char *text, struct session_token *session)
{
    struct policy *policy = NULL;
    struct error e = ERROR_INIT;
    json_t *json = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    char *packed = json != NULL ? json_dumps(json, JSON_COMPACT | JSON_PRESERVE_ORDER) : NULL;
    session->policy = arena_copy(&call->arena, slice_str(packed != NULL ? packed : text));
    free(packed);
    json_decref(json);
    if (call->process->is_minio_exact) {
        struct enc adapted = ENC_INIT;
        if (minio_policy_adapt(session->policy, MINIO_POLICY_SENT, &adapted, NULL, &e) == ERRC_OK) {
            session->policy = arena_copy(&call->arena, enc_slice(&adapted));
        }
        enc_free(&adapted);
    }
    if (e.code != ERRC_OK || policy_parse(session->policy, &(struct policy_scope){ .kind = POLICY_IDENTITY }, &policy, &e) != ERRC_OK) {
        return query_fail(call, 400, "MalformedPolicyDocument", "%s", e.text);
    }
    const bool is_too_new = policy_needs_level_11(policy) && users_view_level(set) < IDENTITY_FORMS_LEVEL;
    policy_destroy(policy);
    return !is_too_new ||
           query_fail(call, 400, "MalformedPolicyDocument",
                      "The policy has an unknown action, which is accepted once every process of the cluster has been upgraded");
}

bool sts_limits_read(struct query_call *call, struct identity_set *set, struct session_token *session)
{
    struct enc names = ENC_INIT;
    const char *text;
    size_t count = 0;
    bool ok = query_text_check(call, "Policy", 0, POLICY_CHARACTERS_MAX, NULL, &text) &&
              (text == NULL || policy_read(call, set, text, session)) && query_member_count(call, "PolicyArns", POLICY_ARNS_MAX, &count);
    for (size_t i = 1; ok && i <= count; i++) {
        const char *arn = query_member(call, "PolicyArns", i, "arn");
        const struct identity *found = arn != NULL ? identity_set_by_arn(set, slice_str(arn)) : NULL;
        if (found != NULL && found->kind == IDENTITY_POLICY && (found->canned || slice_equal(found->account, session->account))) {
            enc_bytes(&names, found->name);
        } else {
            ok = query_fail(call, 400, "MalformedPolicyDocument", "PolicyArns.member.%zu.arn is not a policy of the session's account", i);
        }
    }
    session->policy_names = query_keep(call, &names);
    return ok;
}

/* ---- roles ---- */

static bool is_trusted(struct query_call *call, const struct identity *role, const char *action, struct slice provider)
{
    const struct slice arn = slice_str(query_text(call, "RoleArn"));
    struct policy_request request = query_request(call, action, arn);
    const struct policy *trust = role != NULL && role->kind == IDENTITY_ROLE ? identity_entry_of(role)->policy : NULL;
    request.provider = provider;
    return (trust != NULL && access_trusts(&request, trust, role->account)) ||
           query_deny(call, action, arn, NULL); /* nor is it told to exist */
}

static void role_context_add(struct query_call *call, const struct identity *role, const struct session_token *session)
{
    query_context_add(call, "sts:RoleSessionName", SLICE_EMPTY, session->name);
    if (session->source_identity.len > 0) {
        query_context_add(call, "sts:SourceIdentity", SLICE_EMPTY, session->source_identity);
    }
    if (role != NULL) {
        query_context_add(call, "aws:ResourceAccount", SLICE_EMPTY, role->account);
    }
    for (struct slice rest = role != NULL ? role->tags : SLICE_EMPTY, name, value; text_pair_next(&rest, &name, &value);) {
        query_context_add(call, "aws:ResourceTag/", name, value);
        query_context_add(call, "iam:ResourceTag/", name, value);
    }
}

bool sts_role_assume(struct query_call *call, struct identity_set *set, const char *action, struct slice provider,
                     struct session_token *session)
{
    const char *arn, *name;
    if (!query_arn(call, "RoleArn", &arn) || !query_text_check(call, "RoleSessionName", 2, USER_NAME_BYTES_MAX, STS_NAME_OTHERS, &name) ||
        !sts_duration_read(call, STS_SECONDS_USUAL, STS_ROLE_SECONDS_MAX, session)) {
        return false;
    }
    const struct identity *role = identity_set_by_arn(set, slice_str(arn));
    session->name = slice_str(name);
    role_context_add(call, role, session);
    if (!is_trusted(call, role, action, provider) || (session->tags.len > 0 && !is_trusted(call, role, "sts:TagSession", provider)) ||
        (session->source_identity.len > 0 && !is_trusted(call, role, "sts:SetSourceIdentity", provider))) {
        return false;
    }
    const bool is_chained = call->principal != NULL && call->principal->kind == PRINCIPAL_ROLE;
    const uint32_t most = is_chained || role->session_seconds_max == 0 ? STS_SECONDS_USUAL : role->session_seconds_max;
    if (session->expires_ms > session->issued_ms + most * UINT64_C(1000)) {
        return query_fail(call, 400, "ValidationError", "The requested DurationSeconds exceeds %s",
                          is_chained ? "the 1 hour session limit for roles assumed by role chaining."
                                     : "the MaxSessionDuration set for this role.");
    }
    session->kind = SESSION_ROLE;
    session->account = role->account;
    session->source = role->name;
    session->source_id = role->id;
    return sts_limits_read(call, set, session);
}

/* ---- keys ---- */

static void answer_write(struct query_call *call, struct identity_set *set, struct slice token, const struct principal *principal)
{
    (void)set;
    struct enc *out = &call->out;
    const struct session_token *session = principal->session;
    const bool is_role = session->kind == SESSION_ROLE;
    char expires[S3_TIME_ISO_BYTES];
    s3_time_iso_seconds(session->expires_ms, expires);
    s3_xml_open(out, "Credentials");
    s3_xml_element(out, "AccessKeyId", session->access_key);
    s3_xml_element(out, "SecretAccessKey", session->secret_key);
    s3_xml_element(out, "SessionToken", token);
    s3_xml_element_str(out, "Expiration", expires);
    s3_xml_close(out, "Credentials");
    if (strcmp(call->action->name, "GetSessionToken") == 0) {
        return;
    }
    s3_xml_open(out, session->kind == SESSION_FEDERATED ? "FederatedUser" : "AssumedRoleUser");
    s3_xml_element(out, session->kind == SESSION_FEDERATED ? "FederatedUserId" : "AssumedRoleId", principal->user_id);
    s3_xml_element(out, "Arn", principal->arn);
    s3_xml_close(out, session->kind == SESSION_FEDERATED ? "FederatedUser" : "AssumedRoleUser");
    s3_xml_element_u64(out, "PackedPolicySize", token.len * 100 / SESSION_TOKEN_BYTES_MAX);
    if (is_role && session->source_identity.len > 0) {
        s3_xml_element(out, "SourceIdentity", session->source_identity);
    }
}

static bool token_seal(struct query_call *call, struct identity_set *set, const struct session_token *session, struct enc *ret_token)
{
    uint8_t nonce[SEALED_BOX_NONCE_BYTES];
    env_random(call->process->env, nonce, sizeof(nonce));
    enc_reset(ret_token);
    return session_token_seal(session, identity_set_config(set)->token_key, nonce, ret_token) == ERRC_OK;
}

/* Leaves groups out until the session fits a token. Gateways of an earlier release would take the rest for all of them. */
static bool token_fit(struct query_call *call, struct identity_set *set, struct session_token session, struct enc *ret_token)
{
    if (token_seal(call, set, &session, ret_token)) {
        return true;
    }
    const struct slice claims = session.claims;
    const struct identity *provider = claims.len > 0 ? identity_set_find(set, IDENTITY_PROVIDER, session.provider) : NULL;
    if (provider == NULL || users_view_level(set) < IDENTITY_FORMS_LEVEL) {
        return false;
    }
    session.claims = sts_groups_reduce(call, set, provider, claims, STS_GROUPS_PARTIAL);
    if (token_seal(call, set, &session, ret_token)) {
        return true;
    }
    session.claims = sts_groups_reduce(call, set, provider, claims, STS_GROUPS_UNKNOWN);
    return token_seal(call, set, &session, ret_token);
}

/* The keys are tried as a gateway will: none leave that would be refused. */
static bool token_give(struct query_call *call, struct identity_set *set, const struct session_token *session, sts_answer_write *write)
{
    struct enc token = ENC_INIT;
    struct identity_login login;
    if (!token_fit(call, set, *session, &token)) {
        (void)query_fail(call, 400, "PackedPolicyTooLarge", "Packed size of the session's policy, tags and claims is %zu%% of what a token holds",
                         token.len * 100 / SESSION_TOKEN_BYTES_MAX + 1);
    } else if (identity_login_session(set, session->access_key, enc_slice(&token), call->now_ms, &login) != LOGIN_OK) {
        (void)query_fail(call, 403, "AccessDenied",
                         "The session would be refused: its user or role, or one of its policies, is disabled or unusable");
    } else {
        struct principal *principal = principal_ref(login.principal); /* reading more records can drop it from the set */
        write(call, set, enc_slice(&token), principal);
        call->given =
            slice_str(arena_format(&call->arena, "%.*s %.*s", (int)session->access_key.len, (const char *)session->access_key.data,
                                   (int)principal->arn.len, (const char *)principal->arn.data));
        principal_unref(principal);
    }
    enc_free(&token);
    return call->code == NULL;
}

/* A gateway lets it in for up to a second longer; what it got in that second would be younger than the revocation, and stay. */
static bool caller_is_revoked(const struct query_call *call, struct identity_set *set)
{
    const struct session_token *caller = call->principal != NULL ? call->principal->session : NULL;
    const struct identity *revoked =
        caller != NULL ? identity_set_find(set, IDENTITY_REVOCATIONS, slice_str(SESSION_REVOCATIONS_NAME)) : NULL;
    return revoked != NULL && session_is_revoked(caller, revoked->text);
}

bool sts_session_issue(struct query_call *call, struct identity_set *set, struct session_token *session)
{
    return sts_session_issue_as(call, set, session, answer_write);
}

bool sts_session_issue_as(struct query_call *call, struct identity_set *set, struct session_token *session, sts_answer_write *write)
{
    char access_key[CREDENTIALS_ID_BYTES + 1], secret_key[CREDENTIALS_SECRET_BYTES + 1];
    if (!users_view_is_indexed(set) && users_view_level(set) < META_IDENTITY_LEVEL) {
        return query_fail(call, 503, "ServiceUnavailable", "Temporary keys need level %d: upgrade every process of the cluster",
                          META_IDENTITY_LEVEL);
    }
    if (caller_is_revoked(call, set)) {
        return query_fail(call, 403, "InvalidClientTokenId", "This session has been revoked");
    }
    credentials_id_make(call->process->env, SESSION_KEY_PREFIX, access_key);
    credentials_secret_make(call->process->env, secret_key);
    session->access_key = slice_str(access_key);
    session->secret_key = slice_str(secret_key);
    const bool is_derived = session->use != SESSION_FOR_STS && call->principal != NULL && call->principal->session != NULL;
    if (!is_derived) { /* a renewal keeps its revision, or it could overtake a sign-out that has not reached this gateway */
        session->revision = identity_set_revision(set);
    }
    const bool ok = token_give(call, set, session, write);
    mem_wipe(secret_key, sizeof(secret_key));
    session->access_key = session->secret_key = SLICE_EMPTY;
    return ok;
}
