/*
 * gateway_reach - whether a gateway can read and write without the storage nodes that it cannot reach.
 *
 * A trial placement cannot tell, because it takes nodes that refuse connections or stall rather than give up. Thread: any.
 */
#ifndef SERVER_CLUSTER_LINKS_GATEWAY_REACH_H
#define SERVER_CLUSTER_LINKS_GATEWAY_REACH_H

#include "gateway/data/cluster_map_durability.h"
#include "server/cluster/links/link_history.h"

struct gateway_reach {
    bool cannot_read;          /* some data, if every group has any */
    unsigned unwritable_media; /* bits by enum medium, for the given class */
};

/* In a large cluster it judges by a sample of the groups. */
struct gateway_reach gateway_reach_judge(struct cluster_map *map, const struct link_history *links, struct scheme class);

#endif
