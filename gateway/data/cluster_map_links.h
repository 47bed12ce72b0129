/*
 * cluster_map_links - what this process knows about its links to storage nodes (link_health.h), and the probes that test them.
 *
 * Thread: any. Probes end on the map's executor.
 */
#ifndef GATEWAY_DATA_CLUSTER_MAP_LINKS_H
#define GATEWAY_DATA_CLUSTER_MAP_LINKS_H

#include "gateway/data/cluster_map.h"
#include "gateway/data/link_health.h"

struct link_fault {
    struct node_id node;
    enum link_condition condition; /* a node that refuses connections counts as UNREACHABLE */
};

/* Only nodes with a disk that the leader holds online are counted. */
struct link_survey {
    unsigned fault_count; /* not GOOD */
    unsigned down_count;  /* STALLED or UNREACHABLE */
};

/* Copies up to `limit` faults. It looks at every node. */
struct link_survey cluster_map_link_survey(struct cluster_map *map, struct link_fault *ret_faults, unsigned limit);
/* Tests the links that are not good. Placements call it; an idle process should call it every second. */
void cluster_map_links_watch(struct cluster_map *map);

/* `node` is from struct cluster_map_shard, and may be NULL. */
enum link_condition cluster_map_link_condition(const struct cluster_map_node *node);
void cluster_map_link_fail(struct cluster_map *map, struct cluster_map_node *node, enum link_condition condition);
void cluster_map_link_set_local(struct cluster_map_node *node, bool is_local); /* from an answer */
/* The longest among the links to these shards, when nothing queues. 0: unknown, or there is no link. */
uint64_t cluster_map_links_round_trip_ns(const struct cluster_map_shard *shards, unsigned count);
/* Whether all nodes understand node_shard_read.further_cells. At first they do not. */
void cluster_map_set_nodes_read_runs(struct cluster_map *map, bool nodes_read_runs);
/* Likewise for node_shard_read.part_bytes. */
void cluster_map_set_nodes_read_parts(struct cluster_map *map, bool nodes_read_parts);
/* Sends a small question, and then a probe. */
void cluster_map_link_test(struct cluster_map *map, struct cluster_map_node *node);
/* The parameters are those of link_health_transfer(). */
void cluster_map_link_transfer(struct cluster_map *map, struct cluster_map_node *node, uint64_t bytes, uint64_t transit_ns);

#endif
