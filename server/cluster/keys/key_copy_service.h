/* key_copy_service - a storage node answers KEY_COPY_PUT and KEY_COPY_LIST (features/kms/key_copies.h). Thread: any. */
#ifndef SERVER_CLUSTER_KEYS_KEY_COPY_SERVICE_H
#define SERVER_CLUSTER_KEYS_KEY_COPY_SERVICE_H

struct rpc_call;
struct server;

void key_copy_service_call(struct server *server, struct rpc_call *call);
/* The channel to a single server's disks, with this service added. */
struct rpc_channel *key_copy_service_own_node(struct server *server);

#endif
