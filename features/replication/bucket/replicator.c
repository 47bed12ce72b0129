#include "features/replication/bucket/replicator.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/remote/http/backoff.h"
#include "features/replication/bucket/turn.h"
#include "features/service/service_context.h"
#include "gateway/events/replication_rules.h"

#include <stdio.h>
#include <stdlib.h>

#define NS_PER_MS UINT64_C(1000000)
#define BACKOFF   ((struct backoff){ .first_ms = 250, .most_ms = 5000 })
#define LOOK_MS 100
#define IDLE_MS 5000
#define KNOWN_MAX 65536 /* then they are forgotten, and learnt again */

struct known {
    uint64_t place;
    struct habit habit;
    unsigned failures; /* in a row; not 0: it waits */
    uint64_t again_ns;
    uint64_t edition;    /* of the backlog: with another one it is looked at sooner. 0: not */
};

enum replicator_state {
    REPLICATOR_IDLE,
    REPLICATOR_COPYING, /* in this state and the next, `turn` and `task` belong to the driver */
    REPLICATOR_TESTING,
    REPLICATOR_STOPPING, /* it is freed when `task` comes back */
};

struct replicator {
    struct partner partner;
    struct error broken;
    struct trade_post post;
    struct executor *driver, *threads;
    struct lane lanes[REMOTE_PARALLEL_MAX];
    struct known *known;             /* by place */
    size_t known_count;
    struct task task;                /* there and back */
    struct timer timer;
    enum replicator_state state;
    struct turn turn;
    uint64_t place, edition, tests;  /* of what is under way; tests 0: a turn */
    void (*stopped)(void *data);
};

static void next(struct replicator *replicator);

static uint64_t now_ns(const struct replicator *replicator)
{
    return env_now_ns(replicator->partner.shop->caller.env);
}

static void replicator_check(const struct replicator *replicator)
{
    const bool is_stopping = replicator->state == REPLICATOR_STOPPING;
    ASSERT(is_stopping == (replicator->stopped != NULL));
    ASSERT(IMPLIES(is_stopping, atomic_load(&replicator->partner.stops) && !replicator->timer.armed));
    ASSERT(IMPLIES(replicator->state == REPLICATOR_COPYING, replicator->turn.bucket_id == replicator->place / META_SLOTS));
}

static struct known *known_of(struct replicator *replicator, uint64_t place)
{
    size_t low = 0;
    for (size_t high = replicator->known_count; low < high;) {
        size_t middle = low + (high - low) / 2;
        *(replicator->known[middle].place < place ? &low : &high) = replicator->known[middle].place < place ? middle + 1 : middle;
    }
    if (low == replicator->known_count || replicator->known[low].place != place) {
        replicator->known = mem_realloc(replicator->known, (replicator->known_count + 1) * sizeof(*replicator->known));
        memmove(&replicator->known[low + 1], &replicator->known[low], (replicator->known_count++ - low) * sizeof(*replicator->known));
        replicator->known[low] = (struct known){ .place = place };
    }
    return &replicator->known[low];
}

static void end(struct task *task)
{
    struct replicator *replicator = container_of(task, struct replicator, task);
    void (*done)(void *data) = replicator->stopped;
    void *data = replicator->post.data;
    executor_destroy(replicator->driver);
    executor_destroy(replicator->threads);
    for (unsigned i = 0; i < REMOTE_PARALLEL_MAX; i++) {
        remote_close(replicator->lanes[i].remote);
    }
    mem_free(replicator->partner.name);
    mem_free(replicator->partner.service);
    enc_free(&replicator->partner.accounts);
    mem_free(replicator->known);
    mem_free(replicator);
    done(data);
}

/* ---- how it goes ---- */

