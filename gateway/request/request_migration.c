#include "gateway/request/request_migration.h"

#include "common/base/mem.h"
#include "gateway/request/gateway_state.h"
#include "gateway/s3/foreign_id.h"

struct migration_wait {
    struct migration_order order;
    struct request *request;
    struct meta_op *op;
};

struct error request_migration_error(struct request *r, const struct error *cause)
{
    struct error told = ERROR_INIT;
    request_cause(r, cause->text);
    switch (cause->code) {
    case ERRC_LIMIT:
    case ERRC_TIMEOUT:
        return *cause; /* the text of these is never sent */
    case ERRC_NO_SPACE:
        (void)error_set(&told, ERRC_NO_SPACE, "The bucket is being migrated, and there is no space to copy this object from its source.");
        return told;
    case ERRC_UNSUPPORTED:
        (void)error_set(&told, ERRC_UNAVAILABLE,
                        "The bucket is being migrated, and this object cannot be carried over from its source. "
                        "It may be archived, or encrypted with a customer's key.");
        return told;
    default:
        (void)error_set(&told, ERRC_UNAVAILABLE, "The bucket is being migrated, and its source cannot be read at the moment.");
        return told;
    }
}

static enum errc reply_decode(struct meta_op *op, enum migration_work work)
{
    const struct slice reply = enc_slice(&op->call.reply);
    if (work == MIGRATION_COMMIT) {
        return meta_result_decode(reply, op->arena, &op->result);
    }
    if (work == MIGRATION_LIST) {
        return meta_list_reply_decode(reply, op->arena, &op->list);
    }
    return meta_object_reply_decode(reply, op->arena, &op->object);
}

static void on_order_done(struct migration_order *order)
{
    struct migration_wait *wait = container_of(order, struct migration_wait, order);
    struct meta_op *op = wait->op;
    enc_free(&op->call.reply);
    op->call.reply = order->reply;
    if (order->error.code == ERRC_OK && reply_decode(op, order->work) != ERRC_OK) {
        (void)error_set(&order->error, order->work == MIGRATION_COMMIT ? ERRC_TIMEOUT : ERRC_CORRUPT,
                        "the answer for a migrating bucket cannot be decoded");
    }
    if (order->error.code != ERRC_OK) {
        op->error = request_migration_error(wait->request, &order->error);
    }
    op->status = order->error.code != ERRC_OK ? op->error.code : ERRC_OK;
    mem_free(wait);
    op->done(op);
}

static void order_place(struct request *r, struct meta_op *op, struct migration_order order)
{
    struct migration_caller *caller = request_config(r)->migration_caller;
    struct migration_wait *wait = mem_zalloc(sizeof(*wait));
    order.message = enc_slice(&op->head);
    order.cipher = request_cipher(r);
    order.is_abandoned = &r->gone;
    order.executor = r->executor;
    order.done = on_order_done;
    *wait = (struct migration_wait){ order, r, op };
    caller->order(caller, &wait->order);
}

void request_migration_read(struct request *r, struct meta_op *op, const struct meta_query *query)
{
    const bool is_listing = query->type == META_QRY_LIST || query->type == META_QRY_LIST_VERSIONS;
    if (!is_listing || !meta_bucket_is_migrating(&r->bucket)) {
        meta_read(request_store(r)->meta, op, query);
        return;
    }
    ASSERT(query->bucket_id == r->bucket.id);
    listing_turn_end(r->gateway->listings, &r->listing_turn); /* a slow source must not delay the account's other buckets */
    op->kind = query->type;
    meta_query_encode(&op->head, query);
    order_place(r, op, (struct migration_order){ .work = MIGRATION_LIST, .bucket_id = r->bucket.id });
}

static bool needs_tags(const struct request *r)
{
    const bool is_for_listing = r->parent != NULL && r->s3.operation == S3_OPERATION_HEAD_OBJECT;
    return r->s3.operation == S3_OPERATION_GET_OBJECT_TAGGING || is_for_listing ||
           access_wants(r->auth.principal, r->checking->documents, POLICY_WANTS_EXISTING_TAGS);
}

bool request_migration_awaits(struct request *r, enum migration_work work, struct slice version_id, request_step *again)
{
    struct request_call *call = r->calls;
    ASSERT(call->op.kind == META_QRY_OBJECT);
    if (call->op.status != ERRC_OK || call->op.object.outcome != META_NOT_ARRIVED) {
        return false;
    }
    call->pending = true;
    call->next = again;
    request_hold(r);
    order_place(r, &call->op,
                (struct migration_order){
                    .work = work, .bucket_id = call->op.object.bucket.id, .version_id = version_id, .needs_tags = needs_tags(r) });
    return true;
}

bool request_migration_recommits(struct request *r, struct meta_op *op)
{
    if (op->status != ERRC_OK || op->result.outcome != META_NOT_ARRIVED) {
        return false;
    }
    order_place(r, op, (struct migration_order){ .work = MIGRATION_COMMIT, .bucket_id = r->bucket.id });
    return true;
}

bool request_migration_created(const struct meta_bucket *bucket)
{
    return (bucket->documents & (META_DOC_BIT(META_DOC_MIGRATION) | META_DOC_BIT(META_DOC_MIGRATED))) != 0;
}

bool request_migration_id_is_invalid(const struct request *r, const struct meta_bucket *bucket, struct slice version_id)
{
    /* Replication may repeat the delete of a migrated version. */
    return r->replica == NULL && !request_migration_created(bucket) && foreign_id_form(version_id) >= FOREIGN_ID_TOKEN;
}

bool request_migration_id_refused(struct request *r, const struct meta_bucket *bucket, struct slice version_id)
{
    if (!request_migration_id_is_invalid(r, bucket, version_id)) {
        return false;
    }
    r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    (void)s3_fail_argument(&r->err, "Invalid version id specified", "versionId", version_id);
    request_fail(r);
    return true;
}
