#include "server/admin/admin_api.h"

#include "common/base/assert.h"
#include "common/base/digest.h"
#include "common/base/level.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/messages/cluster_messages.h"
#include "gateway/auth/auth_request.h"
#include "gateway/request/access/sign_in_guard.h"
#include "gateway/s3/s3_request.h"
#include "gateway/s3/s3_uri.h"
#include "server/admin/admin_audit.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_forward.h"
#include "server/admin/admin_gate.h"
#include "server/admin/admin_openapi.h"
#include "server/admin/admin_routes.h"
#include "server/admin/admin_shapes.h"
#include "server/admin/admin_task.h"
#include "server/admin/buckets/admin_job.h"
#include "server/admin/cluster/quorum_view.h"
#include "server/admin/security/route_denial.h"
#include "server/admin/voter_metrics.h"
#include "server/admin/writable_check.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_clock.h"
#include "server/cluster/cluster_greeting.h"
#include "server/cluster/gateway_readiness.h"
#include "server/cluster/roles/server_logs.h"
#include "server/metrics/server_observe.h"
#include "server/server.h"

#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>

#define ADMIN_ARENA_BYTES (128u << 10)
#define METRICS "/metrics"
#define OPENAPI           "/openapi.json"

/* A signed request on its way: loop -> job executor -> loop. */
struct admin_job {
    struct admin_task task;
    const struct admin_route *route;
    struct admin_answer answer;
    struct admin_forward forward;
    bool has_begun;
    bool runs_here;
    bool has_begun_here; /* then it also repeats here */
};

/* Texts quote names as they came, or cut off: what is not UTF-8 then is said in ASCII. */
static json_t *error_text_json(const char *text)
{
    json_t *json = json_string(text);
    if (json != NULL) {
        return json;
    }
    char *ascii = mem_strndup(text, strlen(text));
    for (size_t i = 0; ascii[i] != '\0'; i++) {
        ascii[i] = (unsigned char)ascii[i] < 0x80 ? ascii[i] : '?';
    }
    json = json_string(ascii);
    mem_free(ascii);
    return json;
}

struct admin_answer admin_answer_error(unsigned status, const char *text)
{
    json_t *json = json_pack("{s:o}", "error", error_text_json(text));
    char *answer = json != NULL ? json_dumps(json, JSON_COMPACT) : NULL;
    json_decref(json);
    return (struct admin_answer){ .status = status, .text = answer != NULL ? answer : strdup("{\"error\":\"internal error\"}") };
}

enum s3_error admin_request_view(const struct server *server, const struct http_request *http, struct arena *arena, struct s3_request *ret,
                                 struct s3_error_info *info)
{
    const struct s3_config config = { NULL, 0, server->s3.config.region };
    struct s3_header *headers = arena_alloc(arena, (http->header_count + 1) * sizeof(*headers));
    if (headers == NULL) {
        return s3_fail(info, S3_ERROR_INVALID_REQUEST, NULL);
    }
    for (size_t i = 0; i < http->header_count; i++) {
        headers[i] = (struct s3_header){ http->headers[i].name, http->headers[i].value };
    }
    *ret = (struct s3_request){
        .method = http->method, .target = http->target, .headers = headers, .header_count = http->header_count, .is_tls = http->is_tls
    };
    return s3_request_read(ret, &config, arena, info);
}

bool admin_host_is_bucket(const struct server *server, struct http_request *http)
{
    const struct s3_config *config = &server->s3.config;
    struct s3_error_info info = S3_ERROR_INFO_INIT;
    if (config->base_domain_count == 0) {
        return false;
    }
    const struct s3_header host = { slice_str("Host"), http_header_find(http, "Host") };
    struct s3_request view = { /* of the Host alone */
        .method = slice_str("GET"), .target = slice_str("/"), .headers = &host, .header_count = 1, .is_tls = http->is_tls
    };
    return s3_request_parse(&view, config, &http->arena, &info) != S3_ERROR_NONE || view.is_virtual_hosted;
}

