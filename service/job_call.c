#include "service/job_call.h"

#define ARENA_BYTES (8u << 20) /* the arrays of the longest answer */

void job_call_end(struct job_call *call)
{
    if (call->op.client != NULL) {
        meta_op_release(&call->op);
    }
    call->op = (struct meta_op){ .client = NULL };
    arena_done(&call->arena);
}

/* Gives the call of before, to be ended once the message is encoded. */
static struct job_call call_begin(const struct job_caller *caller, struct job_call *call, void (*done)(struct meta_op *op), void *data)
{
    struct job_call before = *call;
    arena_init(&call->arena, ARENA_BYTES);
    meta_op_init(&call->op, caller->executor, &call->arena, done, data);
    return before;
}

void job_call_query(const struct job_caller *caller, struct job_call *call, const struct meta_query *query,
                    void (*done)(struct meta_op *op), void *data)
{
    struct job_call before = call_begin(caller, call, done, data);
    meta_query(caller->meta, &call->op, query);
    job_call_end(&before);
}

void job_call_propose(const struct job_caller *caller, struct job_call *call, const struct meta_command *command,
                      void (*done)(struct meta_op *op), void *data)
{
    struct job_call before = call_begin(caller, call, done, data);
    meta_propose(caller->meta, &call->op, command);
    job_call_end(&before);
}

void job_call_step(const struct job_caller *caller, struct job_call *call, const struct meta_job_change *changes, uint32_t count,
                   const struct meta_command *command, void (*done)(struct meta_op *op), void *data)
{
    struct enc encoded = ENC_INIT;
    if (command != NULL) {
        meta_command_encode(&encoded, command);
    }
    const struct meta_command step = { .type = META_CMD_JOB_STEP, .job_step = { count, changes, 0, enc_slice(&encoded) } };
    job_call_propose(caller, call, &step, done, data);
    enc_free(&encoded);
}
