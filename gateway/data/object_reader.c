/*
 *   OPEN -> ENDED | FAILED
 *
 * Three offsets of the object move to the right: `at` (handed out), `planned` (units made) and `end`. Units are read
 * side by side and handed out in order. The plan stops at the window, at the budget, and where the references known
 * so far end; then more are asked for. Only a reader without any unit waits for the budget: what is read ahead is taken
 * where there is room, so whoever waits has nothing to hand out.
 *
 * Reading ahead only hides waiting. As long as a node of this process has the cells in memory, a client's reader instead reads one
 * unit when its caller asks for it, so that the bytes are copied, verified and sent while they are in the processor's cache.
 *
 *   ON_DEMAND <-> YIELDING          ON_DEMAND -> AHEAD, for good, at the first unit that has to wait
 *
 * Of a compressed extent, a unit for the table is read first, and the plan waits for it. It then also serves the frames that came with it.
 *
 * The pin moves on from time to time, for the collector frees nothing that was deleted after the oldest one: a client that takes a byte now
 * and then would stop it for days. When all that is planned has been read, the version is looked up again, and what is planned from then on
 * stands on that answer.
 *
 *   every PIN_MS: DUE -> (all is planned: nothing is pinned any more) -> ASKED -> moved on
 *                                                                          `--> the version is gone: read on for DELETED_MS, then FAILED
 */
#include "gateway/data/object_reader.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "gateway/data/bundle.h"
#include "gateway/data/cluster_map_links.h"
#include "gateway/data/read_unit.h"
#include "gateway/data/tier_io.h"
#include "gateway/data/transfer_window.h"
#include "gateway/data/unit_expander.h"
#include "gateway/data/unit_opener.h"

#include <sys/param.h>

#define UNIT_BYTES_MAX (2u << 20)     /* data of one unit */
#define TICK_MS 10
#define LOCATE_RETRIES_MAX 300        /* ticks that an unknown group is waited for while the map is refreshed */
#define MORE_ARENA_BYTES (1u << 20)
#define PIN_MS 180000                 /* metadata/README.md, "Sessions" */
#define DELETED_MS 600000

/* A request to a tier takes long and may cost money, so its units are large, and several are under way. */
#define TIER_UNIT_BLOCKS       63 /* with their checksums, they fit a buffer of 4 MiB */
#define TIER_SMALL_UNIT_BLOCKS 7  /* for the first bytes of a long range, and when the tier has many readers */
#define TIER_WINDOW_BYTES      (15u << 20)
#define TIER_WAIT_CHECK_MS     1000

enum reader_pace {
    PACE_AHEAD,
    PACE_ON_DEMAND,
    PACE_YIELDING, /* a unit has ended: the caller is to send it, and others are to have their turn, before the next is read */
};

struct object_reader {
    struct data_store *store;
    struct object_reader_params params;
    uint64_t at, planned, end;        /* offsets of the object */
    struct meta_data_extent *extents;
    uint32_t extent_count;
    uint32_t extent_next;             /* holds `planned` */
    uint64_t extents_until;
    enum reader_pace pace;
    struct list units;                /* in order */
    uint64_t unit_bytes;              /* data of all units: read ahead */
    struct transfer_window window;
    struct read_unit *pending;        /* planned, waits for the budget */
    enum errc status;
    struct error error;
    bool waits;                       /* on_ready is owed */
    bool ready_posted;
    struct task ready_task;
    struct data_budget_wait budget_wait;
    struct data_budget *awaited; /* by budget_wait */
    bool waits_for_budget;
    struct timer tier_timer; /* while that is a tier's */
    bool found_tier_damage;
    struct extent_id retried_extent; /* with its epoch: the last record that could not be read */
    uint32_t retried_epoch;
    bool lends;
    uint64_t lent_bytes, lent_small_bytes; /* of the two budgets, for units that have been handed out whole */
    struct data_budget *lent_tier;         /* NULL: nothing of a tier's budget is lent */
    uint64_t lent_tier_bytes;
    struct timer tick_timer;
    unsigned locate_retries;
    bool locating;                    /* the next extent's group is unknown: tried again at the tick */
    struct session_read pin;
    bool pinned;
    bool pin_due;                     /* nothing is planned until it has moved on */
    bool is_deleted;                  /* the version, when the pin was to move on */
    struct timer pin_timer;
    struct meta_query more;
    bool more_busy;
    bool more_pins;                   /* it is asked whether the version is still there, to move the pin on */
    struct meta_op more_op;
    struct arena more_arena;
    struct list retired;              /* pages of references that units still point into */
    struct read_unit *table_unit;     /* the last unit, while its table is awaited; NULL: none is */
    uint64_t table_unit_end;          /* of the stored bytes that it reads */
    struct frame_table *table;        /* NULL, or that of table_extent */
    struct extent_id table_extent;
    struct aead *opener;              /* has the data key of the first unit; NULL: not yet */
    struct buffer *small;             /* gathers all of an object that is one sealed message; NULL: it is none, or has been handed out */
    bool ended;
};

/* One page of references; units borrow its extents. */
struct extents_page {
    struct list node;
    uint32_t count;
    struct meta_data_extent extents[];
};

static void reader_plan(struct object_reader *reader);
static void reader_free(struct object_reader *reader);

