#include "features/jobs/bundle_write.h"

#include "common/base/mem.h"

#define MOVERS_MAX   64
#define RECOUNT_NS   UINT64_C(1000000000)
#define JOB_ROWS_MAX 1000
#define FAILURES_MAX 3
#define RETRY_MS     1000

static void remote_answered(struct tier_call *call);

static void retry_later(struct bundle_write *write, void (*run)(struct task *task))
{
    write->retry.task.run = run;
    timer_start(write->shop->caller.executor, &write->retry, RETRY_MS);
}

static void remote_call(struct bundle_write *write, enum tier_verb verb)
{
    if (write->is_canceled) {
        write->on_stored(write, BUNDLE_INTERRUPTED);
        return;
    }
    write->remote = (struct tier_call){ .verb = verb,
                                        .tier = write->tier,
                                        .bundle = write->id,
                                        .bytes = write->bytes,
                                        .process_count = write->shop->mover_count,
                                        .executor = write->shop->caller.executor,
                                        .done = remote_answered,
                                        .data = write };
    tier_io_start(write->shop->store->tiers, &write->remote);
}

static void remote_retry(struct task *task)
{
    struct bundle_write *write = container_of(task, struct bundle_write, retry.task);
    remote_call(write, write->remote.verb);
}

static void remote_failed(struct bundle_write *write)
{
    write->is_unsure = write->is_unsure || write->remote.verb == TIER_PUT;
    if (write->is_canceled || write->remote.status == ERRC_CANCELED) {
        write->on_stored(write, BUNDLE_INTERRUPTED);
    } else if (++write->failure_count == FAILURES_MAX) {
        write->on_stored(write, BUNDLE_REMOTE_FAILED);
    } else {
        retry_later(write, remote_retry);
    }
}

static void remote_answered(struct tier_call *call)
{
    struct bundle_write *write = call->data;
    if (call->status != ERRC_OK) {
        remote_failed(write);
    } else if (call->verb == TIER_PUT) {
        remote_call(write, TIER_COMPARE);
    } else {
        write->on_stored(write, BUNDLE_STORED);
    }
}

static unsigned holders_add(struct slice holders[MOVERS_MAX], unsigned count, struct slice holder)
{
    for (unsigned i = 0; i < count; i++) {
        if (slice_equal(holders[i], holder)) {
            return count;
        }
    }
    if (holder.len > 0 && count < MOVERS_MAX) {
        holders[count++] = holder;
    }
    return count;
}

/* A range does not say which remote it uses, so this counts every process that moves data. */
static unsigned movers_count(const struct meta_jobs_reply *page)
{
    struct slice holders[MOVERS_MAX];
    struct job_rows *job = mem_alloc(sizeof(*job));
    unsigned count = 0;
    for (uint32_t at = 0; job_rows_next(page, &at, job);) {
        for (unsigned i = 0; job->status == ERRC_OK && job->head.state == JOB_RUNNING && i < job->range_count; i++) {
            if (job_range_moves_data(&job->head, &job->ranges[i])) {
                count = holders_add(holders, count, job->ranges[i].lease.holder);
            }
        }
    }
    mem_free(job);
    return count;
}

static void jobs_answered(struct meta_op *op)
{
    struct bundle_write *write = op->data;
    if (op->status == ERRC_OK) {
        write->shop->mover_count = movers_count(&op->jobs);
        write->shop->movers_counted_ns = env_now_ns(write->shop->caller.env);
    }
    remote_call(write, TIER_PUT);
}

static void put_begin(struct bundle_write *write)
{
    const struct job_shop *shop = write->shop;
    const struct meta_query query = job_rows_query(0, JOB_ROWS_MAX);
    if (shop->splits && env_now_ns(shop->caller.env) - shop->movers_counted_ns >= RECOUNT_NS) {
        job_call_query(&shop->caller, &write->call, &query, jobs_answered, write);
    } else {
        remote_call(write, TIER_PUT);
    }
}

static void row_opened(struct meta_op *op)
{
    struct bundle_write *write = op->data;
    if (job_call_ok(op)) {
        put_begin(write);
        return;
    }
    const bool lacks_tier = op->status == ERRC_OK && op->result.outcome == META_PRECONDITION;
    write->on_stored(write, lacks_tier ? BUNDLE_NO_TIER : BUNDLE_INTERRUPTED);
}

void bundle_write_begin(struct bundle_write *write)
{
    struct meta_command command = { .type = META_CMD_BUNDLE_PUT };
    command.bundle_put = (struct meta_bundle_put){
        .step = META_BUNDLE_BEGIN, .id = write->id, .tier = write->tier, .bucket_id = write->bucket_id, .bytes = write->bytes.len
    };
    job_call_propose(&write->shop->caller, &write->call, &command, row_opened, write);
}

void bundle_write_cancel(struct bundle_write *write)
{
    write->is_canceled = true;
    if (write->remote.done != NULL && !write->retry.armed) {
        tier_io_cancel(&write->remote);
    }
}

static void close_retry(struct task *task)
{
    bundle_write_close(container_of(task, struct bundle_write, retry.task));
}

/* The collector can close the row only after this process's session has ended, so it is tried for as long as the process runs. */
static void row_closed(struct meta_op *op)
{
    struct bundle_write *write = op->data;
    if (job_call_passing(op) && !write->shop->is_stopping) {
        retry_later(write, close_retry);
        return;
    }
    meta_call_end(&write->call);
    write->on_closed(write);
}

void bundle_write_close(struct bundle_write *write)
{
    struct meta_command command = { .type = META_CMD_BUNDLE_PUT };
    command.bundle_put = (struct meta_bundle_put){ .step = META_BUNDLE_CLOSE, .id = write->id, .is_unsure = write->is_unsure };
    job_call_propose(&write->shop->caller, &write->call, &command, row_closed, write);
}
