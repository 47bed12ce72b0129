/*
 * env_real - the env of the machine: system calls, clocks, threads.
 */
#include "common/base/assert.h"
#include "common/base/buffer.h"
#include "common/base/env.h"
#include "common/base/mem.h"
#include "common/io/dir_limit.h"
#include "common/io/executor_threads.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/btrfs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

struct env_file {
    int fd;
    bool is_direct;
    char *path;
};

/* Whether a call that has failed with this errno should be repeated. */
static bool may_repeat(int failure, const char *path, bool *has_asked_for_room)
{
    if (failure == EINTR) {
        return true;
    }
    if ((failure != ENOSPC && failure != EDQUOT) || *has_asked_for_room) {
        return false;
    }
    *has_asked_for_room = true;
    const bool has_room = dir_limit_refused(path);
    errno = failure;
    return has_room;
}

static uint64_t real_now_ns(struct env *env)
{
    (void)env;
    struct timespec now;
    (void)clock_gettime(CLOCK_BOOTTIME, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static uint64_t real_wall_ms(struct env *env)
{
    (void)env;
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000u + (uint64_t)now.tv_nsec / 1000000u;
}

static void real_random(struct env *env, void *target, size_t len)
{
    (void)env;
    uint8_t *at = target;
    while (len > 0) {
        ssize_t n = getrandom(at, len, 0);
        ASSERT(n > 0 || errno == EINTR); /* no other failure exists for a valid target */
        if (n > 0) {
            at += n;
            len -= (size_t)n;
        }
    }
}

/* Even a read from the page cache would write the access time, and so wake a sleeping disk. Only the owner may prevent that. */
static int open_quietly(const char *path, int mode)
{
    const int quiet = (mode & O_CREAT) == 0 ? O_NOATIME : 0;
    const int fd = (int)TEMP_FAILURE_RETRY(open(path, mode | quiet, 0600));
    return fd < 0 && errno == EPERM && quiet != 0 ? (int)TEMP_FAILURE_RETRY(open(path, mode, 0600)) : fd;
}

static enum errc real_open(struct env *env, const char *path, unsigned flags, struct env_file **ret_file,
                           struct error *e)
{
    (void)env;
    int mode = (flags & ENV_OPEN_READ) != 0 ? O_RDONLY : O_RDWR;
    mode |= (flags & ENV_OPEN_CREATE) != 0 ? O_CREAT : 0;
    mode |= (flags & ENV_OPEN_EXCLUSIVE) != 0 ? O_EXCL : 0;
    mode |= (flags & ENV_OPEN_DIRECT) != 0 ? O_DIRECT : 0;
    mode |= (flags & ENV_OPEN_TRUNCATE) != 0 ? O_TRUNC : 0;
    int fd;
    bool has_asked = false;
    do {
        fd = open_quietly(path, mode | O_CLOEXEC | O_NOCTTY);
    } while (fd < 0 && may_repeat(errno, path, &has_asked));
    if (fd < 0) {
        return error_set_sys(e, errno, "cannot open '%s'", path);
    }
    struct env_file *file = mem_alloc(sizeof(*file));
    *file = (struct env_file){ fd, (flags & ENV_OPEN_DIRECT) != 0, mem_strdup(path) };
    *ret_file = file;
    return ERRC_OK;
}

static void real_close(struct env *env, struct env_file *file)
{
    (void)env;
    (void)close(file->fd); /* what must be durable was synced before */
    mem_free(file->path);
    mem_free(file);
}

static enum errc pread_all(struct env_file *file, void *target, size_t len, uint64_t offset, size_t *ret_len,
                           struct error *e)
{
    size_t got = 0;
    while (got < len) {
        ssize_t n = pread(file->fd, (uint8_t *)target + got, len - got, (off_t)(offset + got));
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            return error_set_sys(e, errno, "cannot read %zu bytes at %llu", len, (unsigned long long)offset);
        }
        got += (size_t)n;
        if (n == 0 || (file->is_direct && got % BUFFER_ALIGNMENT != 0)) {
            break; /* the end of the file */
        }
    }
    *ret_len = got;
    return ERRC_OK;
}

static enum errc real_pread(struct env *env, struct env_file *file, void *target, size_t len, uint64_t offset,
                            size_t *ret_len, struct error *e)
{
    (void)env;
    if (!file->is_direct) {
        return pread_all(file, target, len, offset, ret_len, e);
    }
    size_t before = (size_t)(offset % BUFFER_ALIGNMENT); /* O_DIRECT reads whole blocks into aligned memory */
    size_t whole = (before + len + BUFFER_ALIGNMENT - 1) / BUFFER_ALIGNMENT * BUFFER_ALIGNMENT;
    struct buffer *buffer = buffer_new(whole);
    size_t got = 0;
    enum errc rc = pread_all(file, buffer->data, whole, offset - before, &got, e);
    if (rc == ERRC_OK) {
        got = got > before ? got - before : 0;
        *ret_len = got < len ? got : len;
        memcpy(target, buffer->data + before, *ret_len);
    }
    buffer_unref(buffer);
    return rc;
}

static enum errc real_pread_nowait(struct env *env, struct env_file *file, void *target, size_t len,
                                   uint64_t offset, size_t *ret_len)
{
    (void)env;
    size_t got = 0;
    while (got < len) {
        struct iovec part = { (uint8_t *)target + got, len - got };
        ssize_t n = preadv2(file->fd, &part, 1, (off_t)(offset + got), RWF_NOWAIT);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) { /* a real I/O error shows again, with its story, in the blocking read */
            return errno == EAGAIN || errno == EOPNOTSUPP || errno == ENOSYS ? ERRC_WOULD_BLOCK : ERRC_IO;
        }
        if (n == 0) {
            break;
        }
        got += (size_t)n;
    }
    *ret_len = got;
    return ERRC_OK;
}

