/*
 * time_leap - preloaded into a process: hours pass in an instant, as if the machine had been suspended.
 *
 * The wall clock and CLOCK_BOOTTIME are ahead by as many seconds as the file TIME_LEAP_FILE has bytes. Timed waits end after a second
 * at most, as they always may, so that their threads notice.
 */
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define WALL_S_MIN 1000000000 /* an earlier deadline is by CLOCK_MONOTONIC */

static time_t leap_s(void)
{
    const char *path = getenv("TIME_LEAP_FILE");
    const int before = errno;
    struct stat file;
    const time_t seconds = path != NULL && stat(path, &file) == 0 ? file.st_size : 0;
    errno = before;
    return seconds;
}

int clock_gettime(clockid_t clock, struct timespec *ret)
{
    const int rc = (int)syscall(SYS_clock_gettime, clock, ret);
    if (rc == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_BOOTTIME)) {
        ret->tv_sec += leap_s();
    }
    return rc;
}

int pthread_cond_timedwait(pthread_cond_t *restrict condition, pthread_mutex_t *restrict mutex, const struct timespec *restrict until)
{
    int (*real)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *) = NULL;
    *(void **)&real = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
    if (until->tv_sec >= WALL_S_MIN) {
        return real(condition, mutex, &(struct timespec){ .tv_sec = until->tv_sec - leap_s(), .tv_nsec = until->tv_nsec });
    }
    struct timespec soon = { .tv_sec = 0 };
    (void)clock_gettime(CLOCK_MONOTONIC, &soon);
    if (until->tv_sec <= ++soon.tv_sec) {
        return real(condition, mutex, until);
    }
    const int rc = real(condition, mutex, &soon);
    return rc == ETIMEDOUT ? 0 : rc;
}
