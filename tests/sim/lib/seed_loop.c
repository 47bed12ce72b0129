#include "tests/sim/lib/seed_loop.h"

#include "tests/sim/lib/seed_watch.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* It is NULL in builds without LeakSanitizer. */
int __lsan_do_recoverable_leak_check(void) __attribute__((weak));

static struct seed_settings settings_or_exit(enum simulation simulation)
{
    struct seed_settings settings;
    struct error e = ERROR_INIT;
    if (seed_settings_read(simulation, &settings, &e) != ERRC_OK) {
        (void)fprintf(stderr, "%s\n", e.text);
        exit(STATUS_BAD_SETTINGS);
    }
    return settings;
}

static bool is_in_this_program(enum simulation simulation)
{
    return simulation < SIMULATION_COUNT && strcmp(simulation_rows[simulation].program, program_invocation_short_name) == 0;
}

static const char *chosen_test_or_exit(void)
{
    const char *name = getenv("CAIRN_SIMULATION");
    if (name == NULL) {
        return NULL;
    }
    const enum simulation simulation = simulation_find(name);
    if (!is_in_this_program(simulation)) {
        (void)fprintf(stderr, "CAIRN_SIMULATION: '%s' is not a simulation of %s\n", name, program_invocation_short_name);
        exit(STATUS_BAD_SETTINGS);
    }
    return simulation_rows[simulation].test;
}

const char *seed_loop_setup(void)
{
    const char *chosen_test = chosen_test_or_exit();
    const char *replayed_test = NULL;
    unsigned replay_count = 0;
    for (enum simulation simulation = 0; simulation < SIMULATION_COUNT; simulation++) {
        if (settings_or_exit(simulation).replay.is_set && is_in_this_program(simulation)) {
            replayed_test = simulation_rows[simulation].test;
            replay_count++;
        }
    }
    if (chosen_test == NULL && replay_count == 1) {
        return replayed_test; /* A replay stays in one process and has no time limit, for the sake of debuggers. */
    }
    seed_watch_start();
    return chosen_test;
}

struct seed_loop seed_loop_begin(enum simulation simulation, uint64_t default_first, uint64_t default_count)
{
    struct seed_loop loop = { .simulation = simulation, .settings = settings_or_exit(simulation) };
    loop.is_replay = loop.settings.replay.is_set;
    if (loop.is_replay) {
        loop.first = loop.settings.replay.value;
        loop.count = 1;
        return loop;
    }
    loop.first = loop.settings.first.is_set ? loop.settings.first.value : default_first;
    loop.count = loop.settings.count.is_set ? loop.settings.count.value : default_count;
    seed_watch_range(simulation, loop.first, loop.count);
    return loop;
}

/* The check scans the whole heap, so an ordinary run leaves it to the end of the program. */
static void leaks_check(void)
{
    if (__lsan_do_recoverable_leak_check != NULL && getenv("CAIRN_SIMULATION") != NULL && __lsan_do_recoverable_leak_check() != 0) {
        _exit(1);
    }
}

static bool seed_choose(struct seed_loop *loop, bool is_goal_met)
{
    if (loop->run_count < loop->count) {
        loop->seed = loop->first + loop->run_count;
        return true;
    }
    if (loop->is_replay) {
        return false;
    }
    const uint64_t after_range_count = loop->run_count - loop->count;
    if (after_range_count < loop->settings.recorded_count) {
        loop->seed = loop->settings.recorded[after_range_count];
        return true;
    }
    const uint64_t extra_count = after_range_count - loop->settings.recorded_count;
    if (is_goal_met || !loop->settings.first.is_set || extra_count == SEED_LOOP_EXTRA_MAX) {
        return false;
    }
    loop->seed = loop->first + loop->count + extra_count;
    return true;
}

bool seed_loop_next_until(struct seed_loop *loop, bool is_goal_met)
{
    if (loop->run_count > 0) {
        leaks_check();
        seed_watch_leave(loop->simulation);
    }
    if (!seed_choose(loop, is_goal_met)) {
        (void)printf("%s ran %" PRIu64 " seeds, beginning at %" PRIu64 "\n", simulation_rows[loop->simulation].name, loop->run_count,
                     loop->first);
        (void)fflush(stdout);
        return false;
    }
    loop->seed &= SEED_MAX; /* A range that passes the highest seed continues at 0, so that each of its seeds can be replayed. */
    loop->run_count++;
    seed_watch_enter(loop->simulation, loop->seed);
    return true;
}

bool seed_loop_next(struct seed_loop *loop)
{
    return seed_loop_next_until(loop, true);
}
