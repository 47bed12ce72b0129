#include "upkeep/rebuild_pool.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "upkeep/client_meter.h"
#include "upkeep/rebuild_load.h"

#include <sys/param.h>

#define WAITING_PER_PLACE 8   /* to choose from, for each that may be under way */
#define LOCAL_JOBS_MAX    64
#define MANY_JOBS         32
#define SMALL_POOL_MAX    256              /* jobs under way on a single server, and jobs that wait in a small cluster */
#define LIMIT_LOOK_MS     50
#define MISSES_MAX        256              /* waiting jobs of one rank that a look passes over; the next look continues after them */
#define RANK_LOST         (CODE_M_MAX + 1) /* the lower ranks are those of meta_repair_rank() */
#define RANK_MOVE         (RANK_LOST + 1)
#define RANK_COUNT        (RANK_MOVE + 1)

struct pool_job {
    struct list node;
    struct rebuild_pool *pool;
    enum rebuild_kind kind;
    unsigned rank;
    struct extent extent;
    struct cluster_map_stand stand; /* the shards to be moved */
    struct rebuild_claim claim;     /* taken while it is under way */
    struct meta_op op;
    struct extent_rebuild *rebuild;
    bool waits, canceled;
};

struct job_entry {
    struct extent_id extent;
    struct pool_job *job;
};

struct rebuild_pool {
    struct rebuild_pool_config config;
    struct repair_crew *crew;
    struct rebuild_load load;
    struct id_table jobs; /* all, as job_entry */
    struct list waiting[RANK_COUNT];
    struct list begun;
    unsigned waiting_count, begun_count;
    unsigned unseen_count; /* began to wait since the last look */
    struct task task;
    bool posted;
    struct client_meter meter;
    uint64_t limit;                     /* as of the last look */
    uint64_t owed_bytes, owed_since_ns; /* what has begun beyond the limit */
    struct timer limit_timer;
};

static const struct extent_rebuild_result canceled = { .status = ERRC_CANCELED };

static bool serves_clients(struct rebuild_pool *pool)
{
    if (pool->config.served == NULL) {
        return pool->crew != NULL && repair_crew_serves_clients(pool->crew);
    }
    return client_meter_is_busy(&pool->meter, pool->config.served(pool->config.may_data), env_now_ns(pool->config.executor->env));
}

static unsigned begun_max(const struct rebuild_pool *pool)
{
    if (pool->config.served != NULL) {
        return LOCAL_JOBS_MAX;
    }
    unsigned slots = pool->crew != NULL ? repair_crew_slots(pool->crew) : 0;
    return slots == 0 ? 1 : 2 * slots < REBUILD_POOL_MAX ? 2 * slots : REBUILD_POOL_MAX;
}

static unsigned waiting_max(const struct rebuild_pool *pool)
{
    const unsigned most = begun_max(pool);
    if (2 * most > SMALL_POOL_MAX) {
        return 2 * most;
    }
    return WAITING_PER_PLACE * most < SMALL_POOL_MAX ? WAITING_PER_PLACE * most : SMALL_POOL_MAX;
}

static unsigned rank_of(enum rebuild_kind kind, const struct extent *extent)
{
    if (kind != REBUILD_REPAIR) {
        return RANK_MOVE;
    }
    return meta_repair_rank(extent) < RANK_LOST ? meta_repair_rank(extent) : RANK_LOST;
}

/* ---- one extent ---- */

static bool is_move(const struct pool_job *job)
{
    return job->kind == REBUILD_EMPTY || job->kind == REBUILD_BALANCE;
}

static bool has_work(const struct pool_job *job)
{
    if (is_move(job)) {
        return (job->stand.leaving | job->stand.misplaced) != 0 || job->stand.is_crowded;
    }
    return job->kind == REBUILD_UPGRADE ? extent_awaits_upgrade(&job->extent) : rebuild_wanted(&job->extent);
}

