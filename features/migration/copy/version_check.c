#include "features/migration/copy/version_check.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "features/migration/copy/lane_key.h"
#include "features/migration/copy/version_compare.h"
#include "gateway/data/object_reader.h"
#include "gateway/keys/envelope.h"
#include "gateway/keys/tag_seal.h"

#define ARENA_BYTES (2u << 20)

/* The bytes of the copy. */
struct local_stream {
    struct data_store *store;
    struct object_reader_params params;
    struct object_reader *reader;
    struct slice held;
    struct buffer *buffer;
    struct task task;
    struct waiter waiter;
};

struct check_run {
    struct copy_lane *lane;
    struct version_check *check;
    struct arena arena;
    struct source_object original;
    struct meta_call call; /* the copy */
    struct lane_key key;
    struct local_stream stream;
};

/* ---- the copy's bytes, on the reader's executor ---- */

static void stream_pull(void *data)
{
    struct local_stream *stream = data;
    const enum errc rc = object_reader_next(stream->reader, &stream->held, &stream->buffer);
    if (rc != ERRC_WOULD_BLOCK) {
        waiter_wake(&stream->waiter, rc);
    }
}

static void buffer_drop(struct local_stream *stream)
{
    if (stream->buffer != NULL) {
        buffer_unref(stream->buffer);
        stream->buffer = NULL;
    }
}

static void stream_open(void *data)
{
    struct local_stream *stream = data;
    stream->reader = object_reader_open(stream->store, &stream->params);
}

static void stream_next(struct task *task)
{
    struct local_stream *stream = container_of(task, struct local_stream, task);
    buffer_drop(stream);
    stream_pull(stream);
}

static void stream_close(void *data)
{
    struct local_stream *stream = data;
    buffer_drop(stream);
    object_reader_close(stream->reader);
}

/* ---- the copy ---- */

static struct meta_query copy_query(const struct check_run *run, enum meta_query_type type)
{
    const struct version_match *version = run->check->version;
    return (struct meta_query){ .type = (uint8_t)type,
                                .bucket_id = run->lane->bucket_id,
                                .key = version->entry->key,
                                .has_version = true,
                                .version = { .seq = version->row->seq, .nonce = version->row->nonce },
                                .want_body = true,
                                .want_data = run->check->depth == CHECK_BYTES,
                                .range_length = UINT64_MAX };
}

static enum errc record_load(struct check_run *run)
{
    struct copy_lane *lane = run->lane;
    struct meta_object_reply *reply = &run->call.op.object;
    const struct meta_query query = copy_query(run, META_QRY_OBJECT);
    enum errc rc = copy_lane_query(lane, &run->call, &query);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = reply->outcome == META_OK ? lane_key_open(lane, &run->key, reply->body.user_metadata) : copy_lane_outcome(lane, reply->outcome);
    if (rc != ERRC_OK) {
        return rc;
    }
    if ((run->key.is_used && envelope_open(&run->key.task.seal, &run->arena, reply) != ERRC_OK) ||
        tags_open(lane->copier->config.store->keys, &run->arena, &reply->attributes.tags) != ERRC_OK) {
        return lane_error(lane, ERRC_CORRUPT, "the copy cannot be decrypted");
    }
    return ERRC_OK;
}

static enum errc copy_open(struct check_run *run)
{
    const struct meta_object_reply *reply = &run->call.op.object;
    const struct meta_query more = copy_query(run, META_QRY_EXTENTS);
    struct local_stream *stream = &run->stream;
    struct session_read pin;
    stream->store = run->lane->copier->config.store;
    session_read_begin(stream->store->session, &pin);
    const enum errc rc = record_load(run);
    stream->held = reply->inline_bytes;
    if (rc == ERRC_OK && more.want_data && reply->extent_count > 0) {
        stream->params = (struct object_reader_params){ .executor = copy_lane_executor(run->lane),
                                                        .length = reply->row.size,
                                                        .session = pin.session,
                                                        .index = reply->index,
                                                        .extent_count = reply->extent_count,
                                                        .extents = reply->extents,
                                                        .extents_until = reply->extents_until,
                                                        .more = &more,
                                                        .seal = run->key.is_used ? &run->key.task.seal : NULL,
                                                        .on_ready = stream_pull,
                                                        .data = stream };
        wait_run(stream->params.executor, stream_open, stream);
        stream->params.more = NULL;
    }
    session_read_end(stream->store->session, &pin);
    return rc;
}

static enum errc copy_read(struct check_run *run)
{
    struct local_stream *stream = &run->stream;
    if (stream->held.len > 0 || stream->reader == NULL) {
        return ERRC_OK;
    }
    stream->task.run = stream_next;
    waiter_init(&stream->waiter);
    executor_post(stream->params.executor, &stream->task);
    const enum errc rc = waiter_wait(&stream->waiter);
    if (rc == ERRC_OK) {
        return ERRC_OK;
    }
    return lane_error(run->lane, rc == ERRC_CORRUPT ? ERRC_CORRUPT : ERRC_TIMEOUT, "the copy cannot be read: %s", errc_text(rc));
}