static void reader_wake(struct object_reader *reader)
{
    if (reader->waits && !reader->ready_posted) {
        reader->ready_posted = true;
        executor_post(reader->params.executor, &reader->ready_task);
    }
}

static void reader_fail(struct object_reader *reader, enum errc code, const char *what)
{
    if (reader->status == ERRC_OK) {
        reader->status = code;
        (void)error_set(&reader->error, code, "read of an object at %llu: %s", /* kept in the reader */
                        (unsigned long long)reader->at, what);
    }
}

static struct read_unit *unit_head(const struct object_reader *reader)
{
    return list_empty(&reader->units) ? NULL : container_of(reader->units.next, struct read_unit, node);
}

/* Something is there for next(): bytes or the end of the stream. */
static bool reader_has_news(const struct object_reader *reader)
{
    const struct read_unit *head = unit_head(reader);
    return head != NULL ? head->state != UNIT_READING : reader->status != ERRC_OK || reader->at == reader->end;
}

static void reader_look(struct object_reader *reader)
{
    if (reader_has_news(reader)) {
        reader_wake(reader);
    }
}

static void ready_run(struct task *task)
{
    struct object_reader *reader = container_of(task, struct object_reader, ready_task);
    reader->ready_posted = false;
    if (reader->ended) {
        reader_free(reader);
    } else if (reader->waits) {
        reader->waits = false;
        reader->params.on_ready(reader->params.data);
    }
}

/* ---- references ---- */

static bool page_holds(const struct extents_page *page, const struct extent *extent)
{
    for (uint32_t i = 0; i < page->count; i++) {
        if (&page->extents[i].extent == extent) {
            return true;
        }
    }
    return false;
}

/* Pages are in the order of the units: those before the first unit's have had their time. */
static void pages_drop(struct object_reader *reader)
{
    const struct read_unit *head = unit_head(reader);
    while (!list_empty(&reader->retired)) {
        struct extents_page *page = container_of(reader->retired.next, struct extents_page, node);
        if (head != NULL && page_holds(page, head->extent)) {
            return;
        }
        list_remove(&page->node);
        mem_free(page);
    }
}

static void page_add(struct object_reader *reader, const struct meta_data_extent *extents, uint32_t count)
{
    ASSERT(reader->pending == NULL);
    pages_drop(reader);
    struct extents_page *page = mem_alloc(sizeof(*page) + count * sizeof(page->extents[0]));
    page->count = count;
    if (count > 0) {
        memcpy(page->extents, extents, count * sizeof(page->extents[0]));
    }
    list_append(&reader->retired, &page->node);
    reader->extents = page->extents;
    reader->extent_count = count;
    reader->extent_next = 0;
}

/* Without an answer the pin stays where it is until the next time. */
static void pin_answered(struct object_reader *reader, const struct meta_op *op, bool found)
{
    reader->pin_due = false;
    reader->is_deleted = op->status == ERRC_OK && !found;
    if (found && reader->pinned) {
        session_read_at(reader->store->session, &reader->pin, op->object.index);
    }
    timer_start(reader->params.executor, &reader->pin_timer, reader->is_deleted ? DELETED_MS : PIN_MS);
}

static void more_done(struct meta_op *op)
{
    struct object_reader *reader = op->data;
    reader->more_busy = false;
    if (reader->ended) {
        reader_free(reader);
        return;
    }
    bool found = op->status == ERRC_OK && op->object.outcome == META_OK && op->object.extent_count > 0 &&
                 op->object.extents_until > reader->planned;
    if (found) {
        page_add(reader, op->object.extents, op->object.extent_count);
        reader->extents_until = op->object.extents_until;
    }
    if (reader->more_pins) {
        pin_answered(reader, op, found);
    } else if (op->status != ERRC_OK) {
        reader_fail(reader, ERRC_UNAVAILABLE, "the metadata service did not answer");
    } else if (!found && reader->more.type == META_QRY_PART) {
        reader_fail(reader, ERRC_UNAVAILABLE, "the part was replaced or deleted");
    } else if (!found) {
        reader_fail(reader, ERRC_CORRUPT, "references of the object end too early");
    }
    meta_op_release(op);
    arena_done(&reader->more_arena);
    reader_plan(reader);
    reader_look(reader);
}

/* EXTENTS finds a deleted version, too, while it is pinned; OBJECT does not. PART finds what is there. */
static void more_ask(struct object_reader *reader, bool pins)
{
    reader->more_busy = true;
    reader->more_pins = pins;
    if (reader->more.type != META_QRY_PART) {
        reader->more.type = pins ? META_QRY_OBJECT : META_QRY_EXTENTS;
    }
    reader->more.want_body = false;
    reader->more.want_data = true;
    reader->more.range_first = reader->planned;
    reader->more.range_length = reader->end - reader->planned;
    arena_init(&reader->more_arena, MORE_ARENA_BYTES);
    meta_op_init(&reader->more_op, reader->params.executor, &reader->more_arena, more_done, reader);
    reader->more_op.span = &reader->params.span;
    meta_query(reader->store->meta, &reader->more_op, &reader->more);
}

/* ---- units ---- */

static void unit_changed(void *data)
{
    struct object_reader *reader = data;
    if (reader->table_unit != NULL) {
        reader_plan(reader);
    }
    reader_look(reader);
}