/* This port cannot hold a request. False: the attempt would have to wait, so it must be answered like a wrong one. */
static bool root_attempt_judge(struct server *server, struct sign_in_guard *guard, const struct http_request *http, struct slice key,
                               enum s3_error code)
{
    if (code != S3_ERROR_NONE && code != S3_ERROR_SIGNATURE_DOES_NOT_MATCH) {
        return true; /* users' keys cannot be checked yet */
    }
    const struct sign_in_attempt attempt = { SIGN_IN_ADMIN, code == S3_ERROR_NONE ? SIGN_IN_SIGNED : SIGN_IN_WRONG_SECRET, key,
                                             http_client_address(http) };
    const struct sign_in_verdict verdict = sign_in_guard_judge(guard, &attempt, env_now_ns(server->env));
    return verdict.delay_ms == 0 && !verdict.is_withheld;
}

/* The same choke point as on the S3 port. True: the head is signed with the root keys, for a body that has this hash. */
static bool head_authenticate(struct server *server, struct sign_in_guard *guard, struct http_request *http,
                              uint8_t ret_sha256[SHA256_BYTES])
{
    struct s3_error_info info = S3_ERROR_INFO_INIT;
    struct s3_request view;
    struct auth_result auth;
    if (admin_request_view(server, http, &http->arena, &view, &info) != S3_ERROR_NONE) {
        return false;
    }
    const enum s3_error code = auth_check(&server->admin.auth, &view, env_wall_ms(server->env), &auth, &info);
    const bool may_tell = root_attempt_judge(server, guard, http, auth.tried_key, code);
    if (code != S3_ERROR_NONE) {
        return false;
    }
    bool ok = may_tell && auth.principal->kind == PRINCIPAL_ROOT && auth.payload == AUTH_PAYLOAD_SHA256;
    memcpy(ret_sha256, auth.payload_sha256, SHA256_BYTES);
    auth_result_wipe(&auth);
    return ok;
}

bool admin_authenticate(struct server *server, struct sign_in_guard *guard, struct admin_call *call)
{
    uint8_t signed_hash[SHA256_BYTES], hash[SHA256_BYTES];
    if (!head_authenticate(server, guard, call->http, signed_hash)) {
        return false;
    }
    sha256_once(call->request.body.data, call->request.body.len, hash);
    return CRYPTO_memcmp(hash, signed_hash, sizeof(hash)) == 0;
}

/* ---- verbs ---- */

json_t *admin_params_json(const struct s3_param *params, size_t count)
{
    json_t *json = json_object();
    for (size_t i = count; i-- > 0;) { /* backwards, so that the first of two with one name wins */
        const struct slice name = params[i].name, value = params[i].value;
        json_t *text = json_stringn_nocheck(value.len > 0 ? (const char *)value.data : "", value.len);
        (void)json_object_setn_new_nocheck(json, (const char *)name.data, name.len, text);
    }
    return json;
}

unsigned admin_failure_status(unsigned status, const struct error *e)
{
    return status >= 500 && e->code == ERRC_NO_SPACE ? 507 : status;
}

/* Takes the reference. */
static struct admin_answer binary_answer(json_t *string)
{
    const size_t len = json_string_length(string);
    char *bytes = malloc(len + 1); /* as json_dumps() gives it */
    if (bytes != NULL) {
        memcpy(bytes, json_string_value(string), len + 1);
    }
    json_decref(string);
    return bytes != NULL ? (struct admin_answer){ .status = 200, .text = bytes, .is_binary = true, .binary_bytes = len }
                         : admin_answer_error(503, "out of memory");
}

static struct admin_answer verb_answer(const struct admin_route *route, const struct admin_query *query)
{
    struct error e = ERROR_INIT;
    json_t *json = NULL;
    struct server *server = query->server;
    const bool locks = route->lock == LOCK_TOPOLOGY || (route->lock == LOCK_DIRS && server->cluster == NULL);
    if (locks) {
        (void)pthread_mutex_lock(&server->topology_lock);
    }
    const unsigned status = admin_failure_status(route->verb(query, &json, &e), &e);
    if (locks) {
        (void)pthread_mutex_unlock(&server->topology_lock);
    }
    if (status == 200 && json_is_string(json)) {
        return binary_answer(json);
    }
    char *text = status == 200 ? json_dumps(json, JSON_COMPACT | JSON_PRESERVE_ORDER) : NULL;
    json_decref(json);
    if (text != NULL) {
        return (struct admin_answer){ .status = status, .text = text };
    }
    return status == 200 ? admin_answer_error(500, "the answer is not valid UTF-8") : admin_answer_error(status, e.text);
}

