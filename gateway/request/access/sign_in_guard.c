#include "gateway/request/access/sign_in_guard.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "gateway/access/policy/policy_value.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>

#define NS_PER_MS UINT64_C(1000000)
#define NS_PER_S  UINT64_C(1000000000)

#define FORGOTTEN_NS          (6 * NS_PER_S) /* one failure is forgotten in this time */
#define FAILURES_TO_MAX_DELAY 20
#define ADDRESS_FREE_FAILURES 50 /* whatever their names */

#define ADDRESS_REPORTS   20
#define ADDRESS_REPORT_NS (10 * NS_PER_S)
#define ALL_REPORTS       200
#define ALL_REPORT_NS     NS_PER_S

#define TALLY_SETS  4096
#define TALLY_WAYS  4
#define KNOWN_SLOTS 16384
#define KNOWN_HOURS 24
#define HOUR_MASK   UINT64_C(0xfffff) /* the low bits of a known client's slot; the others are those of its tag */

#define PRIVATE_RANGES "127.0.0.0/8,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,::1/128,fc00::/7,fe80::/10"

enum tag_kind { TAG_CLIENT, TAG_ADDRESS, TAG_REPORTS, TAG_TURNS };

/* A count that falls at a constant rate is the time at which it reaches zero. */
struct tally {
    uint64_t tag;
    uint64_t zero_ns;
};

struct sign_in_guard {
    struct sign_in_guard_config config;
    _Atomic uint64_t known[KNOWN_SLOTS]; /* clients that have shown their secret, and in which hour */

    pthread_mutex_t lock; /* of the rest */
    struct tally tallies[TALLY_SETS][TALLY_WAYS];
    uint64_t waiting_until_ns[SIGN_IN_WAITING_MAX];
    struct tally all_reports;
    uint64_t skipped;
    uint64_t failures[SIGN_IN_PROTOCOLS][SIGN_IN_FAILURES];
    uint64_t delayed, withheld;
};

/* ---- tags ---- */

static uint64_t hash_add(uint64_t hash, uint8_t byte)
{
    hash = (hash ^ byte) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ (hash >> 29);
}

/* An IPv6 client usually has a whole /64 to choose from. */
static uint64_t address_hash(uint64_t seed, struct slice address)
{
    struct policy_range range;
    if (address.len > 0 && memchr(address.data, ':', address.len) != NULL && policy_range_parse(address, &range) &&
        !policy_range_is_v4(&range)) {
        address = slice_of(range.address, sizeof(range.address) / 2);
    }
    uint64_t hash = hash_add(seed, (uint8_t)address.len);
    for (size_t i = 0; i < address.len; i++) {
        hash = hash_add(hash, address.data[i]);
    }
    return hash;
}

static uint64_t client_tag(uint64_t of_address, struct slice name)
{
    uint64_t hash = hash_add(of_address, TAG_CLIENT);
    for (size_t i = 0; i < name.len; i++) {
        hash = hash_add(hash, name.data[i]);
    }
    return hash;
}

/* ---- clients that have shown their secret ---- */

static uint64_t known_value(uint64_t client, uint64_t now_ns)
{
    return (client & ~HOUR_MASK) | ((now_ns / (3600 * NS_PER_S)) & HOUR_MASK);
}

static bool is_known(struct sign_in_guard *guard, uint64_t client, uint64_t now_ns)
{
    const uint64_t then = atomic_load_explicit(&guard->known[client % KNOWN_SLOTS], memory_order_relaxed);
    return known_value(client, now_ns) - then <= KNOWN_HOURS;
}

/* It writes once an hour, so that busy loops do not fight over the cache line. */
static void known_renew(struct sign_in_guard *guard, uint64_t client, uint64_t now_ns)
{
    _Atomic uint64_t *slot = &guard->known[client % KNOWN_SLOTS];
    const uint64_t value = known_value(client, now_ns);
    if (atomic_load_explicit(slot, memory_order_relaxed) != value) {
        atomic_store_explicit(slot, value, memory_order_relaxed);
    }
}

/* ---- tallies ---- */

/* NULL: it has none. */
static struct tally *tally_find(struct sign_in_guard *guard, uint64_t tag)
{
    struct tally *set = guard->tallies[tag % TALLY_SETS];
    for (unsigned i = 0; i < TALLY_WAYS; i++) {
        if (set[i].tag == tag) {
            return &set[i];
        }
    }
    return NULL;
}

/* A new tally replaces the lowest, so that a flood of other names cannot wipe out a high one. */
static struct tally *tally_take(struct sign_in_guard *guard, uint64_t tag)
{
    struct tally *found = tally_find(guard, tag);
    if (found != NULL) {
        return found;
    }
    struct tally *set = guard->tallies[tag % TALLY_SETS], *lowest = set;
    for (unsigned i = 1; i < TALLY_WAYS; i++) {
        if (set[i].zero_ns < lowest->zero_ns) {
            lowest = &set[i];
        }
    }
    *lowest = (struct tally){ .tag = tag };
    return lowest;
}

