/*
 * seed_loop - the seeds that a simulation runs (docs/internals/reliability.md, "Seeds").
 *
 *     struct seed_loop loop = seed_loop_begin(SIMULATION_NODE, 1, 60);
 *     while (seed_loop_next(&loop)) {
 *         run(loop.seed);
 *     }
 *
 * A loop runs its range and then its recorded seeds, or only the seed that is being replayed. Do not leave it early, because its
 * current seed would be reported as failed.
 */
#ifndef TESTS_SIM_LIB_SEED_LOOP_H
#define TESTS_SIM_LIB_SEED_LOOP_H

#include "tests/sim/lib/seed_settings.h"

#define SEED_LOOP_EXTRA_MAX 200

/* Written by seed_loop.c. */
struct seed_loop {
    enum simulation simulation;
    struct seed_settings settings;
    bool is_replay;
    uint64_t first, count; /* These describe the range, without recorded and extra seeds. */
    uint64_t seed;
    uint64_t run_count; /* This counts all seeds so far, including the current one. */
};

/*
 * Call this at the start of main(), and pass the result to cmocka_set_test_filter(). It is the only test that the variables ask for,
 * or NULL for all tests. Bad settings end the program with status 2.
 */
const char *seed_loop_setup(void);

struct seed_loop seed_loop_begin(enum simulation simulation, uint64_t default_first, uint64_t default_count);
bool seed_loop_next(struct seed_loop *loop);

/*
 * For a test that afterwards asserts something about all its seeds, such as that one of them reached a rare state. An arbitrary range
 * can miss that goal by chance, so with CAIRN_FIRST_SEED the loop adds up to SEED_LOOP_EXTRA_MAX seeds until it is met.
 */
bool seed_loop_next_until(struct seed_loop *loop, bool is_goal_met);

#endif
