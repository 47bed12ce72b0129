#include "gateway/request/shared_memory.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "gateway/access/principal.h"

#include <pthread.h>

#define MIB       (UINT64_C(1) << 20)
#define NS_PER_MS UINT64_C(1000000)

struct memory_pool {
    struct memory_pool_limits limits;
    pthread_mutex_t lock; /* of all that follows, and of the accounts and holds */
    struct list accounts;
    uint64_t used_bytes;
    struct memory_hold *oversized;
};

/* It exists while the account has holds. */
struct pool_account {
    struct list link;
    struct memory_pool *pool;
    uint8_t number[ACCOUNT_NUMBER_BYTES];
    struct list holds; /* the oldest first */
    uint64_t used_bytes;
};

struct shared_memory {
    struct memory_pool pools[POOL_KINDS];
};

struct memory_pool_limits memory_pool_limits(enum memory_pool_kind kind)
{
    const struct memory_pool_limits all[POOL_KINDS] = {
        [POOL_DOCUMENTS] = { .bytes = memory_share(256 * MIB, 16), .deadline_ms = 60000 },
        [POOL_SNOWBALLS] = { .bytes = memory_share(512 * MIB, 2), .deadline_ms = 300000 },
        [POOL_SELECTIONS] = { .bytes = memory_share(128 * MIB, 8), .exempt_bytes = MIB / 4, .deadline_ms = 600000 },
        [POOL_DIRECTORIES] = { .bytes = memory_share(256 * MIB, 8),
                               .exempt_bytes = MIB / 4,
                               .oversize_bytes = 256 * MIB,
                               .deadline_ms = 600000 },
    };
    ASSERT(kind < POOL_KINDS && all[kind].deadline_ms > 0);
    return all[kind];
}

struct shared_memory *shared_memory_create(void)
{
    struct shared_memory *memory = mem_zalloc(sizeof(*memory));
    for (enum memory_pool_kind kind = 0; kind < POOL_KINDS; kind++) {
        memory->pools[kind].limits = memory_pool_limits(kind);
        (void)pthread_mutex_init(&memory->pools[kind].lock, NULL);
        list_init(&memory->pools[kind].accounts);
    }
    return memory;
}

void shared_memory_destroy(struct shared_memory *memory)
{
    for (enum memory_pool_kind kind = 0; kind < POOL_KINDS; kind++) {
        ASSERT(list_empty(&memory->pools[kind].accounts) && memory->pools[kind].used_bytes == 0);
        (void)pthread_mutex_destroy(&memory->pools[kind].lock);
    }
    mem_free(memory);
}

/* ---- under the lock ---- */

static struct pool_account *account_get(struct memory_pool *pool, struct slice name)
{
    uint8_t number[ACCOUNT_NUMBER_BYTES] = { 0 };
    if (name.len == sizeof(number)) {
        memcpy(number, name.data, sizeof(number));
    }
    list_for_each(node, &pool->accounts)
    {
        struct pool_account *account = container_of(node, struct pool_account, link);
        if (memcmp(account->number, number, sizeof(number)) == 0) {
            return account;
        }
    }
    struct pool_account *account = mem_zalloc(sizeof(*account));
    account->pool = pool;
    memcpy(account->number, number, sizeof(number));
    list_init(&account->holds);
    list_append(&pool->accounts, &account->link);
    return account;
}

static void account_free_if_idle(struct pool_account *account)
{
    if (list_empty(&account->holds)) {
        list_remove(&account->link);
        mem_free(account);
    }
}

static uint64_t account_share_bytes(const struct pool_account *account)
{
    const struct memory_pool *pool = account->pool;
    return (pool->limits.bytes - (pool->used_bytes - account->used_bytes)) / 2;
}

static void old_holds_mark(struct pool_account *account, uint64_t now_ns)
{
    list_for_each(node, &account->holds)
    {
        struct memory_hold *hold = container_of(node, struct memory_hold, link);
        if (hold->since_ns + account->pool->limits.deadline_ms * NS_PER_MS <= now_ns) {
            atomic_store(&hold->is_overdue, true);
        }
    }
}

/* What would not fit into the empty pool either is no reason to end anybody's request. */
static void room_demand(const struct pool_account *refused, uint64_t wanted_bytes, uint64_t now_ns)
{
    if (wanted_bytes > refused->pool->limits.bytes / 2) {
        return;
    }
    list_for_each(node, &refused->pool->accounts)
    {
        struct pool_account *other = container_of(node, struct pool_account, link);
        if (other->used_bytes > refused->used_bytes) {
            old_holds_mark(other, now_ns);
        }
    }
}

static bool hold_grow(struct memory_hold *hold, struct pool_account *account, uint64_t bytes, uint64_t now_ns)
{
    struct memory_pool *pool = account->pool;
    const uint64_t more_bytes = bytes - hold->counted_bytes;
    if (account->used_bytes + more_bytes <= account_share_bytes(account)) {
        hold->counted_bytes = bytes;
        account->used_bytes += more_bytes;
        pool->used_bytes += more_bytes;
    } else if (bytes <= pool->limits.oversize_bytes && (pool->oversized == NULL || pool->oversized == hold)) {
        pool->oversized = hold;
    } else {
        room_demand(account, account->used_bytes + more_bytes, now_ns);
        return false;
    }
    if (hold->account == NULL) {
        hold->account = account;
        hold->since_ns = now_ns;
        list_append(&account->holds, &hold->link);
    }
    return true;
}

/* ---- holds ---- */

bool memory_hold_grow(struct shared_memory *memory, enum memory_pool_kind kind, struct memory_hold *hold, struct slice account,
                      uint64_t bytes, uint64_t now_ns)
{
    struct memory_pool *pool = &memory->pools[kind];
    ASSERT(bytes >= hold->counted_bytes && (hold->account == NULL || hold->account->pool == pool));
    if (bytes <= pool->limits.exempt_bytes) {
        return true;
    }
    (void)pthread_mutex_lock(&pool->lock);
    struct pool_account *holder = hold->account != NULL ? hold->account : account_get(pool, account);
    const bool has_grown = hold_grow(hold, holder, bytes, now_ns);
    account_free_if_idle(holder);
    (void)pthread_mutex_unlock(&pool->lock);
    return has_grown;
}

void memory_hold_release(struct memory_hold *hold)
{
    if (hold->account == NULL) {
        return;
    }
    struct memory_pool *pool = hold->account->pool;
    (void)pthread_mutex_lock(&pool->lock);
    hold->account->used_bytes -= hold->counted_bytes;
    pool->used_bytes -= hold->counted_bytes;
    if (pool->oversized == hold) {
        pool->oversized = NULL;
    }
    list_remove(&hold->link);
    account_free_if_idle(hold->account);
    (void)pthread_mutex_unlock(&pool->lock);
    *hold = (struct memory_hold){ .account = NULL };
}
