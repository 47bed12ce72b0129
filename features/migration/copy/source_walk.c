#include "features/migration/copy/source_walk.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "common/io/log.h"
#include "common/io/thread_supply.h"
#include "features/migration/copy/key_lister.h"

/* A lane also waits for disks and commits, so it takes several to keep one connection to the source busy. */
#define LANES_EACH_CONNECTION 3
#define LANE_BYTES            (UINT64_C(2) << 20) /* about what one holds */
#define LANES_MAX             96
#define FAILURE_LOGS_MAX      100 /* of one walk; the report has all failures */

static atomic_uint process_lane_count; /* of all walks */

struct walk_task {
    struct task task;
    struct source_walk *walk;
};

struct source_walk {
    struct copy_lane model; /* from which each thread makes its lane */
    struct lane_crew crew;
    struct key_order order;
    char bucket[BUCKET_NAME_BYTES_MAX];
    struct key_lister lister, counter;
    struct executor *listers, *lanes; /* the second is made by the lister */
    struct walk_task list_task, count_task, end_task, lane_tasks[LANES_MAX];
    unsigned lane_count;
    _Atomic unsigned failure_logs;

    pthread_mutex_t lock; /* of the next group */
    pthread_cond_t has_work, has_room;
    struct key_window window;
    bool is_listed, drains;
    struct error failure;
    struct job_outlook count;
    uint8_t counted_key[KEY_BYTES_MAX];

    /* what source_walk_collect() has returned */
    uint8_t shown_key[KEY_BYTES_MAX];
    char shown_waiting[ERROR_TEXT_BYTES];
};

static struct source_walk *walk_of(struct task *task)
{
    return container_of(task, struct walk_task, task)->walk;
}

static void walk_post(struct source_walk *walk, struct executor *executor, struct walk_task *task, void (*run)(struct task *task))
{
    *task = (struct walk_task){ .task.run = run, .walk = walk };
    executor_post(executor, &task->task);
}

/* ---- lanes ---- */

static struct window_item *item_await(struct source_walk *walk)
{
    struct window_item *item = NULL;
    (void)pthread_mutex_lock(&walk->lock);
    while (!walk->drains && (item = key_window_take(&walk->window)) == NULL) {
        (void)pthread_cond_wait(&walk->has_work, &walk->lock);
    }
    (void)pthread_mutex_unlock(&walk->lock);
    return item;
}

static void item_finish(struct source_walk *walk, struct window_item *item)
{
    (void)pthread_mutex_lock(&walk->lock);
    key_window_finish(&walk->window, item);
    if (key_window_is_low(&walk->window)) {
        (void)pthread_cond_signal(&walk->has_room);
    }
    (void)pthread_mutex_unlock(&walk->lock);
}

/* A key that was canceled stays unfinished, so the position never passes it. */
static void lane_run(struct task *task)
{
    struct source_walk *walk = walk_of(task);
    struct copy_lane lane = walk->model;
    for (struct window_item *item; (item = item_await(walk)) != NULL;) {
        struct key_work work = { .lane = &lane, .order = &walk->order, .match = { .key = item->key, .history = item->history } };
        work.evidence = item->evidence;
        lane.moved_bytes = 0;
        key_work_run(&work);
        item->findings = work.findings;
        item->moved_bytes = lane.moved_bytes;
        if (key_work_is_canceled(&work)) {
            break;
        }
        if (work.failure.code != ERRC_OK && atomic_fetch_add(&walk->failure_logs, 1) < FAILURE_LOGS_MAX) {
            LOG_WARN(log_event("migration_key_failed"), log_slice("bucket", walk->order.bucket), log_slice("key", item->key),
                     log_text("error", work.failure.text));
        }
        item_finish(walk, item);
    }
    copy_lane_end(&lane);
}

/* A lane keeps its thread until the walk ends, so all walks together get only half a pool. */
static bool lane_reserve(const struct source_walk *walk)
{
    if (atomic_fetch_add(&process_lane_count, 1) < thread_supply_pool_max() / 2 || walk->lane_count == 0) {
        return true;
    }
    (void)atomic_fetch_sub(&process_lane_count, 1);
    return false;
}

/* Runs for each key, so that a walk takes over the lanes of those that have ended. */
static void lanes_grow(struct source_walk *walk, unsigned parallel)
{
    struct env *env = copy_lane_env(&walk->model);
    const unsigned most = (unsigned)(memory_share(LANES_MAX * LANE_BYTES, 8) / LANE_BYTES);
    const unsigned count = parallel * LANES_EACH_CONNECTION < most ? parallel * LANES_EACH_CONNECTION : most;
    if (walk->lanes == NULL) {
        walk->lanes = env->vt->executor_create(env, "migrate-lane", most);
    }
    while (walk->lane_count < count && lane_reserve(walk)) {
        walk_post(walk, walk->lanes, &walk->lane_tasks[walk->lane_count++], lane_run);
    }
}

