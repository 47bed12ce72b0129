/*
 * job_planner - keeps the rules' clock, begins the jobs that buckets' documents ask for when they are due, and forgets old ones. The
 * voter that leads does it; two at a time would do no harm.
 *
 *   round: the clock (rule_clock.h) -> how many jobs live -> each plan, one after the other -> rest
 *
 * Thread: its executor (serial).
 */
#ifndef FEATURES_JOBS_JOB_PLANNER_H
#define FEATURES_JOBS_JOB_PLANNER_H

#include "features/jobs/job_submit.h"

struct cluster_map;
struct job_planner;

struct job_planner_config {
    struct job_caller caller;
    unsigned (*level)(void *data);   /* the cluster's; 0: it is not this process's to do now. Asked again and again */
    void (*begun)(void *data);       /* a job; may be NULL */
    /* May be NULL. Do most voters, and more than one, say that it is about wall_ms? Calls job_planner_agreed() once. */
    void (*ask_voters)(void *data, uint64_t wall_ms);
    void *data;
    uint64_t day_ms;
    struct cluster_map *map; /* NULL: space is never short */
};

struct job_planner *job_planner_start(const struct job_planner_config *config);
void job_planner_kick(struct job_planner *planner);
void job_planner_agreed(struct job_planner *planner, bool agreed);
void job_planner_stop(struct job_planner *planner, void (*done)(void *data), void *data); /* freed before done */
/* So far has the wall clock jumped ahead of the rules'; 0: it has not. Any thread. */
uint64_t job_planner_day_waits_ms(const struct job_planner *planner);
/* Rounds in which every plan had its turn. Any thread. */
uint64_t job_planner_rounds(const struct job_planner *planner);

/* ---- for plans ---- */

struct job_round {
    const struct job_caller *caller;
    uint64_t now_ms;                 /* the rules' time */
    uint64_t day_ms;
    uint64_t today_ms;               /* when the day began */
    bool is_short_of_space;
    bool is_repacking;               /* a repack that was planned has not ended */
    void *state;                     /* the plan's own, from round to round; zeroed at first */
};

struct job_plan {
    size_t state_bytes;
    void (*look)(struct job_round *round); /* asks and submits, and calls job_round_next() in the end */
    void (*end)(struct job_round *round);  /* after that: frees what the state holds */
};

/* False: the plan is to end now; if only because enough jobs live, the next round is soon. */
bool job_round_goes_on(struct job_round *round);
unsigned job_round_level(struct job_round *round); /* the cluster's; 0: this process has stopped leading */
/* Fills in the caller, and what a scheduled job has of the round; then job_submit_begin(). */
void job_round_submit(struct job_round *round, struct job_submit *submit);
void job_round_next(struct job_round *round);
/*
 * All that a `look` needs to do with the rows of one kind. take() says whether it has begun something about its row, which stays until it
 * calls job_round_row_next() in the end.
 */
void job_round_walk(struct job_round *round, enum meta_job_kind kind, bool (*take)(struct job_round *round, const struct meta_job *row));
void job_round_row_next(struct job_round *round);

#endif
