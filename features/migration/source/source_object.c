#include "features/migration/source/source_object.h"

#include "features/migration/source/source_answer.h"
#include "features/migration/source/source_cursor.h"
#include "features/remote/s3_link.h"
#include "gateway/s3/s3_time.h"

static struct slice number_text(struct s3_call *call, uint64_t number)
{
    return slice_str(arena_format(&call->arena, "%llu", (unsigned long long)number));
}

static bool names_generation(const struct remote *source, const struct source_request *request)
{
    return remote_is_google(source) && request->version_id.len > 0 && !slice_equal_str(request->version_id, "null");
}

static void version_param(const struct remote *source, struct s3_call *call, const struct source_request *request)
{
    if (request->version_id.len > 0) {
        s3_call_param(call, names_generation(source, request) ? "generation" : "versionId", request->version_id);
    }
}

static void request_write(const struct remote *source, struct s3_call *call, const struct source_request *request)
{
    version_param(source, call, request);
    if (request->part_number > 0) {
        s3_call_param(call, "partNumber", number_text(call, request->part_number));
    } else if (request->length > 0) {
        const unsigned long long first = request->first;
        s3_call_header(call, "Range", slice_str(arena_format(&call->arena, "bytes=%llu-%llu", first, first + request->length - 1)));
    }
    s3_call_header(call, "x-amz-checksum-mode", slice_str("ENABLED"));
}

/* ---- refusals ---- */

static bool message_has(const struct s3_call *call, const char *words)
{
    const struct slice message = s3_call_answer_text(call, "Message");
    for (size_t at = 0; at < message.len; at++) {
        if (s3_name_starts(slice_skip(message, at), words)) {
            return true;
        }
    }
    return false;
}

static enum errc marker_report(const struct s3_call *call, struct arena *arena, struct source_object *ret, struct error *e)
{
    if (!remote_answer_version(s3_call_answer_header(call, "x-amz-version-id"), &ret->version_id) ||
        !remote_answer_keep(arena, &ret->version_id)) {
        return error_set(e, ERRC_CORRUPT, "the source names a delete marker with an invalid version id");
    }
    ret->is_marker = true;
    (void)s3_time_parse_http(s3_call_answer_header(call, "Last-Modified"), &ret->mtime_ms); /* not every source sends it */
    return error_set(e, ERRC_NOT_FOUND, "it is a delete marker");
}

/* SSE-C and a version id of another store have no error codes of their own. */
static enum errc refusal_explain(const struct s3_call *call, const struct error *cause, struct arena *arena, struct source_object *ret,
                                 struct error *e)
{
    if ((call->status == 404 || call->status == 405) && s3_name_equal(s3_call_answer_header(call, "x-amz-delete-marker"), "true")) {
        return marker_report(call, arena, ret, e);
    }
    if (call->status == 400 && (message_has(call, "form of Server Side Encryption") || message_has(call, "customer"))) {
        ret->encryption = SSE_CUSTOMER;
        return error_set(e, ERRC_UNSUPPORTED, "it is encrypted with a key that only its client has (SSE-C)");
    }
    const bool is_absent = call->status == 400 && (message_has(call, "version id") || message_has(call, "key is too long"));
    return error_set(e, is_absent ? ERRC_NOT_FOUND : cause->code, "%s", cause->text);
}

/* ---- GET and HEAD ---- */

static enum errc answer_check(const struct source_request *request, const struct source_object *object, struct error *e)
{
    if (request->etag.len > 0 && !slice_equal(request->etag, object->etag)) {
        return error_set(e, ERRC_CONFLICT, "the object has changed at the source: its ETag is now '%.*s'", (int)object->etag.len,
                         (const char *)object->etag.data);
    }
    if (request->version_id.len > 0 && !slice_equal_str(object->version_id, "null") &&
        !slice_equal(request->version_id, object->version_id)) {
        return error_set(e, ERRC_CORRUPT, "the source has answered with another version");
    }
    const bool is_as_asked =
        request->length > 0 ? object->first == request->first && object->length == request->length : object->length == object->size;
    if (request->part_number == 0 && !is_as_asked) {
        return error_set(e, ERRC_CORRUPT, "the source has answered with another range");
    }
    return ERRC_OK;
}

/* MinIO and SeaweedFS would answer for "/a" or "a//b" with another key, so only a listing shows whether such a key exists. */
static enum errc odd_key_check(struct remote *source, const struct source_request *request, struct error *e)
{
    struct remote_page history;
    struct arena arena;
    if (request->etag.len > 0 || source_key_plain_start(request->key).len == request->key.len) {
        return ERRC_OK;
    }
    arena_init(&arena, SOURCE_HISTORY_ARENA_BYTES);
    const enum errc rc = source_history(source, request->bucket, request->key, &arena, &history, e);
    arena_done(&arena);
    return rc == ERRC_OK && history.count == 0 ? error_set(e, ERRC_NOT_FOUND, "the source does not have this key") : rc;
}

