/*
 * Goal: a stop that hangs ends at its limit, with status 1 and a line that names the step; one that comes to its end is left alone.
 * Method: the stop is a child process, its log a pipe. It hangs in a system call, as with a disk that does not answer.
 */
#include "common/io/log.h"
#include "server/start/stop_watch.h"
#include "tests/lib/waiting.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define SHORT_MS 100
#define TEXT_BYTES 4096
#define FINE_STATUS 7
#define IN_LAST_STEP "in the last step\n"

/* Grows and shrinks with the number of threads. */
static nlink_t task_links(void)
{
    struct stat tasks;
    return stat("/proc/self/task", &tasks) == 0 ? tasks.st_nlink : 0;
}

static void child(int log_fd, bool hangs, uint64_t limit_ms)
{
    struct stop_watch watch;
    log_set_fd(log_fd);
    stop_watch_begin(&watch, limit_ms);
    stop_watch_step(&watch, "requests under way");
    stop_watch_step(&watch, "the disks");
    if (hangs && write(log_fd, IN_LAST_STEP, strlen(IN_LAST_STEP)) < 0) {
        abort();
    }
    while (hangs) {
        (void)pause();
    }
    nlink_t with_watch = task_links();
    stop_watch_end(&watch);
    WAIT_UNTIL(task_links() < with_watch); /* nobody is left who would end us */
    _exit(FINE_STATUS);
}

/* The exit status; the log is in text. */
static int run(bool hangs, uint64_t limit_ms, char text[TEXT_BYTES])
{
    int ends[2];
    int status = 0;
    size_t len = 0;
    assert_int_equal(pipe(ends), 0);
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        (void)alarm(PATIENCE_MS / 1000);
        child(ends[1], hangs, limit_ms);
    }
    (void)close(ends[1]);
    for (ssize_t n = 1; n > 0 && len + 1 < TEXT_BYTES; len += n > 0 ? (size_t)n : 0) {
        n = TEMP_FAILURE_RETRY(read(ends[0], text + len, TEXT_BYTES - 1 - len));
    }
    text[len] = '\0';
    (void)close(ends[0]);
    assert_int_equal(TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)), pid);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static void a_stop_that_hangs_is_cut_short(void **state)
{
    (void)state;
    char text[TEXT_BYTES] = "";
    /* On a slow machine the limit may pass before the child has reached the step in which it hangs. */
    for (uint64_t limit_ms = SHORT_MS; strstr(text, IN_LAST_STEP) == NULL; limit_ms *= 2) {
        assert_int_equal(run(true, limit_ms, text), 1);
    }
    assert_non_null(strstr(text, "event=stop_cut_short"));
    assert_non_null(strstr(text, "waits_for=\"the disks\""));
}

static void a_stop_that_ends_is_left_alone(void **state)
{
    (void)state;
    char text[TEXT_BYTES];
    assert_int_equal(run(false, NEVER_MS, text), FINE_STATUS);
    assert_string_equal(text, "");
}

static void without_a_watch_steps_are_nothing(void **state)
{
    (void)state;
    stop_watch_step(NULL, "the disks");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stop_that_hangs_is_cut_short),
        cmocka_unit_test(a_stop_that_ends_is_left_alone),
        cmocka_unit_test(without_a_watch_steps_are_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
