/*
 *   before a body:  QUOTAS -(too much, if it replaces nothing)-> WHAT IT REPLACES -> QUOTAS -(too much)-> refused
 *                      +---------- it fits, or nobody can say ---------+---------------+--> next
 *   after a commit: QUOTAS -> refused
 *
 * Quotas are read on both sides of what is replaced: another client's write between two questions must not refuse this one.
 */
#include "gateway/request/access/quota_check.h"

#include "common/base/amount_text.h"
#include "gateway/request/gateway_state.h"

#include <inttypes.h>

struct quota_check {
    struct quota_write write;
    struct meta_amount freed; /* by what it replaces */
    bool knows_freed;
    request_step *next;
};

const char *quota_scope_text(uint8_t scope)
{
    return scope == META_QUOTA_BUCKET ? "bucket" : scope == META_QUOTA_ACCOUNT ? "account" : "user";
}

/* ---- the refusal ---- */

static const char *figures_words(struct request *r, const struct meta_quota *quota, bool of_objects)
{
    char used[AMOUNT_TEXT_BYTES], most[AMOUNT_TEXT_BYTES];
    if (of_objects) {
        return arena_format(&r->scratch, ": %" PRIu64 " of %" PRIu64 " objects are used", quota->used.objects, quota->most.objects);
    }
    return arena_format(&r->scratch, ": %s of %s are used", amount_text_size(quota->used.bytes, used),
                        amount_text_size(quota->most.bytes, most));
}

static const char *holder_words(struct request *r, uint8_t scope, const struct meta_quota *quota)
{
    if (scope == META_QUOTA_USER && quota != NULL) {
        return arena_format(&r->scratch, "the user %.*s", (int)quota->name.len, (const char *)quota->name.data);
    }
    return scope == META_QUOTA_BUCKET ? "the bucket" : scope == META_QUOTA_ACCOUNT ? "the bucket's account" : "the bucket's user";
}

static const char *message_make(struct request *r, uint8_t scope, bool of_objects, const struct meta_quota *quota)
{
    const char *figures = quota == NULL ? "" : figures_words(r, quota, of_objects);
    const char *caution = " Old versions and unfinished uploads count too, but an old version may be the only copy of a deleted object.";
    return arena_format(&r->scratch,
                        "The quota of %s has no room for this write%s. Ask the operator for a larger quota, or delete what you no longer "
                        "need%s.%s",
                        holder_words(r, scope, quota), figures,
                        scope == META_QUOTA_BUCKET ? "" : " in any of the buckets that count toward it", of_objects ? "" : caution);
}

/* quota: NULL where it is not known. Who is not of the bucket's account learns neither names nor figures. */
static void refuse(struct request *r, uint8_t scope, bool of_objects, const struct meta_quota *quota)
{
    const struct principal *who = r->auth.principal;
    quota = who->kind == PRINCIPAL_ROOT || slice_equal(who->account.canonical_id, r->bucket.owner) ? quota : NULL;
    (void)atomic_fetch_add(&r->gateway->quota_refused[scope <= META_QUOTA_USER ? scope : 0], 1); /* the old value is not needed */
    r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    (void)s3_fail(&r->err, S3_ERROR_QUOTA_EXCEEDED, message_make(r, scope, of_objects, quota)); /* sent now */
    s3_error_add(&r->err, "BucketName", r->s3.bucket);
    s3_error_add(&r->err, "QuotaScope", slice_str(quota_scope_text(scope)));
    s3_error_add(&r->err, "QuotaUnit", slice_str(of_objects ? "objects" : "bytes"));
    if (quota != NULL) {
        s3_error_add_number(&r->err, &r->scratch, "QuotaLimit", of_objects ? quota->most.objects : quota->most.bytes);
        s3_error_add_number(&r->err, &r->scratch, "QuotaUsed", of_objects ? quota->used.objects : quota->used.bytes);
    }
    request_fail(r);
}

static void quotas_ask(struct request *r, request_step *next)
{
    const struct meta_query query = { .type = META_QRY_QUOTAS, .bucket_id = r->bucket.id };
    (void)request_query(r, &query, next); /* found again as r->calls */
}

/* The write is refused whatever became of this question, or of the quota. */
static void refusal_asked(struct request *r)
{
    const struct meta_op *op = &r->calls->op;
    uint32_t detail = r->calls->older->op.result.detail;
    uint8_t scope = (uint8_t)(detail & ~META_QUOTA_OF_OBJECTS);
    bool of_objects = (detail & META_QUOTA_OF_OBJECTS) != 0;
    const struct meta_quota *found = NULL;
    for (uint32_t i = 0; op->status == ERRC_OK && i < op->quotas.count; i++) {
        const struct meta_quota *quota = &op->quotas.quotas[i];
        if (quota->scope == scope && (of_objects ? quota->most.objects : quota->most.bytes) != META_QUOTA_NONE) {
            found = quota;
        }
    }
    refuse(r, scope, of_objects, found);
}

