#include "gateway/data/extent_guard.h"

#include "gateway/data/object_reader.h"

#define COPIES_MAX 3 /* of one extent */
#define TURNS_MAX    8
#define WINDOW_BYTES (8U << 20)

void extent_guard_init(struct extent_guard *guard, struct data_store *store, struct executor *executor, void (*on_change)(void *data),
                       void *data)
{
    *guard = (struct extent_guard){ .store = store, .executor = executor, .on_change = on_change, .data = data };
}

static void on_readable(void *data)
{
    struct extent_guard *guard = data;
    guard->awaits_reader = false;
    guard->on_change(guard->data);
}

/* Encrypted bytes are copied as they are: their key and nonces do not depend on the extent's id. */
static struct object_reader *stored_bytes_open(struct extent_guard *guard, const struct extent *extent)
{
    struct meta_data_extent stored = { .extent = *extent, .length = extent->stored_bytes };
    stored.extent.transform = (struct extent_transform){ .kind = TRANSFORM_NONE };
    stored.extent.logical_bytes = extent->stored_bytes;
    struct session_read pin;
    session_read_begin(guard->store->session, &pin);
    const struct object_reader_params params = {
        .executor = guard->executor,
        .length = stored.length,
        .index = pin.index,
        .extent_count = 1,
        .extents = &stored,
        .extents_until = stored.length,
        .on_ready = on_readable,
        .data = guard,
    };
    struct object_reader *reader = object_reader_open(guard->store, &params);
    session_read_end(guard->store->session, &pin);
    return reader;
}

static void reader_close(struct extent_guard *guard)
{
    if (guard->reader != NULL) {
        object_reader_close(guard->reader);
    }
    buffer_unref(guard->buffer);
    guard->reader = NULL;
    guard->awaits_reader = false;
    guard->buffer = NULL;
    guard->unwritten = SLICE_EMPTY;
}

static void copy_begin(struct extent_guard *guard, const struct extent_writer *original)
{
    guard->copy_count++;
    guard->window = (struct write_window){ .limit_bytes = WINDOW_BYTES };
    guard->copy = extent_writer_new_copy(original, &guard->window, guard->on_change, guard->data);
}

/* The owner's regular check leads back here. A copy that waits for disks takes no turn from others. */
static void turn_seek(struct extent_guard *guard, const struct extent_writer *original)
{
    if (guard->has_turn || extent_writer_state(guard->copy) != EXTENT_FILLING) {
        return;
    }
    if (atomic_fetch_add(&guard->store->copy_count, 1) >= TURNS_MAX) {
        atomic_fetch_sub(&guard->store->copy_count, 1);
        return;
    }
    guard->has_turn = true;
    guard->reader = stored_bytes_open(guard, extent_writer_extent(original));
}

/* Moves bytes until one side has to wait, or all are read. */
static enum errc copy_pump(struct extent_guard *guard, struct error *e)
{
    while (guard->reader != NULL && !guard->awaits_reader) {
        guard->unwritten = slice_skip(guard->unwritten, extent_writer_push(guard->copy, guard->unwritten));
        if (guard->unwritten.len > 0) {
            return ERRC_OK;
        }
        buffer_unref(guard->buffer);
        guard->buffer = NULL;
        const enum errc rc = object_reader_next(guard->reader, &guard->unwritten, &guard->buffer);
        if (rc == ERRC_WOULD_BLOCK) {
            guard->awaits_reader = true;
            return ERRC_OK;
        }
        if (rc != ERRC_OK) {
            return error_set(e, ERRC_UNAVAILABLE, "an extent that lost shards cannot be read back: %s", errc_text(rc));
        }
        if (guard->unwritten.len == 0) {
            reader_close(guard);
        }
    }
    return ERRC_OK;
}

/* WOULD_BLOCK until the copy is done or has failed. */
static enum errc copy_advance(struct extent_guard *guard, struct error *e)
{
    const enum errc rc = copy_pump(guard, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (extent_writer_state(guard->copy) == EXTENT_FAILED) {
        *e = *extent_writer_error(guard->copy);
        return e->code;
    }
    return extent_writer_state(guard->copy) == EXTENT_DONE ? ERRC_OK : ERRC_WOULD_BLOCK;
}

/* An original that may be acknowledged is never given up for a copy that may not. */
static void copy_adopt(struct extent_guard *guard, struct extent_writer **original)
{
    if (extent_writer_verdict(guard->copy) != EXTENT_UNSAFE || extent_writer_verdict(*original) == EXTENT_UNSAFE) {
        extent_writer_end(*original, true);
        *original = guard->copy;
        guard->copy = NULL;
    }
}

/* OK once the extent may be acknowledged. */
static enum errc extent_secure(struct extent_guard *guard, struct extent_writer **writer, struct error *e)
{
    enum errc copied = ERRC_OK;
    for (;;) {
        if (guard->copy != NULL) {
            turn_seek(guard, *writer);
            copied = copy_advance(guard, e);
            if (copied == ERRC_WOULD_BLOCK) {
                return copied;
            }
            if (copied == ERRC_OK) {
                copy_adopt(guard, writer);
            }
            extent_guard_stop(guard);
        }
        const enum extent_verdict verdict = extent_writer_verdict(*writer);
        if (verdict == EXTENT_SAFE || (verdict == EXTENT_IMPROVABLE && (guard->copy_count > 0 || guard->is_last_round))) {
            error_clear(e);
            return ERRC_OK;
        }
        if (copied != ERRC_OK) {
            return copied;
        }
        if (guard->copy_count == COPIES_MAX) {
            return error_set(e, ERRC_UNAVAILABLE, "write of an extent: too few disks stored their shards");
        }
        copy_begin(guard, *writer);
    }
}

enum errc extent_guard_step(struct extent_guard *guard, struct extent_writer **writers, uint32_t count, bool are_all, struct error *e)
{
    while (guard->passed_count < count && extent_writer_state(writers[guard->passed_count]) == EXTENT_DONE) {
        const enum errc rc = extent_secure(guard, &writers[guard->passed_count], e);
        if (rc != ERRC_OK) {
            return rc == ERRC_WOULD_BLOCK ? ERRC_OK : rc;
        }
        guard->copy_count = 0;
        guard->passed_count++;
        if (are_all && count > 1 && guard->passed_count == count && !guard->is_last_round) {
            guard->is_last_round = true; /* during a long upload, an exemption may have ended or a disk been replaced */
            guard->passed_count = 0;
        }
    }
    return ERRC_OK;
}

void extent_guard_check(struct extent_guard *guard)
{
    if (guard->copy != NULL) {
        extent_writer_check(guard->copy);
    }
}

void extent_guard_stop(struct extent_guard *guard)
{
    reader_close(guard);
    if (guard->has_turn) {
        guard->has_turn = false;
        atomic_fetch_sub(&guard->store->copy_count, 1);
    }
    if (guard->copy != NULL) {
        extent_writer_end(guard->copy, true);
        guard->copy = NULL;
    }
}
