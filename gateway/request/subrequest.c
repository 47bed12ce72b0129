#include "gateway/request/subrequest.h"

#include "common/base/mem.h"
#include "gateway/request/access/request_authenticate.h"
#include "gateway/request/gateway_state.h"
#include "gateway/s3/s3_router.h"

struct subrequest {
    struct request request;
    struct subrequest_batch *batch;
    size_t index;
    struct subrequest_plan plan;
    struct arena arena;
    struct task task;
    struct slice unread;
    http_on_piece *on_piece;
};

static void batch_step(struct subrequest_batch *batch);

static struct subrequest *subrequest_of(struct request *r)
{
    ASSERT(r->parent != NULL);
    return container_of(r, struct subrequest, request);
}

size_t subrequest_index(struct request *r)
{
    return subrequest_of(r)->index;
}

/* ---- the body ---- */

uint64_t subrequest_body_bytes(struct request *r)
{
    return subrequest_of(r)->plan.body.len;
}

static void piece_deliver(struct task *task)
{
    struct subrequest *sub = container_of(task, struct subrequest, task);
    const bool is_end = sub->unread.len <= HTTP_PIECE_BYTES_MAX;
    const struct http_piece piece = { ERRC_OK, is_end, slice_of(sub->unread.data, is_end ? sub->unread.len : HTTP_PIECE_BYTES_MAX) };
    sub->unread = slice_skip(sub->unread, piece.data.len);
    sub->on_piece(&sub->request, sub->request.http, &piece);
}

void subrequest_body_read(struct request *r, http_on_piece *on_piece)
{
    struct subrequest *sub = subrequest_of(r);
    sub->on_piece = on_piece;
    sub->task.run = piece_deliver;
    executor_post(r->executor, &sub->task);
}

/* ---- the start ---- */

static void headers_inherit(struct request *r, bool (*inherits)(struct slice name))
{
    const struct s3_request *from = &r->parent->s3;
    struct s3_header *headers = request_zalloc(r, (from->header_count + from->param_count + 1) * sizeof(*headers));
    struct s3_header header;
    r->s3.headers = headers;
    r->s3.header_count = 0;
    for (size_t cursor = 0; s3_value_next(from, &cursor, &header.name, &header.value);) {
        if (inherits(header.name)) {
            headers[r->s3.header_count++] = header;
        }
    }
}

/* A policy must not see the parameters of the parent, such as its prefix. */
static void params_replace(struct request *r, struct slice version_id)
{
    const struct slice name = slice_str("versionId");
    r->s3.params = request_zalloc(r, sizeof(*r->s3.params));
    r->s3.params[0] = (struct s3_param){ name, version_id, name, version_id, true };
    r->s3.param_count = version_id.len > 0;
}

/* Until here it was a copy of the parent, because that is what the client has signed. */
static void on_authenticated(struct request *r)
{
    const struct subrequest *sub = subrequest_of(r);
    r->wall_ms = env_wall_ms(request_config(r)->env);
    r->auth.payload = AUTH_PAYLOAD_UNSIGNED; /* the parent has verified the body */
    r->s3.operation = sub->plan.operation;
    r->s3.method = slice_str(s3_operation_row(sub->plan.operation)->method);
    r->s3.key = sub->plan.key;
    headers_inherit(r, sub->batch->steps->inherits);
    params_replace(r, sub->plan.version_id);
    sub->batch->steps->start(r);
}

static void request_derive(struct request *r, struct request *parent, struct arena *arena)
{
    r->parent = parent;
    r->gateway = parent->gateway;
    r->http = parent->http;
    r->executor = parent->executor;
    r->started_ns = env_now_ns(request_config(r)->env);
    r->wall_ms = parent->wall_ms;
    r->s3 = parent->as_signed != NULL ? *parent->as_signed : parent->s3;
    r->arena = r->s3.arena = arena;
    arena_init(&r->scratch, REQUEST_SCRATCH_BYTES);
    memcpy(r->id, parent->id, sizeof(r->id));
    memcpy(r->host_id, parent->host_id, sizeof(r->host_id));
    request_gate_init(r);
    r->gate.rated_by = NULL; /* the batch waits for the rate instead of failing */
    (void)atomic_fetch_add(&r->gateway->active, 1);
}

static void subrequest_start(struct subrequest_batch *batch, const struct subrequest_plan *plan)
{
    struct subrequest *sub = mem_zalloc(sizeof(*sub));
    sub->batch = batch;
    sub->index = batch->started_count;
    sub->plan = *plan;
    sub->unread = plan->body;
    arena_init(&sub->arena, HTTP_REQUEST_ARENA_BYTES);
    request_derive(&sub->request, batch->parent, &sub->arena);
    sub->request.record_number = (unsigned)sub->index + 1;
    batch->running[batch->running_count++] = sub;
    request_authenticate(&sub->request, on_authenticated);
}