/* A remote fails while one of its destinations waits. */
static void record_follow(struct replicator *replicator)
{
    const struct turn *turn = &replicator->turn;
    const struct backlog *backlog = replicator->post.backlog;
    struct duty_record *record = replicator->post.record;
    struct journal_metrics *metrics = &replicator->partner.shop->metrics;
    uint64_t wall_ms = env_wall_ms(replicator->partner.shop->caller.env);
    bool fails = turn->end == TURN_WAITS;
    record->delivered += turn->copied;
    record->delivered_ms = turn->copied > 0 ? wall_ms : record->delivered_ms;
    record->passed_over += turn->passed_over;
    (void)atomic_fetch_add(&metrics->delivered, turn->copied);
    (void)atomic_fetch_add(&metrics->delivered_bytes, turn->copied_bytes);
    (void)atomic_fetch_add(&metrics->passed_over, turn->passed_over);
    (void)atomic_fetch_add(&metrics->failures, fails);
    if (fails) {
        duty_record_text(record->problem, sizeof(record->problem), slice_str(turn->problem));
    }
    for (size_t i = 0; !fails && record->failing_ms != 0 && i < backlog->count; i++) {
        fails = known_of(replicator, backlog->buckets[i])->failures > 0;
    }
    if (fails && record->failing_ms == 0) {
        LOG_WARN(log_event("remote_fails"), log_text("remote", replicator->partner.name), log_text("error", record->problem));
    } else if (!fails && record->failing_ms != 0) {
        LOG_INFO(log_event("remote_back"), log_text("remote", replicator->partner.name));
        record->problem[0] = '\0';
    } else {
        return;
    }
    record->failing_ms = fails ? wall_ms : 0;
    replicator->post.told(replicator->post.data);
}

static void turn_judge(struct replicator *replicator)
{
    const struct turn *turn = &replicator->turn;
    struct known *known = known_of(replicator, replicator->place);
    const uint32_t retry_after_ms = atomic_exchange(&replicator->partner.retry_after_ms, 0);
    uint32_t pause_ms = turn->end == TURN_IDLE ? IDLE_MS : 0;
    known->habit = turn->habit;
    known->failures = turn->end == TURN_WAITS ? known->failures + 1 : 0;
    if (known->failures > 0) {
        pause_ms = backoff_pause_ms(replicator->partner.shop->caller.env, BACKOFF, known->failures, retry_after_ms);
    }
    known->again_ns = now_ns(replicator) + pause_ms * NS_PER_MS;
    known->edition = turn->end == TURN_IDLE ? replicator->edition : 0;
    if (turn->end == TURN_THROUGH) {
        backlog_remove(replicator->post.backlog, replicator->place, replicator->edition);
    }
    record_follow(replicator);
}

static void over(struct task *task)
{
    struct replicator *replicator = container_of(task, struct replicator, task);
    struct duty_record *record = replicator->post.record;
    replicator_check(replicator);
    ASSERT(replicator->state != REPLICATOR_IDLE);
    if (replicator->state == REPLICATOR_STOPPING) {
        end(task);
        return;
    }
    if (replicator->state == REPLICATOR_COPYING) {
        turn_judge(replicator);
    } else {
        record->tests = replicator->tests;
        duty_record_text(record->test_problem, sizeof(record->test_problem), slice_str(replicator->turn.problem));
        replicator->post.told(replicator->post.data);
    }
    replicator->state = REPLICATOR_IDLE;
    next(replicator);
}

/* ---- on the driver ---- */

/* Keys that may not list buckets are known all the same. */
static void test_run(struct replicator *replicator)
{
    struct lane *lane = replicator->lanes;
    S3_CALL(call, "GET", SLICE_EMPTY, SLICE_EMPTY);
    enum reason reason = lane_call(lane, &call);
    if (reason == REASON_REFUSED && call.status == 400) { /* AWS demands pages where the quota exceeds 10,000 buckets */
        s3_call_param(&call, "max-buckets", slice_str("1"));
        reason = lane_call(lane, &call);
    }
    if (reason == REASON_NONE) {
        if (!remote_answer_is_named(remote_answer_tree(enc_slice(&call.answer), &call.arena), "ListAllMyBucketsResult")) {
            (void)snprintf(replicator->turn.problem, sizeof(replicator->turn.problem), "its response is not a valid S3 response");
        }
    } else if (!s3_call_has_code(&call, "AccessDenied")) {
        (void)snprintf(replicator->turn.problem, sizeof(replicator->turn.problem), "%s", lane->problem);
    }
}

static void driver_run(struct task *task)
{
    struct replicator *replicator = container_of(task, struct replicator, task);
    if (replicator->broken.code != ERRC_OK) {
        replicator->turn.end = TURN_WAITS;
        (void)snprintf(replicator->turn.problem, sizeof(replicator->turn.problem), "%s", replicator->broken.text);
    } else if (replicator->tests != 0) {
        test_run(replicator);
    } else {
        turn_run(&replicator->turn);
    }
    task->run = over;
    executor_post(replicator->partner.shop->caller.executor, task);
}

