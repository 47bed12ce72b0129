#include "features/migration/copy/migration_job.h"

#include "common/base/list.h"
#include "common/io/log.h"
#include "features/migration/copy/migration_proof.h"
#include "features/migration/copy/source_walk.h"

#define TICK_MS         20
#define TICKS_EACH_PAGE 25
#define JOB_ROWS_PAGE   256
#define HOLDERS_MAX     64

struct migration_run {
    struct source_walk *walk; /* NULL before the first page, and in the closing */
    struct job_act *act;      /* of the current page */
    struct timer timer;
    unsigned ticks;
    bool is_waiting;
};

/* ---- a page: half a second of the walk ---- */

static void waiting_log(struct job_run *run, struct slice cause)
{
    struct migration_run *state = run->state;
    struct copier *copier = run->shop->guests.data;
    if (cause.len > 0 && !state->is_waiting) {
        (void)atomic_fetch_add(&copier->waiting_jobs, 1);
        LOG_WARN(log_event("migration_waits"), log_u64("job", run->number), log_slice("bucket", run->head.source.bucket),
                 log_slice("error", cause));
    } else if (cause.len == 0 && state->is_waiting) {
        (void)atomic_fetch_sub(&copier->waiting_jobs, 1);
        LOG_INFO(log_event("migration_continues"), log_u64("job", run->number), log_slice("bucket", run->head.source.bucket));
    }
    state->is_waiting = cause.len > 0;
}

static void page_hand_in(struct job_run *run, struct source_walk *walk)
{
    struct job_feed feed;
    struct job_outlook outlook;
    if (job_feed_should_leave(run)) {
        source_walk_drain(walk);
    }
    const char *failure = source_walk_collect(walk, &feed, &outlook);
    job_feed_take(run, &feed, &outlook);
    waiting_log(run, outlook.waiting);
    if (failure != NULL) {
        job_fail(run, failure);
    }
}

static void tick_run(struct task *task)
{
    struct migration_run *state = container_of(container_of(task, struct timer, task), struct migration_run, timer);
    struct job_run *run = state->act->run;
    if (job_is_over(run)) {
        job_act_end(state->act, ROW_DONE);
    } else if (++state->ticks < TICKS_EACH_PAGE && !source_walk_is_over(state->walk)) {
        timer_start(run->shop->caller.executor, &state->timer, TICK_MS);
    } else {
        page_hand_in(run, state->walk);
        job_act_end(state->act, ROW_DONE);
    }
}

static bool job_reads_bytes(const struct job_rows *job, struct slice remote)
{
    const struct job_head *head = &job->head;
    return job->status == ERRC_OK && job->range_count > 0 && head->state == JOB_RUNNING && slice_equal(head->text, remote) &&
           (head->kind == JOB_MIGRATE || (head->kind == JOB_MIGRATE_VERIFY && (head->number & MIGRATION_VERIFY_BYTES) != 0));
}

/* The processes that are downloading from this job's remote, including this one. */
static unsigned processes_count(const struct job_act *act)
{
    struct slice holders[HOLDERS_MAX] = { slice_str(act->run->shop->name) };
    struct job_rows *job = act->state;
    unsigned count = 1;
    for (uint32_t at = 0; count < HOLDERS_MAX && job_rows_next(&act->call.op.jobs, &at, job);) {
        bool is_new = job_reads_bytes(job, act->run->head.text) && job->ranges[0].lease.holder.len > 0;
        for (unsigned i = 0; is_new && i < count; i++) {
            is_new = !slice_equal(holders[i], job->ranges[0].lease.holder);
        }
        if (is_new) {
            holders[count++] = job->ranges[0].lease.holder;
        }
    }
    return count;
}

static struct key_order order_of(const struct job_head *head)
{
    return (struct key_order){ .bucket = head->source.bucket,
                               .verifies = head->kind == JOB_MIGRATE_VERIFY,
                               .refreshes = true,
                               .frees = (head->number & MIGRATION_FREE) != 0,
                               .accepts_weaker = (head->number & MIGRATION_FREE_WEAKER) != 0,
                               .compares_bytes = (head->number & MIGRATION_VERIFY_BYTES) != 0,
                               .prunes = (head->number & MIGRATION_PRUNE) != 0 };
}

