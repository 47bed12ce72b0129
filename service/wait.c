#include "service/wait.h"

#include "common/base/level.h"
#include "common/base/list.h"
#include "common/rpc/rpc_client.h"

#define SETTING_ARENA_BYTES 8192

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

static void on_meta_done(struct meta_op *op)
{
    waiter_wake(op->data, op->status);
}

static enum errc meta_finish(struct waiter *waiter, struct meta_op *op, const char *what, struct error *e)
{
    enum errc status = waiter_wait(waiter);
    if (status == ERRC_OK) {
        return ERRC_OK;
    }
    return error_set(e, status, "%s: %s", what, op->error.code != ERRC_OK ? op->error.text : errc_text(status));
}

static void on_client_ended(void *data)
{
    waiter_wake(data, ERRC_OK);
}

void wait_client_end(struct rpc_client *client)
{
    struct waiter waiter;
    waiter_init(&waiter);
    rpc_client_destroy(client, on_client_ended, &waiter);
    (void)waiter_wait(&waiter); /* always OK */
}

enum errc wait_propose(struct metadata_client *client, struct executor *completions, struct meta_op *op,
                       const struct meta_command *command, struct error *e)
{
    struct waiter waiter;
    waiter_init(&waiter);
    meta_op_init(op, completions, NULL, on_meta_done, &waiter);
    meta_propose(client, op, command);
    return meta_finish(&waiter, op, "metadata command", e);
}

enum errc wait_outcome(struct metadata_client *client, struct executor *completions, const struct meta_command *command,
                       uint8_t *ret_outcome, struct error *e)
{
    struct meta_op op;
    enum errc rc = wait_propose(client, completions, &op, command, e);
    *ret_outcome = rc == ERRC_OK ? op.result.outcome : META_OK;
    meta_op_release(&op);
    return rc;
}

enum errc wait_query(struct metadata_client *client, struct executor *completions, struct arena *arena,
                     struct meta_op *op, const struct meta_query *query, struct error *e)
{
    struct waiter waiter;
    waiter_init(&waiter);
    meta_op_init(op, completions, arena, on_meta_done, &waiter);
    meta_query(client, op, query);
    return meta_finish(&waiter, op, "metadata query", e);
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

enum errc wait_level(struct metadata_client *client, struct executor *completions, unsigned *ret_level, struct error *e)
{
    struct arena arena;
    struct meta_op op;
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(META_SETTING_LEVEL) };
    arena_init(&arena, SETTING_ARENA_BYTES);
    const enum errc rc = wait_query(client, completions, &arena, &op, &query, e);
    if (rc == ERRC_OK) {
        struct dec dec = dec_of(op.setting.value);
        *ret_level = op.setting.outcome == META_OK ? dec_uint32(&dec) : LEVEL_FIRST;
    }
    meta_op_release(&op);
    arena_done(&arena);
    return rc;
}