/* ---- whose turn it is ---- */

static void begin(struct replicator *replicator, uint64_t tests, struct habit habit)
{
    replicator->state = tests != 0 ? REPLICATOR_TESTING : REPLICATOR_COPYING;
    replicator->tests = tests;
    replicator->edition = replicator->post.backlog->edition;
    replicator->turn = (struct turn){ .partner = &replicator->partner, .threads = replicator->threads, .lanes = replicator->lanes,
                                      .bucket_id = replicator->place / META_SLOTS, .slot = replicator->place % META_SLOTS, .habit = habit };
    replicator->task.run = driver_run;
    executor_post(replicator->driver, &replicator->task);
}

static void next(struct replicator *replicator)
{
    const struct backlog *backlog = replicator->post.backlog;
    size_t first = 0;
    replicator_check(replicator);
    if (replicator->state != REPLICATOR_IDLE) {
        return;
    }
    if (backlog->tests > replicator->post.record->tests) {
        begin(replicator, backlog->tests, (struct habit){ .strikes = 0 });
        return;
    }
    replicator->known_count = replicator->known_count > KNOWN_MAX + backlog->count ? 0 : replicator->known_count;
    while (first < backlog->count && backlog->buckets[first] <= replicator->place) {
        first++;
    }
    for (size_t i = 0; i < backlog->count; i++) {
        const struct known *known = known_of(replicator, backlog->buckets[(first + i) % backlog->count]);
        if (known->again_ns <= now_ns(replicator) || (known->edition != 0 && known->edition != backlog->edition)) {
            replicator->place = known->place;
            begin(replicator, 0, known->habit);
            return;
        }
    }
    if (backlog->count > 0) {
        timer_start(replicator->partner.shop->caller.executor, &replicator->timer, LOOK_MS);
    }
}

static void looked(struct task *task)
{
    next(container_of(container_of(task, struct timer, task), struct replicator, timer));
}

/* ---- the trade ---- */

static bool reads(const struct meta_reader_row *row, struct slice *ret_name, uint64_t *ret_place)
{
    unsigned slot = 0;
    bool is_ours = row->reader.kind == META_READER_REPLICA && meta_replica_reader_parse(row->reader.name, ret_name, &slot);
    *ret_place = row->journal.bucket_id * META_SLOTS + slot;
    return is_ours;
}

static void *start(struct journal_shop *shop, const struct target *target, const struct trade_post *post)
{
    struct replicator *replicator = mem_zalloc(sizeof(*replicator));
    struct partner *partner = &replicator->partner;
    struct env *env = shop->caller.env;
    partner->shop = shop;
    partner->name = mem_strndup((const char *)target->name.data, target->name.len);
    char room[REMOTE_SERVICE_BYTES];
    const struct slice service = remote_service(target, room);
    partner->service = mem_strndup((const char *)service.data, service.len);
    enc_raw(&partner->accounts, target->accounts.data, target->accounts.len);
    partner->lane_count = 1;
    for (struct lane *lane = replicator->lanes; lane < replicator->lanes + partner->lane_count; lane++) {
        lane->partner = partner;
        if (remote_open_with(shop->process->sources, target, &partner->stops, &lane->remote, &replicator->broken) == ERRC_OK) {
            partner->lane_count = remote_parallel(lane->remote);
        }
    }
    replicator->post = *post;
    replicator->driver = env->vt->executor_create(env, "replicator", 1);
    replicator->threads = env->vt->executor_create(env, "replica-lane", partner->lane_count);
    replicator->timer.task.run = looked;
    next(replicator);
    return replicator;
}

static void kick(void *worker)
{
    next(worker);
}

static void stop(void *worker, void (*done)(void *data))
{
    struct replicator *replicator = worker;
    struct executor *executor = replicator->partner.shop->caller.executor;
    const bool was_idle = replicator->state == REPLICATOR_IDLE;
    replicator_check(replicator);
    ASSERT(replicator->state != REPLICATOR_STOPPING);
    replicator->state = REPLICATOR_STOPPING;
    replicator->stopped = done;
    timer_stop(executor, &replicator->timer);
    atomic_store(&replicator->partner.stops, true);
    if (was_idle) {
        replicator->task.run = end;
        executor_post(executor, &replicator->task);
    }
}

const struct trade replicator_trade = { REMOTES_SETTING, reads, start, kick, stop };
