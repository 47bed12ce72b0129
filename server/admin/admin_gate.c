#include "server/admin/admin_gate.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "gateway/access/access_decide.h"
#include "gateway/s3/s3_time.h"
#include "server/admin/admin_api.h"
#include "server/server.h"
#include "server/users/users_directory.h"

#include <inttypes.h>
#include <openssl/crypto.h>

#define ARENA_BYTES (256u << 10)
#define ROUNDS_MAX 8
#define OWN_BODY_BYTES_MAX (64 << 10)
#define STRANGER "access denied: sign the request with the root keys, or with those of an operator"

struct gate {
    struct server *server;
    struct http_request *http;
    struct admin_need need;
    admin_on_gate *on_gate;
    struct admin_caller caller;
    uint8_t sha256[SHA256_BYTES]; /* of the body, as it was signed */
    struct task task;
    enum errc refreshed;
    unsigned rounds;
};

static const char *text_keep(struct gate *gate, struct slice text)
{
    const char *copy = text.len > 0 ? arena_strndup(&gate->http->arena, text.data, text.len) : "";
    ASSERT(copy != NULL); /* some names, in an arena that is fresh */
    return copy;
}

static void refuse(struct gate *gate, unsigned status, const char *text)
{
    gate->caller.status = status;
    gate->caller.refusal = text != NULL ? text : STRANGER;
    mem_wipe(gate->caller.secret, sizeof(gate->caller.secret));
}

/* ---- may he? ---- */

struct context {
    struct slice address, secure, time, epoch, region, agent;
};

static bool context_value(void *data, struct slice key, struct policy_values *ret)
{
    const struct context *context = data;
    const struct {
        const char *key;
        const struct slice *value;
    } keys[] = { { "aws:SourceIp", &context->address }, { "aws:SecureTransport", &context->secure }, { "aws:CurrentTime", &context->time },
                 { "aws:EpochTime", &context->epoch }, { "aws:RequestedRegion", &context->region }, { "aws:UserAgent", &context->agent } };
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (s3_names_equal(key, slice_str(keys[i].key)) && keys[i].value->len > 0) {
            *ret = (struct policy_values){ keys[i].value, 1 };
            return true;
        }
    }
    return false;
}

static bool allows(const struct gate *gate, const struct principal *principal, enum operator_action action,
                   struct access_ground *ret_ground)
{
    const uint64_t now_ms = env_wall_ms(gate->server->env);
    char iso[S3_TIME_ISO_BYTES], epoch[sizeof("18446744073709551615")];
    s3_time_iso(now_ms, iso);
    (void)snprintf(epoch, sizeof(epoch), "%" PRIu64, now_ms / 1000);
    struct context context = { http_peer_address(gate->http), slice_str(gate->http->is_tls ? "true" : "false"), slice_str(iso),
                               slice_str(epoch), gate->server->s3.config.region, http_header_find(gate->http, "User-Agent") };
    const struct policy_request request = { .action = slice_str(operator_action_text(action)), .resource = slice_str("*"),
                                            .principal = principal, .value = context_value, .data = &context };
    return access_allows(&request, ret_ground);
}

/* Of any account. It takes an Allow, unlike at MinIO: a key that he makes has no rate, and outlives the one that he was given. */
static bool own_keys_may(const struct gate *gate, const struct principal *principal)
{
    return gate->need.or_own_keys && gate->caller.user[0] != '\0' && gate->http->content_length >= 0 &&
           gate->http->content_length <= OWN_BODY_BYTES_MAX && allows(gate, principal, MAY_OWN_KEY_WRITE, NULL);
}

static void principal_judge(struct gate *gate, const struct principal *principal)
{
    struct access_ground ground = { .why = "it is not of root's account ('cairn user create NAME --account root')" };
    const char *action = operator_action_text(gate->need.action);
    if (principal->kind == PRINCIPAL_ROOT ||
        (action != NULL && slice_equal_str(principal->account.number, ACCOUNT_ROOT) && allows(gate, principal, gate->need.action, &ground))) {
        return;
    }
    gate->caller.only_own = own_keys_may(gate, principal);
    if (!gate->caller.only_own) {
        refuse(gate, 403, action == NULL ? "access denied: this takes the root keys"
                                         : arena_format(&gate->http->arena, "access denied: %s may not %s: %s", gate->caller.arn, action,
                                                        ground.why != NULL ? ground.why : "a policy forbids it"));
    }
}

/* ---- who is he? ---- */

struct finder {
    struct auth_identities behind;
    char *secret;
};

static bool secret_keep(struct finder *finder, bool is_found, const struct auth_identity *identity)
{
    if (is_found) {
        memcpy(finder->secret, identity->secret, identity->secret_len);
        finder->secret[identity->secret_len] = '\0';
    }
    return is_found;
}

static bool key_find(void *data, struct slice access_key, struct auth_identity *ret)
{
    struct finder *finder = data;
    return secret_keep(finder, finder->behind.find(finder->behind.data, access_key, ret), ret);
}

static bool session_find(void *data, struct slice access_key, struct slice token, struct auth_identity *ret)
{
    struct finder *finder = data;
    return secret_keep(finder, finder->behind.find_session(finder->behind.data, access_key, token, ret), ret);
}

