/*
 * budget_counters - counts what each thread of a process allocates, copies and syncs. A library to be preloaded, for tests only.
 *
 * The counts stand in the file that CAIRN_COUNTERS names: rows of native 64-bit numbers as struct row has them, one for each
 * thread that ever counted. Whoever maps the file sees them grow. Without that variable the library counts for nobody.
 *
 * Counted are calls from outside the C library: not what it does within itself, and not a copy so small that the compiler
 * wrote it in place.
 *
 * The library also stops the monotonic clocks for good once the first byte of the file CAIRN_CLOCK_STOP is not zero. No timer fires after
 * that, so whatever is counted was caused by a request, however long the request takes.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define ROWS 1024u /* threads beyond share the last row */
#define SECOND_NS 1000000000
#define UPTIME_SECONDS_MAX 1000000000 /* a later deadline is one of the wall clock */

enum counter { ALLOCATIONS, COPIED_BYTES, SYNCS, COUNTERS };

struct row {
    atomic_uint_fast64_t thread; /* its id in the kernel; 0: the row is free */
    atomic_uint_fast64_t counts[COUNTERS];
};

static struct row nobody;
static struct row *rows; /* of the file, once it is there */
static const atomic_uchar *clock_stop;
static _Thread_local struct row *own __attribute__((tls_model("initial-exec")));
static _Thread_local int full_socket __attribute__((tls_model("initial-exec"))) = -1;

/* The allocator under its other names: dlsym() itself allocates. */
void *__libc_malloc(size_t bytes);
void *__libc_calloc(size_t count, size_t bytes);
void *__libc_realloc(void *p, size_t bytes);
void *__libc_memalign(size_t alignment, size_t bytes);

static void *map_file(const char *variable, size_t bytes)
{
    const char *path = getenv(variable);
    int fd = path != NULL ? open(path, O_RDWR | O_CLOEXEC) : -1;
    if (fd < 0) {
        return NULL;
    }
    void *shared = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    (void)close(fd);
    return shared != MAP_FAILED ? shared : NULL;
}

__attribute__((constructor)) static void counters_open(void)
{
    rows = map_file("CAIRN_COUNTERS", ROWS * sizeof(struct row));
    clock_stop = map_file("CAIRN_CLOCK_STOP", sizeof(*clock_stop));
}

static struct row *row_take(void)
{
    uint_fast64_t thread = (uint_fast64_t)gettid();
    for (unsigned i = 0; i < ROWS - 1; i++) {
        uint_fast64_t free_row = 0;
        if (atomic_compare_exchange_strong(&rows[i].thread, &free_row, thread)) {
            return &rows[i];
        }
    }
    return &rows[ROWS - 1];
}

static void count(enum counter counter, size_t by)
{
    if (own == NULL) {
        own = rows != NULL ? row_take() : NULL;
    }
    struct row *row = own != NULL ? own : &nobody;
    (void)atomic_fetch_add_explicit(&row->counts[counter], by, memory_order_relaxed);
}

void *malloc(size_t bytes)
{
    count(ALLOCATIONS, 1);
    return __libc_malloc(bytes);
}

void *calloc(size_t number, size_t bytes)
{
    count(ALLOCATIONS, 1);
    return __libc_calloc(number, bytes);
}

void *realloc(void *p, size_t bytes)
{
    count(ALLOCATIONS, 1);
    return __libc_realloc(p, bytes);
}

void *memalign(size_t alignment, size_t bytes)
{
    count(ALLOCATIONS, 1);
    return __libc_memalign(alignment, bytes);
}

void *aligned_alloc(size_t alignment, size_t bytes)
{
    return memalign(alignment, bytes);
}

int posix_memalign(void **ret_p, size_t alignment, size_t bytes)
{
    void *p = memalign(alignment, bytes);
    if (p == NULL) {
        return ENOMEM;
    }
    *ret_p = p;
    return 0;
}

typedef void *copy_call(void *target, const void *source, size_t bytes);

/* One for both: memmove() may do whatever memcpy() may. */
static void *copy(void *target, const void *source, size_t bytes)
{
    static _Atomic(copy_call *) real;
    copy_call *call = atomic_load_explicit(&real, memory_order_relaxed);
    if (call == NULL) {
        call = (copy_call *)(uintptr_t)dlsym(RTLD_NEXT, "memmove");
        atomic_store_explicit(&real, call, memory_order_relaxed);
    }
    count(COPIED_BYTES, bytes);
    return call(target, source, bytes);
}

