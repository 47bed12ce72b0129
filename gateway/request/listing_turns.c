#include "gateway/request/listing_turns.h"

#include "common/base/crc32c.h"
#include "common/base/mem.h"

#include <pthread.h>
#include <stdatomic.h>

#define RECENT_NS        UINT64_C(1000000000)
#define CACHE_LINE_BYTES 64

/* Accounts are told apart by a hash. Two that collide only share their turns. */
struct listing_queue {
    struct list link, waiting;
    uint32_t account;
    size_t running;
    uint64_t large_until_ns;
};

struct loop_activity {
    _Atomic uint32_t account;         /* of the last request */
    _Atomic uint64_t until_ns;        /* when that request stops being recent */
    _Atomic uint64_t others_until_ns; /* likewise for the last request of any other account */
    uint8_t padding[CACHE_LINE_BYTES];
};

struct listing_turns {
    pthread_mutex_t lock; /* of the queues */
    struct list queues;
    size_t loop_count;
    struct loop_activity loops[];
};

struct listing_turns *listing_turns_create(size_t loop_count)
{
    struct listing_turns *turns = mem_zalloc(sizeof(*turns) + (loop_count + 1) * sizeof(turns->loops[0])); /* with the admin loop */
    turns->loop_count = loop_count;
    list_init(&turns->queues);
    (void)pthread_mutex_init(&turns->lock, NULL);
    return turns;
}

/* Also frees the queues that are no longer needed. */
static struct listing_queue *queue_find(struct listing_turns *turns, uint32_t account, uint64_t now_ns)
{
    for (struct list *node = turns->queues.next; node != &turns->queues;) {
        struct listing_queue *queue = container_of(node, struct listing_queue, link);
        node = node->next;
        if (queue->running == 0 && now_ns >= queue->large_until_ns) {
            list_remove(&queue->link);
            mem_free(queue);
        } else if (queue->account == account) {
            return queue;
        }
    }
    return NULL;
}

void listing_turns_destroy(struct listing_turns *turns)
{
    (void)queue_find(turns, 0, UINT64_MAX); /* frees all */
    ASSERT(list_empty(&turns->queues));
    (void)pthread_mutex_destroy(&turns->lock);
    mem_free(turns);
}

void listing_turns_note_request(struct listing_turns *turns, unsigned loop_index, struct slice account, uint64_t now_ns)
{
    struct loop_activity *loop = &turns->loops[loop_index];
    const uint32_t hash = crc32c(account.data, account.len);
    if (atomic_load(&loop->account) != hash) {
        atomic_store(&loop->account, hash);
        atomic_store(&loop->others_until_ns, atomic_load(&loop->until_ns));
    }
    atomic_store_explicit(&loop->until_ns, now_ns + RECENT_NS, memory_order_relaxed);
}

static bool serves_others(struct listing_turns *turns, uint32_t account, uint64_t now_ns)
{
    for (struct loop_activity *loop = turns->loops; loop <= turns->loops + turns->loop_count; loop++) {
        if (now_ns < atomic_load(atomic_load(&loop->account) == account ? &loop->others_until_ns : &loop->until_ns)) {
            return true;
        }
    }
    return false;
}

void listing_turns_note_large_page(struct listing_turns *turns, struct slice account, uint64_t now_ns)
{
    const uint32_t hash = crc32c(account.data, account.len);
    (void)pthread_mutex_lock(&turns->lock);
    struct listing_queue *queue = queue_find(turns, hash, now_ns);
    if (queue == NULL) {
        queue = mem_zalloc(sizeof(*queue));
        queue->account = hash;
        list_init(&queue->waiting);
        list_append(&turns->queues, &queue->link);
    }
    queue->large_until_ns = now_ns + RECENT_NS;
    (void)pthread_mutex_unlock(&turns->lock);
}

/* Called with the lock. */
static bool queue_enter(struct listing_queue *queue, struct listing_turn *turn, size_t running_max)
{
    turn->queue = queue;
    if (queue->running == running_max) {
        list_append(&queue->waiting, &turn->link);
        return false;
    }
    queue->running++;
    return true;
}

bool listing_turn_take(struct listing_turns *turns, struct listing_turn *turn, struct slice account, uint64_t now_ns)
{
    const uint32_t hash = crc32c(account.data, account.len);
    ASSERT(turn->queue == NULL);
    if (!serves_others(turns, hash, now_ns)) {
        return true;
    }
    (void)pthread_mutex_lock(&turns->lock);
    struct listing_queue *queue = queue_find(turns, hash, now_ns);
    const bool may_start = queue == NULL || now_ns >= queue->large_until_ns || queue_enter(queue, turn, (turns->loop_count + 1) / 2);
    (void)pthread_mutex_unlock(&turns->lock);
    return may_start;
}

void listing_turn_end(struct listing_turns *turns, struct listing_turn *turn)
{
    struct listing_queue *queue = turn->queue;
    if (queue == NULL) {
        return;
    }
    turn->queue = NULL;
    (void)pthread_mutex_lock(&turns->lock);
    if (list_empty(&queue->waiting)) {
        queue->running--;
    } else {
        struct listing_turn *next = container_of(list_pop(&queue->waiting), struct listing_turn, link);
        executor_post(next->executor, &next->task);
    }
    (void)pthread_mutex_unlock(&turns->lock);
}
