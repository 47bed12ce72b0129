/*
 *   pass:  RETIRED (retired_sets.h) -> SWEEPS (mark what replaced disks held) -> QUEUE page by page:
 *          each extent goes to the pool, when that has room -> the UPGRADES likewise -> a run of the WALK (repair_walk.h) -> sleep
 *   The pool (rebuild_pool.h) works on beside all of this.
 */
#include "upkeep/repair_worker.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/spin_lock.h"
#include "upkeep/retired_sets.h"

#define IDLE_MS_DEFAULT 2000
#define IDLE_MS_MAX 60000 /* after passes that could do nothing; a kick looks at once */
#define IDLE_MS_WALKING 10000 /* at most, while a walk has something left to be tried again */
#define IDLE_MS_UPGRADING 200   /* a job waits for each page of upgrades before it asks for the next */
#define UPGRADING_NS      UINT64_C(10000000000)
#define PAGE_EXTENTS 256
#define PAGE_ARENA_BYTES (4u << 20)
#define LOST_TRIED_MAX   64 /* extents with more than m shards marked that one pass looks at: each costs reads of all of them */

struct repair_worker {
    struct repair_worker_config config;
    struct timer timer;
    struct meta_op op;
    struct arena arena;
    bool busy, stopping;
    bool kicked;                   /* while busy: another pass at once */
    uint64_t idle_ms;              /* grows over useless passes */
    void (*stop_done)(void *data);
    void *stop_data;
    struct extent page[PAGE_EXTENTS];
    unsigned page_count, page_at;
    bool last_page;
    enum rebuild_kind queue;     /* that the page is from: REBUILD_REPAIR or REBUILD_UPGRADE */
    uint64_t upgrading_until_ns; /* more upgrades are expected until then */
    bool waits;  /* for room in the pool */
    bool useful; /* something was done since the last pass ended */
    uint64_t from_rank;
    struct extent_id from_id;
    struct extent_id lost_after;   /* those with more than m marked are tried in turn, over the passes */
    unsigned lost_tried;           /* in this pass */
    struct rebuild_pool *pool;
    struct repair_walk *walk;
    bool walking;                  /* a run is under way */
    bool paused;
    struct retired_sets *retired;
    bool retired_waits; /* for a read or a rebuild to end: the next pass is near */
    struct spin_lock lock;
    struct repair_progress progress; /* guarded */
};

static void page_next(struct repair_worker *worker);
static void page_ask(struct repair_worker *worker);

/* Of one that stops: it is freed, if nothing is under way any more. */
static void worker_settle(struct repair_worker *worker)
{
    void (*done)(void *data) = worker->stop_done;
    void *data = worker->stop_data;
    if (worker->busy || !rebuild_pool_is_idle(worker->pool)) {
        return;
    }
    if (worker->op.client != NULL) {
        meta_op_release(&worker->op);
    }
    arena_done(&worker->arena);
    repair_walk_free(worker->walk);
    retired_sets_free(worker->retired);
    rebuild_pool_free(worker->pool);
    mem_free(worker);
    done(data);
}

static void worker_sleep(struct repair_worker *worker)
{
    worker->busy = false;
    if (worker->stopping) {
        worker_settle(worker);
        return;
    }
    uint64_t delay_ms = worker->kicked ? 0 : worker->idle_ms;
    if (delay_ms > IDLE_MS_UPGRADING && env_now_ns(worker->config.store->env) < worker->upgrading_until_ns) {
        delay_ms = IDLE_MS_UPGRADING;
        worker->idle_ms = worker->config.idle_ms; /* these quick passes must not lengthen the sleep that follows them */
    }
    worker->kicked = false;
    timer_start(worker->config.executor, &worker->timer, delay_ms);
}

static bool is_responsible(const struct repair_worker *worker)
{
    return worker->config.may == NULL || worker->config.may(worker->config.may_data);
}

static bool may_work(const struct repair_worker *worker)
{
    return !worker->paused && is_responsible(worker);
}

static void op_begin(struct repair_worker *worker, void (*done)(struct meta_op *op))
{
    if (worker->op.client != NULL) {
        meta_op_release(&worker->op);
    }
    arena_done(&worker->arena);
    arena_init(&worker->arena, PAGE_ARENA_BYTES);
    meta_op_init(&worker->op, worker->config.executor, &worker->arena, done, worker);
}

/* ---- the pool ---- */