void *memcpy(void *target, const void *source, size_t bytes)
{
    return copy(target, source, bytes);
}

void *memmove(void *target, const void *source, size_t bytes)
{
    return copy(target, source, bytes);
}

void *__memcpy_chk(void *target, const void *source, size_t bytes, size_t room);
void *__memmove_chk(void *target, const void *source, size_t bytes, size_t room);

void *__memcpy_chk(void *target, const void *source, size_t bytes, size_t room)
{
    return bytes <= room ? copy(target, source, bytes) : (abort(), NULL);
}

void *__memmove_chk(void *target, const void *source, size_t bytes, size_t room)
{
    return __memcpy_chk(target, source, bytes, room);
}

static int sync_real(const char *name, int fd)
{
    int (*call)(int) = (int (*)(int))(uintptr_t)dlsym(RTLD_NEXT, name);
    count(SYNCS, 1);
    return call(fd);
}

int fsync(int fd)
{
    return sync_real("fsync", fd);
}

int fdatasync(int fd)
{
    return sync_real("fdatasync", fd);
}

/* How often a socket is full depends on the client's speed. The rest of a partial send therefore goes out by writev(), which meters.py
 * does not count. */
ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
    size_t bytes = 0;
    for (size_t i = 0; i < message->msg_iovlen; i++) {
        bytes += message->msg_iov[i].iov_len;
    }
    ssize_t sent = fd == full_socket ? writev(fd, message->msg_iov, (int)message->msg_iovlen) : syscall(SYS_sendmsg, fd, message, flags);
    full_socket = sent == (ssize_t)bytes ? -1 : fd;
    return sent;
}

/* ---- the clock ---- */

typedef int clock_call(clockid_t clock, struct timespec *ret_time);

static bool clock_is_stopped(void)
{
    return clock_stop != NULL && atomic_load(clock_stop) != 0;
}

static int clock_real(clockid_t clock, struct timespec *ret_time)
{
    static _Atomic(clock_call *) real;
    clock_call *call = atomic_load_explicit(&real, memory_order_relaxed);
    if (call == NULL) {
        call = (clock_call *)(uintptr_t)dlsym(RTLD_NEXT, "clock_gettime");
        atomic_store_explicit(&real, call, memory_order_relaxed);
    }
    return call(clock, ret_time);
}

/* A clock stops at the latest time that any thread was told, so it never runs backwards. */
int clock_gettime(clockid_t clock, struct timespec *ret_time)
{
    static _Atomic(int64_t) latest[CLOCK_BOOTTIME + 1];
    int rc = clock_real(clock, ret_time);
    if (rc != 0 || clock_stop == NULL || (clock != CLOCK_MONOTONIC && clock != CLOCK_MONOTONIC_COARSE && clock != CLOCK_BOOTTIME)) {
        return rc;
    }
    int64_t now_ns = clock_is_stopped() ? 0 : ret_time->tv_sec * SECOND_NS + ret_time->tv_nsec;
    int64_t told_ns = atomic_load(&latest[clock]);
    while (told_ns < now_ns && !atomic_compare_exchange_weak(&latest[clock], &told_ns, now_ns)) {
    }
    told_ns = told_ns < now_ns ? now_ns : told_ns;
    *ret_time = (struct timespec){ told_ns / SECOND_NS, told_ns % SECOND_NS };
    return 0;
}

/*
 * The kernel's clock goes on, so threads and loops that wait for a timer must wait without a time-out. This includes deadlines of the
 * wall clock: RocksDB's timer thread uses those, and wakes about once a second on a store with many disks.
 */
int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *until)
{
    clockid_t clock = until->tv_sec < UPTIME_SECONDS_MAX ? CLOCK_MONOTONIC : CLOCK_REALTIME;
    return clock_is_stopped() ? pthread_cond_wait(condition, mutex) : pthread_cond_clockwait(condition, mutex, clock, until);
}

int epoll_wait(int fd, struct epoll_event *events, int count_max, int timeout_ms)
{
    return epoll_pwait(fd, events, count_max, timeout_ms > 0 && clock_is_stopped() ? -1 : timeout_ms, NULL);
}
