/*
 *   next item -> record -> [its key] -> described -> bytes of that answer -> [the next answer] -> staged
 */
#include "server/export/export_lane.h"

#include "common/base/mem.h"
#include "gateway/data/object_reader.h"
#include "gateway/keys/envelope.h"
#include "gateway/keys/key_task.h"
#include "gateway/keys/tag_seal.h"
#include "server/export/manifest_line.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define ANSWER_ARENA_BYTES (16u << 20)
#define WRITE_BACK_BYTES   (8u << 20)

struct export_lane {
    struct export_batch *batch;
    struct executor *executor;
    struct task start;

    struct export_item *item;
    struct meta_op op;
    struct arena arena;
    struct key_task key;
    const struct object_seal *seal; /* NULL: the version is not encrypted */
    struct object_reader *reader;
    int fd;
    uint64_t at, written_back; /* offsets in the file */
};

static void item_begin(struct export_lane *lane);
static void answer_ask(struct export_lane *lane, void (*done)(struct meta_op *op));

static void answer_drop(struct export_lane *lane)
{
    meta_op_release(&lane->op);
    arena_done(&lane->arena);
}

static void item_end(struct export_lane *lane, enum export_item_state state)
{
    if (lane->reader != NULL) {
        object_reader_close(lane->reader);
    }
    if (lane->fd >= 0) {
        (void)close(lane->fd);
    }
    if (state == EXPORT_ITEM_UNREADABLE || state == EXPORT_ITEM_UNWRITABLE) {
        export_folder_unstage(lane->batch->folder, lane->item->slot);
    }
    if (state == EXPORT_ITEM_UNWRITABLE) {
        atomic_store(&lane->batch->is_stopped, true);
    }
    key_task_end(&lane->key);
    answer_drop(lane);
    lane->item->state = state;
    atomic_fetch_add(&lane->batch->seen_count, 1);
    item_begin(lane);
}

static void read_fail(struct export_lane *lane, const char *reason)
{
    (void)error_set(&lane->item->problem, ERRC_UNAVAILABLE, "%s", reason);
    item_end(lane, EXPORT_ITEM_UNREADABLE);
}

static void write_fail(struct export_lane *lane)
{
    (void)error_set_sys(&lane->item->problem, errno, "cannot write to '%s'", lane->batch->folder->path);
    item_end(lane, EXPORT_ITEM_UNWRITABLE);
}

/* ---- bytes ---- */

static bool bytes_write(struct export_lane *lane, struct slice bytes)
{
    while (bytes.len > 0) {
        const ssize_t written = TEMP_FAILURE_RETRY(write(lane->fd, bytes.data, bytes.len));
        if (written < 0) {
            return false;
        }
        bytes = slice_skip(bytes, (size_t)written);
        lane->at += (uint64_t)written;
        atomic_fetch_add(&lane->batch->written_bytes, (uint64_t)written);
    }
    if (lane->at - lane->written_back >= WRITE_BACK_BYTES) { /* the target then works while the disks are read */
        (void)sync_file_range(lane->fd, (off_t)lane->written_back, (off_t)(lane->at - lane->written_back), SYNC_FILE_RANGE_WRITE);
        lane->written_back = lane->at;
    }
    return true;
}

static void file_close(struct export_lane *lane)
{
    const struct timespec times[2] = { { .tv_nsec = UTIME_OMIT }, lane->item->mtime };
    const int fd = lane->fd;
    (void)futimens(fd, times); /* without it, a later run compares the bytes */
    lane->fd = -1;
    if (close(fd) != 0) {
        write_fail(lane);
    } else {
        item_end(lane, EXPORT_ITEM_STAGED);
    }
}

static void on_further_answer(struct meta_op *op);

static void answer_end(struct export_lane *lane)
{
    if (lane->at == lane->item->size) {
        file_close(lane);
        return;
    }
    answer_drop(lane);
    answer_ask(lane, on_further_answer);
}

