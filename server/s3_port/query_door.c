#include "server/s3_port/query_door.h"

#include "common/base/hex.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/thread_priority.h"
#include "features/identity/iam/iam_actions.h"
#include "features/identity/iam/query_form.h"
#include "features/identity/iam/sts_actions.h"
#include "features/kms/external/service_http.h"
#include "gateway/request/access/request_rate.h"
#include "gateway/request/fair_lane.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "gateway/s3/s3_time.h"
#include "server/admin/admin_api.h"
#include "server/admin/admin_audit.h"
#include "server/admin/call_gate.h"
#include "server/s3_port/kms_door.h"
#include "server/s3_port/provider_sign_in.h"
#include "server/server.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#define QUERY_NO_LEADER         "Try again: the access key cannot be looked up, because the metadata has no leader or cannot be reached"
#define FORM_TYPE "application/x-www-form-urlencoded"
#define BODY_BYTES_MAX (128u << 10)
#define ARENA_BYTES             (64u << 20) /* never reached: a body, and what some records make */
#define PLACE_BYTES             (16u << 10) /* a call takes one more place in its lane for this much memory */
#define CLIENT_CHECK_MS         200
#define DRAIN_STEP_MS 10
#define REQUEST_ID_RANDOM_BYTES 8

static const struct fair_lane_config lanes[QUERY_LANES] = {
    [QUERY_LANE_IAM] = { "iam", .threads = 8, .account_threads = 4, .places = 1024, .account_places = 256 },
    [QUERY_LANE_STS] = { "sts", .threads = 8, .account_threads = 4, .places = 4096, .account_places = 1024 },
    [QUERY_LANE_PROVIDERS] = { "providers", .threads = 48, .account_threads = 32, .places = 1024, .account_places = 256 },
    [QUERY_LANE_KMS] = { "kms", .threads = 8, .account_threads = 4, .places = 4096, .account_places = 1024 },
    [QUERY_LANE_REPORTS] = { "reports", .threads = 8, .account_threads = 1, .places = 1024, .account_places = 256,
                             .thread_prepare = thread_priority_lower },
};

struct query_door {
    struct server *server;
    struct http_handler behind;
    atomic_uint active;         /* calls that have their body and no answer yet */
    atomic_bool stops;          /* calls that wait for a thread are not begun */
    struct fair_lane *lanes[QUERY_LANES];
};

struct door_call {
    struct query_call call;
    struct query_door *door;
    struct admin_call *received;
    struct fair_call turn;
    bool needs_record;
    struct rate_batch batch;
    size_t unpaid_count;       /* of the batch's items */
    struct timer timer;        /* its task also takes the call back to its loop */
    struct timer client_check; /* runs from the call's entry into its lane until it is back */
};

/* In the request's arena. */
struct door_entry {
    struct call_gate passage;
    struct query_door *door;
    const struct query_service *service; /* NULL: the call's Version tells */
    struct door_call *at; /* NULL until the body is there */
};

/* These can compute for a long time. They must not take the processors from other accounts' requests. */
static bool is_report(const struct query_action *action)
{
    const struct slice name = slice_str(action->name);
    return s3_name_starts(name, "List") || s3_name_starts(name, "Simulate") || s3_name_starts(name, "GetAccount") ||
           s3_name_starts(name, "Check");
}

