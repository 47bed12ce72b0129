/* Users manage their own access keys. The admin API's functions do the work, restricted to the caller's record. */
#include "features/identity/iam/iam_call.h"
#include "features/identity/store/root_keys.h"
#include "server/admin/admin_routes.h"
#include "server/admin/security/admin_identities.h"
#include "server/console/console_actions.h"
#include "server/console/federated_keys.h"
#include "server/server.h"

#define KEY_SECONDS_MAX (3650u * 86400)

struct key_change {
    struct admin_query query;
    struct query_call *call;
};

static enum policy_effect action_effect(struct query_call *call, const struct principal *principal, const char *action,
                                        struct slice resource)
{
    struct policy_request request = query_request(call, action, resource);
    request.principal = principal;
    if (access_allows(&request, NULL)) {
        return POLICY_ALLOW;
    }
    return access_is_denied(&request) ? POLICY_DENY : POLICY_NONE;
}

/* Uses the same condition keys as IAM, and removes them afterwards because the call may ask about other resources. */
static enum policy_effect iam_effect(struct query_call *call, struct identity_set *set, const struct principal *principal,
                                     const char *action)
{
    const struct session_token *session = principal->session;
    const struct identity *user = session_acts_as_key(session) ? identity_set_find(set, IDENTITY_USER, session->source) : NULL;
    if (user == NULL) { /* IAM allows nothing to a federated user, but a Deny counts */
        return action_effect(call, principal, action, principal->arn) == POLICY_DENY ? POLICY_DENY : POLICY_NONE;
    }
    const size_t context_bytes = call->context.len;
    query_context_add(call, "aws:ResourceAccount", SLICE_EMPTY, user->account);
    iam_entity_context_add(call, set, user);
    const enum policy_effect effect = action_effect(call, principal, action, principal->arn);
    call->context.len = context_bytes;
    call->values = NULL;
    return effect;
}

/* Outside root's account, this action permits nothing. */
static enum policy_effect operator_effect(struct query_call *call, const struct principal *principal)
{
    if (!slice_equal_str(principal->account.number, ACCOUNT_ROOT)) {
        return POLICY_NONE;
    }
    return action_effect(call, principal, operator_action_text(MAY_IDENTITY_WRITE), slice_str("*"));
}

bool console_keys_are_denied(struct query_call *call, struct identity_set *set, const struct principal *principal, const char *iam_action)
{
    return console_denies(call, principal, operator_action_text(MAY_OWN_KEY_WRITE), slice_str("*")) ||
           operator_effect(call, principal) == POLICY_DENY || iam_effect(call, set, principal, iam_action) == POLICY_DENY;
}

const char *console_keys_refusal(struct query_call *call, struct identity_set *set, const struct principal *principal,
                                 const char *iam_action)
{
    const struct session_token *session = principal->session;
    const struct identity_key *key = console_parent_key(set, session);
    const enum policy_effect as_owner = action_effect(call, principal, operator_action_text(MAY_OWN_KEY_WRITE), slice_str("*"));
    const enum policy_effect as_operator = operator_effect(call, principal), by_iam = iam_effect(call, set, principal, iam_action);
    if (session->kind == SESSION_EXTERNAL && strcmp(iam_action, "iam:CreateAccessKey") == 0 &&
        federated_keys_seconds_max(set, session) == 0) {
        return "Access keys are turned off for users of your identity provider.";
    }
    if (console_keys_are_denied(call, set, principal, iam_action)) {
        return "One of your policies explicitly denies managing your own access keys.";
    }
    if (as_operator == POLICY_ALLOW || by_iam == POLICY_ALLOW) {
        return NULL;
    }
    if (principal->limits[PRINCIPAL_KEY_POLICY].applies || (key != NULL && key->expires_ms != 0)) {
        return "You signed in with a key that is restricted or expires. Such a key cannot manage other keys.";
    }
    return as_owner == POLICY_ALLOW ? NULL
                                    : "To manage your own access keys, ask an administrator for a policy that allows cairn:OwnKeyWrite.";
}

static bool authorize(struct query_call *call, struct identity_set *set, const char *iam_action)
{
    const char *refusal = console_keys_refusal(call, set, call->principal, iam_action);
    return refusal == NULL || query_fail(call, 403, "AccessDenied", "%s", refusal);
}

static bool is_federated(const struct query_call *call)
{
    return call->principal->session->kind == SESSION_EXTERNAL;
}

static const char *holder_name(struct query_call *call)
{
    const struct session_token *session = call->principal->session;
    if (is_federated(call)) {
        return federated_keys_holder(call, session);
    }
    return call->principal->kind == PRINCIPAL_ROOT ? ROOT_KEY_HOLDER
                                                   : arena_strndup(&call->arena, session->source.data, session->source.len);
}

