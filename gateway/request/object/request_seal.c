#include "gateway/request/object/request_seal.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "gateway/access/bucket_compat.h"
#include "gateway/keys/envelope.h"
#include "gateway/keys/tag_seal.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/object/replica_request.h"

struct seal_work {
    struct key_task task;
    struct request *request;
    struct request_seal *seal;
    request_step *next;
    bool is_of_upload;
};

/* ---- headers ---- */

static bool is_secure(const struct request *r)
{
    return r->http->is_tls || r->http->client_uses_tls;
}

enum s3_error request_seal_read(struct request *r, struct request_seal *seal, bool is_source)
{
    seal->older = r->seals;
    r->seals = seal;
    if (s3_encryption_read(&r->s3, is_source, is_secure(r), &seal->asked, &r->err) != S3_ERROR_NONE) {
        return r->err.code;
    }
    if (seal->asked.context_text.len > 0 && !key_context_valid(seal->asked.context, r->s3.bucket, r->s3.key)) {
        return s3_fail_argument(
            &r->err, "The encryption context must be a JSON object of strings, in which aws:s3:arn can only be the object's own ARN.",
            SSE_HEADER "-context", seal->asked.context_text);
    }
    return S3_ERROR_NONE;
}

void request_seal_headers(struct request *r, const struct request_seal *seal)
{
    const struct key_wrap *wrap = &seal->wrap;
    if (wrap->mode == SSE_CUSTOMER && seal->asked.mode == SSE_CUSTOMER) {
        request_header_str(r, SSE_HEADER "-customer-algorithm", sse_algorithm(wrap->mode));
        (void)request_header(r, SSE_HEADER "-customer-key-MD5", seal->asked.customer_key_md5); /* base64 */
    } else if (wrap->mode != SSE_CUSTOMER && wrap->mode != SSE_NONE) {
        request_header_str(r, SSE_HEADER, sse_algorithm(wrap->mode));
    }
    if (sse_has_kms(wrap->mode)) {
        (void)request_header(r, SSE_HEADER "-aws-kms-key-id", wrap->arn); /* as the key service has made it */
    }
    if (wrap->bucket_key) {
        request_header_str(r, SSE_HEADER "-bucket-key-enabled", "true");
    }
    if (sse_has_kms(wrap->mode) && seal->asked.context_text.len > 0) {
        (void)request_header(r, SSE_HEADER "-context", seal->asked.context_text); /* base64 */
    }
}

/* ---- keys ---- */

void request_seal_fail_damaged(struct request *r)
{
    request_cause(r, "the envelope of an encrypted object cannot be decrypted");
    request_fail_with(r, S3_ERROR_INTERNAL_ERROR, "The object's keys or encrypted data are damaged.");
}

enum s3_error request_seal_error(enum key_status status)
{
    static const enum s3_error codes[] = {
        [KEY_NOT_FOUND] = S3_ERROR_KMS_NOT_FOUND,           [KEY_DISABLED] = S3_ERROR_KMS_DISABLED,
        [KEY_PENDING_DELETION] = S3_ERROR_KMS_INVALID_STATE, [KEY_WRONG_USAGE] = S3_ERROR_KMS_INVALID_KEY_USAGE,
        [KEY_DENIED] = S3_ERROR_ACCESS_DENIED,              [KEY_DAMAGED] = S3_ERROR_INTERNAL_ERROR,
        [KEY_UNAVAILABLE] = S3_ERROR_SERVICE_UNAVAILABLE,   [KEY_TOO_EARLY] = S3_ERROR_NOT_IMPLEMENTED,
    };
    return codes[status];
}

static void task_refuse(struct request *r, const struct seal_work *work)
{
    const struct key_task *task = &work->task;
    if (task->status == KEY_DENIED && task->wrap.mode == SSE_CUSTOMER && work->is_of_upload) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST, "The provided encryption parameters did not match the ones used originally.");
        return;
    }
    if (task->status == KEY_DAMAGED || task->status == KEY_UNAVAILABLE) {
        request_cause(r, task->message);
    }
    request_fail_with(r, request_seal_error(task->status), task->message[0] != '\0' ? task->message : NULL);
}

