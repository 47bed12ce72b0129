/*
 * A move within a bucket is one atomic RenameObject. Everything else is a copy that is conditional on the source's ETag, which a move
 * follows with the removal of the source (move_source.h).
 *
 * CopyObject need not read an object that was uploaded in one piece. It reads any other to compute its MD5, so those are copied in parts:
 * in parallel, and with no request that takes minutes.
 */
#include "tools/cli/objects/store_copy.h"

#include "common/base/env.h"
#include "common/base/mem.h"
#include "features/remote/remote_answer.h"
#include "gateway/s3/s3_uri.h"
#include "tools/cli/objects/copy_headers.h"
#include "tools/cli/objects/move_source.h"
#include "tools/cli/objects/multipart.h"
#include "tools/cli/objects/object_head.h"

#include <inttypes.h>
#include <sys/param.h>

#define SINGLE_COPY_BYTES_MAX (UINT64_C(5) << 30)
#define REDIRECT_HEADER       "x-amz-website-redirect-location"

struct copied_part {
    struct store_copy *copy;
    unsigned number;
    uint64_t offset, size_bytes;
    char *etag;
};

struct store_copy {
    struct copy_item item;
    struct object_url source, destination;
    bool is_listed;
    uint64_t size_bytes;
    struct s3_call head; /* of the source */
    bool is_renamed;
    struct multipart multipart;
    struct copied_part *parts;
    unsigned part_count;
};

static bool is_folder_marker(const struct store_copy *copy)
{
    return object_key_is_folder(copy->source.key) && copy->size_bytes == 0;
}

static void source_attach(const struct store_copy *copy, const char *header, struct s3_call *request)
{
    const char *version_id = copy->item.batch->options.version_id;
    struct enc text = ENC_INIT;
    enc_format(&text, "/%s/", copy->source.bucket);
    s3_uri_encode(&text, slice_str(copy->source.key), true);
    if (version_id != NULL) {
        enc_format(&text, "?versionId=");
        s3_uri_encode(&text, slice_str(version_id), false);
    }
    s3_call_header(request, header, enc_slice(&text));
    enc_free(&text);
}

static void copy_source_attach(const struct store_copy *copy, struct s3_call *request)
{
    source_attach(copy, "x-amz-copy-source", request);
    s3_call_header(request, "x-amz-copy-source-if-match", s3_call_answer_header(&copy->head, "ETag"));
    request->result_element = "ETag";
    request->may_trickle = true;
}

/* An interrupt waits for the answer, because the server would finish the request anyway. */
static enum errc request_run(struct s3_session *session, struct s3_call *request, struct error *e)
{
    if (s3_session_run_to_end(session, request, e) != ERRC_OK) {
        copy_refusal_explain(request, e);
    }
    return e->code;
}

static enum errc object_headers(struct store_copy *copy, struct s3_session *session, struct s3_call *request, struct error *e)
{
    const char *storage_class = copy->item.batch->options.storage_class;
    const struct slice redirect = s3_call_answer_header(&copy->head, REDIRECT_HEADER);
    if (storage_class != NULL) {
        s3_call_header(request, "x-amz-storage-class", slice_str(storage_class));
    }
    if (redirect.len > 0) {
        s3_call_header(request, REDIRECT_HEADER, redirect);
    }
    return copy_headers_encryption(&copy->item, session, &copy->destination, &copy->head, request, e);
}

/* ---- in one request ---- */

/* UNSUPPORTED: the object has too many pieces for one commit. */
static enum errc object_rename(struct store_copy *copy, struct s3_session *session, struct error *e)
{
    uint64_t token[2]; /* lets the server recognize a request that is repeated after a lost answer */
    env_random(env_real(), token, sizeof(token));
    S3_CALL(request, "PUT", slice_str(copy->destination.bucket), slice_str(copy->destination.key));
    s3_call_param(&request, "renameObject", SLICE_EMPTY);
    s3_call_header(&request, "x-amz-client-token", slice_str(arena_format(&request.arena, "%" PRIx64 "-%" PRIx64, token[0], token[1])));
    source_attach(copy, "x-amz-rename-source", &request);
    copy_item_guard(&copy->item, &request);
    copy->is_renamed = request_run(session, &request, e) == ERRC_OK;
    if (request.status == 400 && strstr(e->text, "too many pieces") != NULL) {
        e->code = ERRC_UNSUPPORTED;
    }
    return e->code;
}

