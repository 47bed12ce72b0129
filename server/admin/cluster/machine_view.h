/*
 * machine_view - the cluster's processes and disks, grouped into machines by their names.
 *
 * An intent is an operator's order to replace or remove a machine. It is stored under the id of the machine's storage node, so it never
 * applies to a successor with the same name. Supervisors carry it out. Thread: admin_jobs of the leader.
 */
#ifndef SERVER_ADMIN_CLUSTER_MACHINE_VIEW_H
#define SERVER_ADMIN_CLUSTER_MACHINE_VIEW_H

#include "common/messages/metadata_messages.h"
#include "server/cluster/machine_json.h"

struct server;

/* Gives the answer of GET /admin/v1/machines. NULL: *e is set. */
json_t *machine_view_make(struct server *server, const struct meta_cluster_reply *map, struct error *e);
/* intent: "replace", "remove", or NULL for none. Under topology_lock. */
MUST_CHECK enum errc machine_intent_set(struct server *server, struct node_id storage_node, const char *intent, struct error *e);

#endif
