/*
 *   OPEN -> FINISHING -> DONE          any -> FAILED
 *
 * The stream is cut into extents; the one being filled is the last of the array, those before it are being stored. An
 * extent is finished when the first byte behind it comes, and the last waits for finish() and its footer.
 *
 * A stream that compresses gives the bytes of each extent to a compressor first, which decides where that extent ends.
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
#include "gateway/data/extent_compressor.h"
#include "gateway/data/extent_guard.h"
#include "gateway/data/extent_writer.h"

#include <sys/param.h>

#define CHECK_MS 250
/* A stream that brings less than this in each of so many seconds is slow; while others wait for memory it is given up. */
#define SLOW_BYTES (64u << 10)
#define SLOW_SECONDS_MAX 5
#define GATHERING_CHECKS_MAX 4 /* so long an upload may gather one extent while others wait for memory */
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
    struct enc inline_bytes;
    bool is_inline;
    struct write_window window;
    uint32_t plain_count;             /* extents that the whole object takes at most if none is compressed */
    uint32_t begun;                   /* extents with a writer, or done with it */
    struct extent_writer **writers;   /* begun */
    uint64_t last_first, last_end;    /* in the stream: of the extent that was begun last */
    bool has_footer;                  /* that extent is the object's last, and has all of its bytes */
    struct extent_compressor *compressor; /* has the bytes behind last_end, or some of that extent; NULL: none */
    unsigned gathering_checks;        /* since that got its memory */
    bool drains_compressor;               /* it is the latter */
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

/* Of the extent of an open stream that begins here. */
static uint64_t open_extent_bytes(const struct object_writer *writer, uint64_t first)
{
    uint64_t end = 0;
    for (uint64_t bytes = OPEN_EXTENT_BYTES_MIN; bytes < EXTENT_BYTES_MAX; bytes *= 2) {
        end += OPEN_EXTENTS_ALIKE * bytes;
        if (first < end) {
            return bytes;
        }
    }
    return extent_bytes_max(writer);
}

/* The most that the next extent may have. */
static uint64_t next_extent_bytes_max(const struct object_writer *writer)
{
    const uint64_t end = writer->last_end < writer->sure ? writer->sure : writer->params.length;
    return MIN(end - writer->last_end, extent_bytes_max(writer));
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
    return writer->status != ERRC_OK || (writer->has_footer && writer->guard.passed_count == writer->begun);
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
        result->extent_count = writer->begun;
        writer->extents = mem_zalloc(writer->begun * sizeof(struct extent));
        writer->refs = mem_zalloc(writer->begun * sizeof(struct extent_ref));
        for (uint32_t i = 0; i < writer->begun; i++) {
            uint64_t revision = extent_writer_map_revision(writer->writers[i]);
            writer->extents[i] = *extent_writer_extent(writer->writers[i]);
            writer->refs[i] = (struct extent_ref){ .extent = writer->extents[i].id, .length = writer->extents[i].logical_bytes };
            result->map_revision = revision < result->map_revision ? revision : result->map_revision;
            if (load_be64(writer->extents[i].id.bytes) != result->session) {
                result->status = error_set(&result->error, ERRC_UNAVAILABLE, "the session ended during a write");
            }
        }
        if (writer->is_open) { /* not what it was filled up with */
            writer->refs[writer->begun - 1].length = writer->params.length - writer->last_first;
        }
        result->extents = writer->extents;
        result->refs = writer->refs;
    }
}

static void held_push(struct object_writer *writer);
static bool compressor_drain(struct object_writer *writer);

