#include "features/journal/duty.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "features/journal/trade.h"
#include "features/service/row_lease.h"

#define LOOK_MS 500
#define IDLE_MS 60000    /* then the link is closed, and no beat is written any more */
#define FAILING_MS 60000 /* then another process may try: the fault may be this one's way to the target */
#define ABSTAIN_MS 2000
#define NS_PER_MS UINT64_C(1000000)

enum duty_state {
    DUTY_SLEEPING, /* nothing waits for the target */
    DUTY_WAITING,  /* for the timer: the next look at the row, or the next beat */
    DUTY_CALLING,  /* the row is being read or written */
    DUTY_LEAVING,  /* the worker stops, then the row is given back */
};

struct duty {
    enum duty_state state;
    struct journal_shop *shop;
    struct target target;      /* borrows texts */
    struct enc texts;
    struct backlog backlog;
    struct duty_record record; /* as it was read last; while it is held, as it is to be saved */
    struct row_lease lease;
    struct row_watch watch;
    struct timer timer;
    void *worker;              /* of the shop's trade */
    bool has_news;             /* the record is worth saving at once */
    uint64_t since_ns;         /* deliveries last worked, or the row was taken */
    uint64_t wanted_ns;        /* something waited last */
    void (*stopped)(void *data);
    void *stopped_data;
};

static uint64_t now_ns(const struct duty *duty)
{
    return env_now_ns(duty->shop->caller.env);
}

static bool is_busy(const struct duty *duty)
{
    return duty->state == DUTY_CALLING || duty->state == DUTY_LEAVING;
}

static void duty_check(const struct duty *duty)
{
    ASSERT(IMPLIES(row_lease_is_busy(&duty->lease), is_busy(duty)));
    ASSERT(IMPLIES(!is_busy(duty), (duty->worker != NULL) == (duty->lease.state == ROW_LEASE_HELD)));
    ASSERT(IMPLIES(duty->state == DUTY_SLEEPING, duty->worker == NULL));
}

static void again(struct duty *duty, uint64_t delay_ms)
{
    meta_call_end(&duty->lease.call);
    duty->state = DUTY_WAITING;
    timer_start(duty->shop->caller.executor, &duty->timer, duty->stopped != NULL || duty->has_news ? 0 : delay_ms);
}

static void row_write(struct duty *duty, enum meta_job_action action, void (*done)(struct meta_op *op))
{
    struct enc value = ENC_INIT;
    duty->record.beat++;
    duty->has_news = false;
    duty_record_encode(&value, &duty->record);
    const struct meta_job_change change = { .action = (uint8_t)action,
                                            .job = { META_JOB_DUTY, duty->target.id, duty->lease.generation, enc_slice(&value) } };
    row_lease_write(&duty->shop->caller, &duty->lease, &change, 1, done, duty);
    enc_free(&value);
}

/* ---- held ---- */

static void left(struct meta_op *op)
{
    struct duty *duty = op->data;
    duty->lease.state = ROW_LEASE_FREE; /* if the save has failed, the lease expires */
    again(duty, duty->backlog.count > 0 ? ABSTAIN_MS : 0);
}

static void worker_stopped(void *data)
{
    struct duty *duty = data;
    duty->worker = NULL;
    duty->record.is_held = false;
    (void)atomic_fetch_sub(&duty->shop->metrics.duties, 1);
    if (duty->lease.state == ROW_LEASE_HELD) {
        row_write(duty, META_ROW_SAVE, left);
    } else {
        duty->has_news = false;
        again(duty, duty->backlog.count > 0 ? ABSTAIN_MS : 0);
    }
}

static void leave(struct duty *duty)
{
    duty->state = DUTY_LEAVING;
    duty->shop->trade->stop(duty->worker, worker_stopped);
}

static void beaten(struct meta_op *op)
{
    struct duty *duty = op->data;
    if (!row_lease_settle(&duty->lease)) {
        leave(duty);
    } else {
        again(duty, ROW_LEASE_BEAT_MS);
    }
}

static void told(void *data)
{
    struct duty *duty = data;
    duty->has_news = true;
    if (!is_busy(duty)) {
        timer_start(duty->shop->caller.executor, &duty->timer, 0);
    }
}

static void held_step(struct duty *duty)
{
    bool is_idle = now_ns(duty) - duty->wanted_ns > IDLE_MS * NS_PER_MS;
    duty->since_ns = duty->record.failing_ms == 0 ? now_ns(duty) : duty->since_ns;
    if (duty->stopped != NULL || is_idle || (!duty->shop->alone && now_ns(duty) - duty->since_ns > FAILING_MS * NS_PER_MS)) {
        leave(duty);
    } else {
        duty->state = DUTY_CALLING;
        row_write(duty, META_ROW_SAVE, beaten);
    }
}

/* ---- free ---- */

