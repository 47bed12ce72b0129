#include "tests/lib/interrupter.h"

#include "common/base/assert.h"
#include "tests/lib/waiting.h"

#include <pthread.h>
#include <signal.h>

#define SIGNALS_MAX     20000
#define SIGNALS_AWAITED 20
#define PAUSE_US        1000

static pthread_t target, sender;
static atomic_bool is_running;
static atomic_uint handled_count;

static void on_signal(int number)
{
    (void)number;
    handled_count++;
}

static void *sender_main(void *unused)
{
    for (unsigned i = 0; i < SIGNALS_MAX && is_running; i++) {
        ASSERT(pthread_kill(target, SIGUSR1) == 0);
        (void)usleep(PAUSE_US);
    }
    is_running = false;
    return unused;
}

void interrupter_start(void)
{
    ASSERT(sigaction(SIGUSR1, &(struct sigaction){ .sa_handler = on_signal }, NULL) == 0);
    ASSERT(!atomic_exchange(&is_running, true));
    target = pthread_self();
    ASSERT(pthread_create(&sender, NULL, sender_main, NULL) == 0);
}

bool interrupter_stop(void)
{
    const bool was_running = atomic_exchange(&is_running, false);
    ASSERT(pthread_join(sender, NULL) == 0);
    return was_running;
}

void interrupter_wait(void)
{
    const unsigned before = handled_count;
    WAIT_UNTIL(handled_count - before >= SIGNALS_AWAITED || !is_running);
}
