#include "server/admin/admin_gate.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/identity/store/users_directory.h"
#include "gateway/access/access_decide.h"
#include "gateway/access/author.h"
#include "gateway/access/policy/minio_action.h"
#include "gateway/s3/s3_time.h"
#include "server/admin/admin_api.h"
#include "server/admin/admin_audit.h"
#include "server/admin/call_gate.h"
#include "server/admin/cluster/admin_storage.h"
#include "server/server.h"

#include <inttypes.h>

#define OWN_BODY_BYTES_MAX (64 << 10)
#define STRANGER "access denied: sign the request with the root keys, or with those of an operator"

struct admin_gate {
    struct call_gate entry;
    struct admin_need need;
    admin_on_gate *on_gate;
    struct admin_caller caller;
};

static const char *text_keep(struct call_gate *entry, struct slice text)
{
    const char *copy = text.len > 0 ? arena_strndup(&entry->gate.http->arena, text.data, text.len) : "";
    ASSERT(copy != NULL); /* some names, in an arena that is fresh */
    return copy;
}

static void refuse(struct admin_caller *caller, unsigned status, const char *text)
{
    caller->status = status;
    caller->refusal = text != NULL ? text : STRANGER;
    mem_wipe(caller->secret, sizeof(caller->secret));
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

/* An Allow of either action is enough, and a Deny of either refuses. */
static bool either_allows(struct policy_request own, const char *minio_action, bool needs_allow, struct access_ground *ret_ground)
{
    struct policy_budget budget = { 0 };
    own.budget = &budget;
    struct policy_request minio = own;
    minio.action = slice_str(minio_action);
    minio.resource = slice_str(MINIO_ACTION_RESOURCE);
    if (access_allows(&own, ret_ground)) {
        return !access_is_denied(&minio);
    }
    return (needs_allow ? access_allows(&minio, NULL) : !access_is_denied(&minio)) && !access_is_denied(&own);
}

static bool allows(const struct call_gate *entry, const struct principal *principal, struct admin_need need,
                   struct access_ground *ret_ground)
{
    const uint64_t now_ms = env_wall_ms(entry->server->env);
    char iso[S3_TIME_ISO_BYTES], epoch[sizeof("18446744073709551615")];
    s3_time_iso(now_ms, iso);
    (void)snprintf(epoch, sizeof(epoch), "%" PRIu64, now_ms / 1000);
    struct context context = { http_client_address(entry->gate.http),
                               slice_str(entry->gate.http->client_uses_tls ? "true" : "false"),
                               slice_str(iso),
                               slice_str(epoch),
                               entry->server->s3.config.region,
                               http_header_find(entry->gate.http, "User-Agent") };
    const struct policy_request request = { .action = slice_str(operator_action_text(need.action)),
                                            .resource = slice_str("*"),
                                            .principal = principal,
                                            .value = context_value,
                                            .data = &context };
    if (entry->server->context.is_minio_exact && principal->has_disabled_group) {
        return false;
    }
    return need.minio_action != NULL ? either_allows(request, need.minio_action, need.action != MAY_OWN_KEY_WRITE, ret_ground)
                                     : access_allows(&request, ret_ground);
}

/* Of any account. It takes an Allow, because a new key has no rate limit and outlives the user's first one. */
static bool own_keys_may(struct admin_gate *admin, const struct principal *principal)
{
    const struct call_gate *entry = &admin->entry;
    if (!admin->need.or_own_keys || admin->caller.user[0] == '\0' || entry->gate.http->content_length < 0 ||
        entry->gate.http->content_length > OWN_BODY_BYTES_MAX) {
        return false;
    }
    const bool has_allow = allows(entry, principal, (struct admin_need){ .action = MAY_OWN_KEY_WRITE }, NULL);
    if (!entry->server->context.is_minio_exact || !principal->is_minio_user || principal->limits[PRINCIPAL_BOUNDARY].applies) {
        return has_allow;
    }
    admin->caller.only_by_default = !has_allow;
    return allows(entry, principal, (struct admin_need){ .action = MAY_OWN_KEY_WRITE, .minio_action = admin->need.minio_action }, NULL);
}

static void caller_fill(struct call_gate *entry, struct admin_caller *caller)
{
    const struct principal *principal = entry->gate.principal;
    const bool is_plain =
        principal->kind == PRINCIPAL_USER && principal->session == NULL && !principal->limits[PRINCIPAL_KEY_POLICY].applies;
    caller->is_root = principal->kind == PRINCIPAL_ROOT;
    caller->arn = text_keep(entry, principal->arn);
    caller->access_key = text_keep(entry, entry->gate.access_key);
    caller->user = text_keep(entry, is_plain ? principal_full_name(principal) : SLICE_EMPTY);
}

static const char *author_keep(struct call_gate *entry)
{
    struct context context = { .address = http_client_address(entry->gate.http),
                               .secure = slice_str(entry->gate.http->client_uses_tls ? "true" : "false"),
                               .agent = http_header_find(entry->gate.http, "User-Agent") };
    const struct author_request request = { entry->gate.principal, entry->gate.access_key,
                                            http_header_find(entry->gate.http, "X-Amz-Security-Token"), context_value, &context };
    struct enc text = ENC_INIT;
    author_write(&request, &text);
    const char *kept = arena_strndup(&entry->gate.http->arena, text.data, text.len);
    enc_free(&text);
    return kept != NULL ? kept : "{}"; /* which names nobody, so that the job is paused */
}

static bool authorize(struct call_gate *entry)
{
    struct admin_gate *admin = container_of(entry, struct admin_gate, entry);
    struct admin_caller *caller = &admin->caller;
    const struct principal *principal = entry->gate.principal;
    struct access_ground ground = { .why = access_operator_refusal(principal, entry->server->context.is_minio_exact) };
    const char *action = operator_action_text(admin->need.action);
    caller_fill(entry, caller);
    if (action == NULL && (admin->need.is_of_console || session_acts_as_key(principal->session))) {
        refuse(caller, 403, "access denied: the console cannot do this. Use the cairn command with the root keys");
        return false;
    }
    if (admin_storage_key_opens(principal, admin_target_path(entry->gate.http->target))) {
        return true;
    }
    if (principal->kind == PRINCIPAL_ROOT || (action != NULL && ground.why == NULL && allows(entry, principal, admin->need, &ground))) {
        if (admin->need.action == MAY_JOB_WRITE && principal->kind != PRINCIPAL_ROOT) {
            caller->author = author_keep(entry);
        }
        return true;
    }
    caller->only_own = own_keys_may(admin, principal);
    if (!caller->only_own) {
        refuse(caller, 403,
               action == NULL ? "access denied: this requires the root keys"
                              : arena_format(&entry->gate.http->arena, "access denied: %s may not %s: %s", caller->arn, action,
                                             ground.why != NULL ? ground.why : "a policy forbids it"));
    }
    return caller->only_own;
}

/* ---- through the gate ---- */

static const char *unauthenticated_text(const struct call_gate *entry)
{
    if (entry->gate.auth_error == S3_ERROR_EXPIRED_TOKEN) {
        return "access denied: the session has expired";
    }
    if (entry->server->context.refuses_root) {
        return "access denied: use the keys of an operator, since MINIO_API_ROOT_ACCESS is off";
    }
    /* One answer for an unknown key and a wrong secret, so that it does not tell which keys exist. */
    return http_header_find(entry->gate.http, "Authorization").len > 0
               ? "access denied: the keys were not accepted. Check the access key, the secret key and this machine's clock"
               : STRANGER;
}

static void on_end(struct call_gate *entry)
{
    struct admin_gate *admin = container_of(entry, struct admin_gate, entry);
    struct admin_caller *caller = &admin->caller;
    switch (entry->gate.verdict) {
    case GATE_PASSED:
    case GATE_DENIED:
        break; /* authorize() has said why */
    case GATE_UNAUTHENTICATED:
        refuse(caller, 403, unauthenticated_text(entry));
        break;
    case GATE_THROTTLED:
        refuse(caller, 503, entry->gate.message);
        break;
    case GATE_UNAVAILABLE:
        refuse(caller, 503,
               admin->need.is_of_console ? "the metadata has no leader or cannot be reached: run 'cairn status' with the root keys"
                                         : "the access key cannot be looked up in the metadata: try again, or use the root keys");
        break;
    case GATE_TOO_LARGE:
        refuse(caller, 413, "the body is too large");
        break;
    }
    if (admin->need.is_open) {
        entry->gate.is_authorized = true;
    }
    admin->on_gate(entry->server, entry->call, caller);
}

static void record(struct call_gate *entry, unsigned status)
{
    const struct admin_gate *admin = container_of(entry, struct admin_gate, entry);
    const struct admin_caller *caller = &admin->caller;
    const char *peer = entry->gate.http->peer;
    if (caller->change != NULL) {
        admin_change_log(entry->server, peer, slice_str(caller->arn), caller->change, status);
    } else if (caller->status != 200 && !admin->need.is_open) {
        LOG_WARN(log_event("admin_refused"), log_text("peer", peer), log_slice("path", entry->call->request.path),
                 log_text("principal", caller->arn));
    }
}

void admin_gate_enter(struct server *server, struct http_request *http, struct admin_need need, admin_on_gate *on_gate)
{
    static const struct call_protocol protocol = { .authorize = authorize, .on_end = on_end, .record = record };
    struct admin_gate *admin = arena_alloc(&http->arena, sizeof(*admin));
    ASSERT(admin != NULL);
    *admin = (struct admin_gate){
        .entry = { .protocol = &protocol,
                   .server = server,
                   .is_admin_port = need.is_admin_port,
                   .relayed = need.relayed,
                   .secret = need.wants_secret ? admin->caller.secret : NULL },
        .need = need,
        .on_gate = on_gate,
        .caller = { .status = 200, .arn = "", .access_key = "", .user = "" },
    };
    call_gate_enter(&admin->entry, http);
}

static void on_refreshed(void *data, enum errc status)
{
    (void)data;
    (void)status; /* the next check finds out */
}

unsigned admin_gate_recheck(struct server *server, struct http_request *http, const char *access_key, struct admin_need need)
{
    if (strcmp(access_key, server->credentials.access_key) == 0) {
        return 200;
    }
    const struct auth_identities identities = users_directory_identities(server->context.identities);
    const struct slice key = slice_str(access_key), token = http_header_find(http, "X-Amz-Security-Token");
    struct auth_identity identity = { .refusal = S3_ERROR_SLOW_DOWN };
    bool is_found = false;
    if (users_directory_is_current(server->context.identities)) {
        is_found = token.len > 0 ? identities.find_session(identities.data, key, token, &identity)
                                 : identities.find(identities.data, key, &identity);
    }
    mem_wipe(identity.secret, sizeof(identity.secret));
    if (!is_found && identity.refusal == S3_ERROR_SLOW_DOWN) {
        users_directory_refresh(server->context.identities, on_refreshed, NULL);
        return 503;
    }
    if (!is_found) {
        return 403;
    }
    const bool may = allows(&(struct call_gate){ .server = server, .gate.http = http }, identity.principal, need, NULL);
    principal_unref(identity.principal);
    return may ? 200 : 403;
}

struct slice admin_target_path(struct slice target)
{
    const uint8_t *mark = target.len > 0 ? memchr(target.data, '?', target.len) : NULL;
    return slice_of(target.data, mark != NULL ? (size_t)(mark - target.data) : target.len);
}
