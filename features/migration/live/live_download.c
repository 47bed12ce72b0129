#include "features/migration/live/live_download.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "features/migration/copy/download_sums.h"

#define PIECE_BYTES (256U << 10)
#define ARENA_BYTES (1U << 20)

struct migration_download {
    struct live_step step;
    struct migration_range range;
    struct arena arena;
    bool is_reading, is_closed;

    /* The worker owns these while is_reading is set. */
    bool has_place; /* it counts in the lane's downloads */
    uint64_t left_bytes;
    struct slice unread; /* in the source's memory */
    struct buffer *piece;
    struct download_sums sums;
};

static enum errc download_begin(struct migration_download *download, struct error *e)
{
    const struct migration_range *range = &download->range;
    const struct source_request request = { .bucket = download->step.migration.source_bucket,
                                            .key = range->key,
                                            .version_id = range->version_id,
                                            .etag = range->etag,
                                            .first = range->first,
                                            .length = range->length < range->object_bytes ? range->length : 0 };
    struct source_object object;
    enum errc rc = live_step_connect(&download->step, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = source_get(download->step.source, &request, &download->arena, &object, e);
    if (rc == ERRC_OK && (object.size != range->object_bytes || object.first != range->first || object.length != range->length)) {
        return error_set(e, ERRC_CORRUPT, "the source sent other bytes than were requested");
    }
    if (rc == ERRC_OK) {
        download_sums_init(&download->sums, &object);
    }
    return rc;
}

static enum errc piece_fill(struct migration_download *download, struct error *e)
{
    const size_t wanted = download->left_bytes < PIECE_BYTES ? download->left_bytes : PIECE_BYTES;
    struct buffer *piece = download->piece = buffer_new(wanted);
    while (piece->len < wanted) {
        const enum errc rc = download->unread.len == 0 ? remote_read(download->step.source, &download->unread, e) : ERRC_OK;
        if (rc != ERRC_OK) {
            return rc;
        }
        if (download->unread.len == 0) {
            return error_set(e, ERRC_CORRUPT, "the source ended an object early");
        }
        const size_t bytes = download->unread.len < wanted - piece->len ? download->unread.len : wanted - piece->len;
        memcpy(piece->data + piece->len, download->unread.data, bytes);
        piece->len += bytes;
        download->unread = slice_skip(download->unread, bytes);
    }
    download->left_bytes -= wanted;
    download_sums_add(&download->sums, buffer_slice(piece));
    if (download->left_bytes > 0) {
        return ERRC_OK;
    }
    /* Reading the end leaves the connection ready for another request. After a mismatch, the client never gets this last piece. */
    const enum errc rc = remote_read(download->step.source, &download->unread, e);
    return rc == ERRC_OK ? download_sums_check(&download->sums, e) : rc;
}

static enum errc download_work(struct live_step *step, struct error *e)
{
    struct migration_download *download = container_of(step, struct migration_download, step);
    if (download->has_place) {
        return piece_fill(download, e);
    }
    download->has_place = true;
    if (atomic_fetch_add(&step->lane->download_count, 1) >= LIVE_DOWNLOADS_MAX) {
        return error_set(e, ERRC_LIMIT, "too many objects are being read from the sources of migrations");
    }
    const enum errc rc = download_begin(download, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    return piece_fill(download, e);
}

static void download_free(struct migration_download *download)
{
    if (download->has_place) {
        (void)atomic_fetch_sub(&download->step.lane->download_count, 1);
    }
    live_step_end(&download->step);
    download_sums_done(&download->sums);
    buffer_unref(download->piece);
    arena_done(&download->arena);
    mem_free(download);
}

static void on_piece(struct live_step *step)
{
    struct migration_download *download = container_of(step, struct migration_download, step);
    download->is_reading = false;
    if (download->is_closed) {
        download_free(download);
    } else {
        download->range.on_ready(download->range.data);
    }
}

struct migration_download *live_download_open(struct live_lane *lane, const struct migration_range *range)
{
    struct migration_download *download = mem_zalloc(sizeof(*download));
    arena_init(&download->arena, ARENA_BYTES);
    download->step = (struct live_step){
        .lane = lane, .bucket_id = range->bucket_id, .executor = range->executor, .work = download_work, .done = on_piece
    };
    download->range = *range;
    download->range.key = arena_copy(&download->arena, range->key);
    download->range.version_id = arena_copy(&download->arena, range->version_id);
    download->range.etag = arena_copy(&download->arena, range->etag);
    download->left_bytes = range->length;
    return download;
}

enum errc live_download_next(struct migration_download *download, struct slice *ret_bytes, struct buffer **ret_buffer)
{
    ASSERT(!download->is_reading);
    if (download->step.error.code != ERRC_OK) {
        return download->step.error.code;
    }
    if (download->piece == NULL && download->left_bytes > 0) {
        download->is_reading = true;
        live_step_run(&download->step);
        return ERRC_WOULD_BLOCK;
    }
    *ret_bytes = download->piece != NULL ? buffer_slice(download->piece) : SLICE_EMPTY;
    *ret_buffer = download->piece;
    download->piece = NULL;
    return ERRC_OK;
}

const struct error *live_download_error(const struct migration_download *download)
{
    return &download->step.error;
}

void live_download_close(struct migration_download *download)
{
    download->is_closed = true;
    if (!download->is_reading) {
        download_free(download);
    }
}
