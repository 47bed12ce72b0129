#include "gateway/request/request_record.h"

#include "gateway/request/handler_request.h"

#define NS_PER_MS 1000000

bool request_is_recorded(const struct request *r, const struct meta_bucket *bucket)
{
    return request_config(r)->record != NULL && (request_config(r)->records_all || record_is_logged(bucket));
}

void request_subject_add(struct request *r, struct record_subject *subject)
{
    subject->next = r->subjects;
    r->subjects = subject;
}

/* Only the last is told, where an overwrite made a copy begin anew. */
void request_source_add(struct request *r, const struct access_check *check)
{
    if (!request_is_recorded(r, &check->bucket)) {
        return;
    }
    struct meta_bucket *bucket = request_zalloc(r, sizeof(*bucket));
    bool names_version = check->object.exists && check->bucket.versioning != META_VERSIONING_UNSET;
    *bucket = check->bucket;
    r->subjects = request_zalloc(r, sizeof(*r->subjects));
    *r->subjects = (struct record_subject){ .role = RECORD_OF_SOURCE, .bucket = bucket, .bucket_name = check->bucket_name,
                                            .key = check->key,
                                            .version_id = names_version ? request_version_text(r, &check->row) : check->version_id,
                                            .has_size = check->object.exists, .size = check->row.size, .ground = check->ground };
}

static struct slice answer_header(const struct request *r, const char *name)
{
    for (size_t i = 0; i < r->header_count; i++) {
        if (slice_equal_str(r->headers[i].name, name)) {
            return r->headers[i].value;
        }
    }
    return SLICE_EMPTY;
}

static struct record_subject own_subject(const struct request *r)
{
    struct record_subject own = { .bucket = &r->bucket, .bucket_name = r->s3.bucket, .key = r->s3.key, .ground = r->access.ground,
                                  .version_id = answer_header(r, "x-amz-version-id"),
                                  .is_delete_marker = answer_header(r, "x-amz-delete-marker").len > 0 };
    own.version_id = own.version_id.len > 0 ? own.version_id : r->access.version_id;
    switch (r->s3.operation) {
    case S3_OPERATION_GET_OBJECT:
    case S3_OPERATION_HEAD_OBJECT:
        own.has_size = r->access.object.exists;
        own.size = r->access.row.size;
        break;
    case S3_OPERATION_PUT_OBJECT:
    case S3_OPERATION_UPLOAD_PART:
        own.has_size = r->err.code == S3_ERROR_NONE;
        own.size = r->body.seen_bytes;
        break;
    default:
        own.has_size = r->has_written_size && r->err.code == S3_ERROR_NONE;
        own.size = r->written_size;
    }
    return own;
}

void request_subject_keep(struct request *r)
{
    if (!request_is_recorded(r, &r->bucket)) {
        return;
    }
    r->kept = request_zalloc(r, sizeof(*r->kept));
    *r->kept = own_subject(r);
    r->kept_header_count = r->s3.header_count;
}

void request_record_tell(struct request *r, uint64_t sent_bytes)
{
    const struct gateway_config *config = request_config(r);
    if (!request_is_recorded(r, &r->bucket) && r->subjects == NULL) {
        return;
    }
    uint64_t now_ns = env_now_ns(config->env);
    uint64_t read_ns = r->read_ns != 0 ? r->read_ns : r->started_ns, head_ns = r->head_ns > read_ns ? r->head_ns : now_ns;
    struct record_subject own = r->kept != NULL ? *r->kept : own_subject(r);
    struct s3_request s3 = r->s3;
    s3.header_count = r->kept != NULL ? r->kept_header_count : s3.header_count;
    struct request_record record = {
        .s3 = &s3,
        .number = r->record_number,
        .is_cut = r->cut,
        .http = r->http,
        .auth = &r->auth,
        .id = r->id,
        .host_id = r->host_id,
        .address = http_client_address(r->http),
        .is_website = r->site != NULL,
        .wall_ms = r->wall_ms,
        .received_bytes = r->body.seen_bytes,
        .sent_bytes = sent_bytes,
        .total_ms = (now_ns - r->started_ns) / NS_PER_MS,
        .turnaround_ms = (head_ns - read_ns) / NS_PER_MS,
    };
    own.next = r->subjects;
    for (record.subject = &own; record.subject != NULL; record.subject = record.subject->next, record.number++) {
        bool is_entry = record.subject->role == RECORD_OF_ENTRY;
        record.error = is_entry ? record.subject->error : r->err.code;
        record.status = !is_entry ? r->status : record.error != S3_ERROR_NONE ? (unsigned)s3_error_status(record.error) : 204;
        if (request_is_recorded(r, record.subject->bucket)) {
            config->record(config->record_data, &record);
        }
    }
}
