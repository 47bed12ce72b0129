/*
 * server_disks - what the cluster map says of this server's DIRs: joins, groups, the recorded code.
 */
#ifndef SERVER_CLUSTER_ROLES_SERVER_DISKS_H
#define SERVER_CLUSTER_ROLES_SERVER_DISKS_H

#include "common/base/error.h"
#include "common/base/id.h"
#include "server/datadir/data_dir.h"
#include "storage-node/node.h"

struct meta_cluster_reply;
struct server;

/*
 * A later start may ask for another code only where the directories suffice for it: buckets of a wider one would never
 * be at full strength.
 */
MUST_CHECK enum errc server_class_check(struct server *server, struct error *e);

/* Reads the recorded code (class_k, class_m), or records the asked or default one at a first start. *ret_changed: another one is asked for
 * now; it is to be recorded once there are groups for it, or no start would succeed where there can be none. */
MUST_CHECK enum errc server_class_settle(struct server *server, bool *ret_changed, struct error *e);
/* Records server->context.class_k and class_m for later starts, and, of `cairn server`, whether its keys are still to be shown. */
MUST_CHECK enum errc server_class_record(struct server *server, struct error *e);
/* Puts every DIR with a superblock into the map (new id, or a changed path), and plans the groups. Refuses a disk that was replaced. */
MUST_CHECK enum errc server_disks_register(struct server *server, struct error *e);
MUST_CHECK enum errc server_groups_plan(struct server *server, struct error *e); /* the second half alone */
/* What all uploads of a gateway together may have waiting for one disk, or one node: copies of every byte, if it comes to that. */
uint64_t server_uploads_bytes_max(void);
/* How this server opens a DIR as a disk. Borrows the DIR's path. */
struct node_disk_config server_disk_config(const struct server *server, const struct data_dir *dir);
/* Whether an unused directory may be formatted without a command (dir_proof.h). If not, it logs why. */
bool server_dir_may_format(const struct server *server, const struct data_dir *dir);
void server_dirs_note(const struct server *server); /* leaves hints about the mounts of those in use */
/* A DIR was formatted: warns where no file system is mounted there. */
void server_dir_formatted(struct server *server, const struct data_dir *dir);
/* The same for all directories of a first start. */
void server_dirs_formatted(struct server *server);
/* "file system" or "device" if there are several directories, and all are on one. Otherwise NULL. */
const char *server_dirs_common_place(const struct server *server);
/* Puts the DIR's disk into the map, IN; `replaces`: in the places of that one, zeros: none. CONFLICT: not taken. */
MUST_CHECK enum errc server_disk_put(struct server *server, const struct data_dir *dir, struct disk_id replaces, struct error *e);

#endif
