/*
 * leader_link - a leader hands over if its own network link is bad, or if a voter of a higher rank (leader_rank.h) is well.
 *
 * Raft's heartbeats are small, so they pass a link that is congested or drops large frames, while every request of the cluster waits for
 * that link. The leader therefore probes the other voters. If the links to all of them are bad, the fault is at its end.
 * Thread: start, stop and free on the main thread; the work runs on `completions`.
 */
#ifndef SERVER_CLUSTER_LEADER_LINK_H
#define SERVER_CLUSTER_LEADER_LINK_H

#include "common/base/error.h"

struct leader_link;
struct server;

MUST_CHECK enum errc leader_link_start(struct server *server, struct error *e);
/* Waits for a handover that is under way. Both take NULL. */
void leader_link_stop(struct leader_link *link);
/* After the clients to the voters have ended, and `completions` has run their last answers. */
void leader_link_free(struct leader_link *link);

#endif
