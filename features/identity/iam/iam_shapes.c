#include "features/identity/iam/iam_shapes.h"

#include "common/base/level.h"
#include "common/base/revision.h"
#include "features/identity/iam/iam_policies.h"
#include "features/service/service_context.h"
#include "gateway/access/policy/policy_written.h"
#include "gateway/access/text_list.h"
#include "gateway/s3/s3_uri.h"

#include <inttypes.h>

/* ---- writing ---- */

struct slice iam_path(const struct identity *identity)
{
    return identity->path.len > 0 ? identity->path : slice_str("/");
}

void iam_tags_write(struct enc *out, struct slice pairs)
{
    if (pairs.len == 0) {
        return;
    }
    s3_xml_open(out, "Tags");
    for (struct slice name, value; text_pair_next(&pairs, &name, &value);) {
        s3_xml_open(out, "member");
        s3_xml_element(out, "Key", name);
        s3_xml_element(out, "Value", value);
        s3_xml_close(out, "member");
    }
    s3_xml_close(out, "Tags");
}

void iam_document_write(struct enc *out, const char *element, struct slice text)
{
    s3_xml_open(out, element);
    s3_uri_encode(out, policy_written_strip(text), false);
    s3_xml_close(out, element);
}

static void policy_write(struct iam_call *call, const struct identity *policy)
{
    enc_format(call->out, "<DefaultVersionId>v%" PRIu32 "</DefaultVersionId>", iam_version_in_force(policy).number);
    s3_xml_element_u64(call->out, "AttachmentCount", iam_policy_uses(call, policy, IAM_AS_POLICY));
    s3_xml_element_u64(call->out, "PermissionsBoundaryUsageCount", iam_policy_uses(call, policy, IAM_AS_BOUNDARY));
    s3_xml_element_bool(call->out, "IsAttachable", policy->damage == ERRC_OK);
    uint64_t newest_ms = iam_version_in_force(policy).created_ms;
    for (uint32_t i = 0; i < policy->other_count; i++) {
        newest_ms = policy->others[i].created_ms > newest_ms ? policy->others[i].created_ms : newest_ms;
    }
    s3_xml_element_time(call->out, "UpdateDate", newest_ms);
}

static void boundary_write(struct iam_call *call, struct slice name)
{
    const struct identity *boundary = identity_set_find(call->set, IDENTITY_POLICY, name);
    if (boundary != NULL) {
        s3_xml_open(call->out, "PermissionsBoundary");
        s3_xml_element_str(call->out, "PermissionsBoundaryType", "Policy");
        s3_xml_element(call->out, "PermissionsBoundaryArn", iam_arn(call, boundary));
        s3_xml_close(call->out, "PermissionsBoundary");
    }
}

void iam_members_write(struct iam_call *call, const struct identity *identity, enum iam_detail detail)
{
    struct enc *out = call->out;
    s3_xml_element(out, "Path", iam_path(identity));
    s3_xml_element(out, iam_word(call, "", identity->kind, "Name"), identity_short_name(identity->name));
    if (identity->id.len > 0) { /* a canned policy has none */
        s3_xml_element(out, iam_word(call, "", identity->kind, "Id"), identity->id);
    }
    s3_xml_element(out, "Arn", iam_arn(call, identity));
    s3_xml_element_time(out, "CreateDate", identity->created_ms);
    if (identity->description.len > 0 && (identity->kind == IDENTITY_ROLE || identity->kind == IDENTITY_POLICY)) {
        s3_xml_element(out, "Description", identity->description);
    }
    if (identity->kind == IDENTITY_ROLE) {
        iam_document_write(out, "AssumeRolePolicyDocument", identity->text);
        s3_xml_element_u64(out, "MaxSessionDuration",
                           identity->session_seconds_max > 0 ? identity->session_seconds_max : IAM_ROLE_SECONDS_LEAST);
    }
    if (identity->kind == IDENTITY_POLICY) {
        policy_write(call, identity);
    }
    if (detail == IAM_WHOLE) {
        boundary_write(call, identity->boundary);
        iam_tags_write(out, identity->tags);
    }
}

void iam_entity_write(struct iam_call *call, const char *element, const struct identity *identity, enum iam_detail detail)
{
    s3_xml_open(call->out, element);
    iam_members_write(call, identity, detail);
    s3_xml_close(call->out, element);
}

/* ---- reading ---- */

bool iam_path_read(struct iam_call *call, const char *parameter, struct slice *path)
{
    const char *text;
    if (!query_text_check(call->query, parameter, 0, IDENTITY_PATH_BYTES_MAX, IAM_NAME_OTHERS "/!#%&'():;^~", &text)) {
        return false; /* no * ? $: a policy could not name it */
    }
    if (text != NULL && (text[0] != '/' || text[strlen(text) - 1] != '/')) {
        return query_fail(call->query, 400, "ValidationError", "%s must begin and end with a slash", parameter);
    }
    *path = text == NULL ? *path : text[1] == '\0' ? SLICE_EMPTY : slice_str(text);
    return true;
}