/* Google and R2 unpack an object with Content-Encoding: gzip, unless the request accepts that. Others would then pack what is not. */
static bool is_unpacked(const struct s3_call *call)
{
    return call->status / 100 == 2 && s3_call_answer_header(call, "Content-Encoding").len == 0 &&
           (s3_call_answer_header(call, "Content-Length").len == 0 || slice_starts(s3_call_answer_header(call, "ETag"), slice_str("W/")) ||
            s3_name_equal(s3_call_answer_header(call, "x-goog-stored-content-encoding"), "gzip"));
}

static enum errc object_ask_once(struct remote *source, const struct source_request *request, bool wants_bytes, struct arena *arena,
                                 struct source_object *ret, struct error *e)
{
    uint64_t generation = 0;
    struct error cause = ERROR_INIT;
    S3_CALL(call, wants_bytes ? "GET" : "HEAD", request->bucket, request->key);
    *ret = (struct source_object){ .is_marker = false };
    if (names_generation(source, request) && !remote_answer_number(request->version_id, &generation)) {
        return error_set(e, ERRC_NOT_FOUND, "the source has no such version");
    }
    enum errc rc = odd_key_check(source, request, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    request_write(source, &call, request);
    rc = (wants_bytes ? remote_download : remote_call)(source, &call, &cause);
    if (is_unpacked(&call)) {
        error_clear(&cause);
        s3_call_header(&call, "Accept-Encoding", slice_str("gzip"));
        rc = (wants_bytes ? remote_download : remote_call)(source, &call, &cause);
    }
    if (!wants_bytes && (call.status == 400 || call.status == 403 || (call.status == 404 && rc != ERRC_NOT_FOUND))) {
        error_clear(&cause);
        call.method = "GET"; /* only its body has the reason */
        rc = remote_download(source, &call, &cause);
    }
    if (rc != ERRC_OK) {
        return refusal_explain(&call, &cause, arena, ret, e);
    }
    rc = source_answer_object(enc_slice(&call.answer_headers), remote_keeps_encoded_words(source), arena, ret, e);
    return rc == ERRC_OK ? answer_check(request, ret, e) : rc;
}

/* The first answer to a process may be the one that shows that the version has to be asked for in Google's way. */
static enum errc object_ask(struct remote *source, const struct source_request *request, bool wants_bytes, struct arena *arena,
                            struct source_object *ret, struct error *e)
{
    const bool named_generation = names_generation(source, request);
    const enum errc rc = object_ask_once(source, request, wants_bytes, arena, ret, e);
    if (names_generation(source, request) == named_generation) {
        return rc;
    }
    error_clear(e);
    return object_ask_once(source, request, wants_bytes, arena, ret, e);
}

enum errc source_head(struct remote *source, const struct source_request *request, struct arena *arena, struct source_object *ret,
                      struct error *e)
{
    return object_ask(source, request, false, arena, ret, e);
}

enum errc source_get(struct remote *source, const struct source_request *request, struct arena *arena, struct source_object *ret,
                     struct error *e)
{
    return object_ask(source, request, true, arena, ret, e);
}

/* ---- tags and locks ---- */

enum errc source_tags(struct remote *source, const struct source_request *request, struct arena *arena, struct source_object *object,
                      struct error *e)
{
    struct error cause = ERROR_INIT;
    S3_CALL(call, "GET", request->bucket, request->key);
    object->attributes.tags = SLICE_EMPTY;
    s3_call_param(&call, "tagging", SLICE_EMPTY);
    version_param(source, &call, request);
    enum errc rc = remote_call(source, &call, &cause);
    if (rc != ERRC_OK) {
        object->lacks_tagging = object->tag_count == 0 && (call.status == 501 || s3_call_has_code(&call, "NotImplemented") ||
                                                           s3_call_has_code(&call, "InvalidArgument"));
        const bool has_none = object->lacks_tagging || (object->tag_count == 0 && s3_call_has_code(&call, "NoSuchTagSet"));
        return has_none ? ERRC_OK : error_set(e, rc, "its tags cannot be read: %s", cause.text);
    }
    rc = source_answer_tags(enc_slice(&call.answer), arena, &object->attributes.tags, e);
    struct meta_pair tag;
    uint32_t count = 0;
    for (size_t at = 0; rc == ERRC_OK && meta_pairs_next(object->attributes.tags, &at, &tag);) {
        count++;
    }
    if (rc == ERRC_OK && count < object->tag_count) {
        return error_set(e, ERRC_CONFLICT, "the source announces more tags than it sends");
    }
    return rc;
}

static enum errc lock_part_fetch(struct remote *source, const struct source_request *request, enum meta_version_part part,
                                 struct meta_attributes *attributes, struct error *e)
{
    struct error cause = ERROR_INIT;
    S3_CALL(call, "GET", request->bucket, request->key);
    s3_call_param(&call, part == META_SET_HOLD ? "legal-hold" : "retention", SLICE_EMPTY);
    version_param(source, &call, request);
    const enum errc rc = remote_call(source, &call, &cause);
    if (rc == ERRC_OK) {
        return source_answer_lock(enc_slice(&call.answer), part, attributes, e);
    }
    const char *const *absent = WORDS("NoSuchObjectLockConfiguration", "ObjectLockConfigurationNotFoundError", "NoSuchObjectLegalHold");
    const bool has_none = remote_answer_is_among(s3_call_answer_text(&call, "Code"), absent);
    return has_none ? ERRC_OK : error_set(e, rc, "its retention or legal hold cannot be read: %s", cause.text);
}

enum errc source_lock(struct remote *source, const struct source_request *request, struct source_object *object, struct error *e)
{
    struct meta_attributes *attributes = &object->attributes;
    const enum errc rc =
        attributes->lock_mode == META_LOCK_NONE ? lock_part_fetch(source, request, META_SET_RETENTION, attributes, e) : ERRC_OK;
    if (rc != ERRC_OK || attributes->hold != META_HOLD_UNSET) {
        return rc;
    }
    return lock_part_fetch(source, request, META_SET_HOLD, attributes, e);
}

static enum errc subresource_try(struct remote *source, const struct source_request *request, const char *name)
{
    S3_CALL(call, name != NULL ? "GET" : "HEAD", request->bucket, request->key);
    if (name != NULL) {
        s3_call_param(&call, name, SLICE_EMPTY);
    }
    version_param(source, &call, request);
    const enum errc rc = remote_call(source, &call, NULL);
    return call.status == 500 ? ERRC_UNAVAILABLE : rc; /* unlike a 400, it does not show that the request was authorized */
}

enum source_right source_right_try(struct remote *source, const struct source_request *request, const char *subresource)
{
    const enum errc rc = subresource_try(source, request, subresource);
    if (rc == ERRC_DENIED) {
        return subresource_try(source, request, NULL) == ERRC_OK ? SOURCE_RIGHT_DENIED : SOURCE_RIGHT_UNKNOWN;
    }
    return rc == ERRC_UNAVAILABLE || rc == ERRC_CANCELED ? SOURCE_RIGHT_UNKNOWN : SOURCE_RIGHT_GRANTED;
}

/* ---- parts ---- */

static bool sizes_add_up(const uint64_t *sizes, const struct source_object *object)
{
    uint64_t left = object->size;
    for (uint32_t i = 0; i < object->part_count; i++) {
        if (sizes[i] > left) {
            return false;
        }
        left -= sizes[i];
    }
    return left == 0;
}

/* AWS lists only parts with checksums, and MinIO gives the stored sizes of encrypted or compressed parts. */
static bool parts_list(struct remote *source, const struct source_request *request, const struct source_object *object, uint64_t *sizes)
{
    uint64_t last = 0;
    for (uint32_t count = 0, added; count < object->part_count; count += added) {
        S3_CALL(call, "GET", request->bucket, request->key);
        s3_call_param(&call, "attributes", SLICE_EMPTY);
        version_param(source, &call, request);
        s3_call_header(&call, "x-amz-object-attributes", slice_str("ObjectParts"));
        s3_call_header(&call, "x-amz-part-number-marker", number_text(&call, last));
        if (remote_call(source, &call, NULL) != ERRC_OK) {
            return false;
        }
        added = source_answer_parts(enc_slice(&call.answer), object->part_count - count, sizes + count, &last);
        if (added == 0) {
            return false;
        }
    }
    return sizes_add_up(sizes, object);
}

static enum errc part_measure(struct remote *source, struct source_request request, uint16_t number, uint64_t *ret_size, struct error *e)
{
    struct error cause = ERROR_INIT;
    struct source_object part;
    REMOTE_SCRATCH(arena);
    request.part_number = number;
    request.etag = SLICE_EMPTY; /* some services answer with the part's */
    enum errc rc = source_head(source, &request, &arena, &part, &cause);
    if (rc == ERRC_OK && part.length == part.size) { /* SeaweedFS heeds the number only in a GET */
        rc = source_get(source, &request, &arena, &part, &cause);
        remote_download_end(source);
    }
    *ret_size = part.length;
    return rc == ERRC_OK ? ERRC_OK : error_set(e, rc == ERRC_CONFLICT ? ERRC_UNSUPPORTED : rc, "%s", cause.text);
}

enum errc source_parts(struct remote *source, const struct source_request *request, const struct source_object *object, uint64_t *ret_sizes,
                       struct error *e)
{
    uint64_t left = object->size;
    if (object->part_count > 1 && parts_list(source, request, object, ret_sizes)) {
        return ERRC_OK;
    }
    for (uint16_t number = 1; number < object->part_count; number++) {
        const enum errc rc = part_measure(source, *request, number, &ret_sizes[number - 1], e);
        if (rc != ERRC_OK) {
            return rc;
        }
        if (ret_sizes[number - 1] > left || ret_sizes[number - 1] == object->size) {
            return error_set(e, ERRC_UNSUPPORTED, "the source does not tell the sizes of the parts");
        }
        left -= ret_sizes[number - 1];
    }
    ret_sizes[object->part_count - 1] = left;
    return ERRC_OK;
}
