/*
 * A feed has one track for each of its hashes. Tracks advance independently, so that two threads can work on one stream.
 *
 *   IDLE -> (bytes are added) -> WAITING in its queue -> BUSY in a pass of some thread -> WAITING or IDLE
 */
#include "common/base/crypto/hash_feed.h"

#include "common/base/assert.h"
#include "common/base/crypto/chunk_hasher.h"
#include "common/base/crypto/hash_kernel.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/thread_shard.h"

#include <pthread.h>

#define PASS_BYTES_MIN   (16u << 10) /* of each lane that has so many */
#define PASS_BYTES_MAX   (64u << 10)
#define WAKE_BYTES_MIN   (512u << 10) /* pending in each lane; less is not worth a context switch */
#define TURN_PASSES      4            /* a few tenths of a millisecond, then the executor's other tasks run */
#define GROUP_THREADS    4            /* of the pool, and so event loops, for each group */
#define GROUPS_MAX       64
#define WORKERS_MAX      4            /* of one queue */
#define SHA256_LANES_MAX 8            /* With more, each stream would be far slower than it is alone. */

struct hash_run {
    struct buffer *buffer;
    struct slice bytes;
};

enum track_state { TRACK_IDLE, TRACK_WAITING, TRACK_BUSY };

struct hash_track {
    struct hash_stream stream; /* belongs to the thread that made the track BUSY */
    struct hash_feed *feed;
    struct hash_queue *queue;
    enum track_state state;
    bool is_expected; /* counted in its queue's expected_count */
    struct list place;
    struct hash_run *runs;         /* a ring */
    size_t first, count, capacity; /* the capacity is 0 or a power of two */
    uint64_t hashed;
};

struct hash_feed {
    struct hash_feed_params params;
    struct hash_group *group;
    struct chunk_hasher *chunks;
    struct task turn;
    struct timer patience;
    bool patience_runs;
    /* The rest is guarded by the group's lock. The numbers are offsets in the stream. */
    struct hash_track tracks[HASH_KIND_COUNT];
    size_t track_count;
    uint64_t added;
    uint64_t wanted_first, wanted_last; /* the lowest and highest that on_hashed is owed for, or 0 */
    uint64_t urgent;                    /* bytes before it do not wait for other streams */
    bool is_dropped;
    bool is_ended;
    bool turn_posted;
};

struct hash_worker {
    struct task task;
    struct hash_group *group;
    struct hash_queue *queue; /* NULL unless it is posted or running */
};

/* Tracks that can share a pass. */
struct hash_queue {
    struct hash_group *group;
    size_t lanes; /* 0 before the first use */
    bool is_long;
    struct list waiting; /* oldest first */
    size_t waiting_count, busy_count;
    size_t expected_count; /* tracks that have bytes or will get some */
    struct hash_worker workers[WORKERS_MAX];
    size_t worker_count;
};

/* The streams of a few event loops. More loops would fill the lanes sooner, but would also wait for the same lock. */
struct hash_group {
    pthread_mutex_t lock; /* guards the rest. It is never held while hashing, and is taken before the locks of buffers and executors */
    struct hash_queue short_queues[HASH_KIND_COUNT], long_queues[HASH_KIND_COUNT];
    struct executor *worker_pool;
    size_t worker_count_max; /* for each queue */
};

static struct hash_group groups[GROUPS_MAX] = { { .lock = PTHREAD_MUTEX_INITIALIZER } };
static size_t ready_group_count = 1; /* those whose locks are initialized */
static atomic_uint group_count = 1;  /* those that get new feeds */

static void group_lock(struct hash_group *group)
{
    (void)pthread_mutex_lock(&group->lock); /* cannot fail: default mutex, never locked twice here */
}

static void group_unlock(struct hash_group *group)
{
    (void)pthread_mutex_unlock(&group->lock);
}

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static struct hash_queue *queue_for(struct hash_group *group, enum hash_kind kind, bool is_long)
{
    struct hash_queue *queue = is_long ? &group->long_queues[kind] : &group->short_queues[kind];
    if (queue->lanes == 0) {
        queue->lanes = smaller(hash_lanes(kind), kind == HASH_SHA256 ? SHA256_LANES_MAX : HASH_LANES_MAX);
        queue->group = group;
        queue->is_long = is_long;
        list_init(&queue->waiting);
    }
    return queue;
}

