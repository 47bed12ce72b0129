#include "gateway/request/object/object_stream.h"

#include "common/base/assert.h"
#include "gateway/request/request_migration.h"

#define SEND_PARTS_MAX 16    /* pieces of one write */
#define SLOW_BYTES (64u << 10) /* as of uploads: less than this in each of so many checks is slow (object_writer.c) */
#define SLOW_CHECKS_MAX 5

#define SEND_DECRYPTED_PARTS_MAX 2 /* pieces are decrypted as they are gathered, and two stay in the processor's cache */

void object_stream_pin(struct object_stream *stream)
{
    session_read_begin(request_store(stream->request)->session, &stream->pin);
    stream->pinned = true;
}

void object_stream_pin_at(struct object_stream *stream, uint64_t index)
{
    if (stream->pinned) {
        session_read_at(request_store(stream->request)->session, &stream->pin, index);
    }
}

void object_stream_unpin(struct object_stream *stream)
{
    if (stream->pinned) {
        session_read_end(request_store(stream->request)->session, &stream->pin);
        stream->pinned = false;
    }
}

static struct migration_caller *migration_of(const struct object_stream *stream)
{
    return request_config(stream->request)->migration_caller;
}

bool object_stream_is_open(const struct object_stream *stream)
{
    return stream->reader != NULL || stream->download != NULL;
}

enum errc object_stream_next(struct object_stream *stream, struct slice *ret_bytes, struct buffer **ret_buffer)
{
    if (stream->download != NULL) {
        return migration_of(stream)->next(stream->download, ret_bytes, ret_buffer);
    }
    return object_reader_next(stream->reader, ret_bytes, ret_buffer);
}

void object_stream_close(struct object_stream *stream)
{
    if (stream->download != NULL) {
        timer_stop(stream->request->executor, &stream->check_timer);
        migration_of(stream)->close(stream->download);
        stream->download = NULL;
    }
    if (stream->reader != NULL) {
        timer_stop(stream->request->executor, &stream->check_timer);
        object_reader_close(stream->reader);
        stream->reader = NULL;
    }
    if (stream->unpaid.bytes.len > 0) {
        buffer_unref(stream->unpaid.buffer);
        stream->unpaid.bytes = SLICE_EMPTY;
    }
    object_stream_unpin(stream);
}

static void stream_cut(struct object_stream *stream)
{
    (stream->section != NULL ? stream->section->cut : request_cut)(stream->request);
}

/* ---- data from the nodes ---- */

static void stream_pump(struct object_stream *stream);

static void stream_sent(void *data, struct http_request *http, enum errc code)
{
    (void)http;
    struct object_stream *stream = data;
    stream->writing = false;
    if (code != ERRC_OK) {
        stream_cut(stream); /* the client left, or takes nothing any more */
        return;
    }
    if (stream->reader != NULL) {
        object_reader_repay(stream->reader);
    }
    stream_pump(stream);
}

static void section_write(struct object_stream *stream, const struct http_part *parts, size_t count, bool is_first)
{
    struct object_section *section = stream->section;
    struct http_part all[SEND_PARTS_MAX + 1] = { { section->preamble, NULL } };
    size_t all_count = is_first ? 1 : 0;
    for (size_t i = 0; i < count; i++) {
        section->crc = crc32_ieee_update(section->crc, parts[i].bytes.data, parts[i].bytes.len);
        all[all_count++] = parts[i];
    }
    http_body_write(stream->request->http, all, all_count, stream_sent, stream);
}

static void stream_write(struct object_stream *stream, const struct http_part *parts, size_t count)
{
    const bool is_first = !stream->started;
    stream->started = stream->writing = true;
    request_meter_progress(stream->request);
    if (stream->section != NULL) {
        section_write(stream, parts, count, is_first);
        return;
    }
    if (is_first) {
        stream->start(stream->request);
    }
    http_body_write(stream->request->http, parts, count, stream_sent, stream);
}

static void stream_ready(void *data)
{
    struct object_stream *stream = data;
    stream->reading = false;
    stream_pump(stream);
}

void object_stream_fail(struct object_stream *stream, enum errc code)
{
    struct request *r = stream->request;
    struct error story;
    if (stream->download != NULL) {
        story = request_migration_error(r, migration_of(stream)->error(stream->download));
        code = story.code;
    } else {
        story = *object_reader_error(stream->reader);
    }
    if (stream->section != NULL ? stream->started : r->replied) {
        request_cause_errc(r, code, &story);
        stream_cut(stream);
        return;
    }
    request_fail_errc(r, code, &story);
}

