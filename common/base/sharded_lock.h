/*
 * sharded_lock - a spin lock for what many threads read and few change. A reader takes one shard of it, and a writer takes them all.
 *
 * The holder of a shard excludes the others of that shard, so it may also change data that belongs to the shard.
 * The rules of spin_lock.h apply.
 */
#ifndef COMMON_BASE_SHARDED_LOCK_H
#define COMMON_BASE_SHARDED_LOCK_H

#include "common/base/spin_lock.h"
#include "common/base/thread_shard.h"

#define SHARDED_LOCK_LINE_BYTES 64 /* each shard has a cache line to itself */

struct sharded_lock {
    struct {
        char gap[SHARDED_LOCK_LINE_BYTES];
        struct spin_lock lock;
    } shards[THREAD_SHARDS_MAX]; /* thread_shard_count() of them are used */
    char gap[SHARDED_LOCK_LINE_BYTES];
};

void sharded_lock_init(struct sharded_lock *lock);
/* Takes the calling thread's shard, and returns which that is. */
unsigned sharded_lock_take_own(struct sharded_lock *lock);
void sharded_lock_take(struct sharded_lock *lock, unsigned shard);
void sharded_lock_give(struct sharded_lock *lock, unsigned shard);
void sharded_lock_take_all(struct sharded_lock *lock);
void sharded_lock_give_all(struct sharded_lock *lock);

#endif
