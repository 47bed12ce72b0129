#include "features/tiering/restore_copy.h"

#include "common/base/mem.h"
#include "gateway/data/object_reader.h"
#include "gateway/data/object_writer.h"
#include "gateway/s3/documents/s3_restore.h"

static void held_drop(struct restore_copy *copy)
{
    if (copy->held_buffer != NULL) {
        buffer_unref(copy->held_buffer);
    }
    copy->held_buffer = NULL;
    copy->held = SLICE_EMPTY;
}

static void reader_close(struct restore_copy *copy)
{
    held_drop(copy);
    if (copy->reader != NULL) {
        object_reader_close(copy->reader);
        copy->reader = NULL;
    }
}

static void turn_end(struct restore_copy *copy, enum restore_result result)
{
    reader_close(copy);
    if (copy->writer != NULL) {
        object_writer_discard(copy->writer);
        copy->writer = NULL;
    }
    copy->is_running = false;
    copy->site->done(copy, result);
}

static void turn_fail(struct restore_copy *copy, const struct error *cause)
{
    copy->error = *cause;
    turn_end(copy, RESTORE_FAILED);
}

/* False: the turn has ended. */
static bool answer_is_ok(struct restore_copy *copy, uint8_t outcome)
{
    if (copy->call.op.status != ERRC_OK) {
        turn_fail(copy, &copy->call.op.error);
        return false;
    }
    if (outcome == META_OK) {
        return true;
    }
    const bool is_gone = outcome == META_NO_BUCKET || outcome == META_NO_KEY || outcome == META_NO_VERSION || outcome == META_PRECONDITION;
    (void)error_set(&copy->error, ERRC_CONFLICT, "the metadata service refused a step with outcome %u", outcome);
    turn_end(copy, is_gone ? RESTORE_GONE : RESTORE_FAILED);
    return false;
}

static struct meta_command command_of(const struct restore_copy *copy, struct meta_version_restore step)
{
    step.bucket_id = copy->request.bucket_id;
    step.key = copy->request.key;
    step.seq = copy->request.seq;
    step.nonce = copy->request.nonce;
    return (struct meta_command){ .type = META_CMD_VERSION_RESTORE, .version_restore = step };
}

static void step_propose(struct restore_copy *copy, struct meta_version_restore step, void (*done)(struct meta_op *op))
{
    const struct meta_command command = command_of(copy, step);
    job_call_propose(&copy->site->caller, &copy->call, &command, done, copy);
}

/* ---- COMPLETING ---- */

static void on_completed(struct meta_op *op)
{
    struct restore_copy *copy = op->data;
    if (!answer_is_ok(copy, op->result.outcome)) {
        return;
    }
    if (op->result.detail == META_RESTORE_DONE) {
        turn_end(copy, RESTORE_DONE);
    } else if (op->result.value != copy->request.offset) {
        copy->request.offset = op->result.value;
        turn_end(copy, RESTORE_MORE);
    } else {
        (void)error_set(&copy->error, ERRC_CONFLICT, "the version's data has moved meanwhile");
        turn_end(copy, RESTORE_FAILED);
    }
}

static void complete(struct restore_copy *copy)
{
    const uint64_t until_ms = s3_restore_expiry_ms(env_wall_ms(copy->site->caller.env), copy->request.days, copy->site->day_ms);
    step_propose(copy, (struct meta_version_restore){ .step = META_RESTORE_COMPLETE, .until_ms = until_ms }, on_completed);
}

/* ---- PUBLISHING ---- */

static void on_published(struct meta_op *op)
{
    struct restore_copy *copy = op->data;
    const uint8_t outcome = op->result.outcome;
    if ((op->status == ERRC_OK && outcome != META_OK) || op->status == ERRC_NO_SPACE) {
        object_writer_discard(copy->writer);
    } else {
        object_writer_keep(copy->writer); /* if the outcome is unknown, the orphan sweep decides */
    }
    copy->writer = NULL;
    if (answer_is_ok(copy, outcome == META_EXISTS ? META_OK : outcome)) { /* the restore of a clone was faster */
        complete(copy);
    }
}

static void on_written(void *data, const struct object_writer_result *result)
{
    struct restore_copy *copy = data;
    if (result->status != ERRC_OK) {
        turn_fail(copy, &result->error);
        return;
    }
    const struct meta_version_restore step = { .step = META_RESTORE_TWIN,
                                               .tiered = copy->tiered,
                                               .session = result->session,
                                               .map_revision = result->map_revision,
                                               .extent_count = result->extent_count,
                                               .extents = result->extents };
    step_propose(copy, step, on_published);
}

/* The footer tells a salvage that these shards are only a temporary copy. */
static void writer_finish(struct restore_copy *copy)
{
    const struct meta_command record = command_of(copy, (struct meta_version_restore){ .step = META_RESTORE_TWIN, .tiered = copy->tiered });
    struct enc footer = ENC_INIT;
    meta_command_encode(&footer, &record);
    object_writer_finish(copy->writer, enc_slice(&footer), on_written);
    enc_free(&footer);
}

/* ---- COPYING ---- */

static void on_abandoned(struct meta_op *op)
{
    turn_end(op->data, job_call_ok(op) ? RESTORE_ABANDONED : RESTORE_DAMAGED);
}

