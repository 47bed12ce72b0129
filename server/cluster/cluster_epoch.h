/* cluster_epoch - how a storage node or gateway learns of a restore, and stores its epoch (common/rpc/rpc_epoch.h). Thread: any. */
#ifndef SERVER_CLUSTER_CLUSTER_EPOCH_H
#define SERVER_CLUSTER_CLUSTER_EPOCH_H

#include <stdint.h>

struct rpc_call;
struct server;

/* A voter that this process has called has refused it for this epoch. Voters keep theirs, because it belongs to their metadata. */
void cluster_epoch_follow(struct server *server, uint64_t epoch);
/* On a storage node: answers RESTORE_SURVEY and RESTORE_FENCE. */
void cluster_epoch_serve(struct server *server, struct rpc_call *call);

#endif
