/*
 * The thread may wait for the client, and for the object: neither depends on the function, so nothing can wait in a circle. That time is
 * not the function's, and is added to its deadline.
 *
 * Each call has a connection of its own: a body that is streamed cannot be sent again when a kept connection turns out to be dead.
 */
#include "features/transforms/function_post.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/http/http_chunk.h"
#include "features/remote/http/service_health.h"
#include "features/remote/targets/target_kind.h"
#include "features/remote/targets/target_post.h"

#include <inttypes.h>

#define ARENA_BYTES (2u << 20) /* the context is a request's head, encoded; then a head of the answer */

_Static_assert(HTTP_STREAM_BYTES <= FUNCTION_PIPE_BYTES, "each piece of an answer must fit into the pipe");

static const struct target_kind function_kind = {
    .name = "transform",
    .schemes = "http|https",
    .example = "https://HOST[:PORT]/PATH",
    .settings =
        (const struct target_setting[]){
            { .name = "secret" }, { .name = "authorization" }, { .name = "ca-file" }, { .name = "proxy" }, { .name = NULL } },
};

struct exchange {
    struct function_order *order;
    struct function_pipe *pipe;
    struct http_call post;
    uint64_t deadline_ns;
    struct function_piece piece; /* what is left of it */
    bool is_paused;              /* the POST's body, for want of a piece */
    struct enc lines;            /* of the head so far */
    size_t head_bytes;           /* with those of interim answers */
    bool has_head;
    struct http_chunk chunk;
    uint64_t answer_bytes;
    bool is_over;                /* the pipe has been told */
};

static uint64_t now_ns(void)
{
    return env_now_ns(env_real());
}

static void order_fail(struct function_order *order, struct function_pipe *pipe, const char *detail)
{
    const struct s3_error_info *err = &order->failure;
    const char *message = err->message != NULL ? err->message : s3_error_text(err->code);
    const char *story = detail != NULL ? arena_format(&order->arena, "%s (%s)", message, detail) : message;
    service_health_note("transform", order->transform.name, err->given_status == 0 ? story : NULL); /* a refusal is a valid answer */
    function_pipe_fail(pipe, err, err->given_status == 0 ? story : NULL);
}

/* The client is told the message; the detail may name hosts and files, and is for the log. Both may be NULL. */
static void exchange_fail(struct exchange *x, enum s3_error code, const char *message, const char *detail)
{
    (void)s3_fail(&x->order->failure, code, message); /* returns the code that was given */
    order_fail(x->order, x->pipe, detail);
    x->is_over = true;
}

static void too_large(struct exchange *x)
{
    uint64_t most = x->order->transform.answer_bytes_max;
    const char *message = arena_format(&x->order->arena, "The function's response has more than %" PRIu64 " bytes.", most);
    exchange_fail(x, S3_ERROR_LAMBDA_INVALID_RESPONSE, message, NULL);
}

static void answer_write(struct exchange *x, struct slice bytes, bool is_end)
{
    uint64_t began_ns = now_ns();
    function_pipe_write(x->pipe, &x->order->head, bytes, is_end);
    x->deadline_ns += now_ns() - began_ns;
    x->is_over = is_end;
    if (is_end) {
        service_health_note("transform", x->order->transform.name, NULL);
    }
}

/* ---- the HTTP client's callbacks ---- */

static size_t on_body_wanted(void *data, uint8_t *room, size_t most)
{
    struct exchange *x = data;
    if (x->piece.buffer == NULL) {
        x->piece = function_pipe_read(x->pipe, 0);
    }
    if (x->piece.buffer == NULL) {
        x->is_paused = true;
        return HTTP_READ_LATER;
    }
    size_t len = x->piece.bytes.len < most ? x->piece.bytes.len : most;
    memcpy(room, x->piece.bytes.data, len);
    x->piece.bytes = slice_skip(x->piece.bytes, len);
    if (x->piece.bytes.len == 0) {
        buffer_unref(x->piece.buffer);
        x->piece.buffer = NULL;
    }
    return len;
}