static bool queue_uses_pool(const struct hash_queue *queue)
{
    return queue->is_long && queue->group->worker_pool != NULL;
}

/* ---- tracks ---- */

static struct hash_run *run_at(const struct hash_track *track, size_t i)
{
    return &track->runs[(track->first + i) & (track->capacity - 1)];
}

static void runs_grow(struct hash_track *track)
{
    const size_t capacity = track->capacity == 0 ? 16 : 2 * track->capacity;
    struct hash_run *runs = mem_alloc(capacity * sizeof(*runs));
    for (size_t i = 0; i < track->count; i++) {
        runs[i] = *run_at(track, i);
    }
    mem_free(track->runs);
    track->runs = runs;
    track->first = 0;
    track->capacity = capacity;
}

static void run_append(struct hash_track *track, struct buffer *buffer, struct slice bytes)
{
    struct hash_run *last = track->count > 0 ? run_at(track, track->count - 1) : NULL;
    if (last != NULL && last->buffer == buffer && last->bytes.data + last->bytes.len == bytes.data) {
        last->bytes.len += bytes.len;
        return;
    }
    if (track->count == track->capacity) {
        runs_grow(track);
    }
    *run_at(track, track->count++) = (struct hash_run){ buffer_ref(buffer), bytes };
}

static void run_advance(struct hash_track *track, size_t hashed)
{
    struct hash_run *run = run_at(track, 0); /* which may have grown during the pass */
    track->hashed += hashed;
    run->bytes = slice_skip(run->bytes, hashed);
    if (run->bytes.len == 0) {
        buffer_unref(run->buffer);
        track->first++;
        track->count--;
    }
}

static void track_move(struct hash_track *track, enum track_state state)
{
    struct hash_queue *queue = track->queue;
    queue->waiting_count -= track->state == TRACK_WAITING;
    queue->busy_count -= track->state == TRACK_BUSY;
    list_remove(&track->place);
    track->state = state;
    queue->waiting_count += state == TRACK_WAITING;
    queue->busy_count += state == TRACK_BUSY;
    if (state == TRACK_WAITING) {
        list_append(&queue->waiting, &track->place);
    }
}

/* Brings a track that no thread is reading into the state that fits its feed. */
static void track_settle(struct hash_track *track)
{
    const struct hash_feed *feed = track->feed;
    while (feed->is_dropped && track->count > 0) {
        run_advance(track, run_at(track, 0)->bytes.len);
    }
    track_move(track, track->count > 0 ? TRACK_WAITING : TRACK_IDLE);
    track->queue->expected_count -= track->is_expected;
    track->is_expected = !feed->is_dropped && track->hashed < feed->params.length;
    track->queue->expected_count += track->is_expected;
}

/* ---- feeds ---- */

static uint64_t feed_hashed(const struct hash_feed *feed)
{
    uint64_t hashed = feed->added;
    for (size_t i = 0; i < feed->track_count && !feed->is_dropped; i++) {
        hashed = smaller(hashed, feed->tracks[i].hashed);
    }
    return hashed;
}

/* A track that the feed's own executor has to hash now, or NULL. */
static struct hash_track *feed_own_work(struct hash_feed *feed)
{
    for (size_t i = 0; i < feed->track_count; i++) {
        struct hash_track *track = &feed->tracks[i];
        if (track->state == TRACK_WAITING && track->hashed < feed->wanted_last && !queue_uses_pool(track->queue)) {
            return track;
        }
    }
    return NULL;
}

static void feed_post_turn_if_needed(struct hash_feed *feed)
{
    if (feed->turn_posted || feed->wanted_last == 0) {
        return;
    }
    if (feed_hashed(feed) >= feed->wanted_first || feed_own_work(feed) != NULL) {
        feed->turn_posted = true;
        executor_post(feed->params.executor, &feed->turn);
    }
}

