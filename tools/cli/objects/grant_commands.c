/*
 * `cairn bucket allow` and `cairn bucket deny`
 *
 * A right is a statement in the bucket's policy, so it ends with the bucket. Its Sid is the right's prefix and the user's unique ID.
 */
#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/objects/s3_session.h"

#include <stdlib.h>
#include <strings.h>

#define RIGHT_COUNT    2
#define USER_ID_PREFIX "AIDA"
#define ANY_OBJECT     "/example"

/* A request that is simulated to learn what a user can do. */
struct probe {
    const char *action, *path;
};

static const struct right {
    const char *name, *option, *sid_prefix;
    struct probe typical, second; /* `deny` also checks the second */
    const char *actions;          /* with spaces between */
} rights[RIGHT_COUNT] = {
    { "read",
      "--read",
      "CairnAllowRead",
      { "s3:GetObject", ANY_OBJECT },
      { "s3:ListBucket", "" },
      "s3:GetObject s3:GetObjectVersion s3:GetObjectTagging s3:GetObjectVersionTagging s3:GetObjectAttributes s3:ListBucket "
      "s3:ListBucketVersions s3:GetBucketLocation s3:GetBucketVersioning" },
    { "write",
      "--write",
      "CairnAllowWrite",
      { "s3:PutObject", ANY_OBJECT },
      { "s3:DeleteObject", ANY_OBJECT },
      "s3:PutObject s3:DeleteObject s3:PutObjectTagging s3:DeleteObjectTagging s3:AbortMultipartUpload s3:ListMultipartUploadParts "
      "s3:ListBucketMultipartUploads s3:GetBucketLocation" },
};

struct grant {
    const struct command_call *call;
    struct s3_session *session;
    struct object_url url;
    bool allows;
    bool is_chosen[RIGHT_COUNT];
    json_t *bucket, *account, *user; /* as the admin API shows them */
    bool is_new_user;
    json_t *policy;
};

/* ---- the admin port ---- */

static enum errc record_get(const struct grant *grant, const char *kind, const char *name, json_t **ret, struct error *e)
{
    char *escaped = admin_escape(name);
    char *target = mem_format("/admin/v1/%s/show?name=%s", kind, escaped);
    const enum errc rc = admin_request(&grant->call->connection, "GET", target, NULL, ret, e);
    mem_free(target);
    mem_free(escaped);
    return rc;
}

/* Takes the body. */
static enum errc admin_post(const struct grant *grant, const char *target, json_t *body, json_t **ret, struct error *e)
{
    if (body == NULL) {
        return error_set(e, ERRC_INVALID, "a name is not valid UTF-8");
    }
    char *text = json_dumps(body, JSON_COMPACT);
    const enum errc rc = admin_request(&grant->call->connection, "POST", target, text, ret, e);
    free(text);
    json_decref(body);
    return rc;
}

/* *ret stays NULL if there is no such user. Users that a tenant has created through IAM are named ACCOUNT/NAME here. */
static enum errc user_find(const struct grant *grant, const char *name, json_t **ret, struct error *e)
{
    char *qualified = mem_format("%s/%s", format_text(grant->account, "account"), name);
    enum errc rc = record_get(grant, "users", qualified, ret, e);
    mem_free(qualified);
    if (rc == ERRC_NOT_FOUND) {
        error_clear(e);
        rc = record_get(grant, "users", name, ret, e);
    }
    if (rc == ERRC_NOT_FOUND) {
        error_clear(e);
    }
    return e->code;
}

static enum errc owner_find(struct grant *grant, struct error *e)
{
    if (connection_require(&grant->call->connection, CONNECTION_ADMIN, e) != ERRC_OK ||
        record_get(grant, "buckets", grant->url.bucket, &grant->bucket, e) != ERRC_OK) {
        return e->code;
    }
    const char *owner = json_string_value(json_object_get(grant->bucket, "owner"));
    if (owner == NULL) {
        return error_set(e, ERRC_NOT_FOUND, "the account that owned '%s' has been deleted", grant->url.bucket);
    }
    return record_get(grant, "accounts", owner, &grant->account, e);
}