static void head_end(struct exchange *x)
{
    struct function_order *order = x->order;
    const long status = x->post.status;
    if (status / 100 == 1 && status != 101) {
        enc_reset(&x->lines);
        return;
    }
    const uint8_t *first_end = x->lines.len > 0 ? memchr(x->lines.data, '\n', x->lines.len) : NULL;
    struct slice lines = first_end != NULL ? slice_skip(enc_slice(&x->lines), (size_t)(first_end - x->lines.data) + 1) : SLICE_EMPTY;
    x->has_head = true;
    if (transform_head_read((unsigned)status, lines, &order->arena, &order->head, &order->failure) != S3_ERROR_NONE) {
        order_fail(order, x->pipe, NULL);
        x->is_over = true;
    } else if (order->head.length != TRANSFORM_LENGTH_UNKNOWN && order->head.length > order->transform.answer_bytes_max) {
        too_large(x);
    } else if (order->head.length == 0) {
        answer_write(x, SLICE_EMPTY, true);
    }
}

static bool on_head_line(void *data, struct slice line)
{
    struct exchange *x = data;
    if (x->has_head || x->is_over) { /* a trailer */
        return !x->is_over;
    }
    x->head_bytes += line.len;
    if (x->head_bytes > TRANSFORM_HEAD_BYTES_MAX) {
        exchange_fail(x, S3_ERROR_LAMBDA_INVALID_RESPONSE, "The function's response headers exceed 16 KiB.", NULL);
    } else if (line.len == 0 || line.data[0] == '\r' || line.data[0] == '\n') {
        head_end(x);
    } else {
        enc_raw(&x->lines, line.data, line.len);
    }
    return !x->is_over;
}

static void answer_take(struct exchange *x, struct slice bytes)
{
    x->answer_bytes += bytes.len;
    if (!x->has_head || x->answer_bytes > x->order->head.length) {
        exchange_fail(x, S3_ERROR_LAMBDA_INVALID_RESPONSE, NULL, "more bytes than its headers announced");
    } else if (x->answer_bytes > x->order->transform.answer_bytes_max) {
        too_large(x);
    } else if (bytes.len > 0) {
        answer_write(x, bytes, x->answer_bytes == x->order->head.length);
    }
}

static void chunks_take(struct exchange *x, struct slice bytes)
{
    for (size_t used = 0; bytes.len > 0 && !x->is_over; bytes = slice_skip(bytes, used)) {
        struct slice data;
        switch (http_chunk_next(&x->chunk, bytes, &used, &data)) {
        case CHUNK_MORE: return;
        case CHUNK_DATA: answer_take(x, data); break;
        case CHUNK_END: answer_write(x, SLICE_EMPTY, true); break;
        case CHUNK_BAD: exchange_fail(x, S3_ERROR_RESPONSE_INTERRUPTED, NULL, "a malformed chunk"); break;
        }
    }
}

/* An answer that is whole ends the call, whether or not the function has taken all of the object. libcurl would go on sending, and
 * tell nothing of the last chunk: so chunks come here as they are. */
static bool on_answer_bytes(void *data, struct slice bytes)
{
    struct exchange *x = data;
    if (!x->is_over) {
        (x->order->head.length == TRANSFORM_LENGTH_UNKNOWN ? chunks_take : answer_take)(x, bytes);
    }
    return !x->is_over;
}

/* ---- the POST ---- */

static void post_prepare(struct exchange *x, const struct target_config *config, struct slice secret)
{
    const struct function_order *order = x->order;
    struct http_call *post = &x->post;
    *post = (struct http_call){ .method = "POST",
                                .url = target_config_text(config, "url", ""),
                                .read_bytes = order->object_bytes,
                                .data = x,
                                .read = on_body_wanted,
                                .on_head_line = on_head_line,
                                .on_body = on_answer_bytes,
                                .wants_raw_body = true };
    http_call_header(post, "Content-Type", order->content_type[0] != '\0' ? order->content_type : "application/octet-stream");
    http_call_header(post, "Content-Encoding", order->content_encoding);
    http_call_header(post, "Connection", "close");
    http_call_header(post, "Authorization", target_config_text(config, "authorization", NULL));
    http_call_header(post, "cairn-context", order->context);
    http_call_header(post, "webhook-id", order->id);
    if (secret.len > 0) {
        target_post_sign(post, secret, order->id, slice_str(order->context));
    }
}

static void post_ended(struct exchange *x)
{
    enum s3_error code = S3_ERROR_LAMBDA_INVOCATION_FAILED;
    if (x->has_head) {
        code = S3_ERROR_RESPONSE_INTERRUPTED;
    } else if (x->post.outcome == HTTP_CALL_HUNG_UP) {
        code = S3_ERROR_LAMBDA_RESPONSE_NOT_RECEIVED;
    } else if (x->post.was_sent) {
        code = S3_ERROR_LAMBDA_INVALID_RESPONSE;
    }
    exchange_fail(x, code, NULL, x->post.outcome != HTTP_CALL_ANSWERED ? x->post.problem : NULL);
}

