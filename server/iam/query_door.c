#include "server/iam/query_door.h"

#include "common/base/hex.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "gateway/s3/s3_time.h"
#include "gateway/s3/s3_uri.h"
#include "gateway/s3/s3_xml_write.h"
#include "server/admin/admin_api.h"
#include "server/iam/iam_actions.h"
#include "server/iam/kms_door.h"
#include "server/iam/sts_actions.h"
#include "server/server.h"
#include "server/users/users_directory.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#define FORM_TYPE "application/x-www-form-urlencoded"
#define BODY_BYTES_MAX (128u << 10)
#define ARENA_BYTES (64u << 20) /* never reached: a body, and what some records make */
#define PARAMS_MAX 1024
#define ROUNDS_MAX 8
#define DRAIN_STEP_MS 10
#define REQUEST_ID_RANDOM_BYTES 8

static const struct {
    const char *name;
    unsigned threads, calls_max;
} lanes[QUERY_LANES] = { { "iam", 4, 256 }, { "sts", 4, 1024 }, { "providers", 32, 256 }, { "kms", 4, 1024 } };

struct query_door {
    struct server *server;
    struct http_handler behind;
    atomic_uint active;         /* calls that have their body and no answer yet */
    atomic_uint in_lane[QUERY_LANES];
    atomic_bool stops;          /* calls that wait for a thread are not begun */
    pthread_mutex_t lock;
    struct executor *lanes[QUERY_LANES]; /* under it */
};

struct door_call {
    struct query_call call;
    struct query_door *door;
    struct admin_call *received;
    struct timer timer;         /* its task also takes the call from thread to thread */
    enum errc refreshed;
    unsigned rounds;
};

static enum query_lane lane_of(const struct query_call *call)
{
    return (call->action->flags & QUERY_UNSIGNED) != 0 ? QUERY_LANE_PROVIDERS
           : call->service == &sts_service             ? QUERY_LANE_STS
           : call->service == &kms_service             ? QUERY_LANE_KMS
                                                       : QUERY_LANE_IAM;
}

/* ---- the answer ---- */

static void answer_write(const struct query_call *call, const char *id, struct enc *out)
{
    const char *xmlns = (call->service != NULL ? call->service : &sts_service)->xmlns;
    if (call->code != NULL) {
        enc_format(out, "<ErrorResponse xmlns=\"%s\"><Error><Type>%s</Type>", xmlns, call->status < 500 ? "Sender" : "Receiver");
        s3_xml_element_str(out, "Code", call->code);
        s3_xml_element_str(out, "Message", call->message);
        enc_format(out, "</Error><RequestId>%s</RequestId></ErrorResponse>\n", id);
        return;
    }
    const char *name = call->action->name;
    enc_format(out, "<%sResponse xmlns=\"%s\">", name, xmlns);
    if ((call->action->flags & QUERY_NO_RESULT) == 0) {
        enc_format(out, "<%sResult>", name);
        enc_raw(out, call->out.data, call->out.len);
        enc_format(out, "</%sResult>", name);
    }
    enc_format(out, "<ResponseMetadata><RequestId>%s</RequestId></ResponseMetadata></%sResponse>\n", id, name);
}

static void secret_free(struct enc *text)
{
    if (text->len > 0) {
        mem_wipe(text->data, text->len);
    }
    enc_free(text);
}

static void answer(struct door_call *at)
{
    struct query_call *call = &at->call;
    struct enc text = ENC_INIT;
    uint8_t random[REQUEST_ID_RANDOM_BYTES];
    char id[2 * REQUEST_ID_RANDOM_BYTES + 1];
    env_random(call->server->env, random, sizeof(random));
    hex_encode(random, sizeof(random), id);
    const bool is_xml = call->service == NULL || call->service->answer_write == NULL;
    (is_xml ? answer_write : call->service->answer_write)(call, id, &text);
    struct buffer *copy = buffer_new(text.len);
    memcpy(copy->data, text.data, text.len);
    copy->len = text.len;
    const struct http_header headers[] = { { slice_str("Content-Type"), slice_str(is_xml ? "text/xml" : call->service->content_type) },
                                           { slice_str("x-amzn-RequestId"), slice_str(id) } };
    const struct http_response response = { .status = call->code != NULL ? call->status : 200, .headers = headers, .header_count = 2 };
    http_respond_whole(admin_call_take(at->received), &response, (struct http_part){ buffer_slice(copy), copy });
    buffer_unref(copy);
    secret_free(&text);
    secret_free(&call->out);
    enc_free(&call->context);
    principal_unref(call->principal);
    arena_done(&call->arena);
    (void)atomic_fetch_sub(&at->door->active, 1);
    mem_free(at);
}

