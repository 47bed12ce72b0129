/*
 *   SLEEPING -> RATES -> TRANSFORMS -> QUOTAS -(wants something, or did)-> TELLING -> WHO IS THERE (sessions) -> HEARING each -> SLEEPING
 *
 * A question that fails ends the round.
 */
#include "gateway/request/access/limits_watch.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "gateway/request/gateway_state.h"

#include <stdio.h>

#define CALL_NS UINT64_C(3000000000)
#define ARENA_BYTES (1u << 20)
#define WANTS_SETTING "rate-wants/"
#define WANTS_VERSION 1

/* A process with a session. Voters have one too, and never a word. */
struct other {
    struct node_id node;
    uint64_t word;          /* the number of its last one */
    unsigned silent_rounds;
    struct enc wants;
    bool is_there;          /* in this round */
};

struct limits_watch {
    struct gateway *gateway;
    struct limits_watch_config config;
    struct timer timer;
    struct meta_op op;
    struct arena arena;
    bool busy;
    enum errc rates_read;   /* how that went last */
    uint64_t began_ns;      /* the round */
    uint64_t word;          /* the number of our last one */
    bool wants, has_told;   /* something: in this round; as the others have it */
    struct other others[RATE_GATEWAYS_MAX];
    unsigned other_count, at;
    uint64_t oldest_open;     /* the sessions before it are closed, and stay so */
    uint64_t next_session;    /* of the next page */
    void (*done)(void *data); /* of the first look, or of the stop */
    void *data;
    bool stopping;
};

static uint64_t now_ns(const struct limits_watch *watch)
{
    return env_now_ns(watch->gateway->config.env);
}

static void watch_free(struct limits_watch *watch)
{
    timer_stop(watch->config.executor, &watch->timer);
    for (unsigned i = 0; i < watch->other_count; i++) {
        enc_free(&watch->others[i].wants);
    }
    watch->gateway->watch = NULL;
    mem_free(watch);
}

static void round_end(struct limits_watch *watch)
{
    void (*done)(void *data) = watch->done;
    void *data = watch->data;
    uint64_t spent_ms = (now_ns(watch) - watch->began_ns) / 1000000;
    watch->busy = false;
    watch->done = NULL;
    if (watch->stopping) {
        watch_free(watch);
    } else {
        timer_start(watch->config.executor, &watch->timer, spent_ms < LIMITS_ROUND_MS ? LIMITS_ROUND_MS - spent_ms : 0);
    }
    if (done != NULL) {
        done(data);
    }
}

static void op_begin(struct limits_watch *watch, void (*done)(struct meta_op *op))
{
    arena_init(&watch->arena, ARENA_BYTES);
    meta_op_init(&watch->op, watch->config.executor, &watch->arena, done, watch);
    watch->op.deadline_ns = now_ns(watch) + CALL_NS;
}

static void ask(struct limits_watch *watch, const struct meta_query *query, void (*done)(struct meta_op *op))
{
    op_begin(watch, done);
    meta_query(watch->gateway->config.store->meta, &watch->op, query);
}

static struct slice setting_of(const struct meta_op *op)
{
    return op->setting.outcome == META_OK ? op->setting.value : SLICE_EMPTY;
}

/* The answer has been looked at. */
static void go_on(struct limits_watch *watch, void (*next)(struct limits_watch *watch))
{
    bool answered = watch->op.status == ERRC_OK;
    meta_op_release(&watch->op);
    arena_done(&watch->arena);
    (answered && !watch->stopping ? next : round_end)(watch);
}

/* ---- the other gateways ---- */

static struct slice wants_setting(struct node_id node, char name[sizeof(WANTS_SETTING) + ID_HEX_BYTES])
{
    char id[ID_HEX_BYTES];
    id_hex(node.bytes, id);
    (void)snprintf(name, sizeof(WANTS_SETTING) + ID_HEX_BYTES, WANTS_SETTING "%s", id);
    return slice_str(name);
}