static void repair_count(struct repair_worker *worker, const struct extent_rebuild_result *result, bool failed)
{
    spin_lock_take(&worker->lock);
    worker->progress.repaired += result->status == ERRC_OK;
    worker->progress.failed += failed;
    worker->progress.bytes_read += result->bytes_read;
    worker->progress.bytes_written += result->bytes_written;
    spin_lock_give(&worker->lock);
}

/* The pass that gave it to the pool may have ended as one that could do nothing. */
static void useful_note(struct repair_worker *worker)
{
    worker->useful = true;
    if (!worker->busy && !worker->stopping && worker->idle_ms > worker->config.idle_ms) {
        timer_start(worker->config.executor, &worker->timer, worker->config.idle_ms);
    }
    worker->idle_ms = worker->config.idle_ms;
}

static void upgrades_expect(struct repair_worker *worker)
{
    const uint64_t now_ns = env_now_ns(worker->config.store->env);
    if (now_ns >= worker->upgrading_until_ns) {
        repair_worker_kick(worker);
    }
    worker->upgrading_until_ns = now_ns + UPGRADING_NS;
}

static void on_ended(void *data, enum rebuild_kind kind, const struct extent *extent, const struct extent_rebuild_result *result)
{
    struct repair_worker *worker = data;
    bool failed = result != NULL && result->status != ERRC_OK && result->status != ERRC_CONFLICT && result->status != ERRC_CANCELED;
    if (failed && worker->config.on_failed != NULL) {
        worker->config.on_failed(worker->config.data, extent, &result->error);
    }
    if (kind == REBUILD_EMPTY || kind == REBUILD_BALANCE) {
        repair_walk_moved(worker->walk, extent, result);
    } else if (result != NULL) {
        repair_count(worker, result, failed);
    }
    if (result != NULL && result->status == ERRC_OK) {
        useful_note(worker);
        if (kind == REBUILD_UPGRADE) {
            upgrades_expect(worker);
        }
    }
}

static void on_pool_changed(void *data)
{
    struct repair_worker *worker = data;
    struct repair_walk_counts walk = repair_walk_counts(worker->walk);
    unsigned under_way = rebuild_pool_under_way(worker->pool, NULL);
    spin_lock_take(&worker->lock);
    worker->progress.walk = walk;
    worker->progress.under_way = under_way;
    spin_lock_give(&worker->lock);
    if (worker->waits) {
        page_next(worker);
    } else if (worker->walking) {
        repair_walk_wake(worker->walk);
    } else if (worker->stopping) {
        worker_settle(worker);
    }
}

/* ---- the queue ---- */

static void pass_end(struct repair_worker *worker)
{
    struct repair_walk_counts walk = repair_walk_counts(worker->walk);
    bool idle = !worker->useful && rebuild_pool_is_empty(worker->pool);
    spin_lock_take(&worker->lock);
    worker->progress.passes++;
    worker->progress.idle = idle;
    worker->progress.walk = walk;
    spin_lock_give(&worker->lock);
    if (worker->lost_tried < LOST_TRIED_MAX) { /* all behind the mark were looked at: from the start again */
        worker->lost_after = (struct extent_id){ { 0 } };
    }
    bool rests = !worker->useful && !worker->retired_waits;
    worker->idle_ms = !rests ? worker->config.idle_ms : worker->idle_ms * 2 < IDLE_MS_MAX ? worker->idle_ms * 2 : IDLE_MS_MAX;
    if (walk.walking && worker->idle_ms > IDLE_MS_WALKING) {
        worker->idle_ms = IDLE_MS_WALKING;
    }
    worker->useful = false;
    worker_sleep(worker);
}

static void walk_over(void *data, bool more, bool useful)
{
    struct repair_worker *worker = data;
    worker->walking = false;
    worker->useful |= useful;
    worker->kicked |= more;
    pass_end(worker);
}

static void walk_begin(struct repair_worker *worker)
{
    if (worker->stopping) {
        pass_end(worker);
        return;
    }
    worker->walking = true;
    repair_walk_run(worker->walk);
}

/* Each pass looks at some extents with more than m marks, and goes on behind them the next time. */
static bool lost_is_due(struct repair_worker *worker, const struct extent *extent)
{
    if (worker->lost_tried >= LOST_TRIED_MAX || memcmp(extent->id.bytes, worker->lost_after.bytes, ID_BYTES) <= 0) {
        return false;
    }
    worker->lost_tried++;
    worker->lost_after = extent->id;
    return true;
}

