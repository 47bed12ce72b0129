/* PutObject, CreateMultipartUpload, UploadPart and ReplicateAttributes with S3_SEALED_HEADER: another Cairn sends an encrypted version. */
/*
 *   (a part: its upload) (class) (the cluster's key, which says that the level is reached) (quotas) ASKED -> READING -> COMMITTING
 *
 * Who is no mirror brings SSE-C alone: its wrap opens with no key of this store, and its references are to bytes that he has sent. What he
 * can have put into the envelope is checked where it is opened (request_seal_unpack).
 */

#include "common/base/mem.h"
#include "gateway/handlers/parcel_body.h"
#include "gateway/keys/key_task.h"
#include "gateway/request/access/quota_check.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/object/object_upload.h"
#include "gateway/request/object/replica_request.h"
#include "gateway/request/object/upload_target.h"
#include "gateway/request/object/write_class.h"
#include "gateway/request/operations.h"

struct sealed_state {
    struct parcel_body body; /* first: it finds itself as r->state */
    struct request *request;
    bool is_mirror;
    struct object_record record;
    struct s3_multipart_rules rules; /* of a part's upload */
    struct key_task task;
    struct enc envelope;
    struct meta_command command;
};

static enum s3_error label_refuse(struct request *r)
{
    return s3_fail(&r->err, S3_ERROR_INVALID_ARGUMENT, "The encrypted replica's label does not match this operation.");
}

/* ---- the envelope ---- */

static enum s3_error mode_check(struct request *r, const struct sealed_state *state, enum sse_mode mode)
{
    if (mode == SSE_NONE || (!state->is_mirror && mode != SSE_CUSTOMER)) {
        return s3_fail(&r->err, S3_ERROR_ACCESS_DENIED,
                       "Only objects with a customer-provided key (SSE-C) are accepted in encrypted form.");
    }
    return S3_ERROR_NONE;
}

static bool keys_open(struct request *r, struct slice box, struct slice wrap, struct enc *ret_text)
{
    const struct auth_identities *identities = &request_config(r)->identities;
    struct auth_identity root = { .principal = NULL };
    uint8_t key[SEALED_BOX_KEY_BYTES];
    if (!identities->find(identities->data, r->auth.access_key, &root)) {
        return false;
    }
    parcel_keys_key(slice_of(root.secret, root.secret_len), key);
    const bool opens = sealed_box_open(key, wrap, box, ret_text) == ERRC_OK;
    principal_unref(root.principal);
    mem_wipe(&root, sizeof(root));
    mem_wipe(key, sizeof(key));
    return opens;
}

/* This site's cluster key takes the place of the first site's. What is the KMS's stays. */
static bool wrap_translate(struct request *r, struct sealed_state *state, struct key_wrap wrap, struct enc *out)
{
    const size_t kms_bytes = sse_has_kms(wrap.mode) ? WRAPPING_KEY_BYTES : 0;
    struct key_task *task = &state->task;
    struct enc text = ENC_INIT;
    if (!keys_open(r, state->body.label.keys, wrap.bytes, &text)) {
        enc_free(&text);
        return false;
    }
    const bool fits = text.len == sizeof(task->seal.key) + kms_bytes;
    if (fits) {
        memcpy(&task->seal.key, text.data, sizeof(task->seal.key));
        memcpy(task->secret + WRAPPING_KEY_BYTES, text.data + sizeof(task->seal.key), kms_bytes);
        wrap.cluster_blob = task->wrap.cluster_blob;
        key_wrap_close(&wrap, slice_of(task->secret, WRAPPING_KEY_BYTES + kms_bytes), task->salt, &task->seal.key, out);
    }
    mem_wipe(text.data, text.len);
    enc_free(&text);
    return fits;
}