/* What a unit counts for in the window. */
static uint64_t unit_window_bytes(const struct read_unit *unit)
{
    return extent_is_compressed(unit->extent) ? unit->budget_bytes : unit->end - unit->first;
}

static bool is_reading(const struct object_reader *reader)
{
    bool reading = false;
    list_for_each(node, &reader->units) {
        reading |= container_of(node, struct read_unit, node)->state == UNIT_READING;
    }
    return reading;
}

static bool tick_needed(const struct object_reader *reader)
{
    return is_reading(reader) || reader->locating;
}

static void tick_run(struct task *task)
{
    struct object_reader *reader =
        container_of(container_of(task, struct timer, task), struct object_reader, tick_timer);
    uint64_t now_ns = env_now_ns(reader->store->env);
    list_for_each(node, &reader->units) {
        read_unit_tick(container_of(node, struct read_unit, node), now_ns, HEDGE_AS_MEASURED);
    }
    reader->locating = false;
    reader_plan(reader);
    reader_look(reader);
}

static void tick_arm(struct object_reader *reader)
{
    if (tick_needed(reader) && !reader->tick_timer.armed && !reader->ended) {
        timer_start(reader->params.executor, &reader->tick_timer, TICK_MS);
    }
}

/* The stored byte of the unit's extent at which this read will leave it. */
static uint64_t run_end_of(const struct object_reader *reader, const struct read_unit *unit)
{
    const struct meta_data_extent *ref = container_of(unit->extent, struct meta_data_extent, extent);
    const uint64_t wanted_bytes = reader->end - ref->object_offset;
    const uint64_t end = ref->offset + (wanted_bytes < ref->length ? wanted_bytes : ref->length);
    if (unit->frames != NULL) {
        return frames_stored_end(unit->frames, end);
    }
    if (unit == reader->table_unit) {
        return reader->table_unit_end;
    }
    return ref->extent.transform.kind == TRANSFORM_SEALED ? sealed_stored_bytes(end) : end;
}

static void unit_begin(struct object_reader *reader, struct read_unit *unit)
{
    reader->pending = NULL;
    list_append(&reader->units, &unit->node);
    if (unit->cached.cache != NULL) {
        read_unit_start_near(unit);
        return;
    }
    read_unit_hurry(unit);
    read_unit_choose(unit, run_end_of(reader, unit));
    if (reader->pace != PACE_AHEAD) {
        read_unit_take_from_memory(unit);
    }
    read_unit_start(unit);
    if (unit->state == UNIT_READING) {
        reader->pace = PACE_AHEAD;
    }
}

static struct data_budget *unit_budget(const struct object_reader *reader, const struct read_unit *unit)
{
    if (extent_is_tiered(unit->extent)) {
        return tier_io_read_budget(reader->store->tiers, unit->extent->remote.tier, reader->params.is_for_client);
    }
    return data_store_read_budget(reader->store, unit->budget_bytes);
}

static void tier_repay(struct object_reader *reader)
{
    if (reader->lent_tier != NULL) {
        data_budget_give(reader->lent_tier, reader->lent_tier_bytes);
    }
    reader->lent_tier = NULL;
    reader->lent_tier_bytes = 0;
}

static void tier_lend(struct object_reader *reader, struct data_budget *budget, uint64_t bytes)
{
    if (reader->lent_tier != budget) { /* the version is moving from one tier to another */
        tier_repay(reader);
    }
    reader->lent_tier = budget;
    reader->lent_tier_bytes += bytes;
}

/* When the reads that hold the budget fail, those that wait for it would only time out in their turn. */
static void on_tier_wait(struct task *task)
{
    struct object_reader *reader = container_of(task, struct object_reader, tier_timer.task);
    if (tier_io_is_failing(reader->store->tiers, reader->pending->extent->remote.tier, TIER_GET, TIER_WAIT_CHECK_MS)) {
        reader_fail(reader, ERRC_UNAVAILABLE, "the remote of its storage class is unavailable");
        reader_look(reader);
    } else {
        timer_start(reader->params.executor, &reader->tier_timer, TIER_WAIT_CHECK_MS);
    }
}

static void unit_free(struct object_reader *reader, struct read_unit *unit)
{
    if (unit == reader->table_unit) {
        reader->table_unit = NULL;
    }
    mem_free(unit->frames);
    read_unit_free(unit);
}

static void unit_drop(struct object_reader *reader, struct read_unit *unit)
{
    struct data_budget *budget = unit_budget(reader, unit);
    if (!reader->lends || unit->end != reader->at || unit->end == unit->first) {
        data_budget_give(budget, unit->budget_bytes);
    } else if (extent_is_tiered(unit->extent)) {
        tier_lend(reader, budget, unit->budget_bytes);
    } else if (budget == &reader->store->read_budget) {
        reader->lent_bytes += unit->budget_bytes;
    } else {
        reader->lent_small_bytes += unit->budget_bytes;
    }
    reader->unit_bytes -= unit_window_bytes(unit);
    unit_free(reader, unit);
}