static bool is_upgrade_due(const struct repair_worker *worker, const struct extent *extent)
{
    struct rebuild_plan plan;
    return rebuild_plan_make(worker->config.store->map, extent, 0, 0, &plan) && !plan.adopt_only;
}

static bool is_due(struct repair_worker *worker, const struct extent *extent)
{
    if (worker->queue == REBUILD_UPGRADE) {
        return is_upgrade_due(worker, extent);
    }
    return rebuild_possible(worker->config.store->map, extent, 0, 0) &&
           (!rebuild_lost(extent) || lost_is_due(worker, extent));
}

/* What there are no disks for is passed over without a call: there may be very many of them. */
static void extent_take(struct repair_worker *worker, const struct extent *extent)
{
    worker->from_rank = meta_repair_rank(extent);
    worker->from_id = extent->id;
    if (is_due(worker, extent)) {
        (void)rebuild_pool_add(worker->pool, worker->queue, extent); /* or an earlier pass has */
        return;
    }
    spin_lock_take(&worker->lock);
    worker->progress.waiting++;
    spin_lock_give(&worker->lock);
}

static void page_next(struct repair_worker *worker)
{
    worker->waits = false;
    if (worker->stopping || !may_work(worker)) {
        worker_sleep(worker);
        return;
    }
    while (worker->page_at < worker->page_count && rebuild_pool_has_room(worker->pool)) {
        extent_take(worker, &worker->page[worker->page_at++]);
    }
    if (worker->page_at < worker->page_count) {
        worker->waits = true;
    } else if (worker->last_page && worker->queue == REBUILD_REPAIR) {
        worker->queue = REBUILD_UPGRADE;
        worker->from_id = (struct extent_id){ { 0 } };
        page_ask(worker);
    } else if (worker->last_page) {
        walk_begin(worker);
    } else {
        page_ask(worker);
    }
}

static void page_done(struct meta_op *op)
{
    struct repair_worker *worker = op->data;
    worker->page_count = 0;
    worker->page_at = 0;
    worker->last_page = op->status != ERRC_OK || op->repair.count < PAGE_EXTENTS;
    for (uint32_t i = 0; op->status == ERRC_OK && i < op->repair.count && i < PAGE_EXTENTS; i++) {
        worker->page[worker->page_count++] = op->repair.extents[i];
    }
    page_next(worker);
}

static void page_ask(struct repair_worker *worker)
{
    struct meta_query query = { .type = worker->queue == REBUILD_REPAIR ? META_QRY_REPAIR : META_QRY_UPGRADES,
                                .from = worker->from_rank,
                                .extent = worker->from_id,
                                .limit = PAGE_EXTENTS };
    op_begin(worker, page_done);
    meta_query(worker->config.store->meta, &worker->op, &query);
}

static void queue_begin(struct repair_worker *worker)
{
    worker->queue = REBUILD_REPAIR;
    worker->from_rank = 0;
    worker->from_id = (struct extent_id){ { 0 } };
    worker->lost_tried = 0;
    page_ask(worker);
}

/* ---- sweeps of replaced disks ---- */

static void sweep_ask(struct repair_worker *worker);

static void sweep_done(struct meta_op *op)
{
    struct repair_worker *worker = op->data;
    if (worker->stopping || op->status != ERRC_OK) {
        worker_sleep(worker);
        return;
    }
    spin_lock_take(&worker->lock);
    worker->progress.marked += op->result.value;
    spin_lock_give(&worker->lock);
    sweep_ask(worker); /* the map says where the cursor stands now */
}

static void cluster_done(struct meta_op *op)
{
    struct repair_worker *worker = op->data;
    if (worker->stopping || op->status != ERRC_OK || !may_work(worker)) {
        worker_sleep(worker);
        return;
    }
    cluster_map_install(worker->config.store->map, &op->cluster);
    if (op->cluster.sweep_count == 0) {
        queue_begin(worker);
        return;
    }
    const struct meta_sweep *sweep = &op->cluster.sweeps[0];
    struct meta_command command = { .type = META_CMD_GROUP_SWEEP };
    command.group_sweep.group = sweep->group;
    command.group_sweep.position = sweep->position;
    command.group_sweep.from = sweep->from;
    command.group_sweep.limit = GROUP_SWEEP_MAX;
    op_begin(worker, sweep_done);
    meta_propose(worker->config.store->meta, &worker->op, &command);
}

