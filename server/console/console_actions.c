#include "server/console/console_actions.h"

#include "common/base/list.h"
#include "server/admin/admin_verb.h"

#include <stdlib.h>

struct action_row {
    struct query_action action;
    console_action *run;
};

static int bytes_append(const char *bytes, size_t len, void *out)
{
    enc_raw(out, bytes, len);
    return 0;
}

bool console_answer(struct query_call *call, json_t *json)
{
    const bool is_written = json != NULL && json_dump_callback(json, bytes_append, &call->out, JSON_COMPACT) == 0;
    json_decref(json);
    return is_written || query_fail(call, 500, "ServiceFailure", "The response is not valid UTF-8.");
}

bool console_fail(struct query_call *call, unsigned status, const struct error *e)
{
    switch (status) {
    case 400:
        return query_fail(call, status, "ValidationError", "%s", e->text);
    case 404:
        return query_fail(call, status, "NoSuchEntity", "%s", e->text);
    case 409:
        return query_fail(call, status, "Conflict", "%s", e->text);
    default:
        return query_fail(call, status, "ServiceUnavailable", "%s", e->text);
    }
}

static void answer_write(const struct query_call *call, const char *id, struct enc *out)
{
    (void)id;
    if (call->code == NULL) {
        enc_raw(out, call->out.data, call->out.len);
        return;
    }
    const struct admin_answer error = admin_answer_error(call->status, call->message);
    enc_format(out, "{\"code\":\"%s\",%s", call->code, error.text + strlen("{"));
    free(error.text);
}

static bool run_for_anyone(struct query_call *call)
{
    return query_with_identities(call, container_of(call->action, const struct action_row, action)->run);
}

static bool run_for_session(struct query_call *call)
{
    const struct session_token *session = call->principal->session;
    if (session == NULL || session->use != SESSION_FOR_CONSOLE) {
        return query_fail(call, 403, "AccessDenied", "%s must be signed with the keys of a console session.", call->action->name);
    }
    return run_for_anyone(call);
}

static const struct action_row rows[] = {
    { { "ListProviders", run_for_anyone, "", QUERY_UNSIGNED }, console_providers_list },
    { { "SignIn", run_for_anyone, "", QUERY_NEEDS_NO_RIGHT | QUERY_RECORDED | QUERY_QUEUES }, console_sign_in },
    { { "SignInWithLdap", run_for_anyone, "ProviderId LDAPUsername LDAPPassword", QUERY_UNSIGNED | QUERY_RECORDED }, console_ldap_sign_in },
    { { "StartOpenId", run_for_anyone, "ProviderId RedirectUri State CodeChallenge", QUERY_UNSIGNED }, console_openid_start },
    { { "SignInWithOpenId", run_for_anyone, "ProviderId RedirectUri Code CodeVerifier", QUERY_UNSIGNED | QUERY_RECORDED },
      console_openid_sign_in },
    { { "RenewSession", run_for_session, "", QUERY_NEEDS_NO_RIGHT | QUERY_RECORDED }, console_session_renew },
    { { "GetSession", run_for_session, "", QUERY_NEEDS_NO_RIGHT }, console_session_get },
    { { "SignOut", run_for_session, "", QUERY_NEEDS_NO_RIGHT | QUERY_RECORDED | QUERY_UNRATED }, console_sign_out },
    { { "CheckAccess", run_for_session, "Checks", QUERY_NEEDS_NO_RIGHT }, console_access_check },
    { { "ListPlaces", run_for_session, "Bucket", QUERY_NEEDS_NO_RIGHT }, console_places_list },
    { { "CheckPublic", run_for_session, "Bucket Keys", QUERY_NEEDS_NO_RIGHT }, console_public_check },
    { { "CheckQuota", run_for_session, "Bucket Key Bytes Objects", QUERY_NEEDS_NO_RIGHT }, console_quota_check },
    { { "GetArchiveOutcome", run_for_session, "ArchiveId", QUERY_NEEDS_NO_RIGHT }, console_archive_get },
    { { "CreateShareLink", run_for_session, "Bucket Key VersionId DurationSeconds ContentDisposition ContentType",
        QUERY_NEEDS_NO_RIGHT | QUERY_RECORDED },
      console_link_create },
    { { "ListBucketStorage", run_for_session, "Buckets", 0 }, console_bucket_storage_list },
    { { "GetAccountUsage", run_for_session, "Days", 0 }, console_account_usage_get },
    { { "ListBucketGrants", run_for_session, "Arn", 0 }, console_bucket_grants_list },
    { { "ListShareLinks", run_for_session, "", QUERY_NEEDS_NO_RIGHT }, console_links_list },
    { { "RevokeShareLink", run_for_session, "LinkId", QUERY_NEEDS_NO_RIGHT | QUERY_RECORDED }, console_link_revoke },
    { { "ListOwnKeys", run_for_session, "", 0 }, console_keys_list },
    { { "CreateOwnKey", run_for_session, "KeyName Description Policy DurationSeconds", QUERY_RECORDED }, console_key_create },
    { { "UpdateOwnKey", run_for_session, "AccessKeyId Status", QUERY_RECORDED }, console_key_update },
    { { "DeleteOwnKey", run_for_session, "AccessKeyId", QUERY_RECORDED }, console_key_delete },
    { { "ChangePassword", run_for_session, "OldPassword NewPassword", QUERY_RECORDED }, console_password_change },
};

static const struct query_action *action_find(struct slice name)
{
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (slice_equal_str(name, rows[i].action.name)) {
            return &rows[i].action;
        }
    }
    return NULL;
}

static size_t item_count(const struct query_call *call)
{
    const char *keys = query_text(call, "Keys");
    json_auto_t *list = keys != NULL ? json_loads(keys, 0, NULL) : NULL;
    size_t count = json_array_size(list);
    for (size_t i = 0; i < call->param_count; i++) {
        count += slice_starts(call->params[i].name, slice_str("Buckets.member."));
    }
    return count <= CONSOLE_ITEMS_MAX ? count : 0; /* the action refuses more */
}

const struct query_service console_service = { "console", CAIRN_VERSION, NULL, action_find, "application/json", answer_write, item_count };
