/*
 *   OPEN -> FINISHING -> DONE          any -> FAILED
 *
 * The stream is cut into extents; the one being filled is the last of the array, those before it are being stored. An
 * object of one extent waits for finish() and its footer; extents that are not the last are finished as they fill.
 *
 *   sure bytes: extents 0, 1, ...          | behind them, of a stream with slack: held, then the last extent
 *
 * An open stream, of which only a limit is known, is held until it is too long for that. Then its extents grow with it, 8 of each size,
 * and the last is filled up with zeros that nothing refers to: a quarter of the object at most once there are 2 MiB of it, and about an
 * eighth of large ones.
 */
#include "gateway/data/object_writer.h"

#include "common/base/assert.h"
#include "common/base/crypto/hash_feed.h"
#include "common/base/mem.h"
#include "gateway/data/extent_guard.h"
#include "gateway/data/extent_writer.h"

#define CHECK_MS 250
/* A stream that brings less than this in each of so many seconds is slow; while others wait for memory it is given up. */
#define SLOW_BYTES (64u << 10)
#define SLOW_SECONDS_MAX 5
#define OPEN_EXTENT_BYTES_MIN (256u << 10) /* of an open stream; not less than what is held before */
#define OPEN_EXTENTS_ALIKE 8
_Static_assert(OPEN_EXTENT_BYTES_MIN >= WRITER_HELD_BYTES_MAX, "what is held goes into the first extent");

struct object_writer {
    struct data_store *store;
    struct object_writer_params params;
    char *key;                        /* params.owner.key */
    enum errc status;
    uint64_t pushed;                  /* bytes; while the end is not known without those held */
    uint64_t sure;                    /* bytes that will come in any case: params.length without slack */
    struct enc held;                  /* what came behind them */
    size_t held_at;                   /* finishing: so much of it is pushed */
    bool holds;                       /* bytes are held, or may be */
    bool is_open;                     /* only the limit is known, still */
    uint64_t filling;                 /* finishing an open stream: zeros that its last extent is still to get */
    struct enc inline_bytes;
    bool is_inline;
    struct write_window window;
    uint32_t extent_count;            /* of the whole object */
    uint32_t begun;                   /* extents with a writer, or done with it */
    struct extent_writer **writers;   /* extent_count */
    struct extent_guard guard;        /* may exchange a writer that is done */
    struct extent *extents;
    struct extent_ref *refs;
    bool waits;                       /* a short push: on_ready is owed */
    bool finishing;
    bool reported;
    struct enc footer;
    void (*done)(void *data, const struct object_writer_result *result);
    struct object_writer_result result;
    struct task ready_task;           /* for on_ready and done, never inside a call */
    bool ready_posted;
    struct timer check_timer;
    bool ended;
    unsigned checks;
    uint64_t checked;                 /* `pushed` a second ago */
    unsigned slow_seconds;            /* in a row */
};

static uint64_t extent_bytes_max(const struct object_writer *writer)
{
    return writer->params.key != NULL ? SEALED_EXTENT_BYTES_MAX : EXTENT_BYTES_MAX;
}

static uint64_t open_extent_bytes(const struct object_writer *writer, uint32_t index)
{
    uint32_t doublings = index / OPEN_EXTENTS_ALIKE;
    return doublings < 8 ? (uint64_t)OPEN_EXTENT_BYTES_MIN << doublings : extent_bytes_max(writer);
}
_Static_assert(OPEN_EXTENT_BYTES_MIN << 8 == EXTENT_BYTES_MAX, "they grow up to the size of all others");

static uint64_t open_extent_first(const struct object_writer *writer, uint32_t index)
{
    uint64_t first = 0;
    for (uint32_t i = 0; i < index; i++) { /* some hundred at most */
        first += open_extent_bytes(writer, i);
    }
    return first;
}

static uint64_t extent_first(const struct object_writer *writer, uint32_t index)
{
    if (writer->is_open) {
        return open_extent_first(writer, index);
    }
    uint64_t first = index * extent_bytes_max(writer);
    return first < writer->sure ? first : writer->sure;
}

