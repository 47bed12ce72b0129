/* policy_evaluate - which statement of a policy decides about a request. Source: S3-SURFACE 4.17. */
#include "common/base/mem.h"
#include "gateway/access/policy_document.h"

#include <strings.h>

static bool principal_is(const struct policy_principal *named, const struct principal *principal)
{
    switch (named->form) {
    case POLICY_PRINCIPAL_ANYONE: return true;
    case POLICY_PRINCIPAL_ACCOUNT: return slice_equal(named->name, principal->account.number);
    case POLICY_PRINCIPAL_CANONICAL: return slice_equal(named->name, principal->account.canonical_id);
    case POLICY_PRINCIPAL_ARN: return slice_equal(named->name, principal->arn);
    case POLICY_PRINCIPAL_USER_NAME: return slice_equal(named->name, principal->name);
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

static bool principals_match(const struct policy_principals *principals, const struct principal *principal)
{
    for (size_t i = 0; i < principals->count; i++) {
        const struct policy_principal *named = &principals->items[i];
        if (principals->negated ? principal_spared(named, principal) : principal_is(named, principal)) {
            return !principals->negated;
        }
    }
    return principals->negated;
}

static bool service_match(const struct policy_statement *statement, struct slice service)
{
    const struct policy_principals *principals = &statement->principals;
    bool is_named = false, is_anyone = false;
    for (size_t i = 0; i < principals->count; i++) {
        const struct policy_principal *named = &principals->items[i];
        is_named = is_named || (named->form == POLICY_PRINCIPAL_SERVICE && slice_equal(named->name, service));
        is_anyone = is_anyone || named->form == POLICY_PRINCIPAL_ANYONE;
    }
    return statement->effect == POLICY_DENY ? (is_named || is_anyone) != principals->negated : is_named && !principals->negated;
}

static bool asker_match(const struct policy_statement *statement, const struct policy_request *request)
{
    return request->service.len > 0 ? service_match(statement, request->service)
                                    : principals_match(&statement->principals, request->principal);
}

static bool patterns_match(const struct policy_patterns *patterns, struct policy_view *view, struct slice text, bool any_case)
{
    for (size_t i = 0; i < patterns->count; i++) {
        struct slice pattern;
        if (policy_view_expand(view, &patterns->items[i], &pattern) && policy_text_matches(pattern, text, any_case, &view->steps)) {
            return !patterns->negated;
        }
    }
    return patterns->negated;
}

/* What costs least comes first; conditions last, for their keys may have to be fetched. */
static bool statement_matches(const struct policy *policy, const struct policy_statement *statement, struct policy_view *view)
{
    const struct policy_request *request = view->request;
    if (!patterns_match(&statement->actions, view, request->action, true)
        || (policy->kind == POLICY_BUCKET && !asker_match(statement, request))
        || !patterns_match(&statement->resources, view, request->resource, false)) {
        return false;
    }
    for (size_t i = 0; i < statement->condition_count; i++) {
        if (!policy_condition_holds(&statement->conditions[i], view)) {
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
        if (view.failed || view.steps >= PATTERN_STEPS_MAX) { /* whether this statement matches isn't known, and it may forbid */
            decision = (struct policy_decision){ POLICY_DENY, i + 1, statement->sid };
        }
    }
    policy_view_done(&view);
    return decision;
}

static bool key_starts(struct slice key, const char *prefix)
{
    size_t len = strlen(prefix);
    return key.len >= len && strncasecmp((const char *)key.data, prefix, len) == 0;
}

static bool patterns_want(const struct policy_pattern *patterns, size_t count, const char *prefix)
{
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < patterns[i].piece_count; j++) {
            if (key_starts(patterns[i].pieces[j].key, prefix)) {
                return true;
            }
        }
    }
    return false;
}

static bool statement_wants(const struct policy_statement *statement, const char *prefix)
{
    for (size_t i = 0; i < statement->condition_count; i++) {
        const struct policy_condition *condition = &statement->conditions[i];
        if (key_starts(condition->key, prefix) || patterns_want(condition->values, condition->value_count, prefix)) {
            return true;
        }
    }
    return patterns_want(statement->resources.items, statement->resources.count, prefix);
}

bool policy_wants(const struct policy *policy, const char *prefix)
{
    for (size_t i = 0; i < policy->statement_count; i++) {
        if (statement_wants(&policy->statements[i], prefix)) {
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
