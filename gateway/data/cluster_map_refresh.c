/* Asks the metadata for disks and groups, and makes the answer the newest view. */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/messages/map_copy.h"
#include "gateway/data/cluster_map_parts.h"

struct refresh_wait {
    struct list node;
    void (*done)(void *data, enum errc status);
    void *data;
};

/* An answer with a lower revision was overtaken, unless the view is older than the query: then the metadata has gone back. */
static bool is_news(const struct map_view *view, const struct meta_cluster_reply *reply, uint64_t revision_before_query)
{
    if (reply->revision < view->revision) {
        return view->revision == revision_before_query;
    }
    return reply->revision > view->revision || reply->copy == NULL || map_copy_layout_digest(reply->copy) != view->layout_digest;
}

static void answer_install(struct cluster_map *map, const struct meta_cluster_reply *reply, uint64_t revision_before_query)
{
    if (reply->revision < revision_before_query && map->config.on_gone_back != NULL) {
        map->config.on_gone_back(map->config.on_nodes_data);
    }
    if (map->config.on_nodes != NULL) {
        map->config.on_nodes(map->config.on_nodes_data, reply);
    }
    bool done = false;
    uint32_t left_out = 0;
    bool told = true;
    while (!done) {
        struct map_view *last = cluster_map_view(map);
        if (!is_news(last, reply, revision_before_query)) {
            map_view_unref(last);
            return;
        }
        struct map_view *next = map_view_next(last, reply);
        cluster_map_links_set(map, next);
        left_out = next->groups_left_out;
        told = left_out == last->groups_left_out;
        done = cluster_map_exchange(map, last, next);
    }
    if (left_out > 0 && !told) {
        LOG_ERROR(log_event("groups_left_out"), log_u64("groups", left_out));
    }
}

void cluster_map_install(struct cluster_map *map, const struct meta_cluster_reply *reply)
{
    answer_install(map, reply, 0);
}

void cluster_map_waits_end(struct list *waits, enum errc status)
{
    for (struct list *node = list_pop(waits); node != NULL; node = list_pop(waits)) {
        struct refresh_wait *wait = container_of(node, struct refresh_wait, node);
        wait->done(wait->data, status);
        mem_free(wait);
    }
}

void cluster_map_quiet_take(struct cluster_map *map, struct list *ret_waits)
{
    list_init(ret_waits);
    if (!map->refreshing && map->pending == 0) {
        list_move_all(ret_waits, &map->quiet_waits);
    }
}

/* The answer may predate a change that a later caller waits to see, so such a caller gets another query. A failure is shared. */
static void refresh_done(struct meta_op *op)
{
    struct cluster_map *map = op->data;
    enum errc status = op->status;
    if (status == ERRC_OK) {
        answer_install(map, &op->cluster, map->refresh_revision);
    }
    meta_op_release(op);

    struct list waits;
    struct list quiet;
    list_init(&waits);
    list_move_all(&waits, &map->answer_waits);
    spin_lock_take(&map->lock);
    if (status != ERRC_OK) {
        list_move_all(&waits, &map->refresh_waits);
    }
    const bool asks_again = !list_empty(&map->refresh_waits);
    map->refreshing = asks_again;
    cluster_map_quiet_take(map, &quiet);
    spin_lock_give(&map->lock);
    if (asks_again) {
        executor_post(map->config.executor, &map->refresh_task);
    }
    cluster_map_waits_end(&waits, status);
    cluster_map_waits_end(&quiet, ERRC_OK);
}

static void refresh_run(struct task *task)
{
    struct cluster_map *map = container_of(task, struct cluster_map, refresh_task);
    struct meta_query query = { .type = META_QRY_CLUSTER };
    spin_lock_take(&map->lock);
    list_move_all(&map->answer_waits, &map->refresh_waits);
    spin_lock_give(&map->lock);
    map->refresh_revision = cluster_map_revision(map);
    meta_op_init(&map->op, map->config.executor, NULL, refresh_done, map);
    meta_query(map->config.meta, &map->op, &query);
}

static struct refresh_wait *wait_new(void (*done)(void *data, enum errc status), void *data)
{
    struct refresh_wait *wait = mem_zalloc(sizeof(*wait));
    wait->done = done;
    wait->data = data;
    return wait;
}

void cluster_map_quiesce(struct cluster_map *map, void (*done)(void *data, enum errc status), void *data)
{
    struct refresh_wait *wait = wait_new(done, data);
    spin_lock_take(&map->lock);
    bool waits = map->refreshing || map->pending > 0;
    map->ending = true;
    if (waits) {
        list_append(&map->quiet_waits, &wait->node);
    }
    spin_lock_give(&map->lock);
    if (!waits) {
        mem_free(wait);
        done(data, ERRC_OK);
    }
}

void cluster_map_refresh(struct cluster_map *map, void (*done)(void *data, enum errc status), void *data)
{
    struct refresh_wait *wait = done != NULL ? wait_new(done, data) : NULL;
    spin_lock_take(&map->lock);
    bool start = !map->refreshing;
    map->refreshing = true;
    if (wait != NULL) {
        list_append(&map->refresh_waits, &wait->node);
    }
    spin_lock_give(&map->lock);
    if (start) {
        map->refresh_task.run = refresh_run;
        executor_post(map->config.executor, &map->refresh_task);
    }
}

bool cluster_map_pending_begin(struct cluster_map *map)
{
    spin_lock_take(&map->lock);
    const bool begins = !map->ending;
    map->pending += begins;
    spin_lock_give(&map->lock);
    return begins;
}

void cluster_map_pending_end(struct cluster_map *map)
{
    struct list quiet;
    spin_lock_take(&map->lock);
    map->pending--;
    cluster_map_quiet_take(map, &quiet);
    spin_lock_give(&map->lock);
    cluster_map_waits_end(&quiet, ERRC_OK);
}
