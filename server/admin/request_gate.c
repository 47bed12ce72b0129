#include "server/admin/request_gate.h"

#include "common/base/assert.h"
#include "common/base/hex.h"
#include "common/base/list.h"
#include "server/admin/admin_api.h"
#include "server/server.h"
#include "server/users/users_directory.h"

#include <openssl/crypto.h>

#define ARENA_BYTES        (256u << 10)
#define ROUNDS_MAX         8
#define SMALL_BODY_BYTES   1024
#define WAITING_BODIES_MAX 256 /* larger ones whose callers are not known yet, while the identities are read */

static atomic_uint waiting_bodies;

static bool signs_body(const struct gate *gate)
{
    return gate->protocol->parse != NULL;
}

static const char *text_keep(struct gate *gate, struct slice text)
{
    const char *copy = arena_format(&gate->http->arena, "%.*s", (int)text.len, text.len > 0 ? (const char *)text.data : "");
    ASSERT(copy != NULL); /* a few short texts, in a fresh arena */
    return copy;
}

static void refuse(struct gate *gate, enum gate_verdict verdict, const char *message)
{
    gate->verdict = verdict;
    gate->message = message;
}

static void on_last_step(void *data, struct admin_call *call)
{
    struct gate *gate = data;
    struct principal *principal = gate->principal; /* the answer frees the gate */
    gate->call = call;
    gate->protocol->on_end(gate);
    principal_unref(principal);
}

static void gate_end(struct gate *gate)
{
    if (gate->call != NULL) {
        on_last_step(gate, gate->call);
    } else {
        admin_call_bare(gate->http, on_last_step, gate);
    }
}

/* ---- authentication ---- */

struct secret_finder {
    struct auth_identities behind;
    char *secret;
};

static bool secret_keep(struct secret_finder *finder, bool is_found, const struct auth_identity *identity)
{
    if (is_found) {
        memcpy(finder->secret, identity->secret, identity->secret_len);
        finder->secret[identity->secret_len] = '\0';
    }
    return is_found;
}

static bool key_find(void *data, struct slice access_key, struct auth_identity *ret)
{
    struct secret_finder *finder = data;
    return secret_keep(finder, finder->behind.find(finder->behind.data, access_key, ret), ret);
}

static bool session_find(void *data, struct slice access_key, struct slice token, struct auth_identity *ret)
{
    struct secret_finder *finder = data;
    return secret_keep(finder, finder->behind.find_session(finder->behind.data, access_key, token, ret), ret);
}

static enum s3_error caller_take(struct gate *gate, const struct auth_result *auth)
{
    if (auth->form == AUTH_FORM_NONE) {
        return S3_ERROR_MISSING_AUTHENTICATION_TOKEN;
    }
    if (!signs_body(gate) && auth->payload != AUTH_PAYLOAD_SHA256) {
        return S3_ERROR_ACCESS_DENIED;
    }
    gate->principal = principal_ref(auth->principal);
    gate->access_key = text_keep(gate, auth->access_key);
    memcpy(gate->body_sha256, auth->payload_sha256, SHA256_BYTES);
    return S3_ERROR_NONE;
}

static enum s3_error signature_check(struct gate *gate, struct auth_identities identities)
{
    struct secret_finder finder = { identities, gate->secret };
    struct auth_config config = { .identities = identities, .region = gate->server->s3.config.region, .any_region = true };
    char body_hex[2 * SHA256_BYTES + 1];
    if (gate->secret != NULL) {
        config.identities = (struct auth_identities){ key_find, &finder, identities.find_session != NULL ? session_find : NULL };
    }
    if (signs_body(gate)) {
        uint8_t hash[SHA256_BYTES];
        sha256_once(gate->call->request.body.data, gate->call->request.body.len, hash);
        hex_encode(hash, sizeof(hash), body_hex);
        config.body_hex = slice_str(body_hex);
        config.service = gate->service;
        config.allow_anonymous = true; /* to tell a missing signature from a wrong one */
    }
    struct s3_error_info info = S3_ERROR_INFO_INIT;
    struct s3_request view;
    struct auth_result auth;
    struct arena arena;
    arena_init(&arena, ARENA_BYTES);
    enum s3_error code = admin_request_view(gate->server, gate->http, &arena, &view, &info);
    if (code == S3_ERROR_NONE) {
        code = auth_check(&config, &view, env_wall_ms(gate->server->env), &auth, &info);
    }
    if (code == S3_ERROR_NONE) {
        code = caller_take(gate, &auth);
        auth_result_wipe(&auth);
    }
    gate->message = info.message != NULL ? text_keep(gate, slice_str(info.message)) : NULL;
    arena_done(&arena);
    return code;
}

/* ---- the steps after authentication ---- */

/* False: the body was dropped, and the gate has ended. */
static bool body_take(struct gate *gate, struct admin_call *call)
{
    gate->call = call;
    if (call->is_over_budget) {
        refuse(gate, GATE_THROTTLED, ADMIN_BODIES_REFUSAL);
        gate_end(gate);
        return false;
    }
    return true;
}

