/*
 * The first range gives the object's size and ETag, and all later requests are conditional on that ETag. Workers fetch ranges into memory
 * and then take turns to write them in order, which suits pipes and every kind of checksum. Tasks start in order, so the range whose turn
 * it is always has a worker.
 */
#include "tools/cli/objects/file_download.h"

#include "common/base/mem.h"
#include "features/remote/remote_answer.h"
#include "tools/cli/objects/download_check.h"
#include "tools/cli/objects/move_source.h"
#include "tools/cli/objects/object_head.h"

#include <inttypes.h>
#include <sys/param.h>

struct file_download {
    struct copy_item item;
    struct object_url url;
    int root_fd;
    char *path;
    bool is_listed;
    char *etag, *modified; /* NULL until the first answer */
    uint64_t size_bytes;

    pthread_mutex_t lock; /* of what follows */
    pthread_cond_t turn_changed;
    uint64_t turn_offset;
    struct download_check check;
    struct local_file file;
};

struct range {
    struct file_download *download;
    uint64_t offset, size_bytes, received_bytes;
    uint8_t *buffer;
};

/* ---- requests ---- */

static void request_init(const struct file_download *download, struct s3_call *request, const char *method)
{
    const char *version_id = download->item.batch->options.version_id;
    s3_call_for(request, method, &download->url);
    s3_call_header(request, "x-amz-checksum-mode", slice_str("ENABLED"));
    if (version_id != NULL) {
        s3_call_param(request, "versionId", slice_str(version_id));
    }
    if (download->etag != NULL) {
        s3_call_header(request, "If-Match", slice_str(download->etag));
    }
    request->result_header = "ETag";
}

static enum errc request_run(const struct file_download *download, struct s3_session *session, struct s3_call *request, struct error *e)
{
    const enum errc rc = s3_session_run(session, request, e);
    if (download->etag != NULL && (request->status == 412 || request->status == 404 || request->status == 416)) {
        error_clear(e);
        return error_set(e, ERRC_CONFLICT, "the object changed during the download");
    }
    return rc;
}

static bool body_take(void *data, struct slice bytes)
{
    static const struct error too_long = { .code = ERRC_CORRUPT, .text = "the server sent more than the requested range" };
    struct range *range = data;
    struct copy_item *item = &range->download->item;
    if (bytes.len > range->size_bytes - range->received_bytes) {
        copy_item_fail(item, &too_long);
        return false;
    }
    memcpy(range->buffer + range->received_bytes, bytes.data, bytes.len);
    range->received_bytes += bytes.len;
    copy_batch_progress(item->batch, (int64_t)bytes.len);
    return !item->has_failed;
}

static bool body_rewind(void *data)
{
    struct range *range = data;
    copy_batch_progress(range->download->item.batch, -(int64_t)range->received_bytes);
    range->received_bytes = 0;
    return true;
}

/* The caller ends the request. */
static enum errc range_fetch(struct range *range, struct s3_session *session, struct s3_call *request, struct error *e)
{
    request_init(range->download, request, "GET");
    const char *span = arena_format(&request->arena, "bytes=%" PRIu64 "-%" PRIu64, range->offset, range->offset + range->size_bytes - 1);
    s3_call_header(request, "Range", slice_str(span));
    range->buffer = mem_alloc(range->size_bytes);
    request->on_body = body_take;
    request->rewind = body_rewind;
    request->data = range;
    return request_run(range->download, session, request, e);
}

/* ---- writing ---- */

static enum errc next_part_measure(struct file_download *download, struct s3_session *session, struct error *e)
{
    struct s3_call request;
    uint64_t size_bytes = 0;
    request_init(download, &request, "HEAD");
    s3_call_param(&request, "partNumber", slice_str(arena_format(&request.arena, "%u", download->check.part_number + 1)));
    enum errc rc = request_run(download, session, &request, e);
    if (rc == ERRC_OK && (!remote_answer_number(s3_call_answer_header(&request, "Content-Length"), &size_bytes) || size_bytes == 0)) {
        rc = error_set(e, ERRC_CORRUPT, "the server did not report the size of a part");
    }
    download_check_begin_part(&download->check, size_bytes);
    s3_call_end(&request);
    return rc;
}

