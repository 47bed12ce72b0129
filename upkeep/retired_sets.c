#include "upkeep/retired_sets.h"

#include "common/base/mem.h"
#include "common/cluster/placement.h"
#include "upkeep/free_round.h"

#define PAGE_SETS        256
#define PAGE_ARENA_BYTES (4u << 20)
#define RUN_PAGES_MAX    16    /* sets whose disks are away must not hold up repairs */
#define RUN_PAGES_MORE   4     /* for each further step of the pool's scale, since more is retired between runs */
#define NEWEST_SLOTS     32768 /* extents that share one wait for each other's readers */

struct retired_sets {
    struct retired_sets_config config;
    struct meta_op op;
    struct arena arena;
    uint64_t from;  /* seq of the next page; over the runs, from the start again at the end */
    unsigned pages; /* of this run */
    bool last;      /* no page follows */
    bool waits;
    uint64_t scanned;                          /* seq behind the newest set that was seen */
    uint64_t newest[NEWEST_SLOTS];             /* log index of the newest set, by a hash of the extent's id */
    bool asking;                               /* any extent may be in the page */
    struct id_table spared;                    /* extents that were under way when that began */
    struct free_round round;
    struct id_table ids; /* extents of the round */
    uint64_t seqs[PAGE_SETS];
    struct free_item items[PAGE_SETS];
    uint32_t item_count;
};

static void scan_ask(struct retired_sets *sets);

static bool ids_have(const struct id_table *ids, struct extent_id id)
{
    return id_table_find(ids, id.bytes) != NULL;
}

static uint64_t *newest_of(struct retired_sets *sets, struct extent_id extent)
{
    return &sets->newest[placement_hash(extent) % NEWEST_SLOTS];
}

static void op_end(struct retired_sets *sets)
{
    if (sets->op.client != NULL) {
        meta_op_release(&sets->op);
    }
    arena_done(&sets->arena);
}

static void op_begin(struct retired_sets *sets, void (*done)(struct meta_op *op))
{
    op_end(sets);
    arena_init(&sets->arena, PAGE_ARENA_BYTES);
    meta_op_init(&sets->op, sets->config.executor, &sets->arena, done, sets);
}

static void sets_ask(struct retired_sets *sets, uint64_t from, void (*done)(struct meta_op *op))
{
    const struct meta_query query = { .type = META_QRY_RETIRED, .from = from, .limit = PAGE_SETS };
    op_begin(sets, done);
    meta_query(sets->config.store->meta, &sets->op, &query);
}

/* From now on only the extents of the round are held. */
static void hold_narrow(struct retired_sets *sets)
{
    sets->asking = false;
    if (!rebuild_pool_is_empty(sets->config.pool)) {
        rebuild_pool_look(sets->config.pool);
    }
}

static void page_end(struct retired_sets *sets)
{
    if (sets->last) {
        sets->from = 0;
    }
    if (sets->last || ++sets->pages >= RUN_PAGES_MAX + RUN_PAGES_MORE * (rebuild_pool_scale(sets->config.pool) - 1)) {
        sets->config.over(sets->config.data, sets->waits);
    } else {
        scan_ask(sets);
    }
}

/* True: the run has ended. */
static bool run_fails(struct retired_sets *sets)
{
    if (sets->op.status == ERRC_OK && sets->config.may(sets->config.data)) {
        return false;
    }
    hold_narrow(sets);
    sets->last = true;
    page_end(sets);
    return true;
}

/* ---- freeing ---- */

static void on_reported(struct meta_op *op)
{
    page_end(op->data); /* an unknown outcome is harmless: they are freed again, if not named by then */
}

static void on_freed(void *data)
{
    struct retired_sets *sets = data;
    uint32_t count = 0;
    id_table_free(&sets->ids);
    hold_narrow(sets);
    for (uint32_t i = 0; i < sets->item_count; i++) {
        if (free_round_freed(&sets->round, &sets->items[i])) {
            sets->seqs[count++] = sets->seqs[i];
        }
    }
    free_round_end(&sets->round);
    if (count == 0) {
        page_end(sets);
        return;
    }
    const struct meta_command command = { .type = META_CMD_GC_DONE, .gc_done = { .count = count, .seqs = sets->seqs } };
    op_begin(sets, on_reported);
    meta_propose(sets->config.store->meta, &sets->op, &command);
}

/* False: the page ends before it. */
static bool set_take(struct retired_sets *sets, const struct meta_gc_item *set, uint64_t horizon)
{
    if (horizon <= set->index) { /* a read may still know it, and all behind */
        sets->waits = true;
        sets->last = true;
        return false;
    }
    if (horizon <= *newest_of(sets, set->extent.id) || ids_have(&sets->spared, set->extent.id)) {
        sets->waits = true;
        return true;
    }
    (void)id_table_put(&sets->ids, set->extent.id.bytes, ID_BYTES);
    free_round_add(&sets->round, &set->extent, set->extent.missing, &sets->items[sets->item_count]);
    sets->seqs[sets->item_count++] = set->seq;
    return true;
}

static void on_page(struct meta_op *op)
{
    struct retired_sets *sets = op->data;
    if (run_fails(sets)) {
        return;
    }
    uint64_t horizon = session_horizon(sets->config.store->session);
    sets->item_count = 0;
    sets->last = op->gc.count < PAGE_SETS;
    free_round_begin(&sets->round, sets->config.store, sets->config.executor);
    for (uint32_t i = 0; i < op->gc.count && i < PAGE_SETS && set_take(sets, &op->gc.items[i], horizon); i++) {
        sets->from = op->gc.items[i].seq + 1;
    }
    hold_narrow(sets);
    free_round_run(&sets->round, on_freed, sets);
}

/* ---- scanning ---- */

static void on_scanned(struct meta_op *op)
{
    struct retired_sets *sets = op->data;
    if (run_fails(sets)) {
        return;
    }
    for (uint32_t i = 0; i < op->gc.count; i++) {
        *newest_of(sets, op->gc.items[i].extent.id) = op->gc.items[i].index; /* they come in the order of the log */
        sets->scanned = op->gc.items[i].seq + 1;
    }
    if (op->gc.count < PAGE_SETS) {
        sets_ask(sets, sets->from, on_page);
    } else {
        scan_ask(sets);
    }
}

static void scan_ask(struct retired_sets *sets)
{
    sets->asking = true;
    id_table_free(&sets->spared);
    (void)rebuild_pool_under_way(sets->config.pool, &sets->spared);
    sets_ask(sets, sets->scanned, on_scanned);
}

/* ---- doors ---- */

struct retired_sets *retired_sets_new(const struct retired_sets_config *config)
{
    struct retired_sets *sets = mem_zalloc(sizeof(*sets));
    sets->config = *config;
    return sets;
}

void retired_sets_free(struct retired_sets *sets)
{
    op_end(sets);
    id_table_free(&sets->spared);
    mem_free(sets);
}

void retired_sets_run(struct retired_sets *sets)
{
    sets->pages = 0;
    sets->waits = false;
    scan_ask(sets);
}

bool retired_sets_hold(const struct retired_sets *sets, struct extent_id extent)
{
    return sets->asking || ids_have(&sets->ids, extent);
}