static enum errc object_copy(struct store_copy *copy, struct s3_session *session, struct error *e)
{
    const struct copy_options *options = &copy->item.batch->options;
    S3_CALL(request, "PUT", slice_str(copy->destination.bucket), slice_str(copy->destination.key));
    if (options->content_type != NULL) {
        s3_call_header(&request, "x-amz-metadata-directive", slice_str("REPLACE"));
        if (copy_headers_metadata(options, &copy->head, &request, e) != ERRC_OK) {
            return e->code;
        }
    }
    copy_source_attach(copy, &request);
    copy_item_guard(&copy->item, &request);
    return object_headers(copy, session, &request, e) == ERRC_OK ? request_run(session, &request, e) : e->code;
}

/* ---- the end ---- */

static void parts_complete(struct store_copy *copy, struct s3_session *session)
{
    struct enc parts = ENC_INIT;
    struct checksum_value whole = { .kind = CHECKSUM_NONE };
    for (unsigned i = 0; i < copy->part_count; i++) {
        multipart_part_list(&parts, copy->parts[i].number, copy->parts[i].etag);
    }
    const struct slice stored = s3_call_answer_header(&copy->head, checksum_header(MULTIPART_CHECKSUM));
    const bool has_checksum = stored.len > 0 && checksum_parse(MULTIPART_CHECKSUM, stored, &whole);
    multipart_complete(&copy->multipart, session, enc_slice(&parts), has_checksum ? &whole : NULL);
    enc_free(&parts);
}

static void copy_release(struct store_copy *copy, struct s3_session *session)
{
    struct copy_item *item = &copy->item;
    if (!copy_item_release(item)) {
        return;
    }
    if (copy->multipart.id != NULL && copy_item_goes_on(item)) {
        parts_complete(copy, session);
    }
    if (copy->multipart.id != NULL && item->has_failed) {
        multipart_abort(&copy->multipart, session);
    }
    if (item->batch->options.is_move && !item->has_failed && !copy->is_renamed) {
        move_source_delete(item, session, &copy->source, s3_call_answer_header(&copy->head, "ETag"),
                           s3_call_answer_header(&copy->head, "Last-Modified"));
    }
    copy_item_end(item, copy->size_bytes);
    for (unsigned i = 0; i < copy->part_count; i++) {
        mem_free(copy->parts[i].etag);
    }
    s3_call_end(&copy->head);
    mem_free(copy->parts);
    mem_free(copy->multipart.id);
    mem_free(copy);
}

/* ---- in parts ---- */

static void part_run(struct s3_session *session, void *data)
{
    struct copied_part *part = data;
    struct store_copy *copy = part->copy;
    struct error e = ERROR_INIT;
    struct s3_call request;
    multipart_part_init(&copy->multipart, &request, part->number);
    copy_source_attach(copy, &request);
    const char *span = arena_format(&request.arena, "bytes=%" PRIu64 "-%" PRIu64, part->offset, part->offset + part->size_bytes - 1);
    s3_call_header(&request, "x-amz-copy-source-range", slice_str(span));
    if (request_run(session, &request, &e) == ERRC_OK) {
        const struct slice etag = s3_xml_child_text(remote_answer_tree(enc_slice(&request.answer), &request.arena), "ETag");
        part->etag = mem_format("%.*s", (int)etag.len, (const char *)etag.data);
        copy_batch_progress(copy->item.batch, (int64_t)part->size_bytes);
    } else {
        copy_item_fail(&copy->item, &e);
    }
    s3_call_end(&request);
    copy_release(copy, session);
}

static enum errc parts_begin(struct store_copy *copy, struct s3_session *session, struct error *e)
{
    struct s3_call request;
    multipart_create_init(&copy->multipart, &request);
    if (copy_headers_metadata(&copy->item.batch->options, &copy->head, &request, e) == ERRC_OK &&
        copy_headers_tags(&copy->item, session, &copy->source, &request, e) == ERRC_OK &&
        object_headers(copy, session, &request, e) == ERRC_OK) {
        multipart_create(&copy->multipart, session, &request);
    }
    s3_call_end(&request);
    return e->code;
}

