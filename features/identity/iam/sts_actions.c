#include "features/identity/iam/sts_actions.h"

#include "features/identity/iam/sts_session.h"
#include "features/identity/iam/sts_vouched.h"
#include "features/service/service_context.h"
#include "gateway/access/identity_login.h"
#include "gateway/access/text_list.h"
#include "gateway/s3/documents/s3_xml_write.h"

#define USERS_SECONDS_USUAL 43200u
#define USERS_SECONDS_MAX 129600u
#define GUEST_NAME_CHARACTERS_MAX 32
#define EXTERNAL_ID_CHARACTERS_MAX 1224
#define ARN_ACCOUNT_FIELD          4
#define NO_ROLE "arn:xxx:" /* what MinIO's manual has its users send where an SDK insists on a role */

/* ---- the caller's own ---- */

bool sts_own_session(struct query_call *call, struct identity_set *set, enum session_kind kind, struct session_token *ret)
{
    const struct principal *caller = call->principal;
    const struct identity_set_config *config = identity_set_config(set);
    if (caller->session != NULL) {
        return query_fail(call, 403, "AccessDenied", "Cannot call %s with session credentials%s", call->action->name,
                          strcmp(call->action->name, "AssumeRole") == 0 ? " and no role" : "");
    }
    const bool is_root = caller->kind == PRINCIPAL_ROOT;
    *ret = (struct session_token){
        .kind = kind, .account = caller->account.number, .parent_key = call->access_key,
        .source = is_root ? SLICE_EMPTY : principal_full_name(caller),
        .source_id = is_root ? slice_of(config->root_mark, sizeof(config->root_mark)) : caller->user_id,
        .name = is_root ? slice_str(ACCOUNT_ROOT_NAME) : SLICE_EMPTY,
    };
    return true;
}

static bool session_token_run(struct query_call *call, struct identity_set *set)
{
    struct session_token session;
    const uint32_t usual = call->principal->kind == PRINCIPAL_ROOT ? STS_SECONDS_USUAL : USERS_SECONDS_USUAL;
    return sts_own_session(call, set, SESSION_USER, &session) && sts_duration_read(call, usual, USERS_SECONDS_MAX, &session) &&
           sts_session_issue(call, set, &session);
}

static bool get_session_token(struct query_call *call)
{
    return query_with_identities(call, session_token_run);
}

static bool federation_token_run(struct query_call *call, struct identity_set *set)
{
    struct session_token session;
    const char *name;
    if (!sts_own_session(call, set, SESSION_FEDERATED, &session) ||
        !query_text_check(call, "Name", 2, GUEST_NAME_CHARACTERS_MAX, STS_NAME_OTHERS, &name) ||
        !sts_duration_read(call, USERS_SECONDS_USUAL, USERS_SECONDS_MAX, &session) ||
        !query_tags(call, QUERY_TAGS_OF_SESSION, &session.tags)) {
        return false;
    }
    const struct slice arn = slice_str(arena_format(&call->arena, "arn:aws:sts::%.*s:federated-user/%s", (int)session.account.len,
                                                    (const char *)session.account.data, name));
    session.name = slice_str(name);
    return query_authorize(call, "sts:GetFederationToken", arn) &&
           (session.tags.len == 0 || query_authorize(call, "sts:TagSession", arn)) && sts_limits_read(call, set, &session) &&
           sts_session_issue(call, set, &session);
}

static bool get_federation_token(struct query_call *call)
{
    return query_with_identities(call, federation_token_run);
}

/* ---- roles ---- */