/* ---- the action ---- */

static struct door_call *call_of(struct task *task)
{
    return container_of(container_of(task, struct timer, task), struct door_call, timer);
}

static void on_waited(struct task *task)
{
    answer(call_of(task));
}

static void on_ran(struct task *task)
{
    struct door_call *at = call_of(task);
    at->timer = (struct timer){ .task.run = on_waited };
    timer_start(at->call.http->executor, &at->timer, at->call.wait_ms);
}

static bool name_ends(struct slice name, const char *end)
{
    return name.len >= strlen(end) && slice_equal_str(slice_skip(name, name.len - strlen(end)), end);
}

/* Who, and of what: names, never a document, a password or a token. */
static void record_write(struct query_call *call)
{
    const struct slice by = call->principal != NULL ? call->principal->arn : slice_str("");
    json_t *json = json_pack("{s:s%}", "by", (const char *)by.data, by.len);
    if (call->given.len > 0) {
        (void)json_object_set_new(json, "given", json_stringn((const char *)call->given.data, call->given.len));
    }
    for (size_t i = 0; i < call->param_count; i++) {
        const struct slice name = call->params[i].name;
        if (name_ends(name, "Name") || name_ends(name, "Arn") || name_ends(name, "Id") || name_ends(name, "Status")) {
            (void)json_object_set_new(json, (const char *)name.data, json_string((const char *)call->params[i].value.data));
        }
    }
    (void)json_object_del(json, "ExternalId");
    char *body = json_dumps(json, JSON_COMPACT | JSON_PRESERVE_ORDER);
    const char *path = arena_format(&call->arena, "/%s/%s", call->service->name, call->action->name);
    const struct admin_request request = { .method = slice_str("POST"),
                                           .path = slice_str(path),
                                           .body = slice_str(body != NULL ? body : "") };
    admin_change_log(call->server, call->http->peer, by, &request, call->code != NULL ? call->status : 200);
    free(body);
    json_decref(json);
}

static void action_end(struct query_call *call)
{
    struct door_call *at = container_of(call, struct door_call, call);
    if ((call->action->flags & QUERY_RECORDED) != 0) {
        record_write(call);
    }
    at->timer.task.run = on_ran;
    executor_post(call->http->executor, &at->timer.task);
}

/* On a thread of its lane. What goes on without that thread does not count for the lane. */
static void on_turn(struct task *task)
{
    struct door_call *at = call_of(task);
    struct query_call *call = &at->call;
    atomic_uint *in_lane = &at->door->in_lane[lane_of(call)];
    const bool stops = atomic_load(&at->door->stops), ends_itself = !stops && (call->action->flags & QUERY_ENDS_ITSELF) != 0;
    call->now_ms = env_wall_ms(call->server->env);
    call->end = action_end;
    if (stops) {
        (void)query_fail(call, 503, "ServiceUnavailable", "Try again: this process stops");
    } else if (!call->action->run(call)) {
        (void)query_fail(call, 500, "ServiceFailure", "The action failed and did not say why");
    }
    (void)atomic_fetch_sub(in_lane, 1);
    if (!ends_itself) {
        action_end(call);
    }
}

static void context_begin(struct query_call *call)
{
    char iso[S3_TIME_ISO_BYTES];
    const struct slice none = SLICE_EMPTY, agent = http_header_find(call->http, "User-Agent");
    s3_time_iso(call->now_ms, iso);
    query_context_add(call, "aws:SourceIp", none, http_peer_address(call->http));
    query_context_add(call, "aws:SecureTransport", none, slice_str(call->http->is_tls ? "true" : "false"));
    query_context_add(call, "aws:CurrentTime", none, slice_str(iso));
    query_context_add(call, "aws:EpochTime", none, slice_str(arena_format(&call->arena, "%" PRIu64, call->now_ms / 1000)));
    query_context_add(call, "aws:RequestedRegion", none, call->server->s3.config.region);
    if (agent.len > 0) {
        query_context_add(call, "aws:UserAgent", none, agent);
    }
}

