#include "features/service/job_call.h"

void job_call_query(const struct job_caller *caller, struct meta_call *call, const struct meta_query *query,
                    void (*done)(struct meta_op *op), void *data)
{
    struct meta_call before = meta_call_begin(call, caller->executor, done, data);
    meta_query(caller->meta, &call->op, query);
    meta_call_end(&before);
}

void job_call_propose(const struct job_caller *caller, struct meta_call *call, const struct meta_command *command,
                      void (*done)(struct meta_op *op), void *data)
{
    struct meta_call before = meta_call_begin(call, caller->executor, done, data);
    meta_propose(caller->meta, &call->op, command);
    meta_call_end(&before);
}

void job_call_step(const struct job_caller *caller, struct meta_call *call, const struct meta_job_change *changes, uint32_t count,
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
