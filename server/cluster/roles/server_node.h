/*
 * server_node - this process's storage node: its disks are opened, scrubbed, and asked for their state.
 *
 * Thread: the steps on main, the rest on any.
 */
#ifndef SERVER_CLUSTER_ROLES_SERVER_NODE_H
#define SERVER_CLUSTER_ROLES_SERVER_NODE_H

#include "common/base/error.h"
#include "common/base/id.h"
#include "common/messages/node_messages.h"

#define SERVER_PATH_BYTES 1024

struct server;

/* Opens the disks of server->dirs and waits until each has said what became of it. */
MUST_CHECK enum errc server_step_node(struct server *server, struct error *e);
/* Scrubs every disk of this process; behind server_step_session, so that what is found is rebuilt. */
MUST_CHECK enum errc server_step_scrubs(struct server *server, struct error *e);
/* Waits until each disk of server->dirs has said what became of it. */
void server_disks_await(struct server *server);
/* A disk's state as the log and the admin API call it. */
const char *server_disk_state_text(enum disk_state state);
/* The disk's state as far as this process can know: of its own node, or as the node told last. */
enum disk_state server_disk_state(struct server *server, struct disk_id disk);
/* It is read from; a full one too. */
bool server_disk_serves(struct server *server, struct disk_id disk);
/* The DIR of a disk of this process, empty if it is not here. Any thread. */
void server_disk_path(struct server *server, struct disk_id disk, char ret_path[SERVER_PATH_BYTES]);

#endif