static void ready_run(struct task *task)
{
    struct object_writer *writer = container_of(task, struct object_writer, ready_task);
    writer->ready_posted = false;
    if (writer->ended) {
        mem_free(writer);
        return;
    }
    (void)compressor_drain(writer); /* also while the client sends nothing, so that its memory is given back */
    if (writer->waits) {
        writer->waits = false;
        writer->params.on_ready(writer->params.data);
        return; /* which may have ended the writer, or pushed and finished: the next turn looks again */
    }
    if (writer->finishing && !writer->has_footer) {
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
    if (writer->status == ERRC_OK && !writer->reported &&
        extent_guard_step(&writer->guard, writer->writers, writer->begun, writer->has_footer, &cause) != ERRC_OK) {
        writer_fail(writer, cause.code, &cause);
    }
    if (writer->waits || writer->compressor != NULL || (writer->finishing && (!writer->has_footer || writer_over(writer)))) {
        writer_wake(writer);
    }
}

static void compressor_end(struct object_writer *writer)
{
    extent_compressor_end(writer->compressor);
    writer->compressor = NULL;
    writer->drains_compressor = false;
    writer->gathering_checks = 0;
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
    compressor_end(writer);
    if (writer->params.feed != NULL) {
        hash_feed_drop(writer->params.feed);
    }
}

static bool is_gathering(const struct object_writer *writer)
{
    return writer->compressor != NULL && extent_compressor_holds_budget(writer->compressor);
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
    return writer->slow_seconds >= SLOW_SECONDS_MAX && (writer->window.used_bytes > 0 || is_gathering(writer));
}

/* A slow client with data that shrinks well could take minutes to fill the memory that it has reserved. */
static void gathering_check(struct object_writer *writer)
{
    if (!writer->params.is_move && is_gathering(writer) && ++writer->gathering_checks >= GATHERING_CHECKS_MAX && !writer->waits &&
        data_budget_pressed(&writer->store->write_budget)) {
        extent_compressor_close(writer->compressor);
    }
}

static void check_run(struct task *task)
{
    struct object_writer *writer =
        container_of(container_of(task, struct timer, task), struct object_writer, check_timer);
    for (uint32_t i = 0; i < writer->begun; i++) {
        extent_writer_check(writer->writers[i]);
    }
    extent_guard_check(&writer->guard);
    gathering_check(writer);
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

/* Of the next extent, which has so many bytes of the stream. */
static struct extent_writer_params extent_params(struct object_writer *writer, uint64_t bytes)
{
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
        .frees_space = writer->params.frees_space,
        .owner = writer->params.owner,
        .feed = writer->params.feed,
        .feed_first = writer->last_end,
        .on_change = extent_changed,
        .data = writer,
    };
    params.owner.session = session_number(writer->store->session);
    params.owner.object_offset += writer->last_end;
    return params;
}

static void extent_add(struct object_writer *writer, const struct extent_writer_params *params, uint64_t bytes)
{
    ASSERT(writer->begun < EXTENT_REFS_MAX);
    writer->writers = mem_realloc(writer->writers, (writer->begun + 1) * sizeof(struct extent_writer *));
    writer->writers[writer->begun++] = extent_writer_new(writer->store, params);
    writer->last_first = writer->last_end;
    writer->last_end += bytes;
}

static void extent_begin(struct object_writer *writer)
{
    uint8_t data_key[DATA_KEY_BYTES];
    const uint64_t bytes = writer->is_open ? open_extent_bytes(writer, writer->last_end) : next_extent_bytes_max(writer);
    struct extent_writer_params params = extent_params(writer, bytes);
    if (writer->params.compression == WRITE_COMPRESSED_ONLY) {
        writer_fail(writer, ERRC_EXISTS, NULL);
        return;
    }
    if (writer->params.key != NULL) {
        params.bytes = sealed_stored_bytes(bytes);
        params.transform.kind = TRANSFORM_SEALED;
        params.data_key = data_key;
        env_random(writer->store->env, params.transform.key_ref, sizeof(params.transform.key_ref));
        extent_key_derive(writer->params.key, &params.transform, params.owner.part_number, params.owner.object_offset, data_key);
    }
    extent_add(writer, &params, bytes);
    mem_wipe(data_key, sizeof(data_key));
}

/* ---- compression ---- */

static bool writer_compresses(const struct object_writer *writer)
{
    const struct object_writer_params *params = &writer->params;
    return params->compression != WRITE_PLAIN && params->key == NULL && params->sealed_as.kind == TRANSFORM_NONE;
}

/* Compressed extents may be many, so the rest of the object must still fit if it is stored plain. */
static void next_extent_prepare(struct object_writer *writer)
{
    const struct extent_compressor_params params = {
        .executor = writer->params.executor,
        .logical_bytes_max = next_extent_bytes_max(writer),
        .is_whole = writer->params.is_move,
        .k = writer->params.class_k,
        .m = writer->params.class_m,
        .feed = writer->params.feed,
        .on_change = extent_changed,
        .data = writer,
    };
    if (writer_compresses(writer) && params.logical_bytes_max >= COMPRESS_BYTES_MIN &&
        writer->begun + writer->plain_count < EXTENT_REFS_MAX) {
        writer->compressor = extent_compressor_new(writer->store, &params);
    } else {
        extent_begin(writer);
    }
}

static void gathered_extent_begin(struct object_writer *writer)
{
    const struct compressed_extent extent = extent_compressor_claim(writer->compressor);
    struct extent_writer_params params = extent_params(writer, extent.logical_bytes);
    params.feed = NULL;
    params.prepaid_bytes = extent.budget_bytes;
    if (extent.stored_bytes < extent.logical_bytes) {
        params.transform.kind = TRANSFORM_COMPRESSED;
        params.bytes = extent.stored_bytes;
        params.logical_bytes = extent.logical_bytes;
        atomic_fetch_add(&writer->store->compressed_logical_bytes, extent.logical_bytes);
        atomic_fetch_add(&writer->store->compressed_stored_bytes, extent.stored_bytes);
    } else if (writer->params.compression == WRITE_COMPRESSED_ONLY) {
        data_budget_give(&writer->store->write_budget, extent.budget_bytes);
        writer_fail(writer, ERRC_EXISTS, NULL);
        return;
    }
    extent_add(writer, &params, extent.logical_bytes);
}

/* Begins the extent for the compressor's output, if it has any yet. */
static void output_begin(struct object_writer *writer)
{
    struct error cause = ERROR_INIT;
    switch (extent_compressor_state(writer->compressor)) {
    case COMPRESSOR_READY:
        gathered_extent_begin(writer);
        break;
    case COMPRESSOR_DECLINED:
        extent_begin(writer);
        break;
    case COMPRESSOR_FAILED:
        writer_fail(writer, error_set(&cause, ERRC_INTERNAL, "write of an extent: a compressed frame does not expand"), &cause);
        break;
    default:
        return;
    }
    writer->drains_compressor = true;
}

/* Moves the compressor's output into its extent. True: there is no compressor any more. */
static bool compressor_drain(struct object_writer *writer)
{
    if (writer->compressor != NULL && !writer->drains_compressor && writer->status == ERRC_OK) {
        output_begin(writer);
    }
    if (writer->status != ERRC_OK) {
        compressor_end(writer);
    }
    if (!writer->drains_compressor) {
        return writer->compressor == NULL;
    }
    struct extent_writer *extent = writer->writers[writer->begun - 1];
    for (struct slice bytes = extent_compressor_output(writer->compressor, 0); bytes.len > 0;) {
        const size_t taken = extent_writer_push(extent, bytes);
        if (extent_writer_state(extent) == EXTENT_FAILED) {
            writer_fail(writer, extent_writer_error(extent)->code, extent_writer_error(extent));
            break;
        }
        const bool is_short = taken < bytes.len;
        bytes = extent_compressor_output(writer->compressor, taken);
        if (is_short) {
            return false;
        }
    }
    compressor_end(writer);
    return true;
}

/* ---- the stream ---- */

static void extents_begin(struct object_writer *writer, uint64_t plain_count)
{
    if (plain_count > EXTENT_REFS_MAX) {
        writer_fail(writer, ERRC_INVALID, NULL);
        return;
    }
    writer->plain_count = (uint32_t)plain_count;
    timer_start(writer->params.executor, &writer->check_timer, CHECK_MS);
    next_extent_prepare(writer);
    extent_changed(writer); /* it may have failed at once */
}

/* Of the sure bytes. */
static void writer_begin(struct object_writer *writer)
{
    bool is_small = writer->sure <= writer->store->config.inline_bytes_max && !writer->params.never_inline && !writer->holds;
    if (writer->sure == 0 || is_small) {
        writer->is_inline = !writer->holds;
        ASSERT(IMPLIES(writer->is_inline, writer->params.feed == NULL));
        return;
    }
    extents_begin(writer, (writer->sure + extent_bytes_max(writer) - 1) / extent_bytes_max(writer) + writer->holds);
}

/* An open stream has become too long to be held. */
static void open_begin(struct object_writer *writer)
{
    uint64_t count = 0;
    for (uint64_t first = 0; first < writer->params.length && count <= EXTENT_REFS_MAX; count++) {
        first += open_extent_bytes(writer, first);
    }
    writer->holds = false;
    writer->sure = writer->params.length;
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
    ASSERT(IMPLIES(params->compression == WRITE_COMPRESSED_ONLY, params->is_move));
    const bool may_end_early = writer_compresses(writer) && !params->is_move && params->length >= COMPRESS_BYTES_MIN;
    if (writer->holds || params->length > extent_bytes_max(writer) || may_end_early) {
        writer->params.owner.proposer_wall_ms = unique_request_ms(store, params->owner.proposer_wall_ms);
    }
    writer_begin(writer);
    return writer;
}

static size_t extents_push(struct object_writer *writer, struct slice bytes)
{
    size_t taken = 0;
    while (taken < bytes.len && writer->status == ERRC_OK) {
        struct slice part = slice_skip(bytes, taken);
        if (writer->compressor != NULL) {
            taken += extent_compressor_push(writer->compressor, part);
            if (!compressor_drain(writer)) {
                break;
            }
            continue;
        }
        struct extent_writer *extent = writer->writers[writer->begun - 1];
        if (writer->pushed + taken == writer->last_end) {
            extent_writer_finish(extent, SLICE_EMPTY);
            next_extent_prepare(writer);
            continue;
        }
        part.len = MIN(part.len, writer->last_end - writer->pushed - taken);
        size_t here = extent_writer_push(extent, part);
        taken += here;
        if (extent_writer_state(extent) == EXTENT_FAILED) {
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
    while (writer->is_open && writer->status == ERRC_OK && writer->pushed < writer->last_end) {
        size_t len = MIN(writer->last_end - writer->pushed, sizeof(zeros));
        if (bytes_push(writer, slice_of(zeros, len)) < len) {
            return false;
        }
    }
    return true;
}

/* Finishing: the held bytes, as the last extent takes them; then its footer. extent_changed() leads back here until that is done. */
static void held_push(struct object_writer *writer)
{
    if (!held_drain(writer)) {
        return;
    }
    if (writer->compressor != NULL) {
        extent_compressor_close(writer->compressor);
    }
    if (!compressor_drain(writer) || !zeros_push(writer)) {
        return;
    }
    writer->has_footer = true;
    if (writer->status == ERRC_OK && writer->begun > 0) {
        ASSERT(writer->pushed == writer->last_end);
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
    }
}

/* The end of an open stream has come. */
static void open_settle(struct object_writer *writer)
{
    ASSERT(writer->status != ERRC_OK || writer->held_at == writer->held.len);
    writer->params.length = writer->pushed;
    if (writer->compressor != NULL && !writer->drains_compressor) { /* the last extent has no length yet, so it needs no filling */
        writer->is_open = false;
        writer->sure = writer->pushed;
    }
}

bool object_writer_awaits_memory(struct object_writer *writer)
{
    writer->waits = writer->compressor != NULL && extent_compressor_state(writer->compressor) == COMPRESSOR_RESERVING;
    return writer->waits;
}

void object_writer_hashed(struct object_writer *writer)
{
    for (uint32_t i = 0; i < writer->begun; i++) {
        extent_writer_hashed(writer->writers[i]);
    }
    if (writer->compressor != NULL) {
        extent_compressor_hashed(writer->compressor);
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
    if (writer->plain_count > 0) {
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
    compressor_end(writer);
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