static enum errc user_obtain(struct grant *grant, struct error *e)
{
    const char *name = command_value(grant->call, "--user"), *owner = format_text(grant->bucket, "owner");
    if (user_find(grant, name, &grant->user, e) != ERRC_OK) {
        return e->code;
    }
    if (grant->user == NULL && !grant->allows) {
        return error_set(e, ERRC_NOT_FOUND, "there is no user '%.64s': see 'cairn user list'", name);
    }
    if (grant->user == NULL) {
        grant->is_new_user = true;
        return admin_post(grant, "/admin/v1/users", json_pack("{s:s,s:s}", "name", name, "account", owner), &grant->user, e);
    }
    /* The name may be another tenant's by coincidence, and that tenant would own whatever the user uploads. */
    if (grant->allows && strcmp(format_text(grant->user, "account"), format_text(grant->account, "account")) != 0) {
        return error_set(e, ERRC_CONFLICT,
                         "the user '%.64s' is in another account than the bucket, which belongs to %.64s: "
                         "choose a new name, and that user is created in the right account",
                         name, owner);
    }
    return ERRC_OK;
}

/* Nobody has seen the new user's secret key, and a second attempt would not print one. */
static void user_discard(const struct grant *grant)
{
    const char *name = format_text(grant->user, "name");
    struct error e = ERROR_INIT;
    json_t *answer = NULL;
    if (admin_post(grant, "/admin/v1/users/delete", json_pack("{s:s,s:b}", "name", name, "force", false), &answer, &e) != ERRC_OK) {
        dialog_say("run 'cairn user delete %s' before you try again: %s", name, e.text);
    }
    json_decref(answer);
}

/* ---- the policy ---- */

static enum errc policy_get(struct grant *grant, struct error *e)
{
    struct s3_call request;
    s3_call_for_setting(&request, "GET", grant->url.bucket, "policy");
    if (s3_session_run(grant->session, &request, e) == ERRC_OK) {
        grant->policy = json_loadb((const char *)request.answer.data, request.answer.len, JSON_REJECT_DUPLICATES, NULL);
    } else if (s3_call_has_code(&request, "NoSuchBucketPolicy")) {
        error_clear(e);
        grant->policy = json_pack("{s:s,s:[]}", "Version", "2012-10-17", "Statement");
    }
    s3_call_end(&request);
    json_t *statements = json_object_get(grant->policy, "Statement");
    if (json_is_object(statements)) {
        (void)json_object_set_new(grant->policy, "Statement", json_pack("[O]", statements));
    } else if (e->code == ERRC_OK && !json_is_array(statements)) {
        return error_set(e, ERRC_CORRUPT, "the bucket's policy cannot be parsed, and was not changed");
    }
    return e->code;
}

static enum errc policy_put(const struct grant *grant, struct error *e)
{
    const bool is_empty = json_array_size(json_object_get(grant->policy, "Statement")) == 0;
    char *text = json_dumps(grant->policy, JSON_COMPACT);
    struct s3_call request;
    s3_call_for_setting(&request, is_empty ? "DELETE" : "PUT", grant->url.bucket, "policy");
    request.body = is_empty ? SLICE_EMPTY : slice_str(text);
    const enum errc rc = s3_session_run(grant->session, &request, e);
    s3_call_end(&request);
    free(text);
    return rc;
}

static bool statement_allows(const json_t *statement)
{
    return strcmp(format_text(statement, "Effect"), "Allow") == 0;
}

/* NULL unless `allow` has written the statement for this right. */
static const char *statement_user_id(const json_t *statement, const struct right *right)
{
    const char *sid = format_text(statement, "Sid");
    if (!statement_allows(statement) || !slice_starts(slice_str(sid), slice_str(right->sid_prefix))) {
        return NULL;
    }
    const char *user_id = sid + strlen(right->sid_prefix);
    return slice_starts(slice_str(user_id), slice_str(USER_ID_PREFIX)) ? user_id : NULL;
}

static bool statement_is_for(const json_t *statement, const struct right *right, const json_t *user)
{
    const char *user_id = statement_user_id(statement, right);
    return user_id != NULL && strcmp(user_id, format_text(user, "user_id")) == 0;
}

static bool statement_names(const json_t *statement, const char *arn)
{
    const json_t *named = json_object_get(json_object_get(statement, "Principal"), "AWS");
    for (size_t i = 0; i < json_array_size(named); i++) {
        const char *one = json_string_value(json_array_get(named, i));
        if (one != NULL && strcasecmp(one, arn) == 0) {
            return true;
        }
    }
    return json_is_string(named) && strcasecmp(json_string_value(named), arn) == 0;
}

/* Saving the policy would give a new user what somebody wrote for a deleted user of the same name. */
static enum errc inheritance_check(const struct grant *grant, const json_t *statements, struct error *e)
{
    for (size_t i = 0; i < json_array_size(statements); i++) {
        const json_t *statement = json_array_get(statements, i);
        if (statement_allows(statement) && statement_names(statement, format_text(grant->user, "arn"))) {
            return error_set(e, ERRC_CONFLICT,
                             "the bucket's policy has rights for an earlier user '%.64s', which a new one would inherit: "
                             "remove that user from the policy first",
                             format_text(grant->user, "name"));
        }
    }
    return ERRC_OK;
}

