#include "server/minio/minio_admin.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "gateway/access/policy/minio_action.h"
#include "gateway/s3/s3_uri.h"
#include "server/admin/admin_api.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_task.h"
#include "server/minio/minio_sealed.h"
#include "server/minio/minio_trace.h"
#include "server/minio/minio_verbs.h"
#include "server/minio/minio_wording.h"
#include "server/server.h"

#include <stdlib.h>

#define ANY_ROOT        "/minio/admin/v"
#define ROOT            ANY_ROOT "3/"
#define KMS_ROOT        "/minio/kms/v1/"
#define ARENA_BYTES (64u << 10)
#define OWN_BACKLOG_MAX 4 /* verbs that wait, beyond which users do not add theirs: operators must get their turn */

/* loop -> admin_turn -> loop */
struct minio_job {
    struct admin_task task;
    unsigned status;
    struct enc answer;
};

bool minio_admin_is(struct slice target)
{
    return slice_starts(target, slice_str(ANY_ROOT)) || slice_starts(target, slice_str(KMS_ROOT));
}

static struct slice call_name(struct slice path)
{
    return slice_skip(path, slice_starts(path, slice_str(ROOT)) ? strlen(ROOT) : strlen(KMS_ROOT));
}

/* {"Code", "Message"}: what `mc` shows of an error is the message. */
static void error_write(struct enc *out, const char *code, const char *text)
{
    json_t *json = json_pack("{s:s,s:s}", "Code", code, "Message", text);
    char *made = json != NULL ? json_dumps(json, JSON_COMPACT) : NULL;
    json_decref(json);
    if (made != NULL) {
        enc_raw(out, made, strlen(made));
    }
    free(made);
}

static unsigned answer_write(const struct minio_job *job, const struct minio_verb *verb, json_t *json, struct slice bytes, struct enc *out)
{
    char *text = json != NULL ? json_dumps(json, JSON_COMPACT | JSON_PRESERVE_ORDER) : NULL;
    struct slice plain = text != NULL ? slice_str(text) : bytes;
    enum errc rc = ERRC_OK;
    if (plain.len > 0 && verb->seals_answer) {
        rc = minio_sealed_close(job->task.server->env, slice_str(job->task.caller->secret), plain, out);
    } else {
        enc_raw(out, plain.data, plain.len);
    }
    if (text != NULL) {
        mem_wipe(text, plain.len); /* it may hold a new key */
    }
    free(text);
    if (rc != ERRC_OK) {
        error_write(out, "SlowDown", "not enough memory to encrypt the response");
    }
    return rc == ERRC_OK ? 200 : 503;
}

/* The body as JSON or text; false: it does not open with the caller's secret. */
static bool body_open(const struct minio_job *job, const struct minio_verb *verb, struct slice body, struct enc *ret_text)
{
    if (body.len == 0 || !verb->seals_body) {
        enc_raw(ret_text, body.data, body.len);
        return true;
    }
    return minio_sealed_open(slice_str(job->task.caller->secret), body, ret_text) == ERRC_OK;
}

/* A NUL would cut a parameter off: "alice%00x" is not alice. */
static bool query_read(struct minio_request *asked, struct slice query)
{
    bool ok = s3_query_parse(&asked->arena, query, &asked->params, &asked->param_count) == ERRC_OK;
    for (size_t i = 0; ok && i < asked->param_count; i++) {
        struct slice value = asked->params[i].value;
        ok = value.len == 0 || memchr(value.data, '\0', value.len) == NULL;
    }
    return ok;
}

static void job_run_verb(struct minio_job *job, const struct minio_verb *verb)
{
    const struct admin_request *request = &job->task.call->request;
    struct minio_request asked = { .server = job->task.server,
                                   .run = &job->task.turn,
                                   .http = job->task.call->http,
                                   .caller = job->task.caller,
                                   .code = "InvalidRequest",
                                   .e = ERROR_INIT };
    struct enc text = ENC_INIT;
    json_t *json = NULL;
    asked.name = call_name(request->path);
    arena_init(&asked.arena, ARENA_BYTES);
    if (!query_read(&asked, request->query)) {
        job->status = server_fail(&asked.e, 400, "the query is malformed");
    } else if (body_open(job, verb, request->body, &text)) {
        asked.body = enc_slice(&text);
        job->status = verb->run(&asked, &json);
    } else {
        job->status = server_fail(&asked.e, 400, "the body cannot be decrypted with the secret key that signed the request");
    }
    if (job->status == 200 && verb->says_nothing) {
        job->status = 204;
    } else if (job->status == 200) {
        job->status = answer_write(job, verb, json, enc_slice(&asked.bytes), &job->answer);
    } else {
        if (job->status == 404) {
            minio_wording_not_found(request->method, asked.code, &asked.e);
        }
        error_write(&job->answer, asked.code, asked.e.text);
    }
    job->task.needs_no_record = asked.is_recorded;
    json_decref(json);
    arena_done(&asked.arena);
    enc_free(&asked.bytes);
    mem_wipe(text.data, text.len);
    enc_free(&text);
}

