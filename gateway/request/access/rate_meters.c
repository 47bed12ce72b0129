#include "gateway/request/access/rate_meters.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/sharded_lock.h"
#include "gateway/s3/metric_text.h"

#include <stdatomic.h>

#define WHOLE           1000u /* wants are thousandths of a rate */
#define SHARES_PER_WANT 1000u /* shares are finer, because more than a thousand gateways can have one */
#define WHOLE_SHARE     (WHOLE * SHARES_PER_WANT)
#define NS_PER_S 1e9
#define CALLER_METERS 2 /* his account's, his key's */

struct meter {
    struct spin_lock lock; /* taken under one shard of the list's lock; the holder of all shards does without it */
    double tokens;       /* below 0: a debt */
    uint64_t filled_ns;
    uint32_t share;
    uint16_t want;
    bool held_back;      /* somebody, in this round */
    uint64_t round_used;
    uint64_t used, refused, waited_ns; /* for /metrics */
    uint64_t returned;   /* and yet in `used`, which must not fall: taken off what comes next */
};

struct rate_meters {
    atomic_bool any, lifted;
    struct sharded_lock lock;
    struct enc setting;                 /* that the list borrows */
    struct rate_list list;
    struct meter (*meters)[RATE_KINDS]; /* as the list */
    uint64_t round_ns;                  /* its beginning */
};

/* ---- one meter ---- */

static double meter_speed(const struct meter *meter, uint64_t per_second)
{
    return (double)per_second * meter->share / WHOLE_SHARE;
}

static double meter_room(const struct meter *meter, uint64_t per_second)
{
    double speed = meter_speed(meter, per_second);
    return speed > 1 ? speed : 1;
}

/* Loops read the clock before they take the lock: it may seem to go back. */
static void meter_fill(struct meter *meter, uint64_t per_second, uint64_t now_ns)
{
    if (now_ns > meter->filled_ns) {
        meter->tokens += meter_speed(meter, per_second) * (double)(now_ns - meter->filled_ns) / NS_PER_S;
        meter->filled_ns = now_ns;
    }
    double room = meter_room(meter, per_second);
    meter->tokens = meter->tokens < room ? meter->tokens : room;
}

/* Until it has so many tokens. */
static uint64_t meter_wait_ns(const struct meter *meter, uint64_t per_second, double tokens)
{
    double wait_ns = (tokens - meter->tokens) / meter_speed(meter, per_second) * NS_PER_S;
    return wait_ns <= 0 ? 0 : wait_ns < (double)INT64_MAX ? (uint64_t)wait_ns + 1 : INT64_MAX;
}

/* A debt keeps its length in time: else a rate that is raised, or lowered, would be felt for long. */
static void meter_carry(struct meter *meter, const struct meter *old, uint64_t old_per_second, uint64_t per_second)
{
    *meter = *old;
    meter->tokens = old_per_second > 0 ? old->tokens * (double)per_second / (double)old_per_second : (double)per_second;
}

/* ---- life ---- */

struct rate_meters *rate_meters_create(void)
{
    struct rate_meters *meters = mem_zalloc(sizeof(*meters));
    sharded_lock_init(&meters->lock);
    return meters;
}

static void list_free(struct rate_meters *meters)
{
    enc_free(&meters->setting);
    rate_list_free(&meters->list);
    mem_free(meters->meters);
}

void rate_meters_destroy(struct rate_meters *meters)
{
    list_free(meters);
    mem_free(meters);
}

static void rate_begin(const struct rate_meters *meters, const struct rate *rate, uint64_t now_ns, struct meter ret[RATE_KINDS])
{
    const struct rate *old = rate_list_find(&meters->list, rate->scope, rate->id);
    for (unsigned kind = 0; kind < RATE_KINDS; kind++) {
        ret[kind] = (struct meter){ .tokens = (double)rate->per_second[kind], .filled_ns = now_ns, .share = WHOLE_SHARE };
        if (old != NULL) {
            meter_carry(&ret[kind], &meters->meters[old - meters->list.rates][kind], old->per_second[kind], rate->per_second[kind]);
        }
        spin_lock_init(&ret[kind].lock);
    }
}

