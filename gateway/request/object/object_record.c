#include "gateway/request/object/object_record.h"

#include "common/base/assert.h"
#include "gateway/request/access/acl_request.h"
#include "gateway/request/object/archive_state.h"
#include "gateway/request/object/replica_request.h"
#include "gateway/s3/s3_meta.h"
#include "gateway/s3/s3_uri.h"

/* System headers that are stored, under the names that they are sent with. */
#define STORED_HEADERS(X)                            \
    X("Content-Type", content_type)                  \
    X("Cache-Control", cache_control)                \
    X("Content-Disposition", content_disposition)    \
    X("Content-Encoding", content_encoding)          \
    X("Content-Language", content_language)          \
    X("Expires", expires)

#define REDIRECT_HEADER "x-amz-website-redirect-location"
#define CONTENT_TYPE_DEFAULT "binary/octet-stream"
#define META_PREFIX "x-amz-meta-"

/* ---- in ---- */

static struct slice pairs_keep(struct request *r, struct enc *enc)
{
    struct slice copy = arena_copy(&r->scratch, enc_slice(enc)); /* at most some KiB: bounded by the head */
    ASSERT(IMPLIES(copy.len > 0, copy.data != NULL));
    enc_free(enc);
    return copy;
}

/* Empty: STANDARD. The bucket's default stands only for what the request leaves open. */
static struct slice storage_class_choose(const struct request *r, struct slice wanted)
{
    struct slice ignored;
    if (!s3_value_get(&r->s3, "x-amz-storage-class", &ignored) && (r->bucket.documents & META_DOC_BIT(META_DOC_DEFAULT_CLASS)) != 0) {
        return slice_str("INTELLIGENT_TIERING");
    }
    return slice_equal_str(wanted, "STANDARD") ? SLICE_EMPTY : wanted;
}

void object_record_encode(const struct s3_object_headers *headers, struct enc *system, struct enc *user)
{
#define X(name, field)                                                                                                                     \
    if (headers->field.len > 0) {                                                                                                          \
        meta_pairs_append(system, slice_str(name), headers->field);                                                                        \
    }
    STORED_HEADERS(X)
#undef X
    if (headers->redirect.len > 0) {
        meta_pairs_append(system, slice_str(REDIRECT_HEADER), headers->redirect);
    }
    for (size_t i = 0; i < headers->meta_count; i++) {
        meta_pairs_append(user, headers->meta[i].name, headers->meta[i].value);
    }
}

static void record_encode(struct request *r, const struct s3_object_headers *headers, struct object_record *ret)
{
    struct enc system = ENC_INIT, user = ENC_INIT;
    object_record_encode(headers, &system, &user);
    ret->headers = pairs_keep(r, &system);
    ret->user_metadata = pairs_keep(r, &user);
    ret->storage_class = storage_class_choose(r, headers->storage_class);
}

enum s3_error object_record_read(struct request *r, struct object_record *ret_record)
{
    struct s3_object_headers headers;
    r->s3.takes_minio_meta = request_config(r)->answers_as_minio;
    r->s3.keeps_encoded_words = request_config(r)->is_minio_exact;
    if (s3_headers_unsupported(&r->s3, &r->err) != S3_ERROR_NONE ||
        s3_object_headers_read(&r->s3, &headers, &r->err) != S3_ERROR_NONE) {
        return r->err.code;
    }
    record_encode(r, &headers, ret_record);
    return S3_ERROR_NONE;
}

static bool is_stored_header(struct slice name)
{
#define X(text, field) slice_equal_str(name, text) ||
    return STORED_HEADERS(X) slice_equal_str(name, REDIRECT_HEADER);
#undef X
}

static bool is_within(struct slice text, uint8_t least, uint8_t most, uint8_t never)
{
    bool is = true;
    for (size_t i = 0; i < text.len; i++) {
        is = is && ((text.data[i] >= least && text.data[i] <= most && text.data[i] != never) || (text.data[i] == '\t' && least == ' '));
    }
    return is;
}

