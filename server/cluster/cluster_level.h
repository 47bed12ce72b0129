/*
 * cluster_level - which program each process of the cluster runs, and the level (common/base/level.h) that all of them speak.
 *
 * On voters. The leader raises the cluster's level when it hears every voter and storage node of the map, and they and the
 * gateways that run speak the higher one: a silent node may come back with the program that it had. From then on voters refuse
 * what speaks less.
 */
#ifndef SERVER_CLUSTER_CLUSTER_LEVEL_H
#define SERVER_CLUSTER_CLUSTER_LEVEL_H

#include "common/messages/metadata_messages.h"

#include <jansson.h>

struct server;

/* Adds `version` and `commit` (as last reported, or empty) and `level` (null: not heard of now) of the process. Any thread. */
void cluster_program_json(struct server *server, struct node_id node, json_t *json);
/* How the processes speak to one another, and which of them in the way of an older release. Gives. */
json_t *cluster_links_json(struct server *server, const struct meta_cluster_reply *map);
/* The highest that all of them speak; 0: one that counts is not heard now. */
unsigned cluster_level_spoken(struct server *server, const struct meta_cluster_reply *map);
/* The leader, on topology_jobs. */
void cluster_level_follow(struct server *server, const struct meta_cluster_reply *map);
/* `cairn server`, which has nobody to wait for. Waits. */
MUST_CHECK enum errc server_level_settle(struct server *server, struct error *e);

#endif