static enum errc list_replace(struct rate_meters *meters, struct slice setting, uint64_t now_ns)
{
    struct enc copy = ENC_INIT;
    struct rate_list list;
    enc_raw(&copy, setting.data, setting.len);
    enum errc rc = rate_list_decode(enc_slice(&copy), &list);
    if (rc != ERRC_OK) {
        rate_list_free(&list);
        enc_free(&copy);
        return rc;
    }
    struct meter (*fresh)[RATE_KINDS] = mem_zalloc((list.count + 1) * sizeof(*fresh));
    for (size_t i = 0; i < list.count; i++) {
        rate_begin(meters, &list.rates[i], now_ns, fresh[i]);
    }
    meters->round_ns = meters->list.count > 0 ? meters->round_ns : now_ns;
    list_free(meters);
    meters->setting = copy;
    meters->list = list;
    meters->meters = fresh;
    atomic_store(&meters->any, list.count > 0);
    return ERRC_OK;
}

enum errc rate_meters_set(struct rate_meters *meters, struct slice setting, uint64_t now_ns)
{
    sharded_lock_take_all(&meters->lock);
    enum errc rc = slice_equal(setting, enc_slice(&meters->setting)) ? ERRC_OK : list_replace(meters, setting, now_ns);
    sharded_lock_give_all(&meters->lock);
    return rc;
}

bool rate_meters_any(const struct rate_meters *meters)
{
    return atomic_load_explicit(&meters->any, memory_order_relaxed) && !atomic_load_explicit(&meters->lifted, memory_order_relaxed);
}

void rate_meters_lift(struct rate_meters *meters)
{
    atomic_store(&meters->lifted, true);
}

/* ---- callers ---- */

/* The meters of one kind that somebody has. They stay locked until his_give(). */
struct his {
    unsigned shard;
    unsigned count;
    struct {
        struct meter *meter;
        uint64_t per_second;
        uint8_t scope;
    } of[CALLER_METERS];
};

/* An account's meter is always locked before a key's. */
static struct his his_take(struct rate_meters *meters, struct rate_caller caller, enum rate_kind kind)
{
    struct his his = { .shard = sharded_lock_take_own(&meters->lock) };
    const struct rate *rates[CALLER_METERS] = { rate_list_find(&meters->list, RATE_OF_ACCOUNT, caller.account),
                                                rate_list_find(&meters->list, RATE_OF_KEY, caller.access_key) };
    for (unsigned i = 0; i < CALLER_METERS; i++) {
        if (rates[i] != NULL && rates[i]->per_second[kind] > 0) {
            his.of[his.count].meter = &meters->meters[rates[i] - meters->list.rates][kind];
            his.of[his.count].per_second = rates[i]->per_second[kind];
            spin_lock_take(&his.of[his.count].meter->lock);
            his.of[his.count++].scope = rates[i]->scope;
        }
    }
    return his;
}

static void his_give(struct rate_meters *meters, const struct his *his)
{
    for (unsigned i = 0; i < his->count; i++) {
        spin_lock_give(&his->of[i].meter->lock);
    }
    sharded_lock_give(&meters->lock, his->shard);
}

/* The tokens that a meter must hold to admit a new request or transfer. */
static double tokens_needed(enum rate_kind kind, double speed, uint64_t credit_ns)
{
    if (kind != RATE_REQUESTS) {
        return -speed * RATE_DEBT_MS / 1000;
    }
    const double credit = speed * (double)credit_ns / NS_PER_S;
    return 1 - (credit < RATE_QUEUE_MAX ? credit : RATE_QUEUE_MAX);
}

