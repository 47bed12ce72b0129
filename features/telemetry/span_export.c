/* The outlet of spans: batches by POST to an OpenTelemetry collector (OTLP/HTTP with JSON), on a thread of its own. */
#include "features/telemetry/outlets.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/remote/http/answer_text.h"
#include "features/remote/http/backoff.h"
#include "features/remote/http/http_client.h"
#include "features/remote/http/service_health.h"
#include "features/remote/http/url_parts.h"

#define QUEUE_BYTES_MAX (8u << 20) /* about 12,000 spans */
#define BATCH_BYTES (1u << 20)     /* and the rest of the line */
#define TIMEOUT_MS       5000           /* which a stop may wait, once */
#define CLOCK_STEP_NS 100000000    /* less is not followed: spans of one trace must fit together */
#define ANSWER_BYTES_MAX (64u << 10)
#define BACKOFF          ((struct backoff){ .first_ms = 1000, .most_ms = 10000 })
#define PATH "/v1/traces"

struct span_export {
    struct outlet outlet;
    struct span_sink sink;
    struct env *env;
    struct span_source source;
    char *url;
    struct http_client *client;
    unsigned failures;              /* in a row */
    _Atomic uint64_t wall_ahead_ns; /* of env_now_ns */
};

static uint64_t wall_ahead_read(struct env *env)
{
    return env_wall_ms(env) * UINT64_C(1000000) - env_now_ns(env);
}

static bool is_step(uint64_t one_ns, uint64_t other_ns)
{
    return one_ns - other_ns + CLOCK_STEP_NS > 2 * CLOCK_STEP_NS; /* either way: it wraps */
}

/* A thread that was put aside between the two clocks sees a step too, but not twice. */
static uint64_t wall_ahead_ns(struct span_export *self)
{
    uint64_t known = self->wall_ahead_ns, now = wall_ahead_read(self->env);
    if (is_step(now, known) && is_step(now = wall_ahead_read(self->env), known)) {
        self->wall_ahead_ns = known = now;
    }
    return known;
}

static void span_take(struct span_sink *sink, const struct span *span)
{
    struct span_export *self = container_of(sink, struct span_export, sink);
    struct enc line = ENC_INIT;
    span_line_write(&line, &self->source, span, wall_ahead_ns(self));
    line_queue_add(&self->outlet.queue, enc_slice(&line));
    enc_free(&line);
}

/* Returns how many bytes of the lines it holds. */
static size_t batch_write(struct enc *body, struct slice lines)
{
    size_t taken = 0;
    while (taken < lines.len && taken < BATCH_BYTES) {
        const uint8_t *line = lines.data + taken, *end = memchr(line, '\n', lines.len - taken);
        enc_format(body, "%s", taken == 0 ? "{\"resourceSpans\":[" : ",");
        enc_raw(body, line, (size_t)(end - line));
        taken += (size_t)(end - line) + 1;
    }
    enc_format(body, "]}");
    return taken;
}

/* INVALID: the batch must not be sent again. OTLP allows that only after these four statuses, or without an answer. */
static enum errc answer_judge(const struct http_call *call, struct error *e)
{
    char message[ANSWER_MESSAGE_BYTES];
    if (call->status < 200) {
        return error_set(e, ERRC_UNAVAILABLE, "%s", call->problem);
    }
    if (call->status / 100 == 2) {
        return ERRC_OK;
    }
    const bool may_retry = call->status == 429 || call->status == 502 || call->status == 503 || call->status == 504;
    return error_set(e, may_retry ? ERRC_UNAVAILABLE : ERRC_INVALID, "it answers HTTP %ld%s", call->status,
                     answer_message_suffix(enc_slice(&call->answer), message));
}

static void export_pass(struct line_queue *queue, struct slice lines)
{
    struct span_export *self = container_of(queue, struct span_export, outlet.queue);
    struct error e = ERROR_INIT;
    struct enc body = ENC_INIT;
    size_t bytes = batch_write(&body, lines);
    struct http_call call = { .method = "POST",
                              .url = self->url,
                              .body = enc_slice(&body),
                              .deadline_ns = http_deadline_ns(TIMEOUT_MS),
                              .answer_bytes_max = ANSWER_BYTES_MAX };
    http_call_header(&call, "Content-Type", "application/json");
    http_call_run(self->client, &call);
    const enum errc rc = answer_judge(&call, &e);
    service_health_note("collector", slice_str("traces"), rc != ERRC_OK ? e.text : NULL);
    queue->again_ms = backoff_pause_ms(self->env, BACKOFF, self->failures + 1, call.retry_after_ms);
    self->failures = rc == ERRC_UNAVAILABLE ? self->failures + 1 : 0;
    http_call_end(&call);
    enc_free(&body);
    if (rc == ERRC_INVALID) {
        line_queue_refused(queue, bytes, &e);
    } else {
        line_queue_passed(queue, rc == ERRC_OK ? bytes : 0, &e);
    }
}

static void on_lost(struct line_queue *queue, uint64_t count, struct enc *notice)
{
    (void)queue;
    (void)notice;
    LOG_WARN(log_event("spans_lost"), log_u64("spans", count));
}

static void on_delayed(struct line_queue *queue, const struct error *e)
{
    (void)queue;
    LOG_WARN(log_event("spans_not_taken"), log_error_of(e));
}

static const struct line_kind spans = { QUEUE_BYTES_MAX, on_lost, on_delayed };

static void export_destroy(struct outlet *outlet)
{
    struct span_export *self = container_of(outlet, struct span_export, outlet);
    executor_destroy(outlet->queue.executor);
    line_queue_done(&outlet->queue);
    http_client_destroy(self->client);
    mem_free(self->url);
    mem_free(self);
}

/* As OTEL_EXPORTER_OTLP_ENDPOINT, unless it has the path already. */
static char *url_complete(const char *url)
{
    size_t len = strlen(url);
    len -= len > 0 && url[len - 1] == '/';
    bool has_path = len >= strlen(PATH) && strncmp(url + len - strlen(PATH), PATH, strlen(PATH)) == 0;
    return mem_format("%.*s%s", (int)len, url, has_path ? "" : PATH);
}

enum errc span_export_probe(const char *url, struct error *e)
{
    struct url_parts parts;
    const bool is_sound = url_parts_read(url, &parts) && (strcmp(parts.scheme, "http") == 0 || strcmp(parts.scheme, "https") == 0) &&
                          !parts.has_user && strpbrk(url, "?#") == NULL;
    url_parts_end(&parts);
    return is_sound ? ERRC_OK
                    : error_set(e, ERRC_INVALID, "must be the URL of a collector's OTLP/HTTP port, such as http://collector:4318");
}

struct outlet *span_export_open(struct env *env, const char *url, const struct http_route *route, const struct span_source *source,
                                uint32_t one_in, struct span_sink **ret_sink)
{
    struct span_export *self = mem_zalloc(sizeof(*self));
    uint64_t seed;
    env_random(env, &seed, sizeof(seed));
    self->sink = (struct span_sink){ span_take, one_in, seed };
    self->env = env;
    self->wall_ahead_ns = wall_ahead_read(env);
    self->source = *source;
    self->url = url_complete(url);
    self->client = http_client_create(route);
    self->outlet = (struct outlet){
        .queue = { .executor = env->vt->executor_create(env, "spans", 1), .kind = &spans, .name = "collector", .pass = export_pass,
                   .stopped = outlet_stopped },
        .stop = outlet_stop, .destroy = export_destroy,
    };
    line_queue_init(&self->outlet.queue);
    *ret_sink = &self->sink;
    return &self->outlet;
}