static void piece_await(struct exchange *x)
{
    uint64_t began_ns = now_ns();
    x->piece = function_pipe_read(x->pipe, TARGET_STEP_MS);
    x->deadline_ns += now_ns() - began_ns;
    if (x->piece.buffer != NULL) {
        x->is_paused = false;
        http_call_resume(&x->post);
    }
}

static void post_perform(struct exchange *x, struct http_client *client)
{
    while (!x->is_over && !function_pipe_is_closed(x->pipe)) {
        http_client_work(client);
        if (x->is_over) {
            return;
        }
        if (x->post.outcome != HTTP_CALL_RUNNING) {
            post_ended(x);
        } else if (now_ns() >= x->deadline_ns) {
            exchange_fail(x, S3_ERROR_LAMBDA_TIMEOUT,
                          arena_format(&x->order->arena, "The function has not finished in %u s.", x->order->transform.timeout_s), NULL);
        } else if (x->is_paused) {
            piece_await(x);
        } else {
            http_client_wait(client, TARGET_STEP_MS);
        }
    }
}

void function_post_run(const struct function_post_shop *shop, struct function_order *order, struct function_pipe *pipe)
{
    struct exchange x = { .order = order, .pipe = pipe, .deadline_ns = now_ns() + order->transform.timeout_s * UINT64_C(1000000000) };
    struct error e = ERROR_INIT;
    struct enc secret = ENC_INIT;
    struct target_config config;
    enum errc rc = target_config_unseal(&function_kind, shop->key, order->transform.name, order->transform.box, &config, &e);
    if (rc != ERRC_OK || target_post_secret(&config, &secret, &e) != ERRC_OK) {
        exchange_fail(&x, S3_ERROR_LAMBDA_INVOCATION_FAILED, NULL, e.text);
    } else {
        config.forbidden = shop->forbidden;
        struct http_route route = target_post_route(&config);
        route.needs_http1 = true;
        struct http_client *client = http_client_create(&route);
        post_prepare(&x, &config, enc_slice(&secret));
        http_call_start(client, &x.post);
        post_perform(&x, client);
        x.is_over = true;
        http_call_end(&x.post);
        http_client_destroy(client);
    }
    buffer_unref(x.piece.buffer);
    enc_free(&x.lines);
    mem_wipe(secret.data, secret.len);
    enc_free(&secret);
    target_config_end(&config);
}

/* ---- orders, settings ---- */

static const char *text_keep(struct arena *arena, struct slice text)
{
    const char *kept = text.len > 0 ? arena_strndup(arena, text.data, text.len) : "";
    ASSERT(kept != NULL);
    return kept;
}

void function_order_init(struct function_order *order, const struct transform_order *given)
{
    struct arena *arena = &order->arena;
    *order = (struct function_order){ .transform = *given->transform, .object_bytes = given->object_bytes };
    arena_init(arena, ARENA_BYTES);
    order->transform.name = slice_str(text_keep(arena, given->transform->name));
    order->transform.box = slice_of(text_keep(arena, given->transform->box), given->transform->box.len);
    order->transform.place = SLICE_EMPTY;
    order->id = text_keep(arena, slice_str(given->id));
    order->context = text_keep(arena, given->context);
    order->content_type = text_keep(arena, given->content_type);
    order->content_encoding = text_keep(arena, given->content_encoding);
}

void function_order_done(struct function_order *order)
{
    arena_done(&order->arena);
}

enum errc function_config_read(json_t *settings, struct target_config *ret, struct error *e)
{
    const char *name;
    json_t *value;
    struct enc secret = ENC_INIT;
    *ret = (struct target_config){ .settings = NULL };
    json_object_foreach(settings, name, value) { /* those that all targets have mean nothing here */
        const struct target_setting *setting = function_kind.settings;
        for (; setting->name != NULL && strcmp(setting->name, name) != 0; setting++) {
        }
        if (setting->name == NULL && strcmp(name, "url") != 0) {
            return error_set(e, ERRC_INVALID, "a transform has no setting '%.64s': see 'cairn transform --help'", name);
        }
    }
    enum errc rc = target_config_read(&function_kind, settings, ret, e);
    rc = rc == ERRC_OK ? target_post_secret(ret, &secret, e) : rc;
    mem_wipe(secret.data, secret.len);
    enc_free(&secret);
    return rc;
}