static struct rate_verdict his_judge(const struct his *his, enum rate_kind kind, uint64_t credit_ns)
{
    struct rate_verdict verdict = { .refused = false };
    for (unsigned i = 0; i < his->count; i++) {
        struct meter *meter = his->of[i].meter;
        uint64_t per_second = his->of[i].per_second;
        uint64_t wait_ns = meter_wait_ns(meter, per_second, tokens_needed(kind, meter_speed(meter, per_second), credit_ns));
        meter->held_back = meter->held_back || wait_ns > 0;
        meter->refused += wait_ns > 0;
        if (wait_ns > verdict.wait_ns) {
            verdict = (struct rate_verdict){ .refused = true, .scope = his->of[i].scope, .per_second = per_second, .wait_ns = wait_ns };
        }
    }
    return verdict;
}

static uint64_t his_lot(const struct his *his, uint64_t amount)
{
    for (unsigned i = 0; i < his->count; i++) {
        uint64_t lot = (uint64_t)(meter_speed(his->of[i].meter, his->of[i].per_second) / RATE_LOTS_PER_SECOND);
        lot = lot > RATE_LOT_BYTES_MIN ? lot : RATE_LOT_BYTES_MIN;
        amount = amount < lot ? amount : lot;
    }
    return his->count > 0 ? amount : 0;
}

/* The first lot is not waited for. */
static struct rate_verdict his_charge(const struct his *his, uint64_t amount, bool is_first)
{
    struct rate_verdict verdict = { .amount = his_lot(his, amount) };
    for (unsigned i = 0; i < his->count; i++) {
        struct meter *meter = his->of[i].meter;
        meter->tokens -= (double)verdict.amount;
        uint64_t counted = meter->returned < verdict.amount ? meter->returned : verdict.amount;
        meter->returned -= counted;
        meter->used += verdict.amount - counted;
        meter->round_used += verdict.amount;
        uint64_t wait_ns = is_first ? 0 : meter_wait_ns(meter, his->of[i].per_second, 0);
        meter->held_back = meter->held_back || meter->tokens < 0;
        meter->waited_ns += wait_ns;
        verdict.wait_ns = wait_ns > verdict.wait_ns ? wait_ns : verdict.wait_ns;
    }
    return verdict;
}

static struct rate_verdict take(struct rate_meters *meters, struct rate_caller caller, enum rate_kind kind, uint64_t amount, bool is_first,
                                uint64_t credit_ns, uint64_t now_ns)
{
    ASSERT(amount > 0);
    const struct his his = his_take(meters, caller, kind);
    for (unsigned i = 0; i < his.count; i++) {
        meter_fill(his.of[i].meter, his.of[i].per_second, now_ns);
    }
    struct rate_verdict verdict = is_first ? his_judge(&his, kind, credit_ns) : (struct rate_verdict){ .refused = false };
    verdict = verdict.refused ? verdict : his_charge(&his, amount, is_first && credit_ns == 0);
    his_give(meters, &his);
    return verdict;
}

struct rate_verdict rate_meters_begin(struct rate_meters *meters, struct rate_caller caller, enum rate_kind kind, uint64_t amount,
                                      uint64_t now_ns)
{
    return take(meters, caller, kind, amount, true, 0, now_ns);
}

struct rate_verdict rate_meters_queue(struct rate_meters *meters, struct rate_caller caller, uint64_t wait_ns_max, uint64_t now_ns)
{
    return take(meters, caller, RATE_REQUESTS, 1, true, wait_ns_max, now_ns);
}

struct rate_verdict rate_meters_buy(struct rate_meters *meters, struct rate_caller caller, enum rate_kind kind, uint64_t amount,
                                    uint64_t now_ns)
{
    return take(meters, caller, kind, amount, false, 0, now_ns);
}

