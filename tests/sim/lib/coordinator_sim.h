/*
 * coordinator_sim - what the voter that leads does for the map of a simulated cluster: the code of server/ on virtual time.
 *
 * It hears the nodes' heartbeats (cluster_service.c), takes their disks into the map, gives up those that are away for long
 * (cluster_watch.c), lets an empty disk take the places of a lost one (cluster_topology.c), plans the placement groups
 * (cluster_layout.c) and carries out the operator's verbs on nodes (admin_node.c). In a real cluster it moves with the lead;
 * here it lives in the process of the background workers.
 */
#ifndef TESTS_SIM_LIB_COORDINATOR_SIM_H
#define TESTS_SIM_LIB_COORDINATOR_SIM_H

#include "tests/sim/lib/process_sim.h"

struct coordinator_sim;
struct server;

struct coordinator_sim *coordinator_sim_open(struct data_sim *worker, uint32_t repair_wait_s);
/* Waits, stepping, until nothing runs. Before its worker is closed. */
void coordinator_sim_close(struct coordinator_sim *coordinator, struct env_sim *sim);
void coordinator_sim_lead(struct coordinator_sim *coordinator, bool leads); /* it does at first */
/* As server_poll.c does every three seconds: what is away too long is noticed by nobody's word. */
void coordinator_sim_poll(struct coordinator_sim *coordinator);
void coordinator_sim_heartbeat(struct coordinator_sim *coordinator, const struct node_sim *node);
/* The heartbeat of any node, which speaks that level. */
void coordinator_sim_report(struct coordinator_sim *coordinator, const struct meta_node *node, uint16_t level,
                            const struct node_disk_status_reply *disks);
void coordinator_sim_level(struct coordinator_sim *coordinator, unsigned level); /* the cluster's; at first this program's */
struct server *coordinator_sim_server(struct coordinator_sim *coordinator);
/* Tells where the node is, as a join would. */
struct meta_node coordinator_sim_node(unsigned host);

/* `cairn node drain` and `cairn node remove`, as the admin API does them. */
struct coordinator_verb {
    struct task task;
    struct coordinator_sim *coordinator;
    unsigned host;
    const char *state;          /* "draining", "removed" */
    bool done;
    unsigned status;            /* of HTTP */
    uint64_t shards;            /* on the node's disks, with status 200 */
    struct error error;
};
void coordinator_sim_verb(struct coordinator_sim *coordinator, struct coordinator_verb *verb, unsigned host, const char *state);

#endif
