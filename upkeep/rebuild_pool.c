#include "upkeep/rebuild_pool.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "upkeep/rebuild_load.h"

#define WAITING_PER_PLACE 8   /* to choose from, for each that may be under way */
#define LOCAL_JOBS_MAX    64
#define MANY_JOBS         32
#define SERVING_NS        UINT64_C(1000000000) /* after a request, the next one is expected for so long */
#define RANK_MOVE         256 /* behind every meta_repair_rank() */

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
    bool canceled;
};

struct rebuild_pool {
    struct rebuild_pool_config config;
    struct repair_crew *crew;
    struct rebuild_load load;
    struct list waiting; /* by rank */
    struct list begun;
    unsigned waiting_count, begun_count;
    struct task task;
    bool posted;
    uint64_t served, serving_until_ns;
};

static const struct extent_rebuild_result canceled = { .status = ERRC_CANCELED };

static bool serves_clients(struct rebuild_pool *pool)
{
    if (pool->config.served == NULL) {
        return pool->crew != NULL && repair_crew_serves_clients(pool->crew);
    }
    const uint64_t now_ns = env_now_ns(pool->config.executor->env);
    const uint64_t served = pool->config.served(pool->config.may_data);
    if (served != pool->served) {
        pool->served = served;
        pool->serving_until_ns = now_ns + SERVING_NS;
    }
    return now_ns < pool->serving_until_ns;
}

static unsigned begun_max(const struct rebuild_pool *pool)
{
    if (pool->config.served != NULL) {
        return LOCAL_JOBS_MAX;
    }
    unsigned slots = pool->crew != NULL ? repair_crew_slots(pool->crew) : 0;
    return slots == 0 ? 1 : 2 * slots < REBUILD_POOL_MAX ? 2 * slots : REBUILD_POOL_MAX;
}

static struct pool_job *job_find(const struct list *jobs, struct extent_id id)
{
    list_for_each(node, jobs) {
        struct pool_job *job = container_of(node, struct pool_job, node);
        if (extent_id_equal(job->extent.id, id)) {
            return job;
        }
    }
    return NULL;
}

/* ---- one extent ---- */

/* By its record and the map as they are now. */
static void job_plan(struct pool_job *job)
{
    struct cluster_map *map = job->pool->config.store->map;
    struct rebuild_plan plan;
    job->stand = job->kind == REBUILD_REPAIR ? (struct cluster_map_stand){ 0 } : cluster_map_stand(map, &job->extent);
    job->stand.misplaced = job->kind == REBUILD_BALANCE ? job->stand.misplaced : 0;
    if (rebuild_plan_make(map, &job->extent, job->stand.leaving, job->stand.misplaced, &plan)) {
        rebuild_claim_make(&job->pool->load, map, &job->extent, &plan, &job->claim);
    } else {
        job->claim = (struct rebuild_claim){ .load = &job->pool->load }; /* its rebuild says why */
    }
}

static void job_wait(struct pool_job *job)
{
    struct rebuild_pool *pool = job->pool;
    struct list *behind = &pool->waiting;
    while (behind->prev != &pool->waiting && container_of(behind->prev, struct pool_job, node)->rank > job->rank) {
        behind = behind->prev;
    }
    list_append(behind, &job->node);
    pool->waiting_count++;
    rebuild_pool_look(pool);
}

/* It is in no list. */
static void job_end(struct pool_job *job, const struct extent_rebuild_result *result)
{
    struct rebuild_pool *pool = job->pool;
    rebuild_pool_look(pool);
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
    job_leave(job);
    job->extent = there ? op->extent.extent : job->extent;
    meta_op_release(op);
    job_plan(job);
    bool moves = job->kind != REBUILD_REPAIR;
    if (job->canceled || !known || (there && moves && rebuild_wanted(&job->extent))) {
        job_end(job, &canceled);
    } else if (!there || !(moves ? (job->stand.leaving | job->stand.misplaced) != 0 : rebuild_wanted(&job->extent))) {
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

static bool may_begin(const struct rebuild_pool *pool, unsigned most)
{
    return pool->begun_count < REBUILD_POOL_MAX && rebuild_load_weight(&pool->load, pool->begun_count, pool->load.small_claims) < most;
}

static void jobs_begin(struct rebuild_pool *pool)
{
    unsigned most = list_empty(&pool->waiting) ? 0 : begun_max(pool);
    rebuild_load_serving(&pool->load, serves_clients(pool));
    for (struct list *node = pool->waiting.next; node != &pool->waiting && may_begin(pool, most);) {
        struct pool_job *job = container_of(node, struct pool_job, node);
        node = node->next;
        if (!pool->config.held(pool->config.data, job->extent.id) && job_enter(job)) {
            pool->waiting_count--;
            job_fetch(job);
        }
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
    for (struct list *node = pool->waiting.next; node != &pool->waiting;) {
        struct pool_job *job = container_of(node, struct pool_job, node);
        node = node->next;
        if (waiting_repairs || job->kind != REBUILD_REPAIR) {
            job_drop(job);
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
    pool->crew = config->crew != NULL ? repair_crew_new(config->crew, config->executor, on_crew_grown, pool) : NULL;
    pool->load.is_local = config->served != NULL;
    list_init(&pool->waiting);
    list_init(&pool->begun);
    pool->task.run = on_look;
    return pool;
}

void rebuild_pool_free(struct rebuild_pool *pool)
{
    ASSERT(rebuild_pool_is_idle(pool));
    if (pool->crew != NULL) {
        repair_crew_free(pool->crew);
    }
    mem_free(pool);
}

struct repair_crew *rebuild_pool_crew(struct rebuild_pool *pool)
{
    return pool->crew;
}

bool rebuild_pool_has_room(const struct rebuild_pool *pool)
{
    return pool->waiting_count < REBUILD_POOL_MAX &&
           (pool->waiting_count < WAITING_PER_PLACE || pool->waiting_count < WAITING_PER_PLACE * begun_max(pool));
}

bool rebuild_pool_add(struct rebuild_pool *pool, enum rebuild_kind kind, const struct extent *extent)
{
    struct pool_job *waits = job_find(&pool->waiting, extent->id);
    if (waits != NULL && waits->kind != REBUILD_REPAIR && kind == REBUILD_REPAIR) {
        job_drop(waits);
    } else if (waits != NULL || job_find(&pool->begun, extent->id) != NULL) {
        return false;
    }
    struct pool_job *job = mem_zalloc(sizeof(*job));
    job->pool = pool;
    job->kind = kind;
    job->rank = kind == REBUILD_REPAIR ? meta_repair_rank(extent) : RANK_MOVE;
    job->extent = *extent;
    job_plan(job);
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

unsigned rebuild_pool_under_way(const struct rebuild_pool *pool, struct extent_id ret_ids[REBUILD_POOL_MAX])
{
    unsigned count = 0;
    for (const struct list *node = pool->begun.next; ret_ids != NULL && node != &pool->begun; node = node->next) {
        ret_ids[count++] = container_of(node, const struct pool_job, node)->extent.id;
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