static enum query_lane lane_of(const struct query_call *call)
{
    if ((call->action->flags & QUERY_UNSIGNED) != 0) {
        return QUERY_LANE_PROVIDERS;
    }
    if (is_report(call->action)) {
        return QUERY_LANE_REPORTS;
    }
    if (call->service == &sts_service) {
        return QUERY_LANE_STS;
    }
    return call->service == &kms_service ? QUERY_LANE_KMS : QUERY_LANE_IAM;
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

static void answer(struct door_call *at)
{
    struct query_call *call = &at->call;
    struct enc text = ENC_INIT;
    uint8_t random[REQUEST_ID_RANDOM_BYTES];
    char id[2 * REQUEST_ID_RANDOM_BYTES + 1];
    env_random(call->process->env, random, sizeof(random));
    hex_encode(random, sizeof(random), id);
    const bool is_xml = call->service == NULL || call->service->answer_write == NULL;
    (is_xml ? answer_write : call->service->answer_write)(call, id, &text);
    struct buffer *copy = buffer_new(text.len);
    memcpy(copy->data, text.data, text.len);
    copy->len = text.len;
    const struct http_header headers[] = { { slice_str("Content-Type"), slice_str(is_xml ? "text/xml" : call->service->content_type) },
                                           { slice_str("x-amzn-RequestId"), slice_str(id) } };
    const struct http_response response = { .status = call->code != NULL ? call->status : 200, .headers = headers, .header_count = 2 };
    http_respond_whole(admin_call_take(at->received, response.status), &response, (struct http_part){ buffer_slice(copy), copy });
    buffer_unref(copy);
    secret_enc_free(&text);
    secret_enc_free(&call->out);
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
    timer_stop(at->call.http->executor, &at->client_check);
    at->timer = (struct timer){ .task.run = on_waited };
    timer_start(at->call.http->executor, &at->timer, at->call.wait_ms);
}

static bool name_ends(struct slice name, const char *end)
{
    return name.len >= strlen(end) && slice_equal_str(slice_skip(name, name.len - strlen(end)), end);
}

/* Only what the action itself reads: it ignores x-amz-* parameters and unknown members of lists, so a caller could add any number. */
static bool is_recorded(struct slice name)
{
    return !s3_name_starts(name, "x-amz-") && strchr((const char *)name.data, '.') == NULL &&
           (name_ends(name, "Name") || name_ends(name, "Arn") || name_ends(name, "Id") || name_ends(name, "Status") ||
            slice_equal_str(name, "Bucket") || slice_equal_str(name, "Key"));
}

/* Who, and of what: names, never a document, a password or a token. */
static void record_write(struct query_call *call, unsigned status)
{
    const struct slice by = call->principal != NULL ? call->principal->arn : slice_str("");
    json_t *json = json_pack("{s:s%}", "by", (const char *)by.data, by.len);
    if (call->given.len > 0) {
        (void)json_object_set_new(json, "given", json_stringn((const char *)call->given.data, call->given.len));
    }
    for (size_t i = 0; i < call->param_count; i++) {
        const struct slice name = call->params[i].name;
        if (is_recorded(name)) {
            (void)json_object_set_new(json, (const char *)name.data, json_string((const char *)call->params[i].value.data));
        }
    }
    (void)json_object_del(json, "ExternalId");
    char *body = json_dumps(json, JSON_COMPACT | JSON_PRESERVE_ORDER);
    const char *path = arena_format(&call->arena, "/%s/%s", call->service->name, call->action->name);
    const struct admin_request request = { .method = slice_str("POST"),
                                           .path = slice_str(path),
                                           .body = slice_str(body != NULL ? body : "") };
    admin_change_log(server_of(call->process), call->http->peer, by, &request, status);
    free(body);
    json_decref(json);
}

static void on_record(struct call_gate *passage, unsigned status)
{
    struct door_call *at = container_of(passage, struct door_entry, passage)->at;
    if (at != NULL && at->needs_record) {
        record_write(&at->call, status);
    }
}

static void action_end(struct query_call *call)
{
    struct door_call *at = container_of(call, struct door_call, call);
    at->needs_record = (call->action->flags & QUERY_RECORDED) != 0;
    if (at->needs_record && (call->action->flags & QUERY_UNSIGNED) != 0) {
        at->needs_record = provider_sign_in_judge(call, call_gate_protocol(container_of(at->received->gate, struct call_gate, gate)));
    }
    at->received->gate->is_authorized = call->has_asked_policies || (call->action->flags & (QUERY_UNSIGNED | QUERY_NEEDS_NO_RIGHT)) != 0;
    if (!at->received->gate->is_authorized) { /* an error that the action has set stays */
        (void)query_fail(call, 500, "ServiceFailure", "The action did not check the caller's rights");
    }
    gate_leave(at->received->gate, call->code != NULL ? call->status : 200);
    at->timer.task.run = on_ran;
    executor_post(call->http->executor, &at->timer.task);
}

/* On a thread of its lane. What goes on without that thread does not count for the lane. */
static void on_turn(struct fair_call *turn)
{
    struct door_call *at = container_of(turn, struct door_call, turn);
    struct query_call *call = &at->call;
    const bool changes = (call->action->flags & QUERY_RECORDED) != 0; /* a revocation is made even if nobody waits for the answer */
    const bool ends_itself = (call->action->flags & QUERY_ENDS_ITSELF) != 0;
    call->now_ms = env_wall_ms(call->process->env);
    call->end = action_end;
    if (atomic_load(&at->door->stops)) {
        (void)query_fail(call, 503, "ServiceUnavailable", "Try again: this process is stopping");
        action_end(call);
        return;
    }
    if (!changes && !query_has_client(call)) {
        action_end(call);
        return;
    }
    if (!call->action->run(call)) {
        (void)query_fail(call, 500, "ServiceFailure", "The action failed and did not say why");
    }
    if (!ends_itself) {
        action_end(call);
    }
}

static void on_client_check(struct task *task)
{
    struct door_call *at = container_of(container_of(task, struct timer, task), struct door_call, client_check);
    if (http_client_has_ended(at->call.http)) {
        atomic_store(&at->call.client_is_gone, true);
    } else {
        timer_start(at->call.http->executor, &at->client_check, CLIENT_CHECK_MS);
    }
}

static void on_client_closed(struct http_request *http)
{
    struct door_call *at = http->user;
    atomic_store(&at->call.client_is_gone, true);
}

/* A call without a signature counts for the account whose role it names, since it waits for that account's provider. */
static struct slice lane_account(const struct query_call *call)
{
    if (call->principal != NULL) {
        return call->principal->account.number;
    }
    const char *role = query_text(call, "RoleArn");
    const struct slice prefix = slice_str("arn:aws:iam::");
    if (role == NULL || strlen(role) < prefix.len + ACCOUNT_NUMBER_BYTES) {
        return SLICE_EMPTY;
    }
    return slice_of(role + prefix.len, ACCOUNT_NUMBER_BYTES);
}

static void lane_enter(struct door_call *at)
{
    struct query_call *call = &at->call;
    struct http_request *http = at->received->http;
    const enum query_lane lane = lane_of(call);
    query_context_begin(call);
    at->turn = (struct fair_call){ .run = on_turn,
                                   .places = 1 + (unsigned)((at->received->request.body.len + call->arena.used_bytes) / PLACE_BYTES) };
    if (!fair_lane_submit(at->door->lanes[lane], lane_account(call), &at->turn)) {
        (void)query_fail(call, 400, "Throttling", "Rate exceeded: at most %u small calls may wait per account, and %u in total",
                         lanes[lane].account_places, lanes[lane].places);
        answer(at);
        return;
    }
    http->user = at;
    http->on_closed = on_client_closed;
    at->client_check.task.run = on_client_check;
    timer_start(http->executor, &at->client_check, CLIENT_CHECK_MS);
}

/* The items are paid first, so that no thread of a lane waits for the rate. */
static void items_pay(struct task *task)
{
    struct door_call *at = container_of(task, struct door_call, timer.task);
    struct http_request *http = at->received->http;
    uint64_t wait_ms = 0;
    while (at->unpaid_count > 0 && (wait_ms = gate_rate_item(at->received->gate, &at->batch)) == 0) {
        at->unpaid_count--;
    }
    if (at->unpaid_count == 0) {
        lane_enter(at);
    } else if (atomic_load(&at->call.client_is_gone) || http_client_has_ended(http)) {
        (void)query_fail(&at->call, 400, "Throttling", "The client left while its request waited for the request rate");
        answer(at);
    } else {
        http->user = at;
        http->on_closed = on_client_closed;
        task->run = items_pay;
        timer_start(http->executor, &at->timer, wait_ms);
    }
}

/* ---- who asks ---- */

/* In the words of this protocol. */
static void signature_refuse(struct query_call *call, enum s3_error code, const char *said)
{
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
        (void)query_fail(call, 403, "SignatureDoesNotMatch", "%s",
                         said != NULL ? said : "The signature does not match this request: check the secret key");
        break;
    case S3_ERROR_REQUEST_TIME_TOO_SKEWED:
        (void)query_fail(call, 400, "RequestExpired", "The request's signing time differs from the server's time by more than 15 minutes");
        break;
    default:
        (void)query_fail(call, 400, "IncompleteSignature", "%s",
                         said != NULL ? said : "The request does not have a valid AWS4-HMAC-SHA256 signature");
    }
}

