#include "server/admin/migration/migration_jobs.h"

#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/migration/copy/migration_job.h"
#include "server/server.h"

#define PAGE_ROWS 250

static unsigned state_try(struct server *server, const struct job_rows *job, enum job_state state, struct error *e)
{
    struct job_head head = job->head;
    if (head.state == state || head.state >= JOB_DONE) {
        return 200;
    }
    head.state = (uint8_t)state;
    head.lease = (struct job_lease){ .beat = 0 };
    head.why = SLICE_EMPTY;
    return admin_job_put(server, job, &head, NULL, 0, e);
}

static unsigned state_set(struct server *server, const struct job_rows *job, enum job_state state, struct error *e)
{
    unsigned status = state_try(server, job, state, e);
    for (unsigned tries = 1; status == 409 && tries < ADMIN_JOB_TRIES; tries++) {
        struct admin_job_view *current;
        error_clear(e);
        status = admin_job_get(server, job->number, &current, e);
        if (status == 200) {
            status = state_try(server, &current->job, state, e);
        }
        admin_job_end(current);
    }
    return status;
}

static bool belongs_to(const struct job_rows *job, const struct migration_view *view)
{
    const struct job_head *head = &job->head;
    return job->status == ERRC_OK && head->source.bucket_id == view->bucket.id &&
           (head->kind == JOB_MIGRATE || head->kind == JOB_MIGRATE_VERIFY);
}

/* Looks through all jobs, because a crash may have left one that the record does not name. */
static unsigned others_cancel(const struct migration_view *view, uint64_t spared_job, struct error *e)
{
    struct admin_job_view *page = mem_zalloc(sizeof(*page));
    unsigned status = 200;
    uint64_t last = 0;
    do {
        const struct meta_query query = job_rows_query(last, PAGE_ROWS);
        status = http_status_of(meta_call_query(&view->server->context, &page->call, &query, e));
        for (uint32_t at = 0; status == 200 && job_rows_next(&page->call.op.jobs, &at, &page->job);) {
            last = page->job.number;
            if (last != spared_job && belongs_to(&page->job, view)) {
                status = state_set(view->server, &page->job, JOB_CANCELED, e);
            }
        }
    } while (status == 200 && page->call.op.jobs.truncated);
    admin_job_end(page);
    return status;
}

unsigned migration_jobs_cancel(const struct migration_view *view, struct error *e)
{
    return others_cancel(view, 0, e);
}

unsigned migration_jobs_verification_forget(struct migration_view *view, struct error *e)
{
    view->notes.doubts_contents = migration_view_doubts_contents(view); /* an unfinished job will never be judged */
    view->notes.has_compared_bytes = false;
    view->notes.verify_job = 0;
    const unsigned status = migration_view_step(view, META_MIGRATION_NOTE, e);
    return status == 200 ? others_cancel(view, view->notes.copy_job, e) : status;
}

static uint64_t flags_of(const struct migration_job_order *order)
{
    return (order->prunes ? MIGRATION_PRUNE : 0) | (order->compares_bytes ? MIGRATION_VERIFY_BYTES : 0) |
           (order->frees ? MIGRATION_FREE : 0) | (order->accepts_weaker ? MIGRATION_FREE_WEAKER : 0);
}

bool migration_job_serves(const struct admin_job_view *job, const struct migration_job_order *order)
{
    if (!migration_job_is_open(job) || job->job.head.number != flags_of(order)) {
        return false;
    }
    const struct job_place *has = &job->job.head.report, *wanted = &order->report;
    return wanted->bucket_id == 0 || (has->bucket_id == wanted->bucket_id && slice_equal(has->prefix, wanted->prefix));
}

unsigned migration_jobs_begin(struct migration_view *view, const struct migration_job_order *order, struct error *e)
{
    const bool copies = order->kind == JOB_MIGRATE;
    const struct job_head head = { .kind = (uint8_t)order->kind,
                                   .source = { .bucket_id = view->bucket.id, .bucket = view->bucket.name },
                                   .text = view->record.remote,
                                   .number = flags_of(order),
                                   .report = order->report,
                                   .state = order->is_paused ? JOB_PAUSED : JOB_RUNNING };
    view->notes.has_compared_bytes &= !copies;
    unsigned status = others_cancel(view, copies ? 0 : view->notes.copy_job, e);
    if (status == 200) {
        status = admin_job_submit(view->server, &head, copies ? &view->notes.copy_job : &view->notes.verify_job, e);
    }
    return status == 200 ? migration_view_step(view, META_MIGRATION_NOTE, e) : status;
}

unsigned migration_jobs_pause(struct migration_view *view, bool pauses, struct error *e)
{
    const struct admin_job_view *job = migration_job_is_open(view->verify) ? view->verify : view->copy;
    if (!migration_job_is_open(job)) {
        return 200;
    }
    if (!pauses && job == view->copy && view->notes.verify_job > view->notes.copy_job) {
        const unsigned status = migration_jobs_verification_forget(view, e); /* it compared an unfinished copy */
        if (status != 200) {
            return status;
        }
    }
    return state_set(view->server, &job->job, pauses ? JOB_PAUSED : JOB_RUNNING, e);
}
