#include "features/migration/disks/object_answer.h"

#include "features/migration/disks/message_pack.h"
#include "features/remote/remote_answer.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "gateway/s3/s3_time.h"
#include "gateway/s3/s3_uri.h"

#include <inttypes.h>
#include <sys/param.h>

#define NS_PER_MS 1000000
#define TAGS      "x-amz-tagging"
#define LOCK      "x-amz-object-lock-"

/* Returns what precedes the first separator, or everything, and moves *rest past it. */
static struct slice text_cut(struct slice *rest, char separator)
{
    const uint8_t *end = rest->len > 0 ? memchr(rest->data, separator, rest->len) : NULL;
    const struct slice before = end != NULL ? slice_of(rest->data, (size_t)(end - rest->data)) : *rest;
    *rest = slice_skip(*rest, before.len + (end != NULL));
    return before;
}

/* ---- requests ---- */

bool disk_request_parse(struct s3_call *call, struct disk_request *ret)
{
    *ret = (struct disk_request){ .call = call, .query = slice_skip(enc_slice(&call->target), 1) };
    struct slice path = text_cut(&ret->query, '?');
    ret->bucket = text_cut(&path, '/');
    return (strcmp(call->method, "GET") == 0 || strcmp(call->method, "HEAD") == 0) &&
           s3_uri_decode_arena(&call->arena, path, false, &ret->key) == ERRC_OK;
}

bool disk_request_param(const struct disk_request *request, const char *name, struct slice *ret_value)
{
    for (struct slice rest = request->query; rest.len > 0;) {
        struct slice value = text_cut(&rest, '&');
        if (slice_equal_str(text_cut(&value, '='), name)) {
            return s3_uri_decode_arena(&request->call->arena, value, false, ret_value) == ERRC_OK;
        }
    }
    return false;
}

static struct slice request_header(const struct s3_call *call, const char *name)
{
    for (size_t i = 0; i < MIN(call->header_count, S3_CALL_HEADERS_MAX); i++) {
        if (s3_name_equal(call->headers[i].name, name)) {
            return call->headers[i].value;
        }
    }
    return SLICE_EMPTY;
}

/* ---- refusals ---- */

static void element_write(struct enc *out, const char *name, struct slice text)
{
    enc_format(out, "<%s>", name);
    s3_xml_text(out, text);
    enc_format(out, "</%s>", name);
}

void disk_answer_refusal(struct s3_call *call, long status, const char *code, const char *message)
{
    call->status = status;
    enc_reset(&call->answer);
    enc_format(&call->answer, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message);
}

void disk_answer_failure(struct s3_call *call, const struct error *cause)
{
    if (cause->code == ERRC_UNAVAILABLE) {
        disk_answer_refusal(call, 503, "Unavailable", cause->text);
    } else if (cause->code == ERRC_CORRUPT) {
        disk_answer_refusal(call, 500, "Damaged", cause->text);
    } else {
        disk_answer_refusal(call, 403, "InvalidObjectState",
                            arena_format(&call->arena, "%s. Read it with MinIO, and upload it again", cause->text));
    }
}

/* ---- headers ---- */

static void version_headers_write(struct enc *out, const struct xl_version *version)
{
    char id[XL_UUID_TEXT_BYTES], time[S3_TIME_HTTP_BYTES];
    s3_time_http(version->mtime_ns / NS_PER_MS, time);
    enc_format(out, "x-amz-version-id: %s\nLast-Modified: %s\n", xl_uuid_text(version->id, id), time);
}

void disk_answer_marker(struct s3_call *call, const struct xl_version *marker, bool was_named)
{
    disk_answer_refusal(call, was_named ? 405 : 404, was_named ? "MethodNotAllowed" : "NoSuchKey", "it is a delete marker");
    version_headers_write(&call->answer_headers, marker);
    enc_format(&call->answer_headers, "x-amz-delete-marker: true\n");
}

static struct slice user_entry(const struct disk_object *object, const char *name)
{
    struct slice value;
    (void)xl_metadata_find(object->agreed->version.user, name, &value);
    return value;
}

static bool is_sent(struct slice name)
{
    static const char *const names[] = { "content-type",  "content-encoding", "content-language",    "content-disposition",
                                         "cache-control", "expires",          "x-amz-storage-class", "x-amz-website-redirect-location" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (s3_name_equal(name, names[i])) {
            return true;
        }
    }
    return s3_name_starts(name, "x-amz-meta-") || s3_name_starts(name, "x-minio-meta-") || s3_name_starts(name, LOCK);
}

