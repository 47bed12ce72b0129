/*
 * beacon - a TCP port that is open while something is true of a process, and says that in one line to whoever connects.
 *
 * It has no thread: callers are answered while its owner waits in beacon_wait(). For a probe that only connects the kernel answers.
 */
#ifndef TOOLS_CLI_BEACON_H
#define TOOLS_CLI_BEACON_H

#include "common/base/error.h"

#include <stdbool.h>

struct beacon {
    const char *address; /* ADDR:PORT; NULL: there is none, and it is never open */
    const char *line;
    int fd;              /* -1: closed */
};

/* Opens or closes the port; nothing if it is so already. */
MUST_CHECK enum errc beacon_set(struct beacon *beacon, bool open, struct error *e);
/* Returns after that time, whether it is open or not. */
void beacon_wait(const struct beacon *beacon, unsigned seconds);
/* Does the beacon at HOST:PORT say this line? A connection alone proves nothing: a proxy takes every one. */
bool beacon_says(const char *address, const char *line);

#endif
