#include "gateway/data/tier_io.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"

#define NS_PER_MS UINT64_C(1000000)

struct tier_state {
    struct list node;
    uint64_t tier;
    struct data_budget client_budget, background_budget;
    _Atomic uint64_t failed_ns[TIER_LIST + 1]; /* by verb; 0: its latest call was answered */
    _Atomic uint64_t deletes_until_ns;
};

void tier_io_init(struct tier_io *io, struct env *env, void (*start)(struct tier_io *io, struct tier_call *call))
{
    *io = (struct tier_io){ .env = env, .start = start, .read_budget_bytes = memory_share(TIER_READ_BUDGET_BYTES, 16) };
    spin_lock_init(&io->lock);
    list_init(&io->states);
}

void tier_io_done(struct tier_io *io)
{
    for (struct list *node; (node = list_pop(&io->states)) != NULL;) {
        mem_free(container_of(node, struct tier_state, node));
    }
}

static struct tier_state *state_find_or_add(struct tier_io *io, uint64_t tier)
{
    list_for_each(node, &io->states)
    {
        struct tier_state *state = container_of(node, struct tier_state, node);
        if (state->tier == tier) {
            return state;
        }
    }
    struct tier_state *state = mem_zalloc(sizeof(*state));
    state->tier = tier;
    data_budget_init(&state->client_budget, io->read_budget_bytes);
    data_budget_init(&state->background_budget, io->read_budget_bytes / 2);
    list_append(&io->states, &state->node);
    return state;
}

static struct tier_state *state_of(struct tier_io *io, uint64_t tier)
{
    spin_lock_take(&io->lock);
    struct tier_state *state = state_find_or_add(io, tier);
    spin_lock_give(&io->lock);
    return state;
}

struct data_budget *tier_io_read_budget(struct tier_io *io, uint64_t tier, bool is_for_client)
{
    struct tier_state *state = state_of(io, tier);
    return is_for_client ? &state->client_budget : &state->background_budget;
}

bool tier_io_is_failing(struct tier_io *io, uint64_t tier, enum tier_verb verb, uint64_t within_ms)
{
    const uint64_t failed_ns = atomic_load(&state_of(io, tier)->failed_ns[verb]);
    return failed_ns != 0 && env_now_ns(io->env) < failed_ns + within_ms * NS_PER_MS;
}

void tier_io_permit_deletions(struct tier_io *io, uint64_t tier, uint64_t until_ns)
{
    atomic_store(&state_of(io, tier)->deletes_until_ns, until_ns);
}

bool tier_io_may_delete(struct tier_io *io, uint64_t tier)
{
    return !io->needs_permits || env_now_ns(io->env) < atomic_load(&state_of(io, tier)->deletes_until_ns);
}

static void on_finished(struct task *task)
{
    struct tier_call *call = container_of(task, struct tier_call, task);
    call->done(call);
}

void tier_io_start(struct tier_io *io, struct tier_call *call)
{
    ASSERT(call->verb != TIER_GET || call->length > 0);
    call->error = (struct error)ERROR_INIT;
    call->task.run = on_finished;
    atomic_store(&call->is_canceled, false);
    atomic_fetch_add(&io->counters.requests, 1);
    io->start(io, call);
}

void tier_io_cancel(struct tier_call *call)
{
    atomic_store(&call->is_canceled, true);
}

static void call_count(struct tier_counters *counters, const struct tier_call *call)
{
    if (call->status != ERRC_OK) {
        atomic_fetch_add(&counters->failures, 1);
    } else if (call->verb == TIER_PUT) {
        atomic_fetch_add(&counters->written_bytes, call->bytes.len);
    } else if (call->verb == TIER_COMPARE) {
        atomic_fetch_add(&counters->read_bytes, call->bytes.len);
    } else if (call->verb == TIER_GET) {
        atomic_fetch_add(&counters->read_bytes, call->length);
    }
}

void tier_io_finish(struct tier_io *io, struct tier_call *call, enum errc status)
{
    if (status != ERRC_OK && call->error.code == ERRC_OK) {
        (void)error_set(&call->error, status, "%s", errc_text(status));
    }
    call->status = call->error.code = status;
    if (status != ERRC_CANCELED) {
        call_count(&io->counters, call);
        atomic_store(&state_of(io, call->tier)->failed_ns[call->verb], status == ERRC_UNAVAILABLE ? env_now_ns(io->env) | 1 : 0);
    }
    executor_post(call->executor, &call->task);
}
