#include "features/jobs/job_tier.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/jobs/bundle_write.h"
#include "features/jobs/job_bytes.h"
#include "features/jobs/job_run.h"
#include "gateway/data/bundle.h"

#include <stdio.h>

#define SHARED_PIECE_BYTES_MAX (1u << 20)
#define SHARED_BUNDLE_BYTES    (16u << 20)
#define HEAVY_PIECE_BYTES      (EXTENT_BYTES_MAX / 2)
#define COMMITS_MAX            16 /* under way for one bundle */

enum shipment_state { SHIPMENT_FILLING, SHIPMENT_WRITING, SHIPMENT_WRITTEN, SHIPMENT_CLOSING };

/* One bundle, and the acts that have a piece in it. */
struct shipment {
    struct list node;
    struct job_act *act; /* its own, which keeps the page from ending */
    const struct storage_class *class;
    enum shipment_state state;
    bool is_shared;
    struct bundle_builder builder;
    struct bundle_write write;
    enum bundle_outcome outcome;
    struct list waiting; /* pieces that are complete and not yet proposed */
    unsigned piece_count, commit_count;
};

struct tier_piece {
    struct list node; /* in `unnamed`, later in `waiting` */
    struct job_act *act;
    job_step *next;
    const struct storage_class *class;
    const struct meta_data_extent *from;
    struct session_id_wait name;
    struct enc bytes; /* for a shared bundle, until all are read */
    struct shipment *shipment;
    struct extent extent;
    bool is_committing;
};

struct tier_traffic {
    uint64_t counter_shift;
    struct list shipments;
    struct list unnamed; /* pieces that wait for an id */
    uint64_t failed_tiers[STORAGE_CLASSES_MAX];
    unsigned failed_count;
};

static struct tier_traffic *traffic_of(struct job_run *job)
{
    struct run *run = run_of(job);
    if (run->traffic == NULL) {
        run->traffic = mem_zalloc(sizeof(*run->traffic));
        list_init(&run->traffic->shipments);
        list_init(&run->traffic->unnamed);
        env_random(job->shop->caller.env, &run->traffic->counter_shift, sizeof(run->traffic->counter_shift));
    }
    return run->traffic;
}

/* ---- remotes that fail ---- */

static bool tier_has_failed(const struct tier_traffic *traffic, uint64_t tier)
{
    for (unsigned i = 0; i < traffic->failed_count; i++) {
        if (traffic->failed_tiers[i] == tier) {
            return true;
        }
    }
    return false;
}

static void tier_give_up(struct job_run *run, const struct storage_class *class, const struct error *cause)
{
    struct tier_traffic *traffic = traffic_of(run);
    if (tier_has_failed(traffic, class->tier.id)) {
        return;
    }
    traffic->failed_tiers[traffic->failed_count++] = class->tier.id;
    LOG_WARN(log_event("tier_move_failed"), log_u64("job", run->number), log_text("class", class->name), log_error_of(cause));
    if (!run->head.scheduled) {
        char why[ERROR_TEXT_BYTES + 100];
        (void)snprintf(why, sizeof(why), "cannot store data in the class %s: %s", class->name, cause->text);
        job_fail(run, why);
    }
}

/* ---- bundles ---- */

/* The bundle takes the id of its first extent. */
static struct shipment *shipment_create(const struct tier_piece *first, bool is_shared)
{
    struct job_run *run = first->act->run;
    struct shipment *shipment = mem_zalloc(sizeof(*shipment));
    shipment->act = job_act_begin(run, NULL, 0, 0);
    shipment->class = first->class;
    shipment->is_shared = is_shared;
    list_init(&shipment->waiting);
    list_append(&traffic_of(run)->shipments, &shipment->node);
    bundle_builder_init(&shipment->builder, first->class->tier.id, first->name.id);
    job_act_weigh(shipment->act, 0);
    return shipment;
}

static void shipment_drop_bytes(struct shipment *shipment)
{
    bundle_builder_done(&shipment->builder);
    shipment->builder = (struct bundle_builder){ .tier = 0 };
}

static void shipment_free(struct shipment *shipment)
{
    list_remove(&shipment->node);
    shipment_drop_bytes(shipment);
    job_act_end(shipment->act, ROW_DONE);
    mem_free(shipment);
}

static void shipment_closed(struct bundle_write *write)
{
    shipment_free(container_of(write, struct shipment, write));
}

static void shipment_stored(struct bundle_write *write, enum bundle_outcome outcome)
{
    struct shipment *shipment = container_of(write, struct shipment, write);
    struct job_run *run = shipment->act->run;
    shipment->state = SHIPMENT_WRITTEN;
    shipment->outcome = outcome;
    shipment_drop_bytes(shipment);
    if (outcome == BUNDLE_REMOTE_FAILED) {
        tier_give_up(run, shipment->class, &write->remote.error);
    } else if (outcome == BUNDLE_INTERRUPTED && !job_is_over(run)) {
        run_lose(run_of(run));
    }
    run_tick(run_of(run));
}

