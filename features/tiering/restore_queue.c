#include "features/tiering/restore_queue.h"

#include "common/base/mem.h"

#include <stdio.h>

#define ALL_COPIES_PER_FREE_BYTE 3

static struct restore_queue *queue_at(struct list *node)
{
    return container_of(node, struct restore_queue, link);
}

static struct restore_queue *queue_find_or_add(struct restore_queues *queues, uint64_t bucket_id, struct slice class_name)
{
    list_for_each(node, &queues->all)
    {
        if (queue_at(node)->bucket_id == bucket_id && slice_equal_str(class_name, queue_at(node)->class_name)) {
            return queue_at(node);
        }
    }
    struct restore_queue *queue = mem_zalloc(sizeof(*queue));
    queue->bucket_id = bucket_id;
    queue->turn = queue->account_turn = queues->turn; /* new buckets must not let an account jump the line */
    (void)snprintf(queue->class_name, sizeof(queue->class_name), "%.*s", (int)class_name.len, (const char *)class_name.data);
    list_init(&queue->copies);
    list_append(&queues->all, &queue->link);
    return queue;
}

struct restore_queue *restore_queues_note(struct restore_queues *queues, const struct meta_tier_usage *usage)
{
    struct restore_queue *queue = queue_find_or_add(queues, usage->bucket_id, usage->storage_class);
    list_remove(&queue->link); /* surveys have the same order, so the next search ends at the first queue */
    list_append(&queues->all, &queue->link);
    queue->is_listed = true;
    queue->pending_count = usage->restoring;
    queue->restored_bytes = usage->restored_bytes;
    return queue;
}

void restore_queues_sweep(struct restore_queues *queues)
{
    for (struct list *node = queues->all.next; node != &queues->all;) {
        struct restore_queue *queue = queue_at(node);
        node = node->next;
        if (queue->is_listed) {
            queue->is_listed = false;
        } else if (queue->copy_count > 0) {
            queue->pending_count = 0;
        } else {
            list_remove(&queue->link);
            enc_free(&queue->after_key);
            mem_free(queue);
        }
    }
}

/* The class of each running copy. */
struct slots {
    const char *names[STORAGE_CLASSES_MAX * RESTORE_CLASS_SLOTS];
    unsigned count;
};

static void slots_collect(const struct restore_queues *queues, struct slots *ret)
{
    ret->count = 0;
    list_for_each(node, &queues->all)
    {
        for (unsigned i = 0; i < queue_at(node)->running_count && ret->count < STORAGE_CLASSES_MAX * RESTORE_CLASS_SLOTS; i++) {
            ret->names[ret->count++] = queue_at(node)->class_name;
        }
    }
}

static bool has_slot(const struct slots *slots, const struct restore_queue *queue)
{
    unsigned used = 0;
    for (unsigned i = 0; i < slots->count; i++) {
        used += strcmp(slots->names[i], queue->class_name) == 0;
    }
    return used < RESTORE_CLASS_SLOTS;
}

static bool has_work(const struct restore_queue *queue, uint64_t now_ns)
{
    return queue->copy_count > queue->running_count || (queue->pending_count > queue->copy_count && now_ns >= queue->paused_until_ns);
}

static bool has_waited_longer(const struct restore_queue *queue, const struct restore_queue *other)
{
    return queue->account_turn != other->account_turn ? queue->account_turn < other->account_turn : queue->turn < other->turn;
}

/* Turns in one class do not count in another, because the classes do not compete. */
static void turn_give(struct restore_queues *queues, struct restore_queue *queue)
{
    queue->turn = ++queues->turn;
    list_for_each(node, &queues->all)
    {
        if (queue_at(node)->account == queue->account && strcmp(queue_at(node)->class_name, queue->class_name) == 0) {
            queue_at(node)->account_turn = queue->turn;
        }
    }
}

struct restore_queue *restore_queues_next(struct restore_queues *queues, uint64_t now_ns)
{
    struct restore_queue *next = NULL;
    struct slots slots;
    slots_collect(queues, &slots);
    list_for_each(node, &queues->all)
    {
        struct restore_queue *queue = queue_at(node);
        if (has_work(queue, now_ns) && (next == NULL || has_waited_longer(queue, next)) && has_slot(&slots, queue)) {
            next = queue;
        }
    }
    if (next != NULL) {
        turn_give(queues, next);
    }
    return next;
}

static uint64_t with_parity(const struct restore_queue *queue, uint64_t bytes)
{
    return queue->class_k > 0 ? bytes + bytes / queue->class_k * queue->class_m : bytes;
}

bool restore_queues_have_room(const struct restore_queues *queues, const struct restore_queue *queue, uint64_t size, uint64_t free_bytes)
{
    uint64_t coming_bytes = with_parity(queue, size), own_bytes = coming_bytes, all_bytes = coming_bytes;
    list_for_each(node, &queues->all)
    {
        const struct restore_queue *other = queue_at(node);
        if (!medium_fits(queue->class_medium, other->class_medium)) {
            continue;
        }
        const uint64_t held_bytes = with_parity(other, other->restored_bytes + other->copy_bytes);
        coming_bytes += with_parity(other, other->copy_bytes);
        own_bytes += other->account == queue->account ? held_bytes : 0;
        all_bytes += held_bytes;
    }
    return coming_bytes + own_bytes <= free_bytes && coming_bytes + all_bytes / ALL_COPIES_PER_FREE_BYTE <= free_bytes;
}
