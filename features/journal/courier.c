#include "features/journal/courier.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/journal/carrier.h"
#include "features/remote/http/backoff.h"
#include "gateway/events/account_use.h"
#include "gateway/events/event_filter.h"

#include <stdlib.h>

#define NS_PER_MS UINT64_C(1000000)
#define PAUSE_MS_FIRST 250
#define PAUSE_MS_MAX 5000
#define PROBE_CHANGES 1 /* of a page after a failure: what stands behind a message that fails is not sent again and again */

/* The target is there, and refuses the next message of one bucket: that bucket alone waits. */
struct refusal {
    uint64_t bucket, sequence;
    unsigned count;
    unsigned failures; /* like count, but also while the bucket is shut out */
    uint64_t again_ns;
};

struct courier {
    struct journal_shop *shop;
    char *name;
    struct enc accounts;
    struct backlog *backlog;
    struct duty_record *record;
    void (*told)(void *data);
    void (*stopped)(void *data);  /* not NULL: it stops */
    void *data;
    struct carrier *carrier;
    struct carrier_load load;
    struct meta_call call;
    struct timer pause;
    bool is_busy, pauses;
    bool is_shut_out;             /* the bucket of the page under way may not use the target */
    unsigned failures;            /* of loads, in a row */
    uint32_t pause_ms;            /* the last one; 0: the target was there for the last load */
    uint64_t bucket, edition;     /* whose turn it is, and by which list */
    bool is_through;              /* the acknowledgement under way leaves nothing there */
    uint64_t tests;               /* that the test under way stands for */
    struct refusal *refusals;     /* of buckets of the backlog */
    size_t refusal_count;
};

static void next(struct courier *courier);

static void gone(void *data)
{
    struct courier *courier = data;
    void (*done)(void *data) = courier->stopped;
    void *done_data = courier->data;
    meta_call_end(&courier->call);
    mem_free(courier->name);
    enc_free(&courier->accounts);
    mem_free(courier->refusals);
    mem_free(courier);
    done(done_data);
}

static void step_over(struct courier *courier, uint32_t pause_ms)
{
    meta_call_end(&courier->call);
    courier->is_busy = false;
    if (courier->stopped != NULL) {
        carrier_destroy(courier->carrier, gone, courier);
        return;
    }
    courier->pauses = courier->pauses || pause_ms > 0;
    if (pause_ms > 0) {
        timer_start(courier->shop->caller.executor, &courier->pause, pause_ms);
    }
    next(courier);
}

static void paused(struct task *task)
{
    struct courier *courier = container_of(container_of(task, struct timer, task), struct courier, pause);
    courier->pauses = false;
    next(courier);
}

/* ---- refusals ---- */

static uint32_t pause_after(const struct courier *courier, unsigned failures)
{
    const struct backoff backoff = { .first_ms = PAUSE_MS_FIRST, .most_ms = PAUSE_MS_MAX };
    return failures > 0 ? backoff_pause_ms(courier->shop->caller.env, backoff, failures, 0) : 0;
}

static struct refusal *refusal_find(const struct courier *courier, uint64_t bucket)
{
    for (size_t i = 0; i < courier->refusal_count; i++) {
        if (courier->refusals[i].bucket == bucket) {
            return &courier->refusals[i];
        }
    }
    return NULL;
}

static void refusal_end(struct courier *courier, struct refusal *refusal)
{
    if (refusal != NULL) {
        *refusal = courier->refusals[--courier->refusal_count];
    }
}

static int bucket_order(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) - (*(const uint64_t *)a < *(const uint64_t *)b);
}

/* Those of buckets in which nothing waits any more, since the operator has skipped it. */
static void refusals_prune(struct courier *courier)
{
    const struct backlog *backlog = courier->backlog;
    for (size_t i = courier->refusal_count; i-- > 0;) {
        if (bsearch(&courier->refusals[i].bucket, backlog->buckets, backlog->count, sizeof(uint64_t), bucket_order) == NULL) {
            refusal_end(courier, &courier->refusals[i]);
        }
    }
}

/* A change that the target has refused as often as its kind allows counts as had. */
static void refusal_note(struct courier *courier, const struct meta_changes_reply *page)
{
    const struct meta_change *change = &page->changes[courier->load.passed];
    struct refusal *refusal = refusal_find(courier, courier->bucket);
    if (refusal == NULL) {
        courier->refusals = mem_realloc(courier->refusals, (courier->refusal_count + 1) * sizeof(*refusal));
        refusal = &courier->refusals[courier->refusal_count++];
        refusal->sequence = 0;
    }
    if (refusal->sequence != change->sequence) {
        *refusal = (struct refusal){ .bucket = courier->bucket, .sequence = change->sequence };
    }
    refusal->failures++;
    refusal->again_ns = env_now_ns(courier->shop->caller.env) + pause_after(courier, refusal->failures) * NS_PER_MS;
    if (!courier->is_shut_out && ++refusal->count == carrier_tries(courier->carrier)) {
        LOG_WARN(log_event("event_passed_over"), log_text("target", courier->name), log_slice("bucket", page->journal.bucket),
                 log_slice("key", change->key), log_error_of(&courier->load.error));
        courier->record->passed_over++;
        (void)atomic_fetch_add(&courier->shop->metrics.passed_over, 1);
        courier->load.passed++;
        error_clear(&courier->load.error);
    }
}