static void budget_granted(struct task *task)
{
    struct object_reader *reader =
        container_of(container_of(task, struct data_budget_wait, task), struct object_reader, budget_wait);
    reader->waits_for_budget = false;
    if (reader->ended) {
        data_budget_give(reader->awaited, reader->budget_wait.bytes);
        reader_free(reader);
        return;
    }
    timer_stop(reader->params.executor, &reader->tier_timer);
    unit_begin(reader, reader->pending);
    reader_plan(reader);
    reader_look(reader);
}

/* Half of a tier's budget is kept for small first units, so that a few slow clients cannot take it all. */
static bool tier_is_crowded(const struct object_reader *reader, const struct extent *extent)
{
    struct data_budget *budget = tier_io_read_budget(reader->store->tiers, extent->remote.tier, reader->params.is_for_client);
    return data_budget_used(budget) >= budget->limit_bytes / 2;
}

static uint64_t tier_unit_length(const struct object_reader *reader, const struct extent *extent, uint64_t offset, uint64_t left)
{
    const uint64_t skip = offset % BUNDLE_BLOCK_BYTES;
    const bool begins_long_range = reader->planned == reader->params.first && skip + left > (uint64_t)TIER_UNIT_BLOCKS * BUNDLE_BLOCK_BYTES;
    const bool is_small = reader->params.is_for_client && (begins_long_range || tier_is_crowded(reader, extent));
    const uint64_t length = (uint64_t)(is_small ? TIER_SMALL_UNIT_BLOCKS : TIER_UNIT_BLOCKS) * BUNDLE_BLOCK_BYTES - skip;
    return length < left ? length : left;
}

/* Bytes of the next unit: to the end of a stripe, at most UNIT_BYTES_MAX of data and READ_CALL_BYTES_MAX of a shard. */
static uint64_t unit_length(const struct object_reader *reader, const struct extent *extent, uint64_t offset, uint64_t left)
{
    if (extent_is_tiered(extent)) {
        return tier_unit_length(reader, extent, offset, left);
    }
    const struct extent_code *code = &extent->code;
    uint64_t stripe_bytes = (uint64_t)code->k * code->cell_bytes;
    uint64_t stripes = memory_share(UNIT_BYTES_MAX, 1024) / stripe_bytes;
    uint64_t stripes_max = READ_CALL_BYTES_MAX / code->cell_bytes;
    stripes = stripes > stripes_max ? stripes_max : stripes;
    stripes = stripes == 0 ? 1 : stripes;
    uint64_t length = (offset / stripe_bytes + stripes) * stripe_bytes - offset;
    return length < left ? length : left;
}

/* The reference that holds `planned`, or NULL with the reader failed or waiting for more. */
static const struct meta_data_extent *extent_at_plan(struct object_reader *reader)
{
    while (reader->extent_next < reader->extent_count) {
        const struct meta_data_extent *here = &reader->extents[reader->extent_next];
        if (here->object_offset > reader->planned) {
            break;
        }
        if (reader->planned - here->object_offset < here->length) {
            if (here->offset > here->extent.logical_bytes || here->length > here->extent.logical_bytes - here->offset) {
                break;
            }
            return here;
        }
        reader->extent_next++;
    }
    if (reader->extent_next < reader->extent_count || reader->params.more == NULL ||
        reader->planned < reader->extents_until) {
        reader_fail(reader, ERRC_CORRUPT, "its references do not cover it");
    } else if (!reader->more_busy) {
        more_ask(reader, false);
    }
    return NULL;
}

static void unit_plan(struct object_reader *reader, const struct read_unit *unit)
{
    reader->planned = unit->end;
    reader->unit_bytes += unit_window_bytes(unit);
}

/* What a unit reads of its extent. */
struct stretch {
    uint64_t first, length; /* stored */
    uint64_t logical_bytes; /* of those that were asked for, so many are in it */
};

static bool has_table_of(const struct object_reader *reader, const struct extent *extent)
{
    return reader->table != NULL && extent_id_equal(reader->table_extent, extent->id);
}

/* Whole frames, and at least one. Without the table, what may be useful of the extent's start. */
static struct stretch frames_stretch_of(const struct object_reader *reader, const struct extent *extent, uint64_t offset, uint64_t left)
{
    if (!has_table_of(reader, extent)) {
        return (struct stretch){ 0, unit_length(reader, extent, 0, frames_first_read_bytes(extent, offset, left)), 0 };
    }
    const uint64_t first = reader->table->offsets[offset / FRAME_BYTES];
    const uint64_t limit = first + unit_length(reader, extent, first, extent->stored_bytes - first);
    const uint64_t got = frames_logical_bytes_within(reader->table, offset, left, MAX(limit, frames_stored_end(reader->table, offset + 1)));
    return (struct stretch){ first, frames_stored_end(reader->table, offset + got) - first, got };
}

/* Sealed bytes are read in whole units, which end where stripes do. */
static struct stretch stretch_of(const struct object_reader *reader, const struct extent *extent, uint64_t offset, uint64_t left)
{
    if (extent->transform.kind == TRANSFORM_NONE) {
        uint64_t length = unit_length(reader, extent, offset, left);
        return (struct stretch){ offset, length, length };
    }
    if (extent_is_compressed(extent)) {
        return frames_stretch_of(reader, extent, offset, left);
    }
    uint64_t first = offset / SEALED_TEXT_BYTES * SEALED_UNIT_BYTES;
    uint64_t end = (offset + left + SEALED_TEXT_BYTES - 1) / SEALED_TEXT_BYTES * SEALED_UNIT_BYTES;
    uint64_t length = unit_length(reader, extent, first, (end < extent->stored_bytes ? end : extent->stored_bytes) - first);
    uint64_t got = sealed_logical_bytes(first + length) - offset;
    return (struct stretch){ first, length, got < left ? got : left };
}