/* Each attempt at a damaged bundle is a download that the remote may charge for, so they do not go on for ever. */
static void read_fail(struct restore_copy *copy)
{
    copy->error = *object_reader_error(copy->reader);
    if (!object_reader_found_tier_damage(copy->reader)) {
        turn_end(copy, RESTORE_FAILED);
    } else if (env_wall_ms(copy->site->caller.env) < copy->request.requested_ms + copy->site->day_ms) {
        turn_end(copy, RESTORE_DAMAGED);
    } else {
        reader_close(copy);
        step_propose(copy, (struct meta_version_restore){ .step = META_RESTORE_CANCEL }, on_abandoned);
    }
}

/* False: the writer is full. */
static bool held_push(struct restore_copy *copy)
{
    if (copy->held.len > 0) {
        copy->held = slice_skip(copy->held, object_writer_push(copy->writer, copy->held));
    }
    if (copy->held.len == 0) {
        held_drop(copy);
    }
    return copy->held.len == 0;
}

static void pump(void *data)
{
    struct restore_copy *copy = data;
    while (copy->reader != NULL && held_push(copy)) {
        const enum errc rc = object_reader_next(copy->reader, &copy->held, &copy->held_buffer);
        if (rc == ERRC_WOULD_BLOCK) {
            return;
        }
        if (rc != ERRC_OK) {
            read_fail(copy);
            return;
        }
        if (copy->held.len == 0 || object_writer_status(copy->writer) != ERRC_OK) {
            reader_close(copy);
            writer_finish(copy);
        }
    }
}

/* A twin has all bytes of the extent, even if this version refers to only some of them. */
static void streams_open(struct restore_copy *copy, const struct meta_data_extent *reference)
{
    const struct restore_site *site = copy->site;
    struct object_writer_params writing = {
        .executor = site->caller.executor,
        .length = reference->extent.stored_bytes,
        .class_k = copy->class_k,
        .class_m = copy->class_m,
        .class_medium = copy->class_medium,
        .never_inline = true,
        .owner = { .bucket_id = copy->request.bucket_id,
                   .key = copy->request.key,
                   .object_offset = reference->object_offset,
                   .proposer_wall_ms = env_wall_ms(site->caller.env) },
        .on_ready = pump,
        .data = copy,
    };
    struct meta_data_extent stored = { .extent = reference->extent, .length = reference->extent.logical_bytes };
    if (stored.extent.transform.kind == TRANSFORM_SEALED) {
        stored = sealed_units_of(&stored, &writing.sealed_as);
    }
    const struct object_reader_params reading = {
        .executor = site->caller.executor,
        .length = stored.length,
        .session = copy->pin.session,
        .index = copy->call.op.object.index,
        .extent_count = 1,
        .extents = &stored,
        .extents_until = stored.length,
        .on_ready = pump,
        .data = copy,
    };
    copy->tiered = reference->extent.id;
    copy->reader = object_reader_open(site->store, &reading);
    copy->writer = object_writer_open(site->store, &writing);
}

/* ---- ASKING ---- */

/* The answer for a small encrypted version also has the references before the offset. */
static const struct meta_data_extent *tiered_find(const struct meta_op *op, uint64_t offset)
{
    for (uint32_t i = 0; op->status == ERRC_OK && op->object.outcome == META_OK && i < op->object.extent_count; i++) {
        const struct meta_data_extent *reference = &op->object.extents[i];
        if (reference->object_offset + reference->length > offset) {
            return op->object.row.is_restoring && extent_is_tiered(&reference->extent) ? reference : NULL;
        }
    }
    return NULL;
}

static void on_asked(struct meta_op *op)
{
    struct restore_copy *copy = op->data;
    const struct meta_data_extent *reference = tiered_find(op, copy->request.offset);
    if (reference != NULL && !copy->is_canceled) {
        streams_open(copy, reference);
    }
    session_read_end(copy->site->store->session, &copy->pin); /* a reader has its own pin */
    if (copy->is_canceled) {
        turn_end(copy, RESTORE_MORE);
    } else if (reference != NULL) {
        pump(copy);
    } else if (answer_is_ok(copy, op->object.outcome)) {
        complete(copy);
    }
}

void restore_copy_turn(struct restore_copy *copy)
{
    const struct meta_query query = { .type = META_QRY_OBJECT,
                                      .bucket_id = copy->request.bucket_id,
                                      .key = copy->request.key,
                                      .has_version = true,
                                      .version = { .seq = copy->request.seq, .nonce = copy->request.nonce },
                                      .want_data = true,
                                      .range_first = copy->request.offset,
                                      .range_length = 1 };
    ASSERT(!copy->is_running);
    copy->is_running = true;
    error_clear(&copy->error);
    session_read_begin(copy->site->store->session, &copy->pin);
    job_call_query(&copy->site->caller, &copy->call, &query, on_asked, copy);
}

void restore_copy_cancel(struct restore_copy *copy)
{
    ASSERT(copy->is_running);
    copy->is_canceled = true;
    if (copy->reader != NULL) {
        turn_end(copy, RESTORE_MORE);
    }
}

struct restore_copy *restore_copy_create(struct restore_site *site, const struct meta_restore *request)
{
    struct restore_copy *copy = mem_zalloc(sizeof(*copy) + request->key.len);
    copy->site = site;
    copy->request = *request;
    copy->request.key = slice_of(memcpy(copy->key, request->key.data, request->key.len), request->key.len);
    copy->request.storage_class = SLICE_EMPTY;
    return copy;
}

void restore_copy_destroy(struct restore_copy *copy)
{
    ASSERT(!copy->is_running);
    meta_call_end(&copy->call);
    mem_free(copy);
}