static bool is_reserved(enum identity_kind kind, struct slice name)
{
    bool is = s3_names_equal(name, slice_str(ACCOUNT_ROOT_NAME));
    for (size_t i = 0; i < POLICY_CANNED_COUNT && kind == IDENTITY_POLICY; i++) {
        const char *canned = policy_canned_name(i);
        /* Accounts could name a policy Administrator before the built-in one existed. The two have different ARNs. */
        is = is || (strcmp(canned, POLICY_ADMINISTRATOR) != 0 && s3_names_equal(name, identity_short_name(slice_str(canned))));
    }
    return is;
}

bool iam_new_name_read(struct iam_call *call, const char *parameter, struct slice *ret_name)
{
    const enum identity_kind kind = call->action->kind;
    const size_t most = kind == IDENTITY_USER || kind == IDENTITY_ROLE ? USER_NAME_BYTES_MAX : IDENTITY_NAME_BYTES_MAX;
    const char *text;
    if (!query_text_check(call->query, parameter, 1, most, IAM_NAME_OTHERS, &text)) {
        return false;
    }
    *ret_name = slice_str(text);
    return !is_reserved(kind, *ret_name) || query_fail(call->query, 400, "InvalidInput", "The name %s is reserved: choose another", text);
}

bool iam_description_read(struct iam_call *call, struct slice *description)
{
    const char *text;
    if (!query_text_check(call->query, "Description", 0, IAM_DESCRIPTION_CHARACTERS_MAX, NULL, &text)) {
        return false;
    }
    *description = text != NULL ? slice_str(text) : *description;
    return true;
}

static bool principal_exists(void *data, struct slice name)
{
    return identity_account(data, ACCOUNT_BY_PRINCIPAL, name) != NULL;
}

bool iam_document_read(struct iam_call *call, const char *parameter, enum policy_kind kind, struct slice *ret_text)
{
    const struct policy_scope scope = { .kind = kind,
                                        .principal_exists = principal_exists,
                                        .data = call->set,
                                        .is_new = true,
                                        .star_is_iam = true,
                                        .author = call->query->principal };
    struct policy *policy = NULL;
    struct error e = ERROR_INIT;
    char where[POLICY_FLAW_BYTES];
    const char *text;
    if (!query_text_check(call->query, parameter, 1, SIZE_MAX, NULL, &text)) {
        return false;
    }
    *ret_text = slice_str(text);
    if (ret_text->len > POLICY_TEXT_BYTES_MAX) {
        return iam_full(call, "PolicySize", POLICY_TEXT_BYTES_MAX);
    }
    if (policy_parse(*ret_text, &scope, &policy, &e) != ERRC_OK) {
        return policy_flaw(*ret_text, where)
                   ? query_fail(call->query, 400, "MalformedPolicyDocument", "The policy is not valid JSON: %s", where)
                   : query_fail(call->query, 400, "MalformedPolicyDocument", "%s", e.text);
    }
    const bool is_newer = policy_needs_level_11(policy);
    policy_destroy(policy);
    const enum errc rc = is_newer ? service_level_check(call->query->process, "Policies with unknown actions", LEVEL_MINIO, &e) : ERRC_OK;
    if (rc != ERRC_OK && rc != ERRC_CONFLICT) {
        return query_fail(call->query, 503, "ServiceUnavailable", "%s", e.text);
    }
    return rc == ERRC_OK || query_fail(call->query, 400, "MalformedPolicyDocument", "%s", e.text);
}

bool iam_choice_read(struct iam_call *call, const char *parameter, const char *const *words, size_t *ret_index)
{
    const char *text = query_text(call->query, parameter);
    struct enc all = ENC_INIT;
    for (*ret_index = 0; words[*ret_index] != NULL; (*ret_index)++) {
        if (text == NULL || strcmp(text, words[*ret_index]) == 0) {
            enc_free(&all);
            return true;
        }
        enc_format(&all, " %s", words[*ret_index]);
    }
    const struct slice said = query_keep(call->query, &all);
    return query_fail(call->query, 400, "ValidationError", "%s must be one of:%.*s", parameter, IAM_TEXT(said));
}

bool iam_flag_read(struct iam_call *call, const char *parameter, bool *ret_flag)
{
    size_t index;
    const bool ok = iam_choice_read(call, parameter, (const char *const[]){ "false", "true", NULL }, &index);
    *ret_flag = index == 1;
    return ok;
}

bool iam_revision_check(struct iam_call *call, struct slice document)
{
    const char *expected = query_text(call->query, "IfRevision");
    if (expected == NULL) {
        return true;
    }
    if (!revision_is_valid(slice_str(expected))) {
        return query_fail(call->query, 400, "ValidationError", "IfRevision must be the SHA-256 of the document in hex, or none.");
    }
    return revision_matches(slice_str(expected), policy_written_strip(document)) ||
           query_fail(call->query, 412, "PreconditionFailed", REVISION_MISMATCH);
}
