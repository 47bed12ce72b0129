#include "gateway/handlers/logging_check.h"

#include "gateway/access/delivery.h"
#include "gateway/request/access/request_accounts.h"
#include "gateway/s3/s3_name.h"

#include <stdio.h>

struct state {
    request_step *next;
    struct s3_logging logging;
    struct access_check check;
};

struct meta_query logging_target_query(const struct s3_logging *logging)
{
    return (struct meta_query){ .type = META_QRY_DOCUMENTS,
                                .bucket = logging->target,
                                .limit = 4,
                                .from = META_DOC_BIT(META_DOC_POLICY) | META_DOC_BIT(META_DOC_REQUEST_PAYMENT) |
                                        META_DOC_BIT(META_DOC_ENCRYPTION) | META_DOC_BIT(META_DOC_SNAPSHOT) };
}

const char *logging_target_refusal(const struct meta_documents_reply *target, const struct s3_logging *logging, struct slice source,
                                   struct slice source_owner, struct slice key, uint64_t wall_ms)
{
    if (target->outcome != META_OK) {
        return "the target bucket does not exist";
    }
    if (!slice_equal(target->bucket.owner, source_owner)) {
        return "the target bucket belongs to another account";
    }
    if (target->bucket.lock.mode != META_LOCK_NONE) {
        return "the target bucket has a default retention";
    }
    const struct bucket_documents documents = access_documents(target);
    struct bucket_access *access = bucket_access_create(logging->target,
                                                        &(struct bucket_documents){ .request_payment = documents.request_payment });
    bool requester_pays = access->requester_pays;
    bucket_access_unref(access);
    const struct delivery delivery = { .service = DELIVERY_LOGGING, .source = source, .source_owner = source_owner,
                                       .target = logging->target,
                                       .target_owner = source_owner, .target_policy = documents.policy, .key = key, .wall_ms = wall_ms };
    return requester_pays ? "the target bucket is requester-pays" : delivery_refusal(&delivery);
}

struct slice logging_account(const struct principal *owner)
{
    return owner != NULL ? owner->account.number : slice_str(ACCOUNT_ROOT);
}

/* The real ones have other times and ends. */
static struct slice file_key(struct request *r, const struct s3_logging *logging)
{
    const struct principal *owner = request_account(r, ACCOUNT_BY_CANONICAL_ID, r->bucket.owner);
    struct enc key = ENC_INIT;
    const struct s3_log_file file = { logging_account(owner), r->bucket.region.len > 0 ? r->bucket.region : request_config(r)->s3.region,
                                      r->s3.bucket, r->wall_ms, r->wall_ms, 0 };
    s3_logging_key(&key, logging, &file);
    struct slice copy = slice_of(memcpy(request_zalloc(r, key.len), key.data, key.len), key.len);
    enc_free(&key);
    return copy;
}

static void caller_decided(struct request *r)
{
    const struct state *state = r->state;
    if (state->check.allowed) {
        state->next(r);
    } else {
        access_refusal_note(r, &state->check);
        request_fail_with(r, S3_ERROR_ACCESS_DENIED, "You are not allowed s3:PutObject for the log files in the target bucket.");
    }
}

static void target_asked(struct request *r)
{
    struct state *state = r->state;
    if (request_call_failed(r, r->calls)) {
        return;
    }
    const struct meta_documents_reply *target = &r->calls->op.documents;
    struct slice key = file_key(r, &state->logging);
    if (request_accounts_await(r, target_asked)) {
        return;
    }
    const char *why = logging_target_refusal(target, &state->logging, r->s3.bucket, r->bucket.owner, key, r->wall_ms);
    if (key.len > KEY_BYTES_MAX) {
        request_fail_with(r, S3_ERROR_INVALID_ARGUMENT, "TargetPrefix is too long for the keys of log files.");
    } else if (why != NULL) {
        (void)s3_fail(&r->err, S3_ERROR_INVALID_TARGET_BUCKET_FOR_LOGGING, arena_format(&r->scratch, "Logs cannot be delivered: %s.", why));
        s3_error_add(&r->err, "TargetBucket", state->logging.target);
        request_fail(r);
    } else {
        state->check = (struct access_check){ .bucket = target->bucket, .bucket_name = state->logging.target, .key = key, .need_count = 1,
                                              .needs[0] = access_action_need("s3:PutObject", ACCESS_ON_OBJECT) };
        access_check_run(r, &state->check, caller_decided);
    }
}

void logging_check(struct request *r, const struct s3_logging *logging, request_step *next)
{
    struct state *state = r->state = request_zalloc(r, sizeof(*state));
    const struct meta_query query = logging_target_query(logging);
    state->next = next;
    state->logging = *logging;
    if (s3_bucket_name_valid(logging->target)) {
        (void)request_query(r, &query, target_asked); /* found again as r->calls */
    } else {
        request_fail_with(r, S3_ERROR_INVALID_TARGET_BUCKET_FOR_LOGGING, "TargetBucket is not the name of a bucket.");
    }
}
