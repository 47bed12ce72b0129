/* Parses the headers of a GET or HEAD. They are read like those of a PUT, so Cairn stores only what a client could have sent. */
#include "features/migration/source/source_answer.h"
#include "features/remote/http/answer_text.h"
#include "gateway/request/object/object_attributes.h"
#include "gateway/request/object/object_record.h"
#include "gateway/s3/s3_headers.h"
#include "gateway/s3/s3_lock.h"
#include "gateway/s3/s3_meta.h"
#include "gateway/s3/s3_time.h"

#define HEADERS_MAX   2048
#define SCRATCH_BYTES (4u << 20)

/* Returns what precedes the first separator, or everything, and moves *rest past it. */
static struct slice text_cut(struct slice *rest, char separator)
{
    const uint8_t *end = rest->len > 0 ? memchr(rest->data, separator, rest->len) : NULL;
    const struct slice before = end != NULL ? slice_of(rest->data, (size_t)(end - rest->data)) : *rest;
    *rest = slice_skip(*rest, before.len + 1);
    return before;
}

/* A PUT may not name an archive class. MinIO sends empty lock headers after a retention was removed. */
static bool header_is_skipped(struct s3_header header)
{
    const bool is_metadata = s3_name_starts(header.name, "x-amz-meta-") || s3_name_starts(header.name, S3_MINIO_META_PREFIX);
    return s3_name_equal(header.name, "x-amz-storage-class") || (header.value.len == 0 && !is_metadata);
}

/* Google may send metadata and retention under names of its own, which would otherwise be dropped. */
static struct slice name_translate(struct slice name, struct slice all_lines, struct arena *scratch)
{
    if (!s3_name_starts(name, "x-goog-meta-") && !s3_name_starts(name, "x-goog-object-lock-")) {
        return name;
    }
    const struct slice rest = slice_skip(name, strlen("x-goog-"));
    const char *translated = arena_format(scratch, "x-amz-%.*s", (int)rest.len, (const char *)rest.data);
    if (translated == NULL) {
        return slice_str("x-amz-missing-meta");
    }
    return answer_header(all_lines, translated).len == 0 ? slice_str(translated) : name;
}

static void headers_split(struct slice all_lines, struct arena *scratch, struct enc *list)
{
    for (struct slice lines = all_lines; lines.len > 0;) {
        struct slice line = text_cut(&lines, '\n');
        line = text_cut(&line, '\r');
        struct s3_header header = { .name = name_translate(text_cut(&line, ':'), all_lines, scratch) };
        header.value = s3_trim(line);
        if (!header_is_skipped(header)) {
            enc_raw(list, &header, sizeof(header));
        }
    }
}

static struct slice header_value(const struct s3_request *answer, const char *name)
{
    struct slice value;
    return s3_header_get(answer, name, &value) ? value : SLICE_EMPTY;
}

static bool range_parse(const struct s3_request *answer, struct source_object *object)
{
    struct slice range = header_value(answer, "content-range");
    uint64_t last;
    if (!remote_answer_number(header_value(answer, "content-length"), &object->length)) {
        return false;
    }
    object->size = object->length;
    return range.len == 0 ||
           (slice_equal_str(text_cut(&range, ' '), "bytes") && remote_answer_number(text_cut(&range, '-'), &object->first) &&
            remote_answer_number(text_cut(&range, '/'), &last) && remote_answer_number(range, &object->size) && last < object->size &&
            object->first + object->length == last + 1);
}

static uint16_t part_count_parse(struct slice text)
{
    uint64_t count;
    return remote_answer_number(text, &count) && count <= PARTS_MAX ? (uint16_t)count : 0;
}

uint16_t source_answer_part_count(struct slice etag)
{
    (void)text_cut(&etag, '-');
    return part_count_parse(etag);
}

static void checksum_find(const struct s3_request *answer, struct source_object *object)
{
    for (size_t i = 0; i < answer->header_count; i++) {
        const enum checksum_kind kind = checksum_by_header(answer->headers[i].name);
        struct slice text = answer->headers[i].value;
        struct checksum_value value;
        if (kind == CHECKSUM_NONE || !checksum_parse(kind, text_cut(&text, '-'), &value)) {
            continue;
        }
        value.part_count = part_count_parse(text);
        if (value.part_count == 0 && object->length == object->size && object->part_count > 0) {
            const struct slice type = header_value(answer, "x-amz-checksum-type"); /* Garage sends neither this nor the count */
            const bool is_composite = type.len > 0 ? s3_name_equal(type, "COMPOSITE") : !checksum_combines(kind);
            value.part_count = is_composite ? object->part_count : 0;
            object->may_be_composite = type.len == 0 && !is_composite;
        }
        value.type = value.part_count > 0 ? CHECKSUM_COMPOSITE : CHECKSUM_FULL_OBJECT;
        object->checksum = value;
        return;
    }
}