bool object_record_valid(const struct meta_body *body)
{
    struct meta_pair pair;
    size_t at = 0, user_at = 0, bytes = 0, user_bytes = 0;
    bool valid = !meta_is_envelope(body->user_metadata);
    while (valid && meta_pairs_next(body->headers, &at, &pair)) {
        valid = is_stored_header(pair.name) && pair.value.len > 0 && is_within(pair.value, ' ', UINT8_MAX, 0x7f);
        bytes += pair.value.len;
    }
    while (valid && meta_pairs_next(body->user_metadata, &user_at, &pair)) {
        valid = is_within(pair.name, '!', '~', ':') && s3_utf8_valid(pair.value);
        user_bytes += pair.name.len + pair.value.len;
    }
    /* a copy has its source's headers and a redirect of its own */
    return valid && at == body->headers.len && user_at == body->user_metadata.len && bytes <= 2 * S3_SYSTEM_METADATA_BYTES_MAX &&
           user_bytes <= S3_METADATA_BYTES_MAX;
}

struct slice object_record_inherit(struct request *r, const struct object_record *own, const struct meta_body *source)
{
    struct enc pairs = ENC_INIT;
    struct meta_pair pair;
    for (size_t at = 0; meta_pairs_next(source->headers, &at, &pair);) {
        if (!slice_equal_str(pair.name, REDIRECT_HEADER)) {
            meta_pairs_append(&pairs, pair.name, pair.value);
        }
    }
    for (size_t at = 0; meta_pairs_next(own->headers, &at, &pair);) {
        if (slice_equal_str(pair.name, REDIRECT_HEADER)) {
            meta_pairs_append(&pairs, pair.name, pair.value);
        }
    }
    return pairs_keep(r, &pairs);
}

/*
 * If-None-Match with an ETag is no condition of AWS's writes, but programs made for RGW and MinIO use it (S3-SURFACE P1). Where ACLs
 * are off, as in buckets that were made with AWS's defaults, it is refused as there: so all gateways answer alike.
 */
static bool none_match_offered(const struct request *r)
{
    return r->s3.operation != S3_OPERATION_DELETE_OBJECT && r->access.documents != NULL &&
           r->access.documents->ownership != OWNERSHIP_BUCKET_OWNER_ENFORCED;
}

enum s3_error object_conditions_read(struct request *r, struct meta_conditions *ret)
{
    struct s3_write_condition wanted;
    *ret = (struct meta_conditions){ .if_match = SLICE_EMPTY };
    enum s3_error code = s3_write_condition_read(&r->s3, &wanted, &r->err);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    if (wanted.if_none_match.len > 0 && !slice_equal_str(wanted.if_none_match, "*") && !none_match_offered(r)) {
        return s3_condition_not_offered(&r->err, "If-None-Match", "If-None-Match on a write supports only the value *");
    }
    ret->if_match = wanted.if_match;
    ret->if_none_match = wanted.if_none_match;
    return S3_ERROR_NONE;
}

enum s3_condition_outcome object_condition_read(struct request *r, const struct s3_conditions *conditions, const struct meta_row *row)
{
    const char *failed = NULL;
    enum s3_condition_outcome outcome = s3_condition_read(conditions, row->etag, row->mtime_ms, r->wall_ms, &failed);
    if (outcome == S3_CONDITION_FAILED) {
        (void)s3_fail(&r->err, S3_ERROR_PRECONDITION_FAILED, NULL); /* returns the code that was given */
        s3_error_add(&r->err, "Condition", slice_str(failed != NULL ? failed : ""));
        request_fail(r);
    }
    return outcome;
}

bool object_conditions_any(const struct meta_conditions *conditions)
{
    return conditions->if_match.len > 0 || conditions->if_none_match.len > 0 || conditions->has_size ||
           conditions->has_mtime;
}

enum meta_outcome object_conditions_judge(const struct meta_conditions *conditions, const struct meta_object_reply *reply)
{
    bool exists = reply->outcome == META_OK && !reply->row.delete_marker;
    struct slice match = conditions->if_match;
    struct slice none_match = conditions->if_none_match;
    if (match.len > 0 && !exists) {
        return META_NO_KEY;
    }
    bool differs = match.len > 0 && !slice_equal_str(match, "*") && !slice_equal(match, reply->row.etag);
    bool is_there = none_match.len > 0 && exists && (slice_equal_str(none_match, "*") || slice_equal(none_match, reply->row.etag));
    return differs || is_there ? META_PRECONDITION : META_OK;
}