static void parts_drop(struct http_part *parts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        buffer_unref(parts[i].buffer);
    }
}

static void stream_paid(void *data)
{
    stream_pump(data);
}

/* As much of the piece as the caller's rate allows now, with a reference; false: nothing. */
static bool part_take(struct object_stream *stream, struct http_part *ret_part)
{
    struct http_part *unpaid = &stream->unpaid;
    size_t bytes = request_rate_allow(stream->request, unpaid->bytes.len, stream_paid, stream);
    if (bytes == 0) {
        return false;
    }
    bool is_all = bytes == unpaid->bytes.len;
    *ret_part = (struct http_part){ slice_of(unpaid->bytes.data, bytes), is_all ? unpaid->buffer : buffer_ref(unpaid->buffer) };
    unpaid->bytes = slice_skip(unpaid->bytes, bytes);
    stream->sent += bytes;
    return true;
}

/* Gathers what is at hand, and may go. */
static enum errc parts_gather(struct object_stream *stream, struct http_part *parts, size_t *ret_count)
{
    enum errc code = ERRC_OK;
    const size_t count_max = request_seal_of(&stream->seal) != NULL ? SEND_DECRYPTED_PARTS_MAX : SEND_PARTS_MAX;
    *ret_count = 0;
    while (*ret_count < count_max && !stream->at_end) {
        if (stream->unpaid.bytes.len == 0) {
            struct http_part piece;
            code = object_stream_next(stream, &piece.bytes, &piece.buffer);
            if (code != ERRC_OK) {
                break;
            }
            stream->unpaid = piece;
            stream->at_end = piece.bytes.len == 0;
        }
        if (stream->at_end || !part_take(stream, &parts[*ret_count])) {
            break;
        }
        (*ret_count)++;
    }
    return code;
}

/* Runs when neither the reader's nor HTTP's callback is due. Both may be at once: what is at hand is sent
 * while the reader waits for more. */
static void stream_pump(struct object_stream *stream)
{
    struct http_part parts[SEND_PARTS_MAX];
    size_t count;
    if (stream->reading || stream->writing) {
        return;
    }
    enum errc code = parts_gather(stream, parts, &count);
    if (code != ERRC_OK && code != ERRC_WOULD_BLOCK) {
        parts_drop(parts, count);
        object_stream_fail(stream, code);
        return;
    }
    stream->reading = code == ERRC_WOULD_BLOCK;
    if (count > 0) {
        stream_write(stream, parts, count);
        parts_drop(parts, count); /* HTTP has its own references */
    } else if (stream->at_end) {
        ASSERT(stream->sent == stream->length);
        (stream->section != NULL ? stream->section->finish : request_finish)(stream->request);
    } else if (stream->reading && stream->reader != NULL) {
        object_reader_repay(stream->reader); /* no write is under way that would do it */
    }
}

/* The memory of all downloads is bounded. Clients that hardly take what they asked for must not keep it while others have
 * nothing to send: as with slow uploads, they are cut, but only then. */
bool object_stream_hinders(struct object_stream *stream, bool is_waiting, uint64_t taken)
{
    struct data_store *store = request_store(stream->request);
    stream->slow_checks = is_waiting && taken - stream->acked < SLOW_BYTES ? stream->slow_checks + 1 : 0;
    stream->acked = taken;
    if (stream->download != NULL) {
        return stream->slow_checks >= SLOW_CHECKS_MAX && migration_of(stream)->is_pressed(migration_of(stream));
    }
    return stream->slow_checks >= SLOW_CHECKS_MAX &&
           (data_budget_pressed(&store->read_budget) || data_budget_pressed(&store->small_read_budget) ||
            (stream->reader != NULL && object_reader_holds_up_tier(stream->reader)));
}

static void stream_check(struct task *task)
{
    struct object_stream *stream = container_of(container_of(task, struct timer, task), struct object_stream, check_timer);
    struct request *r = stream->request;
    if (object_stream_hinders(stream, stream->writing || stream->unpaid.bytes.len > 0, http_acked_bytes(r->http))) {
        stream_cut(stream);
        return;
    }
    timer_start(r->executor, &stream->check_timer, OBJECT_STREAM_CHECK_MS);
}

