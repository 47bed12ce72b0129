/* quorum_view - what a voter can tell about the quorum without a leader. Thread: any; reads the voter's own state. */
#ifndef SERVER_ADMIN_CLUSTER_QUORUM_VIEW_H
#define SERVER_ADMIN_CLUSTER_QUORUM_VIEW_H

#include "common/base/id.h"

#include <jansson.h>

struct server;

/* The answer of `cairn metadata list`. Gives. */
json_t *quorum_view_json(struct server *server);
/* False if this voter neither holds the leader's lease nor follows a leader. The id is zero if the membership does not record it. */
bool quorum_view_leader(struct server *server, struct node_id *ret_leader);
/* Whom this voter is waiting for, and what to do about it. Gives. */
char *quorum_view_waiting_text(struct server *server);

#endif
