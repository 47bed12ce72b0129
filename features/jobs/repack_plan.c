#include "features/jobs/repack_plan.h"

#include "common/base/assert.h"
#include "common/base/level.h"

#include <sys/param.h>

#define ROUND_PAGES_MAX 128 /* the other plans wait meanwhile */
#define SCANS_PER_DAY   24
#define REST_FACTOR     10 /* a large store rests for so many times the length of a scan */
#define CURSOR_BYTES    (2 * KEY_BYTES_MAX + 64)
#define WORTH_DIVISOR   100 /* less than this part of a bucket is not worth a walk through all its versions */

struct plan {
    bool is_scanning;
    uint64_t began_ms, next_scan_ms;
    unsigned page_count; /* of this round */
    struct meta_call call;
    struct job_submit submit;

    /* The bucket that is being counted. Its id is 0 between two buckets. */
    uint64_t bucket_id;
    struct slice bucket_name, cursor; /* in the two arrays */
    uint8_t name_bytes[BUCKET_NAME_BYTES_MAX], cursor_bytes[CURSOR_BYTES];
    enum meta_space_holder holder;
    uint64_t held_bytes, unused_bytes;
};

static void scan_continue(struct job_round *round);

static struct slice kept(uint8_t *place, size_t capacity, struct slice bytes)
{
    ASSERT(bytes.len <= capacity);
    if (bytes.len > 0) {
        memcpy(place, bytes.data, bytes.len);
    }
    return slice_of(place, bytes.len);
}

static void on_submitted(struct job_submit *submit)
{
    scan_continue(submit->data); /* if it has failed, the next scan finds the bucket again */
}

static void bucket_conclude(struct job_round *round)
{
    struct plan *plan = round->state;
    const struct job_head head = { .kind = JOB_REPACK, .versions = true, .source = { plan->bucket_id, plan->bucket_name, SLICE_EMPTY } };
    plan->bucket_id = 0;
    if (plan->unused_bytes <= plan->held_bytes / WORTH_DIVISOR) {
        scan_continue(round);
        return;
    }
    job_submit_end(&plan->submit);
    plan->submit = (struct job_submit){ .head = head, .done = on_submitted, .data = round };
    job_round_submit(round, &plan->submit);
}

static void on_page(struct meta_op *op)
{
    struct job_round *round = op->data;
    struct plan *plan = round->state;
    if (op->status != ERRC_OK) {
        job_round_next(round);
        return;
    }
    for (uint32_t i = 0; i < op->space.count; i++) {
        plan->held_bytes += op->space.sums[i].data_bytes;
    }
    plan->unused_bytes += op->space.unused.data_bytes;
    plan->cursor = kept(plan->cursor_bytes, sizeof(plan->cursor_bytes), op->space.next);
    if (op->space.next.len == 0 && plan->holder++ == META_SPACE_NONCURRENT) {
        bucket_conclude(round);
    } else {
        scan_continue(round);
    }
}

static void on_bucket(struct meta_op *op)
{
    struct job_round *round = op->data;
    struct plan *plan = round->state;
    if (op->status == ERRC_OK && op->buckets.count == 0) {
        plan->is_scanning = false;
        plan->next_scan_ms = round->now_ms + MAX(round->day_ms / SCANS_PER_DAY, REST_FACTOR * (round->now_ms - plan->began_ms));
    }
    if (op->status != ERRC_OK || !plan->is_scanning) {
        job_round_next(round);
        return;
    }
    const struct meta_bucket *bucket = &op->buckets.buckets[0];
    plan->bucket_name = kept(plan->name_bytes, sizeof(plan->name_bytes), bucket->name);
    plan->bucket_id = bucket->bytes > 0 ? bucket->id : 0;
    plan->holder = META_SPACE_CURRENT;
    plan->held_bytes = plan->unused_bytes = 0;
    scan_continue(round);
}

static void scan_continue(struct job_round *round)
{
    struct plan *plan = round->state;
    if (plan->page_count++ == ROUND_PAGES_MAX || !job_round_goes_on(round)) {
        job_round_next(round);
        return;
    }
    if (plan->bucket_id == 0) {
        const struct meta_query query = { .type = META_QRY_BUCKETS, .marker = plan->bucket_name, .limit = 1 };
        job_call_query(round->caller, &plan->call, &query, on_bucket, round);
        return;
    }
    const struct meta_query query = { .type = META_QRY_SPACE,
                                      .from = plan->holder,
                                      .bucket_id = plan->bucket_id,
                                      .ids = plan->cursor,
                                      .range_length = META_SPACE_SAMPLE_VERSIONS };
    job_call_query(round->caller, &plan->call, &query, on_page, round);
}

/* Until a restore is finished, a salvage or another history may need the bytes that this metadata takes for unused. */
static void on_leftovers(struct meta_op *op)
{
    struct job_round *round = op->data;
    struct plan *plan = round->state;
    if (op->status != ERRC_OK || (op->setting.outcome == META_OK && op->setting.value.len > 0)) {
        job_round_next(round);
        return;
    }
    if (!plan->is_scanning) {
        plan->bucket_name = SLICE_EMPTY;
        plan->began_ms = round->now_ms;
    }
    plan->is_scanning = true;
    plan->page_count = 0;
    scan_continue(round);
}

static void plan_look(struct job_round *round)
{
    struct plan *plan = round->state;
    const bool is_due = plan->is_scanning || (round->now_ms >= plan->next_scan_ms && !round->is_repacking);
    if (!is_due || !round->is_short_of_space || job_round_level(round) < LEVEL_REWRITES) {
        job_round_next(round);
        return;
    }
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(META_SETTING_LEFTOVERS) };
    job_call_query(round->caller, &plan->call, &query, on_leftovers, round);
}

static void plan_end(struct job_round *round)
{
    struct plan *plan = round->state;
    meta_call_end(&plan->call);
    job_submit_end(&plan->submit);
}

const struct job_plan repack_plan = { sizeof(struct plan), plan_look, plan_end };
