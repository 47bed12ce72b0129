#include "tests/sim/lib/object_sim.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "gateway/data/object_reader.h"
#include "gateway/data/object_writer.h"

#include <stdio.h>

#define ARENA_BYTES (1u << 20)

void object_sim_content(unsigned number, uint8_t *target, uint64_t bytes)
{
    ASSERT(bytes % 8 == 0);
    for (uint64_t at = 0; at < bytes; at += 8) {
        store_le64(target + at, (at + 1 + ((uint64_t)number << 32)) * UINT64_C(0x9e3779b97f4a7c15));
    }
}

static void op_begin(struct object_sim *op)
{
    (void)snprintf(op->key, sizeof(op->key), "%u", op->number);
    op->content = mem_alloc(op->bytes);
    op->left = slice_of(op->content, op->bytes);
    object_sim_content(op->number, op->content, op->bytes);
}

static void op_end(struct object_sim *op)
{
    ASSERT(op->left.len == 0);
    mem_free(op->content);
    op->done(op);
}

/* ---- PUT ---- */

static void on_committed(struct meta_op *meta)
{
    struct object_sim *op = meta->data;
    op->has_failed = meta->status != ERRC_OK || meta->result.outcome != META_OK;
    ASSERT(op->may_fail || !op->has_failed);
    meta_op_release(meta);
    object_writer_keep(op->writer);
    op_end(op);
}

static void on_written(void *data, const struct object_writer_result *result)
{
    struct object_sim *op = data;
    struct meta_command command = { .type = META_CMD_OBJECT_PUT };
    if (result->status != ERRC_OK && op->may_fail) {
        op->has_failed = true;
        object_writer_discard(op->writer);
        op_end(op);
        return;
    }
    ASSERT(result->status == ERRC_OK && result->extent_count == 1);
    op->written = result->extents[0];
    op->extent = result->extents[0].id;
    command.object_put = (struct meta_object_put){
        .bucket_id = op->bucket,
        .key = slice_str(op->key),
        .session = result->session,
        .map_revision = result->map_revision,
        .row = { .nonce = op->number + 1, .mtime_ms = 1000, .size = op->bytes, .etag = slice_str(op->key) },
        .body = { .data_kind = result->data_kind, .ref_count = 1, .refs = result->refs },
        .extent_count = 1,
        .extents = result->extents,
    };
    meta_op_init(&op->meta, op->gateway->process.home, NULL, on_committed, op);
    meta_propose(&op->gateway->meta, &op->meta, &command);
}

static void put_push(void *data)
{
    struct object_sim *op = data;
    op->left = slice_skip(op->left, object_writer_push(op->writer, op->left));
    if (op->left.len == 0) {
        object_writer_finish(op->writer, slice_str(op->key), on_written);
    }
}

void object_sim_put(struct object_sim *op)
{
    op_begin(op);
    const struct object_writer_params params = {
        .executor = op->gateway->process.home,
        .length = op->bytes,
        .class_k = 4,
        .class_m = 2,
        .owner = { .bucket_id = op->bucket, .key = slice_str(op->key) },
        .on_ready = put_push,
        .data = op,
    };
    op->writer = object_writer_open(&op->gateway->store, &params);
    put_push(op);
}

/* ---- GET ---- */

static void get_pull(void *data)
{
    struct object_sim *op = data;
    while (op->left.len > 0) {
        struct slice bytes;
        struct buffer *buffer = NULL;
        enum errc rc = object_reader_next(op->reader, &bytes, &buffer);
        if (rc == ERRC_WOULD_BLOCK) {
            return;
        }
        ASSERT(rc == ERRC_OK && bytes.len > 0 && bytes.len <= op->left.len);
        ASSERT(memcmp(bytes.data, op->left.data, bytes.len) == 0);
        op->left = slice_skip(op->left, bytes.len);
        buffer_unref(buffer);
    }
    object_reader_close(op->reader);
    session_read_end(op->gateway->session, &op->pin);
    op_end(op);
}

static void on_found(struct meta_op *meta)
{
    struct object_sim *op = meta->data;
    const struct meta_object_reply *reply = &meta->object;
    ASSERT(meta->status == ERRC_OK && reply->outcome == META_OK && reply->row.size == op->bytes);
    const struct object_reader_params params = {
        .executor = op->gateway->process.home,
        .length = op->bytes,
        .session = op->pin.session,
        .index = reply->index,
        .extent_count = reply->extent_count,
        .extents = reply->extents,
        .extents_until = reply->extents_until,
        .on_ready = get_pull,
        .data = op,
    };
    session_read_at(op->gateway->session, &op->pin, reply->index);
    op->reader = object_reader_open(&op->gateway->store, &params);
    meta_op_release(meta);
    arena_done(&op->arena);
    get_pull(op);
}

void object_sim_get(struct object_sim *op)
{
    op_begin(op);
    const struct meta_query query = { .type = META_QRY_OBJECT,
                                      .bucket_id = op->bucket,
                                      .key = slice_str(op->key),
                                      .want_body = true,
                                      .want_data = true,
                                      .range_length = UINT64_MAX };
    arena_init(&op->arena, ARENA_BYTES);
    session_read_begin(op->gateway->session, &op->pin);
    meta_op_init(&op->meta, op->gateway->process.home, &op->arena, on_found, op);
    meta_read(&op->gateway->meta, &op->meta, &query);
}
