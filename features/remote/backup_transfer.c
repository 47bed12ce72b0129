#include "features/remote/backup_transfer.h"

#include "common/base/env.h"
#include "common/base/list.h"

#include <errno.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <time.h>
#include <unistd.h>

#define WORKERS 4

struct progress {
    const struct backup_transfer *transfer;
    atomic_size_t next_file;
    atomic_bool has_failed;
    enum errc rc; /* with `error`, written by the first worker that fails */
    struct error error;
    sem_t finished;
};

struct worker {
    struct task task;
    struct progress *progress;
};

static void worker_run(struct task *task)
{
    struct progress *progress = container_of(task, struct worker, task)->progress;
    const struct backup_transfer *transfer = progress->transfer;
    size_t file;
    while (!atomic_load(&progress->has_failed) && (file = atomic_fetch_add(&progress->next_file, 1)) < transfer->file_count) {
        struct error e = ERROR_INIT;
        const enum errc rc = transfer->move(transfer->data, file, &e);
        if (rc != ERRC_OK && !atomic_exchange(&progress->has_failed, true)) {
            progress->rc = rc;
            progress->error = e;
        }
    }
    (void)sem_post(&progress->finished);
}

static void workers_await(struct progress *progress)
{
    for (unsigned left = WORKERS; left > 0;) {
        const struct timespec until = { .tv_sec = time(NULL) + BACKUP_TICK_S };
        if (TEMP_FAILURE_RETRY(sem_timedwait(&progress->finished, &until)) == 0) {
            left--;
        } else if (atomic_load(&progress->next_file) == 0) {
            return; /* no thread has started, so executor_destroy() will do the work */
        } else if (progress->transfer->tick != NULL) {
            progress->transfer->tick(progress->transfer->data);
        }
    }
}

enum errc backup_transfer_run(const struct backup_transfer *transfer, struct error *e)
{
    struct progress progress = { .transfer = transfer };
    struct worker workers[WORKERS];
    struct executor *pool = env_real()->vt->executor_create(env_real(), "backup", WORKERS);
    (void)sem_init(&progress.finished, 0, 0);
    for (unsigned i = 0; i < WORKERS; i++) {
        workers[i] = (struct worker){ .task.run = worker_run, .progress = &progress };
        executor_post(pool, &workers[i].task);
    }
    workers_await(&progress);
    executor_destroy(pool);
    (void)sem_destroy(&progress.finished);
    return progress.rc == ERRC_OK ? ERRC_OK : error_set(e, progress.rc, "%s", progress.error.text);
}