static void feed_free_if_unused(struct hash_feed *feed)
{
    bool is_used = !feed->is_ended || feed->turn_posted;
    for (size_t i = 0; i < feed->track_count; i++) {
        is_used = is_used || feed->tracks[i].state != TRACK_IDLE;
    }
    if (is_used) {
        return;
    }
    for (size_t i = 0; i < feed->track_count; i++) {
        mem_free(feed->tracks[i].runs);
    }
    mem_free(feed);
}

/* ---- passes ---- */

/* Takes `first` and the tracks that have waited longest. */
static size_t pass_gather(struct hash_track *first, struct hash_track *ret_tracks[HASH_LANES_MAX])
{
    const struct hash_queue *queue = first->queue;
    size_t count = 0;
    do {
        struct hash_track *track = count == 0 ? first : container_of(queue->waiting.next, struct hash_track, place);
        ASSERT(track->state == TRACK_WAITING);
        track_move(track, TRACK_BUSY);
        ret_tracks[count++] = track;
    } while (count < queue->lanes && queue->waiting_count > 0);
    return count;
}

/* A pass ends with its shortest run, so that this lane can be refilled. */
static size_t pass_bytes(struct hash_track *const *tracks, size_t count)
{
    size_t bytes = PASS_BYTES_MAX;
    for (size_t i = 0; i < count; i++) {
        bytes = smaller(bytes, run_at(tracks[i], 0)->bytes.len);
    }
    return larger(bytes, PASS_BYTES_MIN);
}

/* Releases the lock while it hashes. */
static void pass_run(struct hash_track *first)
{
    struct hash_track *tracks[HASH_LANES_MAX];
    struct hash_input inputs[HASH_LANES_MAX];
    size_t lens[HASH_LANES_MAX];
    const size_t count = pass_gather(first, tracks);
    const size_t bytes_max = pass_bytes(tracks, count);
    for (size_t i = 0; i < count; i++) {
        const struct slice bytes = run_at(tracks[i], 0)->bytes;
        lens[i] = smaller(bytes.len, bytes_max);
        inputs[i] = (struct hash_input){ &tracks[i]->stream, slice_of(bytes.data, lens[i]) };
    }
    struct hash_group *group = first->queue->group;
    group_unlock(group);
    hash_streams_update(inputs, count);
    group_lock(group);
    for (size_t i = 0; i < count; i++) {
        run_advance(tracks[i], lens[i]);
        track_settle(tracks[i]);
        feed_post_turn_if_needed(tracks[i]->feed);
        feed_free_if_unused(tracks[i]->feed);
    }
}

/* ---- the pool ---- */

/* Whether a pass should begin, because a stream cannot wait or because waiting would fill no further lane. */
static bool queue_is_due(const struct hash_queue *queue, uint64_t pending_bytes_min)
{
    if (queue->waiting_count >= queue->lanes) {
        return true;
    }
    size_t ready_count = 0;
    list_for_each(node, &queue->waiting)
    {
        const struct hash_track *track = container_of(node, struct hash_track, place);
        if (track->hashed < track->feed->urgent) {
            return true;
        }
        ready_count += track->feed->added - track->hashed >= pending_bytes_min;
    }
    return ready_count > 0 && ready_count + queue->busy_count >= queue->expected_count;
}

/* While the other workers have free lanes, the waiting tracks are left for their next pass. */
static bool queue_needs_worker(const struct hash_queue *queue, size_t other_worker_count, uint64_t pending_bytes_min)
{
    return queue_uses_pool(queue) && queue->waiting_count + queue->busy_count > other_worker_count * queue->lanes &&
           queue_is_due(queue, pending_bytes_min);
}

static void on_work(struct task *task)
{
    struct hash_worker *worker = container_of(task, struct hash_worker, task);
    struct hash_group *group = worker->group;
    group_lock(group);
    struct hash_queue *queue = worker->queue;
    while (queue_needs_worker(queue, queue->worker_count - 1, 1)) {
        pass_run(container_of(queue->waiting.next, struct hash_track, place));
    }
    queue->worker_count--;
    worker->queue = NULL;
    group_unlock(group);
}

