/*
 * The checksum headers of a request (S3-SURFACE 1.8, 4.12), declared in s3_headers.h.
 *
 * They may stand in the query of a presigned URL as well, with one exception: an SDK that presigns a PUT without its body
 * puts the checksum of no bytes there, and its name into x-amz-sdk-checksum-algorithm; that says nothing about the body.
 */
#include "gateway/s3/s3_headers.h"

#define CHECKSUM_SINGLE "Expecting a single x-amz-checksum- header. Multiple checksum Types are not allowed."

static bool checksum_is_setting(struct slice name)
{
    return s3_name_equal(name, "x-amz-checksum-algorithm") || s3_name_equal(name, "x-amz-checksum-type") ||
           s3_name_equal(name, "x-amz-checksum-mode");
}

/* Of no bytes, beside x-amz-sdk-checksum-algorithm in the same query. */
static bool checksum_is_default(const struct s3_request *request, const struct checksum_value *value)
{
    struct checksum_value empty = { .kind = value->kind };
    struct slice algorithm;
    checksum_once(empty.kind, "", 0, empty.bytes);
    return !s3_header_get(request, "x-amz-sdk-checksum-algorithm", &algorithm) &&
           s3_value_get(request, "x-amz-sdk-checksum-algorithm", &algorithm) && checksum_equal(value, &empty);
}

/* "value" or, where the whole object of a composite upload is meant, "value-N". */
static bool checksum_read_value(const struct s3_request *request, enum checksum_kind kind, struct slice text,
                                struct checksum_value *ret_value)
{
    if (checksum_parse(kind, text, ret_value)) {
        return true;
    }
    const uint8_t *dash = text.len > 0 ? memchr(text.data, '-', text.len) : NULL;
    if (request->operation != S3_OPERATION_COMPLETE_MULTIPART_UPLOAD || dash == NULL) {
        return false;
    }
    size_t len = (size_t)(dash - text.data);
    uint32_t count = 0;
    for (size_t i = len + 1; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9' || count > 10000) {
            return false;
        }
        count = count * 10 + (uint32_t)(text.data[i] - '0');
    }
    if (count == 0 || !checksum_parse(kind, slice_of(text.data, len), ret_value)) {
        return false;
    }
    ret_value->type = CHECKSUM_COMPOSITE;
    ret_value->part_count = count;
    return true;
}

static enum s3_error checksum_read_values(const struct s3_request *request, struct s3_checksum_request *wanted,
                                          struct s3_error_info *err)
{
    struct slice name, text;
    for (size_t cursor = 0; s3_value_next(request, &cursor, &name, &text);) {
        if (!s3_name_starts(name, "x-amz-checksum-") || checksum_is_setting(name)) {
            continue;
        }
        struct checksum_value value;
        enum checksum_kind kind = checksum_by_header(name);
        if (kind == CHECKSUM_NONE) {
            return s3_fail(err, S3_ERROR_INVALID_REQUEST, "The checksum algorithm is not supported");
        }
        if (!checksum_read_value(request, kind, text, &value)) {
            const char *message = arena_format(request->arena, "Value for %s header is invalid.", checksum_header(kind));
            return s3_fail(err, S3_ERROR_INVALID_REQUEST, message);
        }
        if (cursor > request->header_count && checksum_is_default(request, &value)) {
            continue;
        }
        if (wanted->value.kind != CHECKSUM_NONE) {
            return s3_fail(err, S3_ERROR_INVALID_REQUEST, CHECKSUM_SINGLE);
        }
        wanted->value = value;
    }
    return S3_ERROR_NONE;
}

static bool trailer_is_end(uint8_t byte)
{
    return byte == ',' || byte == ' ' || byte == '\t';
}

/* A comma list with exactly one name, of a checksum; commas may end it. */
enum s3_error s3_trailer_read(const struct s3_request *request, enum checksum_kind *ret_kind, struct s3_error_info *err)
{
    struct slice list = SLICE_EMPTY;
    size_t count = 0;
    *ret_kind = CHECKSUM_NONE;
    bool more = s3_header_get(request, "x-amz-trailer", &list);
    while (list.len > 0 && trailer_is_end(list.data[list.len - 1])) {
        list.len--;
    }
    for (; more; count++) {
        const uint8_t *comma = list.len > 0 ? memchr(list.data, ',', list.len) : NULL;
        size_t len = comma == NULL ? list.len : (size_t)(comma - list.data);
        struct slice name = s3_trim(slice_of(list.data, len));
        *ret_kind = checksum_by_header(name);
        if (*ret_kind == CHECKSUM_NONE) {
            return s3_fail(err, S3_ERROR_INVALID_REQUEST, "The value specified in the x-amz-trailer header is not supported");
        }
        list = slice_skip(list, len + 1);
        more = comma != NULL;
    }
    return count <= 1 ? S3_ERROR_NONE : s3_fail(err, S3_ERROR_INVALID_REQUEST, CHECKSUM_SINGLE);
}

