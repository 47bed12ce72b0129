#include "features/migration/live/live_pulls.h"

#include "features/migration/copy/copier.h"

struct pull {
    struct list link; /* in the running pulls, or in the followers of one */
    struct list followers;
    uint64_t bucket_id;
    struct slice key;
    struct error *error;
    struct waiter waiter;
};

void live_pulls_init(struct live_pulls *pulls)
{
    (void)pthread_mutex_init(&pulls->lock, NULL);
    list_init(&pulls->running);
}

void live_pulls_end(struct live_pulls *pulls)
{
    (void)pthread_mutex_destroy(&pulls->lock);
}

/* Called with the lock. True: another request is copying the key, and will wake this one. */
static bool pull_follows(struct live_pulls *pulls, struct pull *pull)
{
    list_for_each(node, &pulls->running)
    {
        struct pull *other = container_of(node, struct pull, link);
        if (other->bucket_id == pull->bucket_id && slice_equal(other->key, pull->key)) {
            waiter_init(&pull->waiter);
            list_append(&other->followers, &pull->link);
            return true;
        }
    }
    list_init(&pull->followers);
    list_append(&pulls->running, &pull->link);
    return false;
}

static void pull_end(struct live_pulls *pulls, struct pull *pull, enum errc rc)
{
    (void)pthread_mutex_lock(&pulls->lock);
    list_remove(&pull->link);
    (void)pthread_mutex_unlock(&pulls->lock);
    while (!list_empty(&pull->followers)) {
        struct pull *follower = container_of(list_pop(&pull->followers), struct pull, link);
        *follower->error = *pull->error;
        waiter_wake(&follower->waiter, rc);
    }
}

enum errc live_pull(struct live_pulls *pulls, const struct live_step *step, struct slice key, struct error *e)
{
    struct pull pull = { .bucket_id = step->bucket_id, .key = key, .error = e };
    (void)pthread_mutex_lock(&pulls->lock);
    const bool follows = pull_follows(pulls, &pull);
    (void)pthread_mutex_unlock(&pulls->lock);
    if (follows) {
        return waiter_wait(&pull.waiter);
    }
    const enum errc rc = copier_pull(step->lane->process->copier, step->bucket_id, key, &step->lane->stops, e);
    pull_end(pulls, &pull, rc);
    return rc;
}
