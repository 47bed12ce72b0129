/*
 * GetBucketAcl, PutBucketAcl.
 *
 *   Get: (public grants: are they ignored? ASKED ->) answered
 *   Put: READING (document, or none with headers) -> (public: is that blocked? ASKED ->) PROPOSED -> answered
 */
#include "gateway/request/access/acl_request.h"
#include "gateway/request/operations.h"

/* ---- Get ---- */

static void get_known(struct request *r)
{
    acl_answer(r, r->access.documents->acl, r->bucket.owner, r->access.account_block.ignore_acls, get_known);
}

void bucket_acl_get(struct request *r)
{
    const struct bucket_access *documents = r->access.documents;
    if (documents->ownership == OWNERSHIP_BUCKET_OWNER_ENFORCED) {
        acl_answer(r, SLICE_EMPTY, r->bucket.owner, false, bucket_acl_get); /* what it says has no effect now */
    } else if (acl_is_public(documents->acl)) {
        access_block_ask(r, get_known);
    } else {
        acl_answer(r, documents->acl, r->bucket.owner, false, bucket_acl_get);
    }
}

/* ---- Put ---- */

static void put_decided(struct request *r)
{
    if (request_change_taken(r)) {
        request_reply_empty(r, 200);
    }
}

static void put_allowed(struct request *r)
{
    const struct slice *acl = r->state;
    struct meta_command command = { .type = META_CMD_DOCUMENT_PUT };
    command.document_put.bucket_id = r->bucket.id;
    command.document_put.document = (struct meta_document){ META_DOC_ACL, SLICE_EMPTY, *acl };
    command.document_put.remove = acl->len == 0;
    (void)request_propose(r, &command, put_decided); /* found again as r->calls */
}

static void put_read(struct request *r)
{
    struct slice *acl = r->state;
    struct acl_place place = { .is_bucket = true, .owner = r->bucket.owner, .bucket_owner = r->bucket.owner };
    if (acl_grantees_await(r, put_read)) {
        return;
    }
    if (acl_body_check(r) != S3_ERROR_NONE || acl_body_resolve(r, &place, acl) != S3_ERROR_NONE) {
        request_fail(r);
    } else if (r->access.documents->ownership == OWNERSHIP_BUCKET_OWNER_ENFORCED) {
        request_reply_empty(r, 200); /* it changes nothing; the ACL from before comes back when ACLs do */
    } else {
        acl_guard(r, *acl, put_allowed);
    }
}

void bucket_acl_put(struct request *r)
{
    r->state = request_zalloc(r, sizeof(struct slice)); /* the ACL */
    if (upload_body_prepare_document(r, S3_XML_BYTES_MAX, false) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    request_bucket_document(r, put_read);
}