static void queue_start_worker_if_needed(struct hash_queue *queue)
{
    if (queue->worker_count >= queue->group->worker_count_max || !queue_needs_worker(queue, queue->worker_count, WAKE_BYTES_MIN)) {
        return;
    }
    struct hash_worker *worker = queue->workers;
    while (worker->queue != NULL) {
        worker++;
    }
    *worker = (struct hash_worker){ .task.run = on_work, .group = queue->group, .queue = queue };
    queue->worker_count++;
    executor_post(queue->group->worker_pool, &worker->task);
}

/* Starts whatever a change of the feed has made necessary. */
static void feed_changed(struct hash_feed *feed)
{
    for (size_t i = 0; i < feed->track_count; i++) {
        queue_start_worker_if_needed(feed->tracks[i].queue);
    }
    feed_post_turn_if_needed(feed);
}

/* ---- the feed's executor ---- */

static void on_turn(struct task *task)
{
    struct hash_feed *feed = container_of(task, struct hash_feed, turn);
    struct hash_group *group = feed->group;
    group_lock(group);
    for (unsigned i = 0; i < TURN_PASSES && feed_own_work(feed) != NULL; i++) {
        pass_run(feed_own_work(feed));
    }
    feed->turn_posted = false;
    if (feed->is_ended) {
        feed_free_if_unused(feed);
        group_unlock(group);
        return;
    }
    const uint64_t hashed = feed_hashed(feed);
    if (hashed >= feed->wanted_last) {
        feed->wanted_last = 0;
    }
    if (hashed >= feed->wanted_first) {
        feed->wanted_first = feed->wanted_last;
    }
    feed_changed(feed);
    group_unlock(group);
    feed->params.on_hashed(feed->params.data);
}

static void on_patience_over(struct task *task)
{
    struct hash_feed *feed = container_of(task, struct hash_feed, patience.task);
    feed->patience_runs = false;
    hash_feed_hurry(feed);
}

/* ---- the interface ---- */

static void group_use_pool(struct hash_group *group, struct executor *pool, size_t thread_count)
{
    group_lock(group);
    group->worker_pool = pool;
    group->worker_count_max = smaller(thread_count / HASH_KIND_COUNT, WORKERS_MAX);
    for (enum hash_kind kind = 0; kind < HASH_KIND_COUNT; kind++) {
        list_for_each(node, &queue_for(group, kind, true)->waiting)
        {
            struct hash_feed *feed = container_of(node, struct hash_track, place)->feed;
            feed->urgent = feed->added;
            feed_changed(feed);
        }
    }
    group_unlock(group);
}

/* A worker keeps its thread while it has work, so the groups together must not have more workers than the pool has threads. */
void hash_feed_use_pool(struct executor *pool, unsigned thread_count)
{
    ASSERT(pool == NULL || thread_count >= HASH_KIND_COUNT);
    const unsigned count = (unsigned)smaller(larger(thread_count / GROUP_THREADS, 1), GROUPS_MAX);
    for (; ready_group_count < count; ready_group_count++) {
        (void)pthread_mutex_init(&groups[ready_group_count].lock, NULL);
    }
    for (size_t i = 0; i < ready_group_count; i++) {
        group_use_pool(&groups[i], i < count ? pool : NULL, thread_count / count);
    }
    atomic_store(&group_count, count);
}

bool hash_feed_pays_off(enum hash_kind kind)
{
    return (kind == HASH_MD5 ? md5_kernel_for(2) : sha256_kernel_for(2))->lanes > 1;
}

static void track_open(struct hash_feed *feed, enum hash_kind kind)
{
    struct hash_track *track = &feed->tracks[feed->track_count++];
    track->feed = feed;
    hash_stream_init(&track->stream, kind);
    list_init(&track->place);
    group_lock(feed->group);
    track->queue = queue_for(feed->group, kind, feed->params.length >= HASH_FEED_LONG_BYTES);
    track_settle(track);
    group_unlock(feed->group);
}

