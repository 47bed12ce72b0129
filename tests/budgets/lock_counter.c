/*
 * Linked into a test build of the program: records each mutex, read-write lock and spin lock that is taken, by Cairn or by a library.
 * The file $CAIRN_LOCK_LOG holds a struct lock_log. It does not see the C library's internal locks, nor those that a library builds from
 * atomic instructions.
 */
#include "tests/budgets/lock_counter.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#undef spin_lock_take

#define ENTRY_COUNT (1u << 20)

struct lock_log {
    _Atomic uint64_t count;
    struct lock_entry {
        uint64_t thread, lock, caller;
    } entries[ENTRY_COUNT]; /* a ring */
};

static struct lock_log *lock_log;

__attribute__((constructor)) static void log_open(void)
{
    const char *path = getenv("CAIRN_LOCK_LOG");
    if (path == NULL) { /* not the process that is measured */
        return;
    }
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    lock_log = mmap(NULL, sizeof(*lock_log), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (lock_log == MAP_FAILED) {
        abort();
    }
    (void)close(fd);
}

static void record(uintptr_t lock, const void *caller)
{
    static _Thread_local pid_t thread;
    if (lock_log == NULL) { /* the constructors of libraries run first */
        return;
    }
    thread = thread != 0 ? thread : gettid();
    const uint64_t number = atomic_fetch_add(&lock_log->count, 1);
    lock_log->entries[number % ENTRY_COUNT] = (struct lock_entry){ (uint64_t)thread, lock, (uintptr_t)caller };
}

void counted_spin_lock_take(struct spin_lock *lock)
{
    record((uintptr_t)lock, __builtin_return_address(0));
    spin_lock_take(lock);
}

#define COUNTED(name, lock_pointer)                                                                                                        \
    int name(lock_pointer lock)                                                                                                            \
    {                                                                                                                                      \
        static _Atomic uintptr_t real;                                                                                                     \
        if (real == 0) {                                                                                                                   \
            real = (uintptr_t)dlsym(RTLD_NEXT, #name);                                                                                     \
        }                                                                                                                                  \
        record((uintptr_t)lock, __builtin_return_address(0));                                                                              \
        return ((int (*)(lock_pointer))real)(lock);                                                                                        \
    }

COUNTED(pthread_mutex_lock, pthread_mutex_t *)
COUNTED(pthread_mutex_trylock, pthread_mutex_t *)
COUNTED(pthread_rwlock_rdlock, pthread_rwlock_t *)
COUNTED(pthread_rwlock_wrlock, pthread_rwlock_t *)
COUNTED(pthread_spin_lock, pthread_spinlock_t *)
