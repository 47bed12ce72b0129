/*
 *   buckets -> each that has the setting: its value -> its uploads -> each old one: its parts -> (none is recent) abort
 *
 * A round ends after a bounded number of steps, and the next one goes on from the same place. What fails is tried in the next pass.
 */
#include "features/jobs/lifecycle/upload_expiry.h"

#include "common/io/log.h"
#include "gateway/access/bucket_compat.h"

#define PAGE_ROWS   200
#define ROUND_STEPS 1000

struct expiry {
    struct meta_call buckets, uploads, call;
    uint32_t bucket_at, upload_at; /* of the next row in each page */
    const struct meta_bucket *bucket;
    const struct meta_upload *upload;
    uint64_t before_ms; /* an upload that has been idle since then has expired */
    unsigned steps_left;
    bool resumes_bucket;
};

static void bucket_next(struct job_round *round);
static void upload_next(struct job_round *round);

static bool round_ends(struct job_round *round)
{
    struct expiry *expiry = round->state;
    if (expiry->steps_left == 0) {
        job_round_next(round);
        return true;
    }
    expiry->steps_left--;
    return false;
}

static void on_aborted(struct meta_op *op)
{
    struct job_round *round = op->data;
    const struct expiry *expiry = round->state;
    if (job_call_ok(op)) {
        LOG_INFO(log_event("upload_expired"), log_slice("bucket", expiry->bucket->name));
    }
    (op->status == ERRC_OK ? upload_next : job_round_next)(round);
}

static void parts_ask(struct job_round *round, uint16_t after);

static void on_parts(struct meta_op *op)
{
    struct job_round *round = op->data;
    struct expiry *expiry = round->state;
    if (op->status != ERRC_OK) {
        job_round_next(round);
        return;
    }
    bool is_idle = op->parts.outcome == META_OK;
    for (uint32_t i = 0; is_idle && i < op->parts.count; i++) {
        is_idle = op->parts.parts[i].mtime_ms < expiry->before_ms;
    }
    if (!is_idle) {
        upload_next(round);
        return;
    }
    if (op->parts.truncated && op->parts.count > 0) {
        parts_ask(round, op->parts.parts[op->parts.count - 1].number);
        return;
    }
    struct meta_command command = { .type = META_CMD_UPLOAD_ABORT,
                                    .upload_abort = { .bucket_id = expiry->bucket->id, .key = expiry->upload->key } };
    memcpy(command.upload_abort.upload_id, expiry->upload->upload_id, sizeof(expiry->upload->upload_id));
    job_call_propose(round->caller, &expiry->call, &command, on_aborted, round);
}

static void parts_ask(struct job_round *round, uint16_t after)
{
    struct expiry *expiry = round->state;
    struct meta_query query = { .type = META_QRY_LIST_PARTS,
                                .bucket_id = expiry->bucket->id,
                                .key = expiry->upload->key,
                                .part_number = after,
                                .limit = LIST_ROWS_MAX };
    memcpy(query.upload_id, expiry->upload->upload_id, sizeof(query.upload_id));
    job_call_query(round->caller, &expiry->call, &query, on_parts, round);
}

static void on_uploads(struct meta_op *op)
{
    (op->status == ERRC_OK ? upload_next : job_round_next)(op->data);
}

/* Those after expiry->upload, if there is one. */
static void uploads_ask(struct job_round *round)
{
    struct expiry *expiry = round->state;
    struct meta_query query = { .type = META_QRY_LIST_UPLOADS, .bucket_id = expiry->bucket->id, .limit = PAGE_ROWS };
    if (expiry->upload != NULL) {
        query.marker = expiry->upload->key;
        memcpy(query.upload_id, expiry->upload->upload_id, sizeof(query.upload_id));
    }
    expiry->upload = NULL;
    expiry->upload_at = 0;
    job_call_query(round->caller, &expiry->uploads, &query, on_uploads, round);
}

static void upload_next(struct job_round *round)
{
    struct expiry *expiry = round->state;
    const struct meta_uploads_reply *page = &expiry->uploads.op.uploads;
    expiry->resumes_bucket = expiry->steps_left == 0;
    if (round_ends(round)) {
        return;
    }
    while (expiry->upload_at < page->count) {
        expiry->upload = &page->uploads[expiry->upload_at++];
        if (expiry->upload->initiated_ms < expiry->before_ms && !expiry->upload->row.is_imported) { /* a migration tends its own */
            parts_ask(round, 0);
            return;
        }
    }
    (page->truncated && page->count > 0 ? uploads_ask : bucket_next)(round);
}

static void on_setting(struct meta_op *op)
{
    struct job_round *round = op->data;
    struct expiry *expiry = round->state;
    if (op->status != ERRC_OK) {
        job_round_next(round);
        return;
    }
    const uint64_t idle_ms = op->documents.count > 0 ? 1000 * upload_expiry_seconds(op->documents.documents[0].value) : 0;
    if (idle_ms == 0 || idle_ms >= round->now_ms) {
        bucket_next(round);
        return;
    }
    expiry->before_ms = round->now_ms - idle_ms;
    uploads_ask(round);
}

static void setting_ask(struct job_round *round)
{
    struct expiry *expiry = round->state;
    const struct meta_query query = { .type = META_QRY_DOCUMENTS,
                                      .bucket_id = expiry->bucket->id,
                                      .from = META_DOC_BIT(META_DOC_UPLOAD_EXPIRY) };
    expiry->resumes_bucket = false;
    job_call_query(round->caller, &expiry->call, &query, on_setting, round);
}

static void on_buckets(struct meta_op *op)
{
    (op->status == ERRC_OK ? bucket_next : job_round_next)(op->data);
}

/* Those after expiry->bucket, if there is one. */
static void buckets_ask(struct job_round *round)
{
    struct expiry *expiry = round->state;
    const struct meta_query query = { .type = META_QRY_BUCKETS,
                                      .marker = expiry->bucket != NULL ? expiry->bucket->name : SLICE_EMPTY,
                                      .limit = PAGE_ROWS };
    expiry->bucket = NULL;
    expiry->bucket_at = 0;
    job_call_query(round->caller, &expiry->buckets, &query, on_buckets, round);
}

static void bucket_next(struct job_round *round)
{
    struct expiry *expiry = round->state;
    const struct meta_buckets_reply *page = &expiry->buckets.op.buckets;
    expiry->upload = NULL;
    while (expiry->bucket_at < page->count) {
        expiry->bucket = &page->buckets[expiry->bucket_at++];
        if (bucket_has(expiry->bucket, META_DOC_UPLOAD_EXPIRY)) {
            setting_ask(round);
            return;
        }
    }
    if (!page->truncated || page->count == 0) {
        expiry->bucket = NULL;
        job_round_next(round);
    } else if (!round_ends(round)) {
        buckets_ask(round);
    }
}

static void expiry_look(struct job_round *round)
{
    struct expiry *expiry = round->state;
    expiry->steps_left = ROUND_STEPS;
    (expiry->resumes_bucket ? setting_ask : buckets_ask)(round);
}

static void expiry_end(struct job_round *round)
{
    struct expiry *expiry = round->state;
    meta_call_end(&expiry->buckets);
    meta_call_end(&expiry->uploads);
    meta_call_end(&expiry->call);
}

const struct job_plan upload_expiry_plan = { .state_bytes = sizeof(struct expiry), .look = expiry_look, .end = expiry_end };