static void on_hashed_body(void *data, struct admin_call *call)
{
    struct gate *gate = data;
    uint8_t hash[SHA256_BYTES];
    if (!body_take(gate, call)) {
        return;
    }
    sha256_once(call->request.body.data, call->request.body.len, hash);
    if (CRYPTO_memcmp(hash, gate->body_sha256, sizeof(hash)) != 0) {
        gate->auth_error = S3_ERROR_SIGNATURE_DOES_NOT_MATCH;
        refuse(gate, GATE_UNAUTHENTICATED, NULL);
    }
    gate_end(gate);
}

static void caller_judge(struct gate *gate)
{
    const char *over_rate = NULL;
    if (!gate->is_admin_port) {
        over_rate = gateway_rate_refusal(gate->server->s3.gateway, gate->principal, slice_str(gate->access_key), &gate->http->arena);
    }
    if (over_rate != NULL) {
        refuse(gate, GATE_THROTTLED, over_rate);
    } else if (!signs_body(gate) && !gate->protocol->authorize(gate)) {
        refuse(gate, GATE_DENIED, NULL);
    }
}

static void authenticated(struct gate *gate, enum s3_error code)
{
    gate->auth_error = code;
    if (code == S3_ERROR_SLOW_DOWN) {
        refuse(gate, GATE_UNAVAILABLE, NULL);
    } else if (code != S3_ERROR_NONE) {
        gate->verdict = GATE_UNAUTHENTICATED;
    } else {
        caller_judge(gate);
    }
    if (gate->verdict != GATE_PASSED || signs_body(gate)) {
        gate_end(gate);
        return;
    }
    principal_unref(gate->principal); /* nobody would release it if the client left during the body */
    gate->principal = NULL;
    admin_call_read(gate->http, on_hashed_body, gate);
}

/* ---- keys that only the metadata knows ---- */

static bool holds_large_body(const struct gate *gate)
{
    return gate->call != NULL && gate->call->request.body.len > SMALL_BODY_BYTES;
}

/* On the directory's executor. */
static void on_refreshed(void *data, enum errc status)
{
    struct gate *gate = data;
    if (holds_large_body(gate)) {
        (void)atomic_fetch_sub(&waiting_bodies, 1);
    }
    gate->refreshed = status;
    executor_post(gate->http->executor, &gate->task);
}

static bool refresh_may_help(const struct gate *gate, enum s3_error code)
{
    if (code == S3_ERROR_SLOW_DOWN) {
        return gate->refreshed == ERRC_OK && gate->rounds < ROUNDS_MAX;
    }
    return code == S3_ERROR_INVALID_ACCESS_KEY_ID && gate->rounds == 0;
}

static bool refresh_begin(struct gate *gate)
{
    if (holds_large_body(gate) && atomic_fetch_add(&waiting_bodies, 1) >= WAITING_BODIES_MAX) {
        (void)atomic_fetch_sub(&waiting_bodies, 1);
        return false;
    }
    gate->rounds++;
    users_directory_refresh(gate->server->identities, on_refreshed, gate);
    return true;
}

static void user_check(struct task *task)
{
    struct gate *gate = container_of(task, struct gate, task);
    struct server *server = gate->server;
    const bool is_counted = !signs_body(gate);
    const bool is_current = gate->rounds > 0 ? gate->refreshed == ERRC_OK : users_directory_is_current(server->identities);
    enum s3_error code = is_current ? signature_check(gate, users_directory_identities(server->identities)) : S3_ERROR_SLOW_DOWN;
    if (refresh_may_help(gate, code)) {
        if (refresh_begin(gate)) {
            return;
        }
        code = S3_ERROR_SLOW_DOWN;
    }
    authenticated(gate, code);
    if (is_counted) {
        (void)atomic_fetch_sub(&server->admin.verbs, 1);
    }
}

/* ---- the two ways in ---- */

/* From `parse` on, the protocol itself keeps the process from stopping. */
static void on_signed_body(void *data, struct admin_call *call)
{
    struct gate *gate = data;
    if (!body_take(gate, call)) {
        return;
    }
    switch (gate->protocol->parse(gate)) {
    case GATE_PARSE_SIGNED:
        user_check(&gate->task);
        return;
    case GATE_PARSE_FAILED:
        refuse(gate, GATE_DENIED, NULL);
        break;
    case GATE_PARSE_UNSIGNED:
        break;
    }
    gate_end(gate);
}

/* Root is known without the metadata, so that the operator can work while it is down. */
static void head_check(struct gate *gate)
{
    const enum s3_error code = signature_check(gate, gate->server->admin.auth.identities);
    if (code != S3_ERROR_INVALID_ACCESS_KEY_ID) {
        authenticated(gate, code);
        return;
    }
    (void)atomic_fetch_add(&gate->server->admin.verbs, 1); /* the loop and the directory must outlive the wait */
    user_check(&gate->task);
}

void gate_enter(struct gate *gate)
{
    const int64_t body_bytes = gate->http->content_length;
    ASSERT(signs_body(gate) != (gate->protocol->authorize != NULL));
    gate->access_key = "";
    gate->task.run = user_check;
    if (!signs_body(gate)) {
        head_check(gate);
    } else if (body_bytes < 0 || body_bytes > gate->protocol->body_bytes_max) {
        refuse(gate, GATE_TOO_LARGE, NULL);
        gate_end(gate);
    } else {
        admin_call_read(gate->http, on_signed_body, gate);
    }
}