/* By its record and the map as they are now. False: there is no plan. */
static bool job_plan(struct pool_job *job)
{
    struct cluster_map *map = job->pool->config.store->map;
    struct rebuild_plan plan;
    job->stand = is_move(job) ? cluster_map_stand(map, &job->extent) : (struct cluster_map_stand){ 0 };
    if (job->kind != REBUILD_BALANCE && !job->stand.is_crowded) {
        job->stand.misplaced = 0;
    }
    if (rebuild_plan_make(map, &job->extent, job->stand.leaving, job->stand.misplaced, &plan)) {
        rebuild_claim_make(&job->pool->load, map, &job->extent, &plan, &job->claim);
        return true;
    }
    job->claim = (struct rebuild_claim){ .load = &job->pool->load }; /* its rebuild says why */
    return false;
}

static void job_wait(struct pool_job *job)
{
    struct rebuild_pool *pool = job->pool;
    list_append(&pool->waiting[job->rank], &job->node);
    job->waits = true;
    pool->unseen_count++;
    pool->waiting_count++;
    rebuild_pool_look(pool);
}

/* It is in no list. */
static void job_end(struct pool_job *job, const struct extent_rebuild_result *result)
{
    struct rebuild_pool *pool = job->pool;
    rebuild_pool_look(pool);
    id_table_remove(&pool->jobs, job->extent.id.bytes);
    pool->config.ended(pool->config.data, job->kind, &job->extent, result);
    mem_free(job);
}

static void job_drop(struct pool_job *job)
{
    list_remove(&job->node);
    job->pool->waiting_count--;
    job_end(job, &canceled);
}

static void job_leave(struct pool_job *job)
{
    list_remove(&job->node);
    job->pool->begun_count--;
    rebuild_claim_give(&job->claim);
}

static void on_rebuilt(void *data, const struct extent_rebuild_result *result)
{
    struct pool_job *job = data;
    if (result->status == ERRC_OK && result->bytes_written > 0) {
        rebuild_claim_judge(&job->claim, result->slow);
    }
    job_leave(job);
    job_end(job, result);
}

/* False: a disk has no room. */
static bool job_enter(struct pool_job *job)
{
    if (!rebuild_claim_take(&job->claim)) {
        return false;
    }
    list_remove(&job->node);
    list_append(&job->pool->begun, &job->node);
    job->pool->begun_count++;
    job->pool->owed_bytes += job->claim.bytes;
    return true;
}

static void job_rebuild(struct pool_job *job)
{
    const struct rebuild_pool_config *config = &job->pool->config;
    const struct extent_rebuild_params params = {
        .executor = config->executor,
        .extent = job->extent,
        .leaving = job->stand.leaving,
        .misplaced = job->stand.misplaced,
        .bytes_per_second = config->bytes_per_second,
        .no_clients = config->served != NULL && !job->pool->load.serving,
        .is_one_of_many = config->served != NULL && job->pool->begun_count >= MANY_JOBS,
        .crew = job->pool->crew,
        .claim = &job->claim,
        .may = config->may,
        .may_data = config->may_data,
        .done = on_rebuilt,
        .data = job,
    };
    job->rebuild = extent_rebuild_start(config->store, &params);
}

/* Record or map may have changed while it waited, and with them the disks that it needs. */
static void on_record(struct meta_op *op)
{
    struct pool_job *job = op->data;
    bool known = op->status == ERRC_OK;
    bool there = known && op->extent.outcome == META_OK;
    job->pool->owed_bytes -= MIN(job->claim.bytes, job->pool->owed_bytes); /* it is counted again if it does begin */
    job_leave(job);
    job->extent = there ? op->extent.extent : job->extent;
    meta_op_release(op);
    const bool is_optional = job->kind == REBUILD_UPGRADE || job->kind == REBUILD_BALANCE;
    const bool must_wait = !job_plan(job) && is_optional && there && has_work(job); /* others have taken the room meanwhile */
    if (job->canceled || !known || must_wait ||
        (there && is_move(job) && rebuild_comes_first(job->pool->config.store->map, &job->extent))) {
        job_end(job, &canceled);
    } else if (!there || !has_work(job)) {
        job_end(job, NULL);
    } else if (job_enter(job)) {
        job_rebuild(job);
    } else {
        job_wait(job);
    }
}

