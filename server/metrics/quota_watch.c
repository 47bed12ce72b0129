/*   SLEEPING -> (leads) QUOTAS, page by page -> (of accounts) THEIR NAMES -> compared with the last look -> SLEEPING          */
#include "server/metrics/quota_watch.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/identity/store/users_directory.h"
#include "features/identity/store/users_read.h"
#include "features/service/cluster_duty.h"
#include "gateway/access/identity_login.h"
#include "gateway/request/access/quota_check.h"
#include "gateway/s3/metric_text.h"
#include "server/metrics/quota_state.h"
#include "server/server.h"

#include <inttypes.h>

#define LOOK_NS UINT64_C(5000000000)
#define READINGS_MAX 4
#define PAGE_ARENA_BYTES (4u << 20)

/* The quotas of one look, by scope and name. */
struct look {
    struct enc quotas; /* struct meta_quota */
    struct arena names;
};

struct quota_watch {
    struct server *server;
    struct cluster_duty duty;
    uint64_t deadline_ns;
    struct quota_cursor cursor;
    struct meta_op op;
    struct arena arena;
    struct users_read read;
    struct identity_set *set; /* the owners of accounts that have quotas */
    unsigned readings;        /* of it, in this look */
    struct look now, last;
    bool has_accounts;        /* now */
    pthread_mutex_t lock;
    struct enc text;          /* under it */
    size_t nameless_bytes;    /* likewise: with which it begins */
};

static const struct meta_quota *look_quotas(const struct look *look, size_t *ret_count)
{
    *ret_count = look->quotas.len / sizeof(struct meta_quota);
    return (const void *)look->quotas.data;
}

static void look_clear(struct look *look)
{
    enc_free(&look->quotas);
    arena_done(&look->names);
    arena_init(&look->names, SIZE_MAX / 2); /* as many as there are buckets and users */
}

/* ---- the log ---- */

/* Not by LOG_WARN: of many that change at once none may be left out. */
static void change_log(const struct quota_watch *watch, const struct meta_quota *quota, enum quota_state state)
{
    const struct log_field fields[] = {
        state == QUOTA_FULL ? log_event("quota_full") : state == QUOTA_SOFT ? log_event("quota_soft_limit_passed") : log_event("quota_ok"),
        log_text("scope", quota_scope_text(quota->scope)), log_slice("name", quota_name(quota, watch->set)),
        log_u64("bytes", quota->used.bytes), log_u64("objects", quota->used.objects),
    };
    log_write(NULL, state == QUOTA_OK ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, fields, sizeof(fields) / sizeof(fields[0]));
}

static int order(const struct meta_quota *a, const struct meta_quota *b)
{
    return a->scope != b->scope ? a->scope - b->scope : slice_compare(a->name, b->name);
}

static void changes_log(const struct quota_watch *watch)
{
    size_t count, last_count, at = 0;
    const struct meta_quota *now = look_quotas(&watch->now, &count), *last = look_quotas(&watch->last, &last_count);
    for (size_t i = 0; i < count; i++) {
        while (at < last_count && order(&last[at], &now[i]) < 0) {
            at++;
        }
        enum quota_state before = at < last_count && order(&last[at], &now[i]) == 0 ? quota_state_of(&last[at]) : QUOTA_OK;
        if (quota_state_of(&now[i]) != before) {
            change_log(watch, &now[i], quota_state_of(&now[i]));
        }
    }
}

/* ---- /metrics ---- */

static const struct gauge {
    const char *name, *help;
    size_t offset; /* of the uint64_t in struct meta_quota */
} gauges[] = {
    { "cairn_quota_used_bytes", "Bytes counted against a quota.", offsetof(struct meta_quota, used.bytes) },
    { "cairn_quota_limit_bytes", "Hard limit in bytes, if set.", offsetof(struct meta_quota, most.bytes) },
    { "cairn_quota_soft_limit_bytes", "Soft limit in bytes, if set.", offsetof(struct meta_quota, soft.bytes) },
    { "cairn_quota_used_objects", "Objects counted against a quota.", offsetof(struct meta_quota, used.objects) },
    { "cairn_quota_limit_objects", "Hard limit on objects, if set.", offsetof(struct meta_quota, most.objects) },
    { "cairn_quota_soft_limit_objects", "Soft limit on objects, if set.", offsetof(struct meta_quota, soft.objects) },
};

/* From the end: users and accounts are shown before buckets are. */
static void gauge_write(const struct quota_watch *watch, const struct gauge *gauge, struct enc *out)
{
    size_t count;
    const struct meta_quota *quotas = look_quotas(&watch->now, &count);
    metric_text_family(out, gauge->name, "gauge", gauge->help);
    for (size_t i = count > QUOTA_WATCH_SHOWN_MAX ? count - QUOTA_WATCH_SHOWN_MAX : 0; i < count; i++) {
        uint64_t value;
        memcpy(&value, (const char *)&quotas[i] + gauge->offset, sizeof(value));
        if (value != META_QUOTA_NONE) {
            enc_format(out, "%s{scope=\"%s\",name=\"", gauge->name, quota_scope_text(quotas[i].scope));
            metric_text_label(out, quota_name(&quotas[i], watch->set));
            enc_format(out, "\"} %" PRIu64 "\n", value);
        }
    }
}