/* Whole cells are kept, whatever range was asked for; but not for each of the small objects that share one. */
static struct unit_cached cached_of(const struct object_reader *reader, const struct meta_data_extent *here, const struct stretch *stretch)
{
    bool is_shared = here->extent.packed > 0;
    return (struct unit_cached){
        .cache = reader->params.cache, .nonce = reader->params.nonce,
        .kept_first = is_shared ? here->offset : 0, .kept_end = is_shared ? here->offset + here->length : here->extent.stored_bytes,
        .first = stretch->first, .end = stretch->first + stretch->length,
    };
}

/* A cache needs all that it keeps, and a compressed extent's table may come with frames. */
static void unit_narrow(struct read_unit *unit, const struct stretch *stretch)
{
    if (extent_is_compressed(unit->extent) || extent_is_tiered(unit->extent)) {
        return;
    }
    if (unit->cached.cache != NULL) {
        read_unit_narrow(unit, unit->cached.kept_first, unit->cached.kept_end - unit->cached.kept_first);
    } else {
        read_unit_narrow(unit, stretch->first, stretch->length);
    }
}

/* Neither ciphertext leaves for want of a key, nor bytes that no tag covers where there is one. */
static bool seal_fits(const struct object_reader *reader, const struct extent *extent)
{
    const struct object_seal *seal = reader->params.seal;
    if (extent->transform.kind != TRANSFORM_SEALED) {
        return seal == NULL || seal->is_small;
    }
    bool has_units = extent_is_tiered(extent) || extent->code.cell_bytes % SEALED_UNIT_BYTES == 0 ||
                     extent->stored_bytes <= (uint64_t)extent->code.k * extent->code.cell_bytes;
    return seal != NULL && !seal->is_small && has_units && extent->stored_bytes == sealed_stored_bytes(extent->logical_bytes);
}

/* Of the range, what is not planned yet and lies in this reference. */
static uint64_t unplanned_bytes(const struct object_reader *reader, const struct meta_data_extent *here)
{
    return MIN(here->object_offset + here->length, reader->end) - reader->planned;
}

static void unit_keep_table(const struct object_reader *reader, struct read_unit *unit)
{
    unit->frames = mem_alloc(sizeof(*unit->frames));
    *unit->frames = *reader->table;
}

static void frames_plan(struct object_reader *reader, struct read_unit *unit, const struct stretch *stretch)
{
    unit->budget_bytes += MIN(FRAME_BYTES, unit->extent->logical_bytes); /* the frame that is being sent */
    if (stretch->logical_bytes > 0) {
        unit_keep_table(reader, unit);
        return;
    }
    const uint64_t last = stretch->length - 1; /* the rest of its cell comes with it */
    reader->table_unit = unit;
    reader->table_unit_end = last + geometry_piece_at(&unit->geometry, last, unit->extent->stored_bytes - last).length;
}

/* False while the table is awaited. A unit that has failed stays, and is reported in its turn. */
static bool table_take(struct object_reader *reader)
{
    struct read_unit *unit = reader->table_unit;
    if (unit == NULL || unit == reader->pending || unit->state != UNIT_READY) {
        return unit == NULL;
    }
    const struct meta_data_extent *here = container_of(unit->extent, struct meta_data_extent, extent);
    if (reader->table == NULL) {
        reader->table = mem_alloc(sizeof(*reader->table));
    }
    reader->table_extent = here->extent.id;
    reader->table_unit = NULL;
    if (unit_read_table(unit, reader->table)) {
        const uint64_t offset = here->offset + (unit->first - here->object_offset);
        unit->end += frames_logical_bytes_within(reader->table, offset, unplanned_bytes(reader, here), reader->table_unit_end);
    } else {
        reader_fail(reader, ERRC_CORRUPT, "the table of a compressed extent is damaged");
    }
    if (unit->end == unit->first) {
        unit_drop(reader, unit);
    } else {
        unit_keep_table(reader, unit);
        reader->planned = unit->end;
    }
    return true;
}

