/*
 * waiting - how a test on real threads waits: for a state, and never for a number of seconds.
 */
#ifndef TESTS_LIB_WAITING_H
#define TESTS_LIB_WAITING_H

#include "common/base/env.h"
#include "common/base/list.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PATIENCE_MS 120000 /* only a test that fails waits this long */
#define NEVER_MS 3600000   /* for a deadline of the product that must not end what a test waits for */

/* Pauses last from 1 ms to 20 ms. They are added up, so that time in which the process did not run is not held against it. */
static inline void wait_pause(unsigned *waited_ms, const char *file, int line, const char *condition)
{
    if (*waited_ms > PATIENCE_MS) {
        (void)fprintf(stderr, "%s:%d: not within %d s: %s\n", file, line, PATIENCE_MS / 1000, condition);
        abort();
    }
    unsigned pause_ms = *waited_ms < 200 ? 1 + *waited_ms / 10 : 20;
    (void)usleep(pause_ms * 1000);
    *waited_ms += pause_ms;
}

/* A loop whose body runs until the condition holds. It ends the program if that takes longer than PATIENCE_MS. */
#define REPEAT_UNTIL(condition) for (unsigned waited_ms = 0; !(condition); wait_pause(&waited_ms, __FILE__, __LINE__, #condition))

#define WAIT_UNTIL(condition)                                                                                                              \
    do {                                                                                                                                   \
        REPEAT_UNTIL(condition) {                                                                                                          \
        }                                                                                                                                  \
    } while (0)

struct wait_timer {
    struct task start;
    struct timer timer;
    struct executor *executor;
    uint64_t delay_ms;
    atomic_bool has_fired;
};

static inline void wait_timer_fire(struct task *task)
{
    atomic_store(&container_of(task, struct wait_timer, timer.task)->has_fired, true);
}

static inline void wait_timer_start(struct task *task)
{
    struct wait_timer *self = container_of(task, struct wait_timer, start);
    timer_start(self->executor, &self->timer, self->delay_ms);
}

/* Returns once the serial executor has run every timer that is due within delay_ms from now. */
static inline void wait_for_timers(struct executor *executor, uint64_t delay_ms)
{
    struct wait_timer self = { .start.run = wait_timer_start, .timer.task.run = wait_timer_fire, .executor = executor,
                               .delay_ms = delay_ms };
    executor_post(executor, &self.start);
    WAIT_UNTIL(atomic_load(&self.has_fired));
}

#endif
