/*
 * kill_at_rename - kills a process just before a chosen rename. A library to be preloaded, for tests/machines/founding_cases.py.
 *
 * Each rename appends a byte to the file RENAME_COUNT_FILE, so all threads and processes count together, which strace cannot do. The one
 * that reaches KILL_AT_RENAME dies. A supervisor's roles count only with KILL_ROLES_TOO.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static bool counts;

__attribute__((constructor)) static void process_judge(void)
{
    counts = getenv("CAIRN_SUPERVISION_FD") == NULL || getenv("KILL_ROLES_TOO") != NULL;
}

int rename(const char *from, const char *to)
{
    const char *path = getenv("RENAME_COUNT_FILE"), *chosen = getenv("KILL_AT_RENAME");
    const int fd = counts && path != NULL && chosen != NULL ? open(path, O_WRONLY | O_APPEND | O_CLOEXEC) : -1;
    if (fd >= 0) {
        if (write(fd, ".", 1) == 1 && lseek(fd, 0, SEEK_CUR) == strtol(chosen, NULL, 10)) {
            (void)raise(SIGKILL);
        }
        (void)close(fd);
    }
    return renameat(AT_FDCWD, from, AT_FDCWD, to);
}