void rate_meters_return(struct rate_meters *meters, struct rate_caller caller, enum rate_kind kind, uint64_t amount)
{
    const struct his his = his_take(meters, caller, kind);
    for (unsigned i = 0; i < his.count; i++) {
        struct meter *meter = his.of[i].meter;
        meter->tokens += (double)amount;
        meter->round_used -= amount < meter->round_used ? amount : meter->round_used;
        meter->returned += amount;
    }
    his_give(meters, &his);
}

/* ---- between gateways ---- */

/* All of it where somebody was held back, else what was used. It falls by half a round at most: clients pause after a refusal. */
static uint16_t meter_want(struct meter *meter, uint64_t per_second, uint64_t round_ns)
{
    double allowed = (double)per_second * (double)round_ns / NS_PER_S;
    double used = (double)meter->round_used;
    unsigned now = meter->round_used == 0 ? 0 : used >= allowed ? WHOLE : (unsigned)(used / allowed * (WHOLE - 1)) + 1;
    now = meter->held_back ? WHOLE : now;
    meter->want = (uint16_t)(now > meter->want / 2u ? now : meter->want / 2u);
    meter->held_back = false;
    meter->round_used = 0;
    return meter->want;
}

void rate_meters_wants(struct rate_meters *meters, uint64_t now_ns, struct enc *out)
{
    sharded_lock_take_all(&meters->lock);
    for (size_t i = 0; i < meters->list.count; i++) {
        const struct rate *rate = &meters->list.rates[i];
        unsigned any = 0;
        for (unsigned kind = 0; kind < RATE_KINDS; kind++) {
            any |= meter_want(&meters->meters[i][kind], rate->per_second[kind], now_ns - meters->round_ns);
        }
        if (any == 0) {
            continue;
        }
        enc_u8(out, rate->scope);
        enc_bytes(out, rate->id);
        for (unsigned kind = 0; kind < RATE_KINDS; kind++) {
            enc_u16(out, meters->meters[i][kind].want);
        }
    }
    meters->round_ns = now_ns;
    sharded_lock_give_all(&meters->lock);
}

/* The wants of one gateway, read along the list: both are in the same order. */
struct heard {
    struct dec dec;
    uint8_t scope; /* 0: there are no more */
    struct slice id;
    uint16_t wants[RATE_KINDS];
};

static void heard_next(struct heard *heard)
{
    heard->scope = dec_u8(&heard->dec);
    heard->id = dec_bytes(&heard->dec);
    for (unsigned kind = 0; kind < RATE_KINDS; kind++) {
        heard->wants[kind] = dec_u16(&heard->dec);
    }
    heard->scope = heard->dec.failed ? 0 : heard->scope;
}

static uint16_t heard_want(struct heard *heard, const struct rate *rate, unsigned kind)
{
    while (heard->scope != 0 && (heard->scope < rate->scope || (heard->scope == rate->scope && slice_compare(heard->id, rate->id) < 0))) {
        heard_next(heard);
    }
    return heard->scope == rate->scope && slice_equal(heard->id, rate->id) ? heard->wants[kind] : 0;
}

/* Those who want less than the share so far get it, and the others divide the rest, until nobody is added. */
static uint32_t share_of(const uint32_t *wants, size_t count)
{
    unsigned share = WHOLE_SHARE / ((unsigned)count + 1), before = 0;
    while (share > before) {
        unsigned left = WHOLE_SHARE, takers = 1;
        for (size_t i = 0; i < count; i++) {
            left -= wants[i] < share ? wants[i] : 0;
            takers += wants[i] >= share;
        }
        before = share;
        share = left / takers;
    }
    return share;
}

