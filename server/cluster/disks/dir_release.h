/*
 * dir_release - a fenced disk is let go, so that it can be unmounted, repaired and mounted again under a running server.
 *
 * The storage node and the voter close their own files. What remains is the directory's lock, which is given up here, and taken again
 * before the node may reopen the disk. Thread: the holder of topology_lock.
 */
#ifndef SERVER_CLUSTER_DISKS_DIR_RELEASE_H
#define SERVER_CLUSTER_DISKS_DIR_RELEASE_H

struct server;

/* Takes the next step for server->dirs.dirs[index], if there is one. It touches no disk that is in service or still hangs. */
void dir_release_look(struct server *server, unsigned index);

#endif
