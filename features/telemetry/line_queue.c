#include "features/telemetry/line_queue.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"

#include <string.h>

#define AGAIN_MS 1000
#define KEPT_BYTES_MAX (1u << 20) /* of a buffer that is empty */

struct gathered_line {
    struct gathered_line *older;
    size_t len;
    uint8_t text[];
};

static struct gathered_line stack_bottom;

/* False: the stack is closed. */
static bool stack_push(struct line_queue *queue, struct gathered_line *line)
{
    line->older = atomic_load(&queue->newest);
    while (line->older != NULL) {
        if (atomic_compare_exchange_weak(&queue->newest, &line->older, line)) {
            return true;
        }
    }
    return false;
}

/* Under the lock. Leaves it closed. */
static struct gathered_line *stack_take(struct line_queue *queue)
{
    struct gathered_line *newest = atomic_exchange(&queue->newest, NULL);
    return newest != NULL ? newest : &stack_bottom;
}

/* Appends the lines to `taken`, the oldest first, and frees them. */
static void lines_join(struct line_queue *queue, struct gathered_line *newest)
{
    size_t bytes = 0;
    for (const struct gathered_line *line = newest; line != &stack_bottom; line = line->older) {
        bytes += line->len;
    }
    uint8_t *text = enc_reserve(&queue->taken, bytes);
    atomic_fetch_sub(&queue->gathered_bytes, bytes);
    while (newest != &stack_bottom) {
        struct gathered_line *line = newest;
        newest = line->older;
        bytes -= line->len;
        memcpy(text + bytes, line->text, line->len);
        mem_free(line);
    }
}

static uint64_t lines_count(struct slice text)
{
    uint64_t count = 0;
    for (size_t i = 0; i < text.len; i++) {
        count += text.data[i] == '\n';
    }
    return count;
}

static struct slice rest_of(const struct line_queue *queue)
{
    return slice_skip(enc_slice(&queue->taken), queue->taken_at);
}

/* False: there was nothing, and the queue sleeps. */
static bool gathered_take(struct line_queue *queue)
{
    if (queue->taken.len > KEPT_BYTES_MAX) {
        enc_free(&queue->taken);
        queue->taken = (struct enc)ENC_INIT;
    }
    enc_reset(&queue->taken);
    (void)pthread_mutex_lock(&queue->lock);
    struct gathered_line *newest = stack_take(queue);
    uint64_t untold = atomic_exchange(&queue->untold, 0);
    bool is_awake = queue->is_awake = newest != &stack_bottom || untold > 0;
    queue->has_ended = queue->stops && !queue->is_awake;
    if (is_awake) {
        atomic_store(&queue->newest, &stack_bottom);
    }
    lines_join(queue, newest); /* under the lock, so that a line that finds no room now is not lost for what has been taken */
    (void)pthread_mutex_unlock(&queue->lock);
    queue->taken_at = 0;
    if (untold > 0) {
        size_t before = queue->taken.len;
        queue->kind->on_lost(queue, untold, &queue->taken);
        queue->waiting += lines_count(slice_skip(enc_slice(&queue->taken), before));
    }
    return is_awake;
}

static void on_timer(struct task *task)
{
    struct line_queue *queue = container_of(container_of(task, struct timer, task), struct line_queue, timer);
    while (rest_of(queue).len == 0 && gathered_take(queue)) { /* again after a loss that left no notice */
    }
    if (rest_of(queue).len > 0) {
        queue->pass(queue, rest_of(queue));
    } else if (queue->stops) {
        queue->stopped(queue);
    }
}

static void on_wake(struct task *task)
{
    struct line_queue *queue = container_of(task, struct line_queue, wake);
    timer_start(queue->executor, &queue->timer, queue->stops ? 0 : LINE_GATHER_MS);
}