static void caller_fill(struct gate *gate, const struct auth_result *auth)
{
    const struct principal *principal = auth->principal;
    const bool is_plain =
        principal->kind == PRINCIPAL_USER && principal->session == NULL && !principal->limits[PRINCIPAL_KEY_POLICY].applies;
    gate->caller.arn = text_keep(gate, principal->arn);
    gate->caller.access_key = text_keep(gate, auth->access_key);
    gate->caller.user = text_keep(gate, is_plain ? principal_full_name(principal) : SLICE_EMPTY);
    memcpy(gate->sha256, auth->payload_sha256, SHA256_BYTES);
}

/* The same choke point as on the S3 port. NONE: the caller is known, and has been judged. */
static enum s3_error head_check(struct gate *gate, struct auth_identities identities)
{
    struct finder finder = { identities, gate->caller.secret };
    struct auth_config config = gate->server->admin.auth;
    struct s3_error_info info = S3_ERROR_INFO_INIT;
    struct s3_request view;
    struct auth_result auth;
    struct arena arena;
    config.identities = gate->need.wants_secret
                            ? (struct auth_identities){ key_find, &finder, identities.find_session != NULL ? session_find : NULL }
                            : identities;
    arena_init(&arena, ARENA_BYTES);
    enum s3_error code = admin_request_view(gate->server, gate->http, &arena, &view, &info);
    code = code == S3_ERROR_NONE ? auth_check(&config, &view, env_wall_ms(gate->server->env), &auth, &info) : code;
    if (code == S3_ERROR_NONE) {
        if (auth.payload == AUTH_PAYLOAD_SHA256) {
            caller_fill(gate, &auth);
            principal_judge(gate, auth.principal);
        } else {
            code = S3_ERROR_ACCESS_DENIED;
        }
        auth_result_wipe(&auth);
    }
    arena_done(&arena);
    return code;
}

static void on_call(void *data, struct admin_call *call)
{
    struct gate *gate = data;
    uint8_t hash[SHA256_BYTES];
    sha256_once(call->request.body.data, call->request.body.len, hash);
    if (gate->caller.status == 200 && CRYPTO_memcmp(hash, gate->sha256, sizeof(hash)) != 0) {
        refuse(gate, 403, STRANGER);
    }
    gate->on_gate(gate->server, call, &gate->caller);
}

static void settle(struct gate *gate, enum s3_error code)
{
    if (code == S3_ERROR_SLOW_DOWN) {
        refuse(gate, 503, "the metadata do not say whose keys these are: try again, or with the root keys");
    } else if (code != S3_ERROR_NONE) {
        refuse(gate, 403, code == S3_ERROR_EXPIRED_TOKEN ? "access denied: the session has expired" : STRANGER);
    }
    if (gate->caller.status == 200) {
        admin_call_read(gate->http, on_call, gate);
    } else {
        admin_call_bare(gate->http, on_call, gate);
    }
}

/* On the directory's executor. */
static void on_refreshed(void *data, enum errc status)
{
    struct gate *gate = data;
    gate->refreshed = status;
    executor_post(gate->http->executor, &gate->task);
}

/* Counted among the verbs, so that the loop and the directory outlive it. */
static void user_check(struct task *task)
{
    struct gate *gate = container_of(task, struct gate, task);
    struct server *server = gate->server;
    const bool is_known = gate->rounds > 0 ? gate->refreshed == ERRC_OK : users_directory_is_current(server->identities);
    const enum s3_error code = is_known ? head_check(gate, users_directory_identities(server->identities)) : S3_ERROR_SLOW_DOWN;
    if (code == S3_ERROR_SLOW_DOWN ? gate->refreshed == ERRC_OK && gate->rounds < ROUNDS_MAX
                                   : code == S3_ERROR_INVALID_ACCESS_KEY_ID && gate->rounds == 0) {
        gate->rounds++;
        users_directory_refresh(server->identities, on_refreshed, gate);
        return;
    }
    settle(gate, code);
    (void)atomic_fetch_sub(&server->admin.verbs, 1);
}

void admin_gate_enter(struct server *server, struct http_request *http, struct admin_need need, admin_on_gate *on_gate)
{
    struct gate *gate = arena_alloc(&http->arena, sizeof(*gate));
    ASSERT(gate != NULL);
    *gate = (struct gate){ .server = server, .http = http, .need = need, .on_gate = on_gate, .task.run = user_check,
                           .caller = { .status = 200, .arn = "", .access_key = "", .user = "" } };
    const enum s3_error code = head_check(gate, server->admin.auth.identities);
    if (code == S3_ERROR_INVALID_ACCESS_KEY_ID) {
        (void)atomic_fetch_add(&server->admin.verbs, 1);
        user_check(&gate->task);
    } else {
        settle(gate, code);
    }
}

void admin_refusal_log(const struct admin_call *call, const struct admin_caller *caller)
{
    LOG_WARN(log_event("admin_refused"), log_text("peer", call->http->peer), log_slice("path", call->request.path),
             log_text("principal", caller->arn));
}

struct slice admin_target_path(struct slice target)
{
    const uint8_t *mark = target.len > 0 ? memchr(target.data, '?', target.len) : NULL;
    return slice_of(target.data, mark != NULL ? (size_t)(mark - target.data) : target.len);
}
