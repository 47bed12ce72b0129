/* status_facts - the fields of `cairn status` about limits and recovery, from which status_advice.h draws. Thread: admin_jobs. */
#ifndef SERVER_ADMIN_CLUSTER_STATUS_FACTS_H
#define SERVER_ADMIN_CLUSTER_STATUS_FACTS_H

#include "common/messages/metadata_messages.h"
#include "server/cluster/disks/disk_reports.h"

#include <jansson.h>

struct server;

/* `heard`: the disks as their nodes report them. */
MUST_CHECK enum errc status_facts_add(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *heard,
                                      json_t *status, struct error *e);

json_t *admin_disks_away_json(struct server *server, const struct meta_cluster_reply *map); /* admin_repair.c; gives */

#endif