static uint64_t extent_bytes_at(const struct object_writer *writer, uint32_t index)
{
    if (writer->is_open) {
        return open_extent_bytes(writer, index);
    }
    uint64_t first = extent_first(writer, index);
    uint64_t left = (first < writer->sure ? writer->sure : writer->params.length) - first;
    return left < extent_bytes_max(writer) ? left : extent_bytes_max(writer);
}

static uint32_t extent_at(const struct object_writer *writer, uint64_t offset)
{
    if (writer->is_open) {
        return offset < open_extent_first(writer, writer->begun) ? writer->begun - 1 : writer->begun;
    }
    return offset < writer->sure ? (uint32_t)(offset / extent_bytes_max(writer)) : writer->extent_count - 1;
}

static void writer_wake(struct object_writer *writer)
{
    if (!writer->ready_posted) {
        writer->ready_posted = true;
        executor_post(writer->params.executor, &writer->ready_task);
    }
}

static void writer_fail(struct object_writer *writer, enum errc code, const struct error *cause)
{
    if (writer->status != ERRC_OK) {
        return;
    }
    writer->status = code;
    if (cause != NULL && cause->code != ERRC_OK) {
        writer->result.error = *cause;
    } else {
        (void)error_set(&writer->result.error, code, "write of an object"); /* kept in the result */
    }
    writer_wake(writer);
}

/* All extents durable and safe, or the end for a reason. */
static bool writer_over(const struct object_writer *writer)
{
    return writer->status != ERRC_OK || writer->guard.passed_count == writer->extent_count;
}

static void result_fill(struct object_writer *writer)
{
    struct object_writer_result *result = &writer->result;
    result->status = writer->status;
    if (writer->status != ERRC_OK) {
        return;
    }
    if (writer->params.length == 0) {
        result->data_kind = META_DATA_NONE;
    } else if (writer->is_inline) {
        result->data_kind = META_DATA_INLINE;
        result->inline_bytes = enc_slice(&writer->inline_bytes);
    } else {
        result->data_kind = META_DATA_EXTENTS;
        result->session = load_be64(extent_writer_extent(writer->writers[0])->id.bytes);
        result->map_revision = UINT64_MAX;
        result->extent_count = writer->extent_count;
        for (uint32_t i = 0; i < writer->extent_count; i++) {
            uint64_t revision = extent_writer_map_revision(writer->writers[i]);
            writer->extents[i] = *extent_writer_extent(writer->writers[i]);
            writer->refs[i] = (struct extent_ref){ .extent = writer->extents[i].id, .length = writer->extents[i].logical_bytes };
            result->map_revision = revision < result->map_revision ? revision : result->map_revision;
            if (load_be64(writer->extents[i].id.bytes) != result->session) {
                result->status = error_set(&result->error, ERRC_UNAVAILABLE, "the session ended during a write");
            }
        }
        if (writer->is_open) { /* not what it was filled up with */
            writer->refs[writer->extent_count - 1].length = writer->params.length - extent_first(writer, writer->extent_count - 1);
        }
        result->extents = writer->extents;
        result->refs = writer->refs;
    }
}

static void held_push(struct object_writer *writer);

static void ready_run(struct task *task)
{
    struct object_writer *writer = container_of(task, struct object_writer, ready_task);
    writer->ready_posted = false;
    if (writer->ended) {
        mem_free(writer);
        return;
    }
    if (writer->waits) {
        writer->waits = false;
        writer->params.on_ready(writer->params.data);
        return; /* which may have ended the writer, or pushed and finished: the next turn looks again */
    }
    if (writer->finishing && writer->holds) {
        held_push(writer);
    }
    if (writer->finishing && !writer->reported && writer_over(writer)) {
        writer->reported = true;
        timer_stop(writer->params.executor, &writer->check_timer);
        result_fill(writer);
        writer->done(writer->params.data, &writer->result);
    }
}

