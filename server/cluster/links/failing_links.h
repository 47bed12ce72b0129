/* failing_links - the leader's list of failing links, and of the gateways that they keep from serving. Thread: any. */
#ifndef SERVER_CLUSTER_LINKS_FAILING_LINKS_H
#define SERVER_CLUSTER_LINKS_FAILING_LINKS_H

#include "common/messages/link_report.h"
#include "common/messages/metadata_messages.h"

#include <jansson.h>

struct server;

struct failing_links {
    unsigned counts[TROUBLE_UNREACHABLE + 1]; /* by enum link_trouble */
    unsigned gateway_count;
    bool hinders_service; /* a link is down that requests may need, which is any but one between storage nodes */
};

/* If `status` is not NULL, it gets the lists and their counts. */
struct failing_links failing_links_find(struct server *server, const struct meta_cluster_reply *map, json_t *status);

typedef void outage_see(void *data, const struct meta_node *from, const struct meta_node *to);
/* Each link that is down and that requests may need. */
void failing_links_walk_outages(struct server *server, const struct meta_cluster_reply *map, outage_see *see, void *data);

#endif