static uint64_t tally_count(const struct tally *tally, uint64_t step_ns, uint64_t now_ns)
{
    return tally != NULL && tally->zero_ns > now_ns ? (tally->zero_ns - now_ns + step_ns - 1) / step_ns : 0;
}

static void tally_raise(struct tally *tally, uint64_t step_ns, uint64_t most, uint64_t now_ns)
{
    const uint64_t raised_ns = (tally->zero_ns > now_ns ? tally->zero_ns : now_ns) + step_ns, highest_ns = now_ns + most * step_ns;
    tally->zero_ns = raised_ns < highest_ns ? raised_ns : highest_ns;
}

/* ---- slowing down ---- */

static uint32_t delay_ms_of(struct sign_in_guard *guard, uint64_t tag, uint64_t free_failures, uint64_t now_ns)
{
    const uint64_t count = tally_count(tally_find(guard, tag), FORGOTTEN_NS, now_ns);
    if (count < free_failures) {
        return 0;
    }
    const uint64_t delay_ms = (count - free_failures + 1) * SIGN_IN_DELAY_MS_MAX / FAILURES_TO_MAX_DELAY;
    return delay_ms < SIGN_IN_DELAY_MS_MAX ? (uint32_t)delay_ms : SIGN_IN_DELAY_MS_MAX;
}

static bool turn_take(struct sign_in_guard *guard, uint64_t client, uint64_t now_ns)
{
    struct tally *turns = tally_take(guard, hash_add(client, TAG_TURNS));
    if (tally_count(turns, SIGN_IN_TURN_MS * NS_PER_MS, now_ns) >= SIGN_IN_BURST_MAX) {
        return false;
    }
    tally_raise(turns, SIGN_IN_TURN_MS * NS_PER_MS, SIGN_IN_BURST_MAX, now_ns);
    return true;
}

/* The places only bound the memory of waiting requests. Whoever fills them all can hurry others, but cannot get them refused. */
static bool place_take(struct sign_in_guard *guard, uint32_t delay_ms, uint64_t now_ns)
{
    for (unsigned i = 0; i < SIGN_IN_WAITING_MAX; i++) {
        if (guard->waiting_until_ns[i] <= now_ns) {
            guard->waiting_until_ns[i] = now_ns + delay_ms * NS_PER_MS;
            return true;
        }
    }
    return false;
}

static bool address_is_private(struct slice address)
{
    struct policy_range range;
    return !policy_range_parse(address, &range) || policy_ranges_hold(slice_str(PRIVATE_RANGES), range.address);
}

/* The delay is found before a failure is counted, so that it is the same for a right and a wrong guess. */
static struct sign_in_verdict slow_down(struct sign_in_guard *guard, const struct sign_in_attempt *attempt, uint64_t of_address,
                                        uint64_t now_ns)
{
    const uint64_t client = client_tag(of_address, attempt->name), address = hash_add(of_address, TAG_ADDRESS);
    const uint32_t client_ms = delay_ms_of(guard, client, SIGN_IN_FREE_FAILURES, now_ns);
    const uint32_t address_ms = delay_ms_of(guard, address, ADDRESS_FREE_FAILURES, now_ns);
    const uint32_t delay_ms = client_ms > address_ms ? client_ms : address_ms;
    const bool is_wrong = attempt->result < SIGN_IN_FAILURES;
    if (is_wrong) {
        tally_raise(tally_take(guard, client), FORGOTTEN_NS, SIGN_IN_FREE_FAILURES + FAILURES_TO_MAX_DELAY, now_ns);
        tally_raise(tally_take(guard, address), FORGOTTEN_NS, ADDRESS_FREE_FAILURES + FAILURES_TO_MAX_DELAY, now_ns);
    }
    if (client_ms > 0 && !turn_take(guard, client, now_ns) && (is_wrong || !address_is_private(attempt->address))) {
        guard->withheld++;
        return (struct sign_in_verdict){ .is_withheld = true };
    }
    const bool must_wait = client_ms > 0 || (is_wrong && address_ms > 0);
    if (!must_wait || !place_take(guard, delay_ms, now_ns)) {
        return (struct sign_in_verdict){ .delay_ms = 0 };
    }
    guard->delayed++;
    return (struct sign_in_verdict){ .delay_ms = delay_ms };
}

/* ---- reports ---- */

