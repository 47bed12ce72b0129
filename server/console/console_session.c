/* Console sessions: sign-in with keys, renewal and sign-out. Only a sign-out writes to the metadata. */
#include "common/base/digest.h"
#include "features/identity/iam/sts_actions.h"
#include "features/identity/store/users_change.h"
#include "features/identity/store/users_view.h"
#include "features/service/service_context.h"
#include "gateway/access/policy/operator_action.h"
#include "gateway/access/session_revocation.h"
#include "server/console/console_actions.h"

static json_t *admin_actions_json(struct query_call *call, const struct principal *principal)
{
    json_t *actions = json_array();
    for (enum operator_action action = MAY_ROOT_ONLY + 1; action < MAY_END; action++) {
        if (console_may_operate(call, principal, operator_action_text(action))) {
            (void)json_array_append_new(actions, json_string(operator_action_text(action)));
        }
    }
    return actions;
}

/* Whether IAM or KMS has anything for the Access page to show. */
static bool may_list_access(struct query_call *call, const struct principal *principal)
{
    static const char *const iam_actions[] = { "iam:ListUsers",
                                               "iam:ListGroups",
                                               "iam:ListRoles",
                                               "iam:ListPolicies",
                                               "iam:ListOpenIDConnectProviders",
                                               "iam:SimulatePrincipalPolicy" };
    for (size_t i = 0; i < sizeof(iam_actions) / sizeof(iam_actions[0]); i++) {
        if (session_acts_as_key(principal->session) && console_allows(call, principal, iam_actions[i], slice_str("*"))) {
            return true;
        }
    }
    return console_allows(call, principal, "kms:ListKeys", slice_str("*"));
}

static json_t *text_or_null(struct slice text)
{
    return text.len > 0 ? identity_text_json(text) : json_null();
}

static const char *kind_text(const struct principal *principal)
{
    if (principal->kind == PRINCIPAL_ROOT) {
        return "root";
    }
    return principal->kind == PRINCIPAL_USER ? "user" : "federated";
}

static json_t *user_json(struct query_call *call, struct identity_set *set, const struct principal *principal)
{
    const struct session_token *session = principal->session;
    return json_pack("{s:o,s:s,s:o,s:o,s:o,s:o,s:o,s:o,s:b,s:b,s:b,s:s?,s:s?}", "name",
                     identity_text_json(principal->name.len > 0 ? principal->name : session->name), "kind", kind_text(principal), "arn",
                     identity_text_json(principal->arn), "account", identity_text_json(principal->account.number), "account_name",
                     identity_text_json(principal->account.display_name), "provider", text_or_null(session->provider), "access_key",
                     text_or_null(session->parent_key), "admin_actions", admin_actions_json(call, principal), "may_use_iam",
                     session_acts_as_key(session), "may_list_access", may_list_access(call, principal), "may_see_usage",
                     console_may_see_usage(call, principal), "own_keys_refusal",
                     console_keys_refusal(call, set, principal, "iam:CreateAccessKey"), "password_refusal",
                     console_password_refusal(call, set, principal));
}

static void session_write(struct query_call *call, struct identity_set *set, struct slice token, const struct principal *principal)
{
    const struct session_token *session = principal->session;
    (void)console_answer(call, json_pack("{s:o,s:o,s:o,s:I,s:I,s:o}", "access_key", identity_text_json(session->access_key), "secret_key",
                                         identity_text_json(session->secret_key), "session_token", identity_text_json(token), "expires_ms",
                                         (json_int_t)session->expires_ms, "ends_ms", (json_int_t)session->ends_ms, "user",
                                         user_json(call, set, principal)));
}

static bool keys_issue(struct query_call *call, struct identity_set *set, struct session_token *session)
{
    const uint64_t usual_ms = call->now_ms + STS_SECONDS_USUAL * UINT64_C(1000);
    session->expires_ms = usual_ms < session->ends_ms ? usual_ms : session->ends_ms;
    return sts_session_issue_as(call, set, session, session_write);
}