static void lane_enter(struct door_call *at)
{
    struct query_door *door = at->door;
    struct env *env = door->server->env;
    const enum query_lane lane = lane_of(&at->call);
    if (atomic_fetch_add(&door->in_lane[lane], 1) >= lanes[lane].calls_max) {
        (void)atomic_fetch_sub(&door->in_lane[lane], 1);
        (void)query_fail(&at->call, 400, "Throttling", "Rate exceeded");
        answer(at);
        return;
    }
    context_begin(&at->call);
    (void)pthread_mutex_lock(&door->lock);
    door->lanes[lane] =
        door->lanes[lane] != NULL ? door->lanes[lane] : env->vt->executor_create(env, lanes[lane].name, lanes[lane].threads);
    struct executor *executor = door->lanes[lane];
    (void)pthread_mutex_unlock(&door->lock);
    at->timer.task.run = on_turn;
    executor_post(executor, &at->timer.task);
}

/* ---- who asks ---- */

static enum s3_error signature_check(struct door_call *at, struct s3_error_info *info)
{
    struct query_call *call = &at->call;
    struct server *server = call->server;
    struct s3_request view;
    struct auth_result auth;
    uint8_t hash[SHA256_BYTES];
    char hex[2 * SHA256_BYTES + 1];
    sha256_once(at->received->request.body.data, at->received->request.body.len, hash);
    hex_encode(hash, sizeof(hash), hex);
    const struct auth_config config = { .identities = users_directory_identities(server->identities), .region = server->s3.config.region,
                                        .any_region = true, .allow_anonymous = true, .service = call->service->name,
                                        .body_hex = slice_str(hex) };
    enum s3_error code = admin_request_view(server, call->http, &call->arena, &view, info);
    code = code == S3_ERROR_NONE ? auth_check(&config, &view, call->now_ms, &auth, info) : code;
    if (code != S3_ERROR_NONE) {
        return code;
    }
    if (auth.form != AUTH_FORM_NONE) {
        call->principal = principal_ref(auth.principal);
        call->access_key = auth.access_key;
    }
    auth_result_wipe(&auth);
    return call->principal != NULL ? S3_ERROR_NONE : s3_fail(info, S3_ERROR_MISSING_AUTHENTICATION_TOKEN, NULL);
}

/* In the words of this protocol. */
static void signature_refuse(struct query_call *call, enum s3_error code, const struct s3_error_info *info)
{
    const char *said = info->message;
    switch (code) {
    case S3_ERROR_MISSING_AUTHENTICATION_TOKEN:
        (void)query_fail(call, 403, "MissingAuthenticationToken", "Request is missing Authentication Token");
        break;
    case S3_ERROR_INVALID_ACCESS_KEY_ID:
    case S3_ERROR_INVALID_TOKEN:
        (void)query_fail(call, 403, "InvalidClientTokenId", "%s", said != NULL ? said : "The security token included in the request is invalid.");
        break;
    case S3_ERROR_EXPIRED_TOKEN:
        (void)query_fail(call, 403, "ExpiredToken", "The security token included in the request is expired");
        break;
    case S3_ERROR_SIGNATURE_DOES_NOT_MATCH:
        (void)query_fail(call, 403, "SignatureDoesNotMatch", "The signature is not that of this request: check the secret key");
        break;
    case S3_ERROR_REQUEST_TIME_TOO_SKEWED:
        (void)query_fail(call, 400, "RequestExpired", "The request was signed over 15 minutes from now");
        break;
    case S3_ERROR_SLOW_DOWN: (void)query_fail(call, 400, "Throttling", "Rate exceeded"); break;
    default:
        (void)query_fail(call, 400, "IncompleteSignature", "%s",
                         said != NULL ? said : "The request is not signed as AWS4-HMAC-SHA256 says");
    }
}

static void authenticate(struct task *task);

/* On the directory's executor. */
static void on_refreshed(void *data, enum errc status)
{
    struct door_call *at = data;
    at->refreshed = status;
    at->timer.task.run = authenticate;
    executor_post(at->call.http->executor, &at->timer.task);
}