/* False: nothing more can be planned now. */
static bool plan_unit(struct object_reader *reader)
{
    const struct meta_data_extent *here = extent_at_plan(reader);
    if (here == NULL) {
        return false;
    }
    if (!seal_fits(reader, &here->extent)) {
        reader_fail(reader, ERRC_CORRUPT, "the encryption of an extent does not match its object");
        return false;
    }
    struct read_unit *unit = NULL;
    enum errc rc = read_unit_new(reader->store, reader->params.executor, &here->extent, unit_changed, reader, &unit);
    if (rc == ERRC_NOT_FOUND && reader->locate_retries++ < LOCATE_RETRIES_MAX) {
        cluster_map_refresh(reader->store->map, NULL, NULL);
        reader->locating = true;
        return false;
    }
    if (rc != ERRC_OK) {
        reader_fail(reader, rc == ERRC_NOT_FOUND ? ERRC_UNAVAILABLE : rc, "an extent cannot be located");
        return false;
    }
    reader->locate_retries = 0;
    unit->span = reader->params.span;
    unit->is_for_client = reader->params.is_for_client;
    unit->account_tag = reader->params.account_tag;
    uint64_t in_ref = reader->planned - here->object_offset;
    const struct stretch stretch = stretch_of(reader, &here->extent, here->offset + in_ref, unplanned_bytes(reader, here));
    read_unit_want_range(unit, stretch.first, stretch.length);
    unit->first = reader->planned;
    unit->end = reader->planned + stretch.logical_bytes;
    if (reader->params.cache != NULL) {
        unit->cached = cached_of(reader, here, &stretch);
    }
    unit_narrow(unit, &stretch);
    unit->budget_bytes = read_unit_bytes(unit);
    if (extent_is_compressed(&here->extent)) {
        frames_plan(reader, unit, &stretch);
    }
    struct data_budget *budget = unit_budget(reader, unit);
    if (!list_empty(&reader->units)) {
        if (!data_budget_try(budget, unit->budget_bytes)) {
            unit_free(reader, unit);
            return false;
        }
        unit_plan(reader, unit);
        unit_begin(reader, unit);
        return true;
    }
    unit_plan(reader, unit);
    reader->pending = unit;
    reader->budget_wait.executor = reader->params.executor;
    reader->budget_wait.task.run = budget_granted;
    if (!data_budget_take(budget, unit->budget_bytes, &reader->budget_wait)) {
        reader->waits_for_budget = true;
        reader->awaited = budget;
        if (extent_is_tiered(unit->extent)) {
            timer_start(reader->params.executor, &reader->tier_timer, TIER_WAIT_CHECK_MS);
        }
        return false;
    }
    unit_begin(reader, unit);
    return true;
}

/* ---- the pin ---- */

static void pin_end(struct object_reader *reader)
{
    if (reader->pinned) {
        session_read_end(reader->store->session, &reader->pin);
        reader->pinned = false;
    }
}

static void pin_move(struct object_reader *reader)
{
    if (!reader->pin_due || reader->more_busy || reader->pending != NULL || is_reading(reader)) {
        return;
    }
    if (reader->status != ERRC_OK || reader->planned == reader->end) {
        reader->pin_due = false;
        pin_end(reader);
    } else {
        more_ask(reader, true);
    }
}

static void pin_run(struct task *task)
{
    struct object_reader *reader = container_of(container_of(task, struct timer, task), struct object_reader, pin_timer);
    reader->pin_due = true;
    if (reader->is_deleted && reader->planned < reader->end) {
        reader_fail(reader, ERRC_UNAVAILABLE, "it was deleted minutes ago");
    }
    reader_plan(reader);
    reader_look(reader);
}

static bool window_has_room(const struct object_reader *reader)
{
    if (list_empty(&reader->units)) {
        return true;
    }
    if (reader->pace != PACE_AHEAD) {
        return false;
    }
    const struct extent *head = unit_head(reader)->extent, *last = container_of(reader->units.prev, struct read_unit, node)->extent;
    if (!extent_is_tiered(head)) {
        const uint64_t fixed_bytes = reader->store->config.read_window_bytes;
        return reader->unit_bytes < fixed_bytes ||
               transfer_window_allows(&reader->window, reader->unit_bytes + UNIT_BYTES_MAX - fixed_bytes, &reader->store->read_budget);
    }
    return extent_is_tiered(last) && reader->unit_bytes < TIER_WINDOW_BYTES && !tier_is_crowded(reader, last);
}

static void reader_plan(struct object_reader *reader)
{
    struct session *session = reader->store->session;
    if (reader->status == ERRC_OK && reader->planned < reader->end && session != NULL && !session_read_alive(session, &reader->pin)) {
        reader_fail(reader, ERRC_UNAVAILABLE, "the gateway's session has ended");
    }
    (void)table_take(reader); /* before the pin moves, which needs the final `planned` */
    pin_move(reader);
    while (table_take(reader) && reader->status == ERRC_OK && reader->planned < reader->end && !reader->pin_due &&
           !reader->waits_for_budget && !reader->more_busy && !reader->locating && window_has_room(reader) && plan_unit(reader)) {
    }
    tick_arm(reader);
}

/* ---- doors ---- */