/* state->envelope becomes what is to be stored. */
static enum s3_error envelope_take(struct request *r, struct sealed_state *state)
{
    struct meta_envelope envelope;
    struct key_wrap wrap;
    struct enc own = ENC_INIT;
    if (!meta_envelope_split(state->body.label.envelope, &envelope) || !key_wrap_parse(envelope.wrap, &wrap)) {
        return label_refuse(r);
    }
    if (mode_check(r, state, wrap.mode) != S3_ERROR_NONE) {
        return r->err.code;
    }
    if (sse_has_cluster_key(wrap.mode) && !wrap_translate(r, state, wrap, &own)) {
        return s3_fail(&r->err, S3_ERROR_INVALID_ARGUMENT, "The encrypted replica's keys cannot be decrypted.");
    }
    envelope.wrap = own.len > 0 ? enc_slice(&own) : envelope.wrap;
    meta_envelope_append(&state->envelope, &envelope);
    enc_free(&own);
    return S3_ERROR_NONE;
}

/* ---- commands: made when the label is read, so that the footer holds what is committed ---- */

static struct meta_row row_of(struct request *r, const struct sealed_state *state, struct slice etag)
{
    const struct parcel_label *label = &state->body.label;
    const struct checksum_value sum = { .kind = label->checksum.algorithm,
                                        .type = label->checksum.type != 0 ? CHECKSUM_COMPOSITE : CHECKSUM_FULL_OBJECT };
    return object_row(r, &state->record, etag, parcel_logical_bytes(label), &sum);
}

static enum s3_error put_opened(struct request *r)
{
    struct sealed_state *state = r->state;
    const struct meta_replica *replica = &r->replica->replica;
    const enum s3_error code = replica->etag.len > 0 ? envelope_take(r, state) : label_refuse(r);
    state->command = (struct meta_command){ .type = META_CMD_OBJECT_PUT, .object_put = {
        .bucket_id = r->bucket.id, .key = r->s3.key, .row = row_of(r, state, replica->etag), .attributes = replica->attributes,
        .body = { .user_metadata = enc_slice(&state->envelope), .checksum = state->body.label.checksum } } };
    return code;
}

static enum s3_error create_opened(struct request *r)
{
    struct sealed_state *state = r->state;
    const struct parcel_label *label = &state->body.label;
    const bool folds =
        label->checksum.algorithm == CHECKSUM_NONE || label->checksum.type != 0 || checksum_combines(label->checksum.algorithm);
    const enum s3_error code = label->count == 0 && folds ? envelope_take(r, state) : label_refuse(r);
    state->command = (struct meta_command){ .type = META_CMD_UPLOAD_CREATE, .upload_create = {
        .bucket_id = r->bucket.id, .key = r->s3.key, .initiated_ms = r->wall_ms,
        .row = row_of(r, state, principal_owner_id(r->auth.principal)), .user_metadata = enc_slice(&state->envelope) } };
    env_random(request_config(r)->env, state->command.upload_create.nonce, sizeof(state->command.upload_create.nonce));
    return code;
}

static enum s3_error part_opened(struct request *r)
{
    struct sealed_state *state = r->state;
    const struct parcel_label *label = &state->body.label;
    struct meta_upload_part *part = &state->command.upload_part;
    if (label->etag_md5.len != MD5_BYTES || label->checksum.algorithm != state->rules.checksum_kind || label->checksum.value.len == 0 ||
        (label->count > 0 && label->pieces[0].transform.kind == TRANSFORM_NONE)) {
        return label_refuse(r);
    }
    state->command.type = META_CMD_UPLOAD_PART;
    *part = (struct meta_upload_part){ .bucket_id = r->bucket.id, .key = r->s3.key, .number = state->body.owner.part_number,
                                       .size = parcel_logical_bytes(label), .mtime_ms = r->wall_ms, .etag_md5 = label->etag_md5,
                                       .checksum = { .algorithm = label->checksum.algorithm, .value = label->checksum.value } };
    memcpy(part->upload_id, state->body.owner.upload_id, sizeof(part->upload_id));
    env_random(request_config(r)->env, part->part_id, sizeof(part->part_id));
    return S3_ERROR_NONE;
}

