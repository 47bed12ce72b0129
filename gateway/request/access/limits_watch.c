/*
 *   SLEEPING -> RATES -> TRANSFORMS -> QUOTAS -(wants something, or did)-> TELLING -> HEARING all -> DELETING one -> SLEEPING
 *
 * A question that fails ends the round. Voters of level 10 cannot list the wants, so those of each open session are read one by one.
 */
#include "gateway/request/access/limits_watch.h"

#include "common/base/id_table.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/poll_delay.h"
#include "gateway/request/gateway_state.h"

#include <stdio.h>

#define CALL_NS UINT64_C(3000000000)
#define ARENA_BYTES (1u << 20)
#define OTHERS_PER_ROUND 128 /* with more, wants are exchanged less often, or the work of the voters would be quadratic */
#define WANTS_VERSION 1

/* Another process that may want a part of some rate. */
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
    struct id_table others; /* of struct other */
    unsigned at;
    unsigned rounds_to_skip;  /* before wants are exchanged again */
    struct enc listed_last;   /* the name after which the next page of wants begins */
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
    for (uint32_t i = 0; i < watch->others.count; i++) {
        struct other *other = id_table_at(&watch->others, i);
        enc_free(&other->wants);
    }
    id_table_free(&watch->others);
    enc_free(&watch->listed_last);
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
        timer_start(watch->config.executor, &watch->timer, poll_rest_ms(watch->config.executor->env, LIMITS_ROUND_MS, spent_ms));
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

static struct slice wants_setting(struct node_id node, char name[sizeof(META_SETTING_RATE_WANTS) + ID_HEX_BYTES])
{
    char id[ID_HEX_BYTES];
    id_hex(node.bytes, id);
    (void)snprintf(name, sizeof(META_SETTING_RATE_WANTS) + ID_HEX_BYTES, META_SETTING_RATE_WANTS "%s", id);
    return slice_str(name);
}

static void wants_put(struct limits_watch *watch, struct node_id node, struct slice value, void (*done)(struct meta_op *op))
{
    char name[sizeof(META_SETTING_RATE_WANTS) + ID_HEX_BYTES];
    const struct meta_command command = { .type = META_CMD_SETTING_PUT, .setting_put = { wants_setting(node, name), value } };
    op_begin(watch, done);
    meta_propose(watch->gateway->config.store->meta, &watch->op, &command);
}

static void on_deleted(struct meta_op *op)
{
    go_on(op->data, round_end);
}

/* Deletes the wants of one gateway that has ended. If it still runs, it writes them again in its next round. */
static void ended_delete(struct limits_watch *watch)
{
    for (uint32_t i = 0; watch->wants && i < watch->others.count; i++) {
        const struct other *other = id_table_at(&watch->others, i);
        if (other->silent_rounds >= LIMITS_SILENT_ROUNDS && other->word != 0) {
            wants_put(watch, other->node, SLICE_EMPTY, on_deleted);
            return;
        }
    }
    round_end(watch);
}

static void shares_take(struct limits_watch *watch)
{
    struct slice *wants = mem_alloc((watch->others.count + 1) * sizeof(*wants));
    unsigned count = 0;
    for (uint32_t i = 0; watch->wants && i < watch->others.count; i++) {
        const struct other *other = id_table_at(&watch->others, i);
        if (other->silent_rounds < LIMITS_SILENT_ROUNDS && other->wants.len > 0) {
            wants[count++] = enc_slice(&other->wants);
        }
    }
    rate_meters_share(watch->gateway->rates, wants, count, now_ns(watch));
    mem_free(wants);
    watch->rounds_to_skip = count / OTHERS_PER_ROUND;
    ended_delete(watch);
}

static void other_hear(struct other *other, struct slice value)
{
    struct dec dec = dec_of(value);
    bool is_known = dec_u8(&dec) == WANTS_VERSION;
    uint64_t word = dec_u64(&dec);
    struct slice wants = dec_raw(&dec, is_known ? dec_left(&dec) : 0);
    other->silent_rounds = word != other->word ? 0 : other->silent_rounds + (other->silent_rounds < LIMITS_SILENT_ROUNDS);
    other->word = word;
    enc_reset(&other->wants);
    enc_raw(&other->wants, wants.data, wants.len);
}

