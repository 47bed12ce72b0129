#include "features/transforms/function_caller.h"

#include "common/base/crc32c.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/thread_supply.h"
#include "features/transforms/function_pipe.h"
#include "features/transforms/function_post.h"

#include <pthread.h>
#include <sys/param.h>

/* A thread outlasts its call by a moment, or by as long as a name takes to resolve. A function has this many threads beyond its calls. */
#define THREADS_SPARE 16
/* While other accounts hold all of a function's calls, an account still gets this fraction of them, on the spare threads. */
#define SHARES 8
#define THREADS_MAX 65536 /* has_place() is the real limit */

struct function_caller {
    struct transform_caller door;
    struct env *env;
    struct function_post_shop shop;
    pthread_mutex_t lock;  /* of what follows */
    struct list calls;     /* that are open, or have a thread */
    struct executor *threads; /* made for the first call */
};

struct transform_call {
    struct list node;
    struct function_caller *caller;
    bool is_running; /* under the caller's lock, like the next */
    bool is_open;
    uint32_t account; /* a checksum of it */
    struct task task;
    struct function_order order;
    struct function_pipe *pipe;
};

/* Gives the caller's lock back. */
static void call_leave(struct transform_call *call)
{
    bool is_last = !call->is_open && !call->is_running;
    if (is_last) {
        list_remove(&call->node);
    }
    (void)pthread_mutex_unlock(&call->caller->lock);
    if (is_last) {
        function_pipe_release(call->pipe);
        function_order_done(&call->order);
        mem_free(call);
    }
}

static void call_run(struct task *task)
{
    struct transform_call *call = container_of(task, struct transform_call, task);
    function_post_run(&call->caller->shop, &call->order, call->pipe);
    (void)pthread_mutex_lock(&call->caller->lock);
    call->is_running = false;
    call_leave(call);
}

/* Functions share only the pool, and none can use up all of it. Under the lock. */
static bool has_place(const struct function_caller *caller, const struct transform *transform, uint32_t account)
{
    unsigned own = 0, open = 0, all = 0;
    list_for_each(node, &caller->calls) {
        const struct transform_call *call = container_of(node, struct transform_call, node);
        bool is_same = slice_equal(call->order.transform.name, transform->name);
        all += is_same;
        open += is_same && call->is_open;
        own += is_same && call->is_open && call->account == account;
    }
    const unsigned parallel = MIN(transform->parallel, thread_supply_pool_max() / 2);
    const unsigned spare = MIN(THREADS_SPARE, thread_supply_pool_max() / 4);
    return (open < parallel || own * SHARES < parallel) && all < parallel + spare;
}

static struct transform_call *call_begin(struct transform_caller *door, const struct transform_order *order)
{
    struct function_caller *caller = container_of(door, struct function_caller, door);
    struct transform_call *call = NULL;
    const uint32_t account = crc32c(order->account.data, order->account.len);
    (void)pthread_mutex_lock(&caller->lock);
    if (has_place(caller, order->transform, account)) {
        call = mem_alloc(sizeof(*call));
        *call = (struct transform_call){ .caller = caller,
                                         .is_running = true,
                                         .is_open = true,
                                         .task.run = call_run,
                                         .pipe = function_pipe_create(order->executor, order->on_news, order->data) };
        call->account = account;
        function_order_init(&call->order, order);
        list_append(&caller->calls, &call->node);
        if (caller->threads == NULL) {
            caller->threads = caller->env->vt->executor_create(caller->env, "function", THREADS_MAX);
        }
        executor_post(caller->threads, &call->task);
    }
    (void)pthread_mutex_unlock(&caller->lock);
    return call;
}

static bool call_has_room(struct transform_call *call)
{
    return function_pipe_has_room(call->pipe);
}

static void call_give(struct transform_call *call, struct slice bytes, struct buffer *buffer)
{
    function_pipe_give(call->pipe, (struct function_piece){ bytes, buffer });
}

static struct transform_news call_take(struct transform_call *call)
{
    return function_pipe_take(call->pipe);
}

static void call_close(struct transform_call *call)
{
    function_pipe_close(call->pipe);
    (void)pthread_mutex_lock(&call->caller->lock);
    call->is_open = false;
    call_leave(call);
}

struct transform_caller *function_caller_create(struct env *env, const uint8_t key[SEALED_BOX_KEY_BYTES], const char *forbidden)
{
    struct function_caller *caller = mem_zalloc(sizeof(*caller));
    caller->door = (struct transform_caller){ call_begin, call_has_room, call_give, call_take, call_close };
    caller->env = env;
    caller->shop.forbidden = forbidden;
    memcpy(caller->shop.key, key, SEALED_BOX_KEY_BYTES);
    (void)pthread_mutex_init(&caller->lock, NULL);
    list_init(&caller->calls);
    return &caller->door;
}

void function_caller_destroy(struct transform_caller *door)
{
    if (door == NULL) {
        return;
    }
    struct function_caller *caller = container_of(door, struct function_caller, door);
    if (caller->threads != NULL) {
        executor_destroy(caller->threads);
    }
    ASSERT(list_empty(&caller->calls));
    (void)pthread_mutex_destroy(&caller->lock);
    mem_wipe(caller, sizeof(*caller));
    mem_free(caller);
}
