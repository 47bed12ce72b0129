/* Preloaded into a server: a mock of hard disks. Each directory .../slow/dN serves one sync or read at a time, and slowly. */
#undef _FORTIFY_SOURCE /* it defines pread inline */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define DISK_PREFIX "/slow/d"
#define DISKS_MAX   10
#define SYNC_US     25000
#define READ_US     8000

static pthread_mutex_t busy[DISKS_MAX];

static void disk_occupy(int fd, useconds_t duration_us)
{
    char link[64];
    char target[PATH_MAX] = "";
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    const char *disk = readlink(link, target, sizeof(target) - 1) > 0 ? strstr(target, DISK_PREFIX) : NULL;
    if (disk == NULL) {
        return;
    }
    pthread_mutex_t *lock = &busy[(unsigned char)disk[strlen(DISK_PREFIX)] % DISKS_MAX];
    (void)pthread_mutex_lock(lock);
    (void)usleep(duration_us);
    (void)pthread_mutex_unlock(lock);
}

int fsync(int fd)
{
    disk_occupy(fd, SYNC_US);
    return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fildes)
{
    disk_occupy(fildes, SYNC_US);
    return (int)syscall(SYS_fdatasync, fildes);
}

ssize_t pread(int fd, void *buf, size_t nbytes, off_t offset)
{
    disk_occupy(fd, READ_US);
    return syscall(SYS_pread64, fd, buf, nbytes, offset);
}
