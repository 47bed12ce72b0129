/* policy_evaluate - which statement of a policy decides about a request. Source: S3-SURFACE 4.17. */
#include "common/base/mem.h"
#include "gateway/access/policy/minio_action.h"
#include "gateway/access/policy/policy_document.h"
#include "gateway/access/policy/policy_names.h"

#include <strings.h>

static bool principal_is(const struct policy_principal *named, const struct principal *principal)
{
    switch (named->form) {
    case POLICY_PRINCIPAL_ANYONE: return true;
    case POLICY_PRINCIPAL_ACCOUNT: return slice_equal(named->name, principal->account.number);
    case POLICY_PRINCIPAL_CANONICAL: return slice_equal(named->name, principal->account.canonical_id);
    case POLICY_PRINCIPAL_ARN: return slice_equal(named->name, principal->arn) || slice_equal(named->name, principal->role_arn);
    case POLICY_PRINCIPAL_USER_NAME: return principal->kind == PRINCIPAL_USER && slice_equal(named->name, principal_full_name(principal));
    case POLICY_PRINCIPAL_FEDERATED:
    case POLICY_PRINCIPAL_SERVICE: break;
    }
    return false;
}

/* In NotPrincipal an account stands for its root alone: AWS refuses its other users unless they are named themselves. */
static bool principal_spared(const struct policy_principal *named, const struct principal *principal)
{
    bool is_account = named->form == POLICY_PRINCIPAL_ACCOUNT || named->form == POLICY_PRINCIPAL_CANONICAL;
    return principal_is(named, principal) && (!is_account || principal->kind == PRINCIPAL_ROOT || principal->owns_account);
}

static bool names_enough(const struct policy_principal *named, const struct principal *principal, enum policy_naming naming)
{
    switch (naming) {
    case POLICY_NAMES_ANYHOW: break;
    case POLICY_NAMES_HIM: return named->form != POLICY_PRINCIPAL_ACCOUNT && named->form != POLICY_PRINCIPAL_CANONICAL;
    case POLICY_NAMES_HIS_ARN: return named->form == POLICY_PRINCIPAL_USER_NAME || slice_equal(named->name, principal->arn);
    }
    return true;
}

/* A later holder of a name gains nothing from it, and is still denied by it. */
static bool principals_match(const struct policy_statement *statement, const struct policy_request *request, enum policy_naming naming)
{
    const struct principal *principal = request->principal;
    const struct policy_principals *principals = &statement->principals;
    const bool favours = statement->effect == POLICY_ALLOW || principals->negated;
    for (size_t i = 0; i < principals->count; i++) {
        const struct policy_principal *named = &principals->items[i];
        if (named->form == POLICY_PRINCIPAL_ANYONE && request->ignores_public && statement->effect == POLICY_ALLOW &&
            !principals->negated) {
            continue;
        }
        const bool is_named = principals->negated ? principal_spared(named, principal)
                                                  : principal_is(named, principal) && names_enough(named, principal, naming);
        if (is_named && (!favours || name_pin_admits(named->pin, policy_pinned_id(principal)))) {
            return !principals->negated;
        }
    }
    return principals->negated;
}

bool policy_addresses(const struct policy *policy, const struct principal *principal)
{
    for (size_t i = 0; i < policy->statement_count; i++) {
        const struct policy_statement *statement = &policy->statements[i];
        for (size_t k = 0; statement->effect == POLICY_ALLOW && k < statement->principals.count; k++) {
            const struct policy_principal *named = &statement->principals.items[k];
            if (principal_is(named, principal) && (named->form != POLICY_PRINCIPAL_ANYONE || statement->condition_count == 0)) {
                return true;
            }
        }
    }
    return false;
}