static void authenticate(struct task *task)
{
    struct door_call *at = call_of(task);
    struct users_directory *directory = at->call.server->identities;
    struct s3_error_info info = S3_ERROR_INFO_INIT;
    if (at->refreshed != ERRC_OK) {
        (void)query_fail(&at->call, 503, "ServiceUnavailable", "Try again: the metadata do not say whose keys these are");
        answer(at);
        return;
    }
    const enum s3_error code = at->rounds > 0 || users_directory_is_current(directory) ? signature_check(at, &info) : S3_ERROR_SLOW_DOWN;
    if (code == S3_ERROR_NONE) {
        lane_enter(at);
    } else if (code == S3_ERROR_SLOW_DOWN ? at->rounds < ROUNDS_MAX : code == S3_ERROR_INVALID_ACCESS_KEY_ID && at->rounds == 0) {
        at->rounds++;
        users_directory_refresh(directory, on_refreshed, at);
    } else {
        signature_refuse(&at->call, code, &info);
        answer(at);
    }
}

/* ---- what is asked ---- */

static bool text_decode(struct query_call *call, struct slice raw, struct slice *ret)
{
    uint8_t *text = arena_zalloc(&call->arena, raw.len + 1);
    *ret = slice_of(text, 0);
    return s3_uri_decode(raw, true, text, &ret->len) && memchr(text, '\0', ret->len) == NULL && s3_utf8_valid(*ret);
}

static bool params_add(struct query_call *call, struct slice form)
{
    while (form.len > 0) {
        const uint8_t *end = memchr(form.data, '&', form.len);
        const struct slice pair = slice_of(form.data, end != NULL ? (size_t)(end - form.data) : form.len);
        const uint8_t *equals = pair.len > 0 ? memchr(pair.data, '=', pair.len) : NULL;
        const size_t name_len = equals != NULL ? (size_t)(equals - pair.data) : pair.len;
        struct s3_param param = { .name = SLICE_EMPTY };
        form = slice_skip(form, pair.len + 1);
        if (pair.len == 0) {
            continue;
        }
        if (call->param_count == PARAMS_MAX || !text_decode(call, slice_of(pair.data, name_len), &param.name) ||
            !text_decode(call, slice_skip(pair, name_len + 1), &param.value)) {
            return query_fail(call, 400, "MalformedQueryString", "Parameters are URL-encoded UTF-8, and %d at most", PARAMS_MAX);
        }
        if (query_text(call, (const char *)param.name.data) != NULL) {
            return query_fail(call, 400, "MalformedQueryString", "%.64s is given twice", (const char *)param.name.data);
        }
        call->params[call->param_count++] = param;
    }
    return true;
}

static bool is_heeded(const struct query_action *action, struct slice name)
{
    const size_t len = strcspn((const char *)name.data, ".");
    if (slice_equal_str(name, "Action") || slice_equal_str(name, "Version") || s3_name_starts(name, "x-amz-")) {
        return true;
    }
    for (const char *at = action->parameters; *at != '\0'; at += strspn(at, " ")) {
        const size_t its = strcspn(at, " ");
        if (its == len && memcmp(at, name.data, len) == 0) {
            return true;
        }
        at += its;
    }
    return false;
}

static bool action_find(struct query_call *call)
{
    const char *action = query_text(call, "Action"), *version = query_text(call, "Version");
    if (action == NULL || version == NULL) {
        return query_fail(call, 400, action == NULL ? "MissingAction" : "MissingParameter", "A call has an Action and a Version");
    }
    call->service = strcmp(version, iam_service.version) == 0   ? &iam_service
                    : strcmp(version, sts_service.version) == 0 ? &sts_service
                                                                : NULL;
    call->action = call->service != NULL ? call->service->find(slice_str(action)) : NULL;
    if (call->action == NULL) {
        return query_fail(call, 400, "InvalidAction", "Could not find operation %.64s for version %.16s", action, version);
    }
    for (size_t i = 0; i < call->param_count; i++) {
        if (!is_heeded(call->action, call->params[i].name)) {
            return query_fail(call, 400, "ValidationError", "%s does not take %.64s here", action, (const char *)call->params[i].name.data);
        }
    }
    return true;
}

static bool is_of_kms(const struct http_request *http)
{
    return slice_starts(http_header_find(http, KMS_TARGET_HEADER), slice_str(KMS_TARGET_PREFIX));
}