/* ---- listing and counting ---- */

/* False: the walk drains. */
static bool item_offer(struct source_walk *walk, struct window_item *item)
{
    (void)pthread_mutex_lock(&walk->lock);
    key_window_add(&walk->window, item);
    (void)pthread_cond_signal(&walk->has_work);
    while (!walk->drains && key_window_is_full(&walk->window)) {
        (void)pthread_cond_wait(&walk->has_room, &walk->lock);
    }
    const bool goes_on = !walk->drains;
    (void)pthread_mutex_unlock(&walk->lock);
    return goes_on;
}

static void list_run(struct task *task)
{
    struct source_walk *walk = walk_of(task);
    struct window_item *item;
    enum errc rc;
    while ((rc = key_lister_next(&walk->lister, &item)) == ERRC_OK && item != NULL) {
        lanes_grow(walk, walk->lister.parallel);
        if (!item_offer(walk, item)) {
            return;
        }
    }
    if (rc == ERRC_OK && walk->order.verifies) {
        rc = key_lister_conclude(&walk->lister);
    }
    (void)pthread_mutex_lock(&walk->lock);
    walk->is_listed = rc == ERRC_OK;
    if (rc != ERRC_OK && rc != ERRC_CANCELED) {
        (void)error_set(&walk->failure, rc, "the source's bucket cannot be read: %s", walk->lister.lane.error.text);
    }
    (void)pthread_mutex_unlock(&walk->lock);
}

static struct slice key_keep(uint8_t room[KEY_BYTES_MAX], struct slice key)
{
    const size_t len = key.len < KEY_BYTES_MAX ? key.len : KEY_BYTES_MAX;
    if (len > 0) {
        memcpy(room, key.data, len);
    }
    return slice_of(room, len);
}

static void count_run(struct task *task)
{
    struct source_walk *walk = walk_of(task);
    struct window_item *item;
    enum errc rc;
    while ((rc = key_lister_next(&walk->counter, &item)) == ERRC_OK && item != NULL) {
        (void)pthread_mutex_lock(&walk->lock);
        walk->count.counted_key = key_keep(walk->counted_key, item->key);
        walk->count.rows += item->history.count;
        for (uint32_t i = 0; i < item->history.count; i++) {
            walk->count.bytes += item->history.entries[i].size;
        }
        (void)pthread_mutex_unlock(&walk->lock);
        window_item_destroy(item);
    }
    (void)pthread_mutex_lock(&walk->lock);
    walk->count.is_counted = rc == ERRC_OK;
    (void)pthread_mutex_unlock(&walk->lock);
}

/* ---- on the job worker's executor ---- */

static void walk_init(struct source_walk *walk, const struct key_order *order, const struct job_range *range)
{
    walk->order = *order;
    walk->order.bucket.data = memcpy(walk->bucket, order->bucket.data, order->bucket.len);
    walk->count = range->outlook;
    walk->count.counted_key = key_keep(walk->counted_key, range->outlook.counted_key);
    (void)pthread_mutex_init(&walk->crew.lock, NULL);
    (void)pthread_mutex_init(&walk->lock, NULL);
    (void)pthread_cond_init(&walk->has_work, NULL);
    (void)pthread_cond_init(&walk->has_room, NULL);
    key_window_init(&walk->window);
    key_lister_init(&walk->lister, &walk->model, range->key);
    key_lister_include(&walk->lister, KEY_STREAM_EXPECTED);
    if (order->verifies || order->prunes) {
        key_lister_include(&walk->lister, KEY_STREAM_LOCAL);
    }
    if (order->verifies) {
        key_lister_include(&walk->lister, KEY_STREAM_OBJECTS);
    }
    walk->lister.checks_pages = order->verifies;
    walk->lister.checks_locks = true;
    walk->lister.checks_tags = order->verifies;
    key_lister_init(&walk->counter, &walk->model, range->outlook.counted_key);
}

