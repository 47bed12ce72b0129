#include "features/jobs/job_run.h"

#include "common/base/assert.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/io/log.h"

#include <sys/param.h>

#define OUTLOOK_LEVEL     11u
#define ARENA_BYTES (32u << 20)        /* a job's rows, and the longest document with what is read from it */
#define TURN_NS UINT64_C(60000000000)  /* then the range is given back, so that other jobs have their turn */
#define REST_SHARE 2                   /* after each page: a part of the time that it took, for others want the same metadata */
#define TIER_REST_MS_MAX  200
#define SECOND_WALK_SHARE 4 /* it gets at least this part of a day */
#define TALLY_MAX 6000

static uint64_t now_ns(const struct run *run)
{
    return env_now_ns(run->job.shop->caller.env);
}

static struct meta_job_change row_change(const struct run *run, enum meta_job_action action, unsigned index, struct slice value)
{
    uint64_t generation = index == run->job.index ? run->lease.generation : run->rows.rows[index].generation;
    return (struct meta_job_change){ (uint8_t)action, { META_JOB_RANGE, job_range_id(run->job.number, index), generation, value }, 0 };
}

/* ---- what kinds ask for ---- */

uint64_t *job_tally(struct job_run *job, size_t place)
{
    ASSERT(place < TALLY_MAX);
    if (place >= job->tally_count) {
        job->tally = mem_realloc(job->tally, (place + 1) * sizeof(*job->tally));
        memset(job->tally + job->tally_count, 0, (place + 1 - job->tally_count) * sizeof(*job->tally));
        job->tally_count = place + 1;
    }
    return &job->tally[place];
}

static void tally_add(struct job_run *job, struct slice encoded)
{
    struct dec dec = dec_of(encoded);
    for (size_t place = 0; dec_left(&dec) > 0 && place < TALLY_MAX; place++) {
        *job_tally(job, place) += dec_uint(&dec);
    }
}

void job_fail(struct job_run *job, const char *why)
{
    struct run *run = run_of(job);
    if (run->why == NULL) {
        const char *copy = arena_format(&job->arena, "%.1000s", why);
        run->why = copy != NULL ? copy : "out of memory";
    }
    if (job->index == 0 && job->head.state == JOB_DONE) {
        job->head.state = JOB_FAILED;
        job->head.why = slice_str(run->why);
    }
}

bool job_is_over(const struct job_run *job)
{
    const struct run *run = run_of(job);
    return run->lost || (run->state != RUN_TELLING && (run->yields || (run->why != NULL && job->index > 0)));
}

void job_waits(struct job_run *job, const char *why)
{
    struct run *run = run_of(job);
    if (why != NULL && job->shop->level < OUTLOOK_LEVEL) { /* older programs could not read the range */
        return;
    }
    const struct slice waiting = why != NULL ? slice_str(why) : SLICE_EMPTY;
    run->has_news = run->has_news || !slice_equal(waiting, run->range.outlook.waiting);
    run->range.has_outlook = why != NULL;
    run->range.outlook.waiting = waiting;
}

void job_defer(struct job_run *job)
{
    run_of(job)->range.has_deferred = true;
}

/* ---- its row ---- */

void run_lose(struct run *run)
{
    run->lost = true;
}

/* By their places in a command: a refusal tells which it was. */
enum fence { FENCE_OWN, FENCE_HEAD, FENCE_RULES };

/* What a run that leaves has to tell needs its own row alone. */
static uint32_t fences_of(const struct run *run, enum fence last, struct meta_job_change ret_changes[JOB_FENCES_MAX])
{
    ret_changes[FENCE_OWN] = row_change(run, META_ROW_CHECK, run->job.index, SLICE_EMPTY);
    ret_changes[FENCE_HEAD] = row_change(run, META_ROW_CHECK, 0, SLICE_EMPTY);
    ret_changes[FENCE_RULES] = (struct meta_job_change){ META_ROW_CHECK, run->job.rules, 0 };
    return (run->job.index == 0 || run->state == RUN_TELLING ? FENCE_OWN : last) + 1;
}

