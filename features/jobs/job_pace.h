/*
 * job_pace - how many rows a worker has under way: fewer when the metadata answer more slowly than they lately could.
 *
 * Jobs and clients wait in the same queue, so what a job's command takes is what a client's does. Pure; thread: its worker's.
 */
#ifndef FEATURES_JOBS_JOB_PACE_H
#define FEATURES_JOBS_JOB_PACE_H

#include <stdint.h>

#define JOB_WINDOW_MIN 8
#define JOB_WINDOW_MAX 64

struct job_pace {
    unsigned window;
    uint64_t best_ns; /* the least mean of a round; it rises slowly, so that a load which stays becomes the measure. 0: none yet */
    uint64_t sum_ns;  /* of this round */
    unsigned count;
};

#define JOB_PACE_INIT { .window = JOB_WINDOW_MIN }

void job_pace_note(struct job_pace *pace, uint64_t took_ns); /* a command was answered */

#endif
