/*
 * rights_watch - the leader pauses batch jobs whose author may no longer start one.
 *
 * Once after each start it also gives owners to the transform bindings of earlier releases.
 * Thread: started and stopped by the main thread; it works on a thread of its own.
 */
#ifndef SERVER_ADMIN_BUCKETS_RIGHTS_WATCH_H
#define SERVER_ADMIN_BUCKETS_RIGHTS_WATCH_H

struct server;
struct rights_watch;

struct rights_watch *rights_watch_start(struct server *server); /* NULL where the process has no voter */
void rights_watch_stop(struct rights_watch *watch);             /* NULL is fine */

#endif