static void extent_changed(void *data)
{
    struct object_writer *writer = data;
    for (uint32_t i = 0; i < writer->begun; i++) {
        if (extent_writer_state(writer->writers[i]) == EXTENT_FAILED) {
            const struct error *cause = extent_writer_error(writer->writers[i]);
            writer_fail(writer, cause->code, cause);
        }
    }
    struct error cause = ERROR_INIT;
    const bool are_all = writer->finishing && !writer->holds;
    if (writer->status == ERRC_OK && !writer->reported &&
        extent_guard_step(&writer->guard, writer->writers, writer->begun, are_all, &cause) != ERRC_OK) {
        writer_fail(writer, cause.code, &cause);
    }
    if (writer->waits || (writer->finishing && (writer->holds || writer_over(writer)))) {
        writer_wake(writer);
    }
}

/* Gives up what a slow client's stream holds: many of them would otherwise keep everybody else's uploads waiting. */
static void writer_evict(struct object_writer *writer)
{
    struct error cause = ERROR_INIT;
    (void)error_set(&cause, ERRC_LIMIT, "a slow upload was aborted to free memory for others"); /* kept in the result */
    writer_fail(writer, ERRC_LIMIT, &cause);
    extent_guard_stop(&writer->guard);
    for (uint32_t i = 0; i < writer->begun; i++) {
        extent_writer_end(writer->writers[i], true);
    }
    writer->begun = 0;
    if (writer->params.feed != NULL) {
        hash_feed_drop(writer->params.feed);
    }
}

/* Looks once a second. */
static bool writer_is_slow(struct object_writer *writer)
{
    if (++writer->checks % (1000 / CHECK_MS) != 0) {
        return false;
    }
    bool slow = !writer->finishing && !writer->waits && writer->status == ERRC_OK &&
                writer->pushed < writer->params.length && writer->pushed - writer->checked < SLOW_BYTES;
    writer->slow_seconds = slow ? writer->slow_seconds + 1 : 0;
    writer->checked = writer->pushed;
    return writer->slow_seconds >= SLOW_SECONDS_MAX && writer->window.used_bytes > 0;
}

static void check_run(struct task *task)
{
    struct object_writer *writer =
        container_of(container_of(task, struct timer, task), struct object_writer, check_timer);
    for (uint32_t i = 0; i < writer->begun; i++) {
        extent_writer_check(writer->writers[i]);
    }
    extent_guard_check(&writer->guard);
    timer_start(writer->params.executor, &writer->check_timer, CHECK_MS);
    if (writer_is_slow(writer) && data_budget_pressed(&writer->store->write_budget)) {
        writer_evict(writer);
    }
    extent_changed(writer);
}

/* Small objects have a code of their own with the same tolerance: whole copies, one sync and one disk for a read. */
uint8_t object_writer_k(const struct data_store *store, uint64_t bytes, uint8_t class_k, uint8_t class_m)
{
    return bytes <= store->config.copies_bytes_max && class_m > 0 ? 1 : class_k;
}

static void extent_begin(struct object_writer *writer)
{
    uint8_t data_key[DATA_KEY_BYTES];
    const uint32_t index = writer->begun;
    const uint64_t bytes = extent_bytes_at(writer, index);
    const uint64_t logical_bytes = writer->params.sealed_as.kind == TRANSFORM_SEALED ? sealed_logical_bytes(bytes) : bytes;
    struct extent_writer_params params = {
        .executor = writer->params.executor,
        .span = writer->params.span,
        .window = &writer->window,
        .bytes = bytes,
        .transform = writer->params.sealed_as,
        .k = object_writer_k(writer->store, logical_bytes, writer->params.class_k, writer->params.class_m),
        .m = writer->params.class_m,
        .medium = writer->params.class_medium,
        .width = (uint8_t)(writer->params.class_k + writer->params.class_m),
        .is_move = writer->params.is_move,
        .owner = writer->params.owner,
        .feed = writer->params.feed,
        .feed_first = extent_first(writer, index),
        .on_change = extent_changed,
        .data = writer,
    };
    params.owner.session = session_number(writer->store->session);
    params.owner.object_offset += extent_first(writer, index);
    if (writer->params.key != NULL) {
        params.bytes = sealed_stored_bytes(bytes);
        params.transform.kind = TRANSFORM_SEALED;
        params.data_key = data_key;
        env_random(writer->store->env, params.transform.key_ref, sizeof(params.transform.key_ref));
        extent_key_derive(writer->params.key, &params.transform, params.owner.part_number, params.owner.object_offset, data_key);
    }
    writer->writers[index] = extent_writer_new(writer->store, &params);
    mem_wipe(data_key, sizeof(data_key));
    writer->begun++;
    if (writer->is_open) { /* the one before is not the last */
        writer->extent_count = writer->begun;
        if (index > 0) {
            extent_writer_finish(writer->writers[index - 1], SLICE_EMPTY);
        }
    } else if (index + 1 < writer->extent_count) {
        extent_writer_finish(writer->writers[index], SLICE_EMPTY);
    }
}

