#include "gateway/s3/s3_http_headers.h"

#include "gateway/s3/s3_condition.h"
#include "gateway/s3/s3_range.h"

static bool is_read(struct slice method)
{
    return slice_equal_str(method, "GET") || slice_equal_str(method, "HEAD");
}

/* "bytes 0-9/10" of a body of 10 bytes says nothing new; all else is a piece of an object, which would take the place of the whole. */
static bool is_whole(struct slice content_range, int64_t body_bytes)
{
    char text[S3_CONTENT_RANGE_BYTES];
    if (body_bytes <= 0) {
        return false;
    }
    struct s3_range all = { 0, (uint64_t)body_bytes };
    return s3_names_equal(content_range, slice_of(text, s3_range_format(&all, all.len, text)));
}

/* An upload is decided by its completion: clients send their conditions with every request of it. */
static bool takes_conditions(enum s3_operation operation)
{
    switch (operation) {
    case S3_OPERATION_PUT_OBJECT:
    case S3_OPERATION_POST_OBJECT:
    case S3_OPERATION_COPY_OBJECT:
    case S3_OPERATION_RENAME_OBJECT:
    case S3_OPERATION_DELETE_OBJECT:
    case S3_OPERATION_CREATE_MULTIPART_UPLOAD:
    case S3_OPERATION_UPLOAD_PART:
    case S3_OPERATION_UPLOAD_PART_COPY:
    case S3_OPERATION_COMPLETE_MULTIPART_UPLOAD:
    case S3_OPERATION_ABORT_MULTIPART_UPLOAD: return true;
    default: return false;
    }
}

enum s3_error s3_http_headers_check(const struct s3_request *request, int64_t body_bytes, struct s3_error_info *err)
{
    static const char *const conditions[] = { "If-Match", "If-None-Match", "If-Modified-Since", "If-Unmodified-Since" };
    struct slice value;
    if (is_read(request->method)) {
        return S3_ERROR_NONE;
    }
    if (s3_value_get(request, "Content-Range", &value) && !is_whole(value, body_bytes)) {
        return s3_condition_not_offered(err, "Content-Range", NULL);
    }
    if (s3_value_get(request, "Range", &value)) {
        return s3_fail_argument(err, "Range is allowed only on reads", "Range", value);
    }
    for (size_t i = 0; i < sizeof(conditions) / sizeof(conditions[0]) && !takes_conditions(request->operation); i++) {
        if (s3_value_get(request, conditions[i], &value)) {
            return s3_condition_not_offered(err, conditions[i], NULL);
        }
    }
    return S3_ERROR_NONE;
}
