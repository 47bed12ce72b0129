#include "server/admin/call_gate.h"

#include "common/base/assert.h"
#include "common/base/hex.h"
#include "common/base/list.h"
#include "features/identity/store/users_directory.h"
#include "server/admin/admin_api.h"
#include "server/server.h"

#include <openssl/crypto.h>

#define ARENA_BYTES      (256u << 10)
#define SMALL_BODY_BYTES 1024

static bool signs_body(const struct call_gate *entry)
{
    return entry->protocol->parse != NULL;
}

static const char *text_keep(struct call_gate *entry, struct slice text)
{
    const char *copy = arena_format(&entry->gate.http->arena, "%.*s", (int)text.len, text.len > 0 ? (const char *)text.data : "");
    ASSERT(copy != NULL); /* a few short texts, in a fresh arena */
    return copy;
}

static void refuse(struct call_gate *entry, enum gate_verdict verdict, const char *message)
{
    entry->gate.verdict = verdict;
    entry->gate.message = message;
}

static void on_last_step(void *data, struct admin_call *call)
{
    struct call_gate *entry = data;
    struct principal *principal = entry->gate.principal; /* the answer frees the gate */
    entry->call = call;
    call->gate = &entry->gate;
    entry->protocol->on_end(entry);
    principal_unref(principal);
}

