/*
 * dir_access - the only way to this machine's directories, so that a disk that hangs does not stop the supervisor. Thread: main.
 *
 * A directory has one call at a time. While that is late, the directory's facts are stale. After DIR_HUNG_S it counts as a failed disk,
 * until the call returns or another disk is mounted there.
 */
#ifndef SERVER_SUPERVISOR_DIR_ACCESS_H
#define SERVER_SUPERVISOR_DIR_ACCESS_H

#include "server/supervisor/supervisor.h"

#define DIR_HUNG_S 20

/* Reads the facts of all directories. It waits a second at most. */
void dir_access_look(struct supervisor *supervisor);
/* The same, but it waits until none is stale. */
void dir_access_settle(struct supervisor *supervisor);

/*
 * Runs on another thread, with a copy of the data. `path` leads to the disk that `dir` describes, even if it is unmounted meanwhile;
 * dir->path is for messages. That does not hold for a directory that the work creates, or without /proc.
 */
typedef enum errc dir_work(const struct dir_facts *dir, const char *path, void *data, struct error *e);
/*
 * Waits for a late call, runs the work, copies the data back, and reads the directory's facts again.
 * Errors: those of the work; CONFLICT, the directory is no longer what its facts say, and nothing was done; TIMEOUT, the outcome is
 * unknown.
 */
MUST_CHECK enum errc dir_access_run(struct supervisor *supervisor, const struct dir_facts *dir, dir_work *work, void *data, size_t bytes,
                                    struct error *e);

#endif