/* ---- the end ---- */

static void on_ended(struct task *task)
{
    struct subrequest *sub = container_of(task, struct subrequest, task);
    struct subrequest_batch *batch = sub->batch;
    size_t at = 0;
    while (batch->running[at] != sub) {
        at++;
    }
    batch->running[at] = batch->running[--batch->running_count];
    arena_done(&sub->request.scratch);
    arena_done(&sub->arena);
    mem_free(sub);
    batch_step(batch);
}

static void failure_pass_on(const struct request *r, struct slice key)
{
    struct request *parent = r->parent;
    const char *text = r->err.message != NULL ? r->err.message : s3_error_text(r->err.code);
    (void)s3_fail(&parent->err, r->err.code, arena_format(&parent->scratch, "%.*s: %s", (int)key.len, (const char *)key.data, text));
    s3_error_add(&parent->err, "Key", key);
    if (r->cause != NULL) {
        request_cause(parent, r->cause);
    }
}

void subrequest_end(struct request *r)
{
    struct subrequest *sub = subrequest_of(r);
    const bool has_failed = r->err.code != S3_ERROR_NONE && (r->gate.verdict != GATE_PASSED || !sub->batch->steps->tolerates(r));
    if (has_failed && r->parent->err.code == S3_ERROR_NONE) {
        failure_pass_on(r, sub->plan.key);
    }
    sub->task.run = on_ended;
    executor_post(r->executor, &sub->task);
}

/* ---- the batch ---- */

/* Subrequests for the same object keep their order, so that the last write wins. */
static bool batch_has_room(const struct subrequest_batch *batch, const struct subrequest_plan *plan)
{
    for (size_t i = 0; i < batch->running_count; i++) {
        const struct subrequest_plan *other = &batch->running[i]->plan;
        if (slice_equal(other->key, plan->key) && slice_equal(other->version_id, plan->version_id)) {
            return false;
        }
    }
    return batch->running_count < SUBREQUESTS_RUNNING_MAX;
}

static bool batch_goes_on(const struct subrequest_batch *batch)
{
    const struct request *parent = batch->parent;
    const bool is_late = batch->started_count > 0 && env_now_ns(request_config(parent)->env) > batch->deadline_ns;
    return batch->started_count < batch->count && parent->err.code == S3_ERROR_NONE && !is_late;
}

static void batch_end(struct subrequest_batch *batch)
{
    request_resume(batch->parent);
    if (batch->parent->err.code != S3_ERROR_NONE) {
        request_fail(batch->parent);
    } else {
        batch->steps->done(batch->parent);
    }
}

static void batch_step(struct subrequest_batch *batch)
{
    struct request *parent = batch->parent;
    timer_stop(parent->executor, &batch->pause);
    if (batch_goes_on(batch) && (request_gone(parent) || atomic_load(&parent->gateway->stops))) {
        (void)s3_fail(&parent->err, S3_ERROR_SERVICE_UNAVAILABLE, NULL); /* sent when the others have ended */
    }
    if (batch_goes_on(batch) && request_memory_is_overdue(parent)) {
        (void)s3_fail(&parent->err, S3_ERROR_SLOW_DOWN, MEMORY_OVERDUE_TEXT " Some entries are stored. Send fewer in each request.");
    }
    for (; batch_goes_on(batch); batch->started_count++) {
        struct subrequest_plan plan;
        if (!batch->steps->plan(parent, batch->started_count, &plan)) {
            continue;
        }
        if (!batch_has_room(batch, &plan)) {
            return;
        }
        const uint64_t wait_ms = request_rate_item(parent, BATCH_WAITS);
        if (wait_ms > 0) {
            timer_start(parent->executor, &batch->pause, wait_ms);
            return;
        }
        subrequest_start(batch, &plan);
    }
    if (batch->running_count == 0) {
        batch_end(batch);
    }
}

static void on_pause_over(struct task *task)
{
    batch_step(container_of(task, struct subrequest_batch, pause.task));
}

void subrequest_batch_run(struct subrequest_batch *batch, struct request *parent, const struct subrequest_steps *steps, size_t count,
                          uint64_t deadline_ns)
{
    *batch = (struct subrequest_batch){
        .parent = parent, .steps = steps, .count = count, .deadline_ns = deadline_ns, .pause.task.run = on_pause_over
    };
    request_hold(parent);
    batch_step(batch);
}
