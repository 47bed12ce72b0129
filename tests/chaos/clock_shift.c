/*
 * clock_shift - preloaded into a process: its wall clock is CLOCK_SHIFT_S seconds ahead. The monotonic clock is left alone, as it is
 * on a machine whose clock was set wrong. If CLOCK_SHIFT_FILE is set, the clock is ahead only while that file exists.
 *
 * Debian's libfaketime does not do: with it every wait on a condition of the monotonic clock ends at once (seen with 0.9.10: the
 * watch over a stop ended a server after 0 of its 100 seconds).
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *ret);
int gettimeofday(struct timeval *restrict ret, void *restrict zone);
time_t time(time_t *ret);

static time_t shift(void)
{
    const char *text = getenv("CLOCK_SHIFT_S");
    return text != NULL ? (time_t)strtoll(text, NULL, 10) : 0;
}

static bool is_shifted(void)
{
    const char *path = getenv("CLOCK_SHIFT_FILE");
    const int before = errno;
    const bool is_on = path == NULL || access(path, F_OK) == 0;
    errno = before;
    return is_on;
}

int clock_gettime(clockid_t clock, struct timespec *ret)
{
    static int (*real)(clockid_t clock, struct timespec *ret);
    static time_t ahead;
    if (real == NULL) { /* two threads at once find the same */
        ahead = shift();
        real = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
    }
    int rc = real(clock, ret);
    if (rc == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) && is_shifted()) {
        ret->tv_sec += ahead;
    }
    return rc;
}

int gettimeofday(struct timeval *restrict ret, void *restrict zone)
{
    struct timespec now;
    (void)zone;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    *ret = (struct timeval){ now.tv_sec, now.tv_nsec / 1000 };
    return 0;
}

time_t time(time_t *ret)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (ret != NULL) {
        *ret = now.tv_sec;
    }
    return now.tv_sec;
}
