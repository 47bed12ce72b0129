/*
 * slow_disk - makes reads of the files below one directory take long, as a failing disk does, or their syncs. A library to be
 * preloaded, for tests/bench/tail.py and tests/server/overload.py.
 *
 * CAIRN_SLOW_FILE names a file that holds "MILLISECONDS DIRECTORY" (of reads; with CAIRN_SLOW_SYNCS=1 of syncs instead). It is
 * looked at every 100 ms, so that a disk can become slow and well again under a running server. Nothing of the slow directory counts
 * as in memory: reads that may not wait say so. Once that file has been read, another with ".seen" after its name appears.
 */
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define LOOK_MS 100

static _Atomic unsigned slow_ms;
static bool syncs; /* set before there is a second thread */
static char slow_dir[PATH_MAX]; /* set before slow_ms, once */

static void sleep_ms(unsigned ms)
{
    struct timespec time = { ms / 1000, (long)(ms % 1000) * 1000000 };
    if (ms > 0) {
        (void)nanosleep(&time, NULL);
    }
}

static void seen_mark(const char *path)
{
    char name[PATH_MAX];
    (void)snprintf(name, sizeof(name), "%s.seen", path);
    FILE *file = fopen(name, "we");
    if (file != NULL) {
        (void)fclose(file);
    }
}

static void *look(void *path)
{
    for (;; sleep_ms(LOOK_MS)) {
        char dir[PATH_MAX];
        unsigned ms = 0;
        FILE *file = fopen(path, "re");
        if (file != NULL && fscanf(file, "%u %4095s", &ms, dir) == 2) {
            const bool is_first = slow_dir[0] == '\0';
            if (is_first) {
                memcpy(slow_dir, dir, sizeof(dir));
            }
            atomic_store(&slow_ms, ms);
            if (is_first) {
                seen_mark(path);
            }
        }
        if (file != NULL) {
            (void)fclose(file);
        }
    }
    return NULL;
}

__attribute__((constructor)) static void slow_open(void)
{
    char *path = getenv("CAIRN_SLOW_FILE");
    syncs = getenv("CAIRN_SLOW_SYNCS") != NULL;
    pthread_t thread;
    if (path != NULL && pthread_create(&thread, NULL, look, path) == 0) {
        (void)pthread_detach(thread);
    }
}

static unsigned delay_of(int fd, bool is_sync)
{
    unsigned ms = atomic_load(&slow_ms);
    char link[64];
    char path[PATH_MAX];
    if (ms == 0 || is_sync != syncs) {
        return 0;
    }
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    ssize_t len = readlink(link, path, sizeof(path));
    size_t dir_len = strlen(slow_dir);
    return len > (ssize_t)dir_len && memcmp(path, slow_dir, dir_len) == 0 && path[dir_len] == '/' ? ms : 0;
}

ssize_t pread(int fd, void *target, size_t len, off_t offset)
{
    static ssize_t (*real)(int, void *, size_t, off_t);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "pread64");
    }
    sleep_ms(delay_of(fd, false));
    return real(fd, target, len, offset);
}

ssize_t pread64(int fd, void *target, size_t len, off_t offset)
{
    return pread(fd, target, len, offset);
}

ssize_t preadv2(int fd, const struct iovec *parts, int count, off_t offset, int flags)
{
    static ssize_t (*real)(int, const struct iovec *, int, off_t, int);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "preadv64v2");
    }
    unsigned ms = delay_of(fd, false);
    if (ms > 0 && (flags & RWF_NOWAIT) != 0) {
        errno = EAGAIN;
        return -1;
    }
    sleep_ms(ms);
    return real(fd, parts, count, offset, flags);
}

ssize_t preadv64v2(int fd, const struct iovec *parts, int count, off_t offset, int flags)
{
    return preadv2(fd, parts, count, offset, flags);
}

int fdatasync(int fd)
{
    static int (*real)(int);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "fdatasync");
    }
    sleep_ms(delay_of(fd, true));
    return real(fd);
}
