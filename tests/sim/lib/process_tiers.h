/*
 * process_tiers - the tiering of a simulated process, over a mock of the remotes. A gateway works on jobs, which move data. The process
 * with the background workers collects bundles, and carries out and ends restores.
 */
#ifndef TESTS_SIM_LIB_PROCESS_TIERS_H
#define TESTS_SIM_LIB_PROCESS_TIERS_H

#include "tests/sim/lib/process_sim.h"

#define TIERS_SIM_DAY_MS 5000

struct process_tiers *process_tiers_start(struct data_sim *d);
/* Adds to d->stopping, and calls `done` with the process that often. */
void process_tiers_stop(struct data_sim *d, void (*done)(void *data));
void process_tiers_free(struct process_tiers *tiers);

#endif
