#include "tools/cli/objects/interrupt.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#define CLEANUP_SECONDS_MAX 30

static atomic_bool is_interrupted;
static atomic_int caught_signal;

static void on_signal(int number)
{
    if (!atomic_exchange(&is_interrupted, true)) {
        atomic_store(&caught_signal, number);
        (void)alarm(CLEANUP_SECONDS_MAX);
    }
}

void interrupt_catch(void)
{
    static const int numbers[] = { SIGINT, SIGTERM, SIGHUP };
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        struct sigaction inherited;
        if (sigaction(numbers[i], NULL, &inherited) == 0 && inherited.sa_handler != SIG_IGN) { /* respects nohup */
            (void)sigaction(numbers[i], &(struct sigaction){ .sa_handler = on_signal }, NULL);
        }
    }
    /* A closed pipe and a limit on file sizes become ordinary write errors. */
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGXFSZ, SIG_IGN);
}

const atomic_bool *interrupt_flag(void)
{
    return &is_interrupted;
}

enum errc interrupt_check(struct error *e)
{
    return atomic_load(&is_interrupted) ? error_set(e, ERRC_CANCELED, "interrupted") : ERRC_OK;
}

void interrupt_deliver(void)
{
    const int number = atomic_load(&caught_signal);
    if (number != 0) {
        (void)fflush(stdout);
        (void)signal(number, SIG_DFL);
        (void)raise(number);
    }
}
