/*
 * link_watch - keeps this process's link report up to date, and exchanges reports in greetings.
 *
 * Greetings test the links to voters. The cluster map, or repair_probes.h on a storage node, knows those to storage nodes.
 * Thread: server->completions, unless stated.
 */
#ifndef SERVER_CLUSTER_LINKS_LINK_WATCH_H
#define SERVER_CLUSTER_LINKS_LINK_WATCH_H

#include "common/rpc/rpc.h"
#include "server/cluster/links/link_table.h"

struct link_watch;
struct server;

enum voter_answer { VOTER_IS_SILENT, VOTER_FOLLOWS, VOTER_MAY_LEAD };

/* On the main thread. The last two accept NULL. */
struct link_watch *link_watch_start(struct server *server);
void link_watch_stop(struct link_watch *watch);
void link_watch_free(struct link_watch *watch);

void link_watch_voter_greeted(struct link_watch *watch, struct node_id voter, enum voter_answer answer);
/* The reports for a greeting to this voter. */
void link_watch_reports_write(struct link_watch *watch, struct node_id voter, struct enc *out);
/* Takes those of a greeting, which may be empty. CORRUPT if they are malformed, or not the peer's to send. */
MUST_CHECK enum errc link_watch_reports_take(struct link_watch *watch, const struct rpc_peer *peer, struct slice bytes);

/* The rest is for any thread. */
void link_watch_repair_uses(struct link_watch *watch, struct node_id node, struct rpc_channel *channel);
/* Whether failing links keep this gateway from writing the default scheme to the medium. */
bool link_watch_blocks_writes(struct link_watch *watch, uint8_t medium);
/* Whether this gateway reaches too few running storage nodes both to read and to write. Accepts NULL. */
bool link_watch_lacks_storage(struct link_watch *watch);
/* link_table_walk() over what this voter has heard, under a lock. */
void link_watch_walk(struct link_watch *watch, link_table_see *see, void *data);

#endif