static bool form_read(struct query_call *call, const struct admin_request *request)
{
    call->params = arena_alloc(&call->arena, PARAMS_MAX * sizeof(*call->params));
    return params_add(call, request->query) && params_add(call, request->body) && action_find(call);
}

static struct door_call *call_begin(struct query_door *door, struct admin_call *received)
{
    struct door_call *at = mem_zalloc(sizeof(*at));
    *at = (struct door_call){ .door = door, .received = received,
                              .call = { .server = door->server, .http = received->http, .now_ms = env_wall_ms(door->server->env) } };
    arena_init(&at->call.arena, ARENA_BYTES);
    (void)atomic_fetch_add(&door->active, 1);
    return at;
}

static void on_body(void *data, struct admin_call *received)
{
    struct door_call *at = call_begin(data, received);
    struct query_call *call = &at->call;
    if (is_of_kms(call->http) ? !kms_call_begin(call, received->request.body) : !form_read(call, &received->request)) {
        answer(at);
    } else if ((call->action->flags & QUERY_UNSIGNED) != 0) {
        lane_enter(at);
    } else {
        authenticate(&at->timer.task);
    }
}

static void on_refused(void *data, struct admin_call *received)
{
    struct door_call *at = call_begin(data, received);
    at->call.service = is_of_kms(received->http) ? &kms_service : NULL;
    (void)query_fail(&at->call, 413, "ValidationError", "The body says its length, which is %u KiB at most", BODY_BYTES_MAX >> 10);
    answer(at);
}

static bool query_has(struct slice target, const char *name)
{
    const uint8_t *found = memmem(target.data, target.len, name, strlen(name));
    return found != NULL && (found[-1] == '?' || found[-1] == '&'); /* the target begins with a slash */
}

static bool is_ours(const struct query_door *door, struct http_request *http)
{
    const struct slice target = http->target;
    if (target.len == 0 || target.data[0] != '/' || (target.len > 1 && target.data[1] != '?')) {
        return false;
    }
    const bool posts = slice_equal_str(http->method, "POST");
    const bool has_form = posts && http->content_length != 0 && s3_name_starts(http_header_find(http, "Content-Type"), FORM_TYPE);
    const bool has_query = (posts || slice_equal_str(http->method, "GET")) && query_has(target, "Action=") && query_has(target, "Version=");
    return (has_form || has_query || (posts && is_of_kms(http))) && !admin_host_is_bucket(door->server, http);
}

static void on_request(void *data, struct http_request *http)
{
    struct query_door *door = data;
    if (!is_ours(door, http)) {
        door->behind.on_request(door->behind.data, http);
    } else if (http->content_length < 0 || http->content_length > BODY_BYTES_MAX) {
        admin_call_bare(http, on_refused, door);
    } else {
        admin_call_read(http, on_body, door);
    }
}

static void on_bad_request(void *data, enum http_bad_kind kind, const char *peer, struct arena *arena, struct http_bad_reply *bad)
{
    const struct http_handler *behind = &((struct query_door *)data)->behind;
    behind->on_bad_request(behind->data, kind, peer, arena, bad);
}

/* ---- life ---- */

struct query_door *query_door_create(struct server *server, struct http_handler behind)
{
    struct query_door *door = mem_zalloc(sizeof(*door));
    door->server = server;
    door->behind = behind;
    (void)pthread_mutex_init(&door->lock, NULL);
    return door;
}

struct http_handler query_door_handler(struct query_door *door)
{
    return (struct http_handler){ on_request, on_bad_request, door };
}

/* Whatever a call waits for has a deadline. */
void query_door_drain(struct query_door *door)
{
    if (door == NULL) {
        return;
    }
    atomic_store(&door->stops, true);
    while (atomic_load(&door->active) > 0) {
        (void)nanosleep(&(struct timespec){ .tv_nsec = DRAIN_STEP_MS * 1000000 }, NULL); /* woken early: it looks sooner */
    }
}

void query_door_destroy(struct query_door *door)
{
    if (door == NULL) {
        return;
    }
    for (size_t i = 0; i < QUERY_LANES; i++) {
        if (door->lanes[i] != NULL) {
            executor_destroy(door->lanes[i]);
        }
    }
    (void)pthread_mutex_destroy(&door->lock);
    mem_free(door);
}
