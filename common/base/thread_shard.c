#include "common/base/thread_shard.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <sys/param.h>

static unsigned shard_count = 1;
static atomic_uint loop_count, other_count;
static _Thread_local unsigned own_number;
static _Thread_local bool has_number;

void thread_shard_count_set(unsigned core_count)
{
    shard_count = MIN(MAX(core_count, 1), THREAD_SHARDS_MAX);
}

unsigned thread_shard_count(void)
{
    return shard_count;
}

unsigned thread_shard_loop_number_new(void)
{
    return atomic_fetch_add(&loop_count, 1);
}

void thread_shard_number_set(unsigned number)
{
    own_number = number;
    has_number = true;
}

unsigned thread_shard(unsigned count)
{
    if (!has_number) {
        thread_shard_number_set(atomic_fetch_add(&other_count, 1));
    }
    return own_number % count;
}