/* Of a service or a provider. */
static bool outsider_match(const struct policy_statement *statement, enum policy_principal_form form, struct slice name)
{
    const struct policy_principals *principals = &statement->principals;
    bool is_named = false, is_anyone = false;
    for (size_t i = 0; i < principals->count; i++) {
        const struct policy_principal *named = &principals->items[i];
        is_named = is_named || (named->form == form && slice_equal(named->name, name));
        is_anyone = is_anyone || named->form == POLICY_PRINCIPAL_ANYONE;
    }
    return statement->effect == POLICY_DENY ? (is_named || is_anyone) != principals->negated : is_named && !principals->negated;
}

static bool asker_match(const struct policy_statement *statement, const struct policy_request *request)
{
    if (request->service.len > 0) {
        return outsider_match(statement, POLICY_PRINCIPAL_SERVICE, request->service);
    }
    if (request->provider.len > 0) {
        return outsider_match(statement, POLICY_PRINCIPAL_FEDERATED, request->provider);
    }
    const enum policy_naming naming = statement->effect == POLICY_ALLOW ? request->naming : POLICY_NAMES_ANYHOW;
    return principals_match(statement, request, naming);
}

static bool key_starts(struct slice key, const char *prefix)
{
    size_t len = strlen(prefix);
    return key.len >= len && strncasecmp((const char *)key.data, prefix, len) == 0;
}

/* The service that an Allow has to name to give this action (struct policy_scope); NULL: "*" will do. */
static const char *service_to_name(const struct policy *policy, const struct policy_request *request)
{
    if (request->is_limit || slice_starts(request->action, slice_str("s3:"))) {
        return NULL;
    }
    if (key_starts(request->action, "cairn:")) {
        return "cairn:";
    }
    return policy->star_is_iam ? NULL : key_starts(request->action, "iam:") ? "iam:" : key_starts(request->action, "kms:") ? "kms:" : NULL;
}

static bool action_is_named(const struct policy_patterns *actions, struct policy_view *view, const char *service)
{
    for (size_t i = 0; i < actions->count && !actions->negated; i++) {
        const struct slice pattern = actions->items[i].text;
        if (key_starts(pattern, service) && policy_text_matches(pattern, view->request->action, true, &view->steps)) {
            return true;
        }
    }
    return false;
}

/* After policy_pattern_may_fit(). */
static bool pattern_fits(const struct policy_pattern *pattern, struct policy_view *view, struct slice text, bool any_case)
{
    struct slice expanded = pattern->text;
    if (expanded.len == pattern->head_bytes + 1 && expanded.data[pattern->head_bytes] == PATTERN_MANY) { /* most are a prefix */
        const struct slice head = slice_of(expanded.data, pattern->head_bytes);
        view->steps += head.len / POLICY_STEP_BYTES;
        return slice_starts(text, head) || (any_case && policy_names_equal(head, slice_of(text.data, head.len)));
    }
    return (pattern->pieces == NULL || policy_view_expand(view, pattern, &expanded)) &&
           policy_text_matches(expanded, text, any_case, &view->steps);
}

static inline bool patterns_match(const struct policy_patterns *patterns, struct policy_view *view, struct slice text, bool any_case)
{
    for (size_t i = 0; i < patterns->count; i++) {
        if (policy_pattern_may_fit(&patterns->items[i], text) && pattern_fits(&patterns->items[i], view, text, any_case)) {
            return !patterns->negated;
        }
    }
    return patterns->negated;
}

static bool patterns_may_match(const struct policy_patterns *patterns, struct slice text)
{
    bool may = patterns->negated;
    for (size_t i = 0; i < patterns->count && !may; i++) {
        may = policy_pattern_may_fit(&patterns->items[i], text);
    }
    return may;
}

/* A policy that comes from AWS must not allow more here: its author could not know these actions. */
static bool own_action_is_named(const struct policy_patterns *actions, struct policy_view *view)
{
    for (size_t i = 0; i < actions->count; i++) {
        const struct slice pattern = actions->items[i].text;
        if (policy_text_matches(pattern, view->request->action, true, &view->steps) && !policy_action_is_partial(pattern)) {
            return true;
        }
    }
    return false;
}