static struct other *other_note(struct limits_watch *watch, struct node_id node)
{
    struct other *other = id_table_put(&watch->others, node.bytes, sizeof(*other));
    other->is_there = true;
    return other;
}

/* Forgets those that were not noted in this round. */
static void others_prune(struct limits_watch *watch)
{
    for (uint32_t i = watch->others.count; i > 0; i--) {
        struct other *other = id_table_at(&watch->others, i - 1);
        if (other->is_there) {
            other->is_there = false;
        } else {
            enc_free(&other->wants);
            id_table_remove(&watch->others, other->node.bytes);
        }
    }
}

/* ---- hearing them through voters of level 10 ---- */

static void other_ask(struct limits_watch *watch);

static void on_other(struct meta_op *op)
{
    struct limits_watch *watch = op->data;
    if (op->status == ERRC_OK) {
        other_hear(id_table_at(&watch->others, watch->at++), setting_of(op));
    }
    go_on(watch, other_ask);
}

static void other_ask(struct limits_watch *watch)
{
    char name[sizeof(META_SETTING_RATE_WANTS) + ID_HEX_BYTES];
    if (watch->at == watch->others.count) {
        shares_take(watch);
        return;
    }
    const struct other *other = id_table_at(&watch->others, watch->at);
    const struct meta_query query = { .type = META_QRY_SETTING, .name = wants_setting(other->node, name) };
    ask(watch, &query, on_other);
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
            (void)other_note(watch, session->node);
        }
    }
}

static void others_settle(struct limits_watch *watch)
{
    others_prune(watch);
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

/* ---- telling and hearing ---- */

static void wants_page_ask(struct limits_watch *watch);

static void wants_page_take(struct limits_watch *watch, const struct meta_identities_reply *page)
{
    for (uint32_t i = 0; i < page->count; i++) {
        const struct slice name = page->identities[i].access_key;
        struct node_id node;
        if (id_from_hex((const char *)name.data, name.len, node.bytes) && !node_id_equal(node, watch->config.node)) {
            other_hear(other_note(watch, node), page->identities[i].record);
        }
        enc_reset(&watch->listed_last);
        enc_raw(&watch->listed_last, name.data, name.len);
    }
}

static void wants_settle(struct limits_watch *watch)
{
    others_prune(watch);
    shares_take(watch);
}

static void on_wants_page(struct meta_op *op)
{
    struct limits_watch *watch = op->data;
    if (op->status == ERRC_FORMAT) {
        op->status = ERRC_OK; /* an older voter: the round goes on */
        go_on(watch, sessions_ask);
    } else if (op->status == ERRC_OK && op->identities.count > 0) {
        wants_page_take(watch, &op->identities);
        go_on(watch, wants_page_ask);
    } else {
        go_on(watch, wants_settle);
    }
}

static void wants_page_ask(struct limits_watch *watch)
{
    const struct meta_query query = { .type = META_QRY_SETTINGS,
                                      .prefix = slice_str(META_SETTING_RATE_WANTS),
                                      .name = enc_slice(&watch->listed_last) };
    ask(watch, &query, on_wants_page);
}

static void on_told(struct meta_op *op)
{
    struct limits_watch *watch = op->data;
    watch->has_told = watch->wants || op->status != ERRC_OK;
    enc_reset(&watch->listed_last);
    go_on(watch, watch->wants ? wants_page_ask : shares_take);
}

static void wants_tell(struct limits_watch *watch)
{
    struct enc value = ENC_INIT;
    if (watch->rounds_to_skip > 0) {
        watch->rounds_to_skip--;
        round_end(watch);
        return;
    }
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
        wants_put(watch, watch->config.node, watch->wants ? enc_slice(&value) : SLICE_EMPTY, on_told);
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