/* Drops the first n bytes of the list; returns how many parts are used up. */
static unsigned parts_skip(struct iovec *parts, unsigned count, size_t n)
{
    unsigned index = 0;
    while (index < count && n >= parts[index].iov_len) {
        n -= parts[index].iov_len;
        index++;
    }
    if (index < count) {
        parts[index].iov_base = (uint8_t *)parts[index].iov_base + n;
        parts[index].iov_len -= n;
    }
    return index;
}

static enum errc real_pwritev_batch(struct env_file *file, struct iovec *parts, unsigned count, uint64_t *offset,
                                    struct error *e)
{
    unsigned index = parts_skip(parts, count, 0); /* empty parts in front */
    bool has_asked = false;
    while (index < count) {
        ssize_t n = pwritev(file->fd, parts + index, (int)(count - index), (off_t)*offset);
        if (n < 0 && may_repeat(errno, file->path, &has_asked)) {
            continue;
        }
        if (n < 0) {
            return error_set_sys(e, errno, "cannot write at %llu", (unsigned long long)*offset);
        }
        if (n == 0) {
            return error_set(e, ERRC_IO, "a write at %llu wrote nothing", (unsigned long long)*offset);
        }
        *offset += (uint64_t)n;
        index += parts_skip(parts + index, count - index, (size_t)n);
    }
    return ERRC_OK;
}

#define PWRITEV_PARTS_MAX 64 /* of one system call; copied, since short writes move the first part */

static enum errc real_pwritev(struct env *env, struct env_file *file, const struct iovec *parts, unsigned count,
                              uint64_t offset, struct error *e)
{
    (void)env;
    struct iovec batch[PWRITEV_PARTS_MAX];
    while (count > 0) {
        unsigned n = count < PWRITEV_PARTS_MAX ? count : PWRITEV_PARTS_MAX;
        memcpy(batch, parts, n * sizeof(batch[0]));
        enum errc rc = real_pwritev_batch(file, batch, n, &offset, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        parts += n;
        count -= n;
    }
    return ERRC_OK;
}

static enum errc real_fdatasync(struct env *env, struct env_file *file, struct error *e)
{
    (void)env;
    /* Not repeated after a failure: the kernel may have dropped the pages. EINTR can't happen on files. */
    const int failed = fdatasync(file->fd) == 0 ? 0 : errno;
    if (failed == ENOSPC || failed == EDQUOT) {
        (void)dir_limit_refused(file->path); /* NFS reports its quota only now */
    }
    return failed == 0 ? ERRC_OK : error_set_sys(e, failed, "cannot sync a file");
}

static enum errc real_fsync_dir(struct env *env, const char *path, struct error *e)
{
    (void)env;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return error_set_sys(e, errno, "cannot open folder '%s'", path);
    }
    int failed = fsync(fd) == 0 ? 0 : errno;
    (void)close(fd);
    return failed == 0 ? ERRC_OK : error_set_sys(e, failed, "cannot sync folder '%s'", path);
}