/* Policies that were written without MinIO's actions in mind, or stored while those meant nothing, must not come to allow them. */
static bool minio_action_matches(const struct policy *policy, const struct policy_statement *statement, struct policy_view *view)
{
    const bool allows = statement->effect == POLICY_ALLOW;
    if (allows && view->request->is_limit) {
        return action_is_named(&statement->actions, view, "");
    }
    const char *service = key_starts(view->request->action, "kms:") ? "kms:" : "admin:";
    return (policy->is_strict || !allows) && action_is_named(&statement->actions, view, service);
}

static bool action_matches(const struct policy *policy, const struct policy_statement *statement, struct policy_view *view)
{
    const struct policy_request *request = view->request;
    const bool allows = statement->effect == POLICY_ALLOW;
    if (minio_action_is(request->action)) {
        return minio_action_matches(policy, statement, view);
    }
    const char *service = allows ? service_to_name(policy, request) : NULL;
    if (service != NULL) {
        return action_is_named(&statement->actions, view, service);
    }
    if (!patterns_match(&statement->actions, view, request->action, true)) {
        return false;
    }
    const bool must_be_named = allows && policy->is_strict && !statement->actions.negated && policy_action_is_own(request->action);
    return !must_be_named || own_action_is_named(&statement->actions, view);
}

/* The tags of a role's sessions are not known before there is one. */
static bool follows_from_principal(struct slice key, const struct principal *principal)
{
    if (key_starts(key, "aws:PrincipalTag/")) {
        return principal->kind != PRINCIPAL_ROLE && principal->kind != PRINCIPAL_FEDERATED;
    }
    return key_starts(key, "aws:PrincipalA") || key_starts(key, "aws:PrincipalType") || key_starts(key, "aws:username") ||
           (key_starts(key, "aws:userid") && principal->kind != PRINCIPAL_ROLE);
}

static bool condition_holds(const struct policy_statement *statement, const struct policy_condition *condition, struct policy_view *view)
{
    const struct policy_request *request = view->request;
    if (request->assume == POLICY_ASSUME_NOTHING || follows_from_principal(condition->key, request->principal)) {
        return policy_condition_holds(condition, view, statement->effect == POLICY_DENY);
    }
    return (request->assume == POLICY_ASSUME_BEST) == (statement->effect == POLICY_ALLOW);
}

static bool describes_resource(struct slice key)
{
    return key_starts(key, "iam:") || key_starts(key, "kms:") || key_starts(key, "aws:Resource") || key_starts(key, "aws:RequestTag/") ||
           key_starts(key, "aws:TagKeys");
}

/* Judges by the text before the first wildcard, and so errs towards true. */
static bool patterns_may_reach(const struct policy_patterns *patterns, struct slice prefix)
{
    bool may = patterns->negated;
    for (size_t i = 0; i < patterns->count && !may; i++) {
        const struct policy_pattern *pattern = &patterns->items[i];
        const struct slice head =
            slice_of(pattern->pieces != NULL ? pattern->pieces[0].text.data : pattern->text.data, pattern->head_bytes);
        may = slice_starts(head, prefix) || slice_starts(prefix, head);
    }
    return may;
}

static bool denies_some_resource(const struct policy *policy, const struct policy_statement *statement, struct policy_view *view)
{
    view->steps += 1 + statement->actions.count + statement->resources.count + statement->condition_count;
    bool denies = statement->effect == POLICY_DENY && action_matches(policy, statement, view) &&
                  patterns_may_reach(&statement->resources, view->request->resource);
    for (size_t i = 0; i < statement->condition_count && denies; i++) {
        denies = describes_resource(statement->conditions[i].key) || condition_holds(statement, &statement->conditions[i], view);
    }
    return denies;
}