static void gate_end(struct call_gate *entry)
{
    if (entry->call != NULL) {
        on_last_step(entry, entry->call);
    } else {
        admin_call_bare(entry->gate.http, on_last_step, entry);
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

static enum s3_error caller_take(struct call_gate *entry, const struct auth_result *auth)
{
    if (auth->form == AUTH_FORM_NONE) {
        return S3_ERROR_MISSING_AUTHENTICATION_TOKEN;
    }
    if (!signs_body(entry) && auth->payload != AUTH_PAYLOAD_SHA256) {
        return S3_ERROR_ACCESS_DENIED;
    }
    entry->gate.principal = principal_ref(auth->principal);
    entry->gate.access_key = slice_str(text_keep(entry, auth->access_key));
    memcpy(entry->body_sha256, auth->payload_sha256, SHA256_BYTES);
    return S3_ERROR_NONE;
}

static enum s3_error signature_check(struct call_gate *entry, struct auth_identities identities)
{
    struct secret_finder finder = { identities, entry->secret };
    struct auth_config config = { .identities = identities, .region = entry->server->s3.config.region, .any_region = true };
    char body_hex[2 * SHA256_BYTES + 1];
    if (entry->secret != NULL) {
        config.identities = (struct auth_identities){ key_find, &finder, identities.find_session != NULL ? session_find : NULL };
    }
    if (signs_body(entry)) {
        uint8_t hash[SHA256_BYTES];
        sha256_once(entry->call->request.body.data, entry->call->request.body.len, hash);
        hex_encode(hash, sizeof(hash), body_hex);
        config.body_hex = slice_str(body_hex);
        config.service = entry->service;
        config.allow_anonymous = true; /* to tell a missing signature from a wrong one */
    }
    struct s3_error_info info = S3_ERROR_INFO_INIT;
    struct s3_request view;
    struct auth_result auth = { .form = AUTH_FORM_NONE };
    struct arena arena;
    arena_init(&arena, ARENA_BYTES);
    enum s3_error code = admin_request_view(entry->server, entry->gate.http, &arena, &view, &info);
    if (code == S3_ERROR_NONE) {
        code = auth_check(&config, &view, env_wall_ms(entry->server->env), &auth, &info);
    }
    gate_note_signature(&entry->gate, slice_str(text_keep(entry, auth.tried_key)), code == S3_ERROR_NONE ? &auth : NULL);
    if (code == S3_ERROR_NONE) {
        code = caller_take(entry, &auth);
        auth_result_wipe(&auth);
    }
    entry->gate.message = info.message != NULL ? text_keep(entry, slice_str(info.message)) : NULL;
    arena_done(&arena);
    return code;
}

static enum s3_error user_authenticate(struct gate *gate)
{
    struct call_gate *entry = container_of(gate, struct call_gate, gate);
    return signature_check(entry, users_directory_identities(entry->server->context.identities));
}

/* Root is known without the metadata, so that the operator can work while it is down. */
static enum s3_error root_authenticate(struct gate *gate)
{
    struct call_gate *entry = container_of(gate, struct call_gate, gate);
    return signature_check(entry, entry->server->admin.auth.identities);
}

/* ---- the steps after authentication ---- */

/* False: the body was dropped, and the gate has ended. */
static bool body_take(struct call_gate *entry, struct admin_call *call)
{
    entry->call = call;
    if (call->is_over_budget) {
        refuse(entry, GATE_THROTTLED, ADMIN_BODIES_REFUSAL);
        gate_end(entry);
        return false;
    }
    return true;
}

static void on_hashed_body(void *data, struct admin_call *call)
{
    struct call_gate *entry = data;
    uint8_t hash[SHA256_BYTES];
    if (!body_take(entry, call)) {
        return;
    }
    sha256_once(call->request.body.data, call->request.body.len, hash);
    if (CRYPTO_memcmp(hash, entry->body_sha256, sizeof(hash)) != 0) {
        entry->gate.auth_error = S3_ERROR_SIGNATURE_DOES_NOT_MATCH;
        refuse(entry, GATE_UNAUTHENTICATED, NULL);
    }
    gate_end(entry);
}

static void on_head_verdict(struct gate *gate)
{
    struct call_gate *entry = container_of(gate, struct call_gate, gate);
    struct server *server = entry->server;
    if (gate->verdict == GATE_PASSED && !entry->protocol->authorize(entry)) {
        refuse(entry, GATE_DENIED, NULL);
    }
    if (gate->verdict == GATE_PASSED) {
        gate->is_authorized = true;
        principal_unref(gate->principal); /* nobody would release it if the client left during the body */
        gate->principal = NULL;
        if (entry->relayed != NULL) {
            on_hashed_body(entry, entry->relayed);
        } else {
            admin_call_read(gate->http, on_hashed_body, entry);
        }
    } else {
        gate_end(entry);
    }
    (void)atomic_fetch_sub(&server->admin.verbs, 1);
}

static void on_body_verdict(struct gate *gate)
{
    gate_end(container_of(gate, struct call_gate, gate));
}

static void record(struct gate *gate, unsigned status)
{
    struct call_gate *entry = container_of(gate, struct call_gate, gate);
    entry->protocol->record(entry, status);
}

/* ---- the two ways in ---- */

enum sign_in_protocol call_gate_protocol(const struct call_gate *entry)
{
    for (enum sign_in_protocol protocol = 0; entry->service != NULL && protocol < SIGN_IN_PROTOCOLS; protocol++) {
        if (strcmp(entry->service, sign_in_protocol_name(protocol)) == 0) {
            return protocol;
        }
    }
    return SIGN_IN_ADMIN;
}

/* From `parse` on, the protocol itself keeps the process from stopping. */
static void on_signed_body(void *data, struct admin_call *call)
{
    struct call_gate *entry = data;
    if (!body_take(entry, call)) {
        return;
    }
    switch (entry->protocol->parse(entry)) {
    case GATE_PARSE_SIGNED:
        entry->gate.holds_large_body = call->request.body.len > SMALL_BODY_BYTES;
        entry->gate.protocol = call_gate_protocol(entry);
        entry->gate.waits_for_rate = entry->rating == GATE_RATE_QUEUES;
        if (entry->rating == GATE_RATE_EXEMPT) {
            entry->gate.rated_by = NULL;
        }
        gate_admit(&entry->gate);
        return;
    case GATE_PARSE_FAILED:
        refuse(entry, GATE_DENIED, NULL);
        break;
    case GATE_PARSE_UNSIGNED:
        break;
    }
    gate_end(entry);
}

void call_gate_enter(struct call_gate *entry, struct http_request *http)
{
    static const struct gate_steps of_head = {
        .authenticate = user_authenticate, .authenticate_offline = root_authenticate, .on_verdict = on_head_verdict, .record = record
    };
    static const struct gate_steps of_body = { .authenticate = user_authenticate, .on_verdict = on_body_verdict, .record = record };
    struct server *server = entry->server;
    ASSERT(signs_body(entry) != (entry->protocol->authorize != NULL));
    ASSERT(entry->protocol->record != NULL);
    proxy_headers_apply(&(struct proxy_trust){ server->options.trusted_proxies, server->options.client_address_header }, http);
    entry->call = entry->relayed;
    entry->gate = (struct gate){
        .steps = signs_body(entry) ? &of_body : &of_head,
        .http = http,
        .directory = { users_directory_is_current, server->context.identities, users_directory_accounts(server->context.identities) },
        .rated_by = entry->is_admin_port ? NULL : server->s3.gateway,
        .sign_ins = entry->relayed == NULL ? server->sign_ins : NULL,
        .protocol = SIGN_IN_ADMIN,
        .env = server->env,
        .access_key = slice_str(""),
    };
    if (!signs_body(entry)) {
        (void)atomic_fetch_add(&server->admin.verbs, 1); /* the loop and the directory must outlive a wait for the identities */
        gate_admit(&entry->gate);
    } else if (http->content_length < 0 || http->content_length > entry->protocol->body_bytes_max) {
        refuse(entry, GATE_TOO_LARGE, NULL);
        gate_end(entry);
    } else {
        admin_call_read(http, on_signed_body, entry);
    }
}
