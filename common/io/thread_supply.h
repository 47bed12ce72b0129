/*
 * thread_supply - starts and ends the threads of executors, within the process's limit on tasks.
 *
 * Each executor keeps one thread, so none depends on the threads of another, which may be stuck on a disk. A pool gets more while tasks
 * wait, and loses those that it has not needed for a whole period. One thread does the starting: event loops do not pay for it, and new
 * threads do not inherit a lowered priority. It sleeps while every executor has exactly one thread.
 *
 * If the system refuses a thread, a pool goes on with those that it has. An executor that has none borrows a standby thread whenever it
 * has work.
 * Thread: any.
 */
#ifndef COMMON_IO_THREAD_SUPPLY_H
#define COMMON_IO_THREAD_SUPPLY_H

#include "common/base/error.h"

#include <stdint.h>

#define THREAD_SUPPLY_PERIOD_MS 10000
#define THREAD_SUPPLY_ADVICE    "raise the limit on tasks (TasksMax, --pids-limit or ulimit -u)"

/* Optional: the first executor starts the supply, without a limit. `tasks_max` may be 0 for none. LIMIT: its own threads did not start. */
MUST_CHECK enum errc thread_supply_start(uint64_t tasks_max, uint64_t period_ms, struct error *e);
/* For libraries that abort if a thread does not start: calls `start` only if `count` threads could be started just now, and starts no
 * others meanwhile. Otherwise LIMIT. `start` may be NULL. */
MUST_CHECK enum errc thread_supply_admit(unsigned count, void (*start)(void *data), void *data, struct error *e);
unsigned thread_supply_pool_max(void);        /* the most threads that one pool gets; UINT_MAX without a limit */
unsigned thread_supply_process_threads(void); /* including those of libraries; 0 without /proc */
unsigned thread_supply_short_count(void);     /* executors that want a thread and cannot have it */

#endif
