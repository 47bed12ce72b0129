/*
 * hearing_world - a leader's service for heartbeats, with a map of any size.
 *
 * The service and the map are the real ones. The voter is a mock that has only a lease and a level, and the nodes are only their
 * messages. Looks at the map are counted and not run. Time is the test's.
 */
#ifndef TESTS_LIB_HEARING_WORLD_H
#define TESTS_LIB_HEARING_WORLD_H

#include "metadata/voter/voter_state.h"
#include "server/cluster/cluster.h"
#include "tests/lib/turn_env.h"

#define HEARING_DISK_BYTES (UINT64_C(1) << 44)

struct hearing_world {
    struct turn_env env;
    struct server server;
    struct cluster cluster;
    struct voter voter;
    struct executor jobs;
    unsigned look_count;
    unsigned disks_per_node;
    struct meta_cluster_reply map; /* the disks of node N begin at N * disks_per_node */
};

struct hearing_world *hearing_world_open(unsigned node_count, unsigned disks_per_node);
void hearing_world_close(struct hearing_world *world);
/* A heartbeat that names the first `disk_count` disks of the node as online. The caller frees it. */
struct enc hearing_world_message(const struct hearing_world *world, unsigned node, unsigned disk_count, uint64_t free_bytes);
/* Numbers beyond the map's nodes are gateways. Returns the reply, which the caller frees. */
struct enc hearing_world_beat(struct hearing_world *world, unsigned process, struct slice message);

#endif
