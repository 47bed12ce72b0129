#include "features/replication/bucket/source_stream.h"

#include "common/base/list.h"
#include "common/base/mem.h"

static struct meta_query range_query(const struct source_stream *stream, enum meta_query_type type)
{
    const struct meta_row *row = &lane_version(stream->lane)->row;
    return (struct meta_query){ .type = (uint8_t)type, .bucket_id = stream->lane->errand->bucket_id, .key = stream->lane->key,
                                .has_version = true, .version = { .seq = row->seq, .nonce = row->nonce }, .want_data = true,
                                .range_first = stream->at, .range_length = stream->end - stream->at };
}

/* ---- on the executor ---- */

static bool has_tiered_data(const struct meta_object_reply *reply)
{
    for (uint32_t i = 0; i < reply->extent_count; i++) {
        if (extent_is_tiered(&reply->extents[i].extent)) {
            return true;
        }
    }
    return false;
}

/* A mirror gives up on a tier with a reason that does not wait, because the site's cursor takes note only of those. */
static enum reason failure_reason(const struct source_stream *stream, enum errc rc)
{
    if (rc == ERRC_CORRUPT || object_reader_found_tier_damage(stream->reader)) {
        return REASON_DAMAGED;
    }
    return stream->lane->errand->gives_up_on_tiers && has_tiered_data(&stream->call.op.object) ? REASON_DAMAGED : REASON_SOURCE;
}

static void pull(void *data)
{
    struct source_stream *stream = data;
    enum errc rc = object_reader_next(stream->reader, &stream->held, &stream->buffer);
    if (rc != ERRC_OK && rc != ERRC_WOULD_BLOCK) {
        stream->reason =
            lane_fail(stream->lane, failure_reason(stream, rc), "it cannot be read: %s", object_reader_error(stream->reader)->text);
    }
    if (rc != ERRC_WOULD_BLOCK) {
        waiter_wake(&stream->waiter, rc);
    }
}

static void buffer_drop(struct source_stream *stream)
{
    if (stream->buffer != NULL) {
        buffer_unref(stream->buffer);
        stream->buffer = NULL;
    }
}

static void next_run(struct task *task)
{
    struct source_stream *stream = container_of(task, struct source_stream, task);
    const struct journal_shop *shop = stream->lane->partner->shop;
    buffer_drop(stream);
    if (stream->reader == NULL) {
        struct object_reader_params params = stream->source;
        params.executor = shop->caller.executor;
        params.first = stream->at;
        params.length = stream->end - stream->at;
        params.session = stream->pin.session;
        params.on_ready = pull;
        params.data = stream;
        stream->reader = object_reader_open(shop->store, &params);
    }
    pull(stream);
}

static void close_run(void *data)
{
    struct source_stream *stream = data;
    buffer_drop(stream);
    object_reader_close(stream->reader);
}

/* ---- on the lane ---- */

static void next_wait(struct source_stream *stream)
{
    stream->task.run = next_run;
    waiter_init(&stream->waiter);
    executor_post(stream->lane->partner->shop->caller.executor, &stream->task);
    if (waiter_wait(&stream->waiter) != ERRC_OK) {
        stream->held = SLICE_EMPTY;
    }
}

/* False: it has failed. */
static bool range_ask(struct source_stream *stream)
{
    const struct meta_query query = range_query(stream, META_QRY_OBJECT);
    stream->reason = lane_ask(stream->lane, &stream->call, &query);
    stream->is_gone = stream->reason == REASON_NONE && stream->call.op.object.outcome != META_OK;
    return stream->reason == REASON_NONE && !stream->is_gone;
}

static void inline_hold(struct source_stream *stream, struct slice bytes)
{
    uint8_t *text = stream->seal != NULL ? arena_alloc(&stream->call.arena, bytes.len) : NULL; /* INLINE_BYTES_MAX */
    if (stream->seal == NULL || small_seal_open(stream->seal, bytes, text)) {
        stream->held = stream->seal != NULL ? slice_of(text, bytes.len) : bytes;
    } else {
        stream->reason = lane_fail(stream->lane, REASON_DAMAGED, "it cannot be read: the data cannot be decrypted");
    }
}

