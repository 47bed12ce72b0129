#include "upkeep/copy_duty.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "gateway/data/shard_call.h"
#include "upkeep/rebuild_load.h"

#define PERMIT_NS UINT64_C(1000000000) /* a source whose node takes longer is done without */

struct copy_duty {
    struct data_store *store;
    struct copy_duty_params params;
    struct repair_seat seat; /* zeros without a crew */
    struct list calls;       /* OPENING */
    uint32_t barred;         /* sources that this worker may not read */
    struct timer timer;      /* for the end of OPENING: a node of this process keeps no deadline */
    struct shard_copy *copy; /* this process is WORKING */
};

static unsigned count_of(const struct extent *extent)
{
    return (unsigned)extent->code.k + extent->code.m;
}

static bool is_own(const struct copy_duty *duty)
{
    return duty->params.crew == NULL || duty->seat.role == ROLE_METADATA;
}

static struct node_id node_of(const struct copy_duty *duty, struct disk_id id)
{
    struct cluster_map_disk disk = { .in_map = false };
    (void)cluster_map_disk_find(duty->store->map, id, &disk); /* unknown: a node that nobody can call */
    return disk.node;
}

static void attempt_end(struct copy_duty *duty)
{
    timer_stop(duty->params.executor, &duty->timer);
    while (!list_empty(&duty->calls)) {
        shard_call_detach(container_of(duty->calls.next, struct shard_call, node));
    }
    if (duty->copy != NULL) {
        shard_copy_free(duty->copy);
        duty->copy = NULL;
    }
    if (duty->params.crew != NULL) {
        repair_crew_leave(duty->params.crew, &duty->seat);
    }
}

static void duty_end(struct copy_duty *duty, const struct shard_copy_result *result)
{
    attempt_end(duty);
    duty->params.done(duty->params.data, result);
}

/* ---- working ---- */

static void on_copied(void *data, const struct shard_copy_result *result)
{
    struct copy_duty *duty = data;
    if (duty->params.crew != NULL && result->status == ERRC_OK) {
        repair_crew_credit(duty->params.crew, &duty->seat, result->bytes_written);
    } else if (duty->params.crew != NULL) {
        repair_crew_debit(&duty->seat);
    }
    duty_end(duty, result);
}

/* As if this process had read them. */
static void suspects_tell(const struct copy_duty *duty, const struct repair_report *report)
{
    const struct extent *before = &duty->params.work.before;
    struct data_repair_hook *repair = duty->store->repair;
    uint32_t suspects = (report->lost | report->damaged) & ~before->missing & ~duty->barred;
    for (unsigned i = 0; repair != NULL && i < count_of(before); i++) {
        if ((suspects >> i & 1) != 0) {
            repair->suspect(repair, before, i, (report->lost >> i & 1) != 0 ? ERRC_NOT_FOUND : ERRC_CORRUPT);
        }
    }
}

static void on_ended(struct repair_seat *seat, const struct repair_report *report)
{
    struct copy_duty *duty = container_of(seat, struct copy_duty, seat);
    if (report != NULL) {
        suspects_tell(duty, report);
    }
    if (report != NULL && report->status == ERRC_OK) {
        const struct shard_copy_result result = { .slow = report->slow,
                                                  .bytes_read = report->bytes_read,
                                                  .bytes_written = report->bytes_written };
        on_copied(duty, &result);
        return;
    }
    repair_crew_debit(seat);
    attempt_end(duty);
    repair_crew_seek(duty->params.crew, seat);
}

static void order_give(struct copy_duty *duty)
{
    const struct shard_copy_work *work = &duty->params.work;
    struct repair_order order = {
        .lease = duty->seat.lease,
        .before = work->before,
        .after = work->after,
        .targets = work->targets,
        .recode = work->recode,
        .bytes_per_second = work->bytes_per_second,
        .source_count = count_of(&work->before),
        .place_count = count_of(&work->after),
    };
    for (unsigned i = 0; i < order.source_count; i++) {
        struct disk_id disk = work->sources[i].disk;
        if ((duty->barred >> i & 1) == 0) {
            order.sources[i] = (struct repair_place){ disk, node_of(duty, disk), .last = (duty->params.claim->read >> i & 1) == 0 };
        }
    }
    for (unsigned i = 0; i < order.place_count; i++) {
        if ((work->targets >> i & 1) != 0) {
            order.places[i] = (struct repair_place){ .disk = work->places[i].disk, .node = node_of(duty, work->places[i].disk) };
        }
    }
    repair_crew_order(duty->params.crew, &duty->seat, &order);
}

static void work_begin(struct copy_duty *duty)
{
    timer_stop(duty->params.executor, &duty->timer);
    if (is_own(duty)) {
        duty->params.work.lease = duty->seat.lease;
        duty->copy = shard_copy_start(duty->store, duty->params.executor, &duty->params.work, on_copied, duty);
    } else {
        order_give(duty);
    }
}

