/*
 * PutBucketVersioning: READING (document) -> PROPOSED -> answered.
 *
 * What a lock forbids is decided at commit, for the bucket of that id; a cluster in an upgrade may know names only: it is told again.
 * Source: S3-SURFACE 4.8.
 */
#include "gateway/request/operations.h"

static void versioning_decided(struct request *r)
{
    struct meta_command *command = r->state;
    const struct request_call *call = r->calls;
    if (request_call_unheard(call) && command->bucket_versioning.bucket_id != 0) {
        command->bucket_versioning.bucket_id = 0;
        (void)request_propose(r, command, versioning_decided); /* found again as r->calls */
        return;
    }
    if (request_call_failed(r, call)) {
        return;
    }
    switch (call->op.result.outcome) {
    case META_OK:
        request_reply_empty(r, 200);
        return;
    case META_BUCKET_STATE:
        request_fail_with(r, S3_ERROR_INVALID_BUCKET_STATE,
                          (r->bucket.documents & META_DOC_BIT(META_DOC_REPLICATION)) != 0 && !r->bucket.lock.enabled
                              ? "A replication configuration is present on this bucket, so the versioning state cannot be changed."
                              : "An Object Lock configuration is present on this bucket, so the versioning state cannot be changed.");
        return;
    default:
        request_fail_outcome(r, (enum meta_outcome)call->op.result.outcome);
    }
}

static void versioning_read(struct request *r)
{
    enum s3_versioning wanted;
    if (s3_xml_read_versioning(&r->scratch, r->body.document, &wanted, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    struct meta_command *command = request_zalloc(r, sizeof(*command));
    command->type = META_CMD_BUCKET_VERSIONING;
    command->bucket_versioning.name = r->s3.bucket;
    command->bucket_versioning.bucket_id = r->bucket.id;
    command->bucket_versioning.versioning = wanted == S3_VERSIONING_ENABLED ? META_VERSIONING_ENABLED : META_VERSIONING_SUSPENDED;
    r->state = command;
    (void)request_propose(r, command, versioning_decided); /* found again as r->calls */
}

void bucket_versioning_put(struct request *r)
{
    if (s3_headers_unsupported(&r->s3, &r->err) != S3_ERROR_NONE ||
        upload_body_prepare_document(r, S3_XML_BYTES_MAX, false) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    request_bucket_document(r, versioning_read);
}