static void job_fetch(struct pool_job *job)
{
    const struct rebuild_pool_config *config = &job->pool->config;
    const struct meta_query query = { .type = META_QRY_EXTENT, .extent = job->extent.id };
    meta_op_init(&job->op, config->executor, NULL, on_record, job);
    meta_query(config->store->meta, &job->op, &query);
}

/* ---- all ---- */

/* An extent begins once the time that has passed makes up for the bytes of those before it. */
static void limit_follow(struct rebuild_pool *pool)
{
    const uint64_t now_ns = env_now_ns(pool->config.executor->env);
    const uint64_t limit = pool->limit = pool->config.limit != NULL ? pool->config.limit(pool->config.may_data) : 0;
    const double allowed_bytes = (double)(now_ns - pool->owed_since_ns) / 1e9 * (double)limit;
    pool->owed_bytes = limit > 0 && (double)pool->owed_bytes > allowed_bytes ? pool->owed_bytes - (uint64_t)allowed_bytes : 0;
    pool->owed_since_ns = now_ns;
}

static bool is_over_limit(const struct rebuild_pool *pool)
{
    return pool->limit > 0 && pool->owed_bytes > pool->limit / 1000 * LIMIT_LOOK_MS;
}

static void on_limit_timer(struct task *task)
{
    struct rebuild_pool *pool = container_of(task, struct rebuild_pool, limit_timer.task);
    if (pool->waiting_count > 0) {
        rebuild_pool_look(pool);
    }
}

static bool may_begin(const struct rebuild_pool *pool, unsigned most)
{
    return !is_over_limit(pool) && (!pool->load.is_local || pool->begun_count < SMALL_POOL_MAX) &&
           rebuild_load_weight(&pool->load, pool->begun_count, pool->load.small_claims) < most;
}

static void rank_begin(struct rebuild_pool *pool, struct list *waiting, unsigned most)
{
    unsigned misses = 0;
    for (struct list *node = waiting->next; node != waiting && may_begin(pool, most);) {
        struct pool_job *job = container_of(node, struct pool_job, node);
        if (misses == MISSES_MAX + pool->unseen_count) {
            list_remove(waiting);
            list_append(node, waiting); /* the list now starts with this job */
            return;
        }
        node = node->next;
        if (!pool->config.held(pool->config.data, job->extent.id) && job_enter(job)) {
            pool->waiting_count--;
            job->waits = false;
            job_fetch(job);
        } else {
            misses++;
        }
    }
}

static void jobs_begin(struct rebuild_pool *pool)
{
    const unsigned most = pool->waiting_count == 0 ? 0 : begun_max(pool);
    rebuild_load_serving(&pool->load, serves_clients(pool));
    limit_follow(pool);
    for (unsigned rank = 0; rank < RANK_COUNT; rank++) {
        rank_begin(pool, &pool->waiting[rank], most);
    }
    pool->unseen_count = 0;
    if (pool->waiting_count > 0 && is_over_limit(pool)) {
        timer_start(pool->config.executor, &pool->limit_timer, LIMIT_LOOK_MS);
    }
}

static void on_look(struct task *task)
{
    struct rebuild_pool *pool = container_of(task, struct rebuild_pool, task);
    if (pool->config.may != NULL && !pool->config.may(pool->config.may_data)) {
        rebuild_pool_cancel(pool, true);
    }
    jobs_begin(pool);
    pool->posted = false;
    pool->config.changed(pool->config.data);
}

static void on_crew_grown(void *data)
{
    struct rebuild_pool *pool = data;
    if (pool->waiting_count > 0) {
        rebuild_pool_look(pool);
    }
}