struct object_reader *object_reader_open(struct data_store *store, const struct object_reader_params *params)
{
    ASSERT(params->on_ready != NULL);
    struct object_reader *reader = mem_zalloc(sizeof(*reader));
    reader->store = store;
    reader->params = *params;
    reader->pace = params->is_for_client && params->cache == NULL ? PACE_ON_DEMAND : PACE_AHEAD;
    reader->at = reader->planned = params->first;
    reader->end = params->first + params->length;
    if (params->seal != NULL && params->seal->is_small && params->length > 0) {
        ASSERT(reader->end <= params->seal->size && params->seal->size <= INLINE_BYTES_MAX);
        reader->at = reader->planned = 0;
        reader->end = params->seal->size;
        reader->small = buffer_new(reader->end);
    }
    reader->extents_until = params->extents_until;
    list_init(&reader->units);
    list_init(&reader->retired);
    reader->ready_task.run = ready_run;
    reader->tick_timer.task.run = tick_run;
    reader->tier_timer.task.run = on_tier_wait;
    if (params->more != NULL) {
        reader->more = *params->more;
        reader->more.bucket = SLICE_EMPTY; /* by id: the name is not ours to keep */
        reader->more.key = slice_of(mem_strndup((const char *)params->more->key.data, params->more->key.len),
                                    params->more->key.len);
        reader->pin_timer.task.run = pin_run;
        timer_start(params->executor, &reader->pin_timer, PIN_MS);
    }
    page_add(reader, params->extents, params->extent_count);
    reader->pinned = store->session != NULL; /* a stopped store has none, and frees nothing */
    if (reader->pinned) {
        session_read_begin_at(store->session, &reader->pin, params->index);
    }
    if (params->session > 0) {
        reader->pin.session = params->session; /* nothing is safer for having been pinned anew */
    }
    reader_plan(reader);
    return reader;
}

static void head_finish(struct object_reader *reader)
{
    const struct read_unit *head = unit_head(reader);
    if (reader->pace == PACE_AHEAD && reader->planned < reader->end) {
        const uint64_t round_trip_ns = cluster_map_links_round_trip_ns(head->where, (unsigned)head->extent->code.k + head->extent->code.m);
        transfer_window_note(&reader->window, unit_window_bytes(head), round_trip_ns, env_now_ns(reader->store->env));
    }
    aead_free(reader->opener);
    reader->opener = NULL;
    unit_drop(reader, unit_head(reader));
    if (reader->pace == PACE_AHEAD) {
        reader_plan(reader);
    } else {
        reader->pace = PACE_YIELDING;
    }
}

static bool opener_make(struct object_reader *reader, const struct meta_data_extent *ref)
{
    uint8_t key[DATA_KEY_BYTES];
    if (reader->opener == NULL && extent_key_find(&reader->params.seal->key, ref, key)) {
        reader->opener = aead_new(AEAD_AES_256_GCM, AEAD_OPEN, key);
        mem_wipe(key, sizeof(key));
    }
    return reader->opener != NULL;
}

/* The next bytes of a unit that is READY. False: they do not open. */
static bool head_take(struct object_reader *reader, const struct read_unit *head, struct slice *ret_bytes, struct buffer **ret_buffer)
{
    const struct meta_data_extent *ref = container_of(head->extent, struct meta_data_extent, extent);
    const uint64_t offset = ref->offset + (reader->at - ref->object_offset), left = head->end - reader->at;
    if (ref->extent.transform.kind == TRANSFORM_SEALED) {
        return opener_make(reader, ref) && unit_open(head, reader->opener, offset, left, ret_bytes, ret_buffer);
    }
    if (extent_is_compressed(&ref->extent)) {
        return unit_expand(head, head->frames, offset, left, ret_bytes, ret_buffer);
    }
    struct buffer *buffer = NULL;
    *ret_bytes = read_unit_piece(head, geometry_piece_at(&head->geometry, offset, left), &buffer);
    *ret_buffer = buffer_ref(buffer);
    return true;
}

static enum errc seal_fail(struct object_reader *reader)
{
    reader_fail(reader, ERRC_CORRUPT, "the data cannot be decrypted");
    return reader->status;
}

static enum errc frame_fail(struct object_reader *reader)
{
    reader_fail(reader, ERRC_CORRUPT, "a compressed frame is damaged");
    return reader->status;
}

/* The tier has the same bytes as a twin. And after two moves or recodes, the second may have taken the places of the shards that we know.
 */
static bool retry_may_help(const struct object_reader *reader, const struct read_unit *head)
{
    if (head->extent->is_twin) {
        return !reader->more.skips_twins;
    }
    const bool is_retried = extent_id_equal(head->extent->id, reader->retried_extent) && head->extent->epoch == reader->retried_epoch;
    return !extent_is_tiered(head->extent) && head->status != ERRC_UNAVAILABLE && reader->at > reader->params.first &&
           reader->small == NULL && !is_retried;
}

/* Plans the rest of the range again, with new records. */
static void records_renew(struct object_reader *reader, const struct extent *failed)
{
    reader->more.skips_twins |= failed->is_twin;
    reader->retried_extent = failed->id;
    reader->retried_epoch = failed->epoch;
    while (!list_empty(&reader->units)) {
        unit_drop(reader, unit_head(reader));
    }
    reader->planned = reader->extents_until = reader->at;
    page_add(reader, NULL, 0);
    reader_plan(reader);
    reader_look(reader);
}

static enum errc head_fail(struct object_reader *reader, const struct read_unit *head)
{
    if (reader->params.more != NULL && retry_may_help(reader, head)) {
        reader->waits = true;
        if (!reader->more_busy) { /* otherwise its answer wakes the caller, who comes here again */
            records_renew(reader, head->extent);
        }
        return ERRC_WOULD_BLOCK;
    }
    if (!extent_is_tiered(head->extent)) {
        reader_fail(reader, head->status, head->status == ERRC_UNAVAILABLE ? "too few disks answer" : "too few good shards");
        return reader->status;
    }
    reader->found_tier_damage = head->status == ERRC_CORRUPT;
    reader_fail(reader, ERRC_UNAVAILABLE,
                reader->found_tier_damage ? "its data is missing or damaged at the remote of its storage class"
                                          : "the remote of its storage class is unavailable");
    return reader->status;
}

