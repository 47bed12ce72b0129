#include "features/journal/journal_keeper.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/poll_delay.h"
#include "common/io/log.h"
#include "features/journal/journal_limits.h"

#define ROUND_MS 1000
#define ROWS_EACH_MS 2   /* a round waits a millisecond more for so many rows */
#define TRIMS_MAX 32     /* of one journal in a round: the others have their turn */
#define SAID_NS UINT64_C(60000000000)

struct sums {
    uint64_t rows, bytes, fullest_percent, readers, readers_behind, waiting, oldest_s, missed;
};

struct journal_keeper {
    struct journal_keeper_config config;
    struct meta_call page, call;
    struct timer timer;
    struct journal_limits limits;
    struct sums sums;         /* of the round under way */
    uint32_t at;              /* the first row of the page's next journal */
    unsigned trims;           /* of the one before it */
    bool is_busy, has_more;   /* has_more: the next round comes at once */
    uint64_t said_ns;         /* that changes are dropped; 0: never */
    struct journal_figures figures;
    void (*stopped)(void *data);
    void *stopped_data;
};

static void page_ask(struct journal_keeper *keeper, uint64_t after);
static void journal_next(struct journal_keeper *keeper);

static void rest(struct journal_keeper *keeper)
{
    meta_call_end(&keeper->page);
    meta_call_end(&keeper->call);
    keeper->is_busy = false;
    timer_start(keeper->config.caller.executor, &keeper->timer,
                keeper->stopped != NULL || keeper->has_more
                    ? 0
                    : poll_delay_ms(keeper->config.caller.env, ROUND_MS) + keeper->sums.rows / ROWS_EACH_MS);
}

static void round_end(struct journal_keeper *keeper)
{
    atomic_store(&keeper->figures.bytes, keeper->sums.bytes);
    atomic_store(&keeper->figures.fullest_percent, keeper->sums.fullest_percent);
    atomic_store(&keeper->figures.readers, keeper->sums.readers);
    atomic_store(&keeper->figures.readers_behind, keeper->sums.readers_behind);
    atomic_store(&keeper->figures.waiting, keeper->sums.waiting);
    atomic_store(&keeper->figures.oldest_s, keeper->sums.oldest_s);
    atomic_store(&keeper->figures.missed, keeper->sums.missed);
    rest(keeper);
}

/* ---- one journal ---- */