static const struct identity *holder_find(struct query_call *call, struct identity_set *set)
{
    if (call->principal->kind == PRINCIPAL_ROOT) {
        return root_keys_holder(set);
    }
    return identity_set_find(set, IDENTITY_USER, slice_str(holder_name(call)));
}

bool console_keys_list(struct query_call *call, struct identity_set *set)
{
    const bool may_list = console_keys_refusal(call, set, call->principal, "iam:ListAccessKeys") == NULL;
    const struct identity *user = may_list ? holder_find(call, set) : NULL;
    json_t *keys = user != NULL && !federated_keys_are_revoked(set, user) ? identity_keys_json(user, call->now_ms) : json_array();
    struct error e = ERROR_INIT;
    if (identity_keys_use_add(server_of(call->process), keys, &e) != ERRC_OK) {
        json_decref(keys);
        return query_fail_unavailable(call, &e);
    }
    json_t *most = is_federated(call) ? json_integer(federated_keys_seconds_max(set, call->principal->session)) : json_null();
    return console_answer(call, json_pack("{s:o,s:o}", "keys", keys, "max_seconds", most));
}

/* Takes `body`. */
static bool change_run(struct query_call *call, admin_verb verb, json_t *body)
{
    struct key_change change = { { .server = server_of(call->process), .process = call->process, .body = body }, call };
    struct error e = ERROR_INIT;
    json_t *answer = NULL;
    (void)json_object_set_new(body, "user", json_string(holder_name(call)));
    const unsigned status = verb(&change.query, &answer, &e);
    json_decref(body);
    if (status != 200) {
        json_decref(answer);
        return console_fail(call, status, &e);
    }
    return console_answer(call, answer);
}

static struct query_call *call_of(const struct users_change *change)
{
    return container_of(change->query, const struct key_change, query)->call;
}

static unsigned holder_target(struct query_call *call, struct users_change *change)
{
    const bool is_root = call->principal->kind == PRINCIPAL_ROOT;
    if (is_federated(call)) {
        return federated_keys_target(call, change);
    }
    if (is_root && root_keys_holder(change->set) == NULL) {
        const unsigned status = identity_target_new(change, IDENTITY_USER, ROOT_KEY_HOLDER, "AIDA");
        change->target.attached[change->target.attached_count++] = slice_str(ROOT_KEY_POLICY);
        return status;
    }
    const unsigned status = identity_target(change, IDENTITY_USER, holder_name(call));
    if (status == 200 && !is_root && !slice_equal(change->target.id, call->principal->user_id)) {
        return identity_fail(change->e, 404, "Your user has been deleted.");
    }
    return status;
}

static unsigned create_decide(struct users_change *change)
{
    const unsigned status = holder_target(call_of(change), change);
    return status == 200 ? identity_key_add(change) : status;
}

static json_t *create_answer(const struct users_change *change, struct identity_set *set)
{
    struct query_call *call = call_of(change);
    (void)set;
    call->given = arena_copy(&call->arena, slice_str(change->access_key));
    return identity_key_answer(change, json_object());
}

static unsigned create_verb(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, create_decide, create_answer, ret_json, e);
}

bool console_key_create(struct query_call *call, struct identity_set *set)
{
    uint32_t seconds = is_federated(call) ? federated_keys_seconds_max(set, call->principal->session) : 0;
    if (!authorize(call, set, "iam:CreateAccessKey") ||
        !query_number(call, "DurationSeconds", 1, is_federated(call) ? seconds : KEY_SECONDS_MAX, &seconds)) {
        return false;
    }
    return change_run(call, create_verb,
                      json_pack("{s:s*,s:s*,s:s*,s:s*}", "key_name", query_text(call, "KeyName"), "description",
                                query_text(call, "Description"), "key_policy", query_text(call, "Policy"), "expires",
                                seconds > 0 ? arena_format(&call->arena, "%us", seconds) : NULL));
}

bool console_key_update(struct query_call *call, struct identity_set *set)
{
    const char *id, *status = query_text(call, "Status");
    if (!authorize(call, set, "iam:UpdateAccessKey") ||
        !query_text_check(call, "AccessKeyId", 1, IDENTITY_ACCESS_KEY_BYTES_MAX, NULL, &id)) {
        return false;
    }
    if (status == NULL || (strcmp(status, "Active") != 0 && strcmp(status, "Inactive") != 0)) {
        return query_fail(call, 400, "ValidationError", "Status must be Active or Inactive.");
    }
    return change_run(call, admin_key_state, json_pack("{s:s,s:b}", "access_key", id, "enabled", strcmp(status, "Active") == 0));
}

bool console_key_delete(struct query_call *call, struct identity_set *set)
{
    const char *id;
    return authorize(call, set, "iam:DeleteAccessKey") &&
           query_text_check(call, "AccessKeyId", 1, IDENTITY_ACCESS_KEY_BYTES_MAX, NULL, &id) &&
           change_run(call, admin_key_delete, json_pack("{s:s}", "access_key", id));
}
