#include "features/tiering/remote_tiers.h"

#include "common/base/bytes.h"
#include "common/base/leased_cache.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/service/service_context.h"
#include "features/tiering/tier_damage.h"
#include "features/tiering/tier_request.h"
#include "gateway/access/principal.h"
#include "gateway/request/fair_lane.h"
#include "gateway/s3/metric_text.h"

#define FULL_QUEUES        3 /* background work and one busy account leave a share for the others */
#define QUEUE_THREADS      24
#define QUEUE_CALLS_MAX    4096
#define NS_PER_MS          UINT64_C(1000000)
#define CLIENT_WAIT_MS_MAX 20000
#define REPORT_EVERY_MS    5000
#define OUTAGE_WAIT_MS_MAX 5000
#define PLACE_LEASE_MS     1000
#define RETRY_WITHIN_MS    2000

struct tier_lane {
    struct list node;
    uint64_t tier;
    struct fair_lane *workers;
    uint64_t next_report_ms;
    struct storage_tier place;
    struct leased_cache place_lease;
};

struct remote_tiers {
    struct tier_io io;
    struct service_context *process;
    struct cluster_id cluster;
    struct remote_pool *connections;
    pthread_mutex_t lock; /* of the lanes and their places; `stops` is set under it */
    struct list lanes;
    atomic_bool stops;
};

struct queued_call {
    struct fair_call turn;
    struct remote_tiers *tiers;
    struct tier_lane *lane;
    struct tier_call *call;
    uint64_t queued_ms;
};

static struct remote_tiers *tiers_of(struct tier_io *io)
{
    return container_of(io, struct remote_tiers, io);
}

static uint64_t now_ms(const struct remote_tiers *tiers)
{
    return env_now_ns(tiers->io.env) / NS_PER_MS;
}

/* ---- on a lane's threads ---- */

static enum errc place_load(struct remote_tiers *tiers, struct tier_lane *lane, struct storage_tier *ret, struct error *e)
{
    META_CALL(call);
    struct storage_classes classes;
    const uint64_t asked_ns = env_now_ns(tiers->io.env);
    if (meta_call_setting(tiers->process, &call, STORAGE_CLASSES_SETTING, NULL) != ERRC_OK ||
        storage_classes_decode(call.op.setting.value, &classes) != ERRC_OK) {
        return error_set(e, ERRC_UNAVAILABLE, "the list of storage classes cannot be read");
    }
    const struct storage_class *class = storage_classes_find_tier(&classes, lane->tier);
    if (class == NULL) {
        return error_set(e, ERRC_UNAVAILABLE, "the storage class was removed");
    }
    (void)pthread_mutex_lock(&tiers->lock);
    *ret = class->tier;
    if (leased_cache_is_newer(&lane->place_lease, asked_ns)) {
        lane->place = class->tier;
        leased_cache_renew(&lane->place_lease, asked_ns);
    }
    (void)pthread_mutex_unlock(&tiers->lock);
    return ERRC_OK;
}

/* An empty tier may have been given another place a moment ago, so only GETs use the one that is remembered. */
static enum errc place_find(const struct queued_call *queued, struct storage_tier *ret)
{
    struct remote_tiers *tiers = queued->tiers;
    (void)pthread_mutex_lock(&tiers->lock);
    const bool is_known =
        queued->call->verb == TIER_GET && leased_cache_state(&queued->lane->place_lease, env_now_ns(tiers->io.env)) != LEASED_EXPIRED;
    *ret = queued->lane->place;
    (void)pthread_mutex_unlock(&tiers->lock);
    return is_known ? ERRC_OK : place_load(tiers, queued->lane, ret, &queued->call->error);
}

static enum errc call_send(const struct queued_call *queued)
{
    struct remote_tiers *tiers = queued->tiers;
    struct tier_call *call = queued->call;
    struct tier_request request = { .call = call, .cluster = tiers->cluster };
    if (place_find(queued, &request.place) != ERRC_OK ||
        remote_open(tiers->connections, slice_str(request.place.remote), &call->is_canceled, &request.source, &call->error) != ERRC_OK) {
        return ERRC_UNAVAILABLE;
    }
    if (!call->is_for_client && (call->verb == TIER_PUT || call->verb == TIER_COMPARE || call->verb == TIER_GET)) {
        remote_throttle(request.source, call->process_count > 0 ? call->process_count : 1);
    }
    /* A PUT is never repeated: the writer must learn of every one that may still arrive. */
    const uint64_t until_ns = call->verb == TIER_PUT ? 0 : env_now_ns(tiers->io.env) + RETRY_WITHIN_MS * NS_PER_MS;
    enum errc rc;
    for (unsigned n = 1; (rc = tier_request_run(&request)) == ERRC_UNAVAILABLE && remote_retry(request.source, n, until_ns); n++) {
        error_clear(&call->error);
    }
    remote_close(request.source);
    return rc;
}

