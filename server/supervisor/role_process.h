/*
 * role_process - the supervisor's child processes.
 *
 * Only the main thread starts them, because the kernel kills a child when the thread that forked it ends. The lock lets the signal thread
 * stop them whatever the main thread is waiting for.
 */
#ifndef SERVER_SUPERVISOR_ROLE_PROCESS_H
#define SERVER_SUPERVISOR_ROLE_PROCESS_H

#include "server/config/supervision.h"
#include "server/supervisor/decisions/machine_facts.h"

#include <pthread.h>
#include <sys/types.h>

struct role_process {
    pid_t pid; /* 0: not running */
    struct supervision *shared;
    uint64_t started_ns, due_ns;
    unsigned failures;  /* in a row */
    bool has_succeeded; /* the last one exited with status 0 */
    bool may_blame_data; /* the last one failed, and neither for its configuration nor because it was killed */
    bool is_killed;      /* by the supervisor, so its end is not reported as a failure */
};

struct role_processes {
    pthread_mutex_t lock;
    int argc;
    char **argv;
    struct role_process of[CHILD_COUNT];
};

const char *role_name(enum child_role role); /* as in `cairn node list` */
bool role_is_ready(const struct role_process *process);
/* It is not running, and its back-off is over. */
bool role_is_due(const struct role_process *process);

/* Takes the memory and its descriptor. A failure is logged, and counts like an exit. */
void role_start(struct role_processes *roles, enum child_role role, struct supervision *shared, int fd);
void roles_reap(struct role_processes *roles);
/* Any thread, like the next. Nothing happens if the role is not running. */
void role_signal(struct role_processes *roles, enum child_role role, int number);
/* Stops each in turn, and ends this process. The status becomes 1 if a role does not stop cleanly. */
_Noreturn void roles_stop_and_exit(struct role_processes *roles, int status);

#endif
