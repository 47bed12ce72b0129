#include "server/cluster/disks/dir_release.h"

#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/cluster.h"
#include "server/datadir/lock_file.h"
#include "server/server.h"

#include <limits.h>
#include <stdalign.h>
#include <sys/inotify.h>
#include <unistd.h>

/* ---- unmounts ---- */

static void unmount_watch_end(int *fd)
{
    if (*fd > 0) {
        (void)close(*fd);
    }
    *fd = 0;
}

/* `umount && mount` is over between two looks at the directory. A watch keeps no mount busy. Without one, only longer absences count. */
static void unmount_watch_begin(int *fd, const char *path)
{
    unmount_watch_end(fd);
    *fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    if (*fd <= 0 || inotify_add_watch(*fd, path, IN_UNMOUNT) < 0) {
        unmount_watch_end(fd);
    }
}

static bool unmount_was_seen(int fd)
{
    alignas(struct inotify_event) char events[sizeof(struct inotify_event) + NAME_MAX + 1];
    return fd > 0 && read(fd, events, sizeof(events)) > 0; /* the only other event says that the directory was deleted */
}

/* ---- the lock ---- */

static struct env_file *lock_exchange(struct server *server, struct data_dir *dir, struct env_file *lock)
{
    (void)pthread_mutex_lock(&server->dirs_lock);
    struct env_file *before = dir->lock;
    dir->lock = lock;
    (void)pthread_mutex_unlock(&server->dirs_lock);
    return before;
}

static void lock_give_up(struct server *server, struct data_dir *dir)
{
    struct env_file *lock = lock_exchange(server, dir, NULL);
    if (lock != NULL) {
        server->env->vt->close(server->env, lock);
    }
}

static enum errc lock_retake(struct server *server, struct data_dir *dir, struct error *e)
{
    if (dir->lock != NULL && lock_file_is(server->env, dir->path, dir->lock)) {
        return ERRC_OK;
    }
    lock_give_up(server, dir);
    struct env_file *lock = NULL;
    const enum errc rc = lock_file_take(server->env, dir->path, "another server", &lock, e);
    (void)lock_exchange(server, dir, lock);
    return rc;
}

/* A voter that has stopped for want of disks starts again on any that work, whatever the storage node thinks of them. */
static bool voter_may_use(struct server *server, const struct data_dir *dir)
{
    if (server->voter == NULL) {
        return false;
    }
    struct voter_status *status = mem_alloc(sizeof(*status));
    voter_status(server->voter, status);
    bool is_wanted = status->is_read_only;
    FOR_EACH_OF (known, status->dirs, status->dir_count) {
        is_wanted |= disk_id_equal(known->disk, dir->disk) && !known->has_failed;
    }
    mem_free(status);
    return is_wanted && lock_file_can_be_opened(server->env, dir->path);
}

/* ---- the steps ---- */

static void dir_reopen(struct server *server, struct data_dir *dir)
{
    struct error e = ERROR_INIT;
    if (lock_retake(server, dir, &e) == ERRC_OK) {
        dir->refused = (struct disk_id){ { 0 } };
        node_disk_reopen(server->node, dir->disk);
    } else if (!disk_id_equal(dir->refused, dir->disk)) {
        dir->refused = dir->disk;
        LOG_ERROR(log_event("disk_return_failed"), log_text("path", dir->path), log_error_of(&e));
    }
}

void dir_release_look(struct server *server, unsigned index)
{
    struct data_dir *dir = &server->dirs.dirs[index];
    int *unmount_fd = &server->look.unmount_fds[index];
    bool is_back = false;
    if (dir->kind != DATA_DIR_KNOWN || !node_disk_is_let_go(server->node, dir->disk, &is_back)) {
        unmount_watch_end(unmount_fd);
        return;
    }
    if (unmount_was_seen(*unmount_fd)) {
        node_disk_was_unmounted(server->node, dir->disk);
    }
    if (is_back) {
        unmount_watch_end(unmount_fd);
        dir_reopen(server, dir);
    } else if (voter_may_use(server, dir)) {
        const enum errc locked = lock_retake(server, dir, NULL);
        (void)locked; /* the next look tries again */
    } else if (dir->lock != NULL) {
        unmount_watch_begin(unmount_fd, dir->path); /* first, because the lock is the last thing that keeps it mounted */
        lock_give_up(server, dir);
        LOG_INFO(log_event("disk_released"), log_text("path", dir->path));
    }
}
