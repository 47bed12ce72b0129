#include "common/base/crypto/md5_feed.h"

#include "common/base/assert.h"
#include "common/base/crypto/md5_lanes.h"
#include "common/base/list.h"
#include "common/base/mem.h"

#include <pthread.h>

#define PIECE_BYTES_MAX (64u << 10)
#define HELP_BYTES_MIN (2u << 20) /* of a stream: before that others may still come to share the lanes, and most objects end */
#define TURN_PIECES 4 /* a few tenths of a millisecond, then others of this executor go on */

struct md5_run {
    struct buffer *buffer;
    struct slice bytes;
};

struct md5_feed {
    struct md5_stream stream;      /* whose is_busy it is */
    struct executor *executor;
    void (*on_hashed)(void *data);
    void *data;
    struct task turn;
    /* under the lock */
    struct list place;             /* in `waiting`: it has runs, and nobody is at them */
    struct md5_run *runs;          /* a ring */
    size_t first, count, capacity; /* capacity: 0 or a power of two */
    uint64_t added, hashed;        /* bytes of the stream */
    uint64_t wanted;               /* 0: nobody waits */
    bool is_busy;                  /* a thread, not always its own, hashes of its first run */
    bool is_dropped;
    bool is_ended;
    bool turn_posted;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* never held while hashing; the locks of buffers and executors lie inside */
static struct list waiting = { &waiting, &waiting };     /* oldest first */
static struct executor *helper;                          /* guarded by `lock`, like what follows */
static struct task help;
static bool help_posted;

static void feeds_lock(void)
{
    (void)pthread_mutex_lock(&lock); /* cannot fail: default mutex, never locked twice here */
}

static void feeds_unlock(void)
{
    (void)pthread_mutex_unlock(&lock);
}

static struct md5_run *run_at(const struct md5_feed *feed, size_t i)
{
    return &feed->runs[(feed->first + i) & (feed->capacity - 1)];
}

static void runs_drop(struct md5_feed *feed)
{
    for (; feed->count > 0; feed->count--, feed->first++) {
        buffer_unref(run_at(feed, 0)->buffer);
    }
    list_remove(&feed->place);
}

static void feed_free(struct md5_feed *feed)
{
    runs_drop(feed);
    mem_free(feed->runs);
    mem_free(feed);
}

static void turn_post(struct md5_feed *feed)
{
    if (!feed->turn_posted) {
        feed->turn_posted = true;
        executor_post(feed->executor, &feed->turn);
    }
}

/* ---- hashing ---- */

static struct md5_input feed_take(struct md5_feed *feed)
{
    ASSERT(feed->count > 0 && !feed->is_busy);
    list_remove(&feed->place);
    feed->is_busy = true;
    struct slice bytes = run_at(feed, 0)->bytes;
    return (struct md5_input){ &feed->stream, slice_of(bytes.data, bytes.len < PIECE_BYTES_MAX ? bytes.len : PIECE_BYTES_MAX) };
}

static void run_advance(struct md5_feed *feed, size_t hashed)
{
    struct md5_run *run = run_at(feed, 0); /* which may have grown meanwhile */
    feed->hashed += hashed;
    run->bytes = slice_skip(run->bytes, hashed);
    if (run->bytes.len == 0) {
        buffer_unref(run->buffer);
        feed->first++;
        feed->count--;
    }
}

static void feed_give_back(struct md5_feed *feed, size_t hashed, const struct md5_feed *own)
{
    feed->is_busy = false;
    if (feed->is_dropped || feed->is_ended) {
        runs_drop(feed);
    } else {
        run_advance(feed, hashed);
    }
    if (feed->is_ended) {
        if (!feed->turn_posted) { /* else its turn frees it */
            feed_free(feed);
        }
        return;
    }
    if (feed->count > 0) {
        list_append(&waiting, &feed->place);
    }
    if (feed->wanted > 0 && feed != own) {
        turn_post(feed);
    }
}

/* Some of this stream, and of the others that have waited longest. own: whose turn it is; or NULL. */
static void feeds_hash(struct md5_feed *first, const struct md5_feed *own)
{
    struct md5_feed *feeds[MD5_LANES_MAX] = { first };
    struct md5_input inputs[MD5_LANES_MAX] = { feed_take(first) };
    size_t lens[MD5_LANES_MAX] = { inputs[0].bytes.len };
    size_t count = 1;
    for (; count < md5_lanes() && !list_empty(&waiting); count++) {
        feeds[count] = container_of(waiting.next, struct md5_feed, place);
        inputs[count] = feed_take(feeds[count]);
        lens[count] = inputs[count].bytes.len;
    }
    feeds_unlock();
    md5_streams_update(inputs, count);
    feeds_lock();
    for (size_t i = 0; i < count; i++) {
        feed_give_back(feeds[i], lens[i], own);
    }
}

static void on_turn(struct task *task)
{
    struct md5_feed *feed = container_of(task, struct md5_feed, turn);
    feeds_lock();
    for (unsigned i = 0; i < TURN_PIECES && !feed->is_ended && !feed->is_busy && feed->hashed < feed->wanted; i++) {
        feeds_hash(feed, feed);
    }
    feed->turn_posted = false;
    if (feed->is_ended) {
        if (!feed->is_busy) { /* else who is at it frees it */
            feed_free(feed);
        }
        feeds_unlock();
        return;
    }
    if (feed->hashed >= feed->wanted) {
        feed->wanted = 0;
    } else if (!feed->is_busy) { /* else who is at it posts the next */
        turn_post(feed);
    }
    feeds_unlock();
    feed->on_hashed(feed->data);
}

/* ---- the helper ---- */

static bool is_long(const struct md5_feed *feed)
{
    return feed->added - feed->hashed >= HELP_BYTES_MIN;
}

static void on_help(struct task *task)
{
    (void)task;
    feeds_lock();
    for (struct list *node = waiting.next; node != &waiting;) {
        struct md5_feed *feed = container_of(node, struct md5_feed, place);
        bool hashes = is_long(feed);
        if (hashes) {
            feeds_hash(feed, NULL);
        }
        node = hashes ? waiting.next : node->next; /* the lock was open */
    }
    help_posted = false;
    feeds_unlock();
}

void md5_feed_help(struct executor *executor)
{
    feeds_lock();
    helper = executor;
    help.run = on_help;
    feeds_unlock();
}

/* ---- doors ---- */

struct md5_feed *md5_feed_new(struct executor *executor, void (*on_hashed)(void *data), void *data)
{
    struct md5_feed *feed = mem_zalloc(sizeof(*feed));
    feed->executor = executor;
    feed->on_hashed = on_hashed;
    feed->data = data;
    feed->turn.run = on_turn;
    list_init(&feed->place);
    md5_stream_init(&feed->stream);
    return feed;
}

void md5_feed_end(struct md5_feed *feed)
{
    if (feed == NULL) {
        return;
    }
    feeds_lock();
    feed->is_ended = true;
    list_remove(&feed->place);
    if (!feed->is_busy && !feed->turn_posted) {
        feed_free(feed);
    }
    feeds_unlock();
}

static void runs_grow(struct md5_feed *feed)
{
    size_t capacity = feed->capacity == 0 ? 16 : 2 * feed->capacity;
    struct md5_run *runs = mem_alloc(capacity * sizeof(*runs));
    for (size_t i = 0; i < feed->count; i++) {
        runs[i] = *run_at(feed, i);
    }
    mem_free(feed->runs);
    feed->runs = runs;
    feed->first = 0;
    feed->capacity = capacity;
}

void md5_feed_add(struct md5_feed *feed, struct buffer *buffer, struct slice bytes)
{
    feeds_lock();
    struct md5_run *last = feed->count > 0 ? run_at(feed, feed->count - 1) : NULL;
    if (last != NULL && last->buffer == buffer && last->bytes.data + last->bytes.len == bytes.data) {
        last->bytes.len += bytes.len;
    } else {
        if (feed->count == feed->capacity) {
            runs_grow(feed);
        }
        feed->count++;
        *run_at(feed, feed->count - 1) = (struct md5_run){ buffer_ref(buffer), bytes };
    }
    feed->added += bytes.len;
    if (!feed->is_busy && list_empty(&feed->place)) {
        list_append(&waiting, &feed->place);
    }
    if (helper != NULL && !help_posted && is_long(feed)) {
        help_posted = true;
        executor_post(helper, &help);
    }
    feeds_unlock();
}

void md5_feed_drop(struct md5_feed *feed)
{
    feeds_lock();
    feed->is_dropped = true;
    feed->hashed = feed->added;
    if (!feed->is_busy) {
        runs_drop(feed);
    }
    feeds_unlock();
}

uint64_t md5_feed_added(const struct md5_feed *feed)
{
    return feed->added; /* changed by this thread only */
}

bool md5_feed_want(struct md5_feed *feed, uint64_t bytes)
{
    ASSERT(bytes <= feed->added);
    feeds_lock();
    bool is_hashed = feed->hashed >= bytes;
    if (!is_hashed) {
        feed->wanted = feed->wanted > bytes ? feed->wanted : bytes;
        if (!feed->is_busy) {
            turn_post(feed);
        }
    }
    feeds_unlock();
    return is_hashed;
}

void md5_feed_final(struct md5_feed *feed, uint8_t ret_bytes[MD5_BYTES])
{
    ASSERT(feed->hashed == feed->added && !feed->is_dropped);
    md5_stream_final(&feed->stream, ret_bytes);
}