/* ---- what is asked ---- */

static bool is_of_kms(const struct http_request *http)
{
    return slice_starts(http_header_find(http, KMS_TARGET_HEADER), slice_str(KMS_TARGET_PREFIX));
}

static struct door_call *call_begin(const struct door_entry *entry, struct admin_call *received)
{
    struct query_door *door = entry->door;
    struct door_call *at = mem_zalloc(sizeof(*at));
    *at = (struct door_call){ .door = door,
                              .received = received,
                              .call = {
                                  .process = &door->server->context, .http = received->http, .now_ms = env_wall_ms(door->server->env) } };
    at->call.service = entry->service;
    arena_init(&at->call.arena, ARENA_BYTES);
    (void)atomic_fetch_add(&door->active, 1);
    return at;
}

static enum gate_rating rating_of(const struct query_action *action)
{
    if ((action->flags & QUERY_UNRATED) != 0) {
        return GATE_RATE_EXEMPT;
    }
    return (action->flags & QUERY_QUEUES) != 0 ? GATE_RATE_QUEUES : GATE_RATE_REFUSES;
}

static enum gate_parse on_body(struct call_gate *passage)
{
    struct door_entry *entry = container_of(passage, struct door_entry, passage);
    entry->at = call_begin(entry, passage->call);
    struct query_call *call = &entry->at->call;
    const struct admin_request *request = &passage->call->request;
    if (call->service == &kms_service ? !kms_call_begin(call, request->body) : !query_form_read(call, request->query, request->body)) {
        return GATE_PARSE_FAILED;
    }
    passage->service = call->service->name;
    passage->rating = rating_of(call->action);
    return (call->action->flags & QUERY_UNSIGNED) != 0 ? GATE_PARSE_UNSIGNED : GATE_PARSE_SIGNED;
}