struct admin_answer admin_verb_run(struct admin_turn *run, const struct admin_route *route, struct slice raw_query, struct slice body)
{
    struct server *server = run->server;
    struct admin_query query = { .server = server, .process = &server->context, .wait = &run->wait };
    const uint64_t before_bytes = meta_call_thread_bytes();
    if (admin_turn_changes(run) && strcmp(route->method, "GET") != 0) {
        admin_cleanup_flush(server); /* `mc admin` makes several changes in one step */
    }
    struct admin_answer answer;
    struct s3_param *params = NULL;
    size_t count = 0;
    struct arena arena;
    arena_init(&arena, ADMIN_ARENA_BYTES);
    if (s3_query_parse(&arena, raw_query, &params, &count) != ERRC_OK) {
        answer = admin_answer_error(400, "the query is malformed");
    } else if (body.len > 0 && (query.body = json_loadb((const char *)body.data, body.len, 0, NULL)) == NULL) {
        answer = admin_answer_error(400, "the body is not JSON");
    } else if (!admin_audit_has_room(query.body)) {
        answer = admin_answer_error(400, "the body has more members than its audit record of 1536 bytes can hold");
    } else {
        query.params = admin_params_json(params, count);
        answer = verb_answer(route, &query);
    }
    if (!run->wait.repeats) {
        admin_shapes_record(route, &answer, admin_work_is_long(run->work) ? 0 : meta_call_thread_bytes() - before_bytes);
    }
    if (run->wait.unfinished != NULL) {
        ASSERT(admin_turn_changes(run));
        server->admin.cleanup_owner = run;
    }
    json_decref(query.params);
    json_decref(query.body);
    arena_done(&arena);
    return answer;
}

/* ---- requests ---- */

static void job_reply(struct admin_task *task)
{
    struct admin_job *job = container_of(task, struct admin_job, task);
    if (job->answer.is_binary) {
        admin_call_reply(job->task.call, 200, "application/octet-stream", slice_of(job->answer.text, job->answer.binary_bytes));
    } else {
        admin_call_reply(job->task.call, job->answer.status, "application/json", slice_str(job->answer.text));
    }
    free(job->answer.text);
    mem_free(job);
}

/* The leader learns who asks from the member "author", which replaces whatever the caller wrote. NULL: the body stays as it is. */
static char *body_with_author(const struct admin_job *job)
{
    const struct slice body = job->task.call->request.body;
    struct voter *voter = job->task.server->voter;
    if (job->task.caller->author == NULL || job->forward.relayed != NULL || (voter != NULL && voter_level(voter) < LEVEL_TENANTS)) {
        return NULL;
    }
    json_t *json = json_loadb((const char *)body.data, body.len, 0, NULL);
    char *text = json_object_set_new(json, "author", json_string(job->task.caller->author)) == 0 ? json_dumps(json, JSON_COMPACT) : NULL;
    json_decref(json);
    return text;
}

/* Only before the first step: a command that has been sent or has begun must not be reported as refused. */
static bool job_is_denied(struct admin_job *job)
{
    const struct admin_task *task = &job->task;
    struct error e = ERROR_INIT;
    if (job->has_begun || task->caller->is_root) {
        return false;
    }
    job->has_begun = true;
    const unsigned status =
        route_denial_check(&task->server->context, task->call->http, task->caller->access_key, &task->call->request, &e);
    if (status != 200) {
        job->answer = admin_answer_error(status, e.text);
    }
    return status != 200;
}

static enum admin_work job_work(struct admin_task *task)
{
    struct admin_job *job = container_of(task, struct admin_job, task);
    const bool is_forwarding = job->forward.is_sent || job->forward.relayed != NULL;
    job->runs_here = job->has_begun_here || (!is_forwarding && !admin_forward_wanted(task->server, job->route));
    return job->runs_here ? admin_route_work(job->route) : WORK_SHORT_READ;
}

