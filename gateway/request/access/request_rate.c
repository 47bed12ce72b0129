#include "gateway/request/access/request_rate.h"

#include "common/base/amount_text.h"
#include "gateway/access/session_token.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/handler_request.h"

#include <inttypes.h>

#define NS_PER_MS UINT64_C(1000000)
#define NS_PER_S UINT64_C(1000000000)
#define SLEEP_MS_MAX 1000 /* then it looks whether the client is still there, and rates are */
#define RETRY_AFTER_S_MAX 3600
#define ITEM_PAUSE_MS     20

/* Sessions count for the key that asked for them: nobody gets around his rate with temporary keys. */
static struct rate_caller rate_caller_of(const struct principal *principal, struct slice access_key)
{
    const struct session_token *session = principal->session;
    return (struct rate_caller){ principal->account.number,
                                 session != NULL && session->parent_key.len > 0 ? session->parent_key : access_key };
}

static struct rate_caller caller_of(const struct request *r)
{
    return rate_caller_of(r->auth.principal, r->auth.access_key);
}

static uint64_t now_ns(const struct request *r)
{
    return env_now_ns(r->gateway->config.env);
}

static const char *refusal_text(struct arena *arena, enum rate_kind kind, const struct rate_verdict *verdict)
{
    char size[AMOUNT_TEXT_BYTES];
    const char *whose = verdict->scope == RATE_OF_ACCOUNT ? "account" : "access key";
    if (kind == RATE_REQUESTS) {
        return arena_format(arena, "Please reduce your request rate: this %s may make %" PRIu64 " requests a second.", whose,
                            verdict->per_second);
    }
    return arena_format(arena, "Please reduce your request rate: this %s may %s %s a second.", whose,
                        kind == RATE_BYTES_IN ? "upload" : "download", amount_text_size(verdict->per_second, size));
}

static uint32_t retry_after_s(const struct rate_verdict *verdict)
{
    const uint64_t wait_s = (verdict->wait_ns + NS_PER_S - 1) / NS_PER_S;
    return wait_s < RETRY_AFTER_S_MAX ? (uint32_t)wait_s : RETRY_AFTER_S_MAX;
}

static bool is_of_console(const struct principal *principal)
{
    return principal->session != NULL && principal->session->use == SESSION_FOR_CONSOLE;
}

/* The console queues for the rate. If it only tried again, a busy application would take every request before it. */
static struct rate_verdict request_count(const struct gate *gate)
{
    const struct rate_caller caller = rate_caller_of(gate->principal, gate->access_key);
    if (gate->waits_for_rate || is_of_console(gate->principal)) {
        return rate_meters_queue(gate->rated_by->rates, caller, GATE_RATE_WAIT_MS_MAX * NS_PER_MS, env_now_ns(gate->env));
    }
    return rate_meters_begin(gate->rated_by->rates, caller, RATE_REQUESTS, 1, env_now_ns(gate->env));
}

bool request_rate_admits(struct gate *gate, uint64_t *ret_wait_ms)
{
    *ret_wait_ms = 0;
    if (!rate_meters_any(gate->rated_by->rates)) {
        return true;
    }
    const struct rate_verdict verdict = request_count(gate);
    if (!verdict.refused) {
        *ret_wait_ms = verdict.wait_ns / NS_PER_MS;
        return true;
    }
    const char *text = refusal_text(&gate->http->arena, RATE_REQUESTS, &verdict);
    gate->message = text != NULL ? text : "Please reduce your request rate.";
    gate->retry_after_s = retry_after_s(&verdict);
    return false;
}

/* ---- batches ---- */

struct batch_payer {
    struct rate_meters *rates;
    struct rate_caller caller;
    bool queues;
};

static uint64_t item_pay(struct batch_payer payer, struct rate_batch *batch, enum batch_patience patience, uint64_t at_ns)
{
    if (batch->began_ns == 0) {
        batch->began_ns = at_ns | 1;
        return 0;
    }
    if (batch->ready_ns == 0) {
        if (patience == BATCH_WAITS_BRIEFLY && at_ns >= batch->began_ns + RATE_BATCH_WAIT_MS_MAX * NS_PER_MS) {
            (void)rate_meters_buy(payer.rates, payer.caller, RATE_REQUESTS, 1, at_ns);
            return 0;
        }
        const uint64_t queue_ns = payer.queues ? GATE_RATE_WAIT_MS_MAX * NS_PER_MS : 0;
        const struct rate_verdict verdict = rate_meters_queue(payer.rates, payer.caller, queue_ns, at_ns);
        if (verdict.refused) {
            return ITEM_PAUSE_MS;
        }
        batch->ready_ns = at_ns + verdict.wait_ns;
    }
    if (at_ns < batch->ready_ns) {
        return (batch->ready_ns - at_ns + NS_PER_MS - 1) / NS_PER_MS;
    }
    batch->ready_ns = 0;
    return 0;
}

