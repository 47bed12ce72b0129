/*
 * gateway_readiness - whether a load balancer should send clients to a running gateway of a cluster.
 *
 * It affects only health checks. A gateway that is not ready still tries each request, and serves its console. Thread: any.
 */
#ifndef SERVER_CLUSTER_GATEWAY_READINESS_H
#define SERVER_CLUSTER_GATEWAY_READINESS_H

#include <stdbool.h>

struct server;

void gateway_readiness_leader_heard(struct server *server);
/* No leader has answered this running gateway for longer than an election takes. False in other processes. */
bool gateway_readiness_lacks_leader(struct server *server);
/* Why the gateway cannot serve, as a line for /readyz. NULL if it can, and in other processes. */
const char *gateway_readiness_obstacle(struct server *server);
/* Whether the gateway turns away every client, however well the cluster works. */
bool gateway_readiness_refuses_clients(struct server *server);
/* The verdict of every readiness check and metric, in a process of any role. */
bool gateway_readiness_holds(struct server *server);

#endif
