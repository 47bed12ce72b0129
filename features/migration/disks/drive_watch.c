#include "features/migration/disks/drive_watch.h"

#include "common/base/env.h"
#include "common/base/list.h"
#include "common/base/mem.h"

#include <pthread.h>
#include <time.h>

struct drive_watch {
    const struct minio_drives *drives;
    struct executor *executor;
    struct task task;
    pthread_mutex_t lock; /* of what follows */
    pthread_cond_t has_looked;
    uint64_t asked_count, answered_count; /* while they differ, the task is posted or runs */
    struct drive_state state;
};

static struct drive_state state_read(const struct minio_drives *drives)
{
    DRIVE_VIEW(view, drives);
    return drive_state_read(&view);
}

static void look_run(struct task *task)
{
    struct drive_watch *watch = container_of(task, struct drive_watch, task);
    (void)pthread_mutex_lock(&watch->lock);
    while (watch->answered_count < watch->asked_count) {
        const uint64_t asked_count = watch->asked_count;
        (void)pthread_mutex_unlock(&watch->lock);
        const struct drive_state state = state_read(watch->drives);
        (void)pthread_mutex_lock(&watch->lock);
        watch->state = state;
        watch->answered_count = asked_count;
        (void)pthread_cond_broadcast(&watch->has_looked);
    }
    (void)pthread_mutex_unlock(&watch->lock);
}

struct drive_watch *drive_watch_create(const struct minio_drives *drives)
{
    struct env *env = env_real();
    struct drive_watch *watch = mem_alloc(sizeof(*watch));
    *watch = (struct drive_watch){ .drives = drives, .executor = env->vt->executor_create(env, "minio-drives", 1), .task.run = look_run };
    (void)pthread_mutex_init(&watch->lock, NULL);
    (void)pthread_cond_init(&watch->has_looked, NULL);
    return watch;
}

void drive_watch_destroy(struct drive_watch *watch)
{
    executor_destroy(watch->executor);
    (void)pthread_cond_destroy(&watch->has_looked);
    (void)pthread_mutex_destroy(&watch->lock);
    mem_free(watch);
}

bool drive_watch_look(struct drive_watch *watch, unsigned patience_seconds, struct drive_state *ret)
{
    struct timespec deadline;
    (void)clock_gettime(CLOCK_MONOTONIC, &deadline);
    deadline.tv_sec += patience_seconds;
    (void)pthread_mutex_lock(&watch->lock);
    if (watch->answered_count == watch->asked_count) {
        executor_post(watch->executor, &watch->task);
    }
    const uint64_t number = ++watch->asked_count;
    for (int failure = 0; failure == 0 && watch->answered_count < number;) {
        failure = pthread_cond_clockwait(&watch->has_looked, &watch->lock, CLOCK_MONOTONIC, &deadline);
    }
    const bool has_answer = watch->answered_count >= number;
    *ret = watch->state;
    (void)pthread_mutex_unlock(&watch->lock);
    return has_answer;
}