static void jobs_cancel(struct rebuild_pool *pool, bool waiting_repairs, bool begun_repairs)
{
    for (unsigned rank = waiting_repairs ? 0 : RANK_MOVE; rank < RANK_COUNT; rank++) {
        while (!list_empty(&pool->waiting[rank])) {
            job_drop(container_of(list_pop(&pool->waiting[rank]), struct pool_job, node));
        }
    }
    list_for_each(node, &pool->begun) {
        struct pool_job *job = container_of(node, struct pool_job, node);
        job->canceled = job->canceled || job->kind != REBUILD_REPAIR || (job->rebuild == NULL ? waiting_repairs : begun_repairs);
        if (job->canceled && job->rebuild != NULL) {
            extent_rebuild_cancel(job->rebuild);
        }
    }
}

/* ---- doors ---- */

struct rebuild_pool *rebuild_pool_new(const struct rebuild_pool_config *config)
{
    struct rebuild_pool *pool = mem_zalloc(sizeof(*pool));
    pool->config = *config;
    pool->crew = config->crew != NULL ? repair_crew_new(config->crew, config->executor, &pool->load, on_crew_grown, pool) : NULL;
    pool->load.is_local = config->served != NULL;
    for (unsigned rank = 0; rank < RANK_COUNT; rank++) {
        list_init(&pool->waiting[rank]);
    }
    list_init(&pool->begun);
    pool->task.run = on_look;
    pool->limit_timer.task.run = on_limit_timer;
    return pool;
}

void rebuild_pool_free(struct rebuild_pool *pool)
{
    ASSERT(rebuild_pool_is_idle(pool));
    if (pool->limit_timer.armed) {
        timer_stop(pool->config.executor, &pool->limit_timer);
    }
    if (pool->crew != NULL) {
        repair_crew_free(pool->crew);
    }
    rebuild_load_done(&pool->load);
    id_table_free(&pool->jobs);
    mem_free(pool);
}

struct repair_crew *rebuild_pool_crew(struct rebuild_pool *pool)
{
    return pool->crew;
}

unsigned rebuild_pool_scale(const struct rebuild_pool *pool)
{
    return (waiting_max(pool) + SMALL_POOL_MAX - 1) / SMALL_POOL_MAX;
}

bool rebuild_pool_has_room(const struct rebuild_pool *pool)
{
    return pool->waiting_count < waiting_max(pool);
}

bool rebuild_pool_add(struct rebuild_pool *pool, enum rebuild_kind kind, const struct extent *extent)
{
    struct job_entry *entry = id_table_find(&pool->jobs, extent->id.bytes);
    if (entry != NULL && entry->job->waits && entry->job->kind != REBUILD_REPAIR && kind == REBUILD_REPAIR) {
        job_drop(entry->job);
    } else if (entry != NULL) {
        return false;
    }
    struct pool_job *job = mem_zalloc(sizeof(*job));
    job->pool = pool;
    job->kind = kind;
    job->rank = rank_of(kind, extent);
    job->extent = *extent;
    entry = id_table_put(&pool->jobs, extent->id.bytes, sizeof(*entry));
    entry->job = job;
    (void)job_plan(job); /* it is planned again when it begins */
    job_wait(job);
    return true;
}

void rebuild_pool_look(struct rebuild_pool *pool)
{
    if (!pool->posted) {
        pool->posted = true;
        executor_post(pool->config.executor, &pool->task);
    }
}

void rebuild_pool_cancel_moves(struct rebuild_pool *pool)
{
    jobs_cancel(pool, false, false);
}

void rebuild_pool_cancel(struct rebuild_pool *pool, bool begun)
{
    jobs_cancel(pool, true, begun);
}

unsigned rebuild_pool_under_way(const struct rebuild_pool *pool, struct id_table *ids)
{
    for (const struct list *node = pool->begun.next; ids != NULL && node != &pool->begun; node = node->next) {
        (void)id_table_put(ids, container_of(node, const struct pool_job, node)->extent.id.bytes, ID_BYTES);
    }
    return pool->begun_count;
}

bool rebuild_pool_is_empty(const struct rebuild_pool *pool)
{
    return pool->waiting_count + pool->begun_count == 0;
}

bool rebuild_pool_is_idle(const struct rebuild_pool *pool)
{
    return rebuild_pool_is_empty(pool) && !pool->posted;
}
