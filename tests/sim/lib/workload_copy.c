/*
 * Copies by reference, of an object to an object or to a part of an upload, as the handlers of the gateway do them: the source's
 * extents are asked for, and a little later named by a command. Whoever deletes the source in between must be noticed.
 */
#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "tests/sim/lib/workload_client.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define PAUSE_MS 4000      /* between answer and command, at most */
#define SOURCE_EXTENTS_MAX 32
#define SOURCE_BYTES_MAX (1u << 20) /* copies of copies would grow */

struct workload_copy {
    struct session_read pin;   /* of the source's extents */
    struct extent_ref refs[SOURCE_EXTENTS_MAX];
    uint32_t ref_count;
    uint8_t *inline_bytes;
    size_t inline_len;
};

static void copy_end(struct workload_client *c)
{
    session_read_end(c->gateway->session, &c->copy->pin);
    mem_free(c->copy->inline_bytes);
    mem_free(c->copy);
    c->copy = NULL;
}

/* ---- the copy ---- */

static void on_copied(struct meta_op *op)
{
    struct workload_client *c = op->data;
    enum errc status = op->status;
    unsigned outcome = status == ERRC_OK ? op->result.outcome : META_OK;
    meta_op_release(op);
    copy_end(c);
    if (status != ERRC_OK) {
        client_unknown(c);
    } else if (outcome != META_OK) {
        if (c->upload != NULL && outcome == META_NO_UPLOAD) {
            client_upload_gone(c);
        }
        client_refused(c);
    } else {
        if (c->over) {
            client_broken(c, "an upload that was over takes a part");
        }
        c->workload->copied++;
        client_ok(c);
    }
}

static struct meta_command object_command(struct workload_client *c)
{
    const struct workload_copy *copy = c->copy;
    struct meta_command command = { .type = META_CMD_OBJECT_PUT };
    (void)snprintf(c->etag, sizeof(c->etag), "%" PRIu64, c->value);
    command.object_put = (struct meta_object_put){
        .bucket_id = c->workload->cluster->bucket, .key = slice_str(c->name),
        .row = { .nonce = c->value, .mtime_ms = 1000, .size = c->length, .etag = slice_str(c->etag) },
        .body = { .data_kind = copy->inline_len > 0  ? META_DATA_INLINE
                               : copy->ref_count > 0 ? META_DATA_EXTENTS
                                                     : META_DATA_NONE,
                  .inline_bytes = slice_of(copy->inline_bytes, copy->inline_len), .ref_count = copy->ref_count, .refs = copy->refs },
    };
    return command;
}

static struct meta_command part_command(struct workload_client *c, uint8_t etag[WORKLOAD_ETAG_BYTES])
{
    const struct workload_copy *copy = c->copy;
    struct meta_command command = { .type = META_CMD_UPLOAD_PART };
    workload_etag(c->value, etag);
    command.upload_part = (struct meta_upload_part){
        .bucket_id = c->workload->cluster->bucket, .key = slice_str(c->name), .number = (uint16_t)c->part, .size = c->length,
        .mtime_ms = 1000, .etag_md5 = slice_of(etag, WORKLOAD_ETAG_BYTES), .ref_count = copy->ref_count, .refs = copy->refs,
    };
    memcpy(command.upload_part.upload_id, c->upload->id, sizeof(c->upload->id));
    env_random(c->gateway->process.env, command.upload_part.part_id, sizeof(command.upload_part.part_id));
    return command;
}

static void copy_commit(struct task *task)
{
    struct workload_client *c = container_of(container_of(task, struct timer, task), struct workload_client, pause);
    uint8_t etag[WORKLOAD_ETAG_BYTES];
    const struct meta_command command = c->upload != NULL ? part_command(c, etag) : object_command(c);
    meta_op_init(&c->op, c->gateway->process.home, &c->arena, on_copied, c);
    meta_propose(&c->gateway->meta, &c->op, &command);
}

/* ---- the source ---- */

/* Packed ones are copied with their bytes, which is a put; so are inline ones to parts, and what one answer does not hold. */
static bool fits(const struct workload_client *c, const struct meta_object_reply *reply)
{
    bool there = reply->outcome == META_OK && !reply->row.delete_marker;
    bool whole = there && (reply->inline_bytes.len == reply->row.size || reply->extents_until >= reply->row.size);
    bool packed = there && reply->extent_count > 0 && reply->extents[0].extent.packed > 0;
    return whole && !packed && reply->extent_count <= SOURCE_EXTENTS_MAX && reply->row.size <= SOURCE_BYTES_MAX &&
           (c->upload == NULL || reply->extent_count > 0) && c->workload->values.copy_count < VALUES_COPIES_MAX;
}

static void source_take(struct workload_client *c, const struct meta_object_reply *reply)
{
    struct workload_copy *copy = c->copy;
    c->value = c->record->value = ++c->workload->values.last;
    value_copy(&c->workload->values, c->value, reply->row.nonce);
    c->length = reply->row.size;
    copy->inline_len = reply->inline_bytes.len;
    copy->inline_bytes = (uint8_t *)mem_strndup((const char *)reply->inline_bytes.data, reply->inline_bytes.len);
    for (uint32_t i = 0; i < reply->extent_count; i++) {
        const struct meta_data_extent *extent = &reply->extents[i];
        copy->refs[copy->ref_count++] =
            (struct extent_ref){ .extent = extent->extent.id, .offset = extent->offset, .length = extent->length };
    }
}

static void on_source(struct meta_op *op)
{
    struct workload_client *c = op->data;
    struct workload *w = c->workload;
    const struct meta_object_reply *reply = &op->object;
    bool answered = op->status == ERRC_OK;
    bool goes_on = answered && fits(c, reply);
    if (answered) {
        bool there = reply->outcome == META_OK && !reply->row.delete_marker;
        workload_seen(w, &w->keys[c->source], there ? reply->row.nonce : 0, c->began);
        session_read_at(c->gateway->session, &c->copy->pin, reply->index);
    }
    if (goes_on) {
        source_take(c, reply);
    }
    meta_op_release(op);
    if (!goes_on) {
        copy_end(c);
        client_refused(c);
        return;
    }
    bool slow = workload_chance(w) % 4 == 0;
    c->pause.task.run = copy_commit;
    timer_start(c->gateway->process.home, &c->pause, workload_chance(w) % (slow ? PAUSE_MS : 5));
}

void client_copy(struct task *task)
{
    struct workload_client *c = container_of(task, struct workload_client, task);
    char name[WORKLOAD_NAME_BYTES];
    workload_key_name(c->source, name);
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = c->workload->cluster->bucket,
                                      .key = slice_str(name), .want_body = true, .want_data = true, .range_length = UINT64_MAX };
    c->copy = mem_zalloc(sizeof(*c->copy));
    c->began = ++c->workload->event;
    session_read_begin(c->gateway->session, &c->copy->pin);
    meta_op_init(&c->op, c->gateway->process.home, &c->arena, on_source, c);
    meta_read(&c->gateway->meta, &c->op, &query);
}