static void sweep_ask(struct repair_worker *worker)
{
    struct meta_query query = { .type = META_QRY_CLUSTER };
    op_begin(worker, cluster_done);
    meta_query(worker->config.store->meta, &worker->op, &query);
}

/* ---- retired sets ---- */

static bool is_held(void *data, struct extent_id extent)
{
    return retired_sets_hold(((struct repair_worker *)data)->retired, extent);
}

static bool may_free(void *data)
{
    const struct repair_worker *worker = data;
    return !worker->stopping && may_work(worker);
}

static void retired_over(void *data, bool waits)
{
    struct repair_worker *worker = data;
    worker->retired_waits = waits;
    if (worker->stopping) {
        worker_sleep(worker);
    } else {
        sweep_ask(worker);
    }
}

static void timer_run(struct task *task)
{
    struct repair_worker *worker = container_of(container_of(task, struct timer, task), struct repair_worker, timer);
    worker->busy = true;
    if (is_responsible(worker)) {
        spin_lock_take(&worker->lock);
        worker->progress.checks++;
        spin_lock_give(&worker->lock);
    }
    if (!may_work(worker)) {
        worker->idle_ms = worker->config.idle_ms; /* it costs nothing to ask again */
        worker_sleep(worker);
    } else {
        retired_sets_run(worker->retired);
    }
}

/* ---- doors ---- */

struct repair_worker *repair_worker_start(const struct repair_worker_config *config)
{
    struct repair_worker *worker = mem_zalloc(sizeof(*worker));
    worker->config = *config;
    if (worker->config.idle_ms == 0) {
        worker->config.idle_ms = IDLE_MS_DEFAULT;
    }
    worker->idle_ms = worker->config.idle_ms;
    const struct rebuild_pool_config pool = {
        .store = config->store,
        .executor = config->executor,
        .crew = config->crew,
        .bytes_per_second = config->bytes_per_second,
        .may = config->may,
        .may_data = config->may_data,
        .served = config->served,
        .limit = config->limit,
        .held = is_held,
        .ended = on_ended,
        .changed = on_pool_changed,
        .data = worker,
    };
    worker->pool = rebuild_pool_new(&pool);
    const struct repair_walk_config walk = { .store = config->store,
                                             .executor = config->executor,
                                             .pool = worker->pool,
                                             .may = config->may,
                                             .may_data = config->may_data,
                                             .over = walk_over,
                                             .data = worker };
    worker->walk = repair_walk_new(&walk);
    const struct retired_sets_config retired = {
        .store = config->store, .executor = config->executor, .pool = worker->pool, .may = may_free, .over = retired_over, .data = worker
    };
    worker->retired = retired_sets_new(&retired);
    spin_lock_init(&worker->lock);
    worker->timer.task.run = timer_run;
    timer_start(config->executor, &worker->timer, 0);
    return worker;
}

void repair_worker_kick(struct repair_worker *worker)
{
    worker->idle_ms = worker->config.idle_ms;
    worker->kicked = worker->busy;
    if (!worker->busy && !worker->stopping) {
        timer_start(worker->config.executor, &worker->timer, 0);
    }
}

void repair_worker_stop(struct repair_worker *worker, void (*done)(void *data), void *data)
{
    ASSERT(!worker->stopping);
    worker->stopping = true;
    worker->stop_done = done;
    worker->stop_data = data;
    timer_stop(worker->config.executor, &worker->timer);
    rebuild_pool_cancel(worker->pool, true);
    repair_walk_cancel(worker->walk); /* the pool tells of a change, and there it ends */
}

void repair_worker_pause(struct repair_worker *worker, bool paused)
{
    spin_lock_take(&worker->lock);
    worker->progress.paused = paused;
    spin_lock_give(&worker->lock);
    worker->paused = paused;
    if (!paused) {
        repair_worker_kick(worker);
    } else {
        rebuild_pool_cancel(worker->pool, false);
        repair_walk_cancel(worker->walk);
    }
}

void repair_worker_balance(struct repair_worker *worker, bool balance)
{
    repair_walk_balance(worker->walk, balance);
    repair_worker_kick(worker);
}

struct repair_crew *repair_worker_crew(struct repair_worker *worker)
{
    return rebuild_pool_crew(worker->pool);
}

struct repair_progress repair_worker_progress(struct repair_worker *worker)
{
    spin_lock_take(&worker->lock);
    struct repair_progress progress = worker->progress;
    spin_lock_give(&worker->lock);
    return progress;
}