/* What costs least comes first; conditions last, for their keys may have to be fetched. */
static bool statement_matches(const struct policy *policy, const struct policy_statement *statement, struct policy_view *view)
{
    const struct policy_request *request = view->request;
    if (request->is_of_any_resource) {
        return denies_some_resource(policy, statement, view);
    }
    view->steps += 1 + statement->resources.count;
    if (!patterns_may_match(&statement->resources, request->resource)) {
        return false;
    }
    view->steps += statement->actions.count + statement->principals.count + statement->resources.count + statement->condition_count;
    if (!action_matches(policy, statement, view) || (policy->kind != POLICY_IDENTITY && !asker_match(statement, request)) ||
        !patterns_match(&statement->resources, view, request->resource, false)) {
        return false;
    }
    for (size_t i = 0; i < statement->condition_count; i++) {
        if (!condition_holds(statement, &statement->conditions[i], view)) {
            return false;
        }
    }
    return true;
}

struct policy_decision policy_evaluate(const struct policy *policy, const struct policy_request *request)
{
    struct policy_decision decision = { .effect = POLICY_NONE };
    struct policy_view view;
    policy_view_init(&view, request);
    for (size_t i = 0; i < policy->statement_count && decision.effect != POLICY_DENY; i++) {
        const struct policy_statement *statement = &policy->statements[i];
        if (statement->effect != decision.effect && statement_matches(policy, statement, &view)) {
            decision = (struct policy_decision){ statement->effect, i + 1, statement->sid };
        }
        if (view.failed || view.steps >= POLICY_STEPS_MAX) { /* whether this statement matches isn't known, and it may forbid */
            decision = (struct policy_decision){ POLICY_DENY, i + 1, statement->sid };
        }
    }
    policy_view_done(&view);
    return decision;
}

static unsigned key_wants(struct slice key)
{
    static const struct {
        const char *prefix;
        enum policy_want want;
    } groups[] = {
        { "s3:ExistingObjectTag/", POLICY_WANTS_EXISTING_TAGS },
        { "s3:RequestObjectTag", POLICY_WANTS_OBJECT_TAGS },
        { "s3:VersionId", POLICY_WANTS_VERSION_ID },
        { "s3:object-lock-", POLICY_WANTS_LOCK },
        { "s3:LocationConstraint", POLICY_WANTS_LOCATION },
        { "aws:RequestTag/", POLICY_WANTS_BUCKET_TAGS },
        { "aws:TagKeys", POLICY_WANTS_BUCKET_TAGS },
        { "s3:InventoryAccessibleOptionalFields", POLICY_WANTS_INVENTORY_FIELDS },
        { "s3:x-amz-server-side-encryption", POLICY_WANTS_ENCRYPTION },
        { "s3:x-amz-", POLICY_WANTS_OTHER_HEADERS }, /* the first prefix that fits counts */
    };
    for (size_t i = 0; i < sizeof(groups) / sizeof(groups[0]); i++) {
        if (key_starts(key, groups[i].prefix)) {
            return groups[i].want;
        }
    }
    return 0;
}

static unsigned variables_want(const struct policy_pattern *patterns, size_t count)
{
    unsigned wants = 0;
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < patterns[i].piece_count; j++) {
            wants |= key_wants(patterns[i].pieces[j].key);
        }
    }
    return wants;
}

void policy_keys_mark(struct policy *policy)
{
    for (const struct policy_statement *at = policy->statements; at < policy->statements + policy->statement_count; at++) {
        policy->wants |= variables_want(at->resources.items, at->resources.count);
        for (size_t i = 0; i < at->condition_count; i++) {
            policy->wants |= key_wants(at->conditions[i].key) | variables_want(at->conditions[i].values, at->conditions[i].value_count);
        }
    }
}

bool policy_wants(const struct policy *policy, unsigned wants)
{
    return (policy->wants & wants) != 0;
}

bool policy_has_denial(const struct policy *policy)
{
    for (size_t i = 0; policy != NULL && i < policy->statement_count; i++) {
        if (policy->statements[i].effect == POLICY_DENY) {
            return true;
        }
    }
    return false;
}

void policy_destroy(struct policy *policy)
{
    if (policy != NULL) {
        arena_done(&policy->arena);
        mem_free(policy);
    }
}
