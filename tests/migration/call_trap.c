/*
 * call_trap - kills the process, or makes a thread hang, at a chosen call. A library to be preloaded, for tests/migration/minio_freeing.py.
 *
 * The process dies before call TRAP_NUMBER of TRAP_CALL (sync, renameat or unlinkat), counting those whose path contains TRAP_TEXT.
 * While the file TRAP_HANG exists, opening any name that begins with "format.json" does not return.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static atomic_long seen_count;

static void call_count(const char *call, int fd, const char *name)
{
    char fd_path[32], buffer[PATH_MAX + NAME_MAX + 2] = "";
    const char *wanted_call = getenv("TRAP_CALL"), *text = getenv("TRAP_TEXT"), *number = getenv("TRAP_NUMBER");
    if (wanted_call == NULL || text == NULL || number == NULL || strcmp(call, wanted_call) != 0) {
        return;
    }
    (void)snprintf(fd_path, sizeof(fd_path), "/proc/self/fd/%d", fd);
    const ssize_t got = readlink(fd_path, buffer, PATH_MAX);
    const size_t len = got > 0 ? (size_t)got : 0;
    (void)snprintf(buffer + len, sizeof(buffer) - len, "/%s", name);
    if (strstr(buffer, text) != NULL && atomic_fetch_add(&seen_count, 1) + 1 == strtol(number, NULL, 10)) {
        (void)kill(getpid(), SIGKILL);
        (void)pause();
    }
}

int fsync(int fd)
{
    call_count("sync", fd, "");
    return ((int (*)(int))dlsym(RTLD_NEXT, "fsync"))(fd);
}

int fdatasync(int fd)
{
    call_count("sync", fd, "");
    return ((int (*)(int))dlsym(RTLD_NEXT, "fdatasync"))(fd);
}

int renameat(int from_fd, const char *from, int to_fd, const char *to)
{
    call_count("renameat", to_fd, to);
    return ((int (*)(int, const char *, int, const char *))dlsym(RTLD_NEXT, "renameat"))(from_fd, from, to_fd, to);
}

int unlinkat(int fd, const char *name, int flags)
{
    call_count("unlinkat", fd, name);
    return ((int (*)(int, const char *, int))dlsym(RTLD_NEXT, "unlinkat"))(fd, name, flags);
}

static void hang_if_asked(const char *name)
{
    const char *hang = getenv("TRAP_HANG");
    while (hang != NULL && strncmp(name, "format.json", strlen("format.json")) == 0 && access(hang, F_OK) == 0) {
        (void)usleep(10000);
    }
}

int openat(int fd, const char *name, int flags, ...)
{
    va_list arguments;
    va_start(arguments, flags);
    const mode_t mode = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(arguments, mode_t) : 0;
    va_end(arguments);
    hang_if_asked(name);
    return ((int (*)(int, const char *, int, ...))dlsym(RTLD_NEXT, "openat"))(fd, name, flags, mode);
}

/* What a fortified program calls instead. */
int fortified_openat(int fd, const char *name, int flags) __asm__("__openat_2");
int fortified_openat(int fd, const char *name, int flags)
{
    return openat(fd, name, flags, 0);
}
