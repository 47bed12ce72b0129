/*
 * A range that goes on behind its page gives its far end away, while no other range of its job waits for a worker.
 *
 *   ASKED (the job's rows) -> PROBED ... -> the two rows are written
 *
 * Nobody knows how keys are spread. The border is the shortest beginning of the page's last key behind which the range has keys left,
 * with a byte 0xff that no key has: the largest branch of the tree of keys that is not yet begun.
 */
#include "features/jobs/job_run.h"

#define AGAIN_NS UINT64_C(2000000000)

static struct slice last_key(const struct run *run)
{
    return run->page.entries[run->page.known - 1].key;
}

static struct slice border_of(struct run *run, size_t len)
{
    memcpy(run->split.border, last_key(run).data, len);
    run->split.border[len] = 0xff;
    return slice_of(run->split.border, len + 1);
}

/* Its row stays at the place that was saved last. */
static void split_write(struct run *run, struct slice border)
{
    struct job_range near;
    struct enc near_value = ENC_INIT, far_value = ENC_INIT;
    const struct job_range far = { .first = border,
                                   .key = border,
                                   .last = run->range.last,
                                   .is_second_walk = run->range.is_second_walk,
                                   .second_walk_until_ms = run->range.second_walk_until_ms };
    border = arena_copy(&run->job.arena, border);
    if (border.data == NULL || job_range_decode(enc_slice(&run->saved), &near) != ERRC_OK) {
        return;
    }
    near.last = run->range.last = border;
    job_range_encode(&near_value, &near);
    job_range_encode(&far_value, &far);
    const struct meta_job_change new = {
        META_ROW_PUT, { META_JOB_RANGE, job_range_id(run->job.number, run->split.index), 0, enc_slice(&far_value) }, 0
    };
    run_row_write(run, META_ROW_PUT, enc_slice(&near_value), &new);
    enc_free(&near_value);
    enc_free(&far_value);
}

static size_t middle_of(const struct job_split *split)
{
    return split->low + (split->high - split->low) / 2;
}

static void probed(struct job_act *act);

/* Halves: what is true behind a short beginning is true behind a longer one. */
static void probe(struct job_act *act)
{
    struct run *run = run_of(act->run);
    const struct job_head *head = &run->job.head;
    if (run->split.low < run->split.high) {
        const struct meta_query query = { .type = META_QRY_LIST_VERSIONS, .bucket_id = head->source.bucket_id,
                                          .prefix = head->source.prefix, .marker = border_of(run, middle_of(&run->split)), .limit = 1 };
        job_act_query(act, &query, probed);
        return;
    }
    if (run->split.low < last_key(run).len && !job_is_over(&run->job)) {
        split_write(run, border_of(run, run->split.low));
    }
    job_act_end(act, ROW_DONE);
}

static void probed(struct job_act *act)
{
    struct run *run = run_of(act->run);
    const struct meta_list_reply *reply = &act->call.op.list;
    if (reply->count > 0 && (run->range.last.len == 0 || slice_compare(reply->entries[0].key, run->range.last) <= 0)) {
        run->split.high = middle_of(&run->split);
    } else {
        run->split.low = middle_of(&run->split) + 1;
    }
    probe(act);
}

static bool some_range_waits(const struct job_rows *job)
{
    bool waits = false;
    for (unsigned i = 0; i < job->range_count; i++) {
        waits = waits || (!job->ranges[i].done && job->ranges[i].lease.holder.len == 0);
    }
    return waits;
}

static void rows_answered(struct job_act *act)
{
    struct run *run = run_of(act->run);
    struct job_rows *job = act->state;
    uint32_t at = 0;
    if (!job_rows_next(&act->call.op.jobs, &at, job) || job->number != run->job.number || job->status != ERRC_OK ||
        job->range_count == JOB_RANGES_MAX || some_range_waits(job)) {
        job_act_end(act, ROW_DONE);
        return;
    }
    run->split.index = job->range_count + 1;
    run->split.low = 1;
    run->split.high = last_key(run).len;
    probe(act);
}

void split_try(struct run *run)
{
    const struct job_head *head = &run->job.head;
    uint64_t now_ns = env_now_ns(run->job.shop->caller.env);
    bool is_due = run->split.tried_ns == 0 || now_ns - run->split.tried_ns >= AGAIN_NS;
    if (is_due && run->job.shop->splits && run->page.more && !head->from_list && head->rate == 0 && !run->range.at_uploads) {
        const struct meta_query query = job_rows_query(run->job.number - 1, JOB_RANGES_MAX + 1);
        run->split.tried_ns = now_ns;
        job_act_query(job_act_begin(&run->job, NULL, sizeof(struct job_rows), 0), &query, rows_answered);
    }
}
