/*
 * dir_change - DIRs of a process that runs: a lost one is replaced, one that had gone returns, a new one is added.
 * Thread: the holder of topology_lock, under which alone server->dirs changes once the process is up (under dirs_lock: others read it).
 */
#ifndef SERVER_CLUSTER_DISKS_DIR_CHANGE_H
#define SERVER_CLUSTER_DISKS_DIR_CHANGE_H

#include "common/base/error.h"
#include "common/base/id.h"

struct server;

/* `cairn disk replace`: formats the empty DIR `path` and lets it take over the places of a lost disk. Blocking. */
MUST_CHECK enum errc server_disk_replace(struct server *server, const char *path, const char *for_disk,
                                         struct disk_id *ret_new, struct disk_id *ret_replaced, struct error *e);

/* On `completions`: looks, on a worker, whether a DIR that was missing or not to be read at the start has its disk again, or
 * another disk than the one that went out of service there, and takes it in. Does nothing while the look before it runs, or where
 * every DIR has its disk. */
void server_dirs_look(struct server *server);

/*
 * A storage node takes the empty DIR `path` into service, formatted; the map is not told. A disk that stood there and failed leaves
 * first. What an attempt before has formatted goes on; `known` are the disks that the map has or had, which are not added.
 * Blocking. NOT_FOUND there is no such folder; EXISTS it is in service already; INVALID, CONFLICT it is not empty, or another's; IO.
 */
MUST_CHECK enum errc server_dir_add(struct server *server, const char *path, const struct disk_id *known, unsigned known_count,
                                    struct disk_id *ret_disk, struct error *e);
/* Would it be taken? The same errors; its size. Nothing of it changes. */
MUST_CHECK enum errc server_dir_judge(struct server *server, const char *path, const struct disk_id *known, unsigned known_count,
                                      uint64_t *ret_bytes, struct error *e);
/* Where a small file may be written to the disk. Any thread that may block. Gives; NULL: the disk is not in service. */
char *server_disk_writable_path(struct server *server, struct disk_id disk);
/* False if the directory has no readable superblock. */
bool server_dir_holds(struct server *server, const char *path, struct disk_id *ret_disk);

#endif