uint32_t run_fences(const struct run *run, struct meta_job_change ret_changes[JOB_FENCES_MAX])
{
    return fences_of(run, run->job.rules.id != 0 ? FENCE_RULES : FENCE_HEAD, ret_changes);
}

bool run_call_holds(struct run *run, const struct meta_op *op, bool is_command)
{
    bool fenced = op->status == ERRC_OK && is_command && op->result.outcome == META_FENCED;
    if (fenced && op->result.detail == FENCE_RULES) {
        job_fail(&run->job,
                 run->job.head.kind == JOB_LIFECYCLE ? "the rules have changed or were paused" : "its configuration has changed");
    } else if (fenced && op->result.detail == FENCE_HEAD) {
        run->yields = true;
    } else if (fenced || job_call_passing(op)) {
        run_lose(run);
    }
    return op->status == ERRC_OK && !fenced;
}

/* One whose answer is lost may still come true: so the run ends, and the next one has another generation. */
static void rows_changed(struct meta_op *op)
{
    struct run *run = op->data;
    bool has_range = run->job.index > 0 && run->state != RUN_TAKING;
    (void)row_lease_settle(&run->lease); /* a run is stricter: any failure ends it */
    if (op->status == ERRC_OK && op->result.outcome == META_FENCED && op->result.detail == FENCE_HEAD && has_range) {
        run->yields = true;
    } else if (!job_call_ok(op)) {
        run_lose(run);
    } else if (run->saving.len > 0) {
        struct enc before = run->saved;
        run->saved = run->saving;
        run->saving = before;
    }
    enc_reset(&run->saving);
    run_tick(run);
}

static void rows_change(struct run *run, const struct meta_job_change *changes, uint32_t count)
{
    row_lease_write(&run->job.shop->caller, &run->lease, changes, count, rows_changed, run);
}

/* Its own row last: the answer has the generation of that one. */
static void own_row_write(struct run *run, enum meta_job_action action, struct slice value, const struct meta_job_change *other, bool keeps)
{
    const struct job_lease lease = { keeps ? slice_str(run->job.shop->name) : SLICE_EMPTY, ++run->beat };
    struct meta_job_change changes[JOB_FENCES_MAX + 1];
    uint32_t count = fences_of(run, FENCE_HEAD, changes);
    job_lease_replace(&run->saving, value, &lease);
    if (other != NULL) {
        changes[count++] = *other;
    }
    changes[count++] = row_change(run, action, run->job.index, enc_slice(&run->saving));
    rows_change(run, changes, count);
    timer_start(run->job.shop->caller.executor, &run->beat_timer, ROW_LEASE_BEAT_MS);
}

void run_row_write(struct run *run, enum meta_job_action action, struct slice value, const struct meta_job_change *other)
{
    own_row_write(run, action, value, other, true);
}

static void beat_write(struct run *run)
{
    struct job_range range;
    if (!run->has_news || job_range_decode(enc_slice(&run->saved), &range) != ERRC_OK) {
        run_row_write(run, META_ROW_SAVE, enc_slice(&run->saved), NULL);
        return;
    }
    struct enc value = ENC_INIT;
    run->has_news = false;
    range.has_outlook = run->range.has_outlook;
    range.outlook = run->range.outlook;
    job_range_encode(&value, &range);
    run_row_write(run, META_ROW_SAVE, enc_slice(&value), NULL);
    enc_free(&value);
}

static void beat_run(struct task *task)
{
    struct run *run = container_of(container_of(task, struct timer, task), struct run, beat_timer);
    if (run->lost || run->state == RUN_OVER || run->state == RUN_ENDING_JOB) {
        return;
    }
    if (row_lease_is_busy(&run->lease) || run->state == RUN_SPLITTING) {
        timer_start(run->job.shop->caller.executor, &run->beat_timer, ROW_LEASE_BEAT_MS / 4);
    } else {
        beat_write(run);
    }
}