struct hash_feed *hash_feed_new(const struct hash_feed_params *params)
{
    struct hash_feed *feed = mem_zalloc(sizeof(*feed));
    feed->params = *params;
    feed->group = &groups[thread_shard(atomic_load(&group_count))];
    feed->chunks = params->hashes_chunks ? chunk_hasher_new() : NULL;
    feed->turn.run = on_turn;
    feed->patience.task.run = on_patience_over;
    for (enum hash_kind kind = 0; kind < HASH_KIND_COUNT; kind++) {
        if (params->computes[kind]) {
            track_open(feed, kind);
        }
    }
    return feed;
}

static void feed_drop(struct hash_feed *feed)
{
    feed->is_dropped = true;
    for (size_t i = 0; i < feed->track_count; i++) {
        if (feed->tracks[i].state != TRACK_BUSY) {
            track_settle(&feed->tracks[i]);
        }
    }
    feed_changed(feed);
}

void hash_feed_end(struct hash_feed *feed)
{
    if (feed == NULL) {
        return;
    }
    if (feed->patience_runs) {
        timer_stop(feed->params.executor, &feed->patience);
    }
    chunk_hasher_free(feed->chunks);
    struct hash_group *group = feed->group;
    group_lock(group);
    feed->is_ended = true;
    feed->wanted_last = 0;
    feed_drop(feed);
    feed_free_if_unused(feed);
    group_unlock(group);
}

struct chunk_hasher *hash_feed_chunks(const struct hash_feed *feed)
{
    return feed->chunks;
}

void hash_feed_add(struct hash_feed *feed, struct buffer *buffer, struct slice bytes)
{
    group_lock(feed->group);
    feed->added += bytes.len;
    for (size_t i = 0; i < feed->track_count; i++) {
        run_append(&feed->tracks[i], buffer, bytes);
        if (feed->tracks[i].state == TRACK_IDLE) {
            track_settle(&feed->tracks[i]);
        }
    }
    feed_changed(feed);
    group_unlock(feed->group);
    if (feed->chunks != NULL) {
        chunk_hasher_add(feed->chunks, buffer, bytes);
    }
}

void hash_feed_drop(struct hash_feed *feed)
{
    if (feed->chunks != NULL) {
        chunk_hasher_flush(feed->chunks);
    }
    group_lock(feed->group);
    feed_drop(feed);
    group_unlock(feed->group);
}

uint64_t hash_feed_added(const struct hash_feed *feed)
{
    return feed->added; /* changed by this thread only */
}

static void feed_await(struct hash_feed *feed, uint64_t bytes)
{
    if (feed->wanted_last == 0 || bytes < feed->wanted_first) {
        feed->wanted_first = bytes;
    }
    feed->wanted_last = larger(feed->wanted_last, bytes);
    if (bytes == feed->params.length) {
        feed->urgent = bytes;
    }
    feed_changed(feed);
}

bool hash_feed_want(struct hash_feed *feed, uint64_t bytes)
{
    ASSERT(bytes <= feed->added);
    if (feed->chunks != NULL && chunk_hasher_hashed_bytes(feed->chunks) < bytes) {
        chunk_hasher_flush(feed->chunks);
    }
    group_lock(feed->group);
    const bool is_hashed = feed_hashed(feed) >= bytes;
    if (!is_hashed) {
        feed_await(feed, bytes);
    }
    const bool waits_for_others = !is_hashed && bytes > feed->urgent && queue_uses_pool(feed->tracks[0].queue);
    group_unlock(feed->group);
    if (waits_for_others && !feed->patience_runs) {
        feed->patience_runs = true;
        timer_start(feed->params.executor, &feed->patience, HASH_FEED_PATIENCE_MS);
    }
    return is_hashed;
}

void hash_feed_hurry(struct hash_feed *feed)
{
    group_lock(feed->group);
    feed->urgent = larger(feed->urgent, feed->wanted_last);
    feed_changed(feed);
    group_unlock(feed->group);
}

void hash_feed_final(struct hash_feed *feed, enum hash_kind kind, uint8_t *ret_bytes)
{
    ASSERT(feed->params.computes[kind] && !feed->is_dropped);
    struct hash_track *track = feed->tracks;
    while (track->stream.kind != kind) {
        track++;
    }
    ASSERT(track->hashed == feed->params.length);
    hash_stream_final(&track->stream, ret_bytes);
}
