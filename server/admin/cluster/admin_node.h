/* admin_node - drains, maintains and removes a storage node. The commands for machines build on it. Thread: admin_jobs. */
#ifndef SERVER_ADMIN_CLUSTER_ADMIN_NODE_H
#define SERVER_ADMIN_CLUSTER_ADMIN_NODE_H

#include "server/admin/cluster/disk_holdings.h"
#include "server/cluster/safety/machine_count.h"

#include <jansson.h>

/* Gives a row of `cairn node list`. */
json_t *admin_node_json(struct server *server, const struct meta_node *node);
/* Only the counts of *ret are valid. */
MUST_CHECK enum errc admin_nodes_holdings(struct server *server, const struct meta_cluster_reply *map, const struct node_choice *choice,
                                          struct disk_holdings *ret, struct error *e);
/* 200 if the durability rule accepts writes without those nodes; otherwise 409 or 503. */
unsigned admin_node_writes_continue(struct server *server, const struct meta_cluster_reply *map, const struct node_choice *choice,
                                    struct error *e);
/* 200; 409 if too few disks would be left for its shards or for new buckets; 503. */
unsigned admin_node_may_drain(struct server *server, const struct meta_cluster_reply *map, struct node_id node, struct error *e);

#endif
