/*
 *   a page of rows -> each that is due: ASKED (its bucket, with the inventory's document) -> SUBMITTED, or saved as OFF
 *
 * The document is read behind the row, and the row is saved only under the generation that was read: so the job is of that document.
 */
#include "features/jobs/schedule_plan.h"

#include "common/base/level.h"
#include "features/jobs/job_schedule.h"
#include "gateway/access/name_pin.h"
#include "gateway/s3/documents/s3_inventory.h"

#define ARENA_BYTES (16u << 20) /* the longest document, as it is read */

struct plan {
    struct meta_call bucket;
    const struct meta_job *row;
    struct job_schedule schedule;
    struct arena arena;
    struct enc text;
    struct job_submit submit;
};

static struct meta_job_change row_save(const struct plan *plan, const struct job_schedule *schedule, struct enc *value)
{
    enc_reset(value);
    job_schedule_encode(value, schedule);
    return (struct meta_job_change){ META_ROW_SAVE, { META_JOB_SCHEDULE, plan->row->id, plan->row->generation, enc_slice(value) }, 0 };
}

static uint32_t job_begins(struct job_submit *submit, struct meta_job_change ret_changes[JOB_SUBMIT_CHANGES_MAX])
{
    const struct plan *plan = ((const struct job_round *)submit->data)->state;
    const struct job_schedule running = { plan->schedule.name, SCHEDULE_RUNNING, submit->number, plan->schedule.due_ms };
    ret_changes[0] = row_save(plan, &running, &submit->values);
    ret_changes[1] = (struct meta_job_change){ META_ROW_CLEAR, { .kind = META_JOB_HEAD, .id = plan->schedule.job },
                                               plan->schedule.job + 1 };
    return plan->schedule.job != 0 ? 2 : 1;
}

static void submitted(struct job_submit *submit)
{
    job_round_row_next(submit->data); /* if not: in the next round */
}

static void job_begin(struct job_round *round, struct job_head head, struct job_order order, enum schedule_period period)
{
    struct plan *plan = round->state;
    order.row_id = plan->row->id;
    enc_reset(&plan->text);
    job_order_encode(&plan->text, &order);
    head.text = enc_slice(&plan->text);
    head.number = plan->row->generation;
    plan->schedule.due_ms = job_schedule_next_ms(period, round->now_ms, round->day_ms);
    job_submit_end(&plan->submit);
    plan->submit = (struct job_submit){ .head = head, .with = job_begins, .done = submitted, .data = round };
    job_round_submit(round, &plan->submit);
}

static void off_saved(struct meta_op *op)
{
    job_round_row_next(op->data);
}

static void inventory_begin(struct job_round *round, const struct meta_documents_reply *reply)
{
    struct plan *plan = round->state;
    struct s3_inventory inventory;
    if (meta_bucket_is_migrating(&reply->bucket)) { /* it would omit what has not arrived, so it stays due */
        job_round_row_next(round);
        return;
    }
    arena_done(&plan->arena);
    arena_init(&plan->arena, ARENA_BYTES);
    if (s3_inventory_read(&plan->arena, reply->documents[0].value, reply->bucket.name, &inventory) != S3_ERROR_NONE ||
        !inventory.is_enabled) {
        const struct job_schedule off = { .name = plan->schedule.name, .state = SCHEDULE_OFF };
        const struct meta_job_change change = row_save(plan, &off, &plan->text);
        job_call_step(round->caller, &plan->bucket, &change, 1, NULL, off_saved, round);
        return;
    }
    const struct job_head head = { .kind = JOB_INVENTORY, .versions = (inventory.columns & INVENTORY_BIT(INVENTORY_VERSION)) != 0,
                                   .source = { reply->bucket.id, reply->bucket.name, inventory.prefix },
                                   .target = { 0, inventory.bucket, inventory.folder } };
    struct slice document = reply->documents[0].value;
    const unsigned level = job_round_level(round);
    const bool has_older_workers = level != 0 && level < LEVEL_TENANTS;
    const struct slice pins = has_older_workers ? SLICE_EMPTY : name_pins_take(&document);
    job_begin(round, head,
              (struct job_order){ 0, inventory.is_parquet, inventory.columns, inventory.account, (uint8_t)inventory.mode, inventory.key_id,
                                  pins },
              inventory.is_weekly ? SCHEDULE_WEEKLY : SCHEDULE_DAILY);
}

static void walk_begin(struct job_round *round, const struct meta_bucket *bucket)
{
    struct slice prefix = slice_skip(((struct plan *)round->state)->schedule.name, bucket->name.len + 1);
    const struct job_head head = { .kind = JOB_USAGE, .versions = true, .source = { bucket->id, bucket->name, prefix } };
    job_begin(round, head, (struct job_order){ .row_id = 0 }, SCHEDULE_HOURLY);
}

static void bucket_answered(struct meta_op *op)
{
    struct job_round *round = op->data;
    bool is_inventory = job_schedule_is_inventory(((struct plan *)round->state)->row->id);
    if (op->status != ERRC_OK || (is_inventory ? op->documents.count : op->buckets.count) == 0) {
        job_round_row_next(round);
    } else if (is_inventory) {
        inventory_begin(round, &op->documents);
    } else {
        walk_begin(round, &op->buckets.buckets[0]);
    }
}

static void bucket_ask(struct job_round *round)
{
    struct plan *plan = round->state;
    struct meta_query query = { .type = META_QRY_BUCKET, .bucket_id = plan->row->id / META_SCHEDULE_PLACES };
    if (job_schedule_is_inventory(plan->row->id)) {
        query.type = META_QRY_DOCUMENTS;
        query.from = META_DOC_BIT(META_DOC_INVENTORY);
        query.name = plan->schedule.name;
    }
    job_call_query(round->caller, &plan->bucket, &query, bucket_answered, round);
}

static bool row_take(struct job_round *round, const struct meta_job *row)
{
    struct plan *plan = round->state;
    plan->row = row;
    bool is_due = job_schedule_decode(row->value, &plan->schedule) == ERRC_OK &&
                  job_schedule_is_due(&plan->schedule, round->now_ms, round->day_ms);
    if (is_due) {
        bucket_ask(round);
    }
    return is_due;
}

static void plan_look(struct job_round *round)
{
    job_round_walk(round, META_JOB_SCHEDULE, row_take);
}

static void plan_end(struct job_round *round)
{
    struct plan *plan = round->state;
    meta_call_end(&plan->bucket);
    job_submit_end(&plan->submit);
    enc_free(&plan->text);
    arena_done(&plan->arena);
}

const struct job_plan schedule_plan = { sizeof(struct plan), plan_look, plan_end };
