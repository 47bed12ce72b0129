#include "features/jobs/reencrypt_job.h"

#include "features/jobs/batch_job.h"
#include "features/jobs/job_rights.h"
#include "features/jobs/sealing_copy.h"

enum { ORDER_BUCKET_KEY = 1, ORDER_SEALS = 2, ORDER_DEFAULT_KEY = 4, ORDER_FLAGS = 7 };

struct reencrypt {
    struct reencrypt_order order;
    struct sealing_target target;
};

const char *reencrypt_mode_word(enum sse_mode mode)
{
    static const char *const words[] = { [SSE_NONE] = "keep", [SSE_S3] = "sse-s3", [SSE_KMS] = "sse-kms", [SSE_DSSE] = "dsse" };
    return words[mode];
}

void reencrypt_order_encode(struct enc *enc, const struct reencrypt_order *in)
{
    enc_u8(enc, (uint8_t)in->mode);
    enc_u8(enc, (in->bucket_key ? ORDER_BUCKET_KEY : 0) | (in->seals ? ORDER_SEALS : 0) | (in->is_default_key ? ORDER_DEFAULT_KEY : 0));
    enc_bytes(enc, in->key_id);
}

bool reencrypt_order_decode(struct slice bytes, struct reencrypt_order *ret)
{
    struct dec dec = dec_of(bytes);
    const uint8_t mode = dec_u8(&dec), flags = dec_u8(&dec);
    *ret = (struct reencrypt_order){ mode < SSE_CUSTOMER ? (enum sse_mode)mode : SSE_NONE, (flags & ORDER_BUCKET_KEY) != 0,
                                     (flags & ORDER_SEALS) != 0, dec_bytes(&dec), (flags & ORDER_DEFAULT_KEY) != 0 };
    return dec_done(&dec) && mode < SSE_CUSTOMER && flags <= ORDER_FLAGS;
}

static void key_try(struct job_act *act)
{
    const struct reencrypt *job = act->run->state;
    struct key_choice choice = job->target.wrapping.choice;
    choice.key = act->run->head.source.prefix; /* the key's policy may limit it to a prefix */
    job_wrapping_try(act, job->order.mode != SSE_NONE ? choice : (struct key_choice){ .mode = SSE_S3 });
}

static struct job_encryption encryption_of(const struct reencrypt *job, const struct key_choice *choice)
{
    const struct slice tried = job->target.wrapping.key_arn;
    return (struct job_encryption){ choice->mode != SSE_NONE ? choice->mode : SSE_S3, tried.len > 0 ? tried : choice->key_id };
}

static void bucket_loaded(struct job_act *act)
{
    struct reencrypt *job = act->run->state;
    struct key_choice *choice = &job->target.wrapping.choice;
    if (job->order.mode != SSE_NONE) {
        choice->mode = job->order.mode;
        choice->key_id = job->order.key_id;
        choice->bucket_key = job->order.bucket_key;
    }
    choice->may_stay_plain = false;
    if (job->order.is_default_key || (job->order.mode == SSE_NONE && job->order.seals)) {
        job_key_user_load(act, key_try);
    } else {
        key_try(act);
    }
}

static void reencrypt_open(struct job_run *run)
{
    struct reencrypt *job = run->state;
    if (!reencrypt_order_decode(run->head.text, &job->order)) {
        job_fail(run, "its record cannot be read");
        return;
    }
    run->wants_wraps = true;
    job_wrapping_load(run, run->head.source.bucket_id, &job->target.wrapping, bucket_loaded);
    if (job->order.seals) {
        class_codes_load(run, run->head.source.bucket_id, &job->target.codes);
    }
}

/* Of a list, `latest` does not say what is current. */
static void plain_row(struct job_run *run, const struct job_row *row)
{
    const struct reencrypt *job = run->state;
    if (!job->order.seals || !(row->entry->latest || run->head.from_list)) {
        job_row_count(run, row, ROW_PLAIN);
    } else if (row->entry->row.size > SEALING_COPY_BYTES_MAX) {
        job_row_count(run, row, ROW_TOO_LARGE);
    } else if (job_may_reencrypt(run, row, encryption_of(job, &job->target.wrapping.choice))) {
        sealing_copy_begin(run, row, &job->target, row->entry->key);
    }
}

/* STALE: somebody else has wrapped it since the page was read. */
static void rewrapped(struct job_act *act)
{
    if (act->call.op.result.outcome == META_STALE) {
        job_act_end(act, ROW_CHANGED);
    } else {
        job_act_conclude(act);
    }
}

/* Which material of a KMS's key has made a blob is the KMS's secret: so none of those counts as up to date. */
static void sealed_row(struct job_run *run, const struct job_row *row)
{
    const struct reencrypt *job = run->state;
    const struct key_wrap *wrap = row->wrap;
    struct key_choice choice = job->target.wrapping.choice;
    choice.key = row->entry->key;
    if (job->order.mode == SSE_NONE) {
        choice.mode = wrap->mode;
        choice.key_id = wrap->arn;
        choice.bucket_key = wrap->bucket_key;
    }
    if (choice.mode == SSE_S3 && wrap->mode == SSE_S3 && slice_equal(wrap->cluster_blob, job->target.wrapping.cluster_blob)) {
        return;
    }
    if (!job_may_reencrypt(run, row, encryption_of(job, &choice))) {
        return;
    }
    struct job_act *act = job_act_begin(run, row, 0, 0);
    if (act != NULL) {
        job_key_rewrap(act, run->head.source.bucket_id, &row->entry->row, wrap, &choice, rewrapped);
    }
}

static void reencrypt_row(struct job_run *run, const struct job_row *row)
{
    if (!batch_row_is_object(run, row)) {
        return;
    }
    if (row->wrap == NULL || row->wrap->mode == SSE_CUSTOMER) {
        job_row_count(run, row, row->wrap == NULL ? ROW_DAMAGED : ROW_CUSTOMER_KEY);
    } else {
        (row->wrap->mode == SSE_NONE ? plain_row : sealed_row)(run, row);
    }
}

const struct job_kind reencrypt_job = { .name = "reencrypt", .state_bytes = sizeof(struct reencrypt), .open = reencrypt_open,
                                        .row = reencrypt_row };
