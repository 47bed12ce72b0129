/*
 * fork_watch - the leader records a fork that a disk or a voter has proved, and asks for a salvage (metadata/README.md, "Rollbacks").
 *
 * | # | Step                                        | After a crash here                                    |
 * | 1 | KMS keys are to be read from the disks.     | The witness proves it again, and still frees nothing. |
 * | 2 | HISTORY_PUT forgets all sessions.           | All nodes keep their shards. The next look does 3.    |
 * | 3 | Repair is paused until the salvage has run. |                                                       |
 *
 * The functions block, unless stated.
 */
#ifndef SERVER_CLUSTER_FORK_WATCH_H
#define SERVER_CLUSTER_FORK_WATCH_H

#include "metadata/voter/voter.h"

struct server;
struct service_context;

/* The leader calls it regularly, on topology_jobs. */
void fork_watch_look(struct server *server);
MUST_CHECK enum errc fork_history_read(const struct service_context *process, struct history *ret, struct error *e);
/* Whether this leader finds that voter in that condition. It does not block. */
bool fork_watch_sees(struct server *server, struct node_id voter, enum voter_condition condition);
/* CONFLICT: the voter may have another history, which the salvage has yet to read. */
MUST_CHECK enum errc fork_watch_allow_removal(struct server *server, struct node_id voter, struct error *e);

#endif
