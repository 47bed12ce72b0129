/* space_watch - measures the free space under this process's metadata for its voter, on a thread of its own. */
#ifndef SERVER_CLUSTER_SPACE_WATCH_H
#define SERVER_CLUSTER_SPACE_WATCH_H

struct server;
struct space_watch;

struct space_watch *space_watch_start(struct server *server);
void space_watch_stop(struct space_watch *watch); /* before the voter and the node close; NULL is fine */

#endif