static void shares_take(struct limits_watch *watch)
{
    struct slice wants[RATE_GATEWAYS_MAX];
    size_t count = 0;
    for (unsigned i = 0; watch->wants && i < watch->other_count; i++) {
        if (watch->others[i].silent_rounds < LIMITS_SILENT_ROUNDS) {
            wants[count++] = enc_slice(&watch->others[i].wants);
        }
    }
    rate_meters_share(watch->gateway->rates, wants, count, now_ns(watch));
    round_end(watch);
}

static void other_ask(struct limits_watch *watch);

static void on_other(struct meta_op *op)
{
    struct limits_watch *watch = op->data;
    struct other *other = &watch->others[watch->at++];
    if (op->status == ERRC_OK) {
        struct dec dec = dec_of(setting_of(op));
        bool is_known = dec_u8(&dec) == WANTS_VERSION;
        uint64_t word = dec_u64(&dec);
        struct slice wants = dec_raw(&dec, is_known ? dec_left(&dec) : 0);
        other->silent_rounds = word != other->word ? 0 : other->silent_rounds + (other->silent_rounds < LIMITS_SILENT_ROUNDS);
        other->word = word;
        enc_reset(&other->wants);
        enc_raw(&other->wants, wants.data, wants.len);
    }
    go_on(watch, other_ask);
}

static void other_ask(struct limits_watch *watch)
{
    char name[sizeof(WANTS_SETTING) + ID_HEX_BYTES];
    if (watch->at == watch->other_count) {
        shares_take(watch);
        return;
    }
    const struct meta_query query = { .type = META_QRY_SETTING, .name = wants_setting(watch->others[watch->at].node, name) };
    ask(watch, &query, on_other);
}

static void other_note(struct limits_watch *watch, struct node_id node)
{
    unsigned i = 0;
    while (i < watch->other_count && !node_id_equal(watch->others[i].node, node)) {
        i++;
    }
    if (i == watch->other_count && i < RATE_GATEWAYS_MAX) {
        watch->others[watch->other_count++] = (struct other){ .node = node };
    }
    if (i < watch->other_count) {
        watch->others[i].is_there = true;
    }
}

static void sessions_take(struct limits_watch *watch, const struct meta_sessions_reply *reply)
{
    for (uint32_t i = 0; i < reply->count; i++) {
        const struct meta_session *session = &reply->sessions[i];
        if (!session->open && watch->oldest_open == watch->next_session) {
            watch->oldest_open = session->id + 1;
        }
        watch->next_session = session->id + 1;
        if (session->open && !node_id_equal(session->node, watch->config.node)) {
            other_note(watch, session->node);
        }
    }
}

static void others_settle(struct limits_watch *watch)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < watch->other_count; i++) {
        if (watch->others[i].is_there) {
            watch->others[kept] = watch->others[i];
            watch->others[kept++].is_there = false;
        } else {
            enc_free(&watch->others[i].wants);
        }
    }
    watch->other_count = kept;
    watch->at = 0;
    other_ask(watch);
}

static void sessions_page_ask(struct limits_watch *watch);

static void on_sessions(struct meta_op *op)
{
    if (op->status == ERRC_OK) {
        sessions_take(op->data, &op->sessions);
    }
    go_on(op->data, op->status == ERRC_OK && op->sessions.count == SESSIONS_PAGE_ROWS ? sessions_page_ask : others_settle);
}

static void sessions_page_ask(struct limits_watch *watch)
{
    const struct meta_query query = { .type = META_QRY_SESSIONS, .from = watch->next_session, .limit = SESSIONS_PAGE_ROWS };
    ask(watch, &query, on_sessions);
}

static void sessions_ask(struct limits_watch *watch)
{
    watch->next_session = watch->oldest_open;
    sessions_page_ask(watch);
}

static void on_told(struct meta_op *op)
{
    struct limits_watch *watch = op->data;
    watch->has_told = watch->wants || op->status != ERRC_OK;
    go_on(watch, watch->wants ? sessions_ask : shares_take);
}

