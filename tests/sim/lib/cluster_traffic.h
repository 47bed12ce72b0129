/*
 * cluster_traffic - clients that GET and PUT objects of one size through the gateways of a simulated cluster, and how long they wait.
 *
 * Requests come at random times and at a fixed rate, whether or not earlier ones were answered: a slow cluster is not asked less.
 * GETs are of TRAFFIC_OBJECTS objects that are written first, PUTs of new ones. Timed on the virtual clock from the gateway's first
 * step to its last; the way between client and gateway is not simulated.
 * Thread: the one that steps env_sim.
 */
#ifndef TESTS_SIM_LIB_CLUSTER_TRAFFIC_H
#define TESTS_SIM_LIB_CLUSTER_TRAFFIC_H

#include "tests/sim/lib/cluster_sim.h"

#define TRAFFIC_OBJECTS 96

enum traffic_verb { TRAFFIC_GET, TRAFFIC_PUT, TRAFFIC_VERBS };

struct traffic_load {
    uint64_t object_bytes;              /* coded as 4+2, however few: gateways keep nothing inline or as copies from now on */
    unsigned per_second[TRAFFIC_VERBS]; /* of all gateways together; less than 1000 in all */
};

struct traffic_waits {
    unsigned count[TRAFFIC_VERBS];
    double p95_ms[TRAFFIC_VERBS], p99_ms[TRAFFIC_VERBS];
};

struct cluster_traffic;

/* Gives. Writes what is to be read; no request comes yet. */
struct cluster_traffic *cluster_traffic_open(struct cluster_sim *c, const struct traffic_load *load);
void cluster_traffic_start(struct cluster_traffic *traffic);
/* No more come. Waits for those under way, and tells of all since the start. */
struct traffic_waits cluster_traffic_stop(struct cluster_traffic *traffic);
void cluster_traffic_close(struct cluster_traffic *traffic); /* stopped */

#endif
