/*
 * https_expiry - tells `cairn status` which HTTPS certificates expire soon.
 *
 * In a cluster the leader does not see the other processes' certificates, so each process keeps its own entry in a setting. Two of them
 * may overwrite each other's change, which their next calls repair. Thread: any that may block.
 */
#ifndef SERVER_CLUSTER_HTTPS_EXPIRY_H
#define SERVER_CLUSTER_HTTPS_EXPIRY_H

#include "server/server.h"

/* Adds, corrects or removes this process's entry. True: it was already right. */
bool https_expiry_publish(struct server *server);
/* An array of { process, seconds_left }. */
json_t *https_expiry_json(struct server *server, const struct meta_cluster_reply *map);

#endif
