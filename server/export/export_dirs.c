#include "server/export/export_dirs.h"

#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "server/cluster/keys/voter_shares.h"
#include "server/config/dir_pattern.h"
#include "server/datadir/data_dir.h"
#include "server/datadir/machine_file.h"
#include "server/datadir/minio_layout.h"
#include "server/datadir/process_identity.h"
#include "storage-node/superblock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

static char *argument_resolve(const char *argument, bool is_beside_minio)
{
    char *data_dir = is_beside_minio ? minio_layout_data_dir(argument) : mem_strdup(argument);
    char *path = data_dir_path_resolve(data_dir);
    if (path == NULL) {
        return data_dir;
    }
    mem_free(data_dir);
    return path;
}

static bool has_file(const char *folder, const char *name)
{
    char *path = mem_format("%s/%s", folder, name);
    const bool exists = access(path, F_OK) == 0;
    mem_free(path);
    return exists;
}

/* A shared lock needs no write access, and conflicts with that of a server. */
static enum errc folder_lock(const char *folder, int *ret_fd, struct error *e)
{
    char *path = mem_format("%s/lock", folder);
    *ret_fd = open(path, O_RDONLY | O_CLOEXEC);
    const int failure = *ret_fd >= 0 && flock(*ret_fd, LOCK_SH | LOCK_NB) == 0 ? 0 : errno;
    mem_free(path);
    if (failure == EWOULDBLOCK) {
        return error_set(e, ERRC_CONFLICT, "'%s' is in use by a running server: stop the store, or copy from it with 'cairn cp'", folder);
    }
    return failure == 0 || failure == ENOENT ? ERRC_OK : error_set_sys(e, failure, "cannot check that no server uses '%s'", folder);
}

static enum errc cluster_check(struct export_dirs *dirs, const char *path, struct cluster_id cluster, struct error *e)
{
    if (!cluster_id_is_zero(dirs->cluster) && !cluster_id_equal(dirs->cluster, cluster)) {
        return error_set(e, ERRC_INVALID, "'%s' belongs to another store than the directories before it", path);
    }
    dirs->cluster = cluster;
    return ERRC_OK;
}

static enum errc disk_find(struct export_dirs *dirs, struct export_dir *dir, struct error *e)
{
    struct superblock superblock;
    struct error why = ERROR_INIT;
    const enum errc rc = superblock_read(env_real(), dir->path, NULL, &superblock, &why);
    if (rc == ERRC_FORMAT || rc == ERRC_DENIED) {
        return error_set(e, rc, "%s", why.text);
    }
    if (rc != ERRC_OK) {
        if (rc != ERRC_NOT_FOUND || !(has_file(dir->path, "identity") || has_file(dir->path, "voter"))) {
            (void)fprintf(stderr, "cairn: warning: '%s' cannot be used as a disk: %s\n", dir->path, why.text);
        }
        return ERRC_OK;
    }
    FOR_EACH_OF (other, dirs->of, dirs->count) {
        if (disk_id_equal(other->disk, superblock.disk)) {
            return error_set(e, ERRC_INVALID, "'%s' and '%s' are the same disk: give only one of them", other->path, dir->path);
        }
    }
    dir->disk = superblock.disk;
    return cluster_check(dirs, dir->path, superblock.cluster, e);
}

/* A single server and a voter with a role of its own have `metadata`. A machine of a cluster has `voter/metadata`. */
static enum errc voter_find(struct export_dirs *dirs, struct export_dir *dir, struct error *e)
{
    const bool is_of_machine = has_file(dir->path, "voter/metadata");
    if (!is_of_machine && !has_file(dir->path, "metadata")) {
        return ERRC_OK;
    }
    char *path = is_of_machine ? mem_format("%s/voter", dir->path) : mem_strdup(dir->path);
    struct process_identity identity;
    struct error why = ERROR_INIT;
    const enum errc rc = process_identity_read(env_real(), path, &identity, &why);
    if (rc != ERRC_OK && (rc != ERRC_NOT_FOUND || is_of_machine)) {
        (void)fprintf(stderr, "cairn: warning: the metadata in '%s' cannot be used: %s\n", path, why.text);
        mem_free(path);
        return ERRC_OK;
    }
    dir->voter_path = path;
    if (rc == ERRC_NOT_FOUND) {
        return ERRC_OK;
    }
    dir->voter = identity.node;
    return folder_lock(path, &dir->voter_lock_fd, e) == ERRC_OK ? cluster_check(dirs, path, identity.cluster, e) : e->code;
}

static enum errc dir_add(struct export_dirs *dirs, const char *argument, bool is_beside_minio, struct error *e)
{
    struct export_dir *dir = &dirs->of[dirs->count++];
    struct error why = ERROR_INIT;
    *dir = (struct export_dir){ .path = argument_resolve(argument, is_beside_minio), .lock_fd = -1, .voter_lock_fd = -1 };
    FOR_EACH_OF (other, dirs->of, dirs->count - 1) {
        if (strcmp(other->path, dir->path) == 0) {
            return error_set(e, ERRC_INVALID, "'%s' is given twice", dir->path);
        }
    }
    const enum errc rc = folder_lock(dir->path, &dir->lock_fd, &why);
    if (rc == ERRC_CONFLICT || rc == ERRC_DENIED) {
        return error_set(e, rc, "%s", why.text);
    }
    if (rc != ERRC_OK) {
        (void)fprintf(stderr, "cairn: warning: a directory is left out: %s\n", why.text);
        return ERRC_OK;
    }
    return disk_find(dirs, dir, e) == ERRC_OK ? voter_find(dirs, dir, e) : e->code;
}

