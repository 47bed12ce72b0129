/*
 * removed_gateways - the gateways whose certificates are no longer accepted.
 *
 * Voters know them from the map. A storage node has no map: it learns them in the answer to its greeting, and keeps them in --data so
 * that it refuses them from its next start on. A restore of the metadata takes none off its list (revoked_ids.h).
 * Voters are not listed, because a restore may bring back one that was removed after the backup. Thread: any.
 */
#ifndef SERVER_CLUSTER_REMOVED_GATEWAYS_H
#define SERVER_CLUSTER_REMOVED_GATEWAYS_H

#include "common/base/env.h"
#include "common/base/id_table.h"
#include "common/messages/metadata_messages.h"

struct server;

/* Under the cluster's guard. */
struct removed_gateways {
    struct enc ids, mapped_ids; /* of the map's removed gateways, and of all its gateways; ID_BYTES each */
    struct id_table revoked;    /* a storage node's list */
    uint64_t aged_ns;           /* when that was last compared with the map; 0: never */
    uint32_t heard_sum; /* of the last list that a voter sent */
    bool is_loaded;     /* the storage node's port is open */
    bool is_save_posted;
    struct task save_task;
};

void removed_gateways_free(struct removed_gateways *removed);
/* Under the guard. */
void removed_gateways_take(struct removed_gateways *removed, const struct meta_cluster_reply *map);
/* Appends the list, unless its checksum is `known_sum`. */
void removed_gateways_tell(struct server *server, uint32_t known_sum, struct enc *ret_ids);
/* Answers RPC_GATEWAYS_LIST. */
void removed_gateways_tell_mapped(struct server *server, struct enc *ret_ids);

/* On storage nodes. The first is called when the port opens, before it accepts a connection. */
void removed_gateways_load(struct server *server);
uint32_t removed_gateways_heard_sum(struct server *server);
void removed_gateways_learn(struct server *server, struct slice ids);
/* Whether it is time to send RPC_GATEWAYS_LIST to the leader, and to pass on its reply. */
bool removed_gateways_age_is_due(struct server *server);
void removed_gateways_age(struct server *server, struct slice mapped_ids);

#endif