static void extents_begin(struct object_writer *writer, size_t count_max)
{
    writer->writers = mem_zalloc(count_max * sizeof(struct extent_writer *));
    writer->extents = mem_zalloc(count_max * sizeof(struct extent));
    writer->refs = mem_zalloc(count_max * sizeof(struct extent_ref));
    timer_start(writer->params.executor, &writer->check_timer, CHECK_MS);
    extent_begin(writer);
    extent_changed(writer); /* it may have failed at once */
}

/* Of the sure bytes; there is room for one extent more. */
static void writer_begin(struct object_writer *writer)
{
    bool is_small = writer->sure <= writer->store->config.inline_bytes_max && !writer->params.never_inline && !writer->holds;
    if (writer->sure == 0 || is_small) {
        writer->is_inline = !writer->holds;
        ASSERT(IMPLIES(writer->is_inline, writer->params.feed == NULL));
        return;
    }
    uint64_t count = (writer->sure + extent_bytes_max(writer) - 1) / extent_bytes_max(writer);
    if (count + writer->holds > EXTENT_REFS_MAX) {
        writer_fail(writer, ERRC_INVALID, NULL);
        return;
    }
    writer->extent_count = (uint32_t)count;
    extents_begin(writer, count + 1);
}

/* An open stream has become too long to be held. */
static void open_begin(struct object_writer *writer)
{
    uint32_t count = 1;
    while (open_extent_first(writer, count) < writer->params.length) {
        count++;
    }
    writer->holds = false;
    writer->sure = writer->params.length;
    if (count > EXTENT_REFS_MAX) {
        writer_fail(writer, ERRC_INVALID, NULL);
        return;
    }
    extents_begin(writer, count);
}

/* A salvage takes extents with the same key, session and time for those of one object, so no two such objects may share a time. */
static uint64_t unique_request_ms(struct data_store *store, uint64_t wall_ms)
{
    uint64_t last_ms = atomic_load(&store->last_request_ms);
    uint64_t unique_ms;
    do {
        unique_ms = wall_ms > last_ms ? wall_ms : last_ms + 1;
    } while (!atomic_compare_exchange_weak(&store->last_request_ms, &last_ms, unique_ms));
    return unique_ms;
}

