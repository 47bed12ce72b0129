/*
 * cluster_topology - the map that the voter makes from what nodes say: which disks are in it, where, and when groups are planned.
 */
#ifndef SERVER_CLUSTER_DISKS_CLUSTER_TOPOLOGY_H
#define SERVER_CLUSTER_DISKS_CLUSTER_TOPOLOGY_H

#include "common/base/env.h"
#include "common/base/id_table.h"
#include "common/messages/metadata_messages.h"
#include "common/messages/node_messages.h"

struct cluster;
struct server;

/* Written by cluster_topology.c. */
struct cluster_topology {
    _Atomic uint64_t checks; /* of the map against the nodes' reports, as the leader; read by any thread */
    /* under the cluster's guard */
    uint64_t changed_ns;           /* when a disk or a node's state last changed in the map; 0: groups are planned */
    bool posted;
    uint64_t health_seen;          /* of the map when the repair worker was last told to look */
    struct task task;              /* on topology_jobs; what follows is under topology_lock */
    uint64_t map_lead_ns;          /* voter_lead_taken_ns() before the map that is worked with was read */
    struct id_table left_out;      /* ids of the disks that took no data when groups were last planned */
    uint64_t limit_logged_ns;      /* when it was last said that a disk is beyond the limit */
    uint64_t refused_logged_ns;    /* when it was last said which disks stand in two nodes */
    uint64_t unnamed_logged_ns;    /* and that nodes run without disks of theirs */
};

/*
 * Disks, nodes and groups are put into the map whole, as they were read with what is to change, so nobody else may have changed
 * them between. With topology_lock held throughout: begin, read the map, propose. UNAVAILABLE: another voter led
 * meanwhile, or does now.
 */
void cluster_map_begin(struct server *server);
MUST_CHECK enum errc cluster_map_propose(struct server *server, const struct meta_command *command, const char *what, struct error *e);
/* On the voter: looks soon whether disks want to be in the map, or elsewhere in it. Any thread. */
void cluster_topology_kick(struct server *server);
/* Groups may not be planned for the map as it is: they will be, once it has been quiet for a while. Any thread. */
void cluster_topology_plan_later(struct server *server);
/* The operator has changed the map: groups are planned soon. Any thread. */
void cluster_topology_changed(struct server *server);
/* Are groups to be planned still, after a disk or a node came, left or changed? Any thread. */
bool cluster_topology_plans(struct server *server);
/* On the voter: the repair worker looks at once where the map or what is told of disks has changed. Any thread. */
void cluster_health_follow(struct server *server);
void cluster_topology_free(struct cluster *cluster);

#endif