static bool conditions_hold(const struct meta_conditions *own, const struct meta_row *row)
{
    bool any = own->if_match.len == 0 || slice_equal_str(own->if_match, "*");
    return own->if_none_match.len == 0 && (any || slice_equal(own->if_match, row->etag)) &&
           (!own->has_size || own->size == row->size) && (!own->has_mtime || own->mtime_s == row->mtime_ms / 1000);
}

bool object_conditions_bind(const struct access_check *check, struct meta_conditions *conditions)
{
    if (!check->has_object) {
        return false;
    }
    if (!check->object.exists) {
        conditions->if_none_match = slice_str("*");
        return true;
    }
    const struct meta_row *row = &check->row;
    if (!conditions_hold(conditions, row)) { /* 412 is due: whatever is there by then has not been decided upon */
        *conditions = (struct meta_conditions){ .if_match = slice_str("*"), .if_none_match = slice_str("*") };
        return false;
    }
    *conditions = (struct meta_conditions){ .if_match = row->etag,
                                            .has_size = true,
                                            .has_mtime = true,
                                            .size = row->size,
                                            .mtime_s = row->mtime_ms / 1000 };
    return true;
}

bool object_delete_is_stale(const struct meta_conditions *own, bool bound, const struct meta_result *result)
{
    bool wants_object = own->if_match.len > 0 || own->has_size || own->has_mtime;
    return (result->outcome == META_PRECONDITION && bound) || (result->outcome == META_NO_KEY && !wants_object);
}

void object_write_refused(struct request *r, const struct meta_conditions *conditions, enum meta_outcome outcome)
{
    if (outcome != META_PRECONDITION) {
        request_fail_outcome(r, outcome);
        return;
    }
    if (r->replica != NULL && !object_conditions_any(conditions)) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST,
                          "The key has later versions from before it was replicated, and no room below them. "
                          "Delete those versions at the destination, then run 'cairn replication resync'.");
        return;
    }
    const char *name = "If-None-Match"; /* beside If-Match it is the one that failed: there is an object */
    if (conditions->if_match.len > 0 && conditions->if_none_match.len == 0) {
        name = "If-Match";
    } else if (conditions->has_size) {
        name = "x-amz-if-match-size";
    } else if (conditions->has_mtime) {
        name = "x-amz-if-match-last-modified-time";
    }
    r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    (void)s3_fail(&r->err, S3_ERROR_PRECONDITION_FAILED, NULL); /* returns the code that was given */
    s3_error_add(&r->err, "Condition", slice_str(name));
    request_fail(r);
}

struct meta_row object_row(struct request *r, const struct object_record *record, struct slice etag, uint64_t size,
                           const struct checksum_value *checksum)
{
    struct env *env = request_config(r)->env;
    uint64_t nonce;
    env_random(env, &nonce, sizeof(nonce));
    return (struct meta_row){
        .nonce = nonce,
        .mtime_ms = r->replica != NULL ? r->replica->replica.mtime_ms : env_wall_ms(env), /* a salvage goes by it */
        .size = size,
        .checksum_algorithm = (uint8_t)checksum->kind,
        .checksum_type = checksum->type == CHECKSUM_COMPOSITE,
        .etag = etag,
        .storage_class = record->storage_class,
        .owner = acl_object_owner(r),
    };
}

enum s3_error object_version_parse(struct request *r, struct slice text, bool *ret_has,
                                   struct meta_version_ref *ret_version)
{
    if (version_id_find(request_cipher(r), text, ret_version) != ERRC_OK) {
        return s3_fail_argument(&r->err, text.len > 0 ? "Invalid version id specified" : "Version id cannot be the empty string",
                                "versionId", text);
    }
    *ret_has = true;
    return S3_ERROR_NONE;
}