static void task_ended(struct seal_work *work)
{
    if (work->task.status != KEY_OK) {
        task_refuse(work->request, work);
        return;
    }
    work->seal->wrap = work->task.wrap;
    work->next(work->request);
}

static void on_task(struct key_task *task)
{
    struct seal_work *work = container_of(task, struct seal_work, task);
    request_resume(work->request);
    task_ended(work);
}

static void task_await(struct seal_work *work, bool has_ended)
{
    if (has_ended) {
        task_ended(work);
    } else {
        request_hold(work->request);
    }
}

static struct key_task *task_prepare(struct request *r, struct request_seal *seal, bool needs_right, request_step *next)
{
    seal->work = seal->work != NULL ? seal->work : request_zalloc(r, sizeof(*seal->work));
    struct seal_work *work = seal->work;
    work->request = r;
    work->seal = seal;
    work->next = next;
    work->task.service = request_store(r)->keys;
    work->task.env = request_config(r)->env;
    work->task.executor = r->executor;
    const struct meta_bucket *bucket = seal->bucket != NULL ? seal->bucket : &r->bucket;
    work->task.asker = (struct key_asker){ .principal = needs_right ? r->auth.principal : NULL,
                                           .address = http_client_address(r->http),
                                           .is_tls = r->http->client_uses_tls,
                                           .lender = bucket_has(bucket, META_DOC_MINIO_ACCESS) ? bucket->owner : SLICE_EMPTY };
    work->task.done = on_task;
    return &work->task;
}

static struct key_choice choice_of(const struct request *r, const struct s3_encryption *asked)
{
    /* What a mirror brings plain is so at the first site, whatever the bucket's default has become since. */
    const struct key_service *service = request_store(r)->keys;
    const bool stays_plain = r->replica != NULL && r->replica->is_mirror;
    struct key_choice choice = stays_plain ? (struct key_choice){ .mode = service != NULL && service->seals_all ? SSE_S3 : SSE_NONE }
                                           : key_choose(service, asked, &r->access.documents->encryption);
    choice.owner = r->bucket.owner;
    choice.bucket = r->s3.bucket;
    choice.key = r->s3.key;
    return choice;
}

void request_seal_make(struct request *r, struct request_seal *seal, request_step *next)
{
    const struct bucket_access *documents = r->access.documents;
    const struct key_choice choice = choice_of(r, &seal->asked);
    if (documents->has_bad_encryption) {
        request_fail_with(r, S3_ERROR_INTERNAL_ERROR, "The bucket's encryption configuration cannot be read: put it again.");
    } else if (choice.mode == SSE_CUSTOMER && documents->encryption.blocks_customer) {
        request_fail_with(r, S3_ERROR_ACCESS_DENIED,
                          "This bucket has blocked uploads with customer-provided keys (SSE-C): see BlockedEncryptionTypes of its encryption.");
    } else if (choice.mode == SSE_NONE) {
        next(r);
    } else {
        struct key_task *task = task_prepare(r, seal, true, next);
        task_await(seal->work, key_task_make(task, &choice));
    }
}

void request_seal_probe(struct request *r, request_step *next)
{
    struct request_seal *seal = request_zalloc(r, sizeof(*seal));
    seal->older = r->seals;
    r->seals = seal;
    struct key_task *task = task_prepare(r, seal, false, next);
    task_await(seal->work, key_task_make(task, &(const struct key_choice){ .mode = SSE_S3 }));
}

/* NULL: what the request says fits what is there. */
static const char *mismatch_of(enum sse_mode asked, enum sse_mode stored, enum seal_use use)
{
    if (asked == stored || (asked == SSE_NONE && (stored != SSE_CUSTOMER || use == SEAL_UPLOAD))) {
        return NULL;
    }
    if (use == SEAL_PART || use == SEAL_UPLOAD) {
        return asked == SSE_NONE ? "The multipart upload initiate requested encryption. Subsequent part requests must include the "
                                   "appropriate encryption parameters."
                                 : "The provided encryption parameters did not match the ones used originally.";
    }
    return asked == SSE_NONE ? "The object was stored using a form of Server Side Encryption. The correct parameters must be provided "
                               "to retrieve the object."
                             : "The encryption parameters are not applicable to this object.";
}

