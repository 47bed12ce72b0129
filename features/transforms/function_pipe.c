#include "features/transforms/function_pipe.h"

#include "common/base/list.h"
#include "common/base/mem.h"

#include <pthread.h>
#include <time.h>

struct function_pipe {
    struct executor *executor;
    void (*on_news)(void *data);
    void *data;
    struct task task;

    pthread_mutex_t lock;        /* of what follows */
    pthread_cond_t changed;      /* by the loop */
    struct function_piece input;
    struct transform_news news;
    bool is_posted, is_closed, is_released;
};

static void lock(struct function_pipe *pipe)
{
    (void)pthread_mutex_lock(&pipe->lock);
}

static void unlock(struct function_pipe *pipe)
{
    (void)pthread_mutex_unlock(&pipe->lock);
}

static void unlock_waking(struct function_pipe *pipe)
{
    (void)pthread_cond_signal(&pipe->changed);
    unlock(pipe);
}

/* Under the lock: the loop is there as long as the pipe is open. */
static void news_post(struct function_pipe *pipe)
{
    if (!pipe->is_posted && !pipe->is_closed) {
        pipe->is_posted = true;
        executor_post(pipe->executor, &pipe->task);
    }
}

static void unlock_or_free(struct function_pipe *pipe)
{
    bool is_unused = pipe->is_released && !pipe->is_posted;
    unlock(pipe);
    if (is_unused) {
        buffer_unref(pipe->input.buffer);
        buffer_unref(pipe->news.bytes);
        (void)pthread_cond_destroy(&pipe->changed);
        (void)pthread_mutex_destroy(&pipe->lock);
        mem_free(pipe);
    }
}

static void on_posted(struct task *task)
{
    struct function_pipe *pipe = container_of(task, struct function_pipe, task);
    lock(pipe);
    bool is_open = !pipe->is_closed; /* and stays so: only this executor closes it */
    pipe->is_posted = false;
    unlock_or_free(pipe);
    if (is_open) {
        pipe->on_news(pipe->data);
    }
}

struct function_pipe *function_pipe_create(struct executor *executor, void (*on_news)(void *data), void *data)
{
    struct function_pipe *pipe = mem_alloc(sizeof(*pipe));
    *pipe = (struct function_pipe){ .executor = executor, .on_news = on_news, .data = data, .task.run = on_posted };
    (void)pthread_mutex_init(&pipe->lock, NULL);
    pthread_condattr_t attributes;
    (void)pthread_condattr_init(&attributes);
    (void)pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&pipe->changed, &attributes);
    (void)pthread_condattr_destroy(&attributes);
    return pipe;
}

void function_pipe_release(struct function_pipe *pipe)
{
    lock(pipe);
    ASSERT(pipe->is_closed);
    pipe->is_released = true;
    unlock_or_free(pipe);
}

/* ---- the loop's end ---- */

bool function_pipe_has_room(struct function_pipe *pipe)
{
    lock(pipe);
    bool has_room = pipe->input.buffer == NULL;
    unlock(pipe);
    return has_room;
}

void function_pipe_give(struct function_pipe *pipe, struct function_piece piece)
{
    lock(pipe);
    ASSERT(pipe->input.buffer == NULL && piece.buffer != NULL);
    pipe->input = piece;
    unlock_waking(pipe);
}

struct transform_news function_pipe_take(struct function_pipe *pipe)
{
    lock(pipe);
    struct transform_news news = pipe->news;
    pipe->news.bytes = NULL;
    unlock_waking(pipe);
    return news;
}

void function_pipe_close(struct function_pipe *pipe)
{
    lock(pipe);
    pipe->is_closed = true;
    unlock_waking(pipe);
}

/* ---- the thread's end ---- */

bool function_pipe_is_closed(struct function_pipe *pipe)
{
    lock(pipe);
    bool is_closed = pipe->is_closed;
    unlock(pipe);
    return is_closed;
}

struct function_piece function_pipe_read(struct function_pipe *pipe, unsigned wait_ms)
{
    struct timespec until;
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    long nanoseconds = until.tv_nsec + (long)wait_ms * 1000000;
    until = (struct timespec){ until.tv_sec + nanoseconds / 1000000000, nanoseconds % 1000000000 };
    lock(pipe);
    while (wait_ms > 0 && pipe->input.buffer == NULL && !pipe->is_closed &&
           pthread_cond_timedwait(&pipe->changed, &pipe->lock, &until) == 0) {
    }
    struct function_piece piece = pipe->input;
    pipe->input = (struct function_piece){ SLICE_EMPTY, NULL };
    if (piece.buffer != NULL) {
        news_post(pipe);
    }
    unlock(pipe);
    return piece;
}

void function_pipe_write(struct function_pipe *pipe, const struct transform_head *head, struct slice bytes, bool is_end)
{
    struct transform_news *news = &pipe->news;
    ASSERT(bytes.len <= FUNCTION_PIPE_BYTES);
    ASSERT(bytes.len > 0 || is_end);
    lock(pipe);
    while (!pipe->is_closed && news->bytes != NULL && news->bytes->len + bytes.len > FUNCTION_PIPE_BYTES) {
        (void)pthread_cond_wait(&pipe->changed, &pipe->lock);
    }
    if (!pipe->is_closed && bytes.len > 0) {
        news->bytes = news->bytes != NULL ? news->bytes : buffer_new(FUNCTION_PIPE_BYTES);
        memcpy(news->bytes->data + news->bytes->len, bytes.data, bytes.len);
        news->bytes->len += bytes.len;
    }
    news->head = head;
    news->is_end = is_end;
    news_post(pipe);
    unlock(pipe);
}

void function_pipe_fail(struct function_pipe *pipe, const struct s3_error_info *failure, const char *story)
{
    lock(pipe);
    buffer_unref(pipe->news.bytes);
    pipe->news = (struct transform_news){ .failure = failure, .story = story };
    news_post(pipe);
    unlock(pipe);
}