/* ---- how it goes ---- */

static void load_judge(struct courier *courier)
{
    const struct carrier_load *load = &courier->load;
    struct duty_record *record = courier->record;
    enum errc code = load->error.code;
    uint64_t wall_ms = env_wall_ms(courier->shop->caller.env);
    courier->failures = code == ERRC_OK || code == ERRC_INVALID || code == ERRC_CANCELED ? 0 : courier->failures + 1;
    courier->pause_ms = pause_after(courier, courier->failures);
    if (!load->greets && load->delivered > 0) {
        record->delivered += load->delivered;
        record->delivered_ms = wall_ms;
        (void)atomic_fetch_add(&courier->shop->metrics.delivered, load->delivered);
    }
    if (code == ERRC_OK && !load->greets) {
        refusal_end(courier, refusal_find(courier, courier->bucket));
    }
    if (code == ERRC_OK && load->delivered > 0 && courier->refusal_count == 0 && record->failing_ms != 0) {
        LOG_INFO(log_event("target_back"), log_text("target", courier->name));
        record->failing_ms = 0;
        record->problem[0] = '\0';
        courier->told(courier->data);
    }
    if (code == ERRC_OK || code == ERRC_CANCELED) {
        return;
    }
    (void)atomic_fetch_add(&courier->shop->metrics.failures, 1);
    duty_record_text(record->problem, sizeof(record->problem), slice_str(load->error.text));
    if (record->failing_ms == 0) {
        LOG_WARN(log_event("target_fails"), log_text("target", courier->name), log_text("error", record->problem));
        record->failing_ms = wall_ms;
        courier->told(courier->data);
    }
}

/* ---- a page ---- */

static void acked(struct meta_op *op)
{
    struct courier *courier = op->data;
    if (job_call_ok(op) && courier->is_through) {
        backlog_remove(courier->backlog, courier->bucket, courier->edition);
    }
    step_over(courier, courier->pause_ms > 0 || op->status == ERRC_OK ? courier->pause_ms : PAUSE_MS_FIRST);
}

static void sent(struct carrier_load *load)
{
    struct courier *courier = container_of(load, struct courier, load);
    const struct meta_changes_reply *page = load->page;
    struct meta_command command = { .type = META_CMD_READER_PUT, .reader_put = {
        .bucket_id = courier->bucket, .kind = META_READER_TARGET, .action = META_READER_ACK, .name = slice_str(courier->name),
        .id = page->reader.id, .cursor = page->reader.cursor } };
    struct meta_reader_put *ack = &command.reader_put;
    if (load->error.code == ERRC_INVALID && load->greets) { /* a consumer that knows no test message shall get its events */
        error_clear(&load->error);
    } else if (load->error.code == ERRC_INVALID) {
        refusal_note(courier, page);
    }
    load_judge(courier);
    ack->greeted = load->greets && load->error.code == ERRC_OK;
    if (!load->greets && (load->passed > 0 || page->count == 0)) {
        ack->cursor = load->passed == page->count ? page->through : page->changes[load->passed - 1].sequence;
        ack->dropped = meta_reader_lost(&page->journal, &page->reader) + (courier->is_shut_out ? load->passed : 0);
    }
    courier->is_through = !page->reader.closed && ack->cursor == page->journal.last && load->error.code == ERRC_OK;
    if (ack->greeted || ack->cursor > page->reader.cursor) {
        job_call_propose(&courier->shop->caller, &courier->call, &command, acked, courier);
    } else {
        step_over(courier, courier->pause_ms);
    }
}

static bool is_shut_out(struct courier *courier, const struct meta_changes_reply *page)
{
    const struct target target = { .name = slice_str(courier->name), .accounts = enc_slice(&courier->accounts) };
    struct event_filter filter;
    return event_filter_decode(page->filter, &courier->call.arena, &filter) == ERRC_OK && /* otherwise the carrier reports it */
           !account_may_use_target(&target, courier->shop->audit_target, filter.owner);
}

