/*
 * MinIO's ListenBucketNotification, for `mc watch` and `mc mirror --watch`: events of a bucket, a line each, while the client stays.
 *
 *   OPENING (a reader of this request's own) -> head -> ASKED -> WRITING -> (ACKED) -> (PAUSED) -> ASKED ...  -> REMOVED -> ended
 *
 * A stream that has missed something, or whose caller has lost the right to it, is cut. The reader of a gateway that died goes by the
 * journal's keeper.
 */
#include "gateway/request/operations.h"

#include "gateway/events/change_feed.h"
#include "gateway/events/event_filter.h"
#include "gateway/events/event_message.h"
#include "gateway/events/event_names.h"
#include "gateway/request/access/access_renewal.h"
#include "gateway/request/gateway_state.h"

#define PAUSE_MS 100
#define PING_NS UINT64_C(5000000000)      /* something is written: shows whether the client is there */
#define ACK_NS UINT64_C(10000000000)      /* well within JOURNAL_WATCH_MS */
#define ACK_CHANGES META_CHANGES_MAX      /* or after so many */
#define ARENA_BYTES (1u << 20)

struct watch {
    struct request *request;
    struct meta_command opening;
    struct event_rule rule;
    struct meta_op op;      /* with its arena: not the request's, which would grow for days */
    struct arena arena;
    struct timer pause;
    struct access_renewal renewal;
    uint64_t cursor, unacked;
    uint64_t written_ns, acked_ns;
    bool more, is_whole;
};

static void ask(struct watch *watch);

static uint64_t now_ns(const struct watch *watch)
{
    return env_now_ns(request_config(watch->request)->env);
}

static void call_begin(struct watch *watch, void (*done)(struct meta_op *op))
{
    meta_op_init(&watch->op, watch->request->executor, &watch->arena, done, watch);
}

static void call_end(struct watch *watch)
{
    meta_op_release(&watch->op);
    arena_done(&watch->arena);
}

static struct meta_command reader_command(const struct watch *watch, enum meta_reader_action action)
{
    const struct request *r = watch->request;
    return (struct meta_command){ .type = META_CMD_READER_PUT, .reader_put = {
        .bucket_id = r->bucket.id, .kind = META_READER_WATCH, .action = (uint8_t)action, .name = slice_str(r->id),
        .cursor = watch->cursor } };
}

static void propose(struct watch *watch, enum meta_reader_action action, void (*done)(struct meta_op *op))
{
    const struct meta_command command = reader_command(watch, action);
    call_begin(watch, done);
    meta_propose(request_store(watch->request)->meta, &watch->op, &command);
}

static void removed(struct meta_op *op)
{
    struct watch *watch = op->data;
    call_end(watch);
    request_resume(watch->request);
    (watch->is_whole ? request_finish : request_cut)(watch->request);
}

static void end(struct watch *watch, bool is_whole)
{
    watch->is_whole = is_whole;
    propose(watch, META_READER_REMOVE, removed);
}

static void paused(struct task *task)
{
    ask(container_of(container_of(task, struct timer, task), struct watch, pause));
}

static void acked(struct meta_op *op)
{
    struct watch *watch = op->data;
    call_end(watch); /* what went wrong the next question tells */
    ask(watch);
}

static void page_done(struct watch *watch)
{
    if (watch->unacked >= ACK_CHANGES || now_ns(watch) - watch->acked_ns >= ACK_NS) {
        watch->unacked = 0;
        watch->acked_ns = now_ns(watch);
        propose(watch, META_READER_ACK, acked);
    } else {
        timer_start(watch->request->executor, &watch->pause, watch->more ? 0 : PAUSE_MS);
    }
}

static void written(void *data, struct http_request *http, enum errc code)
{
    struct watch *watch = data;
    (void)http;
    watch->written_ns = now_ns(watch);
    if (code == ERRC_OK) {
        page_done(watch);
    } else {
        end(watch, true);
    }
}

/* r->out; without events a line that has none. */
static void out_write(struct watch *watch)
{
    struct request *r = watch->request;
    if (r->out.len == 0) {
        enc_format(&r->out, "{\"Records\":null}\n");
    }
    http_body_write(r->http, &(struct http_part){ enc_slice(&r->out), NULL }, 1, written, watch);
}

static void lines_make(struct watch *watch, const struct meta_changes_reply *reply)
{
    struct request *r = watch->request;
    const struct event_filter filter = { .count = 1, .rules = &watch->rule, .is_literal = true };
    const struct event_scene scene = { EVENT_FORMAT_MINIO, request_cipher(r), request_config(r)->s3.region, r->bucket.name, r->bucket.owner,
                                       r->bucket.id, true };
    enc_reset(&r->out);
    for (uint32_t i = 0; i < reply->count; i++) {
        if (event_filter_match(&filter, &reply->changes[i]) != NULL) {
            event_message_write(&r->out, &scene, &reply->changes[i], slice_str("watch"), "");
            enc_u8(&r->out, '\n');
        }
    }
    watch->cursor = reply->through;
    watch->unacked += reply->count;
    watch->more = reply->through < reply->journal.last;
}