/* Those that are sent, and the transitive ones of the caller's session, which nothing overrides. */
static bool tags_read(struct query_call *call, const struct session_token *before, struct session_token *session)
{
    struct enc tags = ENC_INIT, transitive = ENC_INIT;
    struct slice sent, key, name, value, other;
    size_t count = 0;
    bool ok = query_tags(call, QUERY_TAGS_OF_SESSION, &sent) && query_member_count(call, "TransitiveTagKeys", IDENTITY_TAGS_MAX, &count);
    enc_raw(&tags, sent.data, sent.len);
    for (size_t i = 1; ok && i <= count; i++) {
        const char *text = query_member(call, "TransitiveTagKeys", i, NULL);
        if (text != NULL && query_tag_find(sent, slice_str(text), &name, &value)) {
            enc_bytes(&transitive, name);
            query_context_add(call, "sts:TransitiveTagKeys", SLICE_EMPTY, name);
        } else {
            ok = query_fail(call, 400, "InvalidParameterValue", "A transitive tag key must be the key of one of the tags that are sent");
        }
    }
    for (struct slice rest = before != NULL ? before->transitive : SLICE_EMPTY; ok && text_list_next(&rest, &key);) {
        if (query_tag_find(sent, key, &other, &value)) {
            ok = query_fail(call, 400, "InvalidParameterValue", "A tag has the key of a transitive tag of the caller's session");
        } else if (query_tag_find(before->tags, key, &name, &value)) {
            text_pair_add(&tags, name, value);
            enc_bytes(&transitive, name);
        }
    }
    session->tags = query_keep(call, &tags);
    session->transitive = query_keep(call, &transitive);
    return ok;
}

static bool source_identity_read(struct query_call *call, const struct session_token *before, struct session_token *session)
{
    const char *text;
    if (!query_text_check(call, "SourceIdentity", query_text(call, "SourceIdentity") != NULL ? 2 : 0, USER_NAME_BYTES_MAX, STS_NAME_OTHERS,
                          &text)) {
        return false;
    }
    const struct slice kept = before != NULL ? before->source_identity : SLICE_EMPTY;
    session->source_identity = text != NULL ? slice_str(text) : kept;
    return kept.len == 0 || slice_equal(kept, session->source_identity) ||
           query_fail(call, 400, "ValidationError", "The source identity is already set for this assume role session");
}

/* As MinIO has it: the caller's own rights, or less. */
static bool no_role_run(struct query_call *call, struct identity_set *set)
{
    static const char *const of_roles[] = { "Tags.member.1.Key", "TransitiveTagKeys.member.1", "SourceIdentity" };
    struct session_token session;
    for (size_t i = 0; i < sizeof(of_roles) / sizeof(of_roles[0]); i++) {
        if (query_text(call, of_roles[i]) != NULL) {
            return query_fail(call, 400, "ValidationError", "Tags and a source identity need a RoleArn");
        }
    }
    if (call->process->is_minio_exact && call->principal->is_minio_user && !slice_equal(call->access_key, call->principal->name)) {
        return query_fail(call, 403, "AccessDenied", "As in MinIO, only a user's own key can call AssumeRole without a role");
    }
    call->has_asked_policies = true; /* like GetSessionToken, it needs no right */
    return sts_own_session(call, set, SESSION_USER, &session) &&
           sts_duration_read(call, STS_SECONDS_USUAL, SESSION_SECONDS_MAX, &session) && sts_limits_read(call, set, &session) &&
           sts_session_issue(call, set, &session);
}

/* A session that is made by a session stands and falls with the same provider, and is revoked by the same subject and key. */
static bool role_run(struct query_call *call, struct identity_set *set)
{
    const struct session_token *before = call->principal->session;
    struct session_token session = { .parent_key = call->access_key };
    const char *external_id;
    if (before != NULL && (before->use == SESSION_FOR_CONSOLE || before->kind == SESSION_FEDERATED ||
                           (before->kind == SESSION_USER && before->source.len == 0))) {
        return query_fail(call, 403, "AccessDenied", "Cannot call AssumeRole with these session credentials");
    }
    if (before != NULL) {
        session = (struct session_token){ .parent_key = before->use == SESSION_FOR_OWN_KEYS ? call->access_key : before->parent_key,
                                          .provider = before->provider,
                                          .provider_id = before->provider_id,
                                          .subject = before->subject };
    }
    if (!query_text_check(call, "ExternalId", 0, EXTERNAL_ID_CHARACTERS_MAX, STS_NAME_OTHERS ":/", &external_id) ||
        !tags_read(call, before, &session) || !source_identity_read(call, before, &session)) {
        return false;
    }
    if (external_id != NULL) {
        query_context_add(call, "sts:ExternalId", SLICE_EMPTY, slice_str(external_id));
    }
    return sts_role_assume(call, set, "sts:AssumeRole", SLICE_EMPTY, &session) && sts_session_issue(call, set, &session);
}

