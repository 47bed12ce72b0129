/*
 *   a pass:  a page of the queue -> the next page ... -> all jobs have ended -> rest
 *   a page's extents are one job:  FREEING (one call a disk) -> REPORTING (GC_DONE)
 *   each item of kind 2 is one:    EXPANDING, step by step
 *
 * A pack that remote backups need is given up in these steps. A crash after them leaves:
 *   1 store a request for an early backup    one backup more
 *   2 free its shards, in a later pass       backups that lack small objects, until the early one is made
 */
#include "upkeep/gc_worker.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "gateway/data/cluster_map_rewrite.h"
#include "upkeep/free_round.h"

#include <inttypes.h>
#include <sys/param.h>

#define PAGE_ITEMS        512
#define IDLE_MS_DEFAULT   1000
#define PAGE_ARENA_BYTES  (2u << 20)
#define ROUNDS_MAX        16
#define CALLS_MAX         4096 /* to disks; no further round begins while this many are under way */
#define EXPANSIONS_MAX    64
#define RETRIES_PER_PASS  1024 /* on average, of items that stayed in the queue */
#define REWIND_PASSES_MAX 600
#define PACK_CLASSES_MAX  16 /* any further ones share the last entry, which only repeats work and warnings */

STATIC_ASSERT(PAGE_ITEMS <= NODE_FREE_MAX && PAGE_ITEMS <= GC_DONE_MAX, "a page is one round and one command");

/* The packs that are kept for backups are given up by class. */
struct pack_class {
    uint8_t k, m, medium;
    bool lacks_room;
    uint64_t judged_page; /* judging can mean comparing all groups, so it is done once for a page */
    uint64_t untold_seq;  /* its packs from here on have not been reported as given up */
};

struct gc_worker {
    struct gc_worker_config config;
    struct timer timer;
    struct meta_op op;
    struct arena arena;
    bool in_pass, asks, last_page;
    bool stopping;
    void (*stop_done)(void *data);
    void *stop_data;
    uint64_t cursor;     /* seq from which the next page is asked */
    uint64_t stay_count; /* items before the cursor that may still be in the queue */
    unsigned passes;     /* since the cursor was at the front */
    uint64_t page_count;
    struct pack_class pack_classes[PACK_CLASSES_MAX];
    unsigned pack_class_count;
    /* An early backup for the packs of the log's entries up to this index is wanted, is being requested, and has been requested. */
    uint64_t wanted_index, proposed_index, requested_index;
    struct meta_op request_op;
    uint64_t expand_seqs[PAGE_ITEMS];
    unsigned expand_at, expand_count;
    unsigned round_count, call_count, expansion_count; /* under way */
    _Atomic uint64_t freed;
};

struct gc_round {
    struct gc_worker *worker;
    struct free_round round;
    struct meta_op op;
    uint32_t count;
    uint64_t seqs[PAGE_ITEMS];
    struct free_item items[PAGE_ITEMS];
};

struct gc_expansion {
    struct gc_worker *worker;
    uint64_t seq;
    struct meta_op op;
};

static void wake(struct gc_worker *worker)
{
    timer_start(worker->config.executor, &worker->timer, 0);
}

static bool may_work(const struct gc_worker *worker)
{
    return !worker->stopping && (worker->config.may == NULL || worker->config.may(worker->config.may_data));
}

/* ---- freeing ---- */

static void round_end(struct gc_round *job)
{
    job->worker->round_count--;
    wake(job->worker);
    mem_free(job);
}

/* An unknown outcome is harmless: the shards are freed again. */
static void on_reported(struct meta_op *op)
{
    struct gc_round *job = op->data;
    job->worker->stay_count += op->status != ERRC_OK || op->result.outcome != META_OK;
    meta_op_release(op);
    round_end(job);
}

static void on_freed(void *data)
{
    struct gc_round *job = data;
    struct gc_worker *worker = job->worker;
    uint32_t count = 0;
    for (uint32_t i = 0; i < job->count; i++) {
        if (free_round_freed(&job->round, &job->items[i])) {
            job->seqs[count++] = job->seqs[i];
        }
    }
    worker->call_count -= job->round.disks.count;
    worker->stay_count += job->count - count;
    free_round_end(&job->round);
    atomic_fetch_add(&worker->freed, count);
    if (count == 0) {
        round_end(job);
        return;
    }
    const struct meta_command command = { .type = META_CMD_GC_DONE, .gc_done = { .count = count, .seqs = job->seqs } };
    meta_op_init(&job->op, worker->config.executor, NULL, on_reported, job);
    meta_propose(worker->config.store->meta, &job->op, &command);
}

/* ---- expanding ---- */

static void expansion_step(struct gc_expansion *job);