static unsigned job_run(struct admin_task *task)
{
    struct admin_job *job = container_of(task, struct admin_job, task);
    const struct admin_request *request = &job->task.call->request;
    if (job_is_denied(job)) {
        task->change = *request;
        return job->answer.status;
    }
    struct admin_request passed = *request;
    char *body = job->route->verb != admin_job_keys ? body_with_author(job) : NULL; /* those bodies may be at the limit of size */
    if (body != NULL) {
        passed.body = slice_str(body);
    }
    free(job->answer.text);
    const bool is_relayed = job->forward.relayed != NULL;
    job->has_begun_here = job->runs_here;
    job->answer = job->runs_here ? admin_verb_run(&task->turn, job->route, passed.query, passed.body)
                                 : admin_forward_step(&task->turn, &job->forward, &passed);
    free(body);
    task->change = *request;
    task->needs_no_record = is_relayed && job->forward.was_answered; /* the leader has made it */
    return job->answer.status;
}

static void job_refuse(struct admin_task *task, unsigned status, const char *text)
{
    struct admin_job *job = container_of(task, struct admin_job, task);
    free(job->answer.text);
    job->answer = admin_answer_error(status, text);
}

static void verb_begin(struct server *server, struct admin_call *call, struct admin_caller *caller)
{
    if (caller->status != 200) {
        admin_call_fail(call, caller->status, caller->refusal);
        return;
    }
    const struct admin_route *route = admin_route_find(call->request.method, call->request.path);
    struct admin_job *job = mem_zalloc(sizeof(*job));
    *job = (struct admin_job){
        .task = { .server = server,
                  .call = call,
                  .caller = caller,
                  .name = route->path,
                  .work_of = job_work,
                  .run = job_run,
                  .fail = job_refuse,
                  .reply = job_reply },
        .route = route,
        .forward.work = admin_route_work(route),
    };
    job->forward.relayed = admin_route_is_served(server, job->route) ? NULL : call->http;
    admin_task_start(&job->task);
}

static void healthz(struct server *server, struct admin_call *call)
{
    (void)server;
    admin_call_reply(call, 200, "text/plain", slice_str("ok\n"));
}

static void readyz(struct server *server, struct admin_call *call)
{
    if (cluster_greeting_says_removed(server)) {
        admin_call_reply(call, 503, "text/plain", slice_str("not ready\nthis process was removed from the cluster\n"));
        return;
    }
    const long long ahead_s = cluster_clock_ahead_ms(server) / 1000;
    const char *obstacle = gateway_readiness_obstacle(server);
    const bool is_ready = gateway_readiness_holds(server);
    /* A voter stays ready, since it is the one to ask what is wrong. The CLI reads the second line. */
    struct node_id leader;
    if (is_ready && server->cluster != NULL && server->voter != NULL && !quorum_view_leader(server, &leader)) {
        admin_call_reply(call, 200, "text/plain", slice_str("ready\nmetadata: no leader\n"));
        return;
    }
    struct enc text = ENC_INIT;
    enc_format(&text, "%s\n", is_ready ? "ready" : "not ready");
    if (ahead_s != 0) {
        enc_format(&text, "clock: %lld s %s the metadata voters'\n", llabs(ahead_s), ahead_s > 0 ? "ahead of" : "behind");
    }
    if (obstacle != NULL) {
        enc_format(&text, "%s\n", obstacle);
    }
    admin_call_reply(call, is_ready ? 200 : 503, "text/plain", enc_slice(&text));
    enc_free(&text);
}

unsigned admin_map_run(const struct admin_query *query, admin_with_map *run, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    META_CALL(call);
    (void)pthread_mutex_lock(&server->topology_lock);
    cluster_map_begin(server);
    const unsigned status = meta_call_map(&server->context, &call, e) == ERRC_OK ? run(query, &call.op.cluster, ret_json, e) : 503;
    (void)pthread_mutex_unlock(&server->topology_lock);
    return status;
}

static void metrics(struct server *server, struct admin_call *call, struct admin_caller *caller)
{
    if (server->options.metrics_auth && caller->status != 200) {
        admin_call_fail(call, caller->status, caller->refusal);
        return;
    }
    struct enc text = ENC_INIT;
    server_metrics_write(server, caller->status == 200, &text);
    admin_call_reply(call, 200, "text/plain; version=0.0.4; charset=utf-8", enc_slice(&text));
    enc_free(&text);
}