static enum s3_error rewrap_opened(struct request *r)
{
    struct sealed_state *state = r->state;
    struct meta_envelope envelope;
    if (state->body.label.count > 0) {
        return label_refuse(r);
    }
    if (replica_request_take(r, state->body.label.manifest) != S3_ERROR_NONE || envelope_take(r, state) != S3_ERROR_NONE) {
        return r->err.code;
    }
    (void)meta_envelope_split(enc_slice(&state->envelope), &envelope); /* it has just been made */
    state->command = (struct meta_command){ .type = META_CMD_VERSION_REWRAP, .version_rewrap = {
        .bucket_id = r->bucket.id, .key = r->s3.key, .seq = r->replica->replica.alias, .nonce = r->replica->replica.nonce,
        .before = envelope.wrap, .after = envelope.wrap } };
    return S3_ERROR_NONE;
}

/* ---- the commit ---- */

static void committed(struct request *r)
{
    struct sealed_state *state = r->state;
    const struct meta_result *result = &r->calls->op.result;
    char etag[S3_ETAG_BYTES], id[UPLOAD_ID_TEXT_BYTES];
    parcel_body_settle(&state->body, r->calls);
    if (state->command.type == META_CMD_VERSION_REWRAP) {
        replica_request_merged(r);
    } else if (request_call_failed(r, r->calls)) {
        return;
    } else if (result->outcome != META_OK) {
        object_write_refused(r, &(const struct meta_conditions){ .has_size = false }, (enum meta_outcome)result->outcome);
    } else if (state->command.type == META_CMD_UPLOAD_CREATE) {
        upload_id_encode(result->upload_id, id);
        s3_result_initiate(&r->out, r->s3.bucket, r->s3.key, slice_str(id));
        request_reply_xml(r, 200);
    } else if (state->command.type == META_CMD_UPLOAD_PART) {
        s3_etag_single(state->body.label.etag_md5.data, etag);
        request_header_etag(r, slice_str(etag));
        request_reply_empty(r, 200);
    } else {
        object_version_header_new(r, result);
        request_reply_empty(r, 200);
    }
}

static void commit(struct request *r)
{
    const struct sealed_state *state = r->state;
    (void)request_propose(r, &state->command, committed); /* found again as r->calls */
}

static void written(struct request *r)
{
    struct sealed_state *state = r->state;
    const struct object_writer_result *data = &state->body.data;
    struct object_upload upload = { .result = data, .request = r };
    if (state->command.type == META_CMD_UPLOAD_PART) {
        object_upload_into_part(&upload, &state->command.upload_part);
    } else if (state->command.type == META_CMD_OBJECT_PUT) {
        object_upload_into(&upload, &state->command.object_put);
    }
    access_again(r, commit);
}

/* ---- before the body ---- */

static void fits(struct request *r)
{
    struct sealed_state *state = r->state;
    if (request_rate_upload(r)) {
        parcel_body_run(r, &state->body, written);
    }
}

static void keyed(struct request *r)
{
    const struct sealed_state *state = r->state;
    const struct extent_owner *owner = &state->body.owner;
    const uint64_t besides = state->body.label_len + PARCEL_SUM_BYTES, stored = r->body.length > besides ? r->body.length - besides : 0;
    const uint64_t least = stored > SEALED_UNIT_BYTES ? sealed_logical_bytes(stored) : 0;
    if (state->task.status != KEY_OK) {
        request_fail_with(r, state->task.status == KEY_TOO_EARLY ? S3_ERROR_NOT_IMPLEMENTED : S3_ERROR_SERVICE_UNAVAILABLE, state->task.message);
    } else {
        quota_check(r, (struct quota_write){ least, owner->part_number != 0 ? owner->upload_id : NULL, owner->part_number }, fits);
    }
}

static void on_key(struct key_task *task)
{
    struct request *r = container_of(task, struct sealed_state, task)->request;
    request_resume(r);
    keyed(r);
}

static void key_ask(struct request *r)
{
    struct sealed_state *state = r->state;
    state->task = (struct key_task){ .service = request_store(r)->keys, .env = request_config(r)->env, .executor = r->executor,
                                     .done = on_key };
    if (key_task_make(&state->task, &(const struct key_choice){ .mode = SSE_S3 })) {
        keyed(r);
    } else {
        request_hold(r);
    }
}

static void cleanup(struct request *r)
{
    struct sealed_state *state = r->state;
    parcel_body_drop(&state->body);
    key_task_end(&state->task);
    enc_free(&state->envelope);
}