/* Otherwise, a queue behind a remote that hangs would take one timeout after the other. */
static bool has_waited_too_long(const struct queued_call *queued)
{
    const struct tier_call *call = queued->call;
    const uint64_t waited_ms = now_ms(queued->tiers) - queued->queued_ms;
    return (call->is_for_client && waited_ms > CLIENT_WAIT_MS_MAX) ||
           (waited_ms > OUTAGE_WAIT_MS_MAX && tier_io_is_failing(&queued->tiers->io, call->tier, call->verb, waited_ms));
}

static void on_turn(struct fair_call *turn)
{
    struct queued_call *queued = container_of(turn, struct queued_call, turn);
    struct tier_io *io = &queued->tiers->io;
    struct tier_call *call = queued->call;
    if (atomic_load(&queued->tiers->stops) || atomic_load(&call->is_canceled)) {
        tier_io_finish(io, call, ERRC_CANCELED);
    } else if (has_waited_too_long(queued)) {
        tier_io_finish(io, call, error_set(&call->error, ERRC_UNAVAILABLE, "the remote has not answered earlier requests"));
    } else {
        tier_io_finish(io, call, call_send(queued));
    }
    mem_free(queued);
}

/* ---- on the caller's thread ---- */

static struct tier_lane *lane_find_or_add(struct remote_tiers *tiers, uint64_t tier)
{
    static const struct fair_lane_config config = { .name = "tier",
                                                    .threads = FULL_QUEUES * QUEUE_THREADS,
                                                    .account_threads = QUEUE_THREADS,
                                                    .places = FULL_QUEUES * QUEUE_CALLS_MAX,
                                                    .account_places = QUEUE_CALLS_MAX };
    list_for_each(node, &tiers->lanes)
    {
        struct tier_lane *lane = container_of(node, struct tier_lane, node);
        if (lane->tier == tier) {
            return lane;
        }
    }
    struct tier_lane *lane = mem_alloc(sizeof(*lane));
    *lane = (struct tier_lane){ .tier = tier, .place_lease.lease_ms = PLACE_LEASE_MS, .workers = fair_lane_create(tiers->io.env, &config) };
    list_append(&tiers->lanes, &lane->node);
    return lane;
}

static enum errc call_queue(struct remote_tiers *tiers, struct tier_call *call)
{
    uint8_t queue[ACCOUNT_NUMBER_BYTES] = { call->is_for_client };
    store_be64(queue + 1, call->account_tag);
    struct queued_call *queued = mem_alloc(sizeof(*queued));
    *queued = (struct queued_call){ .turn = { .run = on_turn, .places = 1 },
                                    .tiers = tiers,
                                    .lane = lane_find_or_add(tiers, call->tier),
                                    .call = call,
                                    .queued_ms = now_ms(tiers) };
    if (!fair_lane_submit(queued->lane->workers, slice_of(queue, sizeof(queue)), &queued->turn)) {
        mem_free(queued);
        return error_set(&call->error, ERRC_UNAVAILABLE, "too many requests are waiting for the remote");
    }
    return ERRC_OK;
}

static void call_start(struct tier_io *io, struct tier_call *call)
{
    struct remote_tiers *tiers = tiers_of(io);
    (void)pthread_mutex_lock(&tiers->lock);
    const enum errc rc = atomic_load(&tiers->stops) ? ERRC_CANCELED : call_queue(tiers, call);
    (void)pthread_mutex_unlock(&tiers->lock);
    if (rc != ERRC_OK) {
        tier_io_finish(io, call, rc);
    }
}

struct queued_report {
    struct fair_call turn;
    struct remote_tiers *tiers;
    uint64_t tier;
    struct extent_id bundle;
};