static bool has_any(struct slice text, const char *bytes)
{
    for (size_t i = 0; i < text.len; i++) {
        if (strchr(bytes, text.data[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static void metadata_headers_write(struct enc *out, const struct xl_version *version)
{
    struct dec pairs = dec_of(version->user);
    for (uint32_t left = message_pack_map(&pairs); left > 0; left--) {
        const struct slice name = message_pack_bytes(&pairs), value = message_pack_bytes(&pairs);
        if (!is_sent(name)) {
            continue;
        }
        if (has_any(name, ":\r\n") || has_any(value, "\r\n")) {
            enc_format(out, "x-amz-missing-meta: 1\n");
            continue;
        }
        enc_format(out, "%.*s: ", (int)name.len, (const char *)name.data);
        enc_raw(out, value.data, value.len);
        enc_u8(out, '\n');
    }
}

static void object_headers_write(struct enc *out, const struct disk_object *object, bool is_whole)
{
    const struct xl_version *version = &object->agreed->version;
    unsigned tag_count = 0;
    struct slice key_name;
    version_headers_write(out, version);
    metadata_headers_write(out, version);
    for (struct slice tags = user_entry(object, TAGS); tags.len > 0;) {
        tag_count += text_cut(&tags, '&').len > 0;
    }
    enc_format(out, "ETag: \"%s\"\nx-amz-tagging-count: %u\n", object->etag, tag_count);
    if (object->encryption != SSE_NONE) {
        enc_format(out, SSE_HEADER ": %s\n", sse_algorithm(object->encryption));
    }
    if (object->encryption == SSE_KMS &&
        xl_metadata_find(version->system, "X-Minio-Internal-Server-Side-Encryption-S3-Kms-Key-Id", &key_name) && key_name.len > 0 &&
        !has_any(key_name, "\r\n")) {
        enc_format(out, SSE_HEADER "-aws-kms-key-id: %.*s\n", (int)key_name.len, (const char *)key_name.data);
    }
    if (is_whole && object->checksum.kind != CHECKSUM_NONE) {
        char text[CHECKSUM_TEXT_BYTES];
        (void)checksum_format(&object->checksum, text);
        enc_format(out, "%s: %s\nx-amz-checksum-type: %s\n", checksum_header(object->checksum.kind), text,
                   checksum_type_name(object->checksum.type));
    }
}

/* Parts are counted from 1 without gaps, as in the copy. False: the object has no such bytes. */
static bool range_find(const struct disk_request *request, const struct disk_object *object, uint64_t *ret_first, uint64_t *ret_length)
{
    struct slice text = request_header(request->call, "Range");
    uint64_t number = 0;
    *ret_first = 0;
    *ret_length = object->size;
    if (text.len > 0) {
        (void)text_cut(&text, '=');
        const bool is_within = remote_answer_number(text_cut(&text, '-'), ret_first) && remote_answer_number(text, &number) &&
                               *ret_first <= number && number < object->size;
        *ret_length = number + 1 - *ret_first;
        return is_within;
    }
    if (!disk_request_param(request, "partNumber", &text)) {
        return true;
    }
    if (!remote_answer_number(text, &number) || number == 0 || number > object->part_count) {
        return false;
    }
    for (uint64_t i = 0; i + 1 < number; i++) {
        *ret_first += (uint64_t)object->parts[i].size;
    }
    *ret_length = (uint64_t)object->parts[number - 1].size;
    return true;
}

static bool bytes_answer(const struct disk_request *request, struct disk_object *object)
{
    struct s3_call *call = request->call;
    uint64_t first = 0, length = 0;
    if (object->obstacle != NULL) {
        disk_answer_refusal(call, 403, "InvalidObjectState", object->obstacle);
        return false;
    }
    if (!range_find(request, object, &first, &length)) {
        disk_answer_refusal(call, 416, "InvalidRange", "the object has no such range or part");
        return false;
    }
    object_headers_write(&call->answer_headers, object, length == object->size);
    enc_format(&call->answer_headers, "Content-Length: %" PRIu64 "\n", length);
    if (length < object->size) {
        call->status = 206;
        enc_format(&call->answer_headers, "Content-Range: bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64 "\n", first, first + length - 1,
                   object->size);
    }
    disk_object_seek(object, first, length);
    return strcmp(call->method, "GET") == 0;
}

/* ---- documents ---- */

static void tags_answer(struct s3_call *call, const struct disk_object *object)
{
    enc_format(&call->answer, "<Tagging><TagSet>");
    for (struct slice tags = user_entry(object, TAGS); tags.len > 0;) {
        struct slice value = text_cut(&tags, '&'), name = text_cut(&value, '=');
        if (s3_uri_decode_arena(&call->arena, name, true, &name) != ERRC_OK ||
            s3_uri_decode_arena(&call->arena, value, true, &value) != ERRC_OK) {
            disk_answer_refusal(call, 500, "Damaged", "its tags are malformed");
            return;
        }
        if (name.len > 0) {
            enc_format(&call->answer, "<Tag>");
            element_write(&call->answer, "Key", name);
            element_write(&call->answer, "Value", value);
            enc_format(&call->answer, "</Tag>");
        }
    }
    enc_format(&call->answer, "</TagSet></Tagging>");
}

static void parts_answer(struct s3_call *call, const struct disk_object *object)
{
    enc_format(&call->answer, "<GetObjectAttributesResponse><ObjectParts>");
    for (uint32_t i = 0; i < object->part_count; i++) {
        enc_format(&call->answer, "<Part><PartNumber>%u</PartNumber><Size>%" PRId64 "</Size></Part>", i + 1, object->parts[i].size);
    }
    enc_format(&call->answer, "</ObjectParts></GetObjectAttributesResponse>");
}

bool disk_answer_object(const struct disk_request *request, struct disk_object *object)
{
    struct slice unused;
    if (disk_request_param(request, "tagging", &unused)) {
        tags_answer(request->call, object);
    } else if (disk_request_param(request, "attributes", &unused)) {
        parts_answer(request->call, object);
    } else if (disk_request_param(request, "retention", &unused) || disk_request_param(request, "legal-hold", &unused)) {
        /* These are asked for only where the headers have none, and the headers omit nothing. */
        disk_answer_refusal(request->call, 404, "NoSuchObjectLockConfiguration", "its headers have its retention and legal hold");
    } else {
        return bytes_answer(request, object);
    }
    return false;
}