enum s3_error object_version_read(struct request *r, bool *ret_has, struct meta_version_ref *ret_version)
{
    const struct s3_param *param = s3_param_get(&r->s3, "versionId");
    *ret_has = false;
    *ret_version = (struct meta_version_ref){ .seq = 0 };
    /* Programs pass an empty text on. A delete would destroy something else than was meant: S3-SURFACE P2. */
    bool is_absent = param == NULL || (param->value.len == 0 && r->s3.operation != S3_OPERATION_DELETE_OBJECT);
    return is_absent ? S3_ERROR_NONE : object_version_parse(r, param->value, ret_has, ret_version);
}

void object_version_header_new(struct request *r, const struct meta_result *result)
{
    if (!result->null_version) {
        object_version_header(r, result);
    }
}

void object_version_header(struct request *r, const struct meta_result *result)
{
    if (result->versioned) {
        const struct meta_row row = meta_result_row(result);
        request_header_version(r, "x-amz-version-id", &row);
    }
}

/* ---- out ---- */

static struct slice override_of(const struct s3_overrides *overrides, struct slice name)
{
    if (overrides == NULL) {
        return SLICE_EMPTY;
    }
#define X(text, field)                     \
    if (slice_equal_str(name, text)) {     \
        return overrides->field;           \
    }
    STORED_HEADERS(X)
#undef X
    return SLICE_EMPTY;
}

static void system_headers_write(struct request *r, struct slice pairs, const struct s3_overrides *overrides)
{
    struct meta_pair pair;
    bool has_type = false;
    for (size_t at = 0; meta_pairs_next(pairs, &at, &pair);) {
        if (override_of(overrides, pair.name).len > 0) {
            continue;
        }
        has_type = has_type || slice_equal_str(pair.name, "Content-Type");
        (void)request_header_named(r, pair.name, pair.value); /* checked when it came in */
    }
    if (overrides != NULL) {
#define X(name, field)                                                           \
        if (overrides->field.len > 0) {                                          \
            (void)request_header(r, name, overrides->field); /* checked */       \
        }
        STORED_HEADERS(X)
#undef X
        has_type = has_type || overrides->content_type.len > 0;
    }
    if (!has_type) {
        request_header_str(r, "Content-Type", CONTENT_TYPE_DEFAULT);
    }
}

struct slice object_metadata_header(struct request *r, struct slice name)
{
    const char *prefix = META_PREFIX;
    if (request_config(r)->answers_as_minio && slice_starts(name, slice_str(S3_MINIO_META_STORED_PREFIX)) &&
        name.len > strlen(S3_MINIO_META_STORED_PREFIX)) {
        prefix = S3_MINIO_META_PREFIX;
        name = slice_skip(name, strlen(S3_MINIO_META_STORED_PREFIX));
    }
    const char *header = arena_format(&r->scratch, "%s%.*s", prefix, (int)name.len, (const char *)name.data);
    return header != NULL ? slice_str(header) : SLICE_EMPTY;
}

static void user_headers_write(struct request *r, struct slice pairs)
{
    struct meta_pair pair;
    uint64_t missing = 0;
    for (size_t at = 0; meta_pairs_next(pairs, &at, &pair);) {
        struct slice text = pair.value;
        const bool is_verbatim = request_config(r)->is_minio_exact && s3_meta_fits_header(text);
        if ((!is_verbatim && !s3_meta_header_value(&r->scratch, pair.value, &text)) ||
            !request_header_named(r, object_metadata_header(r, pair.name), text)) {
            missing++;
        }
    }
    if (missing > 0) {
        request_header_u64(r, "x-amz-missing-meta", missing);
    }
}

void object_headers_write(struct request *r, const struct meta_row *row, const struct meta_body *body,
                          const struct s3_overrides *overrides)
{
    system_headers_write(r, body->headers, overrides);
    user_headers_write(r, body->user_metadata);
    const char *status = meta_row_replication_status(row);
    if (status != NULL) {
        request_header_str(r, "x-amz-replication-status", status);
    }
    if (row->storage_class.len > 0 && !slice_equal_str(row->storage_class, "STANDARD")) {
        (void)request_header(r, "x-amz-storage-class", row->storage_class); /* a name of S3 */
    }
    archive_state_headers(r, row);
}