uint64_t request_rate_item(struct request *r, enum batch_patience patience)
{
    if (!rate_meters_any(r->gateway->rates)) {
        return 0;
    }
    const struct batch_payer payer = { r->gateway->rates, caller_of(r), is_of_console(r->auth.principal) };
    return item_pay(payer, &r->rate.batch, patience, now_ns(r));
}

uint64_t gate_rate_item(const struct gate *gate, struct rate_batch *batch)
{
    if (gate->rated_by == NULL || !rate_meters_any(gate->rated_by->rates)) {
        return 0;
    }
    const struct batch_payer payer = { gate->rated_by->rates, rate_caller_of(gate->principal, gate->access_key),
                                       is_of_console(gate->principal) };
    return item_pay(payer, batch, BATCH_WAITS_BRIEFLY, env_now_ns(gate->env));
}

static enum s3_error refusal_set(struct request *r, enum rate_kind kind, const struct rate_verdict *verdict)
{
    const char *message = refusal_text(&r->scratch, kind, verdict);
    r->gate.retry_after_s = retry_after_s(verdict);
    return s3_fail(&r->err, S3_ERROR_SLOW_DOWN, message);
}

/* ---- the transfer ---- */

static bool transfer_begin(struct request *r, enum rate_kind kind, uint64_t bytes)
{
    r->rate.kind = kind;
    if (bytes == 0 || r->parent != NULL /* it has paid */ || !rate_meters_any(r->gateway->rates)) {
        return true;
    }
    const struct rate_verdict verdict = rate_meters_begin(r->gateway->rates, caller_of(r), kind, bytes, now_ns(r));
    r->rate.bought_bytes = verdict.amount;
    if (verdict.refused) {
        (void)refusal_set(r, kind, &verdict); /* sent now */
        request_fail(r);
    }
    return !verdict.refused;
}

bool request_rate_upload(struct request *r)
{
    r->rate.left_bytes = r->http->content_length > 0 ? (uint64_t)r->http->content_length : 0;
    return transfer_begin(r, RATE_BYTES_IN, r->http->content_length >= 0 ? r->rate.left_bytes : 1);
}

bool request_rate_download(struct request *r, uint64_t bytes)
{
    r->rate.left_bytes = bytes;
    return transfer_begin(r, RATE_BYTES_OUT, bytes);
}

static void on_timer(struct task *task)
{
    const struct request_rate *rate = container_of(task, struct request_rate, timer.task);
    rate->next(rate->data);
}

static bool is_paid(struct request *r, void (*next)(void *data), void *data)
{
    struct request_rate *rate = &r->rate;
    uint64_t now = rate->paid_ns != 0 ? now_ns(r) : 0;
    if (now >= rate->paid_ns || request_gone(r) || !rate_meters_any(r->gateway->rates)) {
        rate->paid_ns = 0;
        return true;
    }
    uint64_t wait_ms = (rate->paid_ns - now + NS_PER_MS - 1) / NS_PER_MS;
    rate->next = next;
    rate->data = data;
    rate->timer.task.run = on_timer;
    timer_start(r->executor, &rate->timer, wait_ms < SLEEP_MS_MAX ? wait_ms : SLEEP_MS_MAX);
    return false;
}

/* Asked for each piece, so that a rate that is set meanwhile holds for transfers under way. */
static void lot_buy(struct request *r, uint64_t bytes)
{
    struct request_rate *rate = &r->rate;
    uint64_t now = now_ns(r);
    const struct rate_verdict verdict = rate_meters_buy(r->gateway->rates, caller_of(r), rate->kind, bytes, now);
    rate->bought_bytes = verdict.amount;
    rate->paid_ns = verdict.wait_ns > 0 ? now + verdict.wait_ns : 0;
}

size_t request_rate_allow(struct request *r, size_t bytes, void (*next)(void *data), void *data)
{
    struct request_rate *rate = &r->rate;
    ASSERT(bytes > 0);
    if (rate->bought_bytes == 0 && rate_meters_any(r->gateway->rates) && !request_gone(r)) {
        lot_buy(r, rate->left_bytes > bytes ? rate->left_bytes : bytes);
    }
    if (rate->bought_bytes > 0) {
        if (!is_paid(r, next, data)) {
            return 0;
        }
        bytes = bytes < rate->bought_bytes ? bytes : (size_t)rate->bought_bytes;
        rate->bought_bytes -= bytes;
    }
    rate->left_bytes -= bytes < rate->left_bytes ? bytes : rate->left_bytes;
    return bytes;
}

void request_rate_whole(struct request *r)
{
    struct request_rate *rate = &r->rate;
    while (rate->bought_bytes > 0) {
        rate->left_bytes -= rate->bought_bytes;
        rate->bought_bytes = 0;
        if (rate->left_bytes > 0) {
            lot_buy(r, rate->left_bytes);
        }
    }
}

void request_rate_done(struct request *r)
{
    struct request_rate *rate = &r->rate;
    if (rate->next != NULL) {
        timer_stop(r->executor, &rate->timer);
    }
    if (rate->bought_bytes > 0) {
        rate_meters_return(r->gateway->rates, caller_of(r), rate->kind, rate->bought_bytes);
        rate->bought_bytes = 0;
    }
}
