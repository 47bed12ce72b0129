/*
 * edge_watch - checks each second that the buckets whose answers a caching gateway keeps are still the same.
 *
 * A bucket may ask for stale objects. That must not keep a withdrawn grant alive, nor show its objects under a name that another account
 * has taken. Requests never wait for this check, and go on without it while the metadata service is unreachable.
 * Thread: started and stopped by the main thread; it works on a thread of its own.
 */
#ifndef SERVER_START_EDGE_WATCH_H
#define SERVER_START_EDGE_WATCH_H

struct server;
struct edge_watch;

struct edge_watch *edge_watch_start(struct server *server);
void edge_watch_stop(struct edge_watch *watch);

#endif
