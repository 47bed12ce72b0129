/*
 * CreateMultipartUpload.
 *
 * (class named, key) ASKED -> PROPOSED -> answered. All properties of the object to be are fixed here.
 */
#include "gateway/request/object/expiration_header.h"
#include "gateway/request/object/object_attributes.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/object/replica_request.h"
#include "gateway/request/object/request_seal.h"
#include "gateway/request/object/upload_target.h"
#include "gateway/request/object/write_class.h"
#include "gateway/request/operations.h"

struct create_state {
    struct s3_multipart_rules rules;
    struct object_record record;
    struct meta_attributes attributes;
    struct request_seal seal;
    uint64_t initiated_ms;
};

static void create_decided(struct request *r)
{
    const struct create_state *state = r->state;
    const struct s3_multipart_rules *rules = &state->rules;
    const struct request_call *call = r->calls;
    if (!request_change_taken(r)) {
        return;
    }
    char id[UPLOAD_ID_TEXT_BYTES];
    upload_id_encode(call->op.result.upload_id, id);
    if (!rules->kind_is_default && rules->checksum_kind != CHECKSUM_NONE) {
        request_header_str(r, "x-amz-checksum-algorithm", checksum_name(rules->checksum_kind));
        request_header_str(r, "x-amz-checksum-type", checksum_type_name(rules->checksum_type));
    }
    request_seal_headers(r, &state->seal);
    expiration_header_of_upload(r, state->initiated_ms);
    s3_result_initiate(&r->out, r->s3.bucket, r->s3.key, slice_str(id));
    request_reply_xml(r, 200);
}

static void create_keyed(struct request *r)
{
    struct create_state *state = r->state;
    const struct s3_multipart_rules *rules = &state->rules;
    struct env *env = request_config(r)->env;
    bool asked = !rules->kind_is_default && rules->checksum_kind != CHECKSUM_NONE;
    struct checksum_value promised = { .kind = asked ? rules->checksum_kind : CHECKSUM_NONE,
                                       .type = rules->checksum_type };
    struct meta_body body = { .headers = state->record.headers, .user_metadata = state->record.user_metadata };
    struct meta_attributes attributes = state->attributes;
    request_seal_close(r, &state->seal, &body, &attributes);
    struct meta_command command = { .type = META_CMD_UPLOAD_CREATE };
    command.upload_create = (struct meta_upload_create){
        .bucket_id = r->bucket.id,
        .key = r->s3.key,
        .initiated_ms = env_wall_ms(env),
        .row = object_row(r, &state->record, principal_owner_id(r->auth.principal), 0, &promised),
        .headers = body.headers,
        .user_metadata = body.user_metadata,
        .attributes = attributes,
    };
    state->initiated_ms = command.upload_create.initiated_ms;
    upload_nonce_make(r, command.upload_create.initiated_ms, command.upload_create.nonce);
    (void)request_propose(r, &command, create_decided); /* found again as r->calls */
}

static void create_classed(struct request *r)
{
    struct create_state *state = r->state;
    request_seal_make(r, &state->seal, create_keyed);
}

void upload_create(struct request *r)
{
    struct create_state *state = request_zalloc(r, sizeof(*state));
    struct s3_checksum_request wanted;
    r->state = state;
    (void)replica_request_mirror_mark(r); /* any other one goes unmarked */
    if (object_record_read(r, &state->record) != S3_ERROR_NONE || request_seal_read(r, &state->seal, false) != S3_ERROR_NONE ||
        object_attributes_read(r, &state->attributes) != S3_ERROR_NONE ||
        s3_checksum_request_read(&r->s3, &wanted, &r->err) != S3_ERROR_NONE ||
        s3_multipart_rules_make(&wanted, &state->rules, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    write_class_ask(r, state->record.storage_class, true, create_classed);
}