/* The server refuses a policy that names a deleted user, and would pass the right to a new user of the same name. */
static enum errc stale_statements_drop(const struct grant *grant, const struct right *right, json_t *statements, struct error *e)
{
    for (size_t i = json_array_size(statements); i-- > 0;) {
        const json_t *statement = json_array_get(statements, i);
        const char *arn = json_string_value(json_object_get(json_object_get(statement, "Principal"), "AWS"));
        if (arn == NULL || statement_user_id(statement, right) == NULL) {
            continue;
        }
        json_t *user = NULL;
        if (user_find(grant, object_key_last_name(arn), &user, e) != ERRC_OK) {
            return e->code;
        }
        if (!statement_is_for(statement, right, user) || strcmp(format_text(user, "arn"), arn) != 0) {
            (void)json_array_remove(statements, i);
        }
        json_decref(user);
    }
    return ERRC_OK;
}

static json_t *statement_make(const struct grant *grant, const struct right *right)
{
    json_t *actions = json_array();
    for (struct slice rest = slice_str(right->actions); rest.len > 0;) {
        const struct slice action = command_list_take(&rest, ' ');
        (void)json_array_append_new(actions, json_stringn((const char *)action.data, action.len));
    }
    json_t *resources = json_pack("[s+,s++]", "arn:aws:s3:::", grant->url.bucket, "arn:aws:s3:::", grant->url.bucket, "/*");
    return json_pack("{s:s+,s:s,s:{s:s},s:o,s:o}", "Sid", right->sid_prefix, format_text(grant->user, "user_id"), "Effect", "Allow",
                     "Principal", "AWS", format_text(grant->user, "arn"), "Action", actions, "Resource", resources);
}

static void right_apply(const struct grant *grant, const struct right *right, json_t *statements)
{
    size_t at = 0;
    while (at < json_array_size(statements) && !statement_is_for(json_array_get(statements, at), right, grant->user)) {
        at++;
    }
    const bool is_granted = at < json_array_size(statements);
    if (grant->allows && !is_granted) {
        (void)json_array_append_new(statements, statement_make(grant, right));
    } else if (!grant->allows && is_granted) {
        (void)json_array_remove(statements, at);
    }
}

static enum errc policy_change(const struct grant *grant, struct error *e)
{
    json_t *statements = json_object_get(grant->policy, "Statement"), *before = json_copy(statements);
    enum errc rc = ERRC_OK;
    for (size_t i = 0; i < RIGHT_COUNT && rc == ERRC_OK; i++) {
        rc = stale_statements_drop(grant, &rights[i], statements, e);
    }
    if (rc == ERRC_OK && grant->is_new_user) {
        rc = inheritance_check(grant, statements, e);
    }
    for (size_t i = 0; i < RIGHT_COUNT; i++) {
        if (grant->is_chosen[i]) {
            right_apply(grant, &rights[i], statements);
        }
    }
    if (rc == ERRC_OK && !json_equal(before, statements)) {
        rc = policy_put(grant, e);
    }
    json_decref(before);
    return rc;
}

/* ---- the result ---- */

/* Asks the server, because other policies count too. */
static enum errc probe_run(const struct grant *grant, const struct probe *probe, bool *ret_allowed, struct error *e)
{
    json_t *answer = NULL;
    json_t *question = json_pack("{s:s,s:s,s:s++}", "user", format_text(grant->user, "name"), "action", probe->action, "resource",
                                 "arn:aws:s3:::", grant->url.bucket, probe->path);
    const enum errc rc = admin_post(grant, "/admin/v1/policies/simulate", question, &answer, e);
    *ret_allowed = format_flag(answer, "allowed");
    json_decref(answer);
    return rc == ERRC_OK ? rc : error_wrap(e, "the policy was saved, but its effect could not be checked");
}

static enum errc right_simulate(const struct grant *grant, const struct right *right, json_t *result, struct error *e)
{
    bool is_allowed;
    const enum errc rc = probe_run(grant, &right->typical, &is_allowed, e);
    if (rc == ERRC_OK) {
        (void)json_object_set_new(result, right->name, json_boolean(is_allowed));
    }
    return rc;
}

