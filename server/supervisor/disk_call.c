#include "server/supervisor/disk_call.h"

#include "common/base/mem.h"

#include <pthread.h>
#include <stdalign.h>
#include <stdatomic.h>
#include <string.h>
#include <time.h>

#define NS_PER_S 1000000000

struct disk_call {
    atomic_uint holders; /* the caller and the thread */
    pthread_mutex_t lock;
    pthread_cond_t finished;
    bool is_finished; /* under the lock */
    void (*work)(void *data);
    size_t bytes;
    alignas(max_align_t) char data[];
};

static void *call_main(void *data)
{
    struct disk_call *call = data;
    call->work(call->data);
    (void)pthread_mutex_lock(&call->lock);
    call->is_finished = true;
    (void)pthread_cond_signal(&call->finished);
    (void)pthread_mutex_unlock(&call->lock);
    disk_call_release(call);
    return NULL;
}

struct disk_call *disk_call_start(void (*work)(void *data), const void *data, size_t bytes)
{
    struct disk_call *call = mem_zalloc(sizeof(*call) + bytes);
    pthread_condattr_t monotonic;
    atomic_init(&call->holders, 2);
    (void)pthread_mutex_init(&call->lock, NULL);
    (void)pthread_condattr_init(&monotonic);
    (void)pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&call->finished, &monotonic);
    (void)pthread_condattr_destroy(&monotonic);
    call->work = work;
    call->bytes = bytes;
    memcpy(call->data, data, bytes);
    pthread_t thread;
    if (pthread_create(&thread, NULL, call_main, call) == 0) {
        (void)pthread_detach(thread);
        return call;
    }
    /* A lack of threads must not look like a failed disk. */
    work(call->data);
    call->is_finished = true;
    atomic_store(&call->holders, 1);
    return call;
}

const void *disk_call_wait(struct disk_call *call, uint64_t wait_ns)
{
    struct timespec deadline;
    (void)clock_gettime(CLOCK_MONOTONIC, &deadline);
    const uint64_t ns = (uint64_t)deadline.tv_nsec + wait_ns;
    deadline.tv_sec += (time_t)(ns / NS_PER_S);
    deadline.tv_nsec = (long)(ns % NS_PER_S);
    (void)pthread_mutex_lock(&call->lock);
    while (!call->is_finished && pthread_cond_timedwait(&call->finished, &call->lock, &deadline) == 0) {
    }
    const bool is_finished = call->is_finished;
    (void)pthread_mutex_unlock(&call->lock);
    return is_finished ? call->data : NULL;
}

void disk_call_release(struct disk_call *call)
{
    if (call == NULL || atomic_fetch_sub(&call->holders, 1) > 1) {
        return;
    }
    (void)pthread_cond_destroy(&call->finished);
    (void)pthread_mutex_destroy(&call->lock);
    mem_wipe(call->data, call->bytes);
    mem_free(call);
}
