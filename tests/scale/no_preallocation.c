/* Preloaded: a mock of a file system that cannot reserve space. Hundreds of nearly empty disks would otherwise take 64 MiB each. */
#include <errno.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <unistd.h>

#include <linux/falloc.h>

int fallocate(int fd, int mode, off_t offset, off_t len);
int fallocate64(int fd, int mode, off_t offset, off_t len) __attribute__((alias("fallocate")));

int fallocate(int fd, int mode, off_t offset, off_t len)
{
    if (mode != FALLOC_FL_KEEP_SIZE) {
        return (int)syscall(SYS_fallocate, fd, mode, offset, len);
    }
    errno = EOPNOTSUPP;
    return -1;
}