static void reader_pump(void *data)
{
    struct export_lane *lane = data;
    struct slice bytes;
    struct buffer *buffer = NULL;
    enum errc rc;
    while ((rc = object_reader_next(lane->reader, &bytes, &buffer)) == ERRC_OK && bytes.len > 0) {
        const int failure = bytes_write(lane, bytes) ? 0 : errno;
        buffer_unref(buffer);
        if (failure != 0) {
            errno = failure;
            write_fail(lane);
            return;
        }
    }
    if (rc == ERRC_OK) {
        object_reader_close(lane->reader);
        lane->reader = NULL;
        answer_end(lane);
    } else if (rc != ERRC_WOULD_BLOCK) {
        read_fail(lane, object_reader_error(lane->reader)->text);
    }
}

static bool has_tiered_extent(const struct meta_object_reply *reply)
{
    for (uint32_t i = 0; i < reply->extent_count; i++) {
        if (extent_is_tiered(&reply->extents[i].extent)) {
            return true;
        }
    }
    return false;
}

static void extents_read(struct export_lane *lane, const struct meta_object_reply *reply)
{
    lane->reader = object_reader_open(lane->batch->store, &(struct object_reader_params){ .executor = lane->executor,
                                                                                          .first = lane->at,
                                                                                          .length = reply->extents_until - lane->at,
                                                                                          .extent_count = reply->extent_count,
                                                                                          .extents = reply->extents,
                                                                                          .extents_until = reply->extents_until,
                                                                                          .seal = lane->seal,
                                                                                          .on_ready = reader_pump,
                                                                                          .data = lane });
    reader_pump(lane);
}

/* An answer has either inline bytes or extents, and may end before the object does. */
static void answer_write(struct export_lane *lane)
{
    const struct meta_object_reply *reply = &lane->op.object;
    const bool advances = reply->extents_until > lane->at && reply->extents_until <= lane->item->size;
    if (lane->item->size == 0) {
        file_close(lane);
    } else if (has_tiered_extent(reply)) {
        read_fail(lane, "its data is at the remote of its storage class, which only a running store reads");
    } else if (advances && reply->extent_count > 0) {
        extents_read(lane, reply);
    } else if (!advances || reply->inline_bytes.len != reply->extents_until - lane->at) {
        read_fail(lane, "its record does not match its size");
    } else if (bytes_write(lane, reply->inline_bytes)) {
        answer_end(lane);
    } else {
        write_fail(lane);
    }
}

/* Ends the item otherwise. */
static bool answer_is_good(struct export_lane *lane)
{
    if (lane->op.status == ERRC_OK && lane->op.object.outcome == META_OK) {
        return true;
    }
    read_fail(lane, lane->op.error.code != ERRC_OK ? lane->op.error.text : "its record cannot be read");
    return false;
}

static void on_further_answer(struct meta_op *op)
{
    struct export_lane *lane = op->data;
    if (!answer_is_good(lane)) {
        return;
    }
    if (lane->seal != NULL && op->object.inline_bytes.len > 0) { /* only whole objects are encrypted inline */
        read_fail(lane, "its record is damaged");
    } else {
        answer_write(lane);
    }
}

/* ---- the record ---- */

static bool earlier_file_find(const struct export_folder *folder, struct export_item *item)
{
    if (!folder->is_resumed) {
        return false;
    }
    if (export_folder_has(folder, item->path, item->size, item->mtime)) {
        return true;
    }
    char *renamed = export_path_renamed(&item->name);
    if (!export_folder_has(folder, renamed, item->size, item->mtime)) {
        mem_free(renamed);
        return false;
    }
    mem_free(item->path);
    item->path = renamed;
    return true;
}

