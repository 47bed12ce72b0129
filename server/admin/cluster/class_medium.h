/*
 * class_medium - the part of `cairn class set` that concerns media. The functions return an HTTP status.
 *
 * Each bucket's record has its medium, so that an upload needs no further query. A new medium for STANDARD is therefore written to all
 * buckets that follow it. Thread: that of a long change. Only class_groups_make() takes topology_lock.
 */
#ifndef SERVER_ADMIN_CLUSTER_CLASS_MEDIUM_H
#define SERVER_ADMIN_CLUSTER_CLASS_MEDIUM_H

#include "common/cluster/layout.h"
#include "server/admin/admin_api.h"

/* Reads the request's "medium", where `none` stands for MEDIUM_ANY. Leaves *medium as it is if the request has none. */
unsigned class_medium_read(const struct admin_query *query, const char *none, uint8_t *medium, struct error *e);
/* Gives the class placement groups, and waits until this process's map has them. */
unsigned class_groups_make(struct server *server, struct layout_class class, struct error *e);
/* With many buckets, it has the command repeated. */
unsigned class_medium_set_standard(const struct admin_query *query, const struct meta_cluster_reply *map, struct layout_class standard,
                                   struct error *e);

#endif
