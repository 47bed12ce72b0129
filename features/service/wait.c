#include "features/service/wait.h"

#include "common/base/list.h"
#include "common/rpc/rpc_client.h"

struct run {
    struct task task;
    struct waiter waiter;
    void (*fn)(void *data);
    void *data;
};

static void run_task(struct task *task)
{
    struct run *run = container_of(task, struct run, task);
    run->fn(run->data);
    waiter_wake(&run->waiter, ERRC_OK);
}

void wait_run(struct executor *executor, void (*fn)(void *data), void *data)
{
    struct run run = { .task.run = run_task, .fn = fn, .data = data };
    waiter_init(&run.waiter);
    executor_post(executor, &run.task);
    (void)waiter_wait(&run.waiter); /* always OK */
}

void wait_client_end(struct rpc_client *client)
{
    struct waiter waiter;
    waiter_init(&waiter);
    rpc_client_destroy(client, waiter_on_done, &waiter);
    (void)waiter_wait(&waiter); /* always OK */
}

static void on_call_done(struct rpc_call *call)
{
    waiter_wake(call->data, call->status);
}

enum errc wait_call(struct rpc_channel *channel, struct executor *completions, struct rpc_call *call)
{
    struct waiter waiter;
    waiter_init(&waiter);
    call->reply_to = completions;
    call->done = on_call_done;
    call->data = &waiter;
    rpc_call_start(channel, call);
    return waiter_wait(&waiter);
}

void waiter_on_done(void *waiter)
{
    waiter_wake(waiter, ERRC_OK);
}

void waiter_on_status(void *waiter, enum errc status)
{
    waiter_wake(waiter, status);
}