static void on_expanded(struct meta_op *op)
{
    struct gc_expansion *job = op->data;
    struct gc_worker *worker = job->worker;
    const bool stepped = op->status == ERRC_OK && op->result.outcome == META_OK;
    const bool more = stepped && op->result.detail != 0;
    meta_op_release(op);
    if (more && may_work(worker)) {
        expansion_step(job);
        return;
    }
    worker->stay_count += more || !stepped;
    worker->expansion_count--;
    wake(worker);
    mem_free(job);
}

static void expansion_step(struct gc_expansion *job)
{
    const struct meta_command command = { .type = META_CMD_GC_EXPAND, .gc_expand = { job->seq } };
    meta_op_init(&job->op, job->worker->config.executor, NULL, on_expanded, job);
    meta_propose(job->worker->config.store->meta, &job->op, &command);
}

static void expansions_start(struct gc_worker *worker)
{
    while (worker->expand_at < worker->expand_count && worker->expansion_count < EXPANSIONS_MAX) {
        struct gc_expansion *job = mem_zalloc(sizeof(*job));
        job->worker = worker;
        job->seq = worker->expand_seqs[worker->expand_at++];
        worker->expansion_count++;
        expansion_step(job);
    }
}

/* ---- requesting a backup ---- */

static void on_backup_requested(struct meta_op *op)
{
    struct gc_worker *worker = op->data;
    if (op->status == ERRC_OK && op->result.outcome == META_OK) {
        worker->requested_index = worker->proposed_index;
    }
    meta_op_release(op);
    worker->proposed_index = 0;
    worker->round_count--;
    wake(worker);
}

static void backup_request(struct gc_worker *worker)
{
    if (worker->proposed_index != 0 || worker->wanted_index == worker->requested_index) {
        return;
    }
    char *value = mem_format("{\"asked_ms\":%" PRIu64 "}", env_wall_ms(worker->config.store->env));
    const struct meta_command command = { .type = META_CMD_SETTING_PUT,
                                          .setting_put = { slice_str(META_SETTING_BACKUP_REQUEST), slice_str(value) } };
    worker->proposed_index = worker->wanted_index;
    worker->round_count++;
    meta_op_init(&worker->request_op, worker->config.executor, NULL, on_backup_requested, worker);
    meta_propose(worker->config.store->meta, &worker->request_op, &command);
    mem_free(value);
}

/* ---- pages ---- */

static struct pack_class *pack_class_of(struct gc_worker *worker, const struct extent *pack)
{
    const uint8_t medium = cluster_map_group_medium(worker->config.store->map, pack->group);
    for (unsigned i = 0; i < worker->pack_class_count; i++) {
        struct pack_class *class = &worker->pack_classes[i];
        if (class->k == pack->class_k && class->m == pack->class_m && class->medium == medium) {
            return class;
        }
    }
    worker->pack_class_count += worker->pack_class_count < PACK_CLASSES_MAX;
    struct pack_class *class = &worker->pack_classes[worker->pack_class_count - 1];
    *class = (struct pack_class){ .k = pack->class_k, .m = pack->class_m, .medium = medium };
    return class;
}

/* If full disks leave no room for a new pack like it, the old one must go. Otherwise deleting would never make room. An outage is no
 * reason, because the room comes back with the disks, and the pack would not. */
static bool is_kept_for_backup(struct gc_worker *worker, const struct meta_gc_item *item, uint32_t *given_up_count)
{
    if (item->kind != META_GC_KEPT) {
        return false;
    }
    struct pack_class *class = pack_class_of(worker, &item->extent);
    if (class->judged_page != worker->page_count) {
        const struct rewrite_wish wish = { .id = item->extent.id,
                                           .k = class->k,
                                           .m = class->m,
                                           .width = (uint8_t)(class->k + class->m),
                                           .medium = class->medium,
                                           .may_use_low_disks = true,
                                           .counts_absent_disks = true };
        struct cluster_map_placement placement;
        class->lacks_room = cluster_map_place_move(worker->config.store->map, &wish, &placement) == ERRC_NO_SPACE;
        class->judged_page = worker->page_count;
    }
    if (!class->lacks_room) {
        class->untold_seq = MIN(class->untold_seq, item->seq);
        return true;
    }
    if (item->index > worker->requested_index) {
        worker->wanted_index = MAX(worker->wanted_index, item->index);
        return true;
    }
    if (item->seq >= class->untold_seq) {
        class->untold_seq = item->seq + 1;
        ++*given_up_count;
    }
    return false;
}