static void on_report_turn(struct fair_call *turn)
{
    struct queued_report *report = container_of(turn, struct queued_report, turn);
    const enum errc rc = tier_suspect_store(report->tiers->process, report->tier, report->bundle);
    (void)rc; /* the next failed read reports it again */
    mem_free(report);
}

/* Under the lock. */
static void report_queue(struct remote_tiers *tiers, const struct tier_call *call)
{
    struct tier_lane *lane = lane_find_or_add(tiers, call->tier);
    if (now_ms(tiers) < lane->next_report_ms) {
        return;
    }
    lane->next_report_ms = now_ms(tiers) + REPORT_EVERY_MS;
    struct queued_report *report = mem_alloc(sizeof(*report));
    *report = (struct queued_report){ { .run = on_report_turn, .places = 1 }, tiers, call->tier, call->bundle };
    if (!fair_lane_submit(lane->workers, SLICE_EMPTY, &report->turn)) {
        mem_free(report);
    }
}

static void on_read_failed(struct tier_io *io, const struct tier_call *call)
{
    char bundle[ID_HEX_BYTES];
    struct remote_tiers *tiers = tiers_of(io);
    (void)pthread_mutex_lock(&tiers->lock);
    if ((call->status == ERRC_CORRUPT || call->status == ERRC_NOT_FOUND || call->is_refused) && !atomic_load(&tiers->stops)) {
        report_queue(tiers, call);
    }
    (void)pthread_mutex_unlock(&tiers->lock);
    id_hex(call->bundle.bytes, bundle);
    LOG_WARN(log_event("tier_read_failed"), log_text("bundle", bundle), log_u64("offset", call->offset), log_error_of(&call->error));
}

struct tier_io *remote_tiers_create(struct service_context *process, struct cluster_id cluster)
{
    struct remote_tiers *tiers = mem_alloc(sizeof(*tiers));
    *tiers = (struct remote_tiers){ .process = process, .cluster = cluster, .connections = remote_pool_create(process) };
    tier_io_init(&tiers->io, process->env, call_start);
    tiers->io.read_failed = on_read_failed;
    tiers->io.needs_permits = true;
    (void)pthread_mutex_init(&tiers->lock, NULL);
    list_init(&tiers->lanes);
    return &tiers->io;
}

void remote_tiers_metrics_write(struct tier_io *io, struct enc *text)
{
    const struct tier_counters *counters = &io->counters;
    metric_text_single(text, "cairn_tier_requests_total", "counter", "Requests to the remotes of storage classes.",
                       atomic_load(&counters->requests));
    metric_text_single(text, "cairn_tier_failures_total", "counter", "Requests to the remotes of storage classes that failed.",
                       atomic_load(&counters->failures));
    metric_text_single(text, "cairn_tier_read_bytes_total", "counter",
                       "Bytes read from the remotes of storage classes, including verification.", atomic_load(&counters->read_bytes));
    metric_text_single(text, "cairn_tier_written_bytes_total", "counter", "Bytes written to the remotes of storage classes.",
                       atomic_load(&counters->written_bytes));
    metric_text_single(text, "cairn_tier_damaged_reads_total", "counter", "Reads of tiered objects that found a bundle missing or damaged.",
                       atomic_load(&counters->damaged_reads));
}

void remote_tiers_stop(struct tier_io *io)
{
    if (io == NULL) {
        return;
    }
    struct remote_tiers *tiers = tiers_of(io);
    (void)pthread_mutex_lock(&tiers->lock);
    atomic_store(&tiers->stops, true);
    (void)pthread_mutex_unlock(&tiers->lock);
    remote_pool_stop(tiers->connections);
}

void remote_tiers_join(struct tier_io *io)
{
    for (struct list *node; io != NULL && (node = list_pop(&tiers_of(io)->lanes)) != NULL;) {
        struct tier_lane *lane = container_of(node, struct tier_lane, node);
        fair_lane_destroy(lane->workers);
        mem_free(lane);
    }
}

void remote_tiers_destroy(struct tier_io *io)
{
    if (io == NULL) {
        return;
    }
    struct remote_tiers *tiers = tiers_of(io);
    remote_pool_destroy(tiers->connections);
    (void)pthread_mutex_destroy(&tiers->lock);
    tier_io_done(io);
    mem_free(tiers);
}