/* ---- a range ---- */

static void second_walk_open(struct run *run)
{
    const uint64_t wall_ms = env_wall_ms(run->job.shop->caller.env), day_ms = run->job.head.day_ms;
    if (run->range.second_walk_until_ms == 0 && day_ms > 0) {
        const uint64_t midnight_ms = (wall_ms / day_ms + 1) * day_ms, least_ms = wall_ms + day_ms / SECOND_WALK_SHARE;
        run->range.second_walk_until_ms = midnight_ms > least_ms ? midnight_ms : least_ms;
    }
    run->job.is_second_walk = true;
    run->is_overdue = wall_ms >= run->range.second_walk_until_ms;
}

static void on_level(struct job_act *act)
{
    struct dec dec = dec_of(act->call.op.setting.value);
    const unsigned level = act->call.op.setting.outcome == META_OK ? dec_uint32(&dec) : LEVEL_FIRST;
    act->run->shop->level = MAX(act->run->shop->level, level);
    job_act_end(act, ROW_DONE);
}

static void range_open(struct run *run)
{
    struct job_run *job = &run->job;
    run->range = run->rows.ranges[job->index - 1];
    run->range.has_broken_page = false; /* that page is repeated now */
    run->is_open = true;
    memcpy(run->key, run->range.key.data, run->range.key.len);
    run->range.key.data = run->key;
    memcpy(job->memo, run->range.memo, sizeof(job->memo));
    tally_add(job, run->range.tally);
    enc_raw(&run->samples, run->range.samples.data, run->range.samples.len);
    if (run->range.is_second_walk) {
        second_walk_open(run);
    }
    if (run->kind->page == NULL) {
        job_waits(job, NULL);
    }
    if (job->shop->level < level_ours()) {
        const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(META_SETTING_LEVEL) };
        job_act_query(job_act_begin(job, NULL, 0, 0), &query, on_level);
    }
    if (run->kind->open != NULL) {
        run->kind->open(job);
    }
}

/* A range has its versions, then its uploads if the kind wants them, then its versions again if the kind has deferred some. */
static void walk_end(struct run *run)
{
    struct job_range *range = &run->range;
    if (run->job.wants_uploads && !range->at_uploads && !range->is_second_walk) {
        range->at_uploads = true;
        range->key = range->first;
    } else if (range->has_deferred) {
        range->at_uploads = range->has_deferred = false;
        range->is_second_walk = true;
        range->key = range->first;
        range->seq = 0;
    } else {
        range->done = true;
    }
}

static void page_end(struct run *run)
{
    if (run->job.head.from_list) {
        page_piece_pass(run);
    }
    run->job.holds = false;
    if (!run->page.more) {
        walk_end(run);
    }
    if (run->kind->page_end != NULL) {
        run->kind->page_end(&run->job, run->range.done);
    }
    ASSERT(!run->job.holds || !run->range.done);
}

/* With the run's tally and samples. False: it does not fit. */
static bool range_write(struct run *run, struct job_range range, bool keeps)
{
    struct enc tally = ENC_INIT, value = ENC_INIT;
    for (size_t i = 0; i < run->job.tally_count; i++) {
        enc_uint(&tally, run->job.tally[i]);
    }
    range.samples = enc_slice(&run->samples);
    range.tally = enc_slice(&tally);
    job_range_encode(&value, &range);
    bool fits = value.len + 2 * KEY_BYTES_MAX <= META_JOB_BYTES_MAX; /* with room for a lease and a border */
    if (fits) {
        own_row_write(run, META_ROW_SAVE, enc_slice(&value), NULL, keeps);
    }
    enc_free(&value);
    enc_free(&tally);
    return fits;
}

bool run_turn_is_over(const struct run *run)
{
    return now_ns(run) - run->taken_ns >= TURN_NS;
}

bool run_page_is_late(const struct run *run)
{
    return now_ns(run) - run->work_ns >= TURN_NS;
}

