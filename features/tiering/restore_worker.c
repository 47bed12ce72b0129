#include "features/tiering/restore_worker.h"

#include "common/base/bytes.h"
#include "common/base/digest.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/remote/http/backoff.h"
#include "features/tiering/restore_copy.h"
#include "features/tiering/restore_queue.h"
#include "gateway/data/cluster_map_disks.h"

#include <stdio.h>

#define SURVEY_MS   1000
#define SURVEY_ROWS 1000
#define SEEK_ROWS   32
#define NS_PER_MS   UINT64_C(1000000)
#define LOG_NS      (10000 * NS_PER_MS) /* between lines about failures: a remote that is down fails every request alike */
#define BACKOFF     ((struct backoff){ .first_ms = 250, .most_ms = 15000 })

#define DAMAGED_MAX           1024
#define DAMAGED_RESTS_PER_DAY 24 /* once they have grown to their full length */

/* Each attempt at a damaged bundle is a download that the remote may charge for. Its request rests, while its queue goes on. */
struct damaged_request {
    uint64_t id, rest_ms, rests_until_ns;
};

struct restore_worker {
    struct restore_worker_config config;
    struct restore_site site;
    struct restore_counters counters;
    struct restore_queues queues;
    struct damaged_request damaged[DAMAGED_MAX]; /* by id; one that is pushed out is only tried sooner */
    struct timer timer;
    struct meta_call call;
    struct restore_queue *asked; /* the queue that the call is about */
    bool is_asking, is_survey_due;
    bool is_active; /* it leads, and is not stopping */
    uint64_t free_bytes[MEDIUM_COUNT]; /* on the disks that fit each medium */
    uint64_t quiet_until_ns;
    void (*stop_done)(void *data);
    void *stop_data;
};

static void advance(struct restore_worker *worker);

static uint64_t now_ns(const struct restore_worker *worker)
{
    return env_now_ns(worker->site.caller.env);
}

static void ask(struct restore_worker *worker, struct meta_query query, void (*done)(struct meta_op *op))
{
    worker->is_asking = true;
    job_call_query(&worker->site.caller, &worker->call, &query, done, worker);
}

static void answer_end(struct restore_worker *worker)
{
    worker->is_asking = false;
    if (worker->call.op.status == ERRC_OK || !worker->is_active) { /* otherwise the timer tries again */
        advance(worker);
    }
}

static void queue_pause(struct restore_worker *worker, struct restore_queue *queue)
{
    queue->paused_until_ns = now_ns(worker) + backoff_pause_ms(worker->site.caller.env, BACKOFF, queue->failure_count + 1, 0) * NS_PER_MS;
}

/* ---- copies ---- */

static void copy_run(struct restore_queue *queue, struct restore_copy *copy)
{
    list_remove(&copy->link); /* those that wait for a turn come first */
    list_append(&queue->copies, &copy->link);
    queue->running_count++;
    restore_copy_turn(copy);
}

static void copy_begin(struct restore_worker *worker, struct restore_queue *queue, const struct meta_restore *request)
{
    struct restore_copy *copy = restore_copy_create(&worker->site, request);
    copy->data = queue;
    copy->class_k = queue->class_k;
    copy->class_m = queue->class_m;
    copy->class_medium = queue->class_medium;
    list_init(&copy->link);
    queue->copy_count++;
    queue->copy_bytes += request->size;
    copy_run(queue, copy);
}

static void copy_drop(struct restore_queue *queue, struct restore_copy *copy)
{
    queue->copy_count--;
    queue->copy_bytes -= copy->request.size;
    list_remove(&copy->link);
    restore_copy_destroy(copy);
}

static void damage_note(struct restore_worker *worker, uint64_t id)
{
    struct damaged_request *damaged = &worker->damaged[id % DAMAGED_MAX];
    const uint64_t rest_ms = damaged->id == id ? 2 * damaged->rest_ms : BACKOFF.first_ms;
    const uint64_t most_ms = worker->config.day_ms / DAMAGED_RESTS_PER_DAY;
    damaged->id = id;
    damaged->rest_ms = rest_ms < most_ms ? rest_ms : most_ms;
    damaged->rests_until_ns = now_ns(worker) + damaged->rest_ms * NS_PER_MS;
}