static void taken(struct meta_op *op)
{
    struct duty *duty = op->data;
    const bool holds = row_lease_settle(&duty->lease);
    duty->watch = (struct row_watch){ .id = 0 };
    if (holds) {
        duty->since_ns = now_ns(duty);
        (void)atomic_fetch_add(&duty->shop->metrics.duties, 1);
        duty->worker = duty->shop->trade->start(duty->shop, &duty->target,
                                                &(struct trade_post){ &duty->backlog, &duty->record, told, duty });
    }
    again(duty, holds ? ROW_LEASE_BEAT_MS : LOOK_MS);
}

static bool is_wanted(const struct duty *duty)
{
    return duty->backlog.count > 0 || duty->backlog.tests > duty->record.tests;
}

/* No clock but this process's own has a say. A row that cannot be read is begun anew. */
static void asked(struct meta_op *op)
{
    struct duty *duty = op->data;
    const struct meta_job *row = job_row_found(op, duty->target.id);
    if (op->status != ERRC_OK || duty->stopped != NULL) {
        again(duty, LOOK_MS);
        return;
    }
    if (duty_record_decode(row != NULL ? row->value : SLICE_EMPTY, &duty->record) != ERRC_OK) {
        duty->record = (struct duty_record){ .is_held = false };
    }
    const bool is_expired = row == NULL || row_watch_expired(&duty->watch, row, duty->record.beat, now_ns(duty));
    duty->lease.generation = row != NULL ? row->generation : 0;
    bool is_own = node_id_equal(duty->record.holder, duty->shop->node); /* of a life before */
    if (!is_wanted(duty) || (duty->record.is_held && !is_own && !is_expired)) {
        again(duty, LOOK_MS);
        return;
    }
    duty->record.is_held = true;
    duty->record.holder = duty->shop->node;
    duty_record_text(duty->record.holder_name, sizeof(duty->record.holder_name), slice_str(duty->shop->name));
    row_write(duty, META_ROW_PUT, taken);
}

static void end(struct duty *duty)
{
    void (*done)(void *data) = duty->stopped;
    void *data = duty->stopped_data;
    mem_free(duty->backlog.buckets);
    enc_free(&duty->texts);
    mem_free(duty);
    done(data);
}

static void step(struct task *task)
{
    struct duty *duty = container_of(container_of(task, struct timer, task), struct duty, timer);
    duty->wanted_ns = is_wanted(duty) ? now_ns(duty) : duty->wanted_ns;
    duty_check(duty);
    ASSERT(!is_busy(duty));
    if (duty->lease.state == ROW_LEASE_HELD) {
        held_step(duty);
    } else if (duty->stopped != NULL) {
        end(duty);
    } else if (is_wanted(duty)) {
        const struct meta_query query = job_row_query(META_JOB_DUTY, duty->target.id);
        duty->state = DUTY_CALLING;
        job_call_query(&duty->shop->caller, &duty->lease.call, &query, asked, duty);
    } else {
        duty->state = DUTY_SLEEPING;
    }
}

static void wake(struct duty *duty)
{
    duty_check(duty);
    if (!is_wanted(duty)) {
        return;
    }
    duty->wanted_ns = now_ns(duty);
    if (duty->worker != NULL) {
        duty->shop->trade->kick(duty->worker);
    } else if (duty->state == DUTY_SLEEPING) {
        duty->state = DUTY_WAITING;
        timer_start(duty->shop->caller.executor, &duty->timer, 0);
    }
}

/* ---- doors ---- */

struct duty *duty_start(struct journal_shop *shop, const struct target *target)
{
    struct duty *duty = mem_zalloc(sizeof(*duty));
    *duty = (struct duty){ .shop = shop, .target.id = target->id, .timer.task.run = step, .state = DUTY_SLEEPING };
    enc_bytes(&duty->texts, target->name);
    enc_bytes(&duty->texts, target->kind);
    enc_bytes(&duty->texts, target->box);
    enc_bytes(&duty->texts, target->accounts);
    enc_bytes(&duty->texts, target->place);
    enc_bytes(&duty->texts, target->service);
    struct dec dec = dec_of(enc_slice(&duty->texts));
    duty->target.name = dec_bytes(&dec);
    duty->target.kind = dec_bytes(&dec);
    duty->target.box = dec_bytes(&dec);
    duty->target.accounts = dec_bytes(&dec);
    duty->target.place = dec_bytes(&dec);
    duty->target.service = dec_bytes(&dec);
    duty_tests(duty, target->tests);
    return duty;
}

const struct target *duty_target(const struct duty *duty)
{
    return &duty->target;
}

void duty_tests(struct duty *duty, uint64_t tests)
{
    duty->backlog.tests = tests;
    wake(duty);
}

void duty_backlog(struct duty *duty, uint64_t *buckets, size_t count)
{
    mem_free(duty->backlog.buckets);
    duty->backlog.buckets = buckets;
    duty->backlog.count = count;
    duty->backlog.edition++;
    wake(duty);
}

void duty_stop(struct duty *duty, void (*done)(void *data), void *data)
{
    duty_check(duty);
    duty->stopped = done;
    duty->stopped_data = data;
    if (!is_busy(duty)) {
        timer_start(duty->shop->caller.executor, &duty->timer, 0);
    }
}