/* False: it is given back. */
static bool range_save(struct run *run)
{
    struct job_range range = run->range;
    const bool changes_pool = range.is_second_walk != run->job.is_second_walk; /* see job_worker.c */
    bool keeps = !range.done && !changes_pool && (run->is_busy || !run_turn_is_over(run));
    memcpy(range.memo, run->job.memo, sizeof(range.memo));
    if (!range_write(run, range, keeps)) {
        job_fail(&run->job, "it has more to remember than fits its record");
        return true;
    }
    return keeps;
}

/* The job may end before the page is repeated. Of two attempts at a page, the one that came further counts. */
static void broken_page_note(const struct run *run, struct job_range *saved)
{
    struct job_counts counts = run->range.counts;
    job_counts_subtract(&counts, &saved->counts);
    if (run->job.shop->level >= LEVEL_REWRITES && counts.seen > 0 && counts.seen >= saved->broken_page.seen) {
        saved->has_broken_page = true;
        saved->broken_page = counts;
    }
}

/* At the place that was saved last, so that nobody waits for the lease. */
static void range_give_back(struct run *run)
{
    struct job_range range;
    if (run->job.index == 0 || !run->is_open || job_range_decode(enc_slice(&run->saved), &range) != ERRC_OK) {
        own_row_write(run, META_ROW_SAVE, enc_slice(&run->saved), NULL, false);
        return;
    }
    if (run->kind->consumes) {
        range.counts.results[ROW_DONE] = run->range.counts.results[ROW_DONE];
        range.counts.bytes = run->range.counts.bytes;
        range.files = run->range.files;
        range.second_walk_until_ms = run->range.second_walk_until_ms;
    }
    broken_page_note(run, &range);
    if (!run->kind->consumes || !range_write(run, range, false)) {
        struct enc value = ENC_INIT;
        job_range_encode(&value, &range);
        own_row_write(run, META_ROW_SAVE, enc_slice(&value), NULL, false);
        enc_free(&value);
    }
}

static void rest_run(struct task *task)
{
    struct run *run = container_of(container_of(task, struct timer, task), struct run, rest_timer);
    run->pending--;
    run_tick(run);
}

static void rest(struct run *run)
{
    uint64_t took_ms = (now_ns(run) - run->page_ns) / 1000000u;
    uint64_t due_ms = run->job.head.rate > 0 ? run->page.count * UINT64_C(1000) / run->job.head.rate : 0;
    const bool has_waited = run->page_uses_tier || run->page_awaits_repair;
    uint64_t rest_ms = has_waited && took_ms / REST_SHARE > TIER_REST_MS_MAX ? TIER_REST_MS_MAX : took_ms / REST_SHARE;
    run->pending++;
    timer_start(run->job.shop->caller.executor, &run->rest_timer, run->job.head.rate > 0 && due_ms > took_ms ? due_ms - took_ms : rest_ms);
}

/* Its closing follows, by whichever worker. */
static void job_stop(struct run *run)
{
    struct job_head head = run->rows.head;
    struct enc value = ENC_INIT;
    head.state = JOB_FAILED;
    head.why = slice_str(run->why);
    job_head_encode(&value, &head);
    const struct meta_job_change changes[] = { row_change(run, META_ROW_CHECK, run->job.index, SLICE_EMPTY),
                                               row_change(run, META_ROW_PUT, 0, enc_slice(&value)) };
    rows_change(run, changes, 2);
    enc_free(&value);
}

/* ---- the closing ---- */

static void job_close(struct run *run)
{
    struct job_run *job = &run->job;
    job_rows_sum(&run->rows, &job->head.counts, &run->samples);
    for (unsigned i = 0; i < run->rows.range_count; i++) {
        tally_add(job, run->rows.ranges[i].tally);
    }
    job->head.samples = enc_slice(&run->samples);
    job->head.state = job->head.state == JOB_RUNNING ? JOB_DONE : job->head.state;
    job->head.ended_ms = env_wall_ms(job->shop->caller.env);
    job->head.lease = (struct job_lease){ .beat = 0 };
    if (run->kind->close != NULL) {
        run->kind->close(job);
    }
}