/* It is open like the metrics: generators of clients cannot sign requests, and it tells nothing about the store but its version. */
static void openapi(struct server *server, struct admin_call *call, struct admin_caller *caller)
{
    if (server->options.metrics_auth && caller->status != 200) {
        admin_call_fail(call, caller->status, caller->refusal);
        return;
    }
    admin_call_reply(call, 200, "application/json", slice_of(admin_openapi_json, admin_openapi_json_bytes));
}

/* ---- paths ---- */

/* Of every process, and unsigned. Health checks like HEAD. */
struct open_path {
    const char *path;
    void (*answer)(struct server *server, struct admin_call *call);
};

static const struct open_path *open_path_find(struct slice path)
{
    static const struct open_path paths[] = { { "/healthz", healthz },
                                              { "/readyz", readyz },
                                              { "/readyz/writable", writable_check_answer } };
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        if (slice_equal_str(path, paths[i].path)) {
            return &paths[i];
        }
    }
    return NULL;
}

static bool only_reads(const struct http_request *http)
{
    return http->is_head || slice_equal_str(http->method, "GET");
}

static void on_unsigned(void *data, struct admin_call *call)
{
    struct server *server = data;
    const struct slice path = call->request.path;
    const struct open_path *open = open_path_find(path);
    if (open != NULL && only_reads(call->http)) {
        open->answer(server, call);
    } else if (open != NULL || slice_equal_str(path, METRICS) || slice_equal_str(path, OPENAPI) || admin_path_is_served(server, path)) {
        admin_call_reply(call, 405, "text/plain", slice_str("method not allowed\n"));
    } else {
        admin_call_reply(call, 404, "text/plain", slice_str("not found\n"));
    }
}

/* Everybody gets the same answer. The body of root's request is read first, so that closing the connection cannot lose that answer. */
static void on_unknown_route(struct server *server, struct admin_call *call, struct admin_caller *caller)
{
    (void)caller;
    on_unsigned(server, call);
}

static void on_request(void *data, struct http_request *http)
{
    struct server *server = data;
    const struct slice path = admin_target_path(http->target);
    const struct admin_route *route = admin_route_find(http->method, path);
    const bool asks_voter = server->options.supervision != NULL && server->voter == NULL && slice_equal_str(path, VOTER_METRICS_PATH);
    const struct admin_need of_metrics = { .action = MAY_METRICS_READ, .is_admin_port = true, .is_open = !server->options.metrics_auth };
    if (route != NULL && admin_route_is_served(server, route)) {
        admin_gate_enter(server, http, (struct admin_need){ .action = route->action, .is_admin_port = true }, verb_begin);
    } else if ((asks_voter || slice_equal_str(path, METRICS)) && only_reads(http)) {
        admin_gate_enter(server, http, of_metrics, asks_voter ? voter_metrics_serve : metrics);
    } else if (slice_equal_str(path, OPENAPI) && only_reads(http)) {
        admin_gate_enter(server, http, of_metrics, openapi);
    } else if (http->content_length != 0) {
        admin_gate_enter(server, http, (struct admin_need){ .action = MAY_ROOT_ONLY, .is_admin_port = true, .is_open = true },
                         on_unknown_route);
    } else {
        admin_call_bare(http, on_unsigned, server);
    }
}

bool admin_api_console_enter(struct server *server, struct http_request *http, struct slice relayed_body, admin_respond *respond)
{
    const struct admin_route *route = admin_route_find(http->method, admin_target_path(http->target));
    if (route == NULL || admin_route_is_nodes(route)) {
        return false;
    }
    const struct admin_need need = { .action = route->action,
                                     .is_admin_port = true,
                                     .is_of_console = true,
                                     .relayed = respond != NULL ? admin_call_relayed(http, relayed_body, respond) : NULL };
    admin_gate_enter(server, http, need, verb_begin);
    return true;
}

struct http_handler admin_api_handler(struct server *server)
{
    return (struct http_handler){ on_request, admin_call_bad, server };
}
