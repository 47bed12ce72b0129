#include "gateway/request/request_memory.h"

#include "gateway/request/gateway_state.h"
#include "gateway/request/handler_request.h"

#define CHECK_MS 1000
#define GRACE_MS 2000

static struct request *request_of(struct task *task)
{
    return container_of(task, struct request, memory.overdue_check.task);
}

/* The handler ends the request as if its client had left. */
static void on_grace_over(struct task *task)
{
    struct request *r = request_of(task);
    r->cause = MEMORY_OVERDUE_TEXT; /* not copied, since a worker may be using the arena */
    r->gone = true;
    http_abort(r->http);
}

static void on_overdue_check(struct task *task)
{
    struct request *r = request_of(task);
    const bool is_overdue = request_memory_is_overdue(r);
    task->run = is_overdue ? on_grace_over : on_overdue_check;
    timer_start(r->executor, &r->memory.overdue_check, is_overdue ? GRACE_MS : CHECK_MS);
}

bool request_memory_hold(struct request *r, enum memory_pool_kind kind, uint64_t bytes)
{
    static const char *const refusals[POOL_KINDS] = {
        [POOL_DOCUMENTS] = "Please reduce your request rate: this account is sending too many large documents at once.",
        [POOL_SNOWBALLS] = "Please reduce your request rate: too many archives are being uploaded. Try again, or send smaller ones.",
        [POOL_SELECTIONS] = "Too many large selections are being downloaded. Try again when one has finished.",
        [POOL_DIRECTORIES] = "the archives that are being downloaded have too many objects together",
    };
    struct memory_hold *hold = &r->memory.holds[kind];
    if (!memory_hold_grow(r->gateway->memory, kind, hold, r->auth.principal->account.number, bytes, env_now_ns(request_config(r)->env))) {
        (void)s3_fail(&r->err, S3_ERROR_SLOW_DOWN, refusals[kind]);
        return false;
    }
    if (hold->account != NULL && !r->memory.is_checking) {
        r->memory.is_checking = true;
        r->memory.overdue_check.task.run = on_overdue_check;
        timer_start(r->executor, &r->memory.overdue_check, CHECK_MS);
    }
    return true;
}

bool request_memory_is_overdue(const struct request *r)
{
    for (enum memory_pool_kind kind = 0; kind < POOL_KINDS; kind++) {
        if (atomic_load(&r->memory.holds[kind].is_overdue)) {
            return true;
        }
    }
    return false;
}

void request_memory_release(struct request *r, enum memory_pool_kind kind)
{
    memory_hold_release(&r->memory.holds[kind]);
}

void request_memory_done(struct request *r)
{
    if (!r->memory.is_checking) {
        return;
    }
    timer_stop(r->executor, &r->memory.overdue_check);
    for (enum memory_pool_kind kind = 0; kind < POOL_KINDS; kind++) {
        request_memory_release(r, kind);
    }
}
