#include "features/migration/source/source_count.h"

#include "features/remote/remote_answer.h"
#include "features/remote/s3_link.h"

#include <jansson.h>

/* A refusal is an answer too, which the caller sees in the call's status. A proxy may not know the path of MinIO's admin API. */
static enum errc ask(struct remote *source, struct s3_call *call, struct error *e)
{
    struct error cause = ERROR_INIT;
    const enum errc rc = remote_call(source, call, &cause);
    const bool is_down = rc == ERRC_UNAVAILABLE && (call->status < 300 || call->status >= 429);
    return is_down || rc == ERRC_CANCELED ? error_set(e, rc, "%s", cause.text) : ERRC_OK;
}

static enum errc minio_count(struct remote *source, struct slice bucket, struct source_count *count, struct error *e)
{
    S3_CALL(call, "GET", slice_str("minio"), slice_str("admin/v3/datausageinfo"));
    call.bucket_len = 0;
    const enum errc rc = ask(source, &call, e);
    if (rc != ERRC_OK || call.status != 200) {
        return rc;
    }
    json_t *usage = json_loadb((const char *)call.answer.data, call.answer.len, 0, NULL);
    const json_t *of_bucket = json_object_getn(json_object_get(usage, "bucketsUsageInfo"), (const char *)bucket.data, bucket.len);
    const json_t *number = json_object_get(of_bucket, "objectsCount");
    if (json_is_integer(number) && json_integer_value(number) >= 0) {
        count->unit = SOURCE_COUNTS_KEYS;
        count->number = (uint64_t)json_integer_value(number);
    }
    json_decref(usage);
    return ERRC_OK;
}

/* Ceph counts the parts of unfinished uploads too, so its number is of use only if there are none. */
static enum errc ceph_count_confirm(struct remote *source, struct slice bucket, struct source_count *count, struct error *e)
{
    S3_CALL(call, "GET", bucket, SLICE_EMPTY);
    s3_call_param(&call, "uploads", SLICE_EMPTY);
    const enum errc rc = ask(source, &call, e);
    if (rc == ERRC_OK && call.status == 200 && s3_call_answer_text(&call, "UploadId").len == 0) {
        count->unit = SOURCE_COUNTS_VERSIONS;
    }
    return rc;
}

enum errc source_count_read(struct remote *source, struct slice bucket, struct source_count *count, struct error *e)
{
    S3_CALL(call, "HEAD", bucket, SLICE_EMPTY);
    count->unit = SOURCE_COUNTS_NOTHING;
    const enum errc rc = ask(source, &call, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (remote_answer_number(s3_call_answer_header(&call, "x-rgw-object-count"), &count->number)) {
        return ceph_count_confirm(source, bucket, count, e);
    }
    count->is_minio |= s3_name_starts(s3_call_answer_header(&call, "Server"), "MinIO");
    return count->is_minio ? minio_count(source, bucket, count, e) : ERRC_OK;
}