static bool is_resting(const struct restore_worker *worker, uint64_t id)
{
    const struct damaged_request *damaged = &worker->damaged[id % DAMAGED_MAX];
    return damaged->id == id && now_ns(worker) < damaged->rests_until_ns;
}

static void failure_note(struct restore_worker *worker, const struct restore_copy *copy, enum restore_result result)
{
    struct restore_queue *queue = copy->data;
    (void)atomic_fetch_add(&worker->counters.failures, 1);
    queue->failure_count++;
    if (result == RESTORE_FAILED) {
        queue_pause(worker, queue);
    } else if (result == RESTORE_DAMAGED) {
        damage_note(worker, copy->request.id);
    }
    if (result == RESTORE_ABANDONED || now_ns(worker) >= worker->quiet_until_ns) {
        worker->quiet_until_ns = now_ns(worker) + LOG_NS;
        LOG_WARN(log_event("object_restore_failed"), log_text("bucket", queue->bucket), log_slice("key", copy->request.key),
                 log_text("class", queue->class_name), log_error_of(&copy->error),
                 log_text("note", result == RESTORE_ABANDONED ? "the request was canceled" : "it will be tried again"));
    }
}

static void on_turn_ended(struct restore_copy *copy, enum restore_result result)
{
    struct restore_worker *worker = container_of(copy->site, struct restore_worker, site);
    struct restore_queue *queue = copy->data;
    queue->running_count--;
    if (result == RESTORE_DONE) {
        (void)atomic_fetch_add(&worker->counters.completed, 1);
        queue->restored_bytes += copy->request.size;
        queue->pending_count -= queue->pending_count > 0;
        queue->failure_count = 0;
    } else if (result != RESTORE_MORE && result != RESTORE_GONE && !copy->is_canceled) {
        failure_note(worker, copy, result);
    }
    if (result == RESTORE_MORE && !copy->is_canceled) {
        list_remove(&copy->link);
        list_prepend(&queue->copies, &copy->link);
    } else {
        copy_drop(queue, copy);
    }
    advance(worker);
}

static void copies_cancel(struct restore_queue *queue)
{
    for (struct list *node = queue->copies.next; node != &queue->copies;) {
        struct restore_copy *copy = container_of(node, struct restore_copy, link);
        node = node->next;
        if (copy->is_running) {
            restore_copy_cancel(copy);
        } else {
            copy_drop(queue, copy);
        }
    }
}

/* ---- a queue's next request ---- */

static bool has_begun(const struct restore_queue *queue, const struct meta_restore *request)
{
    list_for_each(node, &queue->copies)
    {
        if (container_of(node, struct restore_copy, link)->request.id == request->id) {
            return true;
        }
    }
    return false;
}

/* True: its copy has begun. */
static bool request_offer(struct restore_worker *worker, struct restore_queue *queue, const struct meta_restore *request)
{
    enc_reset(&queue->after_key);
    enc_raw(&queue->after_key, request->key.data, request->key.len);
    queue->after_seq = request->seq;
    if (!slice_equal_str(request->storage_class, queue->class_name) || has_begun(queue, request) || is_resting(worker, request->id)) {
        return false;
    }
    if (!restore_queues_have_room(&worker->queues, queue, request->size - request->offset, worker->free_bytes[queue->class_medium])) {
        queue->lacks_space = queue->pass_lacks_space = true;
        queue_pause(worker, queue);
        return false;
    }
    copy_begin(worker, queue, request);
    return true;
}

static void pass_end(struct restore_worker *worker, struct restore_queue *queue)
{
    enc_reset(&queue->after_key);
    queue->after_seq = 0;
    queue->lacks_space = queue->pass_lacks_space;
    queue->pass_lacks_space = false;
    queue->is_described = false; /* the bucket's code may have changed */
    queue_pause(worker, queue);
}