void request_seal_open(struct request *r, struct request_seal *seal, struct slice user_metadata, enum seal_use use, request_step *next)
{
    if (!key_wrap_find(user_metadata, &seal->wrap)) {
        request_seal_fail_damaged(r);
        return;
    }
    const char *mismatch = mismatch_of(seal->asked.mode, seal->wrap.mode, use);
    if (mismatch != NULL) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST, mismatch);
    } else if (seal->wrap.mode == SSE_NONE || (use == SEAL_UPLOAD && seal->asked.mode != SSE_CUSTOMER)) {
        next(r);
    } else {
        struct key_task *task = task_prepare(r, seal, use != SEAL_RECORD, next);
        seal->work->is_of_upload = use == SEAL_PART || use == SEAL_UPLOAD;
        task_await(seal->work, key_task_open(task, &seal->wrap, seal->asked.customer_key));
    }
}

void request_seal_rewrap(struct request *r, struct request_seal *seal, const struct s3_encryption *asked, request_step *next)
{
    struct key_choice choice = choice_of(r, asked);
    choice.context = seal->wrap.context;
    struct key_task *task = task_prepare(r, seal, true, next);
    task_await(seal->work, key_task_rewrap(task, &choice));
}

/* ---- records ---- */

const struct object_seal *request_seal_of(const struct request_seal *seal)
{
    return seal != NULL && seal->wrap.mode != SSE_NONE ? &seal->work->task.seal : NULL;
}

bool request_seal_unpack(struct request *r, struct request_seal *seal, struct meta_object_reply *reply)
{
    const bool opens = seal->wrap.mode == SSE_NONE || (envelope_open(&seal->work->task.seal, &r->scratch, reply) == ERRC_OK &&
                                                       (seal->wrap.mode != SSE_CUSTOMER || object_record_valid(&reply->body)));
    if (!opens) {
        request_seal_fail_damaged(r);
    }
    return opens;
}

/* The metadata service matches tags with the rules of replication, and compares those of replicas. */
struct slice request_tags_close(struct request *r, struct slice tags)
{
    if ((r->bucket.documents & META_DOC_BIT(META_DOC_REPLICATION)) == 0 && r->replica == NULL) {
        enum errc rc = tags_close(request_store(r)->keys, request_config(r)->env, &r->scratch, &tags);
        ASSERT(rc != ERRC_LIMIT); /* some KiB; and without keys they stay as they are */
    }
    return tags;
}

void request_seal_close(struct request *r, const struct request_seal *seal, struct meta_body *body, struct meta_attributes *attributes)
{
    if (seal->wrap.mode != SSE_NONE) {
        enum errc rc = envelope_close(request_config(r)->env, request_seal_key(seal), seal->wrap.bytes, &r->scratch, body);
        ASSERT(rc == ERRC_OK); /* some KiB: bounded by the head */
        attributes->tags = request_tags_close(r, attributes->tags);
    }
}

void request_seal_close_inline(struct request *r, const struct request_seal *seal, struct meta_body *body)
{
    if (seal->wrap.mode != SSE_NONE) {
        enum errc rc = envelope_close_inline(request_config(r)->env, request_seal_key(seal), &r->scratch, body);
        ASSERT(rc == ERRC_OK); /* INLINE_BYTES_MAX */
    }
}

void request_seals_done(struct request *r)
{
    for (struct request_seal *seal = r->seals; seal != NULL; seal = seal->older) {
        mem_wipe(seal->asked.customer_key, sizeof(seal->asked.customer_key));
        if (seal->work != NULL) {
            key_task_end(&seal->work->task);
        }
    }
    r->seals = NULL;
}
