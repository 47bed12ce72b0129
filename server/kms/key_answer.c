#include "server/kms/key_answer.h"

#include "common/base/list.h"

#include <stdarg.h>
#include <stdio.h>

void key_refuse(struct key_call *call, enum key_status status, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(call->message, sizeof(call->message), format, arguments);
    va_end(arguments);
    call->status = status;
}

void key_refuse_early(struct key_call *call)
{
    key_refuse(call, KEY_TOO_EARLY, "Encryption begins when every process of the cluster runs 0.9.0 or later: see 'cairn status'.");
}

static void done_run(struct task *task)
{
    struct key_call *call = container_of(task, struct key_call, task);
    call->done(call);
}

void key_answer_post(struct key_call *call)
{
    call->task.run = done_run;
    executor_post(call->executor, &call->task);
}
