/*
 * Retention and legal hold of one version (S3-SURFACE 4.10); what may change is decided at commit.
 *
 *   Get...: ASKED -> answered.   Put...: READING (document) -> PROPOSED -> answered.
 *
 * What is wrong is told in this order: document, key, a bucket without object lock (S3-SURFACE B12).
 */
#include "gateway/request/object/object_attributes.h"
#include "gateway/request/operations.h"

/* False, and answered: there is nothing to lock with in this bucket. */
static bool bucket_has_lock(struct request *r)
{
    if (!r->bucket.lock.enabled) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST, "Bucket is missing Object Lock Configuration");
    }
    return r->bucket.lock.enabled;
}

static void document_take(struct request *r, request_step *next)
{
    if (upload_body_prepare_document(r, S3_XML_BYTES_MAX, true) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    upload_body_run(r, NULL, next);
}

/* ---- retention ---- */

static void retention_answer(struct request *r)
{
    const struct meta_attributes *attributes = &r->calls->op.object.attributes;
    if (!bucket_has_lock(r)) {
        return;
    }
    if (attributes->lock_mode == META_LOCK_NONE) {
        request_fail_with(r, S3_ERROR_NO_SUCH_OBJECT_LOCK_CONFIGURATION, NULL);
        return;
    }
    struct s3_lock lock = object_lock_of(attributes);
    lock.retain_until_ms = meta_retained_until(attributes, r->wall_ms);
    s3_retention_write(&r->out, &lock);
    request_reply_xml(r, 200);
}

void object_retention(struct request *r)
{
    object_attributes_ask(r, retention_answer);
}

static void retention_read(struct request *r)
{
    struct s3_lock lock;
    if (r->err.code != S3_ERROR_NONE ||
        s3_retention_read(&r->scratch, r->body.document, r->wall_ms, &lock, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    struct meta_attributes attributes = object_lock_attributes(&lock);
    object_attributes_set(r, META_SET_RETENTION, &attributes, NULL, 200);
}

void object_retention_put(struct request *r)
{
    document_take(r, retention_read);
}

/* ---- legal hold ---- */

static void hold_answer(struct request *r)
{
    const struct meta_attributes *attributes = &r->calls->op.object.attributes;
    if (!bucket_has_lock(r)) {
        return;
    }
    if (attributes->hold == META_HOLD_UNSET) {
        request_fail_with(r, S3_ERROR_NO_SUCH_OBJECT_LOCK_CONFIGURATION, NULL);
        return;
    }
    s3_legal_hold_write(&r->out, (enum s3_hold)attributes->hold);
    request_reply_xml(r, 200);
}

void object_legal_hold(struct request *r)
{
    object_attributes_ask(r, hold_answer);
}

static void hold_read(struct request *r)
{
    enum s3_hold hold;
    if (r->err.code != S3_ERROR_NONE || s3_legal_hold_read(&r->scratch, r->body.document, &hold, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    struct meta_attributes attributes = { .hold = (uint8_t)hold };
    object_attributes_set(r, META_SET_HOLD, &attributes, NULL, 200);
}

void object_legal_hold_put(struct request *r)
{
    document_take(r, hold_read);
}
