#include "gateway/access/policy/policy_view.h"

#include "gateway/access/session_token.h"

/* Real policies need a few hundred bytes. More than this takes a policy of thousands of variables. */
#define EXPANDED_BYTES_MAX ((size_t)256 * 1024)

void policy_view_init(struct policy_view *view, const struct policy_request *request)
{
    *view = (struct policy_view){ .request = request, .steps = request->budget != NULL ? request->budget->steps : 0 };
    arena_init(&view->arena, EXPANDED_BYTES_MAX);
}

void policy_view_done(struct policy_view *view)
{
    if (view->request->budget != NULL) {
        view->request->budget->steps = view->failed ? POLICY_STEPS_MAX : view->steps;
    }
    arena_done(&view->arena);
}

/* AWS "IAM policy elements: Variables and tags", Principal key values. */
static struct slice principal_type(const struct principal *principal)
{
    switch (principal->kind) {
    case PRINCIPAL_ANONYMOUS: return slice_str("Anonymous");
    case PRINCIPAL_USER: return slice_str("User");
    case PRINCIPAL_ROOT: return slice_str("Account");
    case PRINCIPAL_ROLE: return slice_str("AssumedRole");
    case PRINCIPAL_FEDERATED: return slice_str("FederatedUser");
    }
    return SLICE_EMPTY;
}

static struct slice principal_user_id(const struct principal *principal)
{
    return principal->kind == PRINCIPAL_ANONYMOUS ? slice_str("anonymous") : principal->user_id;
}

static inline bool key_is(struct slice key, const char *name)
{
    return key.len == strlen(name) && policy_names_equal(key, slice_str(name));
}

/* False: the key isn't about the principal. */
static bool principal_value(const struct principal *principal, struct slice key, struct slice *ret)
{
    if (key_is(key, "aws:username")) {
        *ret = principal->name;
    } else if (key_is(key, "aws:userid")) {
        *ret = principal_user_id(principal);
    } else if (key_is(key, "aws:PrincipalArn")) {
        *ret = principal->role_arn.len > 0 ? principal->role_arn : principal->arn;
    } else if (key_is(key, "aws:PrincipalAccount")) {
        *ret = principal->account.number;
    } else if (key_is(key, "aws:PrincipalType")) {
        *ret = principal_type(principal);
    } else {
        return false;
    }
    return true;
}

bool policy_view_values(struct policy_view *view, struct slice key, struct slice *room, struct policy_values *ret)
{
    *ret = (struct policy_values){ NULL, 0 };
    view->steps += POLICY_LOOKUP_STEPS + view->request->lookup_steps + view->request->principal->key_count;
    if (view->steps >= POLICY_STEPS_MAX) {
        return false;
    }
    if (principal_value(view->request->principal, key, room)) {
        *ret = (struct policy_values){ room, room->len > 0 ? 1 : 0 };
        return ret->count > 0;
    }
    const struct principal *principal = view->request->principal;
    for (size_t i = 0; i < principal->key_count; i++) {
        if (policy_names_equal(key, principal->keys[i].name)) {
            *ret = (struct policy_values){ principal->keys[i].values, principal->keys[i].count };
            return true;
        }
    }
    return view->request->value(view->request->data, key, ret) && ret->count > 0;
}

bool policy_view_is_partial(struct policy_view *view, struct slice key)
{
    const struct session_token *session = view->request->principal->session;
    const bool has_claims = view->request->provider.len > 0 || (session != NULL && session->claims.len > 0);
    struct policy_values partial;
    struct slice room = SLICE_EMPTY;
    if (!has_claims || !policy_view_values(view, slice_str(SESSION_PARTIAL_KEYS), &room, &partial)) {
        return false;
    }
    view->steps += partial.count * (1 + key.len / POLICY_STEP_BYTES);
    for (size_t i = 0; i < partial.count; i++) {
        if (policy_names_equal(key, partial.items[i])) {
            return true;
        }
    }
    return false;
}

static bool single_value(void *data, struct slice key, struct slice *ret)
{
    struct policy_values values;
    struct slice room = SLICE_EMPTY;
    if (!policy_view_values(data, key, &room, &values) || values.count != 1 || policy_view_is_partial(data, key)) {
        return false;
    }
    *ret = values.items[0];
    ((struct policy_view *)data)->steps += ret->len / POLICY_STEP_BYTES;
    return true;
}

bool policy_view_expand(struct policy_view *view, const struct policy_pattern *pattern, struct slice *ret)
{
    enum errc rc = policy_pattern_expand(pattern, single_value, view, &view->arena, ret);
    view->failed = view->failed || rc == ERRC_LIMIT;
    view->steps += rc == ERRC_OK ? ret->len / POLICY_STEP_BYTES : 0;
    return rc == ERRC_OK;
}