static void shipment_send(struct shipment *shipment)
{
    struct job_run *run = shipment->act->run;
    shipment->state = SHIPMENT_WRITING;
    shipment->write = (struct bundle_write){ .shop = run->shop,
                                             .tier = shipment->class->tier.id,
                                             .bucket_id = run->head.source.bucket_id,
                                             .id = shipment->builder.id,
                                             .on_stored = shipment_stored,
                                             .on_closed = shipment_closed };
    shipment->write.bytes = bundle_builder_finish(&shipment->builder);
    job_act_weigh(shipment->act, shipment->is_shared ? JOB_ACT_WEIGHT_MAX : 0);
    run_of(run)->page_uses_tier = true;
    bundle_write_begin(&shipment->write);
}

static void pieces_fail(struct shipment *shipment, enum job_result result)
{
    while (!list_empty(&shipment->waiting)) {
        job_act_end(container_of(list_pop(&shipment->waiting), struct tier_piece, node)->act, result);
    }
}

static void pieces_commit(struct shipment *shipment)
{
    while (shipment->commit_count < COMMITS_MAX && !list_empty(&shipment->waiting)) {
        struct tier_piece *piece = container_of(list_pop(&shipment->waiting), struct tier_piece, node);
        piece->is_committing = true;
        shipment->commit_count++;
        piece->next(piece->act);
    }
}

/* A run without weight, and with no step to come, has begun all rows of its page, and all of them wait for a shared bundle. */
static void filling_advance(struct shipment *shipment, const struct run *run)
{
    if (job_is_over(&run->job) || tier_has_failed(run->traffic, shipment->class->tier.id)) {
        pieces_fail(shipment, ROW_UNAVAILABLE);
    }
    if (shipment->piece_count == 0) {
        shipment_free(shipment);
    } else if (shipment->is_shared && run->weight == 0 && !run->posted) {
        shipment_send(shipment);
    }
}

static void written_advance(struct shipment *shipment, const struct run *run)
{
    if (shipment->outcome == BUNDLE_STORED && !job_is_over(&run->job)) {
        pieces_commit(shipment);
    } else {
        pieces_fail(shipment, shipment->outcome == BUNDLE_NO_TIER ? ROW_NO_CLASS : ROW_UNAVAILABLE);
    }
    if (shipment->piece_count == 0) {
        shipment->state = SHIPMENT_CLOSING;
        bundle_write_close(&shipment->write);
    }
}

static void shipment_advance(struct shipment *shipment, const struct run *run)
{
    if (shipment->state == SHIPMENT_FILLING) {
        filling_advance(shipment, run);
    } else if (shipment->state == SHIPMENT_WRITTEN) {
        written_advance(shipment, run);
    } else if (shipment->state == SHIPMENT_WRITING && job_is_over(&run->job)) {
        bundle_write_cancel(&shipment->write);
    }
}

/* All extents of a bundle come from one session, whose number is the first half of an id. */
static struct shipment *shared_shipment_for(const struct tier_piece *piece)
{
    const struct list *shipments = &traffic_of(piece->act->run)->shipments;
    list_for_each(node, shipments)
    {
        struct shipment *shipment = container_of(node, struct shipment, node);
        if (shipment->is_shared && shipment->state == SHIPMENT_FILLING && shipment->class == piece->class &&
            load_be64(shipment->builder.id.bytes) == load_be64(piece->name.id.bytes)) {
            return shipment;
        }
    }
    return shipment_create(piece, true);
}

/* ---- pieces ---- */

static void piece_join(struct tier_piece *piece, struct shipment *shipment)
{
    const struct job_act *act = piece->act;
    const struct bundle_source source = {
        .key = act->row.entry->key, .version = &act->call.op.object, .from = piece->from, .wall_ms = env_wall_ms(act->run->shop->caller.env)
    };
    piece->shipment = shipment;
    piece->extent = bundle_extent_begin(&shipment->builder, piece->name.id, &source);
    shipment->piece_count++;
}

static void piece_complete(struct job_act *act)
{
    struct shipment *shipment = act->piece->shipment;
    bundle_extent_end(&shipment->builder);
    list_append(&shipment->waiting, &act->piece->node);
    if (!shipment->is_shared || shipment->builder.bytes.len >= SHARED_BUNDLE_BYTES || !bundle_builder_has_room(&shipment->builder)) {
        shipment_send(shipment);
    }
}

static void large_take(struct job_act *act, struct slice bytes)
{
    bundle_extent_append(&act->piece->shipment->builder, bytes);
}

