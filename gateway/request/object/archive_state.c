#include "gateway/request/object/archive_state.h"

#include "gateway/s3/s3_time.h"

bool archive_state_forbids(struct request *r, const struct meta_row *row)
{
    if (!row->is_archived || row->restored_until_ms != 0) {
        return false;
    }
    const char *message = row->is_restoring
                              ? "The operation is not valid for the object's storage class: its restore is still in progress."
                              : "The operation is not valid for the object's storage class: it is archived. Call RestoreObject first.";
    r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    (void)s3_fail(&r->err, S3_ERROR_INVALID_OBJECT_STATE, message); /* returns the code that was given */
    s3_error_add(&r->err, "StorageClass", row->storage_class);
    request_fail(r);
    return true;
}

bool archive_state_is_nominal(const struct meta_row *row)
{
    return !row->is_archived && s3_storage_class_archive(row->storage_class);
}

bool archive_state_has_restore(const struct meta_row *row)
{
    return row->is_restoring || row->restored_until_ms != 0 || archive_state_is_nominal(row);
}

void archive_state_headers(struct request *r, const struct meta_row *row)
{
    if (row->is_archived) { /* the name of an operator's class does not tell */
        request_header_str(r, "x-cairn-archived", "true");
    }
    if (row->restored_until_ms != 0) {
        char date[S3_TIME_HTTP_BYTES];
        s3_time_http(row->restored_until_ms, date);
        request_header_str(r, "x-amz-restore", arena_format(&r->scratch, "ongoing-request=\"false\", expiry-date=\"%s\"", date));
    } else if (archive_state_has_restore(row)) {
        request_header_str(r, "x-amz-restore", row->is_restoring ? "ongoing-request=\"true\"" : "ongoing-request=\"false\"");
    }
}