static void job_end(struct run *run)
{
    const struct job_run *job = &run->job;
    struct enc value = ENC_INIT;
    job_head_encode(&value, &job->head);
    const struct meta_job_change changes[] = {
        row_change(run, META_ROW_CHECK, 0, SLICE_EMPTY),
        { META_ROW_CLEAR, { .kind = META_JOB_RANGE, .id = job_range_id(job->number, 0) }, job_range_id(job->number + 1, 0) },
        { META_ROW_CLEAR, { .kind = META_JOB_LIST, .id = job_piece_id(job->number, 0) }, job_piece_id(job->number + 1, 0) },
        { META_ROW_PUT, { META_JOB_HEAD, job->number, 0, enc_slice(&value) }, 0 },
        job->closing,
    };
    rows_change(run, changes, job->closing.job.id != 0 ? 5 : 4);
    enc_free(&value);
}

static void end_log(const struct run *run)
{
    const struct job_head *head = &run->job.head;
    if (head->state == JOB_FAILED) {
        LOG_WARN(log_event("job_failed"), log_u64("job", run->job.number), log_text("kind", run->kind->name),
                 log_slice("bucket", head->source.bucket), log_slice("why", head->why));
    } else if (!head->scheduled || head->counts.results[ROW_DONE] > 0) {
        LOG_INFO(log_event(head->state == JOB_DONE ? "job_done" : "job_canceled"), log_u64("job", run->job.number),
                 log_text("kind", run->kind->name), log_slice("bucket", head->source.bucket), log_u64("done", head->counts.results[ROW_DONE]));
    }
}

/* ---- states ---- */

/* Begins what follows this state, in which nothing is pending any more. */
static enum run_state run_next(struct run *run)
{
    switch (run->state) {
    case RUN_TAKING:
        (run->job.index == 0 ? job_close : range_open)(run);
        return run->job.index == 0 ? RUN_CLOSING : RUN_OPENING;
    case RUN_OPENING:
    case RUN_RESTING:
        if (run->kind->page != NULL) {
            run->kind->page(&run->job);
            return RUN_WORKING;
        }
        if (run->is_overdue) {
            return RUN_WORKING; /* on an empty last page */
        }
        run->page_ns = now_ns(run);
        run->page_uses_tier = false;
        run->page_awaits_repair = false;
        run->page_bytes = 0;
        page_read(run);
        rights_read(run);
        return RUN_READING;
    case RUN_READING:
        split_try(run);
        return RUN_SPLITTING;
    case RUN_SPLITTING:
        return RUN_LOOKING_UP;
    case RUN_LOOKING_UP:
        run->work_ns = now_ns(run);
        return RUN_WORKING;
    case RUN_WORKING:
        if (run->is_suspended) {
            run->yields = true;
            return RUN_WORKING;
        }
        page_end(run);
        return RUN_ENDING_PAGE;
    case RUN_ENDING_PAGE:
        report_page(run);
        return RUN_REPORTING;
    case RUN_REPORTING:
        return run->job.holds || range_save(run) ? RUN_SAVING : RUN_OVER;
    case RUN_SAVING:
        if (run->kind->page == NULL) { /* a feed works on in the meantime */
            rest(run);
        }
        return RUN_RESTING;
    case RUN_CLOSING:
        report_summary(run);
        return RUN_SUMMING_UP;
    case RUN_SUMMING_UP:
        job_end(run);
        return RUN_ENDING_JOB;
    case RUN_ENDING_JOB:
        end_log(run);
        return RUN_OVER;
    case RUN_TELLING:
        range_give_back(run);
        return RUN_OVER;
    case RUN_FAILING:
    case RUN_OVER:
        break;
    }
    return RUN_OVER;
}