static void jobs_answered(struct job_act *act)
{
    struct job_run *run = act->run;
    struct migration_run *state = run->state;
    if (state->walk == NULL) {
        const struct key_order order = order_of(&run->head);
        state->walk =
            source_walk_start(run->shop->guests.data, run->head.source.bucket_id, &order, job_feed_range(run), processes_count(act));
    } else {
        source_walk_share(state->walk, processes_count(act));
    }
    state->act = act;
    state->ticks = 0;
    state->timer.task.run = tick_run;
    timer_start(run->shop->caller.executor, &state->timer, TICK_MS);
}

static void migration_page(struct job_run *run)
{
    const struct meta_query query = job_rows_query(0, JOB_ROWS_PAGE);
    job_act_query(job_act_begin(run, NULL, sizeof(struct job_rows), 0), &query, jobs_answered);
}

static void migration_end(struct job_run *run)
{
    const struct migration_run *state = run->state;
    struct copier *copier = run->shop->guests.data;
    (void)atomic_fetch_sub(&copier->waiting_jobs, state->is_waiting);
    if (state->walk != NULL) {
        source_walk_release(state->walk);
    }
}

/* ---- the closing aborts the uploads that interrupted copies have left ---- */

static void upload_aborted(struct job_act *act)
{
    job_act_end(act, ROW_DONE);
}

static struct meta_query uploads_query(const struct job_run *run)
{
    return (struct meta_query){
        .type = META_QRY_LIST_UPLOADS, .bucket_id = run->head.source.bucket_id, .limit = JOB_ROWS_PAGE, .want_data = true
    };
}

static void uploads_answered(struct job_act *act)
{
    const struct meta_uploads_reply *reply = &act->call.op.uploads;
    struct meta_query next = uploads_query(act->run);
    for (uint32_t i = 0; i < reply->count; i++) {
        const struct meta_upload *upload = &reply->uploads[i];
        struct meta_command abort = { .type = META_CMD_UPLOAD_ABORT,
                                      .import.given = meta_bucket_is_migrating(&reply->bucket),
                                      .upload_abort = { .bucket_id = next.bucket_id, .key = upload->key } };
        memcpy(abort.upload_abort.upload_id, upload->upload_id, sizeof(upload->upload_id));
        memcpy(next.upload_id, upload->upload_id, sizeof(upload->upload_id));
        next.marker = upload->key;
        if (upload->row.is_imported) {
            job_act_propose_unfenced(job_act_begin(act->run, NULL, 0, 0), &abort, upload_aborted);
        }
    }
    if (reply->truncated && reply->count > 0) {
        job_act_query(act, &next, uploads_answered);
    } else {
        job_act_end(act, ROW_DONE);
    }
}

static void comparison_judge(struct job_run *run)
{
    struct error doubt = ERROR_INIT;
    uint64_t facts;
    (void)job_tally(run, TALLY_END - 1); /* makes room for all places */
    if (migration_proof_judge(run->tally, run->head.counts.seen, &facts, &doubt) != ERRC_OK) {
        job_fail(run, doubt.text);
        return;
    }
    run->head.number |= facts;
}

static void migration_close(struct job_run *run)
{
    const struct meta_query query = uploads_query(run);
    if (run->head.state == JOB_DONE) {
        run->head.total = run->head.counts.seen;
    }
    if (run->head.kind == JOB_MIGRATE_VERIFY && migration_job_is_clean(&run->head)) {
        comparison_judge(run);
    }
    job_act_query(job_act_begin(run, NULL, 0, 0), &query, uploads_answered);
}

const struct job_kind migration_job = {
    .name = "migrate", .state_bytes = sizeof(struct migration_run), .page = migration_page, .close = migration_close, .end = migration_end
};
const struct job_kind migration_verify_job = { .name = "migrate-verify",
                                               .state_bytes = sizeof(struct migration_run),
                                               .page = migration_page,
                                               .close = migration_close,
                                               .end = migration_end };
