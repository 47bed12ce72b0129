/* status_scheme - what `cairn status` says about a default scheme, or buckets, for which there have never been enough disks. */
#ifndef SERVER_ADMIN_CLUSTER_STATUS_SCHEME_H
#define SERVER_ADMIN_CLUSTER_STATUS_SCHEME_H

#include "common/cluster/layout.h"

#include <jansson.h>

struct meta_cluster_reply;
struct server;

/* Adds "scheme_too_wide" and "buckets_too_wide". Blocks. */
void status_scheme_add(struct server *server, const struct meta_cluster_reply *map, struct layout_class standard, json_t *status);
/* Derives problems from those two members. */
void status_scheme_advise(const json_t *status, json_t *problems);

#endif
