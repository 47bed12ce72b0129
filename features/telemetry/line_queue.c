#include "features/telemetry/line_queue.h"

#include "common/base/list.h"
#include "common/base/memory_limit.h"

#define AGAIN_MS 1000
#define KEPT_BYTES_MAX (1u << 20) /* of a buffer that is empty */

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
    struct enc empty = queue->taken;
    if (empty.len > KEPT_BYTES_MAX) {
        enc_free(&empty);
        empty = (struct enc)ENC_INIT;
    }
    enc_reset(&empty);
    (void)pthread_mutex_lock(&queue->lock);
    uint64_t untold = queue->untold;
    queue->taken = queue->gathered;
    queue->gathered = empty;
    queue->untold = 0;
    bool is_awake = queue->is_awake = queue->taken.len > 0 || untold > 0;
    queue->has_ended = queue->stops && !queue->is_awake;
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
    (void)pthread_mutex_unlock(&queue->lock);
    uint64_t left = atomic_exchange(&queue->waiting, 0);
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

void line_queue_add(struct line_queue *queue, struct slice line)
{
    (void)pthread_mutex_lock(&queue->lock);
    if (queue->has_ended || queue->untold > 0 || queue->gathered.len + line.len > memory_share(queue->kind->bytes_max, 32)) {
        queue->untold++;
        queue->lost++;
    } else {
        enc_raw(&queue->gathered, line.data, line.len);
        queue->waiting++;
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
    enc_free(&queue->gathered);
    enc_free(&queue->taken);
    (void)pthread_mutex_destroy(&queue->lock);
}