static enum errc denial_check(const struct grant *grant, const struct right *right, const json_t *result, struct error *e)
{
    if (format_flag(result, right->name)) {
        return error_set(e, ERRC_CONFLICT, "another policy still lets the user %s: see 'cairn access report --bucket %s'", right->name,
                         grant->url.bucket);
    }
    bool is_allowed;
    if (probe_run(grant, &right->second, &is_allowed, e) == ERRC_OK && is_allowed) {
        return error_set(e, ERRC_CONFLICT, "another policy still gives the user %s: see 'cairn access report --bucket %s'",
                         right->second.action, grant->url.bucket);
    }
    return e->code;
}

static void format_result(const json_t *json)
{
    if (format_flag(json, "created")) {
        (void)printf("Created the user %s. Save the secret key: it is shown only once.\n  access key  %s\n  secret key  %s\n"
                     "  endpoint    %s\n  region      %s\n",
                     format_text(json, "user"), format_text(json, "access_key"), format_text(json, "secret_key"),
                     format_text(json, "endpoint"), format_text(json, "region"));
    }
    if (json_object_get(json, "write") != NULL) {
        (void)printf("In the bucket %s, %s %s read and %s write.\n", format_text(json, "bucket"), format_text(json, "user"),
                     format_flag(json, "read") ? "can" : "cannot", format_flag(json, "write") ? "can" : "cannot");
    }
}

static enum errc effect_check(const struct grant *grant, const json_t *result, struct error *e)
{
    const char *kms_key = json_string_value(json_object_get(json_object_get(grant->bucket, "default_encryption"), "kms_key"));
    if (grant->allows && kms_key != NULL) {
        dialog_say("the user also needs kms:Decrypt and kms:GenerateDataKey on the bucket's key, %s", kms_key);
    }
    for (size_t i = 0; i < RIGHT_COUNT; i++) {
        if (!grant->is_chosen[i]) {
            continue;
        }
        if (!grant->allows && denial_check(grant, &rights[i], result, e) != ERRC_OK) {
            return e->code;
        }
        if (grant->allows && !format_flag(result, rights[i].name)) {
            /* This is no failure: the other policy may depend on the request, for example on its use of TLS. */
            dialog_say("the right to %s was granted, but something else denies it: see 'cairn policy simulate'", rights[i].name);
        }
    }
    return ERRC_OK;
}

/* The keys of a new user are printed even if the check fails. */
static enum errc result_print(const struct grant *grant, struct error *e)
{
    json_t *result = json_pack("{s:s,s:s,s:b,s:O*,s:O*,s:s,s:s}", "bucket", grant->url.bucket, "user", format_text(grant->user, "name"),
                               "created", grant->is_new_user, "access_key", json_object_get(grant->user, "access_key"), "secret_key",
                               json_object_get(grant->user, "secret_key"), "endpoint", grant->session->config.endpoint, "region",
                               grant->session->region);
    enum errc rc = ERRC_OK;
    for (size_t i = 0; i < RIGHT_COUNT && rc == ERRC_OK; i++) {
        rc = right_simulate(grant, &rights[i], result, e);
    }
    if (rc == ERRC_OK) {
        rc = effect_check(grant, result, e);
    }
    (void)admin_answer_print(grant->call, result, format_result);
    return rc;
}

static enum errc grant_apply(struct grant *grant, struct error *e)
{
    if (object_url_parse_bucket(grant->call->arguments[0], &grant->url, e) != ERRC_OK || owner_find(grant, e) != ERRC_OK ||
        policy_get(grant, e) != ERRC_OK || user_obtain(grant, e) != ERRC_OK) {
        return e->code;
    }
    if (policy_change(grant, e) == ERRC_OK) {
        return result_print(grant, e);
    }
    if (grant->is_new_user) {
        user_discard(grant);
    }
    return e->code;
}

static enum errc grant_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    struct grant grant = { .call = call, .session = session, .allows = command_is(call, "allow") };
    const bool names_rights = command_has(call, "--read") || command_has(call, "--write");
    if (grant.allows && !names_rights) {
        return error_set(e, ERRC_INVALID, "say what to allow: --read, --write or both");
    }
    for (size_t i = 0; i < RIGHT_COUNT; i++) {
        grant.is_chosen[i] = !names_rights || command_has(call, rights[i].option);
    }
    const enum errc rc = grant_apply(&grant, e);
    json_decref(grant.bucket);
    json_decref(grant.account);
    json_decref(grant.user);
    json_decref(grant.policy);
    return rc;
}

int bucket_grant_command(const struct command_call *call)
{
    return s3_session_command(call, grant_run);
}
