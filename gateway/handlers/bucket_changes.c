/*
 * The feed of a bucket's changes on the S3 port (docs/reference/events.md).
 *
 *   POST:   PROPOSED (the reader is made, moved or acknowledged) -> ASKED -> answered
 *                                                                    ^  nothing yet, and the client waits: PAUSED
 *   DELETE: PROPOSED -> answered
 */
#include "gateway/request/operations.h"

#include "gateway/events/change_feed.h"
#include "gateway/events/change_json.h"
#include "gateway/events/target_list.h"
#include "gateway/request/access/access_renewal.h"
#include "gateway/request/gateway_state.h"

#define PAUSE_MS 100
#define WAIT_S_MAX 50 /* balancers give up after a minute */

struct state {
    struct request *request;
    struct meta_command command;
    uint64_t limit, until_ns;
    struct timer pause;
    struct access_renewal renewal;
};

static void ask(struct request *r);

/* True: the request is answered. */
static bool refused(struct request *r, struct change_refusal refusal)
{
    if (refusal.code != S3_ERROR_NONE) {
        request_fail_with(r, refusal.code, arena_format(&r->scratch, "%s", refusal.text));
    }
    return refusal.code != S3_ERROR_NONE;
}

static bool waits_on(const struct request *r)
{
    const struct state *state = r->state;
    return env_now_ns(request_config(r)->env) < state->until_ns && !request_gone(r) && !atomic_load(&r->gateway->stops);
}

static void renewed(struct request *r, enum renewal_verdict verdict)
{
    struct state *state = r->state;
    if (verdict == RENEWAL_UNKNOWN && waits_on(r)) {
        timer_start(r->executor, &state->pause, PAUSE_MS);
        return;
    }
    request_resume(r);
    if (verdict == RENEWAL_KEPT) {
        ask(r);
    } else {
        request_fail_with(r, verdict == RENEWAL_LOST ? S3_ERROR_ACCESS_DENIED : S3_ERROR_SERVICE_UNAVAILABLE, NULL);
    }
}

static void paused(struct task *task)
{
    struct state *state = container_of(container_of(task, struct timer, task), struct state, pause);
    if (access_renewal_is_due(&state->renewal)) {
        access_renewal_start(&state->renewal);
    } else {
        renewed(state->request, RENEWAL_KEPT);
    }
}

static void asked(struct request *r)
{
    struct state *state = r->state;
    const struct meta_changes_reply *reply = &r->calls->op.changes;
    if (request_call_failed(r, r->calls) || refused(r, change_feed_page_refusal(reply))) {
        return;
    }
    if (reply->count == 0 && waits_on(r)) {
        request_call_release(r, r->calls);
        request_hold(r);
        timer_start(r->executor, &state->pause, PAUSE_MS);
        return;
    }
    change_json_write(&r->out, change_feed_page(reply, request_cipher(r)));
    request_reply_json(r, 200);
}

static void ask(struct request *r)
{
    const struct state *state = r->state;
    const struct meta_query query = meta_changes_query(r->bucket.id, META_READER_FEED, state->command.reader_put.name, 0,
                                                       (uint32_t)state->limit);
    (void)request_query(r, &query, asked); /* found again as r->calls */
}

static void decided(struct request *r)
{
    struct state *state = r->state;
    if (request_call_unheard(r->calls) && change_feed_asker_forget(&state->command.reader_put)) {
        (void)request_propose(r, &state->command, decided); /* found again as r->calls */
        return;
    }
    if (r->calls->op.status == ERRC_OK && r->calls->op.result.outcome == META_QUOTA) {
        request_fail_outcome(r, META_QUOTA);
        return;
    }
    if (request_call_failed(r, r->calls) || refused(r, change_feed_refusal(&r->calls->op.result))) {
        return;
    }
    if (state->command.reader_put.action == META_READER_REMOVE) {
        request_reply_empty(r, 204);
    } else {
        ask(r);
    }
}

/* One that is absent leaves *number. */
static enum s3_error number_read(struct request *r, const char *name, uint64_t least, uint64_t most, uint64_t *number)
{
    const struct s3_param *param = s3_param_get(&r->s3, name);
    if (param == NULL || (change_feed_number(param->value, number) && *number >= least && *number <= most)) {
        return S3_ERROR_NONE;
    }
    return s3_fail_argument(&r->err, "ack must be a cursor, max must be 1 to 1000, and wait must be 0 to 50 seconds", name, param->value);
}

static enum s3_error post_read(struct request *r, struct state *state)
{
    struct meta_reader_put *put = &state->command.reader_put;
    const struct s3_param *since = s3_param_get(&r->s3, "since");
    uint64_t wait_s = 0;
    put->action = s3_param_get(&r->s3, "ack") != NULL ? META_READER_ACK : META_READER_OPEN;
    if (number_read(r, "ack", 0, UINT64_MAX, &put->cursor) != S3_ERROR_NONE ||
        number_read(r, "max", 1, META_CHANGES_MAX, &state->limit) != S3_ERROR_NONE ||
        number_read(r, "wait", 0, WAIT_S_MAX, &wait_s) != S3_ERROR_NONE) {
        return r->err.code;
    }
    state->until_ns = env_now_ns(request_config(r)->env) + wait_s * UINT64_C(1000000000);
    if (since != NULL && (put->action == META_READER_ACK || !change_feed_since(since->value, put))) {
        return s3_fail_argument(
            &r->err, "since must be a sequence number, a time such as 2026-11-23T03:20:00Z, or oldest, and cannot be combined with ack",
            "since", since->value);
    }
    return S3_ERROR_NONE;
}

void bucket_changes(struct request *r)
{
    struct state *state = r->state = request_zalloc(r, sizeof(*state));
    struct slice name = s3_param_get(&r->s3, "reader")->value; /* the operation is chosen by it */
    *state = (struct state){ .request = r, .pause.task.run = paused, .command = { .type = META_CMD_READER_PUT, .reader_put = {
        .bucket_id = r->bucket.id, .kind = META_READER_FEED, .action = META_READER_REMOVE, .name = name } } };
    state->command.reader_put.account = principal_owner_id(r->auth.principal);
    state->command.reader_put.is_operator = r->auth.principal->kind == PRINCIPAL_ROOT;
    access_renewal_init(&state->renewal, r, renewed);
    if (!target_name_valid(name)) {
        (void)s3_fail_argument(&r->err, "A reader's name must be 1 to 64 letters, digits, '-', '_' and '.'", "reader", name); /* sent now */
        request_fail(r);
    } else if (r->s3.operation == S3_OPERATION_READ_BUCKET_CHANGES && post_read(r, state) != S3_ERROR_NONE) {
        request_fail(r);
    } else {
        (void)request_propose(r, &state->command, decided); /* found again as r->calls */
    }
}
