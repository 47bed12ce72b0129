/*
 * index_filler - the leader proposes INDEX_FILL until the indexes of level 11 cover the data of earlier releases.
 *
 * Thread: works on server->completions; start and stop on main.
 */
#ifndef SERVER_CLUSTER_INDEX_FILLER_H
#define SERVER_CLUSTER_INDEX_FILLER_H

struct server;
struct index_filler;

struct index_filler *index_filler_start(struct server *server); /* NULL where the process is no voter */
void index_filler_stop(struct index_filler *filler);            /* waits, and frees; NULL is fine */

#endif
