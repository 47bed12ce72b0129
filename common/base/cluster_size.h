/*
 * cluster_size - how large a cluster can be.
 *
 * These are limits for refusing and decoding. Tables are allocated by what exists, and never by these numbers.
 */
#ifndef COMMON_BASE_CLUSTER_SIZE_H
#define COMMON_BASE_CLUSTER_SIZE_H

#define LEVEL_LARGE 11u /* the limits below hold from this level; older programs have fixed tables */

#define NODE_DIRS_MAX                256                     /* disks that one process serves at a time */
#define CLUSTER_DISKS_MAX            32768                   /* removed ones do not count */
#define CLUSTER_NAMED_DISKS_MAX      (2 * CLUSTER_DISKS_MAX) /* including removed ones that placement groups still name */
#define CLUSTER_NODES_MAX            1024                    /* storage nodes; removed ones do not count */
#define CLUSTER_RUNNING_GATEWAYS_MAX 1024
#define CLUSTER_PROCESSES_MAX        (CLUSTER_NODES_MAX + CLUSTER_RUNNING_GATEWAYS_MAX) /* those that send heartbeats */

/* Below LEVEL_LARGE. */
#define SMALL_CLUSTER_DISKS_MAX       256
#define SMALL_CLUSTER_NAMED_DISKS_MAX 512
#define SMALL_CLUSTER_PROCESSES_MAX   64 /* running storage nodes and gateways together */
#define SMALL_CLUSTER_GROUPS_MAX      256

static inline unsigned cluster_size_disks_max(unsigned level)
{
    return level >= LEVEL_LARGE ? CLUSTER_DISKS_MAX : SMALL_CLUSTER_DISKS_MAX;
}

#endif