static enum s3_error checksum_read_trailer(const struct s3_request *request, struct s3_checksum_request *wanted,
                                           struct s3_error_info *err)
{
    enum s3_error code = s3_trailer_read(request, &wanted->trailer_kind, err);
    if (code == S3_ERROR_NONE && wanted->trailer_kind != CHECKSUM_NONE && wanted->value.kind != CHECKSUM_NONE) {
        code =
            s3_fail(err, S3_ERROR_INVALID_REQUEST, "A checksum must be sent in a x-amz-checksum- header or in the trailer, not in both.");
    }
    return code;
}

/* AWS's pages: elsewhere a checksum that is sent wins over the name of another algorithm. */
static bool checksum_is_held_to_name(enum s3_operation operation)
{
    return operation == S3_OPERATION_PUT_OBJECT || operation == S3_OPERATION_DELETE_OBJECTS ||
           operation == S3_OPERATION_PUT_BUCKET_POLICY;
}

static enum s3_error checksum_read_algorithm(const struct s3_request *request, struct s3_checksum_request *wanted,
                                             struct s3_error_info *err)
{
    struct slice value;
    bool is_create = request->operation == S3_OPERATION_CREATE_MULTIPART_UPLOAD ||
                     request->operation == S3_OPERATION_COPY_OBJECT;
    bool is_sdk = s3_header_get(request, "x-amz-sdk-checksum-algorithm", &value);
    /* Whoever sends data says by its checksum which one that is: there x-amz-checksum-algorithm means nothing (S3-SURFACE E8). */
    if (!is_sdk && (!is_create || !s3_value_get(request, "x-amz-checksum-algorithm", &value))) {
        return S3_ERROR_NONE;
    }
    wanted->wanted_kind = checksum_by_name(s3_trim(value));
    if (wanted->wanted_kind == CHECKSUM_NONE) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST,
                       "Checksum algorithm provided is unsupported. Please try again with any of the valid types: "
                       "[CRC32, CRC32C, CRC64NVME, SHA1, SHA256, SHA512, MD5, XXHASH64, XXHASH3, XXHASH128]");
    }
    enum checksum_kind sent = wanted->value.kind != CHECKSUM_NONE ? wanted->value.kind : wanted->trailer_kind;
    if (is_sdk && sent == CHECKSUM_NONE && !is_create) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST,
                       "x-amz-sdk-checksum-algorithm specified, but no corresponding x-amz-checksum-* or "
                       "x-amz-trailer headers were found.");
    }
    if (is_sdk && sent != CHECKSUM_NONE && sent != wanted->wanted_kind && checksum_is_held_to_name(request->operation)) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "Value for x-amz-sdk-checksum-algorithm header is invalid.");
    }
    return S3_ERROR_NONE;
}

static enum s3_error checksum_read_type(const struct s3_request *request, struct s3_checksum_request *wanted,
                                        struct s3_error_info *err)
{
    struct slice value;
    if (!s3_value_get(request, "x-amz-checksum-type", &value)) {
        return S3_ERROR_NONE;
    }
    if (s3_name_equal(value, "FULL_OBJECT")) { /* in any letter case: S3-SURFACE B25 */
        wanted->type = CHECKSUM_FULL_OBJECT;
    } else if (s3_name_equal(value, "COMPOSITE")) {
        wanted->type = CHECKSUM_COMPOSITE;
    } else {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "Value for x-amz-checksum-type header is invalid.");
    }
    return S3_ERROR_NONE;
}

enum s3_error s3_checksum_request_read(const struct s3_request *request, struct s3_checksum_request *ret,
                                       struct s3_error_info *err)
{
    struct s3_checksum_request wanted = { .type = CHECKSUM_TYPE_NONE };
    enum s3_error code = checksum_read_values(request, &wanted, err);
    if (code == S3_ERROR_NONE) {
        code = checksum_read_trailer(request, &wanted, err);
    }
    if (code == S3_ERROR_NONE) {
        code = checksum_read_algorithm(request, &wanted, err);
    }
    if (code == S3_ERROR_NONE) {
        code = checksum_read_type(request, &wanted, err);
    }
    if (code == S3_ERROR_NONE) {
        *ret = wanted;
    }
    return code;
}

bool s3_has_integrity(const struct s3_request *request)
{
    struct slice name, value;
    for (size_t cursor = 0; s3_value_next(request, &cursor, &name, &value);) {
        if (checksum_by_header(name) != CHECKSUM_NONE) {
            return true;
        }
    }
    enum checksum_kind kind;
    return s3_value_get(request, "content-md5", &value) ||
           (s3_trailer_read(request, &kind, NULL) == S3_ERROR_NONE && kind != CHECKSUM_NONE);
}
