/*
 * thread_shard - divides state that all threads use into shards, so that threads on different cores seldom take the same lock.
 *
 * Each thread has a number. Event loops that are created in a row get consecutive ones, and so use different shards. Several threads
 * may use one shard, which therefore still needs its lock. A program that sets no count, such as a simulation, has one shard.
 * Thread: any.
 */
#ifndef COMMON_BASE_THREAD_SHARD_H
#define COMMON_BASE_THREAD_SHARD_H

#define THREAD_SHARDS_MAX 64u

/* Before other threads start. `core_count` is how many threads can run at once. */
void thread_shard_count_set(unsigned core_count);
unsigned thread_shard_count(void); /* 1 to THREAD_SHARDS_MAX */

unsigned thread_shard_loop_number_new(void);
/* For the calling thread. One that does not call this is given a number. */
void thread_shard_number_set(unsigned number);
/* Which of `count` shards the calling thread uses. */
unsigned thread_shard(unsigned count);

#endif