static void give_up(struct line_queue *queue)
{
    (void)pthread_mutex_lock(&queue->lock);
    uint64_t untold = queue->untold;
    queue->has_ended = true;
    lines_join(queue, stack_take(queue));
    (void)pthread_mutex_unlock(&queue->lock);
    uint64_t left = lines_count(rest_of(queue));
    queue->waiting -= left;
    queue->lost += left;
    queue->kind->on_lost(queue, left + untold, NULL);
    queue->stopped(queue);
}

static void pass_end(struct line_queue *queue, size_t bytes, _Atomic uint64_t *counter, const struct error *e)
{
    uint64_t count = lines_count(slice_of(rest_of(queue).data, bytes));
    queue->taken_at += bytes;
    *counter += count;
    queue->waiting -= count;
    if (e->code != ERRC_OK) {
        queue->kind->on_delayed(queue, e);
    }
    if (e->code != ERRC_OK && queue->stops) {
        give_up(queue);
    } else {
        bool hurries = queue->stops || rest_of(queue).len > 0;
        timer_start(queue->executor, &queue->timer, e->code != ERRC_OK ? queue->again_ms : hurries ? 0 : LINE_GATHER_MS);
    }
}

void line_queue_passed(struct line_queue *queue, size_t bytes, const struct error *e)
{
    pass_end(queue, bytes, &queue->passed, e);
}

void line_queue_refused(struct line_queue *queue, size_t bytes, const struct error *e)
{
    pass_end(queue, bytes, &queue->lost, e);
}

static bool room_take(struct line_queue *queue, size_t bytes)
{
    if (queue->untold > 0) {
        return false;
    }
    if (atomic_fetch_add(&queue->gathered_bytes, bytes) + bytes <= memory_share(queue->kind->bytes_max, 32)) {
        return true;
    }
    atomic_fetch_sub(&queue->gathered_bytes, bytes);
    return false;
}

/* False: there is no room, or the stack is closed. */
static bool line_gather(struct line_queue *queue, struct slice text)
{
    if (atomic_load(&queue->newest) == NULL || !room_take(queue, text.len)) {
        return false;
    }
    struct gathered_line *line = mem_alloc(sizeof(*line) + text.len);
    line->len = text.len;
    memcpy(line->text, text.data, text.len);
    queue->waiting++;
    if (stack_push(queue, line)) {
        return true;
    }
    queue->waiting--;
    atomic_fetch_sub(&queue->gathered_bytes, text.len);
    mem_free(line);
    return false;
}

void line_queue_add(struct line_queue *queue, struct slice line)
{
    if (line_gather(queue, line)) {
        return;
    }
    (void)pthread_mutex_lock(&queue->lock);
    if (!queue->has_ended && atomic_load(&queue->newest) == NULL) {
        atomic_store(&queue->newest, &stack_bottom);
    }
    if (!line_gather(queue, line)) {
        queue->untold++;
        queue->lost++;
    }
    if (!queue->is_awake && !queue->has_ended) {
        queue->is_awake = true;
        executor_post(queue->executor, &queue->wake);
    }
    (void)pthread_mutex_unlock(&queue->lock);
}

void line_queue_init(struct line_queue *queue)
{
    queue->again_ms = AGAIN_MS;
    queue->wake.run = on_wake;
    queue->timer.task.run = on_timer;
    (void)pthread_mutex_init(&queue->lock, NULL);
}

void line_queue_stop(struct line_queue *queue)
{
    queue->stops = true;
    (void)pthread_mutex_lock(&queue->lock);
    bool slept = !queue->is_awake;
    queue->is_awake = true;
    (void)pthread_mutex_unlock(&queue->lock);
    if (slept || queue->timer.armed) { /* else a wake or the outlet's answer is to come */
        timer_start(queue->executor, &queue->timer, 0);
    }
}

void line_queue_done(struct line_queue *queue)
{
    lines_join(queue, stack_take(queue));
    enc_free(&queue->taken);
    (void)pthread_mutex_destroy(&queue->lock);
}