static void wants_tell(struct limits_watch *watch)
{
    char name[sizeof(WANTS_SETTING) + ID_HEX_BYTES];
    struct enc value = ENC_INIT;
    if (node_id_is_zero(watch->config.node) || (!rate_meters_any(watch->gateway->rates) && !watch->has_told)) {
        round_end(watch);
        return;
    }
    enc_u8(&value, WANTS_VERSION);
    enc_u64(&value, ++watch->word);
    size_t head_bytes = value.len;
    rate_meters_wants(watch->gateway->rates, now_ns(watch), &value);
    watch->wants = value.len > head_bytes;
    if (watch->wants || watch->has_told) {
        const struct meta_command command = { .type = META_CMD_SETTING_PUT,
                                              .setting_put = { wants_setting(watch->config.node, name), enc_slice(&value) } };
        op_begin(watch, on_told);
        meta_propose(watch->gateway->config.store->meta, &watch->op, &command);
    } else {
        round_end(watch);
    }
    enc_free(&value);
}

/* ---- what is set ---- */

/* Voters below level 5 do not know the question: then there are neither quotas nor rates. */
static void on_quotas(struct meta_op *op)
{
    struct limits_watch *watch = op->data;
    if (op->status == ERRC_OK) {
        atomic_store(&watch->gateway->has_quotas, op->quotas.count > 0);
    }
    go_on(watch, wants_tell);
}

static void quotas_ask(struct limits_watch *watch)
{
    const struct meta_query query = { .type = META_QRY_QUOTAS, .limit = 1 };
    ask(watch, &query, on_quotas);
}

static void on_transforms(struct meta_op *op)
{
    struct limits_watch *watch = op->data;
    if (op->status == ERRC_OK) {
        enum errc rc = gateway_transforms_set(watch->gateway, setting_of(op), watch->began_ns);
        (void)rc; /* the lease runs out, and each read says why */
    }
    go_on(watch, quotas_ask);
}

static void transforms_ask(struct limits_watch *watch)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(TRANSFORMS_SETTING) };
    ask(watch, &query, on_transforms);
}

static void on_rates(struct meta_op *op)
{
    struct limits_watch *watch = op->data;
    if (op->status == ERRC_OK) {
        enum errc rc = rate_meters_set(watch->gateway->rates, setting_of(op), now_ns(watch));
        if (rc != ERRC_OK && rc != watch->rates_read && watch->config.rates_unreadable != NULL) {
            watch->config.rates_unreadable(rc);
        }
        watch->rates_read = rc;
    }
    go_on(watch, watch->gateway->config.transform_caller != NULL ? transforms_ask : quotas_ask);
}

static void round_begin(struct task *task)
{
    struct limits_watch *watch = container_of(task, struct limits_watch, timer.task);
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(RATES_SETTING) };
    watch->busy = true;
    watch->began_ns = now_ns(watch);
    ask(watch, &query, on_rates);
}

void limits_watch_start(struct gateway *gateway, const struct limits_watch_config *config, void (*looked)(void *data), void *data)
{
    struct limits_watch *watch = mem_zalloc(sizeof(*watch));
    *watch = (struct limits_watch){ .gateway = gateway, .config = *config, .timer.task.run = round_begin, .done = looked, .data = data };
    env_random(gateway->config.env, &watch->word, sizeof(watch->word)); /* not that of before a restart */
    gateway->watch = watch;
    round_begin(&watch->timer.task);
}

void limits_watch_stop(struct gateway *gateway, void (*done)(void *data), void *data)
{
    struct limits_watch *watch = gateway->watch;
    if (watch == NULL) {
        done(data);
        return;
    }
    ASSERT(watch->done == NULL);
    watch->stopping = true;
    watch->done = done;
    watch->data = data;
    if (!watch->busy) {
        round_end(watch);
    }
}
