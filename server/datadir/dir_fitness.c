#include "server/datadir/dir_fitness.h"

#include "common/base/mem.h"
#include "common/io/dir_pool.h"
#include "common/io/log.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

static bool grants_lock_twice(struct env *env, const char *folder, struct env_file *lock)
{
    struct env_file *second = NULL;
    char *path = mem_format("%s/lock", folder);
    const enum errc rc = env->vt->open(env, path, 0, &second, NULL);
    mem_free(path);
    if (rc != ERRC_OK) {
        return false;
    }
    const bool is_granted = env->vt->lock(env, second, NULL) == ERRC_OK;
    env->vt->close(env, second);
    if (is_granted) {
        (void)env->vt->lock(env, lock, NULL); /* if locks belong to processes there, that close has released ours */
    }
    return is_granted;
}

/* A FUSE file system that has no inode numbers of its own lists others than stat() shows. */
static bool lists_other_inode(const char *folder)
{
    DIR *entries = opendir(folder);
    if (entries == NULL) {
        return false;
    }
    const struct dirent *entry = readdir(entries);
    while (entry != NULL && strcmp(entry->d_name, "lock") != 0) {
        entry = readdir(entries);
    }
    struct stat file;
    const bool differs = entry != NULL && fstatat(dirfd(entries), "lock", &file, 0) == 0 && file.st_ino != entry->d_ino;
    (void)closedir(entries);
    return differs;
}

static bool has_unstable_inodes(const char *folder, const char *type)
{
    if (strcmp(type, "vfat") == 0 || strcmp(type, "exfat") == 0) {
        return true;
    }
    return strncmp(type, "fuse", strlen("fuse")) == 0 && lists_other_inode(folder);
}

static void lack_report(const char *folder, const char *type, const char *note)
{
    LOG_WARN(log_event("file_system_unfit"), log_text("path", folder), log_text("type", type), log_text("note", note));
}

void dir_fitness_check(struct env *env, const char *folder, struct env_file *lock)
{
    struct dir_pool pool;
    if (!dir_pool_find(folder, &pool)) {
        return;
    }
    if (grants_lock_twice(env, folder, lock)) {
        lack_report(folder, pool.type,
                    "its locks do not work, so a second server on this directory would destroy data: use a local file system, or a named "
                    "volume on Docker Desktop");
    }
    if (has_unstable_inodes(folder, pool.type)) {
        lack_report(folder, pool.type,
                    "its inode numbers are not stable, so the store may take itself for a copy after a restart: mount it with use_ino, "
                    "or use XFS or ext4");
    }
}