/* ---- opening ---- */

static void opening_fail(struct copy_duty *duty, enum errc status)
{
    const struct shard_copy_result result = { .status = status == ERRC_NO_SPACE ? ERRC_NO_SPACE : ERRC_UNAVAILABLE,
                                              .why = "a disk did not store its shard" };
    duty_end(duty, &result);
}

static void on_late(struct task *task)
{
    opening_fail(container_of(task, struct copy_duty, timer.task), ERRC_TIMEOUT);
}

static void call_done(struct shard_call *call)
{
    struct copy_duty *duty = call->owner;
    enum errc status = call->status;
    if (call->call.method == RPC_NODE_SHARD_PERMIT && status != ERRC_OK) {
        duty->barred |= 1u << call->shard;
        status = ERRC_OK;
    }
    shard_call_free(call);
    if (status != ERRC_OK) {
        opening_fail(duty, status);
    } else if (list_empty(&duty->calls)) {
        work_begin(duty);
    }
}

static struct shard_call *call_new(struct copy_duty *duty, uint16_t method, const struct cluster_map_shard *where, unsigned shard)
{
    struct shard_call *call = shard_call_new(duty->store, duty->params.executor, method, where, shard, duty, call_done);
    list_append(&duty->calls, &call->node);
    return call;
}

static void target_open(struct copy_duty *duty, unsigned shard)
{
    const struct cluster_map_shard *place = &duty->params.work.places[shard];
    bool lends = duty->seat.lease.count > 0;
    struct shard_call *call = call_new(duty, lends ? RPC_NODE_SHARD_LEND : RPC_NODE_SHARD_OPEN, place, shard);
    struct node_shard_open message = { call->disk, duty->params.header };
    struct enc open = ENC_INIT;
    message.header.index = (uint8_t)shard;
    node_shard_open_encode(lends ? &open : &call->head, &message);
    if (lends) {
        const struct node_shard_lend lend = { duty->seat.lease, duty->seat.worker, enc_slice(&open) };
        node_shard_lend_encode(&call->head, &lend);
    }
    enc_free(&open);
    shard_call_start(call, place->channel);
}

/* Gateways may read every shard, and a storage node its own. */
static void source_permit(struct copy_duty *duty, unsigned shard)
{
    const struct cluster_map_shard *source = &duty->params.work.sources[shard];
    const struct node_id node = node_of(duty, source->disk);
    const bool is_needed = (duty->params.claim->read >> shard & 1) != 0;
    struct node_shard_permit permit = { .holder = duty->seat.worker, .extent = duty->params.work.before.id };
    if (source->readable && (duty->seat.role != ROLE_STORAGE_NODE || node_id_equal(node, duty->seat.worker))) {
        return;
    }
    if (!source->readable || !repair_crew_permit(duty->params.crew, &duty->seat, node, is_needed, &permit.place)) {
        duty->barred |= 1u << shard;
        return;
    }
    struct shard_call *call = call_new(duty, RPC_NODE_SHARD_PERMIT, source, shard);
    node_shard_permit_encode(&call->head, &permit);
    call->call.deadline_ns = call->started_ns + PERMIT_NS;
    shard_call_start(call, source->channel);
}

static void opening_begin(struct copy_duty *duty)
{
    const struct shard_copy_work *work = &duty->params.work;
    duty->barred = 0;
    for (unsigned i = 0; i < count_of(&work->after); i++) {
        if ((work->targets >> i & 1) != 0) {
            target_open(duty, i);
        }
    }
    for (unsigned i = 0; !is_own(duty) && i < count_of(&work->before); i++) {
        source_permit(duty, i);
    }
    timer_start(duty->params.executor, &duty->timer, duty->store->config.call_timeout_ms);
}

static void on_granted(struct repair_seat *seat)
{
    opening_begin(container_of(seat, struct copy_duty, seat));
}

/* ---- doors ---- */

struct copy_duty *copy_duty_start(struct data_store *store, const struct copy_duty_params *params)
{
    ASSERT(params->work.targets != 0);
    ASSERT((params->crew == NULL) || (params->claim != NULL));
    struct copy_duty *duty = mem_zalloc(sizeof(*duty));
    duty->store = store;
    duty->params = *params;
    duty->seat = (struct repair_seat){ .claim = params->claim, .on_granted = on_granted, .on_ended = on_ended };
    duty->timer.task.run = on_late;
    list_init(&duty->calls);
    if (params->crew != NULL) {
        repair_crew_seek(params->crew, &duty->seat);
    } else {
        opening_begin(duty);
    }
    return duty;
}

void copy_duty_free(struct copy_duty *duty)
{
    attempt_end(duty);
    mem_free(duty);
}