struct object_writer *object_writer_open(struct data_store *store, const struct object_writer_params *params)
{
    ASSERT(params->class_k >= 1 && params->class_k <= CODE_K_MAX);
    ASSERT(params->class_m <= CODE_M_MAX);
    ASSERT(IMPLIES(params->feed != NULL, params->slack_bytes == 0));
    ASSERT(IMPLIES(params->sealed_as.kind != TRANSFORM_NONE, params->key == NULL && params->length <= EXTENT_BYTES_MAX));
    struct object_writer *writer = mem_zalloc(sizeof(*writer));
    writer->store = store;
    writer->params = *params;
    writer->key = mem_strndup((const char *)params->owner.key.data, params->owner.key.len);
    writer->params.owner.key = slice_of(writer->key, params->owner.key.len);
    writer->window.limit_bytes = store->config.write_window_bytes;
    extent_guard_init(&writer->guard, store, params->executor, extent_changed, writer);
    writer->ready_task.run = ready_run;
    writer->check_timer.task.run = check_run;
    writer->holds = params->slack_bytes > 0;
    writer->is_open = params->slack_bytes > WRITER_HELD_BYTES_MAX;
    ASSERT(IMPLIES(writer->is_open, params->slack_bytes == params->length));
    writer->sure = !writer->holds || params->length > WRITER_HELD_BYTES_MAX ? params->length - params->slack_bytes : 0;
    if (writer->holds || params->length > extent_bytes_max(writer)) {
        writer->params.owner.proposer_wall_ms = unique_request_ms(store, params->owner.proposer_wall_ms);
    }
    writer_begin(writer);
    return writer;
}

static size_t extents_push(struct object_writer *writer, struct slice bytes)
{
    size_t taken = 0;
    while (taken < bytes.len && writer->status == ERRC_OK) {
        uint32_t index = extent_at(writer, writer->pushed + taken);
        if (index == writer->begun) {
            extent_begin(writer);
        }
        uint64_t room = extent_first(writer, index) + extent_bytes_at(writer, index) - writer->pushed - taken;
        struct slice part = slice_skip(bytes, taken);
        part.len = part.len < room ? part.len : (size_t)room;
        size_t here = extent_writer_push(writer->writers[index], part);
        taken += here;
        if (extent_writer_state(writer->writers[index]) == EXTENT_FAILED) {
            extent_changed(writer);
        } else if (here < part.len) {
            break;
        }
    }
    return taken;
}

static size_t bytes_push(struct object_writer *writer, struct slice bytes)
{
    if (writer->status == ERRC_OK && writer->is_inline) {
        enc_raw(&writer->inline_bytes, bytes.data, bytes.len);
    }
    size_t taken = bytes.len;
    if (writer->status == ERRC_OK && !writer->is_inline) {
        taken = extents_push(writer, bytes);
    }
    if (writer->status != ERRC_OK) {
        taken = bytes.len;
    }
    if (taken < bytes.len && writer->params.feed != NULL) {
        hash_feed_hurry(writer->params.feed);
    }
    writer->pushed += taken;
    return taken;
}

/* True: all that was held is in the extents' hands. */
static bool held_drain(struct object_writer *writer)
{
    struct slice rest = slice_skip(enc_slice(&writer->held), writer->held_at);
    writer->held_at += rest.len > 0 ? bytes_push(writer, rest) : 0;
    return writer->held_at == writer->held.len;
}

static size_t open_push(struct object_writer *writer, struct slice bytes)
{
    if (writer->holds && writer->held.len + bytes.len <= WRITER_HELD_BYTES_MAX) {
        enc_raw(&writer->held, bytes.data, bytes.len);
        return bytes.len;
    }
    if (writer->holds) {
        open_begin(writer);
    }
    size_t taken = 0;
    if (held_drain(writer)) {
        enc_free(&writer->held);
        writer->held_at = 0;
        taken = bytes_push(writer, bytes);
    }
    writer->waits = taken < bytes.len;
    return taken;
}

size_t object_writer_push(struct object_writer *writer, struct slice bytes)
{
    ASSERT(!writer->finishing);
    ASSERT(bytes.len <= writer->params.length - writer->pushed - (writer->held.len - writer->held_at));
    if (writer->is_open) {
        return open_push(writer, bytes);
    }
    uint64_t sure = writer->sure - writer->pushed;
    struct slice now = slice_of(bytes.data, bytes.len < sure ? bytes.len : (size_t)sure);
    size_t taken = now.len > 0 ? bytes_push(writer, now) : 0;
    if (taken == now.len && now.len < bytes.len) {
        struct slice rest = slice_skip(bytes, taken);
        enc_raw(&writer->held, rest.data, rest.len);
        taken = bytes.len;
    }
    writer->waits = taken < bytes.len;
    return taken;
}