static enum errc fallocate_mode(struct env_file *file, int mode, uint64_t offset, uint64_t len, const char *what,
                                struct error *e)
{
    int failed;
    bool has_asked = false;
    do {
        failed = fallocate(file->fd, mode, (off_t)offset, (off_t)len) == 0 ? 0 : errno;
    } while (may_repeat(failed, file->path, &has_asked));
    if (failed == EOPNOTSUPP || failed == ENOSYS) {
        return error_set(e, ERRC_UNSUPPORTED, "the file system cannot %s", what);
    }
    return failed == 0 ? ERRC_OK : error_set_sys(e, failed, "cannot %s", what);
}

static enum errc real_fallocate(struct env *env, struct env_file *file, uint64_t offset, uint64_t len,
                                struct error *e)
{
    (void)env;
    return fallocate_mode(file, FALLOC_FL_KEEP_SIZE, offset, len, "reserve space", e);
}

static enum errc real_punch_hole(struct env *env, struct env_file *file, uint64_t offset, uint64_t len,
                                 struct error *e)
{
    (void)env;
    return fallocate_mode(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, len, "release space", e);
}

static enum errc real_truncate(struct env *env, struct env_file *file, uint64_t size, struct error *e)
{
    (void)env;
    int failed;
    do {
        failed = ftruncate(file->fd, (off_t)size) == 0 ? 0 : errno;
    } while (failed == EINTR);
    return failed == 0 ? ERRC_OK : error_set_sys(e, failed, "cannot set the size of a file");
}

static struct env_stat stat_of(const struct stat *st)
{
    return (struct env_stat){
        .device = st->st_dev,
        .inode = st->st_ino,
        .size = (uint64_t)st->st_size,
        .allocated_bytes = (uint64_t)st->st_blocks * 512u,
        .is_dir = S_ISDIR(st->st_mode),
        .mode = st->st_mode & 07777u,
    };
}

static enum errc real_stat_file(struct env *env, struct env_file *file, struct env_stat *ret, struct error *e)
{
    (void)env;
    struct stat st;
    if (fstat(file->fd, &st) != 0) {
        return error_set_sys(e, errno, "cannot stat a file");
    }
    *ret = stat_of(&st);
    return ERRC_OK;
}

static enum errc real_stat_path(struct env *env, const char *path, struct env_stat *ret, struct error *e)
{
    (void)env;
    struct stat st;
    if (stat(path, &st) != 0) {
        return error_set_sys(e, errno, "cannot stat '%s'", path);
    }
    *ret = stat_of(&st);
    return ERRC_OK;
}

static enum errc real_space(struct env *env, const char *path, struct env_space *ret, struct error *e)
{
    (void)env;
    struct statfs st;
    if (statfs(path, &st) != 0) {
        return error_set_sys(e, errno, "cannot read the free space of '%s'", path);
    }
    *ret = (struct env_space){
        .total_bytes = (uint64_t)st.f_blocks * (uint64_t)st.f_frsize,
        .free_bytes = (uint64_t)st.f_bavail * (uint64_t)st.f_frsize,
        .pins_extents = (uint32_t)st.f_type == BTRFS_SUPER_MAGIC,
    };
    dir_limit_apply(path, ret);
    return ERRC_OK;
}

