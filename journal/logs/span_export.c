/* The outlet of spans: batches by POST to an OpenTelemetry collector (OTLP/HTTP with JSON), on a thread of its own. */
#include "journal/logs/outlets.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "journal/targets/target_kind.h"

#define QUEUE_BYTES_MAX (8u << 20) /* about 12,000 spans */
#define BATCH_BYTES (1u << 20)     /* and the rest of the line */
#define TIMEOUT_S "5"              /* which a stop may wait, once */
#define CLOCK_STEP_NS 100000000    /* less is not followed: spans of one trace must fit together */
#define PATH "/v1/traces"

struct span_export {
    struct outlet outlet;
    struct span_sink sink;
    struct env *env;
    struct span_source source;
    struct target_config config;
    void *link;
    atomic_bool never;             /* the link's sign to give up */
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

static void export_pass(struct line_queue *queue, struct slice lines)
{
    struct span_export *self = container_of(queue, struct span_export, outlet.queue);
    struct error e = ERROR_INIT;
    struct enc body = ENC_INIT;
    size_t bytes = batch_write(&body, lines), messages = 0;
    enum errc rc = target_webhook.send(self->link, &(struct target_message){ .body = enc_slice(&body) }, 1, &messages, &e);
    enc_free(&body);
    if (rc == ERRC_INVALID) { /* OTLP: what the collector has refused is not sent again */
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
    target_webhook.close(self->link);
    target_config_end(&self->config);
    mem_free(self);
}

/* As OTEL_EXPORTER_OTLP_ENDPOINT, unless it has the path already. To be ended in any case. */
static enum errc config_read(const char *url, struct target_config *ret, struct error *e)
{
    size_t len = strlen(url);
    len -= len > 0 && url[len - 1] == '/';
    bool has_path = len >= strlen(PATH) && strncmp(url + len - strlen(PATH), PATH, strlen(PATH)) == 0;
    json_t *settings = json_pack("{s:o*,s:s}", "url", json_sprintf("%.*s%s", (int)len, url, has_path ? "" : PATH), "timeout", TIMEOUT_S);
    bool is_sound = target_config_read(&target_webhook, settings, ret, e) == ERRC_OK && strpbrk(url, "?#") == NULL;
    json_decref(settings);
    error_clear(e);
    return is_sound ? ERRC_OK : error_set(e, ERRC_INVALID, "wants the URL of a collector's OTLP/HTTP port, as http://collector:4318");
}

enum errc span_export_probe(const char *url, struct error *e)
{
    struct target_config config;
    enum errc rc = config_read(url, &config, e);
    target_config_end(&config);
    return rc;
}

struct outlet *span_export_open(struct env *env, const char *url, const struct span_source *source, uint32_t one_in,
                                struct span_sink **ret_sink)
{
    struct span_export *self = mem_zalloc(sizeof(*self));
    struct error e = ERROR_INIT;
    uint64_t seed;
    env_random(env, &seed, sizeof(seed));
    self->sink = (struct span_sink){ span_take, one_in, seed };
    self->env = env;
    self->wall_ahead_ns = wall_ahead_read(env);
    self->source = *source;
    enum errc rc = config_read(url, &self->config, &e);
    self->config.stops = &self->never;
    rc = rc == ERRC_OK ? target_webhook.open(&self->config, &self->link, &e) : rc;
    ASSERT(rc == ERRC_OK); /* probed, and without a secret */
    self->outlet = (struct outlet){
        .queue = { .executor = env->vt->executor_create(env, "spans", 1), .kind = &spans, .name = "collector", .pass = export_pass,
                   .stopped = outlet_stopped },
        .stop = outlet_stop, .destroy = export_destroy,
    };
    line_queue_init(&self->outlet.queue);
    *ret_sink = &self->sink;
    return &self->outlet;
}
