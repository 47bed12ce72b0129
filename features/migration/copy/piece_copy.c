#include "features/migration/copy/piece_copy.h"

#include "common/base/crypto/hash_feed.h"
#include "common/base/list.h"
#include "common/messages/node_messages.h"

#define WRITER_HASH_BYTES_MIN (1u << 20)

/* The writer computes the MD5 of several streams at once with vector instructions, which pays off for long ones. */
static bool is_hashed_by_writer(const struct piece_copy *piece)
{
    return piece->params.length >= WRITER_HASH_BYTES_MIN;
}

/* ---- on the writer's executor ---- */

static void md5_try_finish(struct piece_copy *piece)
{
    struct hash_feed *feed = piece->params.feed;
    const enum errc rc = object_writer_status(piece->writer);
    if (rc == ERRC_OK && !hash_feed_want(feed, piece->params.length)) {
        return;
    }
    if (rc == ERRC_OK) {
        hash_feed_final(feed, HASH_MD5, piece->md5);
    }
    piece->awaits_md5 = false;
    waiter_wake(&piece->waiter, rc);
}

static void on_hashed(void *data)
{
    struct piece_copy *piece = data;
    object_writer_hashed(piece->writer);
    if (piece->awaits_md5) {
        md5_try_finish(piece);
    }
}

static void md5_run(struct task *task)
{
    struct piece_copy *piece = container_of(task, struct piece_copy, task);
    piece->awaits_md5 = true;
    md5_try_finish(piece);
}

static void rest_push(void *data)
{
    struct piece_copy *piece = data;
    if (piece->awaits_md5) { /* the writer has failed after the last push */
        md5_try_finish(piece);
        return;
    }
    if (piece->rest.len == 0) { /* the writer has failed between two pushes */
        return;
    }
    piece->rest = slice_skip(piece->rest, object_writer_push(piece->writer, piece->rest));
    if (piece->rest.len == 0) {
        waiter_wake(&piece->waiter, object_writer_status(piece->writer));
    }
}

static struct piece_copy *writer_need(struct task *task)
{
    struct piece_copy *piece = container_of(task, struct piece_copy, task);
    if (piece->writer == NULL) {
        const struct hash_feed_params hashes = { .executor = piece->params.executor,
                                                 .length = piece->params.length,
                                                 .computes[HASH_MD5] = true,
                                                 .on_hashed = on_hashed,
                                                 .data = piece };
        piece->params.feed = is_hashed_by_writer(piece) ? hash_feed_new(&hashes) : NULL;
        piece->writer = object_writer_open(piece->lane->copier->config.store, &piece->params);
    }
    return piece;
}

static void push_run(struct task *task)
{
    struct piece_copy *piece = writer_need(task);
    piece->rest = piece->handed;
    rest_push(piece);
}

static void finished(void *data, const struct object_writer_result *result)
{
    struct piece_copy *piece = data;
    piece->written = *result;
    waiter_wake(&piece->waiter, result->status);
}

static void finish_run(struct task *task)
{
    struct piece_copy *piece = writer_need(task);
    object_writer_finish(piece->writer, piece->handed, finished);
}

static void end_run(void *data)
{
    const struct piece_copy *piece = data;
    (piece->is_kept ? object_writer_keep : object_writer_discard)(piece->writer);
    hash_feed_end(piece->params.feed);
}

/* ---- on the lane ---- */

static void writer_hand(struct piece_copy *piece, void (*run)(struct task *task), struct slice bytes)
{
    piece->handed = bytes;
    piece->task.run = run;
    waiter_init(&piece->waiter);
    executor_post(piece->params.executor, &piece->task);
}

static enum errc writer_await(struct piece_copy *piece)
{
    const enum errc rc = waiter_wait(&piece->waiter);
    if (rc == ERRC_NO_SPACE) {
        return lane_error(piece->lane, rc, "the disks of this cluster are full");
    }
    return rc == ERRC_OK ? ERRC_OK
                         : lane_error(piece->lane, ERRC_TIMEOUT, "the disks of this cluster cannot be written: %s", errc_text(rc));
}

static bool is_small(const struct piece_copy *piece)
{
    return !piece->params.never_inline && piece->params.length <= piece->lane->copier->config.store->config.inline_bytes_max;
}

