/* cluster_epoch - how a storage node or gateway learns of a restore, and stores its epoch (common/rpc/rpc_epoch.h). Thread: any. */
#ifndef SERVER_CLUSTER_CLUSTER_EPOCH_H
#define SERVER_CLUSTER_CLUSTER_EPOCH_H

#include <stdbool.h>
#include <stdint.h>

struct rpc_call;
struct server;

/* Whether its supervisor decides the epoch, and restarts it with a new one. If it followed a single voter, one mistaken rebuild would
 * make it serve older metadata while the other voters go on. */
bool cluster_epoch_is_supervised(const struct server *server);
/* A voter that this process has called has refused it for this epoch. Voters keep theirs, because it belongs to their metadata. */
void cluster_epoch_follow(struct server *server, uint64_t epoch);
/* On a storage node: answers RESTORE_SURVEY and RESTORE_FENCE. */
void cluster_epoch_serve(struct server *server, struct rpc_call *call);

#endif