/* The last range is written only after the verification, so that a pipe never receives a damaged object in full. */
static enum errc range_write(const struct range *range, struct s3_session *session, struct error *e)
{
    struct file_download *download = range->download;
    const struct slice bytes = slice_of(range->buffer, range->received_bytes);
    if (range->received_bytes != range->size_bytes) {
        return error_set(e, ERRC_CORRUPT, "the server did not send the requested range");
    }
    for (struct slice rest = bytes; rest.len > 0; rest = download_check_feed(&download->check, rest)) {
        if (download->check.part_left_bytes == 0 && next_part_measure(download, session, e) != ERRC_OK) {
            return e->code;
        }
    }
    if (range->offset + range->size_bytes == download->size_bytes && download_check_verify(&download->check, e) != ERRC_OK) {
        return e->code;
    }
    return local_file_write(&download->file, bytes, e);
}

/* A range that has failed takes its turn too, because later ranges wait for it. */
static void range_deliver(struct range *range, struct s3_session *session)
{
    struct file_download *download = range->download;
    struct error e = ERROR_INIT;
    (void)pthread_mutex_lock(&download->lock);
    while (download->turn_offset != range->offset) {
        (void)pthread_cond_wait(&download->turn_changed, &download->lock);
    }
    if (copy_item_goes_on(&download->item) && range_write(range, session, &e) != ERRC_OK) {
        copy_item_fail(&download->item, &e);
    }
    download->turn_offset += range->size_bytes;
    (void)pthread_cond_broadcast(&download->turn_changed);
    (void)pthread_mutex_unlock(&download->lock);
    mem_free(range->buffer);
}

static void source_remove(struct file_download *download, struct s3_session *session)
{
    struct error e = ERROR_INIT;
    if (local_file_sync_name(&download->file, &e) != ERRC_OK) {
        copy_item_fail(&download->item, &e);
        return;
    }
    move_source_delete(&download->item, session, &download->url, slice_str(download->etag), slice_str(download->modified));
}

static void download_release(struct file_download *download, struct s3_session *session)
{
    struct copy_item *item = &download->item;
    struct error e = ERROR_INIT;
    if (!copy_item_release(item)) {
        return;
    }
    if (!item->has_failed && local_file_commit(&download->file, &e) != ERRC_OK) {
        copy_item_fail(item, &e);
    }
    if (!item->has_failed && item->batch->options.is_move) {
        source_remove(download, session);
    }
    if (!item->has_failed && download->check.expected.kind == CHECKSUM_NONE) {
        item->batch->unverified_count++;
    }
    local_file_close(&download->file);
    download_check_done(&download->check);
    copy_item_end(item, download->size_bytes);
    mem_free(download->etag);
    mem_free(download->modified);
    mem_free(download->path);
    mem_free(download);
}

/* ---- tasks ---- */

static void range_run(struct s3_session *session, void *data)
{
    struct range *range = data;
    struct error e = ERROR_INIT;
    struct s3_call request;
    if (range_fetch(range, session, &request, &e) != ERRC_OK) {
        copy_item_fail(&range->download->item, &e);
    }
    s3_call_end(&request);
    range_deliver(range, session);
    download_release(range->download, session);
    mem_free(range);
}

static bool is_whole_object(const struct range *first, struct s3_call *answer)
{
    const char *whole = arena_format(&answer->arena, "bytes 0-%" PRIu64 "/%" PRIu64, first->received_bytes - 1, first->received_bytes);
    return answer->status == 200 || slice_equal_str(s3_call_answer_header(answer, "Content-Range"), whole);
}

static enum errc version_note(struct file_download *download, const struct s3_call *answer, struct error *e)
{
    const struct slice etag = s3_call_answer_header(answer, "ETag"), modified = s3_call_answer_header(answer, "Last-Modified");
    download->etag = mem_strndup((const char *)etag.data, etag.len);
    download->modified = mem_format("%.*s", (int)modified.len, (const char *)modified.data);
    return download->item.batch->options.is_move ? move_source_lock_check(answer, e) : ERRC_OK;
}

