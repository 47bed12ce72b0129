/* machine_count - counts the storage nodes by what they can take, and finds processes that share a host. Thread: any. */
#ifndef SERVER_CLUSTER_SAFETY_MACHINE_COUNT_H
#define SERVER_CLUSTER_SAFETY_MACHINE_COUNT_H

#include "common/base/role.h"
#include "common/messages/metadata_messages.h"

struct server;

/* Only nodes with a disk of the medium count. */
struct machine_count {
    unsigned in_layout;  /* not drained or removed */
    unsigned in_service; /* with a disk that is online, and not in maintenance */
    unsigned with_space;
    unsigned zones_with_space, disks_with_space;
    bool has_full_disk;
};

/* Storage nodes that are about to stop: one node, or all in a zone. */
struct node_choice {
    const struct meta_node *node;
    const char *zone;
};

static inline bool node_is_chosen(const struct node_choice *choice, const struct meta_node *node)
{
    return choice != NULL && (node == choice->node || (choice->zone != NULL && slice_equal_str(node->zone, choice->zone)));
}

/* `without`: the nodes to count as out of service, or NULL. */
struct machine_count machine_count_of(struct server *server, const struct meta_cluster_reply *map, uint8_t medium,
                                      const struct node_choice *without);
/* Whether the storage nodes are in more than one zone. */
bool machines_have_zones(const struct meta_cluster_reply *map);
/* The host in the address that the process advertises. */
struct slice machine_host(const struct meta_node *node);
/* The most storage nodes on one host; at least 1. */
unsigned machine_most_nodes(const struct meta_cluster_reply *map);

/* That of a witness stores nothing, and does not count. */
static inline bool machine_is_storage_node(const struct meta_node *node)
{
    return node->role == ROLE_STORAGE_NODE && node->state != META_NODE_REMOVED_FOR_EVER && !meta_node_is_witness(node);
}

#endif
