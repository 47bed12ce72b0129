/*
 * While nobody waits, bytes are taken and given without the lock. The top bit of used_bytes says that somebody waits, so that one atomic
 * operation sees both. That bit and the queue change only under the lock.
 */
#include "gateway/data/data_budget.h"

#include "common/base/assert.h"

#define HAS_WAITERS (UINT64_C(1) << 63)

void data_budget_init(struct data_budget *budget, uint64_t limit_bytes)
{
    spin_lock_init(&budget->lock);
    budget->limit_bytes = limit_bytes;
    budget->used_bytes = 0;
    list_init(&budget->waiters);
}

static uint64_t state_of(const struct data_budget *budget)
{
    return __atomic_load_n(&budget->used_bytes, __ATOMIC_SEQ_CST);
}

static bool fits(const struct data_budget *budget, uint64_t used_bytes, uint64_t bytes)
{
    return used_bytes == 0 || used_bytes + bytes <= budget->limit_bytes;
}

/* Nobody overtakes: a large request would otherwise starve behind small ones. */
static bool take_or_mark(struct data_budget *budget, uint64_t bytes, uint64_t mark)
{
    for (uint64_t state = state_of(budget);;) {
        const bool granted = (state & HAS_WAITERS) == 0 && fits(budget, state, bytes);
        const uint64_t next = granted ? state + bytes : state | mark;
        if (next == state || __atomic_compare_exchange_n(&budget->used_bytes, &state, next, true, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST)) {
            return granted;
        }
    }
}

bool data_budget_try(struct data_budget *budget, uint64_t bytes)
{
    return take_or_mark(budget, bytes, 0);
}

bool data_budget_take(struct data_budget *budget, uint64_t bytes, struct data_budget_wait *wait)
{
    ASSERT(!wait->queued);
    if (data_budget_try(budget, bytes)) {
        return true;
    }
    spin_lock_take(&budget->lock);
    const bool granted = take_or_mark(budget, bytes, HAS_WAITERS);
    if (!granted) {
        wait->bytes = bytes;
        wait->queued = true;
        list_append(&budget->waiters, &wait->node);
    }
    spin_lock_give(&budget->lock);
    return granted;
}

void data_budget_force(struct data_budget *budget, uint64_t bytes)
{
    (void)__atomic_fetch_add(&budget->used_bytes, bytes, __ATOMIC_SEQ_CST);
}

static void waiters_serve(struct data_budget *budget)
{
    struct list granted;
    list_init(&granted);
    spin_lock_take(&budget->lock);
    while (!list_empty(&budget->waiters)) {
        struct data_budget_wait *wait = container_of(budget->waiters.next, struct data_budget_wait, node);
        if (!fits(budget, data_budget_used(budget), wait->bytes)) {
            break;
        }
        data_budget_force(budget, wait->bytes);
        wait->queued = false;
        list_remove(&wait->node);
        list_append(&granted, &wait->node);
    }
    if (list_empty(&budget->waiters)) {
        (void)__atomic_fetch_and(&budget->used_bytes, ~HAS_WAITERS, __ATOMIC_SEQ_CST);
    }
    spin_lock_give(&budget->lock);
    for (struct list *node = list_pop(&granted); node != NULL; node = list_pop(&granted)) {
        struct data_budget_wait *wait = container_of(node, struct data_budget_wait, node);
        executor_post(wait->executor, &wait->task);
    }
}

void data_budget_give(struct data_budget *budget, uint64_t bytes)
{
    const uint64_t before = __atomic_fetch_sub(&budget->used_bytes, bytes, __ATOMIC_SEQ_CST);
    ASSERT((before & ~HAS_WAITERS) >= bytes);
    if ((before & HAS_WAITERS) != 0) {
        waiters_serve(budget);
    }
}

bool data_budget_cancel(struct data_budget *budget, struct data_budget_wait *wait)
{
    spin_lock_take(&budget->lock);
    bool was_queued = wait->queued;
    if (was_queued) {
        list_remove(&wait->node);
        wait->queued = false;
    }
    spin_lock_give(&budget->lock);
    if (was_queued) {
        waiters_serve(budget); /* whoever stood behind may fit now */
    }
    return was_queued;
}

bool data_budget_pressed(struct data_budget *budget)
{
    return (state_of(budget) & HAS_WAITERS) != 0;
}

uint64_t data_budget_used(struct data_budget *budget)
{
    return state_of(budget) & ~HAS_WAITERS;
}
