/* Users change their own password, which is the secret of the access key that signed in. */
#include "common/base/digest.h"
#include "common/http/http_request.h"
#include "features/identity/store/users_change.h"
#include "gateway/auth/auth_sigv4.h"
#include "gateway/request/access/sign_in_guard.h"
#include "server/console/console_actions.h"
#include "server/server.h"

/* Such a key belongs to an application. Whoever holds a copy of it must not be able to lock the others out. */
static bool key_looks_generated(const struct identity_key *key, const struct principal *principal)
{
    return key->secret_key.len == CREDENTIALS_SECRET_BYTES && !slice_equal(key->access_key, principal->name);
}

const char *console_password_refusal(struct query_call *call, struct identity_set *set, const struct principal *principal)
{
    const struct identity_key *key = principal->kind == PRINCIPAL_USER ? console_parent_key(set, principal->session) : NULL;
    if (key == NULL) {
        return "The root keys are changed on the server, and a password of an identity provider is changed there.";
    }
    if (console_keys_are_denied(call, set, principal, "iam:ChangePassword")) {
        return "One of your policies explicitly denies changing your password or your own access keys.";
    }
    if (principal->limits[PRINCIPAL_KEY_POLICY].applies || key->expires_ms != 0) {
        return "You signed in with a key that is restricted or expires. Only an administrator can change its secret.";
    }
    if (key_looks_generated(key, principal)) {
        return "You signed in with a generated secret key, which is not a password. Create a new key instead, or ask an administrator.";
    }
    return NULL;
}

/* Hashes are compared, so that the time does not reveal the length. */
static bool secret_matches(const struct identity_key *key, const char *claimed)
{
    uint8_t of_key[SHA256_BYTES], of_claim[SHA256_BYTES];
    sha256_once(key->secret_key.data, key->secret_key.len, of_key);
    sha256_once(claimed, strlen(claimed), of_claim);
    return auth_text_equal(slice_of(of_claim, sizeof(of_claim)), slice_of(of_key, sizeof(of_key)));
}

/* It counts as a sign-in with this key, so guesses here and there are slowed together. */
static bool old_password_judge(struct query_call *call, const struct identity_key *key, const char *claimed)
{
    const bool is_right = secret_matches(key, claimed);
    const struct sign_in_attempt attempt = { SIGN_IN_CONSOLE, is_right ? SIGN_IN_PROVED : SIGN_IN_WRONG_SECRET, key->access_key,
                                             http_client_address(call->http) };
    const struct sign_in_verdict verdict =
        sign_in_guard_judge(server_of(call->process)->sign_ins, &attempt, env_now_ns(call->process->env));
    if (verdict.is_withheld) {
        return query_fail(call, 400, "Throttling", SIGN_IN_REFUSAL);
    }
    call->wait_ms = verdict.delay_ms;
    return is_right || query_fail(call, 403, "AccessDenied", "The current password is wrong.");
}

/* The session was judged by a view that may be older. A password that an administrator has set since must stay. */
static enum errc password_decide(struct users_change *change)
{
    struct query_call *call = change->data;
    const struct session_token *session = call->principal->session;
    const struct identity *user = identity_set_find(change->set, IDENTITY_USER, session->source);
    const struct identity_key *key = console_parent_key(change->set, session);
    if (key == NULL || !slice_equal(user->id, session->source_id) || !secret_matches(key, query_text(call, "OldPassword"))) {
        (void)query_fail(call, 409, "Conflict", "Your password or your user was changed in the meantime. Sign in again.");
        return ERRC_DENIED;
    }
    change->target = *user;
    struct identity_key *changed = &change->target.keys[key - user->keys];
    changed->secret_key = slice_str(query_text(call, "NewPassword"));
    changed->created_ms = change->now_ms;
    return ERRC_OK;
}

static bool password_write(struct query_call *call)
{
    uint64_t in_force_ms = 0;
    const struct users_changer changer = { .process = call->process, .data = call, .decide = password_decide, .ret_wait_ms = &in_force_ms };
    struct error e = ERROR_INIT;
    const enum errc rc = users_change_make(&changer, &e);
    if (rc != ERRC_OK) {
        return rc != ERRC_DENIED && query_fail_unavailable(call, &e);
    }
    call->wait_ms = in_force_ms > call->wait_ms ? in_force_ms : call->wait_ms;
    return console_answer(call, json_object());
}

bool console_password_change(struct query_call *call, struct identity_set *set)
{
    const char *refusal = console_password_refusal(call, set, call->principal);
    const char *old = query_text(call, "OldPassword"), *wanted = query_text(call, "NewPassword");
    struct error e = ERROR_INIT;
    if (refusal != NULL) {
        return query_fail(call, 403, "AccessDenied", "%s", refusal);
    }
    if (old == NULL || wanted == NULL) {
        return query_fail(call, 400, "ValidationError", "Both OldPassword and NewPassword are required.");
    }
    const struct identity_key *key = console_parent_key(set, call->principal->session);
    if (credentials_check(arena_strndup(&call->arena, key->access_key.data, key->access_key.len), wanted, &e) != ERRC_OK) {
        return console_fail(call, 400, &e);
    }
    if (strcmp(old, wanted) == 0) {
        return query_fail(call, 400, "ValidationError", "The new password must differ from the current one.");
    }
    return old_password_judge(call, key, old) && password_write(call);
}