/* Each address has a share, so that one of them cannot hide the others. */
static bool report_admits(struct sign_in_guard *guard, uint64_t reports, uint64_t now_ns)
{
    if (tally_count(tally_find(guard, reports), ADDRESS_REPORT_NS, now_ns) >= ADDRESS_REPORTS ||
        tally_count(&guard->all_reports, ALL_REPORT_NS, now_ns) >= ALL_REPORTS) {
        return false;
    }
    tally_raise(tally_take(guard, reports), ADDRESS_REPORT_NS, ADDRESS_REPORTS, now_ns);
    tally_raise(&guard->all_reports, ALL_REPORT_NS, ALL_REPORTS, now_ns);
    return true;
}

static bool failure_note(struct sign_in_guard *guard, const struct sign_in_attempt *attempt, uint64_t reports, uint64_t now_ns)
{
    (void)pthread_mutex_lock(&guard->lock);
    guard->failures[attempt->protocol][attempt->result]++;
    const uint64_t skipped = guard->skipped;
    const bool is_reported = report_admits(guard, reports, now_ns);
    guard->skipped = is_reported ? 0 : skipped + 1;
    (void)pthread_mutex_unlock(&guard->lock);
    if (is_reported) {
        guard->config.report(guard->config.data, attempt, skipped);
    }
    return is_reported;
}

struct sign_in_verdict sign_in_guard_judge(struct sign_in_guard *guard, const struct sign_in_attempt *attempt, uint64_t now_ns)
{
    const uint64_t of_address = address_hash(guard->config.seed, attempt->address), client = client_tag(of_address, attempt->name);
    const bool has_failed = attempt->result < SIGN_IN_FAILURES;
    const bool is_spared = attempt->result == SIGN_IN_BAD_TOKEN || (!has_failed && is_known(guard, client, now_ns));
    struct sign_in_verdict verdict = { .delay_ms = 0 };
    if (guard->config.slows_down && !is_spared) {
        (void)pthread_mutex_lock(&guard->lock);
        verdict = slow_down(guard, attempt, of_address, now_ns);
        (void)pthread_mutex_unlock(&guard->lock);
    }
    if (has_failed) {
        verdict.is_reported = failure_note(guard, attempt, hash_add(of_address, TAG_REPORTS), now_ns);
    } else if (attempt->result == SIGN_IN_PROVED && !verdict.is_withheld) {
        known_renew(guard, client, now_ns);
    }
    return verdict;
}

struct sign_in_guard *sign_in_guard_create(const struct sign_in_guard_config *config)
{
    struct sign_in_guard *guard = mem_zalloc(sizeof(*guard));
    guard->config = *config;
    (void)pthread_mutex_init(&guard->lock, NULL);
    return guard;
}

void sign_in_guard_destroy(struct sign_in_guard *guard)
{
    if (guard != NULL) {
        (void)pthread_mutex_destroy(&guard->lock);
        mem_free(guard);
    }
}

const char *sign_in_protocol_name(enum sign_in_protocol protocol)
{
    static const char *const names[SIGN_IN_PROTOCOLS] = { "s3", "admin", "console", "iam", "sts", "kms" };
    ASSERT(protocol < SIGN_IN_PROTOCOLS);
    return names[protocol];
}

const char *sign_in_failure_name(enum sign_in_result failure)
{
    static const char *const names[SIGN_IN_FAILURES] = { "wrong_secret", "unknown_key", "bad_token" };
    ASSERT(failure < SIGN_IN_FAILURES);
    return names[failure];
}

void sign_in_guard_metrics_write(struct sign_in_guard *guard, struct enc *out)
{
    (void)pthread_mutex_lock(&guard->lock);
    enc_format(out, "# HELP cairn_sign_in_failures_total Requests with a wrong secret, an unknown key or a bad token.\n"
                    "# TYPE cairn_sign_in_failures_total counter\n");
    for (unsigned protocol = 0; protocol < SIGN_IN_PROTOCOLS; protocol++) {
        for (unsigned failure = 0; failure < SIGN_IN_FAILURES; failure++) {
            enc_format(out, "cairn_sign_in_failures_total{protocol=\"%s\",reason=\"%s\"} %" PRIu64 "\n", sign_in_protocol_name(protocol),
                       sign_in_failure_name(failure), guard->failures[protocol][failure]);
        }
    }
    enc_format(out,
               "# HELP cairn_sign_ins_slowed_total Requests that were delayed or refused after repeated failed sign-ins.\n"
               "# TYPE cairn_sign_ins_slowed_total counter\n"
               "cairn_sign_ins_slowed_total{result=\"delayed\"} %" PRIu64 "\n"
               "cairn_sign_ins_slowed_total{result=\"refused\"} %" PRIu64 "\n",
               guard->delayed, guard->withheld);
    (void)pthread_mutex_unlock(&guard->lock);
}