/* A range is within one part, whose bytes are inline or in extents. */
static void begin(struct source_stream *stream)
{
    struct session *session = stream->lane->partner->shop->store->session;
    const struct meta_query more = range_query(stream, META_QRY_EXTENTS);
    const struct meta_object_reply *reply = &stream->call.op.object;
    session_read_begin(session, &stream->pin);
    const bool is_there = range_ask(stream);
    if (is_there && reply->extent_count > 0) {
        stream->source = (struct object_reader_params){ .index = reply->index,
                                                        .extent_count = reply->extent_count,
                                                        .extents = reply->extents,
                                                        .extents_until = reply->extents_until,
                                                        .more = &more,
                                                        .seal = stream->seal };
        next_wait(stream);
    } else if (is_there) {
        inline_hold(stream, reply->inline_bytes);
    }
    session_read_end(session, &stream->pin);
}

/* *ret_stored: how to read them, behind what stream->source has so far. */
static struct parcel_piece piece_of(const struct source_stream *stream, const struct meta_data_extent *ref,
                                    struct meta_data_extent *ret_stored)
{
    const bool is_sealed = ref->extent.transform.kind == TRANSFORM_SEALED;
    struct parcel_piece piece = { .offset = is_sealed ? ref->offset % SEALED_TEXT_BYTES : 0, .length = ref->length, .key = ref->key };
    *ret_stored = is_sealed ? sealed_units_of(ref, &piece.transform) : *ref;
    ret_stored->object_offset = stream->source.extents_until;
    piece.stored_bytes = ret_stored->length;
    return piece;
}

uint32_t source_stream_begin_stored(struct source_stream *stream, struct parcel_piece ret_pieces[EXTENT_REFS_MAX])
{
    struct session *session = stream->lane->partner->shop->store->session;
    const struct meta_object_reply *reply = &stream->call.op.object;
    struct object_reader_params *source = &stream->source;
    struct meta_data_extent *stored = mem_alloc(EXTENT_REFS_MAX * sizeof(*stored));
    session_read_begin(session, &stream->pin);
    for (; stream->at < stream->end && range_ask(stream); stream->at = reply->extents_until) {
        if (reply->extents_until <= stream->at || reply->extent_count > EXTENT_REFS_MAX - source->extent_count) {
            stream->reason = lane_fail(stream->lane, REASON_DAMAGED, "its references do not match its size");
            break;
        }
        source->index = source->extent_count == 0 ? reply->index : source->index;
        for (uint32_t i = 0; i < reply->extent_count; i++, source->extent_count++) {
            ret_pieces[source->extent_count] = piece_of(stream, &reply->extents[i], &stored[source->extent_count]);
            source->extents_until += stored[source->extent_count].length;
        }
        stream->held = reply->inline_bytes;
    }
    const bool is_inline = stream->held.len > 0, is_whole = stream->at >= stream->end;
    stream->at = 0;
    stream->end = is_inline ? stream->held.len : source->extents_until;
    source->extents = stored;
    if (is_inline) {
        ret_pieces[0] = (struct parcel_piece){ .stored_bytes = stream->end, .length = stream->end };
    } else if (is_whole && stream->end > 0) {
        next_wait(stream);
    }
    session_read_end(session, &stream->pin);
    mem_free(stored);
    return is_inline ? 1 : source->extent_count;
}

size_t source_stream_read(void *data, uint8_t *bytes, size_t most)
{
    struct source_stream *stream = data;
    if (stream->held.len == 0) {
        (stream->reader == NULL ? begin : next_wait)(stream);
    }
    if (stream->held.len == 0) {
        return 0;
    }
    const size_t len = remote_replica_wait(stream->lane->remote, most < stream->held.len ? most : stream->held.len);
    memcpy(bytes, stream->held.data, len);
    stream->held = slice_skip(stream->held, len);
    stream->at += len;
    return len;
}

bool source_stream_md5(struct source_stream *stream, uint8_t ret_md5[MD5_BYTES])
{
    struct digest digest;
    digest_init(&digest, DIGEST_MD5);
    while (stream->at < stream->end && !atomic_load(&stream->lane->partner->stops)) {
        (stream->reader == NULL ? begin : next_wait)(stream);
        if (stream->held.len == 0) {
            break;
        }
        digest_update(&digest, stream->held.data, stream->held.len);
        stream->at += stream->held.len;
        stream->held = SLICE_EMPTY;
    }
    digest_final(&digest, ret_md5);
    digest_done(&digest);
    return stream->at == stream->end;
}

void source_stream_close(struct source_stream *stream)
{
    if (stream->reader != NULL) {
        wait_run(stream->lane->partner->shop->caller.executor, close_run, stream);
    }
    meta_call_end(&stream->call);
}