static void download_open(struct object_stream *stream, const struct meta_object_reply *reply, const struct s3_range *range,
                          void (*on_ready)(void *data), void *data)
{
    struct request *r = stream->request;
    const bool has_versions = reply->bucket.versioning != META_VERSIONING_UNSET;
    const struct migration_range wanted = { .bucket_id = reply->bucket.id,
                                            .key = r->s3.key,
                                            .version_id = has_versions ? request_version_text(r, &reply->row) : SLICE_EMPTY,
                                            .etag = reply->row.etag,
                                            .first = range->offset,
                                            .length = range->len,
                                            .object_bytes = reply->row.size,
                                            .executor = r->executor,
                                            .on_ready = on_ready,
                                            .data = data };
    stream->download = migration_of(stream)->open(migration_of(stream), &wanted);
    object_stream_unpin(stream);
}

void object_stream_open(struct object_stream *stream, const struct meta_object_reply *reply, const struct meta_query *more,
                        const struct s3_range *range, void (*on_ready)(void *data), void *data)
{
    struct request *r = stream->request;
    if (migration_row_is_at_source(&reply->row)) {
        download_open(stream, reply, range, on_ready, data);
        return;
    }
    struct object_reader_params params = {
        .session = stream->pin.session,
        .executor = r->executor,
        .span = r->span,
        .first = range->offset,
        .length = range->len,
        .index = reply->index,
        .extent_count = reply->extent_count,
        .extents = reply->extents,
        .extents_until = reply->extents_until,
        .more = more,
        .seal = request_seal_of(&stream->seal),
        .cache = request_config(r)->edge_cache,
        .nonce = reply->row.nonce,
        .is_for_client = true,
        .account_tag = request_account_tag(r),
        .on_ready = on_ready,
        .data = data,
    };
    stream->reader = object_reader_open(request_store(r), &params);
    object_stream_unpin(stream); /* the reader has its own */
}

static void stream_read(struct object_stream *stream, const struct meta_object_reply *reply, const struct meta_query *more,
                        const struct s3_range *range)
{
    object_stream_open(stream, reply, more, range, stream_ready, stream);
    if (stream->reader != NULL) {
        object_reader_lend(stream->reader);
    }
    stream->check_timer.task.run = stream_check;
    timer_start(stream->request->executor, &stream->check_timer, OBJECT_STREAM_CHECK_MS);
    stream_pump(stream);
}

/* ---- data in the record ---- */

static void stream_inline(struct object_stream *stream, struct slice bytes)
{
    object_stream_unpin(stream); /* they are here, however long the client takes */
    if (bytes.len != stream->length) {
        request_fail_with(stream->request, S3_ERROR_INTERNAL_ERROR, "The object's metadata record is missing its inline data.");
        return;
    }
    request_rate_whole(stream->request);
    stream->at_end = true;
    stream->sent = bytes.len;
    struct http_part part = { bytes, NULL }; /* lives until the request ends, after on_written */
    stream_write(stream, &part, 1);
}

void object_stream_send(struct object_stream *stream, const struct meta_object_reply *reply, const struct meta_query *more,
                        const struct s3_range *range, request_step *start)
{
    ASSERT(range->len > 0);
    if (!request_rate_download(stream->request, range->len)) {
        return;
    }
    stream->start = start;
    stream->length = range->len;
    if (reply->inline_bytes.len > 0) {
        stream_inline(stream, reply->inline_bytes);
    } else {
        stream_read(stream, reply, more, range);
    }
}

/* ---- what they have in common ---- */

enum s3_error request_checksum_mode_read(struct request *r, bool *ret_enabled)
{
    struct slice mode;
    bool is_given = s3_value_get(&r->s3, "x-amz-checksum-mode", &mode) && mode.len > 0;
    *ret_enabled = is_given && s3_name_equal(mode, "ENABLED");
    return is_given && !*ret_enabled ? s3_fail(&r->err, S3_ERROR_INVALID_REQUEST, "The value of x-amz-checksum-mode is not ENABLED.")
                                     : S3_ERROR_NONE;
}

void request_range_refuse(struct request *r, struct slice range_text, uint64_t size)
{
    char text[S3_CONTENT_RANGE_BYTES];
    (void)s3_range_format(NULL, size, text); /* the length is not needed */
    request_header_str(r, "Content-Range", text);
    char *actual = arena_format(&r->scratch, "%llu", (unsigned long long)size);
    ASSERT(actual != NULL);
    (void)s3_fail(&r->err, S3_ERROR_INVALID_RANGE, NULL); /* returns the code that was given */
    s3_error_add(&r->err, "RangeRequested", range_text);
    s3_error_add(&r->err, "ActualObjectSize", slice_str(actual));
    request_fail(r);
}
