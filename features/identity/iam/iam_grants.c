#include "features/identity/iam/iam_grants.h"

#include "features/identity/iam/iam_page.h"
#include "features/identity/iam/iam_shapes.h"

static bool is_not_operators(struct iam_call *call, struct slice policy)
{
    return !iam_is_operators(call, policy) ||
           query_fail(call->query, 403, "AccessDenied", "The operator assigned this policy, and only the operator can remove it");
}

static const struct identity *attachable_find(struct iam_call *call, const char *parameter)
{
    const struct identity *policy = iam_find(call, IDENTITY_POLICY, parameter);
    if (policy != NULL && policy->damage != ERRC_OK) {
        (void)query_fail(call->query, 400, "PolicyNotAttachable", "This program cannot read the policy: create a new version of it");
        return NULL;
    }
    return policy;
}

/* Also of a policy that the caller does not see. */
static bool is_called(struct iam_call *call, struct slice policy, const char *arn)
{
    const struct identity *found = identity_set_find(call->set, IDENTITY_POLICY, policy);
    return found != NULL && slice_equal_str(iam_arn(call, found), arn);
}

/* ---- attached ---- */

bool iam_attach(struct iam_call *call)
{
    struct identity *holder = call->target;
    const struct identity *policy = attachable_find(call, "PolicyArn");
    if (policy == NULL) {
        return false;
    }
    const uint32_t index = iam_index(holder->attached, holder->attached_count, policy->name);
    if (index == IDENTITY_ATTACHED_MAX) {
        return iam_full(call, iam_word(call, "PoliciesPer", holder->kind, ""), IDENTITY_ATTACHED_MAX);
    }
    call->change->same = index < holder->attached_count;
    holder->attached[index] = policy->name;
    holder->attached_count += call->change->same ? 0 : 1;
    return true;
}

bool iam_detach(struct iam_call *call)
{
    struct identity *holder = call->target;
    const char *arn;
    if (!query_arn(call->query, "PolicyArn", &arn)) {
        return false;
    }
    for (uint32_t i = 0; i < holder->attached_count; i++) {
        if (is_called(call, holder->attached[i], arn)) {
            iam_remove(holder->attached, sizeof(holder->attached[0]), &holder->attached_count, i);
            return is_not_operators(call, call->entity->attached[i]);
        }
    }
    return iam_absent(call, "attached policy", arn);
}

static void attached_write(struct iam_call *call, size_t index)
{
    const struct identity *policy = identity_set_find(call->set, IDENTITY_POLICY, call->entity->attached[index]);
    s3_xml_element(call->out, "PolicyName", identity_short_name(policy->name));
    s3_xml_element(call->out, "PolicyArn", iam_arn(call, policy));
}

bool iam_attached_list(struct iam_call *call)
{
    const struct identity *holder = call->entity;
    struct slice keys[IDENTITY_ATTACHED_MAX];
    struct iam_page page;
    if (!iam_page_begin(call, &page)) {
        return false;
    }
    for (uint32_t i = 0; i < holder->attached_count; i++) {
        const struct identity *policy = identity_set_find(call->set, IDENTITY_POLICY, holder->attached[i]);
        keys[i] = policy != NULL && iam_page_has_path(&page, policy) ? policy->name : SLICE_EMPTY;
    }
    return iam_page_of_keys(call, "AttachedPolicies", keys, holder->attached_count, attached_write);
}

/* ---- of its own ---- */

/* *ret_index: their count, where it has none of that name. */
static bool inline_find(struct iam_call *call, const char **ret_name, uint32_t *ret_index)
{
    const struct identity *holder = call->entity;
    if (!query_text_check(call->query, "PolicyName", 1, IDENTITY_NAME_BYTES_MAX, IAM_NAME_OTHERS, ret_name)) {
        return false;
    }
    *ret_index = 0;
    while (*ret_index < holder->inline_count && !slice_equal_str(holder->inlines[*ret_index].name, *ret_name)) {
        (*ret_index)++;
    }
    return true;
}

static bool inline_need(struct iam_call *call, uint32_t *ret_index)
{
    const char *name;
    return inline_find(call, &name, ret_index) && (*ret_index < call->entity->inline_count || iam_absent(call, "inline policy", name));
}

bool iam_inline_put(struct iam_call *call)
{
    struct identity *holder = call->target;
    struct slice text;
    const char *name;
    uint32_t index;
    if (!inline_find(call, &name, &index) || !iam_document_read(call, "PolicyDocument", POLICY_IDENTITY, &text)) {
        return false;
    }
    if (!iam_revision_check(call, index < holder->inline_count ? holder->inlines[index].text : SLICE_EMPTY)) {
        return false;
    }
    if (index == IDENTITY_INLINE_MAX) {
        return iam_full(call, iam_word(call, "InlinePoliciesPer", holder->kind, ""), IDENTITY_INLINE_MAX);
    }
    holder->inlines[index] = (struct identity_document){ .name = slice_str(name), .text = text, .star_is_iam = true, .is_strict = true };
    holder->inline_count += index == holder->inline_count ? 1 : 0;
    return true;
}

bool iam_inline_get(struct iam_call *call)
{
    const struct identity *holder = call->entity;
    uint32_t index;
    if (!inline_need(call, &index)) {
        return false;
    }
    s3_xml_element(call->out, iam_word(call, "", holder->kind, "Name"), identity_short_name(holder->name));
    s3_xml_element(call->out, "PolicyName", holder->inlines[index].name);
    iam_document_write(call->out, "PolicyDocument", holder->inlines[index].text);
    return true;
}

bool iam_inline_delete(struct iam_call *call)
{
    uint32_t index;
    if (!inline_need(call, &index)) {
        return false;
    }
    iam_remove(call->target->inlines, sizeof(call->target->inlines[0]), &call->target->inline_count, index);
    return true;
}

static void inline_write(struct iam_call *call, size_t index)
{
    s3_xml_text(call->out, call->entity->inlines[index].name);
}

bool iam_inline_list(struct iam_call *call)
{
    struct slice keys[IDENTITY_INLINE_MAX];
    for (uint32_t i = 0; i < call->entity->inline_count; i++) {
        keys[i] = call->entity->inlines[i].name;
    }
    return iam_page_of_keys(call, "PolicyNames", keys, call->entity->inline_count, inline_write);
}

/* ---- boundaries ---- */

bool iam_boundary_put(struct iam_call *call)
{
    const char *arn = query_text(call->query, "PermissionsBoundary");
    if (arn != NULL && is_called(call, call->target->boundary, arn)) {
        return true;
    }
    const struct identity *policy = is_not_operators(call, call->target->boundary) ? attachable_find(call, "PermissionsBoundary") : NULL;
    if (policy != NULL) {
        call->target->boundary = policy->name;
    }
    return policy != NULL;
}

bool iam_boundary_begin(struct iam_call *call)
{
    call->target->boundary = iam_callers_bound(call);
    return query_text(call->query, "PermissionsBoundary") == NULL || iam_boundary_put(call);
}

bool iam_boundary_delete(struct iam_call *call)
{
    call->target->boundary = SLICE_EMPTY;
    return call->entity->boundary.len > 0 ? is_not_operators(call, call->entity->boundary)
                                          : query_fail(call->query, 404, "NoSuchEntity", "The user or role has no permissions boundary.");
}
