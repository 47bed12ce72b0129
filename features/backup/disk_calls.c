#include "features/backup/disk_calls.h"

#include "common/base/assert.h"
#include "features/service/wait.h"

struct countdown {
    struct waiter waiter;
    unsigned left;
};

struct disk_call *disk_calls_add(struct disk_calls *calls, uint16_t method, const struct roster_disk *disk, unsigned tag)
{
    ASSERT(calls->count < DISK_CALLS_MAX && disk->channel != NULL);
    struct disk_call *call = &calls->of[calls->count++];
    *call = (struct disk_call){ .disk = disk, .tag = tag, .rpc.method = method };
    return call;
}

static void on_done(struct rpc_call *rpc)
{
    struct countdown *countdown = rpc->data;
    if (--countdown->left == 0) {
        waiter_wake(&countdown->waiter, ERRC_OK);
    }
}

enum errc disk_calls_run(struct disk_calls *calls, struct error *e)
{
    struct countdown countdown = { .left = calls->count };
    if (calls->count == 0) {
        return ERRC_OK;
    }
    waiter_init(&countdown.waiter);
    for (struct disk_call *call = calls->of; call < calls->of + calls->count; call++) {
        call->rpc.head = enc_slice(&call->head);
        call->rpc.deadline_ns = env_now_ns(calls->completions->env) + calls->stall_ms * UINT64_C(1000000);
        call->rpc.progress.stall_ms = calls->stall_ms;
        call->rpc.reply_to = calls->completions;
        call->rpc.done = on_done;
        call->rpc.data = &countdown;
        rpc_call_start(call->disk->channel, &call->rpc);
    }
    (void)waiter_wait(&countdown.waiter);
    enum errc rc = ERRC_OK;
    for (struct disk_call *call = calls->of; call < calls->of + calls->count; call++) {
        call->rpc.data = NULL;
        if (rc == ERRC_OK && call->rpc.status != ERRC_OK) {
            rc = error_set(e, call->rpc.status, "%s", call->rpc.error.code != ERRC_OK ? call->rpc.error.text : errc_text(call->rpc.status));
        }
    }
    return rc;
}

void disk_calls_clear(struct disk_calls *calls)
{
    for (unsigned i = 0; i < calls->count; i++) {
        rpc_call_release(&calls->of[i].rpc);
        enc_free(&calls->of[i].head);
    }
    calls->count = 0;
}