static void page_take(struct gc_worker *worker, const struct meta_gc_reply *page)
{
    const uint64_t horizon = session_deletion_horizon(worker->config.store->session);
    const uint64_t move_horizon = session_horizon(worker->config.store->session);
    struct gc_round *job = mem_zalloc(sizeof(*job));
    job->worker = worker;
    free_round_begin(&job->round, worker->config.store, worker->config.executor);
    worker->expand_at = worker->expand_count = 0;
    worker->page_count++;
    uint32_t given_up_count = 0;
    for (uint32_t i = 0; i < page->count && i < PAGE_ITEMS; i++) {
        const struct meta_gc_item *item = &page->items[i];
        /* A read answered at the very index may have seen the state before the end of that entry. */
        if (horizon <= item->index) {
            worker->last_page = true;
            break;
        }
        if (item->kind == 2) {
            worker->expand_seqs[worker->expand_count++] = item->seq;
        } else if ((item->extent.was_moved_from && move_horizon <= item->index) || is_kept_for_backup(worker, item, &given_up_count)) {
            worker->stay_count++; /* a restore would look for a live version there */
        } else {
            free_round_add(&job->round, &item->extent, UINT32_MAX, &job->items[job->count]);
            job->seqs[job->count++] = item->seq;
        }
        worker->cursor = item->seq + 1;
    }
    backup_request(worker);
    /* This comes first, because a pack is lost with its first shards. The others may wait long for an offline disk. */
    if (given_up_count > 0 && worker->config.on_packs_given_up != NULL) {
        worker->config.on_packs_given_up(given_up_count);
    }
    worker->round_count++;
    worker->call_count += job->round.disks.count;
    free_round_run(&job->round, on_freed, job);
}

static void on_page(struct meta_op *op)
{
    struct gc_worker *worker = op->data;
    worker->asks = false;
    worker->last_page = op->status != ERRC_OK || op->gc.count < PAGE_ITEMS;
    if (op->status == ERRC_OK && op->gc.count > 0 && may_work(worker)) {
        page_take(worker, &op->gc);
    }
    meta_op_release(op);
    arena_done(&worker->arena);
    wake(worker);
}

static void page_ask(struct gc_worker *worker)
{
    const struct meta_query query = { .type = META_QRY_GC, .from = worker->cursor, .limit = PAGE_ITEMS };
    worker->asks = true;
    arena_init(&worker->arena, PAGE_ARENA_BYTES);
    meta_op_init(&worker->op, worker->config.executor, &worker->arena, on_page, worker);
    meta_query(worker->config.store->meta, &worker->op, &query);
}

/* ---- passes ---- */

/* A pass normally continues where the last one ended. The more items wait for an offline disk, the less often they are tried. */
static void pass_begin(struct gc_worker *worker)
{
    worker->in_pass = true;
    worker->last_page = false;
    worker->passes++;
    if (worker->passes >= REWIND_PASSES_MAX || (worker->stay_count > 0 && worker->passes > worker->stay_count / RETRIES_PER_PASS)) {
        worker->cursor = 0;
        worker->stay_count = 0;
        worker->passes = 0;
    }
}

static void worker_free(struct gc_worker *worker)
{
    void (*done)(void *data) = worker->stop_done;
    void *data = worker->stop_data;
    timer_stop(worker->config.executor, &worker->timer);
    mem_free(worker);
    done(data);
}

static void pass_end(struct gc_worker *worker)
{
    worker->in_pass = false;
    if (worker->stopping) {
        worker_free(worker);
    } else {
        timer_start(worker->config.executor, &worker->timer, worker->config.idle_ms);
    }
}

static void on_timer(struct task *task)
{
    struct gc_worker *worker = container_of(task, struct gc_worker, timer.task);
    if (!worker->in_pass) {
        pass_begin(worker);
    }
    if (!may_work(worker)) {
        worker->last_page = true;
        worker->expand_count = 0;
        worker->passes = REWIND_PASSES_MAX;
    }
    expansions_start(worker);
    if (worker->asks || worker->expand_at < worker->expand_count) {
        return;
    }
    if (!worker->last_page && worker->round_count < ROUNDS_MAX && worker->call_count < CALLS_MAX) {
        page_ask(worker);
    } else if (worker->round_count + worker->expansion_count == 0) {
        pass_end(worker);
    }
}

/* ---- interface ---- */

struct gc_worker *gc_worker_start(const struct gc_worker_config *config)
{
    struct gc_worker *worker = mem_zalloc(sizeof(*worker));
    worker->config = *config;
    if (worker->config.idle_ms == 0) {
        worker->config.idle_ms = IDLE_MS_DEFAULT;
    }
    worker->timer.task.run = on_timer;
    wake(worker);
    return worker;
}

void gc_worker_kick(struct gc_worker *worker)
{
    worker->passes = REWIND_PASSES_MAX;
    wake(worker);
}

void gc_worker_stop(struct gc_worker *worker, void (*done)(void *data), void *data)
{
    ASSERT(!worker->stopping);
    worker->stopping = true;
    worker->stop_done = done;
    worker->stop_data = data;
    if (!worker->in_pass) {
        worker_free(worker);
    }
}

uint64_t gc_worker_freed(const struct gc_worker *worker)
{
    return atomic_load(&worker->freed);
}