static void small_take(struct job_act *act, struct slice bytes)
{
    enc_raw(&act->piece->bytes, bytes.data, bytes.len);
}

/* The act leaves the window, so that further rows can fill the bundle. */
static void small_complete(struct job_act *act)
{
    struct tier_piece *piece = act->piece;
    piece_join(piece, shared_shipment_for(piece));
    bundle_extent_append(&piece->shipment->builder, enc_slice(&piece->bytes));
    enc_free(&piece->bytes);
    meta_call_end(&act->call);
    job_act_weigh(act, 0);
    piece_complete(act);
}

static void piece_read(struct tier_piece *piece)
{
    struct job_act *act = piece->act;
    if (job_tier_shares_bundle(act, piece->from)) {
        job_bytes_read_stored(act, piece->from, small_take, small_complete);
        return;
    }
    piece_join(piece, shipment_create(piece, false));
    job_bytes_read_stored(act, piece->from, large_take, piece_complete);
}

/*
 * A copy of this store repeats its sessions and counters, but shares the remote. So each run shifts the counter by a random amount, which
 * keeps its bundles next to each other for a salvage. The top bit keeps the result apart from the ids of local extents.
 */
static void id_shift(const struct tier_traffic *traffic, struct extent_id *id)
{
    uint8_t *counter = id->bytes + ID_BYTES / 2;
    store_be64(counter, (load_be64(counter) + traffic->counter_shift) | UINT64_C(1) << 63);
}

static void piece_named(struct session_id_wait *wait)
{
    struct tier_piece *piece = wait->data;
    list_remove(&piece->node);
    if (wait->status == ERRC_OK) {
        id_shift(traffic_of(piece->act->run), &piece->name.id);
        piece_read(piece);
        return;
    }
    run_lose(run_of(piece->act->run));
    job_act_end(piece->act, ROW_UNAVAILABLE);
}

static void piece_name(struct tier_piece *piece)
{
    struct job_run *run = piece->act->run;
    piece->name = (struct session_id_wait){ .executor = run->shop->caller.executor, .done = piece_named, .data = piece };
    list_append(&traffic_of(run)->unnamed, &piece->node);
    const enum errc rc = session_take_id(run->shop->store->session, &piece->name.id, &piece->name);
    if (rc != ERRC_WOULD_BLOCK) {
        piece->name.status = rc;
        piece_named(&piece->name);
    }
}

static void unnamed_cancel(struct run *run)
{
    const struct list *pieces = &run->traffic->unnamed;
    for (struct list *node = pieces->next, *next = node->next; node != pieces; node = next, next = node->next) {
        struct tier_piece *piece = container_of(node, struct tier_piece, node);
        if (session_cancel_wait(run->job.shop->store->session, &piece->name)) {
            job_act_end(piece->act, ROW_UNAVAILABLE);
        }
    }
}

/* Only a version's last reference does, because its act has no weight afterwards and must not read any more. */
bool job_tier_shares_bundle(const struct job_act *act, const struct meta_data_extent *from)
{
    return from == NULL || (from->length < SHARED_PIECE_BYTES_MAX && from->object_offset + from->length == act->row.entry->row.size);
}

void job_tier_send(struct job_act *act, const struct storage_class *class, const struct meta_data_extent *from, job_step *next)
{
    if (tier_has_failed(traffic_of(act->run), class->tier.id)) {
        job_act_end(act, ROW_UNAVAILABLE);
        return;
    }
    act->piece = mem_alloc(sizeof(*act->piece));
    *act->piece = (struct tier_piece){ .act = act, .next = next, .class = class, .from = from };
    piece_name(act->piece);
}

void job_tier_expect(struct job_act *act)
{
    if (act->row.entry->row.size > HEAVY_PIECE_BYTES) {
        job_act_weigh(act, 2 * JOB_ACT_WEIGHT_MAX);
    }
}

const struct extent *job_tier_extent(const struct job_act *act)
{
    return &act->piece->extent;
}

/* ---- for the engine ---- */

void job_tier_release(struct job_act *act)
{
    struct tier_piece *piece = act->piece;
    if (piece == NULL) {
        return;
    }
    if (piece->shipment != NULL) {
        piece->shipment->piece_count--;
        piece->shipment->commit_count -= piece->is_committing;
    }
    list_remove(&piece->node);
    enc_free(&piece->bytes);
    mem_free(piece);
    act->piece = NULL;
    run_tick(run_of(act->run));
}

void job_tier_advance(struct run *run)
{
    if (run->traffic == NULL) {
        return;
    }
    if (job_is_over(&run->job)) {
        unnamed_cancel(run);
    }
    const struct list *shipments = &run->traffic->shipments;
    for (struct list *node = shipments->next, *next = node->next; node != shipments; node = next, next = node->next) {
        shipment_advance(container_of(node, struct shipment, node), run);
    }
}
