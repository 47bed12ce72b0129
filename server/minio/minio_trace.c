#include "gateway/access/policy/minio_action.h"
#include "server/admin/admin_gate.h"
#include "server/minio/minio_trace.h"

#include "common/base/buffer.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/http/http_request.h"
#include "gateway/s3/s3_time.h"
#include "server/metrics/trace.h"
#include "server/server.h"

#include <stdlib.h>

#define PAUSE_MS 500
#define NS_PER_US 1000
#define KIND_S3 4 /* of MinIO's kinds of traces */
#define ERRORS_ONLY "err=true" /* what `mc admin trace --errors` asks; other filters are mc's own */

struct minio_trace {
    struct server *server;
    struct http_request *http;
    const char *access_key;
    struct timer timer;
    struct task task;  /* to the admin loop and back */
    struct enc text;
    bool errors_only;
    bool more;         /* lines wait that one answer does not hold */
    bool begun;       /* `last` is known */
    uint64_t last;    /* number of the last line that was sent */
};

static void stream_end(struct minio_trace *stream)
{
    http_body_end(stream->http);
    http_request_release(stream->http);
    mem_free(stream);
}

static json_t *line_json(json_t *line)
{
    char time[S3_TIME_ISO_BYTES];
    s3_time_iso((uint64_t)json_integer_value(json_object_get(line, "time_ms")), time);
    json_int_t ns = json_integer_value(json_object_get(line, "us")) * NS_PER_US;
    const char *bucket = json_string_value(json_object_get(line, "bucket"));
    const char *key = json_string_value(json_object_get(line, "key"));
    char *path = mem_format("/%s%s%s", bucket != NULL ? bucket : "", key != NULL && *key != '\0' ? "/" : "", key != NULL ? key : "");
    char *name = mem_format("s3.%s", json_string_value(json_object_get(line, "op")));
    json_t *request = json_pack("{s:s,s:O,s:s,s:O}", "time", time, "method", json_object_get(line, "method"), "path", path, "client",
                                json_object_get(line, "peer"));
    json_t *response = json_pack("{s:s,s:O}", "time", time, "statuscode", json_object_get(line, "status"));
    json_t *stats = json_pack("{s:O,s:O,s:I}", "inputbytes", json_object_get(line, "received"), "outputbytes",
                              json_object_get(line, "sent"), "latency", ns);
    json_t *json = json_pack("{s:i,s:s,s:s,s:s,s:s,s:I,s:{s:o,s:o,s:o}}", "type", KIND_S3, "nodename", "cairn", "funcname", name, "time",
                             time, "path", path, "dur", ns, "http", "request", request, "response", response, "stats", stats);
    mem_free(path);
    mem_free(name);
    return json;
}

static void json_append(struct enc *out, json_t *json)
{
    char *text = json != NULL ? json_dumps(json, JSON_COMPACT) : NULL;
    enc_raw(out, text, text != NULL ? strlen(text) : 0);
    free(text);
    json_decref(json);
}

/* Requests that came faster than they are shown. */
static json_t *dropped_json(struct minio_trace *stream, json_int_t count)
{
    char time[S3_TIME_ISO_BYTES];
    s3_time_iso(env_wall_ms(stream->server->env), time);
    char *path = mem_format("%lld requests", (long long)count);
    json_t *json = json_pack("{s:i,s:s,s:s,s:s,s:s}", "type", KIND_S3, "nodename", "cairn", "funcname", "s3.NotShown", "time", time,
                             "path", path);
    mem_free(path);
    return json;
}

/* What came since the last time, as text; an empty line where nothing did, which shows whether the client is still there. */
static void lines_take(struct minio_trace *stream, struct enc *out)
{
    json_t *answer = trace_answer(stream->server->s3.trace, stream->begun, stream->last, &(struct trace_filter){ 0 });
    size_t index;
    json_t *line;
    stream->last = (uint64_t)json_integer_value(json_object_get(answer, "last"));
    stream->begun = true;
    stream->more = json_is_true(json_object_get(answer, "more"));
    if (json_integer_value(json_object_get(answer, "dropped")) > 0) {
        json_append(out, dropped_json(stream, json_integer_value(json_object_get(answer, "dropped"))));
    }
    json_array_foreach(json_object_get(answer, "lines"), index, line) {
        if (stream->errors_only && json_integer_value(json_object_get(line, "status")) < 400) {
            continue;
        }
        json_append(out, line_json(line));
    }
    json_decref(answer);
    enc_raw(out, "\n", 1);
}

static void on_written(void *data, struct http_request *http, enum errc code)
{
    struct minio_trace *stream = data;
    if (code != ERRC_OK) {
        stream_end(stream);
    } else {
        timer_start(http->executor, &stream->timer, stream->more ? 0 : PAUSE_MS);
    }
}

static void lines_send(struct task *task)
{
    struct minio_trace *stream = container_of(task, struct minio_trace, task);
    struct buffer *buffer = buffer_new(stream->text.len);
    memcpy(buffer->data, stream->text.data, stream->text.len);
    buffer->len = stream->text.len;
    enc_free(&stream->text);
    const struct http_part part = { buffer_slice(buffer), buffer };
    http_body_write(stream->http, &part, 1, on_written, stream);
    buffer_unref(buffer);
}

/* On the admin loop: a thousand lines take longer than other requests of the S3 port should wait. */
static void lines_make(struct task *task)
{
    struct minio_trace *stream = container_of(task, struct minio_trace, task);
    lines_take(stream, &stream->text);
    stream->task.run = lines_send;
    executor_post(stream->http->executor, &stream->task);
}

static void on_time(struct task *task)
{
    struct minio_trace *stream = container_of(container_of(task, struct timer, task), struct minio_trace, timer);
    if (!server_ready(stream->server)) { /* it stops, and waits for its requests */
        stream_end(stream);
        return;
    }
    const struct admin_need need = { .action = MAY_TRACE_READ, .minio_action = minio_action_of_call(slice_str("trace")) };
    const unsigned status = admin_gate_recheck(stream->server, stream->http, stream->access_key, need);
    if (status == 403) {
        stream_end(stream);
        return;
    }
    if (status != 200) {
        timer_start(stream->http->executor, &stream->timer, PAUSE_MS);
        return;
    }
    stream->task.run = lines_make;
    executor_post(loop_executor(stream->server->admin.loop), &stream->task);
}

void minio_trace_begin(struct server *server, struct http_request *http, const char *access_key)
{
    static const struct http_header type = { { (const uint8_t *)"Content-Type", 12 }, { (const uint8_t *)"application/json", 16 } };
    const struct http_response response = { .status = 200, .headers = &type, .header_count = 1, .content_length = HTTP_LENGTH_UNKNOWN };
    struct minio_trace *stream = mem_zalloc(sizeof(*stream));
    *stream = (struct minio_trace){ .server = server, .http = http, .access_key = access_key, .timer.task.run = on_time };
    stream->errors_only = memmem(http->target.data, http->target.len, ERRORS_ONLY, strlen(ERRORS_ONLY)) != NULL;
    http_respond(http, &response);
    timer_start(http->executor, &stream->timer, 0);
}
