#include "server/admin/admin_call.h"

#include "common/base/assert.h"
#include "common/base/buffer.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "gateway/request/access/gate.h"
#include "server/admin/admin_verb.h"

#include <stdlib.h>
#include <string.h>

#define BODY_MS   30000 /* for all of a body */
#define TOO_LARGE "the body has more than 1 MiB"

/* ---- the budget of bodies that are arriving ---- */

#define EXEMPT_BODY_BYTES 4096
#define LOOP_BYTES_MIN    (2 * ADMIN_BODY_BYTES_MAX) /* a loop may hold this much, whatever the others hold */

static atomic_size_t process_bytes;
static _Thread_local size_t loop_bytes;
static _Thread_local struct list loop_bodies; /* the oldest first. A loop can only answer its own requests */

static void budget_leave(struct admin_call *call)
{
    (void)atomic_fetch_sub(&process_bytes, call->counted_bytes);
    loop_bytes -= call->counted_bytes;
    call->counted_bytes = 0;
    list_remove(&call->arriving);
}

static void budget_count(struct admin_call *call)
{
    if (call->body.len <= EXEMPT_BODY_BYTES) {
        return;
    }
    if (loop_bodies.next == NULL) {
        list_init(&loop_bodies);
    }
    if (call->counted_bytes == 0) {
        list_append(&loop_bodies, &call->arriving);
    }
    const size_t more_bytes = call->body.capacity - call->counted_bytes;
    (void)atomic_fetch_add(&process_bytes, more_bytes);
    loop_bytes += more_bytes;
    call->counted_bytes += more_bytes;
}

static void budget_enforce(void)
{
    while (atomic_load(&process_bytes) > memory_share(ADMIN_BODIES_BYTES_MAX, 16) && loop_bytes > LOOP_BYTES_MIN) {
        struct admin_call *oldest = container_of(loop_bodies.next, struct admin_call, arriving);
        budget_leave(oldest);
        enc_free(&oldest->body);
        oldest->is_over_budget = true;
        oldest->on_call(oldest->data, oldest); /* its answer cancels the read that is under way */
    }
}

/* ---- calls ---- */

static void call_record(const struct admin_call *call, unsigned status)
{
    if (call->gate != NULL && !call->gate->has_left) {
        gate_leave(call->gate, status);
    }
}

static void call_free(struct admin_call *call)
{
    budget_leave(call);
    enc_free(&call->body);
    mem_free(call);
}

void admin_call_reply(struct admin_call *call, unsigned status, const char *content_type, struct slice text)
{
    if (call->respond != NULL) {
        call_record(call, status);
        call->respond(call->http, status, text);
        call_free(call);
        return;
    }
    const struct http_header type = { slice_str("Content-Type"), slice_str(content_type) };
    const struct http_response response = { .status = status, .headers = &type, .header_count = 1 };
    struct buffer *copy = buffer_new(text.len);
    if (text.len > 0) {
        memcpy(copy->data, text.data, text.len);
    }
    copy->len = text.len;
    call_record(call, status);
    http_respond_whole(call->http, &response, (struct http_part){ buffer_slice(copy), copy });
    buffer_unref(copy);
    call_free(call);
}

void admin_call_fail(struct admin_call *call, unsigned status, const char *text)
{
    struct admin_answer answer = admin_answer_error(status, text);
    admin_call_reply(call, answer.status, "application/json", slice_str(answer.text));
    free(answer.text);
}

struct http_request *admin_call_take(struct admin_call *call, unsigned status)
{
    struct http_request *http = call->http;
    call_record(call, status);
    call_free(call);
    return http;
}

static void on_piece(void *data, struct http_request *http, const struct http_piece *piece)
{
    struct admin_call *call = data;
    if (piece->code != ERRC_OK) {
        admin_call_fail(call, piece->code == ERRC_TIMEOUT ? 408 : 400, "the request body is incomplete");
    } else if (piece->data.len > ADMIN_BODY_BYTES_MAX - call->body.len) {
        admin_call_fail(call, 413, TOO_LARGE);
    } else {
        enc_raw(&call->body, piece->data.data, piece->data.len);
        if (piece->is_end) {
            budget_leave(call);
            call->request.body = enc_slice(&call->body);
            call->on_call(call->data, call);
        } else {
            budget_count(call);
            http_body_read(http, on_piece, call);
            budget_enforce();
        }
    }
}

static struct admin_call *call_make(struct http_request *http, admin_on_call *on_call, void *data)
{
    const struct slice target = http->target;
    const uint8_t *mark = memchr(target.data, '?', target.len);
    size_t path_len = mark != NULL ? (size_t)(mark - target.data) : target.len;
    struct admin_call *call = mem_zalloc(sizeof(*call));
    *call = (struct admin_call){ .http = http, .on_call = on_call, .data = data };
    list_init(&call->arriving);
    call->request = (struct admin_request){ .method = http->method,
                                            .path = slice_of(target.data, path_len),
                                            .query = mark != NULL ? slice_skip(target, path_len + 1) : SLICE_EMPTY };
    return call;
}

struct admin_call *admin_call_relayed(struct http_request *http, struct slice body, admin_respond *respond)
{
    struct admin_call *call = call_make(http, NULL, NULL);
    call->request.body = body;
    call->respond = respond;
    return call;
}

void admin_call_bare(struct http_request *http, admin_on_call *on_call, void *data)
{
    on_call(data, call_make(http, on_call, data));
}

void admin_call_read(struct http_request *http, admin_on_call *on_call, void *data)
{
    struct admin_call *call = call_make(http, on_call, data);
    if (http->content_length == 0) {
        on_call(data, call);
    } else if (http->content_length > ADMIN_BODY_BYTES_MAX) {
        admin_call_fail(call, 413, TOO_LARGE);
    } else {
        http_body_deadline(http, BODY_MS);
        http_body_read(http, on_piece, call);
    }
}

void admin_call_bad(void *data, enum http_bad_kind kind, const char *peer, struct arena *arena, struct http_bad_reply *reply)
{
    (void)data;
    (void)kind; /* the status tells it */
    (void)peer;
    struct http_header *type = arena_alloc(arena, sizeof(*type));
    ASSERT(type != NULL); /* the arena is fresh */
    *type = (struct http_header){ slice_str("Content-Type"), slice_str("text/plain") };
    reply->headers = type;
    reply->header_count = 1;
    reply->body = slice_str(http_reason(reply->status));
}
