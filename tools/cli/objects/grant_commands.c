/*
 * `cairn bucket allow` and `cairn bucket deny`
 *
 * A right is a statement in the bucket's policy, so it ends with the bucket.
 */
#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/objects/grant_statement.h"
#include "tools/cli/objects/policy_edit.h"
#include "tools/cli/objects/publication.h"

#include <stdlib.h>
#include <strings.h>

/* A request that is simulated to learn what a user can do. */
struct probe {
    const char *action;
    bool is_listing;
};

static const struct right {
    const char *name, *option;
    struct probe typical, second; /* `deny` also checks the second */
} rights[GRANT_RIGHT_COUNT] = {
    [GRANT_READ] = { "read", "--read", { "s3:GetObject", false }, { "s3:ListBucket", true } },
    [GRANT_WRITE] = { "write", "--write", { "s3:PutObject", false }, { "s3:DeleteObject", false } },
};

struct grant {
    const struct command_call *call;
    struct s3_session *session;
    struct object_url url; /* the bucket or folder */
    bool allows;
    bool is_chosen[GRANT_RIGHT_COUNT];
    struct grant_owner owner;
    json_t *user; /* as the admin API shows it */
    bool is_new_user;
};

/* ---- the admin port ---- */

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

static enum errc user_obtain(struct grant *grant, struct error *e)
{
    const char *name = command_value(grant->call, "--user"), *owner = format_text(grant->owner.bucket, "owner");
    if (grant_owner_user_find(&grant->owner, name, &grant->user, e) != ERRC_OK) {
        return e->code;
    }
    if (grant->user == NULL && !grant->allows) {
        return error_set(e, ERRC_NOT_FOUND, "there is no user '%.64s': see 'cairn user list'", name);
    }
    if (grant->user == NULL) {
        grant->is_new_user = true;
        return admin_post(grant, "/admin/v1/users", json_pack("{s:s,s:s}", "name", name, "account", owner), &grant->user, e);
    }
    const char *stored = format_text(grant->user, "name");
    const char *spelled = strchr(name, '/') == NULL && strchr(stored, '/') != NULL ? strchr(stored, '/') + 1 : stored;
    if (grant->allows && strcmp(spelled, name) != 0) { /* the caller may mean a new user */
        return error_set(e, ERRC_CONFLICT, "'%.64s' differs only in case from the user '%.64s': use that spelling, or choose another name",
                         name, spelled);
    }
    /* The name may be another tenant's by coincidence, and that tenant would own whatever the user uploads. */
    if (grant->allows && strcmp(format_text(grant->user, "account"), format_text(grant->owner.account, "account")) != 0) {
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

static bool statement_allows(const json_t *statement)
{
    return strcmp(format_text(statement, "Effect"), "Allow") == 0;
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

static enum errc statements_change(void *data, json_t *statements, struct error *e)
{
    const struct grant *grant = data;
    if (grant_owner_stale_drop(&grant->owner, statements, e) != ERRC_OK) {
        return e->code;
    }
    if (grant->is_new_user && inheritance_check(grant, statements, e) != ERRC_OK) {
        return e->code;
    }
    void (*apply)(json_t *, const struct grant_terms *) = grant->allows ? grant_statements_add : grant_statements_remove;
    for (enum grant_right right = 0; right < GRANT_RIGHT_COUNT; right++) {
        const struct grant_terms terms = { right, format_text(grant->user, "user_id"), format_text(grant->user, "arn"), grant->url };
        if (grant->is_chosen[right]) {
            apply(statements, &terms);
        }
    }
    return ERRC_OK;
}

/* ---- the result ---- */

/* Asks the server, because other policies count too. */
static enum errc probe_run(const struct grant *grant, const struct probe *probe, bool *ret_allowed, struct error *e)
{
    json_t *answer = NULL;
    const struct object_url *url = &grant->url;
    json_t *resource =
        probe->is_listing ? json_sprintf("arn:aws:s3:::%s", url->bucket) : json_sprintf("arn:aws:s3:::%s/%sexample", url->bucket, url->key);
    json_t *context = probe->is_listing && url->key[0] != '\0' ? json_pack("{s:s}", "s3:prefix", url->key) : NULL;
    json_t *question = json_pack("{s:s,s:s,s:o,s:o*}", "user", format_text(grant->user, "name"), "action", probe->action, "resource",
                                 resource, "context", context);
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

/* Whether a row of the access report gives the right. Listing is left out, because the report does not say for which folder it holds. */
static bool row_gives(const json_t *row, enum grant_right right)
{
    const json_t *may = json_object_get(row, "may");
    for (size_t i = 0; i < json_array_size(may); i++) {
        const struct slice word = slice_str(json_string_value(json_array_get(may, i)));
        if (slice_equal_str(word, rights[right].name) || (right == GRANT_WRITE && slice_equal_str(word, "delete"))) {
            return true;
        }
    }
    return false;
}

/* NULL if the row is about somebody else. */
static const char *row_source(const struct grant *grant, const json_t *row)
{
    const char *kind = format_text(row, "kind");
    if (strcmp(kind, "everybody") == 0 || strcmp(kind, "every account") == 0) {
        return "public access";
    }
    const bool is_own = strcmp(kind, "user") == 0 && strcmp(format_text(row, "name"), format_text(grant->user, "name")) == 0;
    return is_own ? format_text(row, "by") : NULL;
}

/* The simulation tries one key. A right that it denies may still hold for other keys, or under conditions. */
static enum errc exceptions_find(const struct grant *grant, json_t *result, struct error *e)
{
    json_auto_t *report = NULL;
    char *target = mem_format("/admin/v1/access/bucket?name=%s", grant->url.bucket);
    const enum errc rc = admin_pages_join(&grant->call->connection, target, &report, e);
    mem_free(target);
    if (rc != ERRC_OK) {
        return error_wrap(e, "the policy was saved, but its effect could not be checked");
    }
    const json_t *rows = json_object_get(report, "access");
    json_t *exceptions = json_array();
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *source = row_source(grant, row), *on = format_text(row, "on");
        if (source == NULL || !grant_pattern_may_reach(on, &grant->url)) {
            continue;
        }
        for (enum grant_right right = 0; right < GRANT_RIGHT_COUNT; right++) {
            if (!format_flag(result, rights[right].name) && row_gives(row, right)) {
                (void)json_array_append_new(exceptions, json_pack("{s:s,s:s,s:s}", "right", rights[right].name, "on", on, "by", source));
            }
        }
    }
    (void)json_object_set_new(result, "exceptions", exceptions);
    return ERRC_OK;
}

static enum errc denial_check(const struct grant *grant, const struct right *right, const json_t *result, struct error *e)
{
    if (format_flag(result, right->name)) {
        return error_set(e, ERRC_CONFLICT,
                         "another policy still lets the user %s, or a public or wider grant does: see 'cairn access report --bucket %s'",
                         right->name, grant->url.bucket);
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
    const json_t *exceptions = json_object_get(json, "exceptions");
    if (exceptions == NULL) { /* the check has failed */
        return;
    }
    const char *prefix = format_text(json, "prefix");
    (void)printf("In the %s%s%s%s, %s %s read and %s write%s\n", prefix[0] != '\0' ? "folder s3://" : "bucket ",
                 format_text(json, "bucket"), prefix[0] != '\0' ? "/" : "", prefix, format_text(json, "user"),
                 format_flag(json, "read") ? "can" : "cannot", format_flag(json, "write") ? "can" : "cannot",
                 json_array_size(exceptions) > 0 ? ", with these possible exceptions:" : ".");
    for (size_t i = 0; i < json_array_size(exceptions); i++) {
        const json_t *row = json_array_get(exceptions, i);
        (void)printf("  %-5s  %s  (%s)\n", format_text(row, "right"), format_text(row, "on"), format_text(row, "by"));
    }
}

static enum errc effect_check(const struct grant *grant, const json_t *result, struct error *e)
{
    const char *kms_key = json_string_value(json_object_get(json_object_get(grant->owner.bucket, "default_encryption"), "kms_key"));
    if (grant->allows && kms_key != NULL) {
        dialog_say("the user also needs kms:Decrypt and kms:GenerateDataKey on the bucket's key, %s", kms_key);
    }
    for (size_t i = 0; i < GRANT_RIGHT_COUNT; i++) {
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
    json_t *result = json_pack("{s:s,s:s,s:s,s:b,s:O*,s:O*,s:s,s:s}", "bucket", grant->url.bucket, "prefix", grant->url.key, "user",
                               format_text(grant->user, "name"), "created", grant->is_new_user, "access_key",
                               json_object_get(grant->user, "access_key"), "secret_key", json_object_get(grant->user, "secret_key"),
                               "endpoint", grant->session->config.endpoint, "region", grant->session->region);
    enum errc rc = ERRC_OK;
    for (size_t i = 0; i < GRANT_RIGHT_COUNT && rc == ERRC_OK; i++) {
        rc = right_simulate(grant, &rights[i], result, e);
    }
    if (rc == ERRC_OK) {
        rc = exceptions_find(grant, result, e);
    }
    if (rc == ERRC_OK) {
        rc = effect_check(grant, result, e);
    }
    (void)admin_answer_print(grant->call, result, format_result);
    return rc;
}

static enum errc grant_apply(struct grant *grant, struct error *e)
{
    if (grant_owner_find(&grant->owner, &grant->call->connection, grant->url.bucket, e) != ERRC_OK || user_obtain(grant, e) != ERRC_OK) {
        return e->code;
    }
    const struct policy_edit edit = { grant->url.bucket, statements_change, grant, .drops_stale_grants = true };
    if (policy_edit_run(grant->session, &edit, e) == ERRC_OK) {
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
    if (command_has(call, "--public") == command_has(call, "--user")) {
        return error_set(e, ERRC_INVALID, "say for whom: either --user USER or --public");
    }
    if (grant_place_read(call->arguments[0], command_value(call, "--prefix"), grant.allows, &grant.url, e) != ERRC_OK) {
        return e->code;
    }
    if (command_has(call, "--public")) {
        return publication_run(call, session, &grant.url, e);
    }
    const bool names_rights = command_has(call, "--read") || command_has(call, "--write");
    if (grant.allows && !names_rights) {
        return error_set(e, ERRC_INVALID, "say what to allow: --read, --write or both");
    }
    for (size_t i = 0; i < GRANT_RIGHT_COUNT; i++) {
        grant.is_chosen[i] = !names_rights || command_has(call, rights[i].option);
    }
    const enum errc rc = grant_apply(&grant, e);
    grant_owner_done(&grant.owner);
    json_decref(grant.user);
    return rc;
}

int bucket_grant_command(const struct command_call *call)
{
    return s3_session_command(call, grant_run);
}