const char *quota_check_limit_message(struct request *r, const struct meta_result *result)
{
    if ((result->detail & META_QUOTA_OF_MARKER) != 0) {
        return "This key has no current object, so deleting it would only add a delete marker, and the quota of the bucket's account is "
               "full. Existing objects and versions can still be deleted.";
    }
    const uint32_t limit = result->detail & ~META_QUOTA_OF_LIMIT;
    if ((result->detail & META_QUOTA_OF_LIMIT) == 0 || limit >= META_LIMIT_COUNT) {
        return NULL;
    }
    if (limit != META_LIMIT_BUCKETS && access_is_foreign(r->auth.principal, r->bucket.owner)) {
        return arena_format(&r->scratch, "The bucket's account has reached its limit of %s.", meta_limit_rows[limit].words);
    }
    return arena_format(&r->scratch, "The account has reached its limit of %" PRIu64 " %s. The operator can raise it.", result->value,
                        meta_limit_rows[limit].words);
}

void quota_check_refuse(struct request *r)
{
    const struct meta_result *result = &r->calls->op.result;
    const char *message = quota_check_limit_message(r, result);
    if (message == NULL) {
        quotas_ask(r, refusal_asked);
        return;
    }
    r->gateway->quota_refused[META_QUOTA_ACCOUNT]++;
    const bool is_of_buckets = result->detail == (META_QUOTA_OF_LIMIT | META_LIMIT_BUCKETS);
    request_fail_with(r, is_of_buckets ? S3_ERROR_TOO_MANY_BUCKETS : S3_ERROR_QUOTA_EXCEEDED, message);
}

/* ---- before the body ---- */

/* As the metadata service judges a write: beyond the limit only what takes from it may pass. */
static bool is_too_much(uint64_t used, uint64_t added, uint64_t freed, uint64_t most)
{
    return added >= freed && used + (added - freed) > most;
}

static void check_asked(struct request *r);

static void freed_known(struct request *r, struct meta_amount freed)
{
    r->quota->freed = freed;
    r->quota->knows_freed = true;
    quotas_ask(r, check_asked);
}

static void part_asked(struct request *r)
{
    const struct meta_op *op = &r->calls->op;
    if (op->status != ERRC_OK || op->parts.outcome != META_OK) {
        r->quota->next(r);
        return;
    }
    bool is_there = op->parts.count > 0 && op->parts.parts[0].number == r->quota->write.part_number;
    freed_known(r, (struct meta_amount){ is_there ? op->parts.parts[0].size : 0, 0 });
}

/* With versioning suspended the null version goes, wherever it stands: that is left to the commit. */
static void object_asked(struct request *r)
{
    const struct meta_op *op = &r->calls->op;
    const struct meta_object_reply *reply = &op->object;
    if (op->status != ERRC_OK || reply->outcome == META_NO_BUCKET) {
        r->quota->next(r);
        return;
    }
    bool is_there = reply->outcome == META_OK && !reply->row.delete_marker;
    uint64_t bytes = is_there && reply->bucket.versioning != META_VERSIONING_ENABLED ? reply->row.size : 0;
    bool is_open = reply->bucket.versioning == META_VERSIONING_SUSPENDED && !(is_there && reply->row.null_version);
    freed_known(r, (struct meta_amount){ is_open ? UINT64_MAX : bytes, is_there ? 1 : 0 });
}

static void freed_ask(struct request *r, const struct quota_write *write)
{
    struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = r->bucket.id, .key = r->s3.key };
    if (write->upload_id != NULL) {
        query.type = META_QRY_LIST_PARTS;
        query.part_number = (uint16_t)(write->part_number - 1);
        query.limit = 1;
        memcpy(query.upload_id, write->upload_id, UPLOAD_ID_BYTES);
    }
    (void)request_query(r, &query, write->upload_id != NULL ? part_asked : object_asked); /* found again as r->calls */
}

static void check_asked(struct request *r)
{
    const struct quota_check *check = r->quota;
    const struct meta_op *op = &r->calls->op;
    for (uint32_t i = 0; op->status == ERRC_OK && i < op->quotas.count; i++) {
        const struct meta_quota *quota = &op->quotas.quotas[i];
        bool by_bytes = is_too_much(quota->used.bytes, check->write.bytes, check->freed.bytes, quota->most.bytes);
        if (!by_bytes && !is_too_much(quota->used.objects, check->write.upload_id == NULL, check->freed.objects, quota->most.objects)) {
            continue;
        }
        if (check->knows_freed) {
            refuse(r, quota->scope, !by_bytes, quota);
        } else {
            freed_ask(r, &check->write);
        }
        return;
    }
    check->next(r);
}

void quota_check(struct request *r, struct quota_write write, request_step *next)
{
    if (write.bytes < QUOTA_CHECK_BYTES_MIN || !atomic_load(&r->gateway->has_quotas)) {
        next(r);
        return;
    }
    r->quota = request_zalloc(r, sizeof(*r->quota));
    *r->quota = (struct quota_check){ .write = write, .next = next };
    quotas_ask(r, check_asked);
}
