/*
 * fair_lane - worker threads that accounts share fairly.
 *
 * Each account has its own queue. A free thread serves the account with the fewest running calls, and equal ones in turn. One account
 * can neither occupy every thread nor fill the lane, so the others' calls never wait behind its calls.
 * Thread: any. The threads start with the first call.
 */
#ifndef GATEWAY_REQUEST_FAIR_LANE_H
#define GATEWAY_REQUEST_FAIR_LANE_H

#include "common/base/env.h"
#include "common/base/list.h"
#include "common/base/slice.h"

struct fair_lane;

struct fair_lane_config {
    const char *name;
    unsigned threads, account_threads;
    unsigned places, account_places; /* for the calls that wait or run */
    void (*thread_prepare)(void);    /* optional: runs on a thread each time that it wakes */
};

struct fair_call {
    void (*run)(struct fair_call *call); /* on a thread of the lane. It may free the call */
    unsigned places;                     /* that it takes: more than one if it holds much memory */
    struct list link;
};

struct fair_lane *fair_lane_create(struct env *env, const struct fair_lane_config *config);
void fair_lane_destroy(struct fair_lane *lane); /* waits for all calls */

/* account: its number, or empty. False: there is no room, and the call will not run. */
bool fair_lane_submit(struct fair_lane *lane, struct slice account, struct fair_call *call);

#endif
