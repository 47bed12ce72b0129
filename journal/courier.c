#include "journal/courier.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "journal/carrier.h"

#define PAUSE_MS_FIRST 250
#define PAUSE_MS_MAX 5000
#define PROBE_CHANGES 1 /* of a page after a failure: what stands behind a message that fails is not sent again and again */

struct courier {
    struct journal_shop *shop;
    char *name;
    struct backlog *backlog;
    struct duty_record *record;
    void (*told)(void *data);
    void (*stopped)(void *data);  /* not NULL: it stops */
    void *data;
    struct carrier *carrier;
    struct carrier_load load;
    struct job_call call;
    struct timer pause;
    bool is_busy, pauses;
    uint32_t pause_ms;            /* the last one; 0: the last load went well */
    uint64_t bucket, edition;     /* whose turn it is, and by which list */
    bool is_through;              /* the acknowledgement under way leaves nothing there */
    uint64_t tests;               /* that the test under way stands for */
    uint64_t refused_bucket, refused_sequence;
    unsigned refusals;            /* of that change */
};

static void next(struct courier *courier);

static void gone(void *data)
{
    struct courier *courier = data;
    void (*done)(void *data) = courier->stopped;
    void *done_data = courier->data;
    job_call_end(&courier->call);
    mem_free(courier->name);
    mem_free(courier);
    done(done_data);
}

static void step_over(struct courier *courier, uint32_t pause_ms)
{
    job_call_end(&courier->call);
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

/* A newer list may know of changes that the page did not have. */
static void bucket_through(struct courier *courier)
{
    struct backlog *backlog = courier->backlog;
    size_t kept = 0;
    for (size_t i = 0; i < backlog->count; i++) {
        backlog->buckets[kept] = backlog->buckets[i];
        kept += backlog->buckets[i] != courier->bucket || backlog->edition != courier->edition;
    }
    backlog->count = kept;
}

/* ---- how it goes ---- */

static void load_judge(struct courier *courier)
{
    const struct carrier_load *load = &courier->load;
    struct duty_record *record = courier->record;
    uint64_t wall_ms = env_wall_ms(courier->shop->caller.env);
    if (!load->greets && load->delivered > 0) {
        record->delivered += load->delivered;
        record->delivered_ms = wall_ms;
        (void)atomic_fetch_add(&courier->shop->metrics.delivered, load->delivered);
    }
    if (load->error.code == ERRC_OK && load->delivered > 0 && record->failing_ms != 0) {
        LOG_INFO(log_event("target_back"), log_text("target", courier->name));
        record->failing_ms = 0;
        record->problem[0] = '\0';
        courier->told(courier->data);
    }
    if (load->error.code == ERRC_OK || load->error.code == ERRC_CANCELED) {
        courier->pause_ms = 0;
        return;
    }
    courier->pause_ms = courier->pause_ms == 0 ? PAUSE_MS_FIRST : courier->pause_ms < PAUSE_MS_MAX / 2 ? 2 * courier->pause_ms : PAUSE_MS_MAX;
    (void)atomic_fetch_add(&courier->shop->metrics.failures, 1);
    duty_record_text(record->problem, sizeof(record->problem), slice_str(load->error.text));
    if (record->failing_ms == 0) {
        LOG_WARN(log_event("target_fails"), log_text("target", courier->name), log_text("error", record->problem));
        record->failing_ms = wall_ms;
        courier->told(courier->data);
    }
}

/* A change that the target has refused as often as its kind allows counts as had. */
static void refusal_count(struct courier *courier, const struct meta_changes_reply *page)
{
    const struct meta_change *change = &page->changes[courier->load.passed];
    bool is_again = courier->refused_bucket == courier->bucket && courier->refused_sequence == change->sequence;
    courier->refusals = is_again ? courier->refusals + 1 : 1;
    courier->refused_bucket = courier->bucket;
    courier->refused_sequence = change->sequence;
    if (courier->refusals == carrier_tries(courier->carrier)) {
        LOG_WARN(log_event("event_passed_over"), log_text("target", courier->name), log_slice("bucket", page->journal.bucket),
                 log_slice("key", change->key), log_error_of(&courier->load.error));
        courier->record->passed_over++;
        (void)atomic_fetch_add(&courier->shop->metrics.passed_over, 1);
        courier->load.passed++;
        error_clear(&courier->load.error);
    }
}

/* ---- a page ---- */

static void acked(struct meta_op *op)
{
    struct courier *courier = op->data;
    if (job_call_ok(op) && courier->is_through) {
        bucket_through(courier);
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
        refusal_count(courier, page);
    }
    load_judge(courier);
    ack->greeted = load->greets && load->error.code == ERRC_OK;
    if (!load->greets && (load->passed > 0 || page->count == 0)) {
        ack->cursor = load->passed == page->count ? page->through : page->changes[load->passed - 1].sequence;
        ack->dropped = meta_reader_lost(&page->journal, &page->reader);
    }
    courier->is_through = !page->reader.closed && ack->cursor == page->journal.last && load->error.code == ERRC_OK;
    if (ack->greeted || ack->cursor > page->reader.cursor) {
        job_call_propose(&courier->shop->caller, &courier->call, &command, acked, courier);
    } else {
        step_over(courier, courier->pause_ms);
    }
}

static void asked(struct meta_op *op)
{
    struct courier *courier = op->data;
    const struct meta_changes_reply *page = &op->changes;
    if (op->status != ERRC_OK || courier->stopped != NULL) {
        step_over(courier, job_call_passing(op) ? PAUSE_MS_FIRST : PAUSE_MS_MAX);
    } else if (page->outcome != META_OK || (!page->reader.greets && page->through == page->reader.cursor)) {
        bucket_through(courier);
        step_over(courier, 0);
    } else {
        courier->load = (struct carrier_load){ .page = page, .greets = page->reader.greets, .done = sent };
        carrier_send(courier->carrier, &courier->load);
    }
}

static void page_ask(struct courier *courier)
{
    const struct backlog *backlog = courier->backlog;
    size_t at = 0;
    while (at < backlog->count && backlog->buckets[at] <= courier->bucket) {
        at++;
    }
    courier->bucket = backlog->buckets[at < backlog->count ? at : 0];
    courier->edition = backlog->edition;
    const struct meta_query query = meta_changes_query(courier->bucket, META_READER_TARGET, slice_str(courier->name), 0,
                                                       courier->pause_ms > 0 ? PROBE_CHANGES : 0);
    job_call_query(&courier->shop->caller, &courier->call, &query, asked, courier);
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
        courier->is_busy = true;
        page_ask(courier);
    }
}

/* ---- doors ---- */

struct courier *courier_start(struct journal_shop *shop, const struct target *target, struct backlog *backlog, struct duty_record *record,
                              void (*told)(void *data), void *data)
{
    struct courier *courier = mem_zalloc(sizeof(*courier));
    *courier = (struct courier){ .shop = shop, .name = mem_strndup((const char *)target->name.data, target->name.len), .backlog = backlog,
                                 .record = record, .told = told, .data = data, .carrier = carrier_create(shop, target),
                                 .pause.task.run = paused };
    next(courier);
    return courier;
}

void courier_kick(struct courier *courier)
{
    next(courier);
}

void courier_stop(struct courier *courier, void (*done)(void *data))
{
    courier->stopped = done;
    timer_stop(courier->shop->caller.executor, &courier->pause);
    carrier_hurry(courier->carrier);
    if (!courier->is_busy) {
        carrier_destroy(courier->carrier, gone, courier);
    }
}
