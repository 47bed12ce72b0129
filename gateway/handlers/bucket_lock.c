/* GetObjectLockConfiguration: answered from the bucket record. PutObjectLockConfiguration: READING -> PROPOSED -> answered. */
#include "gateway/request/operations.h"

#include "gateway/s3/s3_lock.h"

void bucket_lock(struct request *r)
{
    const struct meta_bucket_lock *lock = &r->bucket.lock;
    if (!lock->enabled) {
        request_fail_with(r, S3_ERROR_OBJECT_LOCK_CONFIGURATION_NOT_FOUND, NULL);
        return;
    }
    struct s3_lock_configuration shown = {
        .mode = (enum s3_lock_mode)lock->mode,
        .period = { lock->days, lock->years },
        .event = { lock->event_days, lock->event_years },
    };
    s3_lock_configuration_write(&r->out, &shown);
    request_reply_xml(r, 200);
}

static void lock_decided(struct request *r)
{
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    if (call->op.result.outcome == META_BUCKET_STATE) {
        request_fail_with(r, S3_ERROR_INVALID_BUCKET_STATE,
                          "Versioning must be 'Enabled' on the bucket to apply a Object Lock configuration");
    } else if (call->op.result.outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)call->op.result.outcome);
    } else {
        request_reply_empty(r, 200);
    }
}

static void lock_read(struct request *r)
{
    struct s3_lock_configuration wanted;
    if (s3_lock_configuration_read(&r->scratch, r->body.document, &wanted, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    struct meta_command command = { .type = META_CMD_BUCKET_LOCK };
    command.bucket_lock = (struct meta_bucket_lock_put){
        .bucket_id = r->bucket.id,
        .lock = { .enabled = true, .mode = (uint8_t)wanted.mode, .days = wanted.period.days, .years = wanted.period.years,
                  .event_days = wanted.event.days, .event_years = wanted.event.years },
    };
    (void)request_propose(r, &command, lock_decided); /* found again as r->calls */
}

void bucket_lock_put(struct request *r)
{
    if (upload_body_prepare_document(r, S3_XML_BYTES_MAX, true) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    request_bucket_document(r, lock_read);
}
