/*
 * server_command - the commands that run until they are told to end: `cairn server DIR...` (every role in one process)
 * and the roles of a cluster. Also `cairn cluster init`, which ends by itself.
 */
#ifndef SERVER_START_SERVER_COMMAND_H
#define SERVER_START_SERVER_COMMAND_H

#define SERVER_AGAIN (-1) /* instead of an exit status: the process ended in order, to be begun anew with the same arguments */

struct server_options;

/* Runs `cairn server` as a machine of a cluster. It is passed in because server/supervisor builds on this folder. */
typedef int server_supervise(struct server_options *options, int argc, char **argv);

/* Each runs until SIGTERM or SIGINT; returns the exit status. argv[0] is the command's last word. */
int server_command_run(int argc, char **argv, server_supervise *supervise);
int metadata_run(int argc, char **argv);
int storage_node_run(int argc, char **argv);
int gateway_run(int argc, char **argv);
int cluster_run(int argc, char **argv);

#endif
