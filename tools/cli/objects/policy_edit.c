#include "tools/cli/objects/policy_edit.h"

#include "common/base/revision.h"
#include "features/remote/s3_client.h"
#include "tools/cli/objects/grant_statement.h"

#include <stdlib.h>

#define ATTEMPTS_MAX 20

struct stored_policy {
    const char *bucket;
    json_t *document;
    struct revision revision; /* empty: the server is too old to have one */
};

static json_t *statements_of(const struct stored_policy *policy)
{
    return json_object_get(policy->document, "Statement");
}

static enum errc policy_get(struct s3_session *session, struct stored_policy *policy, struct error *e)
{
    struct s3_call request;
    struct slice revision = slice_str("none");
    s3_call_for_setting(&request, "GET", policy->bucket, "policy");
    s3_call_header(&request, "user-agent", slice_str(POLICY_WRITTEN_AGENT));
    if (s3_session_run(session, &request, e) == ERRC_OK) {
        policy->document = json_loadb((const char *)request.answer.data, request.answer.len, JSON_REJECT_DUPLICATES, NULL);
        revision = s3_call_answer_header(&request, "x-cairn-revision");
    } else if (s3_call_has_code(&request, "NoSuchBucketPolicy")) {
        error_clear(e);
        policy->document = json_pack("{s:s,s:[]}", "Version", "2012-10-17", "Statement");
    }
    (void)snprintf(policy->revision.text, sizeof(policy->revision.text), "%.*s", (int)revision.len, (const char *)revision.data);
    s3_call_end(&request);
    json_t *statements = statements_of(policy);
    if (json_is_object(statements)) {
        (void)json_object_set_new(policy->document, "Statement", json_pack("[O]", statements));
    } else if (e->code == ERRC_OK && !json_is_array(statements)) {
        return error_set(e, ERRC_CORRUPT, "the bucket's policy cannot be parsed, and was not changed");
    }
    return e->code;
}

/* CONFLICT: the policy has changed. UNSUPPORTED: the store's format level has no conditional edits. */
static enum errc policy_put(struct s3_session *session, const struct stored_policy *policy, struct error *e)
{
    const bool is_empty = json_array_size(statements_of(policy)) == 0;
    char *text = json_dumps(policy->document, JSON_COMPACT);
    struct s3_call request;
    s3_call_for_setting(&request, is_empty ? "DELETE" : "PUT", policy->bucket, "policy");
    request.body = is_empty ? SLICE_EMPTY : slice_str(text);
    if (policy->revision.text[0] != '\0') {
        s3_call_header(&request, "x-cairn-if-revision", slice_str(policy->revision.text));
    }
    if (s3_session_run(session, &request, e) != ERRC_OK && (request.status == 412 || request.status == 501)) {
        e->code = request.status == 412 ? ERRC_CONFLICT : ERRC_UNSUPPORTED;
    } else if (strstr(e->text, "Invalid principal") != NULL) {
        (void)error_wrap(e, "the bucket's policy names a user who no longer exists, and who must be removed from it first");
    }
    s3_call_end(&request);
    free(text);
    return e->code;
}

static bool may_have_dead_grants(const struct stored_policy *policy, const struct policy_edit *edit)
{
    for (size_t i = 0; i < json_array_size(statements_of(policy)); i++) {
        const json_t *statement = json_array_get(statements_of(policy), i);
        struct grant_terms terms;
        const bool is_checked = edit->drops_stale_grants && grant_statement_read(statement, policy->bucket, &terms);
        if (!is_checked && !json_is_string(json_object_get(statement, "Principal"))) { /* the only string is "*" */
            return true;
        }
    }
    return false;
}

static enum errc policy_save(struct s3_session *session, struct stored_policy *policy, const struct policy_edit *edit, struct error *e)
{
    if (policy_put(session, policy, e) != ERRC_UNSUPPORTED) {
        return e->code;
    }
    if (may_have_dead_grants(policy, edit)) {
        return error_wrap(e, "a policy that names other users can be edited safely only when the store's upgrade is finished");
    }
    error_clear(e);
    policy->revision.text[0] = '\0';
    return policy_put(session, policy, e);
}

enum errc policy_edit_read(struct s3_session *session, const char *bucket, json_t **ret_statements, struct error *e)
{
    struct stored_policy policy = { .bucket = bucket };
    *ret_statements = policy_get(session, &policy, e) == ERRC_OK ? json_incref(statements_of(&policy)) : NULL;
    json_decref(policy.document);
    return e->code;
}

enum errc policy_edit_run(struct s3_session *session, const struct policy_edit *edit, struct error *e)
{
    for (unsigned attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        struct stored_policy policy = { .bucket = edit->bucket };
        const enum errc rc = policy_get(session, &policy, e);
        json_t *statements = statements_of(&policy), *before = json_copy(statements);
        const bool is_changed = rc == ERRC_OK && edit->change(edit->data, statements, e) == ERRC_OK && !json_equal(before, statements);
        const bool is_outdated = is_changed && policy_save(session, &policy, edit, e) == ERRC_CONFLICT;
        json_decref(before);
        json_decref(policy.document);
        if (!is_outdated) {
            return e->code;
        }
        error_clear(e);
    }
    return error_set(e, ERRC_CONFLICT, "others keep changing the bucket's policy, so this change was not saved");
}
