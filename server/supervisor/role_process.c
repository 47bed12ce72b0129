#include "server/supervisor/role_process.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/start/stop_watch.h"
#include "server/supervisor/peers/peer_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define BACKOFF_FIRST_MS    250u
#define BACKOFF_DOUBLINGS   6
#define HEALTHY_AFTER_NS    UINT64_C(60000000000)
#define STOP_MS             (STOP_WATCH_MS + 5000) /* a role ends itself before that, and says what it was waiting for */
#define STOP_POLL_US        10000
#define EXIT_CANNOT_EXECUTE 126

const char *role_name(enum child_role role)
{
    static const char *const names[CHILD_COUNT] = { "gateway", "storage-node", "metadata" };
    return names[role];
}

bool role_is_ready(const struct role_process *process)
{
    return process->pid != 0 && atomic_load(&process->shared->is_ready);
}

bool role_is_due(const struct role_process *process)
{
    return process->pid == 0 && peer_deadline_ns(0) >= process->due_ns;
}

/* Only the supervisor talks to systemd. Borrows the texts. */
static char **environment_make(char *added)
{
    size_t count = 0;
    while (environ[count] != NULL) {
        count++;
    }
    char **variables = mem_zalloc((count + 2) * sizeof(*variables)), **next = variables;
    *next++ = added;
    for (size_t i = 0; i < count; i++) {
        if (!slice_starts(slice_str(environ[i]), slice_str("NOTIFY_SOCKET="))) {
            *next++ = environ[i];
        }
    }
    return variables;
}

/* After fork() in a process with threads, so it makes only system calls. */
static _Noreturn void child_execute(pid_t parent, int fd, char **argv, char **variables)
{
    if (open("/dev/tty", O_RDONLY | O_CLOEXEC) >= 0) {
        (void)setsid(); /* Ctrl-C must reach only the supervisor, which stops the roles in order */
    }
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent && fcntl(fd, F_SETFD, 0) == 0) {
        (void)execve("/proc/self/exe", argv, variables); /* this very program, even if an upgrade has replaced the file */
    }
    _exit(EXIT_CANNOT_EXECUTE);
}

static void exit_note(struct role_process *process, bool has_succeeded)
{
    if (peer_deadline_ns(0) - process->started_ns > HEALTHY_AFTER_NS) {
        process->failures = 0;
    }
    process->failures = has_succeeded ? 0 : process->failures + 1;
    process->has_succeeded = has_succeeded;
    process->due_ns = peer_deadline_ns(BACKOFF_FIRST_MS << (process->failures < BACKOFF_DOUBLINGS ? process->failures : BACKOFF_DOUBLINGS));
    supervision_destroy(process->shared);
    process->shared = NULL;
    process->pid = 0;
    process->is_killed = false;
}

void role_start(struct role_processes *roles, enum child_role role, struct supervision *shared, int fd)
{
    struct role_process *process = &roles->of[role];
    ASSERT(process->pid == 0);
    char **argv = mem_zalloc(((size_t)roles->argc + 2) * sizeof(*argv));
    argv[0] = mem_format("cairn (%s)", server_command_name(shared->command));
    memcpy(argv + 1, roles->argv, (size_t)roles->argc * sizeof(*argv));
    char **variables = environment_make(mem_format(SUPERVISION_VARIABLE "=%d", fd));
    const pid_t parent = getpid();
    (void)pthread_mutex_lock(&roles->lock);
    process->shared = shared;
    process->started_ns = peer_deadline_ns(0);
    process->pid = fork();
    if (process->pid == 0) {
        child_execute(parent, fd, argv, variables);
    }
    if (process->pid < 0) {
        LOG_ERROR(log_event("role_failed"), log_text("role", role_name(role)), log_text("error", strerror(errno)));
        exit_note(process, false);
    }
    (void)pthread_mutex_unlock(&roles->lock);
    (void)close(fd);
    mem_free(variables[0]);
    mem_free(variables);
    mem_free(argv[0]);
    mem_free(argv);
}

static bool exit_is_failure(const struct role_process *process, int status)
{
    return status != 0 && !(process->is_killed && WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
}

static void failure_log(enum child_role role, int status)
{
    char *text =
        WIFSIGNALED(status) ? mem_format("killed by signal %d", WTERMSIG(status)) : mem_format("exit status %d", WEXITSTATUS(status));
    LOG_ERROR(log_event("role_failed"), log_text("role", role_name(role)), log_text("error", text));
    mem_free(text);
}

/* As the first process of a container, it also inherits the orphans of health checks. */
void roles_reap(struct role_processes *roles)
{
    int status = 0;
    (void)pthread_mutex_lock(&roles->lock);
    for (pid_t pid = waitpid(-1, &status, WNOHANG); pid > 0; pid = waitpid(-1, &status, WNOHANG)) {
        for (enum child_role role = 0; role < CHILD_COUNT; role++) {
            if (roles->of[role].pid != pid) {
                continue;
            }
            if (exit_is_failure(&roles->of[role], status)) {
                failure_log(role, status);
            }
            roles->of[role].may_blame_data = WIFSIGNALED(status) ? WTERMSIG(status) != SIGKILL : WEXITSTATUS(status) == EXIT_FAILURE;
            exit_note(&roles->of[role], status == 0);
        }
    }
    (void)pthread_mutex_unlock(&roles->lock);
}

void role_signal(struct role_processes *roles, enum child_role role, int number)
{
    (void)pthread_mutex_lock(&roles->lock);
    if (roles->of[role].pid != 0) {
        roles->of[role].is_killed |= number == SIGKILL;
        (void)kill(roles->of[role].pid, number);
    }
    (void)pthread_mutex_unlock(&roles->lock);
}

static bool stops_cleanly(enum child_role role, const struct role_process *process)
{
    const uint64_t deadline_ns = peer_deadline_ns(STOP_MS);
    int status = 0;
    (void)kill(process->pid, SIGTERM);
    while (waitpid(process->pid, &status, WNOHANG) == 0) {
        if (peer_deadline_ns(0) > deadline_ns) {
            LOG_ERROR(log_event("role_failed"), log_text("role", role_name(role)), log_text("error", "it does not stop"));
            return false;
        }
        (void)usleep(STOP_POLL_US);
    }
    if (exit_is_failure(process, status)) {
        failure_log(role, status);
        return false;
    }
    return true;
}

/* The lock is never released, so nothing starts again. The supervisor's own writes are atomic, and may be cut off anywhere. */
_Noreturn void roles_stop_and_exit(struct role_processes *roles, int status)
{
    (void)pthread_mutex_lock(&roles->lock);
    for (enum child_role role = 0; role < CHILD_COUNT; role++) {
        if (roles->of[role].pid != 0 && !stops_cleanly(role, &roles->of[role]) && status == 0) {
            status = 1;
        }
    }
    _exit(status);
}
