#include "common/base/sharded_lock.h"

void sharded_lock_init(struct sharded_lock *lock)
{
    for (unsigned i = 0; i < thread_shard_count(); i++) {
        spin_lock_init(&lock->shards[i].lock);
    }
}

unsigned sharded_lock_take_own(struct sharded_lock *lock)
{
    const unsigned shard = thread_shard(thread_shard_count());
    sharded_lock_take(lock, shard);
    return shard;
}

void sharded_lock_take(struct sharded_lock *lock, unsigned shard)
{
    spin_lock_take(&lock->shards[shard].lock);
}

void sharded_lock_give(struct sharded_lock *lock, unsigned shard)
{
    spin_lock_give(&lock->shards[shard].lock);
}

/* Always in this order, so two writers cannot deadlock. */
void sharded_lock_take_all(struct sharded_lock *lock)
{
    for (unsigned i = 0; i < thread_shard_count(); i++) {
        sharded_lock_take(lock, i);
    }
}

void sharded_lock_give_all(struct sharded_lock *lock)
{
    for (unsigned i = 0; i < thread_shard_count(); i++) {
        sharded_lock_give(lock, i);
    }
}