/* A role that is missing from an account of this store may have been deleted, and its sessions must not gain the caller's rights. */
static bool role_is_made_up(struct identity_set *set, const char *arn)
{
    for (unsigned i = 0; i < ARN_ACCOUNT_FIELD && strchr(arn, ':') != NULL; i++) {
        arn = strchr(arn, ':') + 1;
    }
    const struct slice account = slice_of(arn, strcspn(arn, ":"));
    return account.len != ACCOUNT_NUMBER_BYTES || identity_account(set, ACCOUNT_BY_PRINCIPAL, account) == NULL;
}

static bool assume_role_run(struct query_call *call, struct identity_set *set)
{
    const char *arn = query_text(call, "RoleArn");
    if (arn == NULL || *arn == '\0' || slice_starts(slice_str(arn), slice_str(NO_ROLE))) {
        return no_role_run(call, set);
    }
    const bool follows_minio = call->process->is_minio_exact && (call->principal->is_minio_user || call->principal->kind == PRINCIPAL_ROOT);
    return follows_minio && role_is_made_up(set, arn) ? no_role_run(call, set) : role_run(call, set);
}

static bool assume_role(struct query_call *call)
{
    return query_with_identities(call, assume_role_run);
}

/* ---- questions ---- */

static bool get_caller_identity(struct query_call *call)
{
    s3_xml_element(&call->out, "Arn", call->principal->arn);
    s3_xml_element(&call->out, "UserId", call->principal->user_id);
    s3_xml_element(&call->out, "Account", call->principal->account.number);
    return true;
}

static const struct query_action actions[] = {
    { "AssumeRole", assume_role,
      "RoleArn RoleSessionName DurationSeconds Policy PolicyArns Tags TransitiveTagKeys ExternalId SourceIdentity", QUERY_RECORDED },
    { "AssumeRoleWithCertificate", sts_certificate, "ProviderId DurationSeconds Policy PolicyArns", QUERY_UNSIGNED | QUERY_RECORDED },
    { "AssumeRoleWithLDAPIdentity", sts_ldap_identity, "LDAPUsername LDAPPassword ProviderId DurationSeconds Policy PolicyArns",
      QUERY_UNSIGNED | QUERY_RECORDED },
    { "AssumeRoleWithWebIdentity", sts_web_identity, "WebIdentityToken RoleArn RoleSessionName DurationSeconds Policy PolicyArns",
      QUERY_UNSIGNED | QUERY_RECORDED },
    { "GetCallerIdentity", get_caller_identity, "", QUERY_NEEDS_NO_RIGHT },
    { "GetFederationToken", get_federation_token, "Name DurationSeconds Policy PolicyArns Tags", QUERY_RECORDED },
    { "GetSessionToken", get_session_token, "DurationSeconds", QUERY_RECORDED | QUERY_NEEDS_NO_RIGHT },
    { "ListLoginProviders", sts_login_providers, "ProviderId", QUERY_UNSIGNED },
};

static const struct query_action *action_find(struct slice name)
{
    for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++) {
        if (slice_equal_str(name, actions[i].name)) {
            return &actions[i];
        }
    }
    return NULL;
}

const struct query_service sts_service = {
    "sts", "2011-06-15", "https://sts.amazonaws.com/doc/2011-06-15/", action_find, NULL, NULL, NULL
};