static void page_offer(struct restore_worker *worker, struct restore_queue *queue, const struct meta_restores_reply *page)
{
    uint32_t at = 0;
    for (; at < page->count && page->restores[at].bucket_id == queue->bucket_id; at++) {
        if (request_offer(worker, queue, &page->restores[at])) {
            return;
        }
    }
    if (at < page->count || !page->truncated) {
        pass_end(worker, queue);
    }
}

static void on_requests(struct meta_op *op)
{
    struct restore_worker *worker = op->data;
    if (op->status == ERRC_OK && worker->is_active) {
        page_offer(worker, worker->asked, &op->restores);
    }
    answer_end(worker);
}

static void turn_take(struct restore_worker *worker, struct restore_queue *queue)
{
    if (queue->copy_count > queue->running_count) {
        copy_run(queue, container_of(queue->copies.next, struct restore_copy, link));
        return;
    }
    const struct meta_query query = { .type = META_QRY_RESTORES,
                                      .bucket_id = queue->bucket_id,
                                      .key = enc_slice(&queue->after_key),
                                      .marker_seq = queue->after_seq,
                                      .limit = SEEK_ROWS };
    worker->asked = queue;
    ask(worker, query, on_requests);
}

/* ---- the survey ---- */

static void on_bucket(struct meta_op *op)
{
    struct restore_worker *worker = op->data;
    struct restore_queue *queue = worker->asked;
    queue->is_described = op->status == ERRC_OK; /* a deleted bucket has no requests */
    if (queue->is_described && op->buckets.count > 0) {
        const struct meta_bucket *bucket = &op->buckets.buckets[0];
        uint8_t hash[SHA256_BYTES];
        sha256_once(bucket->owner.data, bucket->owner.len, hash);
        queue->account = load_le64(hash);
        queue->class_k = bucket->class_k;
        queue->class_m = bucket->class_m;
        queue->class_medium = bucket->class_medium;
        (void)snprintf(queue->bucket, sizeof(queue->bucket), "%.*s", (int)bucket->name.len, (const char *)bucket->name.data);
    }
    answer_end(worker);
}

static void next_bucket_ask(struct restore_worker *worker)
{
    list_for_each(node, &worker->queues.all)
    {
        struct restore_queue *queue = container_of(node, struct restore_queue, link);
        if (!queue->is_described) {
            worker->asked = queue;
            ask(worker, (struct meta_query){ .type = META_QRY_BUCKET, .bucket_id = queue->bucket_id }, on_bucket);
            return;
        }
    }
}

static void free_bytes_count(struct restore_worker *worker)
{
    unsigned count;
    struct cluster_map_disk *disks = cluster_map_disks_copy(worker->site.store->map, &count);
    memset(worker->free_bytes, 0, sizeof(worker->free_bytes));
    for (const struct cluster_map_disk *disk = disks; disk < disks + count; disk++) {
        if (disk->map_state == META_DISK_IN && disk->state == DISK_ONLINE) {
            worker->free_bytes[MEDIUM_ANY] += disk->free_bytes;
            worker->free_bytes[disk->medium] += disk->medium != MEDIUM_ANY ? disk->free_bytes : 0;
        }
    }
    mem_free(disks);
}

static void survey_end(struct restore_worker *worker)
{
    bool lacks_space = false;
    restore_queues_sweep(&worker->queues);
    list_for_each(node, &worker->queues.all)
    {
        const struct restore_queue *queue = container_of(node, struct restore_queue, link);
        lacks_space = lacks_space || (queue->lacks_space && queue->pending_count > queue->copy_count);
    }
    atomic_store(&worker->counters.lacks_space, lacks_space);
}

static void on_usage(struct meta_op *op);

static void usage_ask(struct restore_worker *worker, uint64_t after_bucket)
{
    ask(worker, (struct meta_query){ .type = META_QRY_TIER_USAGE, .bucket_id = after_bucket, .limit = SURVEY_ROWS }, on_usage);
}

