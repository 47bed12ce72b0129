#include "common/io/name_lookup.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/executor_threads.h"

#include <pthread.h>
#include <stdatomic.h>

#define RESOLVER_THREADS 4

struct name_lookup {
    struct task task;
    struct executor *executor;
    char *host, *port;
    name_lookup_done *done;
    void *data;
    atomic_bool is_canceled;
    int status;
    struct addrinfo *found;
};

static pthread_mutex_t cancel_lock = PTHREAD_MUTEX_INITIALIZER; /* after a cancellation, the caller's executor may be gone */
static struct executor *resolvers;                              /* lasts as long as the process */

static void lookup_end(struct task *task)
{
    struct name_lookup *lookup = container_of(task, struct name_lookup, task);
    if (!atomic_load(&lookup->is_canceled)) {
        lookup->done(lookup->data, lookup->status, lookup->found);
    }
    if (lookup->found != NULL) {
        freeaddrinfo(lookup->found);
    }
    mem_free(lookup->host);
    mem_free(lookup->port);
    mem_free(lookup);
}

static void lookup_run(struct task *task)
{
    struct name_lookup *lookup = container_of(task, struct name_lookup, task);
    const struct addrinfo hints = { .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM };
    if (!atomic_load(&lookup->is_canceled)) {
        lookup->status = getaddrinfo(lookup->host, lookup->port, &hints, &lookup->found);
    }
    task->run = lookup_end;
    (void)pthread_mutex_lock(&cancel_lock);
    if (atomic_load(&lookup->is_canceled)) {
        lookup_end(task);
    } else {
        executor_post(lookup->executor, task);
    }
    (void)pthread_mutex_unlock(&cancel_lock);
}

static void resolvers_create(void)
{
    resolvers = executor_threads_create(env_real(), "resolver", RESOLVER_THREADS);
}

struct name_lookup *name_lookup_start(struct executor *executor, const char *host, const char *port, name_lookup_done *done, void *data)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, resolvers_create);
    struct name_lookup *lookup = mem_alloc(sizeof(*lookup));
    *lookup = (struct name_lookup){
        .task.run = lookup_run, .executor = executor, .host = mem_strdup(host), .port = mem_strdup(port), .done = done, .data = data
    };
    executor_post(resolvers, &lookup->task);
    return lookup;
}

void name_lookup_cancel(struct name_lookup *lookup)
{
    (void)pthread_mutex_lock(&cancel_lock);
    atomic_store(&lookup->is_canceled, true);
    (void)pthread_mutex_unlock(&cancel_lock);
}
