/*
 * executor_threads - executors that are threads with a queue (env_real.c gives them out).
 *
 * One thread: serial, with timers. Several: a pool, without. A post to a thread that is awake, or already
 * being woken, costs no system call. `threads` is the most that a pool gets (thread_supply.h), so its tasks must not wait
 * for tasks that are queued behind them.
 */
#ifndef COMMON_IO_EXECUTOR_THREADS_H
#define COMMON_IO_EXECUTOR_THREADS_H

#include "common/base/env.h"

/* Gives; executor_destroy() runs what is queued and joins the threads; not from one of its own. */
struct executor *executor_threads_create(struct env *env, const char *name, unsigned threads);
/* The time that its threads have spent in tasks and timers, waits included. 0 for an executor of another kind. Any thread. */
uint64_t executor_threads_busy_ns(struct executor *executor);

#endif