bool console_session_begin(struct query_call *call, struct identity_set *set, struct session_token *session, uint64_t ends_ms)
{
    const uint64_t latest_ms = call->now_ms + SESSION_CONSOLE_SECONDS_MAX * UINT64_C(1000);
    char id[CREDENTIALS_ID_BYTES + 1];
    credentials_id_make(call->process->env, "ACON", id);
    session->use = SESSION_FOR_CONSOLE;
    session->sign_in = arena_copy(&call->arena, slice_str(id));
    session->issued_ms = call->now_ms;
    session->ends_ms = ends_ms != 0 && ends_ms < latest_ms ? ends_ms : latest_ms;
    return keys_issue(call, set, session);
}

const struct identity_key *console_parent_key(struct identity_set *set, const struct session_token *session)
{
    const struct identity *user = session->source.len > 0 ? identity_set_find(set, IDENTITY_USER, session->source) : NULL;
    for (uint32_t i = 0; user != NULL && i < user->key_count; i++) {
        if (slice_equal(user->keys[i].access_key, session->parent_key)) {
            return &user->keys[i];
        }
    }
    return NULL;
}

bool console_sign_in(struct query_call *call, struct identity_set *set)
{
    struct session_token session;
    uint8_t hash[SHA256_BYTES];
    if (call->principal->session != NULL) {
        return query_fail(call, 403, "AccessDenied", "These keys cannot sign in. Use a user's permanent keys, or your identity provider.");
    }
    if (!sts_own_session(call, set, SESSION_USER, &session)) {
        return false;
    }
    const struct identity_key *key = console_parent_key(set, &session);
    if (key != NULL) {
        sha256_once(key->secret_key.data, key->secret_key.len, hash);
        session.parent_hash = slice_of(hash, sizeof(hash));
    }
    return console_session_begin(call, set, &session, key != NULL ? key->expires_ms : 0);
}

/* The time of issue stays, so that a renewal cannot escape a Deny on aws:TokenIssueTime. */
bool console_session_renew(struct query_call *call, struct identity_set *set)
{
    struct session_token session = *call->principal->session;
    return keys_issue(call, set, &session);
}

bool console_session_get(struct query_call *call, struct identity_set *set)
{
    return console_answer(call, json_pack("{s:o}", "user", user_json(call, set, call->principal)));
}

static enum errc sign_out_decide(struct users_change *change)
{
    const struct query_call *call = change->data;
    const struct session_token *session = call->principal->session;
    const struct slice name = session_sign_outs_name(session->account, change->name);
    const struct identity *list = identity_set_find(change->set, IDENTITY_REVOCATIONS, name);
    const struct session_revocation entry = { REVOCATION_OF_KEY, session->sign_in, identity_set_revision(change->set) + 1, change->now_ms };
    const struct slice text = list != NULL ? list->text : SLICE_EMPTY;
    if (users_view_level(change->set) >= SESSION_SIGN_OUT_OWNERS_LEVEL) {
        session_sign_out_add_owned(text, session, entry.revision, entry.made_ms, &change->list);
    } else {
        session_sign_out_add(text, &entry, &change->list);
    }
    credentials_id_make(change->process->env, "AREV", change->id);
    change->target = (struct identity){ .kind = IDENTITY_REVOCATIONS,
                                        .name = name,
                                        .id = slice_str(change->id),
                                        .created_ms = change->now_ms,
                                        .text = enc_slice(&change->list) };
    return ERRC_OK;
}

bool console_sign_out(struct query_call *call, struct identity_set *set)
{
    const struct users_changer changer = {
        .process = call->process, .data = call, .decide = sign_out_decide, .ret_wait_ms = &call->wait_ms
    };
    struct error e = ERROR_INIT;
    (void)set;
    return users_change_make(&changer, &e) == ERRC_OK ? console_answer(call, json_object()) : query_fail_unavailable(call, &e);
}