static uint64_t most(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t age_ms(const struct journal_keeper *keeper, uint64_t then_ms)
{
    uint64_t wall_ms = env_wall_ms(keeper->config.caller.env);
    return then_ms != 0 && wall_ms > then_ms ? wall_ms - then_ms : 0;
}

/* Counts the journal at keeper->at, and goes past it. True: there is something to remove. */
static bool journal_look(struct journal_keeper *keeper)
{
    const struct meta_journals_reply *page = &keeper->page.op.journals;
    const struct meta_journal *journal = &page->rows[keeper->at].journal;
    struct sums *sums = &keeper->sums;
    uint64_t passed = journal->written;
    bool is_due = journal->bytes > keeper->limits.bytes;
    sums->bytes += journal->bytes;
    sums->fullest_percent = most(sums->fullest_percent, journal->bytes * 100 / keeper->limits.bytes);
    for (; keeper->at < page->count && page->rows[keeper->at].journal.bucket_id == journal->bucket_id; keeper->at++) {
        const struct meta_reader_row *row = &page->rows[keeper->at];
        if (row->reader.kind == 0) {
            continue;
        }
        sums->readers++;
        sums->readers_behind += meta_reader_lost(journal, &row->reader) > 0;
        sums->missed += row->reader.dropped + meta_reader_lost(journal, &row->reader);
        sums->waiting += meta_reader_waiting(journal, &row->reader);
        sums->oldest_s = most(sums->oldest_s, age_ms(keeper, row->oldest_ms) / 1000);
        passed = row->reader.passed < passed ? row->reader.passed : passed;
        is_due = is_due || age_ms(keeper, row->oldest_ms) > keeper->limits.seconds * 1000 ||
                 (row->reader.kind == META_READER_WATCH && age_ms(keeper, row->reader.seen_ms) > JOURNAL_WATCH_MS);
    }
    return is_due || passed > journal->trimmed;
}

static void trim(struct journal_keeper *keeper);

static void trimmed(struct meta_op *op)
{
    struct journal_keeper *keeper = op->data;
    uint64_t now_ns = env_now_ns(keeper->config.caller.env);
    uint64_t dropped = job_call_ok(op) ? op->result.value : 0;
    (void)atomic_fetch_add(&keeper->figures.dropped, dropped);
    if (dropped > 0 && (keeper->said_ns == 0 || now_ns - keeper->said_ns > SAID_NS)) {
        keeper->said_ns = now_ns;
        LOG_ERROR(log_event("changes_dropped"), log_slice("bucket", keeper->page.op.journals.rows[keeper->at - 1].journal.bucket),
                  log_text("note", "a reader fell behind by more than the journal's limits: see 'cairn journal'"));
    }
    bool has_more = job_call_ok(op) && op->result.detail != 0;
    if (has_more && keeper->stopped == NULL && keeper->trims < TRIMS_MAX) {
        trim(keeper);
    } else {
        keeper->has_more = keeper->has_more || has_more;
        journal_next(keeper);
    }
}

static void trim(struct journal_keeper *keeper)
{
    const struct meta_command command = { .type = META_CMD_JOURNAL_TRIM, .journal_trim = {
        keeper->page.op.journals.rows[keeper->at - 1].journal.bucket_id, keeper->limits.bytes, keeper->limits.seconds * 1000,
        JOURNAL_WATCH_MS } };
    keeper->trims++;
    job_call_propose(&keeper->config.caller, &keeper->call, &command, trimmed, keeper);
}

static void journal_next(struct journal_keeper *keeper)
{
    const struct meta_journals_reply *page = &keeper->page.op.journals;
    while (keeper->stopped == NULL && keeper->at < page->count) {
        if (journal_look(keeper)) {
            keeper->trims = 0;
            trim(keeper);
            return;
        }
    }
    if (keeper->stopped == NULL && page->truncated) {
        page_ask(keeper, page->rows[page->count - 1].journal.bucket_id);
    } else {
        round_end(keeper);
    }
}

/* ---- a round ---- */

/* Limits that cannot be read remove nothing. */
static void limits_asked(struct meta_op *op)
{
    struct journal_keeper *keeper = op->data;
    if (op->status == ERRC_OK && journal_limits_decode(op->setting.value, &keeper->limits) == ERRC_OK) {
        journal_next(keeper);
    } else {
        rest(keeper);
    }
}

static void page_asked(struct meta_op *op)
{
    struct journal_keeper *keeper = op->data;
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(JOURNAL_LIMITS_SETTING) };
    if (op->status != ERRC_OK) {
        rest(keeper);
        return;
    }
    bool is_first = keeper->sums.rows == 0;
    keeper->at = 0;
    keeper->sums.rows += op->journals.count;
    if (is_first && op->journals.count > 0) {
        job_call_query(&keeper->config.caller, &keeper->call, &query, limits_asked, keeper);
    } else {
        journal_next(keeper);
    }
}

static void page_ask(struct journal_keeper *keeper, uint64_t after)
{
    const struct meta_query query = { .type = META_QRY_JOURNALS, .bucket_id = after, .want_body = true };
    job_call_query(&keeper->config.caller, &keeper->page, &query, page_asked, keeper);
}

static void step(struct task *task)
{
    struct journal_keeper *keeper = container_of(container_of(task, struct timer, task), struct journal_keeper, timer);
    void (*done)(void *data) = keeper->stopped;
    void *data = keeper->stopped_data;
    if (done != NULL) {
        mem_free(keeper);
        done(data);
        return;
    }
    keeper->sums = (struct sums){ .rows = 0 };
    keeper->has_more = false;
    keeper->is_busy = true;
    if (keeper->config.level(keeper->config.data) >= META_JOURNAL_LEVEL) {
        page_ask(keeper, 0);
    } else {
        round_end(keeper);
    }
}

/* ---- doors ---- */

struct journal_keeper *journal_keeper_start(const struct journal_keeper_config *config)
{
    struct journal_keeper *keeper = mem_zalloc(sizeof(*keeper));
    keeper->config = *config;
    keeper->timer.task.run = step;
    rest(keeper);
    return keeper;
}

const struct journal_figures *journal_keeper_figures(const struct journal_keeper *keeper)
{
    return &keeper->figures;
}

void journal_keeper_stop(struct journal_keeper *keeper, void (*done)(void *data), void *data)
{
    keeper->stopped = done;
    keeper->stopped_data = data;
    if (!keeper->is_busy) {
        rest(keeper);
    }
}