static void on_gate_end(struct call_gate *passage)
{
    const struct door_entry *entry = container_of(passage, struct door_entry, passage);
    struct door_call *at = entry->at != NULL ? entry->at : call_begin(entry, passage->call);
    struct query_call *call = &at->call;
    switch (passage->gate.verdict) {
    case GATE_PASSED:
        call->principal = passage->gate.principal != NULL ? principal_ref(passage->gate.principal) : NULL;
        call->access_key = passage->gate.access_key;
        at->unpaid_count = call->service->item_count != NULL ? call->service->item_count(call) : 0;
        items_pay(&at->timer.task);
        return;
    case GATE_DENIED:
        break; /* on_body() has set the error */
    case GATE_UNAUTHENTICATED:
        signature_refuse(call, passage->gate.auth_error, passage->gate.message);
        break;
    case GATE_THROTTLED:
        (void)query_fail(call, 400, "Throttling", "%s", passage->gate.message);
        break;
    case GATE_UNAVAILABLE:
        (void)query_fail(call, 503, "ServiceUnavailable", "%s", QUERY_NO_LEADER);
        break;
    case GATE_TOO_LARGE:
        (void)query_fail(call, 413, "ValidationError", "The request must have a Content-Length of at most %u KiB", BODY_BYTES_MAX >> 10);
        break;
    }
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

void query_door_enter(struct query_door *door, struct http_request *http, const struct query_service *service)
{
    static const struct call_protocol protocol = {
        .parse = on_body, .body_bytes_max = BODY_BYTES_MAX, .on_end = on_gate_end, .record = on_record
    };
    if (service == NULL && is_of_kms(http)) {
        service = &kms_service;
    }
    struct door_entry *entry = arena_alloc(&http->arena, sizeof(*entry));
    ASSERT(entry != NULL);
    *entry = (struct door_entry){ .passage = { .protocol = &protocol, .server = door->server }, .door = door, .service = service };
    call_gate_enter(&entry->passage, http);
}

static void on_request(void *data, struct http_request *http)
{
    struct query_door *door = data;
    if (is_ours(door, http)) {
        query_door_enter(door, http, NULL);
    } else {
        door->behind.on_request(door->behind.data, http);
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
    for (size_t i = 0; i < QUERY_LANES; i++) {
        door->lanes[i] = fair_lane_create(server->env, &lanes[i]);
    }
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
        fair_lane_destroy(door->lanes[i]);
    }
    mem_free(door);
}
