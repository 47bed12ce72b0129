#include "server/supervisor/dir_reading.h"

#include "common/base/mem.h"
#include "server/datadir/mount_hint.h"
#include "server/datadir/process_identity.h"
#include "server/supervisor/machine_restore.h"
#include "storage-node/superblock.h"

#include <errno.h>
#include <libgen.h>
#include <string.h>
#include <unistd.h>

static enum errc entry_find(const char *dir, const char *name)
{
    struct env_stat stat;
    char *path = mem_format("%s/%s", dir, name);
    const enum errc rc = env_real()->vt->stat_path(env_real(), path, &stat, NULL);
    mem_free(path);
    return rc;
}

/* Whatever is not known to be absent counts as present, because its presence only ever prevents a step. */
static bool entry_may_exist(const char *dir, const char *name)
{
    return entry_find(dir, name) != ERRC_NOT_FOUND;
}

/* `missing` is the state if the file is not there. */
static struct voter_copy voter_unread(enum errc rc, enum voter_copy_state missing)
{
    if (rc == ERRC_NOT_FOUND) {
        return (struct voter_copy){ .state = missing };
    }
    return (struct voter_copy){ .state = rc == ERRC_IO || rc == ERRC_CORRUPT ? COPY_DAMAGED : COPY_UNKNOWN,
                                .is_denied = rc == ERRC_DENIED };
}

static void log_notice(void *data, const char *name)
{
    *(bool *)data |= strncmp(name, "state", strlen("state")) != 0;
}

static bool has_only_state(const char *dir)
{
    bool has_more = false;
    char *path = mem_format("%s/" VOTER_FOLDER_NAME "/metadata", dir);
    const bool is_listed = env_real()->vt->list(env_real(), path, log_notice, &has_more, NULL) == ERRC_OK;
    mem_free(path);
    return is_listed && !has_more;
}

static struct voter_copy voter_read(const char *dir, struct cluster_id cluster)
{
    enum errc rc = entry_find(dir, VOTER_FOLDER_NAME);
    if (rc != ERRC_OK) {
        return voter_unread(rc, COPY_NONE);
    }
    struct process_identity identity;
    char *data = mem_format("%s/" VOTER_FOLDER_NAME, dir);
    rc = process_identity_read(env_real(), data, &identity, NULL);
    mem_free(data);
    if (rc != ERRC_OK) {
        return voter_unread(rc, COPY_UNFINISHED);
    }
    if (identity.role != ROLE_METADATA) {
        return (struct voter_copy){ .state = COPY_DAMAGED };
    }
    rc = entry_find(dir, VOTER_FOLDER_NAME "/metadata/state");
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return voter_unread(rc, COPY_DAMAGED);
    }
    const bool has_only_generation = rc == ERRC_OK && has_only_state(dir);
    return (struct voter_copy){ .state = cluster_id_equal(identity.cluster, cluster) ? COPY_WHOLE : COPY_FOREIGN,
                                .cluster = identity.cluster,
                                .id = identity.node,
                                .epoch = identity.epoch,
                                .has_metadata = rc == ERRC_OK && !has_only_generation,
                                .has_only_generation = has_only_generation };
}

static bool is_same_disk(const struct dir_facts *dir, struct cluster_id cluster)
{
    struct superblock found;
    struct env_stat stat;
    return dir->kind == DATA_DIR_KNOWN && env_real()->vt->stat_path(env_real(), dir->path, &stat, NULL) == ERRC_OK &&
           stat.device == dir->device && stat.inode == dir->inode &&
           superblock_read(env_real(), dir->path, &cluster, &found, NULL) == ERRC_OK && disk_id_equal(found.disk, dir->disk);
}

static void disk_inspect(struct dir_facts *dir, struct cluster_id cluster)
{
    char *path = mem_strdup(dir->path);
    struct data_dir found = { .path = path };
    if (data_dir_inspect(env_real(), &found, &dir->problem) == ERRC_OK && found.kind == DATA_DIR_KNOWN &&
        !cluster_id_equal(found.cluster, cluster)) {
        (void)error_set(&dir->problem, ERRC_EXISTS, "it belongs to another cluster: mount the right disk, or empty this one");
    }
    if (found.kind == DATA_DIR_UNREADABLE) {
        dir->problem = found.problem;
    }
    dir->kind = dir->problem.code == ERRC_OK ? found.kind : DATA_DIR_UNREADABLE;
    dir->disk = found.disk;
    dir->medium = found.medium;
    dir->device = found.device;
    dir->inode = found.inode;
    mem_free(path);
}

static void plain_inspect(struct dir_facts *dir)
{
    struct env_stat stat = { .inode = 0 };
    const enum errc rc = env_real()->vt->stat_path(env_real(), dir->path, &stat, &dir->problem);
    dir->kind = DATA_DIR_EMPTY;
    if (rc != ERRC_OK) {
        dir->kind = rc == ERRC_NOT_FOUND ? DATA_DIR_ABSENT : DATA_DIR_UNREADABLE;
    }
    dir->device = stat.device;
    dir->inode = stat.inode;
}

/* The mounts are read before and after, so that a disk that comes or goes meanwhile is not taken for what lies below it. */
static void dir_inspect(struct dir_facts *dir, struct cluster_id cluster, bool is_disk)
{
    const struct dir_facts before = *dir;
    *dir = (struct dir_facts){ .path = before.path, .mount = mount_place_of(before.path) };
    if (is_disk) {
        disk_inspect(dir, cluster);
    } else {
        plain_inspect(dir);
    }
    if (mount_place_of(dir->path).mount_id != dir->mount.mount_id) {
        dir->kind = DATA_DIR_UNKNOWN;
    }
    if (dir->kind == DATA_DIR_EMPTY || dir->kind == DATA_DIR_ABSENT) {
        dir->empty_looks = before.mount.mount_id == dir->mount.mount_id ? before.empty_looks + 1 : 1;
        dir->is_writable = access(dir->path, W_OK) == 0 || errno != EACCES;
        dir->has_hint = is_disk && mount_hint_read(env_real(), dir->path, &dir->hinted_place);
    }
}

static void space_read(struct dir_facts *dir)
{
    struct env_space space = { 0 };
    char *path = mem_strdup(dir->path);
    (void)env_real()->vt->space(env_real(), dir->kind == DATA_DIR_ABSENT ? dirname(path) : path, &space, NULL); /* then it has none */
    dir->total_bytes = space.total_bytes;
    dir->free_bytes = space.free_bytes;
    mem_free(path);
}

void dir_reading_update(struct dir_facts *dir, struct cluster_id cluster, bool is_disk)
{
    if (!is_same_disk(dir, cluster)) {
        dir_inspect(dir, cluster, is_disk);
    }
    const bool is_known = dir->kind == DATA_DIR_KNOWN;
    dir->is_stale = dir->kind == DATA_DIR_UNKNOWN;
    space_read(dir);
    dir->voter = voter_read(dir->path, cluster);
    dir->has_server_metadata = is_known && entry_may_exist(dir->path, "metadata");
    dir->has_moved_metadata = is_known && entry_may_exist(dir->path, "metadata-moved");
    dir->has_shards = is_known && entry_may_exist(dir->path, "segments");
    dir->has_restored_voter = entry_find(dir->path, RESTORED_VOTER_NAME) == ERRC_OK;
    dir->has_removed_voter = entry_find(dir->path, REMOVED_VOTER_NAME) == ERRC_OK;
}
