#include "tests/sim/lib/seed_watch.h"

#include "common/base/assert.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* A seed that hangs must end before ctest's limit of 900 s, which would kill the parent too. */
#define SEED_SECONDS_MAX 300

struct progress {
    uint64_t first, count, seed;
    bool is_in_seed;
};

static struct progress *progress; /* One for each simulation, in shared memory. */
static pid_t child;

/* Ends a command with the other variables that change what a seed does, and with the program. */
static void command_finish(void)
{
    static const char *const variables[] = { "CLUSTER_FAULTS", "CLUSTER_MOVE", "CLUSTER_VERSIONS" };
    for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]); i++) {
        const char *value = getenv(variables[i]);
        if (value != NULL) {
            (void)fprintf(stderr, " %s=%s", variables[i], value);
        }
    }
    char path[PATH_MAX];
    const char *program = realpath("/proc/self/exe", path) != NULL ? path : program_invocation_name;
    (void)fprintf(stderr, strchr(program, ' ') != NULL ? " '%s'\n" : " %s\n", program);
}

static bool failed_seeds_print(void)
{
    bool has_printed = false;
    for (unsigned i = 0; i < SIMULATION_COUNT; i++) {
        if (!progress[i].is_in_seed) {
            continue;
        }
        (void)fprintf(stderr, "replay: %s=%" PRIu64, simulation_rows[i].replay_variable, progress[i].seed);
        command_finish();
        (void)fprintf(stderr, "To keep this seed, add the line \"%s %" PRIu64 " <what it found>\" to " RECORDED_SEEDS_FILE ".\n",
                      simulation_rows[i].name, progress[i].seed);
        has_printed = true;
    }
    return has_printed;
}

static void ranges_print(void)
{
    for (unsigned i = 0; i < SIMULATION_COUNT; i++) {
        if (progress[i].count == 0) {
            continue;
        }
        (void)fprintf(stderr, "No seed of %s was running at the failure. Its range can be repeated, with a leak check after each seed.\n",
                      simulation_rows[i].name);
        (void)fprintf(stderr, "repeat: CAIRN_SIMULATION=%s CAIRN_FIRST_SEED=%" PRIu64 " %s=%" PRIu64, simulation_rows[i].name,
                      progress[i].first, simulation_rows[i].count_variable, progress[i].count);
        command_finish();
    }
}

static void signal_forward(int number)
{
    (void)kill(child, number);
}

static _Noreturn void child_await(void)
{
    int status = 0;
    (void)signal(SIGTERM, signal_forward);
    const long ended = TEMP_FAILURE_RETRY(waitpid(child, &status, 0));
    ASSERT(ended == child);
    if (WIFSIGNALED(status)) {
        (void)fprintf(stderr, "The tests ended with a signal: %s.\n",
                      WTERMSIG(status) == SIGALRM ? "a seed exceeded its time limit" : strsignal(WTERMSIG(status)));
    }
    if (!failed_seeds_print() && status != 0) {
        ranges_print();
    }
    _exit(WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status));
}

void seed_watch_start(void)
{
    progress = mmap(NULL, SIMULATION_COUNT * sizeof(*progress), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ASSERT(progress != MAP_FAILED);
    const pid_t parent = getpid();
    child = fork();
    ASSERT(child >= 0);
    if (child > 0) {
        child_await();
    }
    /* Whoever kills the program knows only the parent. */
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent) {
        _exit(1);
    }
}

void seed_watch_range(enum simulation simulation, uint64_t first, uint64_t count)
{
    if (progress == NULL) {
        return;
    }
    progress[simulation].first = first;
    progress[simulation].count = count;
}

void seed_watch_enter(enum simulation simulation, uint64_t seed)
{
    if (progress == NULL) {
        return;
    }
    progress[simulation].seed = seed;
    progress[simulation].is_in_seed = true;
    (void)alarm(SEED_SECONDS_MAX);
}

void seed_watch_leave(enum simulation simulation)
{
    if (progress == NULL) {
        return;
    }
    progress[simulation].is_in_seed = false;
    (void)alarm(0);
}
