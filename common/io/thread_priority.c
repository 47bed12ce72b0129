#include "common/io/thread_priority.h"

#include <sched.h>
#include <stdbool.h>
#include <sys/resource.h>
#include <unistd.h>

#define NICE_STEPS 10 /* a tenth of another thread's weight */

static _Thread_local bool is_settled;

void thread_priority_keep(void)
{
    is_settled = true;
}

void thread_priority_lower(void)
{
    if (is_settled) {
        return;
    }
    is_settled = true;
    /* On Linux both act on one thread. If a sandbox refuses them, the thread only stays as it is. */
    (void)sched_setscheduler(0, SCHED_BATCH, &(const struct sched_param){ .sched_priority = 0 });
    (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + NICE_STEPS);
}
