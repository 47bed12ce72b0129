/*
 * repair_probes - a storage node tests its links to the nodes with which it repairs, since it has no cluster map to tell it.
 *
 * A link is tested when a repair uses it, and again and again while it fails. Only a few are tested at a time. Thread: any.
 */
#ifndef SERVER_CLUSTER_LINKS_REPAIR_PROBES_H
#define SERVER_CLUSTER_LINKS_REPAIR_PROBES_H

#include "common/rpc/rpc.h"
#include "server/cluster/links/link_history.h"

struct repair_probes;

/* Both wait for the executor. */
struct repair_probes *repair_probes_start(struct env *env, struct executor *executor);
void repair_probes_stop(struct repair_probes *probes);
void repair_probes_free(struct repair_probes *probes);

/* The channel must live until the stop. */
void repair_probes_add(struct repair_probes *probes, struct node_id node, struct rpc_channel *channel);
/* Notes the links whose last test failed. */
void repair_probes_note(struct repair_probes *probes, struct link_history *history, uint64_t now_ms);

#endif