void rate_meters_share(struct rate_meters *meters, const struct slice *wants, size_t count, uint64_t now_ns)
{
    struct heard *heard = mem_alloc((count + 1) * sizeof(*heard));
    uint32_t *wanted = mem_alloc((count + 1) * sizeof(*wanted));
    for (size_t other = 0; other < count; other++) {
        heard[other].dec = dec_of(wants[other]);
        heard_next(&heard[other]);
    }
    sharded_lock_take_all(&meters->lock);
    for (size_t i = 0; i < meters->list.count * RATE_KINDS; i++) {
        const struct rate *rate = &meters->list.rates[i / RATE_KINDS];
        unsigned kind = (unsigned)(i % RATE_KINDS);
        struct meter *meter = &meters->meters[i / RATE_KINDS][kind];
        for (size_t other = 0; other < count; other++) {
            wanted[other] = heard_want(&heard[other], rate, kind) * SHARES_PER_WANT;
        }
        meter_fill(meter, rate->per_second[kind], now_ns);
        meter->share = share_of(wanted, count);
    }
    sharded_lock_give_all(&meters->lock);
    mem_free(heard);
    mem_free(wanted);
}

/* ---- /metrics ---- */

enum figure { FIGURE_LIMIT, FIGURE_SHARE, FIGURE_USED, FIGURE_REFUSED, FIGURE_WAITED, FIGURES };

static const char *const families[FIGURES][3] = {
    { "cairn_rate_limit", "gauge", "Cluster-wide limit of an account or key, in requests or bytes per second." },
    { "cairn_rate_share", "gauge", "This gateway's current share of a rate limit." },
    { "cairn_rate_used_total", "counter", "Requests or bytes that this gateway admitted under a rate limit." },
    { "cairn_rate_refused_total", "counter", "Requests rejected with SlowDown by a rate limit." },
    { "cairn_rate_waited_seconds_total", "counter", "Total time that a rate limit delayed transfers." },
};

static double figure_of(const struct meter *meter, uint64_t per_second, enum figure figure)
{
    switch (figure) {
    case FIGURE_LIMIT: return (double)per_second;
    case FIGURE_SHARE: return meter_speed(meter, per_second);
    case FIGURE_USED: return (double)meter->used;
    case FIGURE_REFUSED: return (double)meter->refused;
    default: return (double)meter->waited_ns / NS_PER_S;
    }
}

static void family_write(const struct rate_list *list, struct meter (*meters)[RATE_KINDS], enum figure figure, struct enc *out)
{
    metric_text_family(out, families[figure][0], families[figure][1], families[figure][2]);
    for (size_t i = 0; i < list->count * RATE_KINDS; i++) {
        const struct rate *rate = &list->rates[i / RATE_KINDS];
        enum rate_kind kind = (enum rate_kind)(i % RATE_KINDS);
        if (rate->per_second[kind] == 0 || (figure == FIGURE_WAITED && kind == RATE_REQUESTS)) {
            continue;
        }
        enc_format(out, "%s{scope=\"%s\",name=\"", families[figure][0], rate_scope_text(rate->scope));
        metric_text_label(out, rate->name);
        enc_format(out, "\",kind=\"%s\"} %.15g\n", rate_kind_text(kind),
                   figure_of(&meters[i / RATE_KINDS][kind], rate->per_second[kind], figure));
    }
}

/* From a copy: requests do not wait for the text. */
void rate_meters_write(struct rate_meters *meters, struct enc *out)
{
    struct enc setting = ENC_INIT, copy = ENC_INIT;
    struct rate_list list;
    sharded_lock_take_all(&meters->lock);
    enc_raw(&setting, meters->setting.data, meters->setting.len);
    enc_raw(&copy, meters->meters, meters->list.count * sizeof(meters->meters[0]));
    sharded_lock_give_all(&meters->lock);
    enum errc rc = rate_list_decode(enc_slice(&setting), &list);
    ASSERT(rc == ERRC_OK); /* as it was when it came */
    for (unsigned figure = 0; list.count > 0 && figure < FIGURES; figure++) {
        family_write(&list, (void *)copy.data, (enum figure)figure, out);
    }
    rate_list_free(&list);
    enc_free(&setting);
    enc_free(&copy);
}
