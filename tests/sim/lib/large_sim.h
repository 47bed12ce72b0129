/*
 * large_sim - the map of a cluster with up to 1,024 nodes, on virtual time.
 *
 * The voter with its log and state machine, the leader's hearing, topology and planner (coordinator_sim.h), and one gateway's map and
 * placement are the shipped code, connected by net_sim. The storage nodes are mocks: they send heartbeats and store nothing.
 */
#ifndef TESTS_SIM_LIB_LARGE_SIM_H
#define TESTS_SIM_LIB_LARGE_SIM_H

#include "tests/sim/lib/coordinator_sim.h"

#define LARGE_SIM_DISK_BYTES UINT64_C(20000000000000)

struct large_shape {
    unsigned nodes, disks_each;
    unsigned racks; /* nodes take turns among them */
    uint8_t k, m;
    uint8_t level; /* that the nodes speak; the test may raise it */
};

struct large_sim {
    struct large_shape shape; /* as it is now */
    struct env_sim *sim;
    struct net_sim *net;
    struct voter_sim *voter;
    struct data_sim *leader, *gateway;
    struct coordinator_sim *coordinator;
    struct meta_op map_op;
    const struct meta_cluster_reply *map; /* as of the last large_sim_settle() */
};

/* The nodes' disks are in the map, and their groups are planned. */
void large_sim_open(struct large_sim *c, struct large_shape shape);
void large_sim_close(struct large_sim *c);
/* Lets time pass until the leader has nothing left to plan and the gateway has the newest map. */
void large_sim_settle(struct large_sim *c);
/* Adds a node, whose disks the leader learns of from its heartbeats, and settles. */
void large_sim_join(struct large_sim *c);
/* Asserts that it succeeds. */
struct meta_result large_sim_command(struct large_sim *c, const struct meta_command *command);

/* Disks are numbered from 0, node after node. */
struct disk_id large_sim_disk(unsigned number);
unsigned large_sim_disk_number(struct disk_id id);

#endif