static enum errc parts_copy(struct store_copy *copy, struct s3_session *session, struct error *e)
{
    if (parts_begin(copy, session, e) != ERRC_OK) {
        return e->code;
    }
    const uint64_t part_bytes = multipart_part_bytes(copy->item.batch, copy->size_bytes);
    copy->parts = mem_alloc((copy->size_bytes / part_bytes + 1) * sizeof(copy->parts[0]));
    for (uint64_t offset = 0; offset < copy->size_bytes && copy_item_goes_on(&copy->item); offset += part_bytes) {
        struct copied_part *part = &copy->parts[copy->part_count++];
        *part = (struct copied_part){
            .copy = copy, .number = copy->part_count, .offset = offset, .size_bytes = MIN(part_bytes, copy->size_bytes - offset)
        };
        copy_item_submit(&copy->item, session, part_run, part);
    }
    return ERRC_OK;
}

/* ---- choosing the way ---- */

static bool is_rename(const struct store_copy *copy)
{
    return copy->item.batch->options.is_move && strcmp(copy->source.bucket, copy->destination.bucket) == 0;
}

static bool needs_parts(const struct store_copy *copy)
{
    const struct slice etag = s3_call_answer_header(&copy->head, "ETag");
    const bool has_parts = memchr(etag.data, '-', etag.len) != NULL;
    return copy->size_bytes > (has_parts ? copy->item.batch->options.part_bytes : SINGLE_COPY_BYTES_MAX);
}

static enum errc source_describe(struct store_copy *copy, struct s3_session *session, struct error *e)
{
    struct copy_batch *batch = copy->item.batch;
    if (object_head_read(session, &copy->source, batch->options.version_id, &copy->head, e) != ERRC_OK) {
        return e->code;
    }
    copy->size_bytes = object_head_bytes(&copy->head);
    if (!copy->is_listed) {
        batch->expected_bytes += copy->size_bytes;
    }
    return batch->options.is_move ? move_source_lock_check(&copy->head, e) : ERRC_OK;
}

/* A rename does not need the object's encryption key, but a HEAD does. */
static enum errc rename_without_head(struct store_copy *copy, struct s3_session *session, struct error *e)
{
    const bool may_lack_key = copy->head.status == 400 || copy->head.status == 403;
    if (!is_rename(copy) || !may_lack_key || copy->destination.key[0] == '\0') {
        return e->code;
    }
    error_clear(e);
    return object_rename(copy, session, e);
}

static enum errc object_transfer(struct store_copy *copy, struct s3_session *session, struct error *e)
{
    if (copy->destination.key[0] == '\0') {
        return is_folder_marker(copy) ? ERRC_OK : error_set(e, ERRC_CONFLICT, "the key ends in a slash but has data, so it needs a name");
    }
    if (is_rename(copy) && object_rename(copy, session, e) != ERRC_UNSUPPORTED) {
        return e->code;
    }
    error_clear(e);
    return needs_parts(copy) ? parts_copy(copy, session, e) : object_copy(copy, session, e);
}

static enum errc copy_attempt(struct store_copy *copy, struct s3_session *session, struct error *e)
{
    if (source_describe(copy, session, e) != ERRC_OK) {
        if (rename_without_head(copy, session, e) != ERRC_OK && !copy->is_listed) {
            object_name_explain(session, &copy->source, "add -r", e);
        }
        return e->code;
    }
    if (object_transfer(copy, session, e) == ERRC_EXISTS && is_folder_marker(copy)) { /* folders merge */
        error_clear(e);
    }
    if (e->code == ERRC_OK && copy->parts == NULL) {
        copy_batch_progress(copy->item.batch, (int64_t)copy->size_bytes);
    }
    return e->code;
}

static void copy_run(struct s3_session *session, void *data)
{
    struct store_copy *copy = data;
    struct error e = ERROR_INIT;
    if (copy_item_goes_on(&copy->item) && copy_attempt(copy, session, &e) != ERRC_OK) {
        copy_item_fail(&copy->item, &e);
    }
    copy_release(copy, session);
}

void store_copy_start(struct copy_batch *batch, const struct store_copy_order *order)
{
    struct store_copy *copy = mem_alloc(sizeof(*copy));
    *copy = (struct store_copy){
        .source = *order->source, .destination = *order->destination, .is_listed = order->is_listed, .size_bytes = order->listed_bytes
    };
    copy->multipart = (struct multipart){ .item = &copy->item, .url = &copy->destination };
    copy_item_init(&copy->item, batch, mem_format("s3://%s/%s", copy->source.bucket, copy->source.key));
    if (is_rename(copy) || (order->is_listed && order->listed_bytes <= batch->options.part_bytes)) {
        task_pool_submit(batch->pool, batch->main_session, copy_run, copy);
    } else { /* only the main thread can spread parts over the workers */
        copy_run(batch->main_session, copy);
    }
}