static void record_take(struct export_lane *lane, const struct key_wrap *wrap)
{
    struct export_item *item = lane->item;
    if (tags_open(lane->batch->store->keys, &lane->arena, &lane->op.object.attributes.tags) != ERRC_OK) {
        read_fail(lane, "its tags cannot be decrypted");
        return;
    }
    manifest_line_complete(item->line, &lane->op.object, wrap);
    if (item->is_folder) {
        item_end(lane, EXPORT_ITEM_FOLDER);
    } else if (earlier_file_find(lane->batch->folder, item)) {
        item_end(lane, EXPORT_ITEM_PRESENT);
    } else if (export_folder_stage(lane->batch->folder, lane->item->slot, &lane->fd, &item->problem) != ERRC_OK) {
        item_end(lane, EXPORT_ITEM_UNWRITABLE);
    } else {
        answer_write(lane);
    }
}

static void on_key(struct key_task *task)
{
    struct export_lane *lane = container_of(task, struct export_lane, key);
    if (task->status != KEY_OK) {
        read_fail(lane, task->message);
    } else if (envelope_open(&task->seal, &lane->arena, &lane->op.object) != ERRC_OK) {
        read_fail(lane, "its metadata cannot be decrypted");
    } else {
        lane->seal = &task->seal;
        record_take(lane, &task->wrap);
    }
}

static void on_record(struct meta_op *op)
{
    struct export_lane *lane = op->data;
    struct key_wrap wrap;
    if (!answer_is_good(lane)) {
        return;
    }
    if (!key_wrap_find(op->object.body.user_metadata, &wrap)) {
        read_fail(lane, "its record is damaged");
    } else if (wrap.mode == SSE_CUSTOMER) {
        read_fail(lane, "only its client has the key (SSE-C)");
    } else if (wrap.mode == SSE_NONE) {
        record_take(lane, &wrap);
    } else if (key_task_open(&lane->key, &wrap, NULL)) {
        on_key(&lane->key);
    }
}

static void answer_ask(struct export_lane *lane, void (*done)(struct meta_op *op))
{
    const struct export_item *item = lane->item;
    arena_init(&lane->arena, ANSWER_ARENA_BYTES);
    meta_op_init(&lane->op, lane->executor, &lane->arena, done, lane);
    meta_query(lane->batch->store->meta, &lane->op,
               &(struct meta_query){ .type = lane->at == 0 ? META_QRY_OBJECT : META_QRY_EXTENTS,
                                     .bucket_id = item->bucket_id,
                                     .key = item->name.key,
                                     .has_version = true,
                                     .version = item->version,
                                     .want_body = lane->at == 0,
                                     .want_data = true,
                                     .range_first = lane->at,
                                     .range_length = item->size - lane->at });
}

/* NULL: none is left. */
static struct export_item *item_take(struct export_batch *batch)
{
    for (unsigned i; !atomic_load(&batch->is_stopped) && (i = atomic_fetch_add(&batch->next, 1)) < batch->count;) {
        if (batch->items[i].state == EXPORT_ITEM_WAITING) {
            return &batch->items[i];
        }
    }
    return NULL;
}

static void start_run(struct task *task)
{
    struct export_lane *lane = container_of(task, struct export_lane, start);
    struct export_batch *batch = lane->batch;
    struct executor *executor = lane->executor;
    *lane = (struct export_lane){ .batch = batch,
                                  .executor = executor,
                                  .item = item_take(batch),
                                  .key = { .service = batch->store->keys, .env = batch->store->env, .executor = executor, .done = on_key },
                                  .fd = -1 };
    if (lane->item != NULL) {
        answer_ask(lane, on_record);
        return;
    }
    mem_free(lane);
    (void)sem_post(&batch->ended_lanes);
}

/* Through the queue, because the callers still use parts of the lane. */
static void item_begin(struct export_lane *lane)
{
    lane->start.run = start_run;
    executor_post(lane->executor, &lane->start);
}

void export_lane_start(struct export_batch *batch, struct executor *executor)
{
    struct export_lane *lane = mem_zalloc(sizeof(*lane));
    lane->batch = batch;
    lane->executor = executor;
    item_begin(lane);
}
