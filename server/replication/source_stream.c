#include "server/replication/source_stream.h"

#include "common/base/list.h"
#include "gateway/data/object_reader.h"

#include <time.h>

#define NS_PER_S UINT64_C(1000000000)
#define SLEEP_NS_MAX (NS_PER_S / 10)
#define HOUR_MS 3600000
#define PIECES_EACH_S 128 /* so that no lane waits long for its turn */

static struct meta_query range_query(const struct source_stream *stream, enum meta_query_type type)
{
    const struct meta_row *row = &lane_version(stream->lane)->row;
    return (struct meta_query){ .type = (uint8_t)type, .bucket_id = stream->lane->errand->bucket_id, .key = stream->lane->key,
                                .has_version = true, .version = { .seq = row->seq, .nonce = row->nonce }, .want_data = true,
                                .range_first = stream->at, .range_length = stream->end - stream->at };
}

/* ---- on the executor ---- */

static void pull(void *data)
{
    struct source_stream *stream = data;
    enum errc rc = object_reader_next(stream->reader, &stream->held, &stream->buffer);
    if (rc != ERRC_OK && rc != ERRC_WOULD_BLOCK) {
        stream->reason = lane_fail(stream->lane, rc == ERRC_CORRUPT ? REASON_DAMAGED : REASON_SOURCE, "it cannot be read: %s",
                                   object_reader_error(stream->reader)->text);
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
    const struct meta_object_reply *reply = &stream->call.op.object;
    const struct meta_query more = range_query(stream, META_QRY_EXTENTS);
    buffer_drop(stream);
    if (stream->reader == NULL) {
        stream->reader = object_reader_open(shop->store, &(struct object_reader_params){
            .executor = shop->caller.executor, .first = stream->at, .length = stream->end - stream->at, .session = stream->pin.session,
            .index = reply->index, .extent_count = reply->extent_count, .extents = reply->extents, .extents_until = reply->extents_until,
            .more = &more, .on_ready = pull, .data = stream });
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

/* A range is within one part, whose bytes are inline or in extents. */
static void begin(struct source_stream *stream)
{
    struct session *session = stream->lane->partner->shop->store->session;
    const struct meta_query query = range_query(stream, META_QRY_OBJECT);
    const struct meta_object_reply *reply = &stream->call.op.object;
    session_read_begin(session, &stream->pin);
    stream->reason = lane_ask(stream->lane, &stream->call, &query);
    stream->is_gone = stream->reason == REASON_NONE && reply->outcome != META_OK;
    if (stream->reason == REASON_NONE && !stream->is_gone && reply->extent_count > 0) {
        next_wait(stream);
    } else if (stream->reason == REASON_NONE) {
        stream->held = reply->inline_bytes;
    }
    session_read_end(session, &stream->pin);
}

/* Returns how many may go now. All lanes of a remote take their times from one line. */
static size_t bandwidth_wait(struct partner *partner, size_t wanted)
{
    struct env *env = partner->shop->caller.env;
    uint64_t rate = partner->config.rates[env_wall_ms(env) / HOUR_MS % REMOTE_HOURS];
    if (rate == 0) {
        return wanted;
    }
    size_t len = wanted < rate / PIECES_EACH_S ? wanted : (size_t)(rate / PIECES_EACH_S);
    uint64_t paid_ns = atomic_load(&partner->paid_ns), now_ns = env_now_ns(env), turn_ns;
    do {
        turn_ns = paid_ns + SLEEP_NS_MAX > now_ns ? paid_ns : now_ns - SLEEP_NS_MAX;
    } while (!atomic_compare_exchange_weak(&partner->paid_ns, &paid_ns, turn_ns + len * NS_PER_S / rate));
    for (; now_ns < turn_ns && !atomic_load(&partner->stops); now_ns = env_now_ns(env)) {
        (void)nanosleep(&(struct timespec){ .tv_nsec = (long)(turn_ns - now_ns < SLEEP_NS_MAX ? turn_ns - now_ns : SLEEP_NS_MAX) }, NULL);
    }
    return len;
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
    size_t len = bandwidth_wait(stream->lane->partner, most < stream->held.len ? most : stream->held.len);
    memcpy(bytes, stream->held.data, len);
    stream->held = slice_skip(stream->held, len);
    stream->at += len;
    return len;
}

void source_stream_close(struct source_stream *stream)
{
    if (stream->reader != NULL) {
        wait_run(stream->lane->partner->shop->caller.executor, close_run, stream);
    }
    job_call_end(&stream->call);
}