/* Returns where the series begin that have names. */
static size_t text_make(const struct quota_watch *watch, struct enc *out)
{
    size_t count, by_state[QUOTA_FULL + 1] = { 0 };
    const struct meta_quota *quotas = look_quotas(&watch->now, &count);
    if (count == 0) {
        return 0;
    }
    for (size_t i = 0; i < count; i++) {
        by_state[quota_state_of(&quotas[i])]++;
    }
    metric_text_family(out, "cairn_quotas", "gauge", "Quotas that are ok, beyond a soft limit, or full.");
    for (unsigned state = QUOTA_OK; state <= QUOTA_FULL; state++) {
        enc_format(out, "cairn_quotas{state=\"%s\"} %zu\n", quota_state_text((enum quota_state)state), by_state[state]);
    }
    size_t nameless_bytes = out->len;
    for (size_t i = 0; i < sizeof(gauges) / sizeof(gauges[0]); i++) {
        gauge_write(watch, &gauges[i], out);
    }
    return nameless_bytes;
}

void quota_watch_write(struct quota_watch *watch, bool names, struct enc *out)
{
    if (watch != NULL) {
        (void)pthread_mutex_lock(&watch->lock);
        enc_raw(out, watch->text.data, names ? watch->text.len : watch->nameless_bytes);
        (void)pthread_mutex_unlock(&watch->lock);
    }
}

/* ---- a look ---- */

static void look_take(struct quota_watch *watch)
{
    struct enc text = ENC_INIT;
    size_t nameless_bytes = text_make(watch, &text);
    (void)pthread_mutex_lock(&watch->lock);
    enc_free(&watch->text);
    watch->text = text;
    watch->nameless_bytes = nameless_bytes;
    (void)pthread_mutex_unlock(&watch->lock);
    changes_log(watch);
    const struct look older = watch->last;
    watch->last = watch->now;
    watch->now = older;
}

/* After a look that broke off the last one stands. */
static void look_end(struct quota_watch *watch, bool is_whole)
{
    if (is_whole) {
        look_take(watch);
    }
    look_clear(&watch->now);
    cluster_duty_sleep(&watch->duty, QUOTA_WATCH_MS);
}

static void names_ask(struct quota_watch *watch);

static void on_names(struct users_read *read)
{
    struct quota_watch *watch = read->data;
    size_t count;
    const struct meta_quota *quotas = look_quotas(&watch->now, &count);
    for (size_t i = 0; i < count && read->status == ERRC_OK; i++) {
        (void)quota_name(&quotas[i], watch->set); /* tells the set whom it lacks */
    }
    if (identity_set_wants(watch->set) && ++watch->readings < READINGS_MAX) {
        names_ask(watch);
    } else {
        look_end(watch, read->status == ERRC_OK && !identity_set_wants(watch->set));
    }
}

static void names_ask(struct quota_watch *watch)
{
    struct server *server = watch->server;
    watch->read = (struct users_read){ .meta = &server->meta, .executor = server->completions, .credentials = &server->credentials,
                                       .set = watch->set, .deadline_ns = watch->deadline_ns, .done = on_names, .data = watch };
    users_read_start(&watch->read);
}

static void page_take(struct quota_watch *watch, const struct meta_quotas_reply *page)
{
    for (uint32_t i = 0; i < page->count; i++) {
        struct meta_quota quota = page->quotas[i];
        quota.name = arena_copy(&watch->now.names, quota.name);
        watch->has_accounts = watch->has_accounts || quota.scope == META_QUOTA_ACCOUNT;
        enc_raw(&watch->now.quotas, &quota, sizeof(quota));
    }
    quota_cursor_pass(&watch->cursor, page);
}

static void page_ask(struct quota_watch *watch);

static void on_page(struct meta_op *op)
{
    struct quota_watch *watch = op->data;
    bool answered = op->status == ERRC_OK;
    if (answered) {
        page_take(watch, &op->quotas);
    }
    meta_op_release(op);
    arena_done(&watch->arena);
    if (answered && !watch->cursor.at_end) {
        page_ask(watch);
    } else if (answered && watch->has_accounts) {
        names_ask(watch);
    } else {
        look_end(watch, answered);
    }
}

static void page_ask(struct quota_watch *watch)
{
    const struct meta_query query = quota_cursor_query(&watch->cursor);
    arena_init(&watch->arena, PAGE_ARENA_BYTES);
    meta_op_init(&watch->op, watch->server->completions, &watch->arena, on_page, watch);
    watch->op.deadline_ns = watch->deadline_ns;
    meta_query(&watch->server->meta, &watch->op, &query);
}

static void look_begin(struct cluster_duty *duty)
{
    struct quota_watch *watch = container_of(duty, struct quota_watch, duty);
    watch->cursor = (struct quota_cursor){ .scope = 0 };
    watch->has_accounts = false;
    watch->readings = 0;
    watch->deadline_ns = env_now_ns(watch->server->env) + LOOK_NS;
    if (voter_leads(watch->server->voter)) {
        page_ask(watch);
    } else {
        look_end(watch, true); /* it sees none */
    }
}

struct quota_watch *quota_watch_start(struct server *server)
{
    if (server->voter == NULL) {
        return NULL;
    }
    struct quota_watch *watch = mem_zalloc(sizeof(*watch));
    watch->server = server;
    watch->set = users_set_create(&server->credentials, server->context.root, NULL);
    look_clear(&watch->now);
    look_clear(&watch->last);
    (void)pthread_mutex_init(&watch->lock, NULL);
    cluster_duty_init(&watch->duty, server->completions, look_begin);
    cluster_duty_begin(&watch->duty);
    return watch;
}

void quota_watch_stop(struct quota_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    cluster_duty_stop(&watch->duty);
    look_clear(&watch->now);
    look_clear(&watch->last);
    identity_set_destroy(watch->set);
    enc_free(&watch->text);
    (void)pthread_mutex_destroy(&watch->lock);
    mem_free(watch);
}