static enum errc reader_yield(struct object_reader *reader)
{
    reader->pace = PACE_ON_DEMAND;
    reader->waits = true;
    reader_wake(reader);
    return ERRC_WOULD_BLOCK;
}

static enum errc piece_next(struct object_reader *reader, struct slice *ret_bytes, struct buffer **ret_buffer)
{
    ASSERT(!reader->waits || reader->ready_posted);
    reader->waits = false;
    if (reader->at == reader->end) {
        *ret_bytes = SLICE_EMPTY;
        *ret_buffer = NULL;
        return ERRC_OK;
    }
    if (reader->pace == PACE_YIELDING) {
        return reader_yield(reader);
    }
    if (reader->pace == PACE_ON_DEMAND && list_empty(&reader->units)) {
        reader_plan(reader);
    }
    struct read_unit *head = unit_head(reader);
    if (head != NULL && head->state == UNIT_FAILED) {
        return head_fail(reader, head);
    }
    if (head == NULL || head->state == UNIT_READING) {
        if (head == NULL && reader->status != ERRC_OK) {
            return reader->status;
        }
        reader->waits = true;
        return ERRC_WOULD_BLOCK;
    }
    if (!head_take(reader, head, ret_bytes, ret_buffer)) {
        return extent_is_compressed(head->extent) ? frame_fail(reader) : seal_fail(reader);
    }
    reader->at += ret_bytes->len;
    if (reader->at == head->end) {
        head_finish(reader);
    }
    return ERRC_OK;
}

static enum errc small_next(struct object_reader *reader, struct slice *ret_bytes, struct buffer **ret_buffer)
{
    struct buffer *small = reader->small;
    while (reader->at < reader->end) {
        struct slice bytes;
        struct buffer *buffer;
        enum errc rc = piece_next(reader, &bytes, &buffer);
        if (rc != ERRC_OK) {
            return rc;
        }
        memcpy(small->data + small->len, bytes.data, bytes.len);
        small->len += bytes.len;
        buffer_unref(buffer);
    }
    if (!small_seal_open(reader->params.seal, buffer_slice(small), small->data)) {
        return seal_fail(reader);
    }
    *ret_bytes = slice_of(small->data + reader->params.first, reader->params.length);
    *ret_buffer = small;
    reader->small = NULL;
    return ERRC_OK;
}

enum errc object_reader_next(struct object_reader *reader, struct slice *ret_bytes, struct buffer **ret_buffer)
{
    return (reader->small != NULL ? small_next : piece_next)(reader, ret_bytes, ret_buffer);
}

void object_reader_lend(struct object_reader *reader)
{
    reader->lends = true;
}

void object_reader_repay(struct object_reader *reader)
{
    if (reader->lent_bytes > 0) {
        data_budget_give(&reader->store->read_budget, reader->lent_bytes);
    }
    if (reader->lent_small_bytes > 0) {
        data_budget_give(&reader->store->small_read_budget, reader->lent_small_bytes);
    }
    reader->lent_bytes = reader->lent_small_bytes = 0;
    tier_repay(reader);
}

bool object_reader_holds_up_tier(const struct object_reader *reader)
{
    const struct read_unit *head = unit_head(reader);
    return (reader->lent_tier != NULL && data_budget_pressed(reader->lent_tier)) ||
           (head != NULL && extent_is_tiered(head->extent) && data_budget_pressed(unit_budget(reader, head)));
}

bool object_reader_found_tier_damage(const struct object_reader *reader)
{
    return reader->found_tier_damage;
}

const struct error *object_reader_error(const struct object_reader *reader)
{
    return &reader->error;
}

/* The last act, when nothing of the reader is in anybody else's hands. */
static void reader_free(struct object_reader *reader)
{
    if (reader->ready_posted || reader->waits_for_budget || reader->more_busy) {
        return;
    }
    while (!list_empty(&reader->retired)) {
        mem_free(container_of(list_pop(&reader->retired), struct extents_page, node));
    }
    if (reader->more_op.client != NULL) {
        meta_op_release(&reader->more_op);
        arena_done(&reader->more_arena);
    }
    mem_free((void *)(uintptr_t)reader->more.key.data);
    mem_free(reader->table);
    mem_free(reader);
}

void object_reader_close(struct object_reader *reader)
{
    ASSERT(!reader->ended);
    reader->ended = true;
    timer_stop(reader->params.executor, &reader->tick_timer);
    timer_stop(reader->params.executor, &reader->pin_timer);
    timer_stop(reader->params.executor, &reader->tier_timer);
    pin_end(reader);
    aead_free(reader->opener);
    buffer_unref(reader->small);
    while (!list_empty(&reader->units)) {
        unit_drop(reader, unit_head(reader));
    }
    if (reader->pending != NULL) {
        unit_free(reader, reader->pending);
        reader->pending = NULL;
    }
    if (reader->waits_for_budget && data_budget_cancel(reader->awaited, &reader->budget_wait)) {
        reader->waits_for_budget = false;
    }
    object_reader_repay(reader);
    reader_free(reader);
}