static void params_complete(struct piece_copy *piece)
{
    const struct copy_lane *lane = piece->lane;
    const struct storage_class *class = storage_classes_find(&lane->bucket.classes, piece->storage_class);
    const bool has_code = class != NULL && !storage_class_is_remote(class);
    struct object_writer_params *params = &piece->params;
    params->executor = copy_lane_executor(lane);
    params->class_k = has_code ? class->k : lane->bucket.record.class_k;
    params->class_m = has_code ? class->m : lane->bucket.record.class_m;
    params->class_medium = has_code ? class->medium : lane->bucket.record.class_medium;
    params->compression = lane->bucket.record.compresses ? WRITE_COMPRESSED : WRITE_PLAIN;
    params->owner.bucket_id = lane->bucket_id;
    params->owner.proposer_wall_ms = env_wall_ms(copy_lane_env(lane));
    params->on_ready = rest_push;
    params->data = piece;
}

/* The lane hashes the bytes while the writer encodes them. */
static enum errc bytes_pass(struct piece_copy *piece, struct slice bytes, struct checksum *md5, struct checksum *sum)
{
    if (is_small(piece)) {
        enc_raw(&piece->small, bytes.data, bytes.len);
    } else {
        writer_hand(piece, push_run, bytes);
    }
    if (!is_hashed_by_writer(piece)) {
        checksum_update(md5, bytes.data, bytes.len);
    }
    checksum_update(sum, bytes.data, bytes.len);
    return is_small(piece) ? ERRC_OK : writer_await(piece);
}

static enum errc download_pass(struct piece_copy *piece, struct checksum *md5, struct checksum *sum)
{
    struct copy_lane *lane = piece->lane;
    struct slice bytes;
    for (uint64_t left = piece->params.length; left > 0; left -= bytes.len) {
        enum errc rc = remote_read(lane->source, &bytes, &lane->error);
        if (rc != ERRC_OK) {
            return rc;
        }
        if (bytes.len == 0 || bytes.len > left) {
            return lane_error(lane, ERRC_CORRUPT, "the source has sent another size than it lists");
        }
        rc = bytes_pass(piece, bytes, md5, sum);
        if (rc != ERRC_OK) {
            return rc;
        }
        copy_lane_moved(lane, bytes.len);
    }
    return ERRC_OK;
}

enum errc piece_copy_receive(struct piece_copy *piece)
{
    struct checksum md5, sum;
    params_complete(piece);
    checksum_init(&md5, CHECKSUM_MD5);
    checksum_init(&sum, piece->checksum.kind);
    const enum errc rc = download_pass(piece, &md5, &sum);
    checksum_final(&md5, piece->md5);
    checksum_final(&sum, piece->checksum.bytes);
    piece->checksum.type = CHECKSUM_FULL_OBJECT;
    checksum_done(&md5);
    checksum_done(&sum);
    if (rc != ERRC_OK || !is_hashed_by_writer(piece)) {
        return rc;
    }
    writer_hand(piece, md5_run, SLICE_EMPTY);
    return writer_await(piece);
}

enum errc piece_copy_finish(struct piece_copy *piece, const struct meta_command *record)
{
    struct enc footer = ENC_INIT;
    if (is_small(piece)) {
        piece->written.data_kind = piece->small.len > 0 ? META_DATA_INLINE : META_DATA_NONE;
        piece->written.inline_bytes = enc_slice(&piece->small);
        return ERRC_OK;
    }
    meta_command_encode(&footer, record);
    writer_hand(piece, finish_run, footer.len <= SHARD_FOOTER_BYTES_MAX ? enc_slice(&footer) : SLICE_EMPTY);
    const enum errc rc = writer_await(piece);
    enc_free(&footer);
    return rc;
}

enum errc piece_copy_commit(struct piece_copy *piece, const struct meta_command *command, uint8_t *ret_outcome)
{
    META_CALL(call);
    const enum errc rc = copy_lane_propose(piece->lane, &call, command);
    *ret_outcome = call.op.result.outcome;
    /* If the outcome is unknown, the orphan sweep decides. */
    piece->is_kept = call.op.status == ERRC_OK ? *ret_outcome == META_OK : call.op.status != ERRC_NO_SPACE;
    return rc;
}

void piece_copy_end(struct piece_copy *piece)
{
    if (piece->writer != NULL) {
        wait_run(piece->params.executor, end_run, piece);
    }
    enc_free(&piece->small);
}
