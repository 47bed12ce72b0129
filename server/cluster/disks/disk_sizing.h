/* disk_sizing - each disk's share of the process's memory, threads and file descriptors. Pure. */
#ifndef SERVER_CLUSTER_DISKS_DISK_SIZING_H
#define SERVER_CLUSTER_DISKS_DISK_SIZING_H

#include "common/io/host_resources.h"
#include "storage-node/node.h"

struct node_disk_options disk_sizing(struct host_resources host, unsigned disk_count, uint8_t medium);

#endif
