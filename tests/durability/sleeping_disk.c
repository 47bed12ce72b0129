/*
 * sleeping_disk - a library to be preloaded, which mocks disks that have spun down.
 *
 * The disk at DIR sleeps while the file DIR.asleep exists. The first sync of a file in it, or read of a segment, takes SPIN_UP_S and
 * removes that file. All others, in any process, wait until then. Other calls are taken to end in the page cache.
 */
#undef _FORTIFY_SOURCE /* it defines pread inline */

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/uio.h>
#include <unistd.h>

#define SPIN_UP_S 12 /* ten, and a margin that no watchdog's tick can miss */

/* Returns whether the file is on a sleeping disk, and has `part` in its path. */
static bool marker_find(int fd, const char *part, char marker[PATH_MAX])
{
    char link[64];
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    const ssize_t len = readlink(link, marker, PATH_MAX - sizeof(".asleep"));
    marker[len > 0 ? len : 0] = '\0';
    if (strstr(marker, part) == NULL) {
        return false;
    }
    for (char *slash = strrchr(marker, '/'); slash != NULL; slash = strrchr(marker, '/')) {
        memcpy(slash, ".asleep", sizeof(".asleep"));
        if (access(marker, F_OK) == 0) {
            return true;
        }
    }
    return false;
}

static void wake(int fd, const char *part)
{
    char marker[PATH_MAX];
    const int lock = marker_find(fd, part, marker) ? open(marker, O_RDONLY | O_CLOEXEC) : -1;
    if (lock < 0) {
        return;
    }
    if (TEMP_FAILURE_RETRY(flock(lock, LOCK_EX)) == 0 && access(marker, F_OK) == 0) {
        for (unsigned left_s = SPIN_UP_S; left_s > 0;) {
            left_s = sleep(left_s);
        }
        (void)unlink(marker);
    }
    (void)close(lock);
}

ssize_t pread(int fd, void *target, size_t len, off_t offset)
{
    ssize_t (*real)(int, void *, size_t, off_t) = NULL;
    *(void **)&real = dlsym(RTLD_NEXT, "pread64");
    wake(fd, "/segments/");
    return real(fd, target, len, offset);
}

ssize_t pread64(int fd, void *target, size_t len, off_t offset)
{
    return pread(fd, target, len, offset);
}

ssize_t preadv2(int fd, const struct iovec *parts, int count, off_t offset, int flags)
{
    ssize_t (*real)(int, const struct iovec *, int, off_t, int) = NULL;
    *(void **)&real = dlsym(RTLD_NEXT, "preadv64v2");
    char marker[PATH_MAX];
    if ((flags & RWF_NOWAIT) != 0 && marker_find(fd, "/segments/", marker)) {
        errno = EAGAIN;
        return -1;
    }
    wake(fd, "/segments/");
    return real(fd, parts, count, offset, flags);
}

ssize_t preadv64v2(int fd, const struct iovec *parts, int count, off_t offset, int flags)
{
    return preadv2(fd, parts, count, offset, flags);
}

int fdatasync(int fd)
{
    int (*real)(int) = NULL;
    *(void **)&real = dlsym(RTLD_NEXT, "fdatasync");
    wake(fd, "/");
    return real(fd);
}

int fsync(int fd)
{
    int (*real)(int) = NULL;
    *(void **)&real = dlsym(RTLD_NEXT, "fsync");
    wake(fd, "/");
    return real(fd);
}