/* True: the last extent of an open stream is full. */
static bool zeros_push(struct object_writer *writer)
{
    static const uint8_t zeros[64u << 10];
    while (writer->filling > 0) {
        size_t len = writer->filling < sizeof(zeros) ? (size_t)writer->filling : sizeof(zeros);
        size_t taken = bytes_push(writer, slice_of(zeros, len));
        writer->filling -= taken;
        if (taken < len) {
            return false;
        }
    }
    return true;
}

/* Finishing: the held bytes, as the last extent takes them; then its footer. */
static void held_push(struct object_writer *writer)
{
    if (!held_drain(writer) || !zeros_push(writer)) {
        return; /* extent_changed() leads back here */
    }
    writer->holds = false;
    if (writer->status == ERRC_OK && writer->extent_count > 0) {
        ASSERT(writer->begun == writer->extent_count);
        extent_writer_finish(writer->writers[writer->begun - 1], enc_slice(&writer->footer));
        extent_changed(writer);
    }
}

/* The end has come: what is held is laid out by the length that is known now. */
static void length_settle(struct object_writer *writer)
{
    writer->is_open = false; /* short enough to be held to its end */
    uint64_t length = writer->pushed + writer->held.len;
    if (writer->status != ERRC_OK || length < writer->sure) {
        return; /* refused by who called */
    }
    writer->params.length = length;
    if (writer->sure == 0) {
        writer->sure = length;
        writer->holds = false;
        writer_begin(writer);
        writer->holds = true;
    } else if (writer->held.len > 0) {
        extent_writer_finish(writer->writers[writer->begun - 1], SLICE_EMPTY);
        writer->extent_count++;
    }
}

/* The end of an open stream has come. */
static void open_settle(struct object_writer *writer)
{
    ASSERT(writer->status != ERRC_OK || writer->held_at == writer->held.len);
    writer->params.length = writer->pushed;
    if (writer->status == ERRC_OK) {
        writer->filling = open_extent_first(writer, writer->begun) - writer->pushed;
        writer->holds = true; /* there is something to push */
    }
}

void object_writer_hashed(struct object_writer *writer)
{
    for (uint32_t i = 0; i < writer->begun; i++) {
        extent_writer_hashed(writer->writers[i]);
    }
    extent_changed(writer);
}

enum errc object_writer_status(const struct object_writer *writer)
{
    return writer->status;
}

void object_writer_finish(struct object_writer *writer, struct slice footer,
                          void (*done)(void *data, const struct object_writer_result *result))
{
    ASSERT(!writer->finishing);
    writer->finishing = true;
    writer->waits = false;
    writer->done = done;
    if (writer->holds) {
        length_settle(writer);
    } else if (writer->is_open) {
        open_settle(writer);
    }
    if (writer->status == ERRC_OK && writer->pushed + writer->held.len - writer->held_at != writer->params.length) {
        writer_fail(writer, ERRC_INVALID, NULL);
    }
    if (writer->extent_count > 0) {
        enc_raw(&writer->footer, footer.data, footer.len);
    }
    held_push(writer);
    if (writer_over(writer)) {
        writer_wake(writer);
    }
}

static void writer_end(struct object_writer *writer, bool discard)
{
    ASSERT(!writer->ended);
    writer->ended = true;
    extent_guard_stop(&writer->guard);
    timer_stop(writer->params.executor, &writer->check_timer);
    for (uint32_t i = 0; i < writer->begun; i++) {
        extent_writer_end(writer->writers[i], discard);
    }
    mem_free(writer->writers);
    mem_free(writer->extents);
    mem_free(writer->refs);
    mem_free(writer->key);
    enc_free(&writer->held);
    enc_free(&writer->inline_bytes);
    enc_free(&writer->footer);
    if (!writer->ready_posted) {
        mem_free(writer);
    } /* else ready_run frees it */
}

void object_writer_keep(struct object_writer *writer)
{
    writer_end(writer, false);
}

void object_writer_discard(struct object_writer *writer)
{
    writer_end(writer, true);
}