static void job_reply(struct admin_task *task)
{
    struct minio_job *job = container_of(task, struct minio_job, task);
    const struct http_header headers[] = { { slice_str("Content-Type"), slice_str("application/json") },
                                           { slice_str("x-minio-config-applied"), slice_str("true") } }; /* else mc asks for a restart */
    const struct http_response response = { .status = job->status, .headers = headers, .header_count = job->status == 200 ? 2 : 1 };
    struct buffer *copy = buffer_new(job->answer.len);
    if (job->answer.len > 0) {
        memcpy(copy->data, job->answer.data, job->answer.len);
    }
    copy->len = job->answer.len;
    http_respond_whole(admin_call_take(job->task.call, job->status), &response, (struct http_part){ buffer_slice(copy), copy });
    buffer_unref(copy);
    enc_free(&job->answer);
    mem_free(job);
}

/* Most calls read all pages of a list, and many derive a key from a password. */
static enum admin_work job_work(struct admin_task *task)
{
    const struct admin_request *request = &task->call->request;
    const struct minio_verb *verb = minio_verb_find(request->method, call_name(request->path));
    if (verb == NULL || verb->run == minio_service) {
        return WORK_SHORT_READ;
    }
    return slice_equal_str(request->method, "GET") ? WORK_LONG_READ : WORK_LONG_CHANGE;
}

static unsigned job_run(struct admin_task *task)
{
    struct minio_job *job = container_of(task, struct minio_job, task);
    const struct admin_request *request = &job->task.call->request;
    struct slice name = call_name(request->path);
    const struct minio_verb *verb = minio_verb_find(request->method, name);
    if (verb != NULL) {
        job_run_verb(job, verb);
    } else {
        job->status = 501;
        error_write(&job->answer, "NotImplemented", minio_wording_unsupported(name));
    }
    mem_wipe(job->task.caller->secret, sizeof(job->task.caller->secret));
    return job->status;
}

static void job_refuse(struct admin_task *task, unsigned status, const char *text)
{
    struct minio_job *job = container_of(task, struct minio_job, task);
    job->status = status;
    task->needs_no_record = false;
    enc_reset(&job->answer);
    error_write(&job->answer, "InvalidRequest", text);
}

static void refuse(struct admin_call *call, struct admin_caller *caller, unsigned status, const char *why)
{
    struct enc text = ENC_INIT;
    mem_wipe(caller->secret, sizeof(caller->secret));
    error_write(&text, status == 403 ? "AccessDenied" : "SlowDown", why);
    admin_call_reply(call, status, "application/json", enc_slice(&text));
    enc_free(&text);
}

static bool is_trace(struct slice method, struct slice path)
{
    return slice_equal_str(method, "GET") && slice_equal_str(path, ROOT "trace");
}

static void on_call(struct server *server, struct admin_call *call, struct admin_caller *caller)
{
    if (caller->status != 200) {
        refuse(call, caller, caller->status, caller->refusal);
    } else if (caller->only_own && atomic_load(&server->admin.verbs) > OWN_BACKLOG_MAX) {
        refuse(call, caller, 503, "too many admin calls are waiting: try again");
    } else if (is_trace(call->request.method, call->request.path)) {
        minio_trace_begin(server, admin_call_take(call, 200), caller->access_key);
    } else {
        struct minio_job *job = mem_zalloc(sizeof(*job));
        *job = (struct minio_job){ .task = { .server = server,
                                             .call = call,
                                             .caller = caller,
                                             .name = ROOT,
                                             .work_of = job_work,
                                             .run = job_run,
                                             .fail = job_refuse,
                                             .reply = job_reply },
                                   .answer = ENC_INIT };
        admin_task_start(&job->task);
    }
}

/* Newer clients ask for their own version first, and use this one only after a 426. It reveals nothing, so it needs no signature. */
static void version_refuse(struct http_request *http)
{
    static const char text[] = "{\"Code\":\"XMinioAdminVersionMismatch\",\"Message\":\"Server expects client requests with 'admin' API "
                               "version 'v3'\"}";
    const struct http_header header = { slice_str("Content-Type"), slice_str("application/json") };
    const struct http_response response = { .status = 426, .headers = &header, .header_count = 1 };
    struct buffer *copy = buffer_new(sizeof(text) - 1);
    copy->len = sizeof(text) - 1;
    memcpy(copy->data, text, copy->len);
    http_respond_whole(http, &response, (struct http_part){ buffer_slice(copy), copy });
    buffer_unref(copy);
}

/* Who may see the status may hear that a call is not offered. */
void minio_admin_request(struct server *server, struct http_request *http)
{
    const struct slice path = admin_target_path(http->target);
    if (!slice_starts(path, slice_str(ROOT)) && !slice_starts(path, slice_str(KMS_ROOT))) {
        version_refuse(http);
        return;
    }
    const struct minio_verb *verb = minio_verb_find(http->method, call_name(path));
    struct admin_need need = { .action = is_trace(http->method, path) ? MAY_TRACE_READ : MAY_STATUS_READ };
    if (verb != NULL) {
        need = (struct admin_need){ .action = verb->action,
                                    .or_own_keys = minio_verb_is_of_keys(verb),
                                    .wants_secret = verb->seals_body || verb->seals_answer };
    }
    need.minio_action = minio_action_of_call(verb != NULL ? slice_str(verb->name) : call_name(path));
    admin_gate_enter(server, http, need, on_call);
}