/* NULL: the request is answered. */
static struct sealed_state *state_begin(struct request *r, enum s3_error (*opened)(struct request *r))
{
    struct sealed_state *state = request_zalloc(r, sizeof(*state));
    r->state = state;
    r->cleanup = cleanup;
    state->request = r;
    state->is_mirror = replica_request_mirror_mark(r);
    state->body.opened = opened;
    state->body.record = &state->command;
    if (!state->is_mirror && r->access.documents->encryption.blocks_customer) {
        request_fail_with(r, S3_ERROR_ACCESS_DENIED,
                          "This bucket has blocked uploads with customer-provided keys (SSE-C): see BlockedEncryptionTypes of its encryption.");
    } else if (replica_request_headers_check(r) != S3_ERROR_NONE || object_record_read(r, &state->record) != S3_ERROR_NONE ||
               parcel_body_prepare(r, &state->body) != S3_ERROR_NONE) {
        request_fail(r);
    } else {
        return state;
    }
    return NULL;
}

static void put_start(struct request *r)
{
    const struct sealed_state *state = state_begin(r, put_opened);
    if (state != NULL && replica_request_read(r) != S3_ERROR_NONE) {
        request_fail(r);
    } else if (state != NULL && (r->replica == NULL || r->replica->replica.alias == 0)) {
        request_fail_with(r, S3_ERROR_INVALID_ARGUMENT, "An encrypted replica must have a manifest.");
    } else if (state != NULL) {
        write_class_ask(r, state->record.storage_class, true, key_ask);
    }
}

static void create_start(struct request *r)
{
    const struct sealed_state *state = state_begin(r, create_opened);
    if (state != NULL) {
        write_class_ask(r, state->record.storage_class, true, key_ask);
    }
}

static void upload_asked(struct request *r)
{
    struct sealed_state *state = r->state;
    const struct meta_uploads_reply *reply = &r->calls->op.uploads;
    struct key_wrap wrap;
    if (request_call_failed(r, r->calls)) {
        return;
    }
    if (reply->outcome != META_OK || reply->count != 1) {
        request_fail_outcome(r, reply->outcome != META_OK ? (enum meta_outcome)reply->outcome : META_NO_UPLOAD);
    } else if (mode_check(r, state, key_wrap_find(reply->uploads[0].user_metadata, &wrap) ? wrap.mode : SSE_NONE) != S3_ERROR_NONE) {
        request_fail(r);
    } else {
        state->rules = upload_target_rules(r, &reply->uploads[0].row);
        write_class_ask(r, reply->uploads[0].row.storage_class, false, key_ask);
    }
}

static void part_start(struct request *r)
{
    struct sealed_state *state = state_begin(r, part_opened);
    uint32_t number;
    if (state != NULL && s3_part_number_read(&r->s3, &number, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
    } else if (state != NULL) {
        state->body.owner.part_number = (uint16_t)number;
        upload_target_read(r, state->body.owner.upload_id);
        upload_target_ask(r, state->body.owner.upload_id, upload_asked);
    }
}

static void rewrap_start(struct request *r)
{
    const struct sealed_state *state = state_begin(r, rewrap_opened);
    if (state != NULL && !state->is_mirror) {
        request_fail_with(r, S3_ERROR_ACCESS_DENIED, "Only site mirroring can change the keys of a version.");
    } else if (state != NULL) {
        key_ask(r);
    }
}

const struct handler *replica_sealed_handler(const struct s3_request *request)
{
    static const struct handler handlers[] = {
        { S3_OPERATION_PUT_OBJECT, put_start, true, true },
        { S3_OPERATION_CREATE_MULTIPART_UPLOAD, create_start, true, true },
        { S3_OPERATION_UPLOAD_PART, part_start, true, true },
        { S3_OPERATION_REPLICATE_ATTRIBUTES, rewrap_start, true, true },
    };
    struct slice header;
    for (size_t i = 0; i < sizeof(handlers) / sizeof(handlers[0]); i++) {
        if (handlers[i].operation == request->operation) {
            return s3_value_get(request, S3_SEALED_HEADER, &header) ? &handlers[i] : NULL;
        }
    }
    return NULL;
}