/* ---- comparing ---- */

static enum errc bytes_compare(struct check_run *run)
{
    struct slice theirs = SLICE_EMPTY, *ours = &run->stream.held;
    for (;;) {
        enum errc rc = theirs.len == 0 ? remote_read(run->lane->source, &theirs, &run->lane->error) : ERRC_OK;
        if (rc == ERRC_OK) {
            rc = copy_read(run);
        }
        if (rc != ERRC_OK || (theirs.len == 0 && ours->len == 0)) {
            return rc;
        }
        const size_t len = theirs.len < ours->len ? theirs.len : ours->len;
        if (len == 0 || memcmp(theirs.data, ours->data, len) != 0) {
            run->check->difference = "the contents differ";
            return ERRC_OK;
        }
        theirs = slice_skip(theirs, len);
        *ours = slice_skip(*ours, len);
        copy_lane_moved(run->lane, len);
    }
}

static enum errc attributes_refresh(struct check_run *run, unsigned parts)
{
    META_CALL(call);
    struct copy_lane *lane = run->lane;
    const struct meta_query copy = copy_query(run, META_QRY_OBJECT);
    struct meta_command command = {
        .type = META_CMD_VERSION_SET,
        .import = run->check->version->import,
        .version_set = { .bucket_id = lane->bucket_id,
                         .key = copy.key,
                         .has_version = true,
                         .version = copy.version,
                         .parts = (uint8_t)parts,
                         .attributes = run->original.attributes },
    };
    struct meta_attributes *attributes = &command.version_set.attributes;
    if ((parts & META_SET_HOLD) != 0 && attributes->hold == META_HOLD_UNSET) {
        attributes->hold = META_HOLD_OFF;
    }
    if (run->key.is_used && tags_close(lane->copier->config.store->keys, copy_lane_env(lane), &run->arena, &attributes->tags) != ERRC_OK) {
        return lane_error(lane, ERRC_INVALID, "its tags cannot be encrypted");
    }
    const enum errc rc = copy_lane_propose(lane, &call, &command);
    run->check->was_refreshed = rc == ERRC_OK && call.op.result.outcome == META_OK;
    return rc;
}

static const char *attributes_difference(unsigned parts)
{
    if ((parts & META_SET_RETENTION) != 0) {
        return "the retention differs";
    }
    return (parts & META_SET_HOLD) != 0 ? "the legal hold differs" : "the tags differ";
}

static enum errc attributes_compare(struct check_run *run, const struct source_request *request)
{
    struct meta_attributes *theirs = &run->original.attributes, *ours = &run->call.op.object.attributes;
    struct copy_lane *lane = run->lane;
    /* The headers omit what the remote's keys may not read, so only these requests prove that there is nothing. */
    enum errc rc = source_tags(lane->source, request, &run->arena, &run->original, &lane->error);
    if (rc == ERRC_OK && lane->bucket.record.lock.enabled) {
        rc = source_lock(lane->source, request, &run->original, &lane->error);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    run->check->lacks_tagging = run->original.lacks_tagging;
    if (run->original.lacks_tagging) {
        theirs->tags = ours->tags;
    }
    const unsigned parts = version_compare_attributes(theirs, ours) & ~(unsigned)run->check->version->probe;
    if (parts != 0 && run->check->depth == CHECK_REFRESH) {
        return attributes_refresh(run, parts);
    }
    run->check->difference = parts != 0 ? attributes_difference(parts) : NULL;
    return ERRC_OK;
}

static enum errc sides_compare(struct check_run *run)
{
    struct version_check *check = run->check;
    const struct source_request request = copy_lane_request(run->lane, check->version->entry);
    enum errc rc = (check->depth == CHECK_BYTES ? source_get : source_head)(run->lane->source, &request, &run->arena, &run->original,
                                                                            &run->lane->error);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = copy_open(run);
    if (rc != ERRC_OK) {
        return rc;
    }
    check->has_sum = version_compare_has_sum(&run->original, run->original.part_count == run->call.op.object.parts_count);
    check->difference = version_compare_record(&run->original, &run->call.op.object, run->key.is_used);
    if (check->difference == NULL && check->depth == CHECK_BYTES) {
        rc = bytes_compare(run);
    }
    return rc == ERRC_OK && check->difference == NULL ? attributes_compare(run, &request) : rc;
}

enum errc version_check_run(struct copy_lane *lane, void *data)
{
    struct check_run run = { .lane = lane, .check = data };
    ASSERT(run.check->version->row != NULL);
    ASSERT(run.check->version->row->is_imported);
    arena_init(&run.arena, ARENA_BYTES);
    const enum errc rc = sides_compare(&run);
    if (run.stream.reader != NULL) {
        wait_run(run.stream.params.executor, stream_close, &run.stream);
    }
    lane_key_end(&run.key);
    meta_call_end(&run.call);
    arena_done(&run.arena);
    return rc;
}