/* What follows where the run is lost or yields, or the job fails. */
static enum run_state run_leave(struct run *run)
{
    if (run->lost || run->state == RUN_ENDING_JOB) {
        return RUN_OVER;
    }
    if (!run->yields && run->state != RUN_FAILING) {
        job_stop(run);
        return RUN_FAILING;
    }
    run->state = RUN_TELLING; /* its commands have other fences */
    if (run->job.index > 0) {
        report_page(run);
    }
    return RUN_TELLING;
}

static void run_free(struct run *run)
{
    struct job_run *job = &run->job;
    timer_stop(job->shop->caller.executor, &run->beat_timer);
    if (run->kind->end != NULL) {
        run->kind->end(job);
    }
    atomic_fetch_sub(&job->shop->metrics.runs, 1);
    meta_call_end(&run->lease.call);
    page_free(&run->page);
    rights_free(run);
    job_identities_end(&run->key_user);
    enc_free(&run->saved);
    enc_free(&run->saving);
    enc_free(&run->report);
    enc_free(&run->samples);
    mem_free(run->traffic);
    mem_free(job->tally);
    mem_free(job->state);
    arena_done(&job->arena);
    run->over(run, run->data);
    mem_free(run);
}

/* True: the state has begun all that it has to. */
static bool run_feed(struct run *run)
{
    if (job_is_over(&run->job)) {
        job_bytes_cancel(run);
        return true;
    }
    return run->state == RUN_LOOKING_UP ? page_look_up(run) : run->state != RUN_WORKING || page_work(run);
}

static void run_step(struct task *task)
{
    struct run *run = container_of(task, struct run, task);
    run->posted = false;
    if (job_is_over(&run->job) && run->rest_timer.armed) {
        timer_stop(run->job.shop->caller.executor, &run->rest_timer);
        run->pending--;
    }
    while (run_feed(run) && run->pending == 0 && !row_lease_is_busy(&run->lease) && !run->posted) {
        if (run->state == RUN_OVER) {
            run_free(run);
            return;
        }
        run->state = job_is_over(&run->job) ? run_leave(run) : run_next(run);
    }
    job_tier_advance(run);
}

void run_tick(struct run *run)
{
    if (!run->posted) {
        run->posted = true;
        executor_post(run->job.shop->caller.executor, &run->task);
    }
}

void run_yield(struct run *run)
{
    run->yields = true;
    run_tick(run);
}

/* The rows borrow an answer that is soon gone. */
static void rows_copy(struct run *run, const struct job_rows *from)
{
    struct meta_jobs_reply page = { .count = from->range_count + 1 };
    uint32_t at = 0;
    page.jobs = arena_alloc(&run->job.arena, page.count * sizeof(*page.jobs));
    ASSERT(page.jobs != NULL);
    for (uint32_t i = 0; i < page.count; i++) {
        page.jobs[i] = from->rows[i];
        page.jobs[i].value = arena_copy(&run->job.arena, from->rows[i].value);
    }
    bool whole = job_rows_next(&page, &at, &run->rows);
    ASSERT(whole && run->rows.status == ERRC_OK);
}

struct run *run_begin(struct job_shop *shop, const struct job_rows *rows, unsigned index, void (*over)(struct run *run, void *data),
                      void *data)
{
    struct run *run = mem_zalloc(sizeof(*run));
    run->job = (struct job_run){ .shop = shop, .number = rows->number, .index = index };
    arena_init(&run->job.arena, ARENA_BYTES);
    rows_copy(run, rows);
    run->job.head = run->rows.head;
    run->kind = job_kind_of(&shop->guests, run->job.head.kind);
    run->job.state = mem_zalloc(run->kind->state_bytes + 1);
    run->lease.generation = run->rows.rows[index].generation;
    run->taken_ns = run->rewritten_ns = now_ns(run);
    run->over = over;
    run->data = data;
    list_init(&run->readers);
    run->task.run = run_step;
    run->beat_timer.task.run = beat_run;
    run->rest_timer.task.run = rest_run;
    atomic_fetch_add(&shop->metrics.runs, 1);
    run_row_write(run, META_ROW_PUT, run->rows.rows[index].value, NULL);
    return run;
}
