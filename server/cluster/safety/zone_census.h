/* zone_census - the zones of a cluster, and which of them are offline. Thread: any, on the leader. */
#ifndef SERVER_CLUSTER_SAFETY_ZONE_CENSUS_H
#define SERVER_CLUSTER_SAFETY_ZONE_CENSUS_H

#include "common/messages/metadata_messages.h"

struct server;

struct zone_row {
    struct slice name;                 /* borrowed from the map; empty for the processes without a zone */
    unsigned node_count, silent_count; /* storage nodes, without witnesses */
    unsigned witness_count, silent_witness_count;
    unsigned voter_count; /* with standbys, and with those of witnesses */
    bool has_maintenance;
};

/* The rows are sorted by name. */
struct zone_census {
    struct zone_row *rows;
    unsigned count;
};

struct zone_census zone_census_take(struct server *server, const struct meta_cluster_reply *map);
void zone_census_free(struct zone_census *census);
/* NULL: there is no such zone. */
const struct zone_row *zone_census_find(const struct zone_census *census, struct slice name);

/*
 * All its storage nodes are silent, which suggests a lost site and not lost disks. A zone of one node counts only under the rule for
 * zones: elsewhere, that is a machine like any other.
 */
bool zone_is_offline(struct server *server, const struct zone_row *zone);

#endif
