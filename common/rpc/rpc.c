#include "common/rpc/rpc.h"

#include "common/base/assert.h"
#include "common/base/list.h"

static void call_done(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    call->done(call);
}

void rpc_call_finish(struct rpc_call *call, enum errc status)
{
    ASSERT(IMPLIES(call->error.code != ERRC_OK, call->error.code == status));
    call->status = status;
    call->task.run = call_done;
    executor_post(call->reply_to, &call->task);
}

static void calls_done(struct task *task)
{
    for (struct rpc_call *call = container_of(task, struct rpc_call, task), *next; call != NULL; call = next) {
        next = call->next;
        call->done(call);
    }
}

void rpc_calls_succeed(struct rpc_call *calls)
{
    while (calls != NULL) {
        struct executor *executor = calls->reply_to;
        struct rpc_call *taken = NULL, **taken_end = &taken;
        for (struct rpc_call **link = &calls; *link != NULL;) {
            struct rpc_call *call = *link;
            if (call->reply_to != executor) {
                link = &call->next;
                continue;
            }
            ASSERT(call->error.code == ERRC_OK);
            call->status = ERRC_OK;
            *link = call->next;
            *taken_end = call;
            taken_end = &call->next;
        }
        *taken_end = NULL;
        taken->task.run = calls_done;
        executor_post(executor, &taken->task);
    }
}

void rpc_call_release(struct rpc_call *call)
{
    enc_free(&call->reply);
    for (unsigned i = 0; i < call->reply_payload_count; i++) {
        buffer_unref(call->reply_payloads[i]);
    }
    call->reply_payload_count = 0;
    call->served.us = 0;
}