static void on_usage(struct meta_op *op)
{
    struct restore_worker *worker = op->data;
    const struct meta_tier_usage_reply *page = &op->tier_usage;
    if (op->status != ERRC_OK || !worker->is_active) {
        answer_end(worker);
        return;
    }
    for (uint32_t i = 0; i < page->count; i++) {
        if (page->usages[i].restoring > 0 || page->usages[i].restored > 0) {
            (void)restore_queues_note(&worker->queues, &page->usages[i]); /* advance() describes a new queue */
        }
    }
    if (page->truncated && page->count > 0) {
        usage_ask(worker, page->usages[page->count - 1].bucket_id);
        return;
    }
    free_bytes_count(worker);
    survey_end(worker);
    answer_end(worker);
}

static void on_totals(struct meta_op *op)
{
    struct restore_worker *worker = op->data;
    for (uint32_t i = 0; op->status == ERRC_OK && i < op->tiers.usage_count; i++) {
        if (op->tiers.usages[i].restoring > 0) {
            usage_ask(worker, 0);
            return;
        }
    }
    survey_end(worker);
    answer_end(worker);
}

/* ---- the loop ---- */

static void advance(struct restore_worker *worker)
{
    if (worker->stop_done != NULL) {
        timer_start(worker->config.executor, &worker->timer, 0);
    }
    if (worker->is_asking || !worker->is_active) {
        return;
    }
    if (worker->is_survey_due) {
        worker->is_survey_due = false;
        ask(worker, (struct meta_query){ .type = META_QRY_TIERS }, on_totals);
        return;
    }
    next_bucket_ask(worker);
    struct restore_queue *queue;
    while (!worker->is_asking && (queue = restore_queues_next(&worker->queues, now_ns(worker))) != NULL) {
        turn_take(worker, queue);
    }
}

/* True: nothing is under way any more. */
static bool wind_down(struct restore_worker *worker)
{
    list_for_each(node, &worker->queues.all)
    {
        struct restore_queue *queue = container_of(node, struct restore_queue, link);
        queue->is_listed = false;
        copies_cancel(queue);
    }
    if (worker->is_asking) {
        return false;
    }
    survey_end(worker);
    return list_empty(&worker->queues.all);
}

static void worker_end(struct restore_worker *worker)
{
    void (*done)(void *data) = worker->stop_done;
    void *data = worker->stop_data;
    timer_stop(worker->config.executor, &worker->timer);
    meta_call_end(&worker->call);
    mem_free(worker);
    done(data);
}

static void on_timer(struct task *task)
{
    struct restore_worker *worker = container_of(task, struct restore_worker, timer.task);
    timer_start(worker->config.executor, &worker->timer, SURVEY_MS);
    worker->is_active = worker->stop_done == NULL && (worker->config.may == NULL || worker->config.may(worker->config.may_data));
    if (worker->is_active) {
        worker->is_survey_due = true;
        advance(worker);
    } else if (wind_down(worker) && worker->stop_done != NULL) {
        worker_end(worker);
    }
}

struct restore_worker *restore_worker_start(const struct restore_worker_config *config)
{
    struct restore_worker *worker = mem_zalloc(sizeof(*worker));
    worker->config = *config;
    worker->site = (struct restore_site){ .caller = { config->store->meta, config->store->env, config->executor },
                                          .store = config->store,
                                          .day_ms = config->day_ms,
                                          .done = on_turn_ended };
    list_init(&worker->queues.all);
    worker->timer.task.run = on_timer;
    timer_start(config->executor, &worker->timer, SURVEY_MS);
    return worker;
}

void restore_worker_stop(struct restore_worker *worker, void (*done)(void *data), void *data)
{
    worker->stop_done = done;
    worker->stop_data = data;
    worker->is_active = false;
    advance(worker);
}

const struct restore_counters *restore_worker_counters(const struct restore_worker *worker)
{
    return &worker->counters;
}
