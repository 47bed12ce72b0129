/*
 * shared_memory - the pools of memory that requests hold for as long as their callers like, with a share for each account and a deadline.
 *
 * An account may hold half of what the other accounts leave of a pool, so there is always room for one more. Requests without
 * credentials count as one account. A hold that is older than its pool's deadline becomes overdue as soon as an account that holds less
 * is refused, and its request must then end. Without such a refusal it may last.
 * The time is an argument. Thread: any, but one at a time for each hold.
 */
#ifndef GATEWAY_REQUEST_SHARED_MEMORY_H
#define GATEWAY_REQUEST_SHARED_MEMORY_H

#include "common/base/error.h"
#include "common/base/list.h"
#include "common/base/slice.h"

#include <stdatomic.h>

enum memory_pool_kind {
    POOL_DOCUMENTS,   /* the bodies that are parsed whole */
    POOL_SNOWBALLS,   /* uploaded archives, both compressed and unpacked */
    POOL_SELECTIONS,  /* the names that a download of an archive has chosen */
    POOL_DIRECTORIES, /* the directories of such archives, which are sent last */
    POOL_KINDS
};

struct memory_pool_limits {
    uint64_t bytes;          /* of the pool */
    uint64_t exempt_bytes;   /* a hold up to this size is not counted: the limit on connections bounds those */
    uint64_t oversize_bytes; /* one hold at a time may grow to this size beyond its share, since no retry would make it fit */
    uint32_t deadline_ms;
};

struct shared_memory;

/* Zeroed at first. Written by shared_memory.c. */
struct memory_hold {
    struct pool_account *account; /* NULL: nothing is counted */
    struct list link;
    uint64_t counted_bytes, since_ns;
    atomic_bool is_overdue;
};

struct memory_pool_limits memory_pool_limits(enum memory_pool_kind kind); /* under the present memory limit */

struct shared_memory *shared_memory_create(void);
void shared_memory_destroy(struct shared_memory *memory); /* nothing is held */

/* `bytes` is the new size of the hold. account: its number, or empty. False: there is no room, and the hold is as it was. */
MUST_CHECK bool memory_hold_grow(struct shared_memory *memory, enum memory_pool_kind kind, struct memory_hold *hold, struct slice account,
                                 uint64_t bytes, uint64_t now_ns);
void memory_hold_release(struct memory_hold *hold);

#endif