/* Only an answer about the whole object has its checksum. */
static enum errc object_describe(struct file_download *download, struct s3_session *session, struct error *e)
{
    struct s3_call request;
    request_init(download, &request, "HEAD");
    enum errc rc = request_run(download, session, &request, e);
    if (rc == ERRC_OK && !remote_answer_number(s3_call_answer_header(&request, "Content-Length"), &download->size_bytes)) {
        rc = error_set(e, ERRC_CORRUPT, "the server did not report the object's size");
    }
    if (rc == ERRC_OK && download->etag == NULL) {
        rc = version_note(download, &request, e);
    }
    download_check_init(&download->check, &request);
    s3_call_end(&request);
    return rc;
}

static enum errc first_answer_read(const struct range *first, struct s3_session *session, struct s3_call *answer, struct error *e)
{
    struct file_download *download = first->download;
    if (version_note(download, answer, e) != ERRC_OK) {
        return e->code;
    }
    if (!is_whole_object(first, answer)) {
        return object_describe(download, session, e);
    }
    download->size_bytes = first->received_bytes;
    download_check_init(&download->check, answer);
    return ERRC_OK;
}

static enum errc first_range_fetch(struct range *first, struct s3_session *session, struct error *e)
{
    struct s3_call request;
    enum errc rc = range_fetch(first, session, &request, e);
    if (rc == ERRC_OK) {
        rc = first_answer_read(first, session, &request, e);
    } else if (request.status == 416) { /* an empty object has no first byte */
        error_clear(e);
        rc = object_describe(first->download, session, e);
    } else if (!first->download->is_listed) {
        object_name_explain(session, &first->download->url, "add -r to 'cairn cp' or 'cairn mv'", e);
    }
    first->size_bytes = MIN(first->size_bytes, first->download->size_bytes);
    s3_call_end(&request);
    return rc;
}

static enum errc destination_open(struct file_download *download, struct error *e)
{
    if (download->root_fd < 0) {
        return local_file_open(&download->file, download->path, e);
    }
    if (object_key_is_folder(download->path) && download->size_bytes > 0) {
        return error_set(e, ERRC_DENIED, "the key ends in a slash but has data: read it with 'cairn cat'");
    }
    return local_file_open_below(&download->file, download->root_fd, download->path, e);
}

static void download_run(struct s3_session *session, void *data)
{
    struct file_download *download = data;
    struct copy_item *item = &download->item;
    const uint64_t range_bytes = item->batch->options.part_bytes;
    struct range first = { .download = download, .size_bytes = range_bytes };
    struct error e = ERROR_INIT;
    if (copy_item_goes_on(item) && (first_range_fetch(&first, session, &e) != ERRC_OK || destination_open(download, &e) != ERRC_OK)) {
        copy_item_fail(item, &e);
    }
    if (!download->is_listed) {
        item->batch->expected_bytes += download->size_bytes;
    }
    range_deliver(&first, session);
    for (uint64_t offset = range_bytes; offset < download->size_bytes && copy_item_goes_on(item); offset += range_bytes) {
        struct range *range = mem_alloc(sizeof(*range));
        *range = (struct range){ .download = download, .offset = offset, .size_bytes = MIN(range_bytes, download->size_bytes - offset) };
        copy_item_submit(item, session, range_run, range);
    }
    download_release(download, session);
}

void file_download_start(struct copy_batch *batch, const struct download_order *order)
{
    struct file_download *download = mem_alloc(sizeof(*download));
    *download = (struct file_download){
        .url = *order->url,
        .root_fd = order->root_fd,
        .path = mem_strdup(order->path),
        .is_listed = order->is_listed,
        .lock = PTHREAD_MUTEX_INITIALIZER,
        .turn_changed = PTHREAD_COND_INITIALIZER,
        .file = LOCAL_FILE_INIT,
    };
    download->file.keeps_existing = batch->options.keeps_existing;
    copy_item_init(&download->item, batch, mem_format("s3://%s/%s", order->url->bucket, order->url->key));
    if (order->is_listed && order->listed_bytes <= batch->options.part_bytes) {
        task_pool_submit(batch->pool, batch->main_session, download_run, download);
    } else { /* only the main thread can spread ranges over the workers */
        download_run(batch->main_session, download);
    }
}
