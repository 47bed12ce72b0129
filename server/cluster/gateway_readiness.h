/*
 * gateway_readiness - whether a load balancer should send clients to a running gateway of a cluster.
 *
 * A gateway that is not ready still tries each request, and serves its console, unless it is unadmitted: it is a copy of another, or may
 * be one. A copy of a machine would acknowledge writes onto disks that the cluster never reads. Thread: any.
 */
#ifndef SERVER_CLUSTER_GATEWAY_READINESS_H
#define SERVER_CLUSTER_GATEWAY_READINESS_H

#include <stdatomic.h>
#include <stdbool.h>

struct server;

/* Before the gateway of a machine takes requests: it is unadmitted until the leader has accepted a heartbeat. */
void gateway_readiness_require_admission(struct server *server);
/* The flag for gateway_config.is_unadmitted. NULL in a single server. */
const atomic_bool *gateway_readiness_unadmitted(struct server *server);
void gateway_readiness_begin(struct server *server); /* heartbeats begin */
void gateway_readiness_leader_heard(struct server *server);
void gateway_readiness_id_refused(struct server *server); /* a voter hears another process with this id */
/* No leader has answered this running gateway for longer than an election takes. False in other processes. */
bool gateway_readiness_lacks_leader(struct server *server);
/* Why the gateway cannot serve, as a line for /readyz. NULL if it can, and in other processes. */
const char *gateway_readiness_obstacle(struct server *server);
/* Whether the gateway turns away every client, however well the cluster works. */
bool gateway_readiness_refuses_clients(struct server *server);
/* The verdict of every readiness check and metric, in a process of any role. */
bool gateway_readiness_holds(struct server *server);

#endif
