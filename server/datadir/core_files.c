#include "server/datadir/core_files.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

/* '|': a program gets the dump, '@': a socket. Neither is held to a limit of 0. */
static char pattern_kind(void)
{
    char first = '\0';
    int fd = open("/proc/sys/kernel/core_pattern", O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        first = read(fd, &first, 1) == 1 ? first : '\0';
        (void)close(fd);
    }
    return first;
}

static bool memory_leave_out(void)
{
    int fd = open("/proc/self/coredump_filter", O_WRONLY | O_CLOEXEC);
    bool written = fd >= 0 && write(fd, "0", 1) == 1;
    if (fd >= 0) {
        (void)close(fd);
    }
    return written;
}

/* Linux pipes nothing where the limit is 1. Where that does not help, a dump is made, of no memory. */
void core_files_forbid(void)
{
    const char *wanted = getenv("CAIRN_CORE_DUMPS");
    struct rlimit limit;
    if ((wanted != NULL && strcmp(wanted, "on") == 0) || getrlimit(RLIMIT_CORE, &limit) != 0) {
        return;
    }
    char kind = pattern_kind();
    limit.rlim_cur = kind == '|' && limit.rlim_max > 0 ? 1 : 0;
    (void)setrlimit(RLIMIT_CORE, &limit); /* never refused below the hard limit */
    if (kind == '@' || (kind == '|' && limit.rlim_cur == 0)) {
        (void)memory_leave_out();
    }
}