static enum sse_mode encryption_parse(struct slice algorithm)
{
    if (slice_equal_str(algorithm, sse_algorithm(SSE_KMS))) {
        return SSE_KMS;
    }
    if (slice_equal_str(algorithm, sse_algorithm(SSE_DSSE))) {
        return SSE_DSSE;
    }
    return algorithm.len > 0 ? SSE_S3 : SSE_NONE;
}

/* MinIO names a key "arn:aws:kms:NAME", which is not an ARN. */
static struct slice kms_key_parse(struct slice text)
{
    const struct slice prefix = slice_str("arn:aws:kms:"), name = slice_skip(text, prefix.len);
    return slice_starts(text, prefix) && name.len > 0 && memchr(name.data, ':', name.len) == NULL ? name : text;
}

static struct slice version_find(const struct s3_request *answer)
{
    const struct slice id = header_value(answer, "x-amz-version-id");
    return id.len > 0 ? id : header_value(answer, "x-goog-generation");
}

static bool facts_parse(const struct s3_request *answer, struct source_object *object)
{
    uint64_t tag_count;
    if (!range_parse(answer, object) || !remote_answer_etag(header_value(answer, "etag"), &object->etag) ||
        !remote_answer_version(version_find(answer), &object->version_id) ||
        !s3_time_parse_http(header_value(answer, "last-modified"), &object->mtime_ms)) {
        return false;
    }
    object->part_count = source_answer_part_count(object->etag);
    object->tag_count = remote_answer_number(header_value(answer, "x-amz-tagging-count"), &tag_count) ? (uint32_t)tag_count : 0;
    object->encryption = encryption_parse(header_value(answer, SSE_HEADER));
    object->kms_key_id = kms_key_parse(header_value(answer, SSE_HEADER "-aws-kms-key-id"));
    checksum_find(answer, object);
    return true;
}

static bool record_keep(const struct s3_object_headers *headers, struct arena *arena, struct source_object *object)
{
    struct enc system = ENC_INIT, user = ENC_INIT;
    object_record_encode(headers, &system, &user);
    object->headers = enc_slice(&system);
    object->user_metadata = enc_slice(&user);
    const bool fits = remote_answer_keep(arena, &object->headers) && remote_answer_keep(arena, &object->user_metadata);
    enc_free(&system);
    enc_free(&user);
    return fits && remote_answer_keep(arena, &object->etag) && remote_answer_keep(arena, &object->version_id) &&
           remote_answer_keep(arena, &object->storage_class) && remote_answer_keep(arena, &object->kms_key_id);
}

static enum errc object_parse(const struct s3_request *answer, struct arena *arena, struct source_object *object, struct error *e)
{
    struct s3_error_info refusal = S3_ERROR_INFO_INIT;
    struct s3_object_headers headers;
    struct s3_lock lock;
    if (answer->header_count > HEADERS_MAX || !facts_parse(answer, object)) {
        return error_set(e, ERRC_CORRUPT, "the source's answer has an invalid length, range, time, ETag or version id");
    }
    if (header_value(answer, "x-amz-missing-meta").len > 0) {
        return error_set(e, ERRC_UNSUPPORTED, "the source cannot send all of the object's metadata");
    }
    if (s3_object_headers_read(answer, &headers, &refusal) != S3_ERROR_NONE) {
        return error_set(e, ERRC_UNSUPPORTED, "the object's metadata is %s",
                         refusal.code == S3_ERROR_METADATA_TOO_LARGE ? "larger than 2 KiB" : "not valid in S3");
    }
    if (s3_lock_headers_read(answer, 0, &lock, &refusal) != S3_ERROR_NONE) {
        return error_set(e, ERRC_UNSUPPORTED, "the object's retention or legal hold is not valid in S3");
    }
    object->attributes = object_lock_attributes(&lock);
    return record_keep(&headers, arena, object) ? ERRC_OK : error_set(e, ERRC_LIMIT, "the object's headers are too large");
}

enum errc source_answer_object(struct slice headers, bool keeps_encoded_words, struct arena *arena, struct source_object *ret,
                               struct error *e)
{
    struct enc list = ENC_INIT;
    struct arena scratch;
    *ret = (struct source_object){ .storage_class = remote_answer_class(answer_header(headers, "x-amz-storage-class")) };
    arena_init(&scratch, SCRATCH_BYTES);
    headers_split(headers, &scratch, &list);
    const struct s3_request answer = { .headers = (const void *)list.data,
                                       .header_count = list.len / sizeof(struct s3_header),
                                       .arena = &scratch,
                                       .operation = S3_OPERATION_PUT_OBJECT,
                                       .takes_minio_meta = true,
                                       .keeps_encoded_words = keeps_encoded_words };
    const enum errc rc = object_parse(&answer, arena, ret, e);
    arena_done(&scratch);
    enc_free(&list);
    return rc;
}
