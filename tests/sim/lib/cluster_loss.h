/*
 * cluster_loss - a simulated cluster that loses one storage node, which holds a shard of every extent.
 *
 * Its groups are planned by common/cluster/layout.h, as a leader would, before and after. Only extents that the loss concerns are
 * written, so that the lost node holds as much in a cluster of any size.
 */
#ifndef TESTS_SIM_LIB_CLUSTER_LOSS_H
#define TESTS_SIM_LIB_CLUSTER_LOSS_H

#include "common/base/cluster_size.h"
#include "common/cluster/layout.h"
#include "tests/sim/lib/cluster_sim.h"

#define LOSS_NODE        0
#define LOSS_EXTENTS_MAX 960

struct cluster_loss {
    struct cluster_sim cluster;
    unsigned extent_count;
    uint64_t extent_bytes;
    struct extent_id ids[LOSS_EXTENTS_MAX];
    unsigned groups;               /* that the node is a primary of */
    bool takes[SMALL_CLUSTER_GROUPS_MAX]; /* those; also when it is gone, no other gets new extents */
};

/* Gives. All is written, and clients have been quiet for long enough that every process takes work. */
struct cluster_loss *cluster_loss_open(uint64_t seed, unsigned nodes, unsigned gateways, unsigned extents, uint64_t extent_bytes);
void cluster_loss_close(struct cluster_loss *loss);
void cluster_loss_write(struct cluster_loss *loss); /* one more extent */
/* That shard of that extent is freed, and nobody is told. */
void cluster_loss_drop(struct cluster_loss *loss, unsigned extent, unsigned shard);
/* The node is gone, and is silent for some seconds. */
void cluster_loss_silence(struct cluster_loss *loss);
/* An empty node joins; the next plan gives it its places. */
void cluster_loss_replace(struct cluster_loss *loss);
/* The silent node is given up, the groups are planned anew, and repair is told. */
void cluster_loss_give_up(struct cluster_loss *loss);
void cluster_loss_begin(struct cluster_loss *loss); /* silence, then give up */
/* The node runs on, but is to be emptied. */
void cluster_loss_drain(struct cluster_loss *loss);
/* Extents, whoever wrote them, that have a shard on the node, or are not at full strength. */
unsigned cluster_loss_left(struct cluster_loss *loss);
/* Reads each of `ids` three times, each time without two other shards. Returns how many reads failed or were wrong. */
unsigned cluster_loss_check(struct cluster_loss *loss);

#endif