/* Unlike syncfs(), this does not write out the files of other programs. If it fails, btrfs commits by itself within 30 seconds. */
static void real_commit_frees(struct env *env, const char *path)
{
    (void)env;
    uint64_t transaction = 0;
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    if (ioctl(fd, BTRFS_IOC_START_SYNC, &transaction) == 0) {
        (void)ioctl(fd, BTRFS_IOC_WAIT_SYNC, &transaction);
    }
    (void)close(fd);
}

static enum errc real_rename(struct env *env, const char *source, const char *target, struct error *e)
{
    (void)env;
    return rename(source, target) == 0 ? ERRC_OK
                                       : error_set_sys(e, errno, "cannot rename '%s' to '%s'", source, target);
}

static enum errc real_link(struct env *env, const char *source, const char *target, struct error *e)
{
    (void)env;
    return link(source, target) == 0 ? ERRC_OK : error_set_sys(e, errno, "cannot link '%s' to '%s'", source, target);
}

static enum errc real_unlink(struct env *env, const char *path, struct error *e)
{
    (void)env;
    return unlink(path) == 0 ? ERRC_OK : error_set_sys(e, errno, "cannot remove '%s'", path);
}

static enum errc real_mkdir(struct env *env, const char *path, struct error *e)
{
    (void)env;
    int failed;
    bool has_asked = false;
    do {
        failed = mkdir(path, 0700) == 0 ? 0 : errno;
    } while (may_repeat(failed, path, &has_asked));
    return failed == 0 ? ERRC_OK : error_set_sys(e, failed, "cannot create folder '%s'", path);
}

static enum errc real_rmdir(struct env *env, const char *path, struct error *e)
{
    (void)env;
    return rmdir(path) == 0 ? ERRC_OK : error_set_sys(e, errno, "cannot remove folder '%s'", path);
}

static enum errc real_list(struct env *env, const char *path, void (*visit)(void *data, const char *name),
                           void *data, struct error *e)
{
    (void)env;
    const int fd = open_quietly(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;
    if (dir == NULL) {
        const enum errc rc = error_set_sys(e, errno, "cannot list '%s'", path);
        if (fd >= 0) {
            (void)close(fd);
        }
        return rc;
    }
    const struct dirent *entry;
    errno = 0;
    while ((entry = readdir(dir)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            visit(data, entry->d_name);
        }
        errno = 0;
    }
    int failed = errno;
    (void)closedir(dir);
    return failed == 0 ? ERRC_OK : error_set_sys(e, failed, "cannot list '%s'", path);
}

static enum errc real_lock(struct env *env, struct env_file *file, struct error *e)
{
    (void)env;
    int failed;
    do {
        failed = flock(file->fd, LOCK_EX | LOCK_NB) == 0 ? 0 : errno;
    } while (failed == EINTR);
    if (failed == EWOULDBLOCK) {
        return error_set(e, ERRC_CONFLICT, "another process holds the lock");
    }
    if (failed == ENOLCK || failed == ENOSYS || failed == EOPNOTSUPP) {
        return error_set(e, ERRC_IO, "the file system has no locks, which Cairn needs: mount it with locks, or use a local one");
    }
    return failed == 0 ? ERRC_OK : error_set_sys(e, failed, "cannot lock a file");
}

struct env *env_real(void)
{
    static const struct env_vt vt = {
        .now_ns = real_now_ns,
        .wall_ms = real_wall_ms,
        .random = real_random,
        .executor_create = executor_threads_create,
        .open = real_open,
        .close = real_close,
        .pread = real_pread,
        .pread_nowait = real_pread_nowait,
        .pwritev = real_pwritev,
        .fdatasync = real_fdatasync,
        .fsync_dir = real_fsync_dir,
        .fallocate = real_fallocate,
        .punch_hole = real_punch_hole,
        .truncate = real_truncate,
        .stat_file = real_stat_file,
        .stat_path = real_stat_path,
        .space = real_space,
        .commit_frees = real_commit_frees,
        .rename = real_rename,
        .link = real_link,
        .unlink = real_unlink,
        .mkdir = real_mkdir,
        .rmdir = real_rmdir,
        .list = real_list,
        .lock = real_lock,
    };
    static struct env env = { &vt };
    return &env;
}
