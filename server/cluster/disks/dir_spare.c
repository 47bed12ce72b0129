#include "server/cluster/disks/dir_spare.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/disks/cluster_watch.h"
#include "server/cluster/disks/dir_change.h"
#include "server/cluster/disks/disk_media.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/roles/server_disks.h"
#include "server/datadir/dir_proof.h"
#include "server/server.h"

static bool has_groups(const struct meta_cluster_reply *map, uint8_t medium)
{
    for (uint32_t i = 0; i < map->group_count; i++) {
        if (map->groups[i].medium == medium) {
            return true;
        }
    }
    return false;
}

/* A replacement gets all shards of the lost disk, so it must not be of another medium if some of them ask for theirs. */
static bool medium_suits(const struct meta_cluster_reply *map, uint8_t of_lost, uint8_t of_spare)
{
    return of_spare == MEDIUM_ANY || medium_fits(of_lost, of_spare) || !has_groups(map, of_lost);
}

/* An empty directory where a disk used to be is no spare: it may be the mount point of a disk that is not mounted. */
static const char *spare_path(const struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *lost)
{
    for (unsigned i = 0; i < server->dirs.count; i++) {
        const struct data_dir *dir = &server->dirs.dirs[i];
        bool is_spare = dir->kind == DATA_DIR_EMPTY && medium_suits(map, lost->medium, disk_medium_of_dir(server, dir).medium);
        for (uint32_t d = 0; d < map->disk_count && is_spare; d++) {
            is_spare = !slice_equal_str(map->disks[d].path, dir->path);
        }
        if (is_spare && dir_proof_check(&server->dirs, dir, server->options.allows_system_disk, NULL) == ERRC_OK) {
            return dir->path;
        }
    }
    return NULL;
}

static bool spare_use(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *lost)
{
    struct error e = ERROR_INIT;
    struct disk_id added;
    struct disk_id replaced;
    char id[ID_HEX_BYTES];
    const char *spare = spare_path(server, map, lost);
    if (spare == NULL || cluster_watch_replaceable(server, map, lost->id, false, &e) != ERRC_OK) {
        return false;
    }
    char *path = mem_strdup(spare); /* the replacement frees the directory's own */
    id_hex(lost->id.bytes, id);
    const bool is_replaced = server_disk_replace(server, path, id, &added, &replaced, &e) == ERRC_OK;
    if (is_replaced) {
        LOG_WARN(log_event("spare_used"), log_text("path", path), log_slice("replaces", lost->path));
    } else {
        LOG_ERROR(log_event("spare_not_used"), log_text("path", path), log_error_of(&e));
    }
    mem_free(path);
    return is_replaced;
}

static unsigned disks_look(struct server *server, const struct meta_cluster_reply *map, bool at_once)
{
    bool is_settled = true;
    atomic_store(&server->look.is_settled, false);
    for (uint32_t i = 0; i < map->disk_count; i++) {
        const struct meta_disk *disk = &map->disks[i];
        const struct cluster_watch_view view = cluster_watch_see(server, map, disk);
        if (view.away && (at_once || view.left_s == 0) && spare_use(server, map, disk)) {
            return 1; /* the map is out of date now */
        }
        is_settled = is_settled && !view.away && disk->state != META_DISK_OUT;
    }
    atomic_store(&server->look.is_settled, is_settled);
    return cluster_watch_disks(server, map, at_once);
}

unsigned dir_spare_look(struct server *server, bool at_once)
{
    struct error e = ERROR_INIT;
    META_CALL(call);
    unsigned changed = 0;
    if (meta_call_map(&server->context, &call, &e) == ERRC_OK) {
        changed = disks_look(server, &call.op.cluster, at_once);
    }
    if (changed == 0) {
        return 0;
    }
    if (server_groups_plan(server, &e) != ERRC_OK || server_map_await(server, &e) != ERRC_OK) {
        LOG_WARN(log_event("topology_not_changed"), log_text("what", "groups"), log_error_of(&e));
    }
    background_look(atomic_load(&server->background));
    return changed;
}
