/*
 * history_witness - a storage node remembers how far the metadata had come, so that it can prove a rollback of the voters.
 *
 * Once a second it shows the leader its marks, gets a newer one, and writes that to the next of its disks. Shards that the metadata has
 * lost look like garbage. The node therefore frees nothing while a disk has a mark that no leader has accepted, or the leader knows of a
 * fork. metadata/README.md, "Rollbacks", has the whole design.
 */
#ifndef SERVER_CLUSTER_HISTORY_WITNESS_H
#define SERVER_CLUSTER_HISTORY_WITNESS_H

#include "common/rpc/rpc.h"

struct history_witness;
struct server;

struct history_witness *history_witness_create(struct server *server);
/* Waits for the last write. No question may be under way, or follow. NULL is fine, here and in the next. */
void history_witness_stop(struct history_witness *witness);
void history_witness_destroy(struct history_witness *witness);

/* On `completions`, after a heartbeat that this leader has answered. If it returns true, done(data) runs there later. */
bool history_witness_ask(struct history_witness *witness, struct node_id leader, struct rpc_channel *channel, void (*done)(void *data),
                         void *data);

/* From any thread. Both return CONFLICT, which says nothing about the health of a disk. */
MUST_CHECK enum errc history_witness_allow_change(struct history_witness *witness, struct error *e); /* of what the disks remember */
MUST_CHECK enum errc history_witness_allow_free(struct history_witness *witness, struct error *e);
/* The highest log index in the marks of this node's disks, and when it was written; zeros if there is none. Blocks. */
void history_witness_progress(struct server *server, uint64_t *ret_index, uint64_t *ret_wall_ms);

#endif