/* Its events wait, so that a mistake in --accounts loses none. They are dropped once the bucket's rule has been changed or deleted. */
static void shut_out(struct courier *courier, const struct meta_changes_reply *page)
{
    struct carrier_load *load = &courier->load;
    if (page->reader.closed || page->count == 0) {
        load->passed = page->count;
    } else {
        (void)error_set(&load->error, ERRC_INVALID, "the account of the bucket %.*s may not use this target", (int)page->journal.bucket.len,
                        (const char *)page->journal.bucket.data);
    }
    sent(load);
}

static void asked(struct meta_op *op)
{
    struct courier *courier = op->data;
    const struct meta_changes_reply *page = &op->changes;
    if (op->status != ERRC_OK || courier->stopped != NULL) {
        step_over(courier, job_call_passing(op) ? PAUSE_MS_FIRST : PAUSE_MS_MAX);
    } else if (page->outcome != META_OK || (!page->reader.greets && page->through == page->reader.cursor)) {
        backlog_remove(courier->backlog, courier->bucket, courier->edition);
        step_over(courier, 0);
    } else {
        courier->load = (struct carrier_load){ .page = page, .greets = page->reader.greets, .done = sent };
        courier->is_shut_out = is_shut_out(courier, page);
        if (courier->is_shut_out) {
            shut_out(courier, page);
        } else {
            carrier_send(courier->carrier, &courier->load);
        }
    }
}

static void page_ask(struct courier *courier, uint64_t bucket, bool probes)
{
    const struct meta_query query = meta_changes_query(bucket, META_READER_TARGET, slice_str(courier->name), 0, probes ? PROBE_CHANGES : 0);
    courier->is_busy = true;
    courier->bucket = bucket;
    courier->edition = courier->backlog->edition;
    job_call_query(&courier->shop->caller, &courier->call, &query, asked, courier);
}

/* The next bucket that is not waited with; where all are, a look soon. */
static void turn_give(struct courier *courier)
{
    const struct backlog *backlog = courier->backlog;
    size_t first = 0;
    while (first < backlog->count && backlog->buckets[first] <= courier->bucket) {
        first++;
    }
    for (size_t i = 0; i < backlog->count; i++) {
        uint64_t bucket = backlog->buckets[(first + i) % backlog->count];
        const struct refusal *refusal = refusal_find(courier, bucket);
        if (refusal == NULL || refusal->again_ns <= env_now_ns(courier->shop->caller.env)) {
            page_ask(courier, bucket, refusal != NULL || courier->pause_ms > 0);
            return;
        }
    }
    timer_start(courier->shop->caller.executor, &courier->pause, PAUSE_MS_FIRST);
}

/* ---- a test ---- */

static void tested(struct carrier_load *load)
{
    struct courier *courier = container_of(load, struct courier, load);
    struct duty_record *record = courier->record;
    if (load->error.code != ERRC_CANCELED) {
        record->tests = courier->tests;
        duty_record_text(record->test_problem, sizeof(record->test_problem), slice_str(load->error.code != ERRC_OK ? load->error.text : ""));
        courier->told(courier->data);
    }
    step_over(courier, 0);
}

static void next(struct courier *courier)
{
    if (courier->is_busy || courier->stopped != NULL) {
        return;
    }
    if (courier->backlog->tests > courier->record->tests) {
        courier->is_busy = true;
        courier->tests = courier->backlog->tests;
        courier->load = (struct carrier_load){ .done = tested };
        carrier_send(courier->carrier, &courier->load);
    } else if (courier->backlog->count > 0 && !courier->pauses) {
        refusals_prune(courier);
        turn_give(courier);
    }
}

/* ---- the trade ---- */

static bool reads(const struct meta_reader_row *row, struct slice *ret_name, uint64_t *ret_place)
{
    *ret_name = row->reader.name;
    *ret_place = row->journal.bucket_id;
    return row->reader.kind == META_READER_TARGET;
}

static void *start(struct journal_shop *shop, const struct target *target, const struct trade_post *post)
{
    struct courier *courier = mem_zalloc(sizeof(*courier));
    *courier = (struct courier){ .shop = shop, .name = mem_strndup((const char *)target->name.data, target->name.len),
                                 .backlog = post->backlog, .record = post->record, .told = post->told, .data = post->data,
                                 .carrier = carrier_create(shop, target), .pause.task.run = paused };
    enc_raw(&courier->accounts, target->accounts.data, target->accounts.len);
    next(courier);
    return courier;
}

static void kick(void *worker)
{
    next(worker);
}

static void stop(void *worker, void (*done)(void *data))
{
    struct courier *courier = worker;
    courier->stopped = done;
    timer_stop(courier->shop->caller.executor, &courier->pause);
    carrier_hurry(courier->carrier);
    if (!courier->is_busy) {
        carrier_destroy(courier->carrier, gone, courier);
    }
}

const struct trade courier_trade = { TARGETS_SETTING, reads, start, kick, stop };