static void asked(struct meta_op *op)
{
    struct watch *watch = op->data;
    bool is_passing = op->status == ERRC_UNAVAILABLE || op->status == ERRC_TIMEOUT || op->status == ERRC_LIMIT;
    bool is_whole = op->status == ERRC_OK && op->changes.outcome == META_OK && !op->changes.has_gap;
    if (is_whole) {
        lines_make(watch, &op->changes);
    }
    call_end(watch);
    if (is_passing) {
        timer_start(watch->request->executor, &watch->pause, PAUSE_MS);
    } else if (!is_whole) {
        end(watch, false);
    } else if (watch->request->out.len > 0 || now_ns(watch) - watch->written_ns >= PING_NS) {
        out_write(watch);
    } else {
        page_done(watch);
    }
}

static void ask(struct watch *watch)
{
    struct request *r = watch->request;
    const struct meta_query query = meta_changes_query(r->bucket.id, META_READER_WATCH, slice_str(r->id), watch->cursor, 0);
    if (request_gone(r) || atomic_load(&r->gateway->stops)) {
        end(watch, true);
        return;
    }
    if (access_renewal_is_due(&watch->renewal)) {
        access_renewal_start(&watch->renewal);
        return;
    }
    call_begin(watch, asked);
    meta_query(request_store(r)->meta, &watch->op, &query);
}

static void renewed(struct request *r, enum renewal_verdict verdict)
{
    struct watch *watch = r->state;
    switch (verdict) {
    case RENEWAL_KEPT:
        ask(watch);
        break;
    case RENEWAL_UNKNOWN:
        timer_start(r->executor, &watch->pause, PAUSE_MS);
        break;
    case RENEWAL_LOST:
        request_cause(r, "the caller has lost the right to watch the bucket");
        end(watch, false);
        break;
    }
}

static void opened(struct request *r)
{
    struct watch *watch = r->state;
    if (request_call_unheard(r->calls) && change_feed_asker_forget(&watch->opening.reader_put)) {
        (void)request_propose(r, &watch->opening, opened); /* found again as r->calls */
        return;
    }
    if (r->calls->op.status == ERRC_OK && r->calls->op.result.outcome == META_TOO_LARGE) {
        request_fail_with(r, S3_ERROR_SLOW_DOWN, CHANGE_FEED_NO_ROOM ".");
        return;
    }
    if (!request_change_taken(r)) {
        return;
    }
    watch->cursor = r->calls->op.result.value;
    watch->acked_ns = now_ns(watch);
    request_header_str(r, "Content-Type", "text/event-stream");
    request_header_str(r, "X-Accel-Buffering", "no");
    request_reply_start(r, 200, (uint64_t)HTTP_LENGTH_UNKNOWN);
    request_hold(r);
    out_write(watch);
}

/* mc asks for reads too unless it is told otherwise, and for names of MinIO's own: one that happens here must be among them. */
static enum s3_error rule_read(struct request *r, struct event_rule *ret)
{
    for (size_t i = 0; i < r->s3.param_count; i++) {
        const struct s3_param *param = &r->s3.params[i];
        ret->events |= slice_equal_str(param->name, "events") ? event_mask_of_name(param->value) : 0;
        ret->prefix = slice_equal_str(param->name, "prefix") ? param->value : ret->prefix;
        ret->suffix = slice_equal_str(param->name, "suffix") ? param->value : ret->suffix;
    }
    ret->events &= ~event_mask_of_reads(); /* only those that a notification rule asks for are in the journal */
    return ret->events != 0 ? S3_ERROR_NONE
                            : s3_fail_argument(&r->err, "This event type cannot be watched: only changes are reported, not reads", "events",
                                               s3_param_get(&r->s3, "events")->value);
}

void bucket_watch(struct request *r)
{
    struct watch *watch = r->state = request_zalloc(r, sizeof(*watch));
    watch->request = r;
    watch->pause.task.run = paused;
    arena_init(&watch->arena, ARENA_BYTES);
    access_renewal_init(&watch->renewal, r, renewed);
    if (rule_read(r, &watch->rule) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    watch->opening = reader_command(watch, META_READER_OPEN);
    watch->opening.reader_put.account = principal_owner_id(r->auth.principal);
    watch->opening.reader_put.is_operator = r->auth.principal->kind == PRINCIPAL_ROOT;
    (void)request_propose(r, &watch->opening, opened); /* found again as r->calls */
}