struct source_walk *source_walk_start(struct copier *copier, uint64_t bucket_id, const struct key_order *order,
                                      const struct job_range *range, unsigned process_count)
{
    struct env *env = copier->config.process->env;
    struct source_walk *walk = mem_zalloc(sizeof(*walk));
    walk->model = (struct copy_lane){ .copier = copier, .bucket_id = bucket_id, .stops = &walk->crew.stops, .crew = &walk->crew };
    walk_init(walk, order, range);
    source_walk_share(walk, process_count);
    walk->listers = env->vt->executor_create(env, "migrate-list", 2);
    walk_post(walk, walk->listers, &walk->list_task, list_run);
    if (!range->outlook.is_counted) {
        walk_post(walk, walk->listers, &walk->count_task, count_run);
    }
    return walk;
}

void source_walk_share(struct source_walk *walk, unsigned process_count)
{
    atomic_store(&walk->crew.process_count, process_count);
}

void source_walk_drain(struct source_walk *walk)
{
    (void)pthread_mutex_lock(&walk->lock);
    walk->drains = true;
    (void)pthread_cond_broadcast(&walk->has_work);
    (void)pthread_cond_broadcast(&walk->has_room);
    (void)pthread_mutex_unlock(&walk->lock);
}

bool source_walk_is_over(struct source_walk *walk)
{
    (void)pthread_mutex_lock(&walk->lock);
    const bool begins_nothing = walk->drains || (walk->is_listed && list_empty(&walk->window.queue));
    const bool is_over = walk->failure.code != ERRC_OK || (begins_nothing && walk->window.busy_count == 0);
    (void)pthread_mutex_unlock(&walk->lock);
    return is_over || atomic_load(&walk->crew.has_ended);
}

/* Returns how many threads wait. */
static unsigned waiting_show(struct source_walk *walk, struct job_outlook *outlook)
{
    (void)pthread_mutex_lock(&walk->crew.lock);
    const unsigned count = walk->crew.waiting_count;
    memcpy(walk->shown_waiting, walk->crew.waiting, sizeof(walk->shown_waiting));
    (void)pthread_mutex_unlock(&walk->crew.lock);
    outlook->waiting = count > 0 ? slice_str(walk->shown_waiting) : SLICE_EMPTY;
    return count;
}

const char *source_walk_collect(struct source_walk *walk, struct job_feed *ret_feed, struct job_outlook *ret_outlook)
{
    *ret_feed = (struct job_feed){ .is_last = false };
    (void)pthread_mutex_lock(&walk->lock);
    *ret_outlook = walk->count;
    ret_outlook->counted_key = key_keep(walk->shown_key, walk->count.counted_key);
    const unsigned waiting_count = waiting_show(walk, ret_outlook);
    (void)atomic_fetch_sub(&walk->crew.moving_bytes, key_window_collect(&walk->window, ret_feed));
    ret_outlook->moving_bytes = atomic_load(&walk->crew.moving_bytes);
    ret_feed->is_last = walk->is_listed && list_empty(&walk->window.items);
    ASSERT(!ret_feed->is_last || walk->window.busy_count == 0);
    for (unsigned place = TALLY_FACTS; ret_feed->is_last && place < TALLY_END; place++) {
        ret_feed->findings.tally[place] = walk->lister.tally[place];
    }
    ret_feed->is_idle = walk->drains && walk->window.busy_count <= waiting_count;
    const char *failure = walk->failure.code != ERRC_OK ? walk->failure.text : NULL;
    (void)pthread_cond_signal(&walk->has_room);
    (void)pthread_mutex_unlock(&walk->lock);
    return atomic_load(&walk->crew.has_ended) ? "the bucket is no longer migrating" : failure;
}

static void end_run(struct task *task)
{
    struct source_walk *walk = walk_of(task);
    executor_destroy(walk->listers);
    if (walk->lanes != NULL) {
        executor_destroy(walk->lanes);
    }
    (void)atomic_fetch_sub(&process_lane_count, walk->lane_count);
    key_lister_end(&walk->lister);
    key_lister_end(&walk->counter);
    key_window_end(&walk->window);
    (void)pthread_cond_destroy(&walk->has_work);
    (void)pthread_cond_destroy(&walk->has_room);
    (void)pthread_mutex_destroy(&walk->lock);
    (void)pthread_mutex_destroy(&walk->crew.lock);
    mem_free(walk);
}

void source_walk_release(struct source_walk *walk)
{
    struct copier *copier = walk->model.copier;
    struct env *env = copier->config.process->env;
    atomic_store(&walk->crew.stops, true);
    source_walk_drain(walk);
    if (copier->reaper == NULL) {
        copier->reaper = env->vt->executor_create(env, "migrate-end", 1);
    }
    walk_post(walk, copier->reaper, &walk->end_task, end_run);
}