enum errc export_dirs_open(char *const *patterns, unsigned count, struct export_dirs *ret, struct error *e)
{
    char *arguments[EXPORT_DIRS_MAX] = { NULL };
    unsigned argument_count = 0;
    for (unsigned i = 0; i < count && e->code == ERRC_OK; i++) {
        unsigned added = 0;
        if (argument_count == EXPORT_DIRS_MAX) {
            (void)error_set(e, ERRC_INVALID, "there are more than %u directories", EXPORT_DIRS_MAX);
        } else if (dir_pattern_expand(patterns[i], EXPORT_DIRS_MAX - argument_count, arguments + argument_count, &added, e) == ERRC_OK) {
            argument_count += added;
        }
    }
    const bool is_beside_minio = minio_layout_applies((const char *const *)arguments, argument_count);
    for (unsigned i = 0; i < argument_count && e->code == ERRC_OK; i++) {
        (void)dir_add(ret, arguments[i], is_beside_minio, e);
    }
    dir_pattern_free(arguments, argument_count);
    if (e->code == ERRC_OK && cluster_id_is_zero(ret->cluster)) {
        return error_set(e, ERRC_NOT_FOUND, "none of the directories belongs to a Cairn store: check that the disks are mounted");
    }
    return e->code;
}

enum errc export_dirs_check_outside(const struct export_dirs *dirs, const char *path, struct error *e)
{
    char *real = data_dir_path_resolve(path);
    if (real == NULL) {
        return error_set(e, ERRC_NOT_FOUND, "the parent directory of '%s' does not exist", path);
    }
    FOR_EACH_OF (dir, dirs->of, dirs->count) {
        char *drive = minio_layout_drive(dir->path);
        const size_t len = strlen(drive);
        if (e->code == ERRC_OK && strncmp(real, drive, len) == 0 && (real[len] == '/' || real[len] == '\0')) {
            (void)error_set(e, ERRC_INVALID, "'%s' is inside '%s', which must not change: choose another place", path, drive);
        }
        mem_free(drive);
    }
    mem_free(real);
    return e->code;
}

/* ---- credentials ---- */

static void holder_keep(struct key_holders *holders, enum errc read)
{
    struct sealed_credentials *file = &holders->of[holders->count].file;
    if (read == ERRC_OK && cluster_id_equal(file->cluster, holders->cluster)) {
        holders->count++;
    } else {
        mem_wipe(file, sizeof(*file));
    }
}

static void file_holder_add(struct key_holders *holders, const char *folder, const char *name)
{
    if (holders->count < KEY_HOLDERS_MAX) {
        holder_keep(holders, sealed_credentials_read(holders->env, folder, name, &holders->of[holders->count].file, NULL));
    }
}

/* Machines with one disk each have their key shares only in their records. */
static void record_holder_add(struct key_holders *holders, const char *folder)
{
    struct machine_record *record = mem_zalloc(sizeof(*record));
    if (holders->count < KEY_HOLDERS_MAX && machine_file_read(holders->env, folder, record, NULL) == ERRC_OK) {
        holder_keep(holders, sealed_credentials_parse(record->shares, "a share", &holders->of[holders->count].file, NULL));
    }
    mem_wipe(record, sizeof(*record));
    mem_free(record);
}

enum errc export_dirs_credentials(const struct export_dirs *dirs, const struct key_files *files, struct credentials *ret, struct error *e)
{
    struct master_key key;
    /* key_files_open() would call the key service that such a file may name. */
    if (files->master_key != NULL && master_key_file_read(files->master_key, &key, e) != ERRC_OK) {
        return error_wrap(e, "--master-key-file must hold the key itself; for a key service, give --recovery-file instead");
    }
    struct key_holders *holders = key_holders_create(env_real(), dirs->cluster);
    FOR_EACH_OF (dir, dirs->of, dirs->count) {
        file_holder_add(holders, dir->path, CREDENTIALS_NAME);
        file_holder_add(holders, dir->path, SHARES_NAME);
        record_holder_add(holders, dir->path);
    }
    if (key_files_open(files, holders, ret, &key, e) == ERRC_UNAVAILABLE) {
        (void)error_wrap(e, "give more directories, or --recovery-file");
    }
    mem_wipe(&key, sizeof(key));
    key_holders_destroy(holders);
    return e->code;
}

void export_dirs_close(struct export_dirs *dirs)
{
    FOR_EACH_OF (dir, dirs->of, dirs->count) {
        if (dir->lock_fd >= 0) {
            (void)close(dir->lock_fd);
        }
        if (dir->voter_lock_fd >= 0) {
            (void)close(dir->voter_lock_fd);
        }
        mem_free(dir->path);
        mem_free(dir->voter_path);
    }
    dirs->count = 0;
}
