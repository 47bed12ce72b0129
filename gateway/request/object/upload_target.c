#include "gateway/request/object/upload_target.h"

#include "common/base/digest.h"

void upload_target_read(const struct request *r, uint8_t ret_id[UPLOAD_ID_BYTES])
{
    const struct s3_param *param = s3_param_get(&r->s3, "uploadId");
    if (param == NULL || !upload_id_decode(param->value, ret_id)) {
        memset(ret_id, 0xff, UPLOAD_ID_BYTES);
    }
}

void upload_target_ask(struct request *r, const uint8_t id[UPLOAD_ID_BYTES], request_step *next)
{
    struct meta_query query = { .type = META_QRY_UPLOAD, .bucket_id = r->bucket.id, .key = r->s3.key };
    memcpy(query.upload_id, id, UPLOAD_ID_BYTES);
    (void)request_query(r, &query, next); /* found again as r->calls */
}

void upload_nonce_make(const struct request *r, uint64_t initiated_ms, uint8_t ret_nonce[UPLOAD_NONCE_BYTES])
{
    uint8_t key[SHA256_BYTES], mac[SHA256_BYTES];
    struct enc text = ENC_INIT;
    enc_u64(&text, r->bucket.id);
    enc_u64(&text, initiated_ms);
    enc_bytes(&text, r->s3.key);
    enc_bytes(&text, r->auth.principal->arn);
    enc_bytes(&text, r->auth.principal->user_id);
    hmac_sha256(slice_of(request_config(r)->token_key, GATEWAY_TOKEN_KEY_BYTES), slice_str("upload id"), key);
    hmac_sha256(slice_of(key, sizeof(key)), enc_slice(&text), mac);
    memcpy(ret_nonce, mac, UPLOAD_NONCE_BYTES);
    enc_free(&text);
}

bool upload_is_callers(const struct request *r, const struct meta_upload *upload)
{
    uint8_t nonce[UPLOAD_NONCE_BYTES];
    upload_nonce_make(r, upload->initiated_ms, nonce);
    return memcmp(upload->upload_id + UPLOAD_ID_BYTES - sizeof(nonce), nonce, sizeof(nonce)) == 0;
}

struct s3_multipart_rules upload_target_rules(struct request *r, const struct meta_row *row)
{
    bool is_default = row->checksum_algorithm == CHECKSUM_NONE || row->checksum_algorithm >= CHECKSUM_KIND_COUNT;
    const struct s3_param *id = s3_param_get(&r->s3, "uploadId");
    return (struct s3_multipart_rules){
        .checksum_kind = is_default ? CHECKSUM_CRC64NVME : (enum checksum_kind)row->checksum_algorithm,
        .checksum_type = is_default ? CHECKSUM_FULL_OBJECT
                                    : checksum_type_from_meta(row->checksum_algorithm, row->checksum_type),
        .kind_is_default = is_default,
        .upload_id = id != NULL ? id->value : SLICE_EMPTY,
    };
}

enum s3_error upload_target_part_check(struct request *r, const struct s3_multipart_rules *rules)
{
    const struct s3_checksum_request *wanted = &r->body.wanted;
    enum checksum_kind declared = wanted->value.kind != CHECKSUM_NONE ? wanted->value.kind : wanted->trailer_kind;
    if (rules->kind_is_default || declared == rules->checksum_kind) {
        return S3_ERROR_NONE;
    }
    if (declared == CHECKSUM_NONE && rules->checksum_type != CHECKSUM_COMPOSITE) {
        return S3_ERROR_NONE;
    }
    const char *message = arena_format(&r->scratch, "Checksum Type mismatch occurred, expected checksum Type: %s, actual checksum Type: %s",
                                       checksum_word(rules->checksum_kind), declared == CHECKSUM_NONE ? "null" : checksum_word(declared));
    return s3_fail(&r->err, S3_ERROR_INVALID_REQUEST, message);
}
