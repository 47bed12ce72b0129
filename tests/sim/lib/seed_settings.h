/*
 * seed_settings - the list of simulations, and the variables and recorded seeds that choose what they run.
 */
#ifndef TESTS_SIM_LIB_SEED_SETTINGS_H
#define TESTS_SIM_LIB_SEED_SETTINGS_H

#include "common/base/error.h"

#include <stdio.h>

#define SEED_MAX       ((uint64_t)INT64_MAX)
#define SEED_COUNT_MAX UINT64_C(1000000000)

#define STATUS_BAD_SETTINGS 2

#define RECORDED_SEEDS_MAX  256 /* for each simulation */
#define RECORDED_SEEDS_FILE "tests/sim/recorded_seeds.txt"

enum simulation {
#define SIMULATION(name, share, program, test) SIMULATION_##name,
#include "tests/sim/simulations.def"
#undef SIMULATION
    SIMULATION_COUNT
};

struct simulation_row {
    const char *name, *program, *test;
    const char *replay_variable, *count_variable;
};

extern const struct simulation_row simulation_rows[SIMULATION_COUNT];

struct seed_variable {
    bool is_set;
    uint64_t value;
};

struct seed_settings {
    struct seed_variable first, count, replay;
    uint64_t recorded[RECORDED_SEEDS_MAX];
    unsigned recorded_count;
};

/* Returns SIMULATION_COUNT if no simulation has the name. */
enum simulation simulation_find(const char *name);

/* A variable that is set must be a decimal number from `least` to `most`. Otherwise the program ends with STATUS_BAD_SETTINGS. */
uint64_t seed_variable_or_exit(const char *name, uint64_t least, uint64_t most, uint64_t unset_value);

/* Checks every line of the file, and adds the seeds of one simulation to the settings. */
MUST_CHECK enum errc seed_settings_add_recorded(struct seed_settings *settings, enum simulation simulation, FILE *file, struct error *e);

/* Reads the simulation's variables and the committed file of recorded seeds. */
MUST_CHECK enum errc seed_settings_read(enum simulation simulation, struct seed_settings *ret, struct error *e);

#endif
