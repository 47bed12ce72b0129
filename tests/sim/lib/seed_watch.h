/*
 * seed_watch - prints the command that replays a failed seed.
 *
 * The tests run in a child process, which notes its current seed in shared memory. The parent prints the command, because no handler
 * in the child would see every failure: sanitizers call _exit(), cmocka takes some signals, and a full stack runs no handler at all.
 */
#ifndef TESTS_SIM_LIB_SEED_WATCH_H
#define TESTS_SIM_LIB_SEED_WATCH_H

#include "tests/sim/lib/seed_settings.h"

/* Forks, and returns only in the child. Call it before any thread starts. Without it, the other functions do nothing. */
void seed_watch_start(void);

/* Notes a range for failures that belong to no single seed, such as a leak that is found at exit. */
void seed_watch_range(enum simulation simulation, uint64_t first, uint64_t count);

/* A seed has failed if it is entered and never left. */
void seed_watch_enter(enum simulation simulation, uint64_t seed);
void seed_watch_leave(enum simulation simulation);

#endif
