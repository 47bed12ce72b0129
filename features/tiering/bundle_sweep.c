#include "features/tiering/bundle_sweep.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "gateway/data/tier_io.h"

#define PAGE_ROWS    500
#define LANES_MAX    8
#define FAILURES_MAX 32 /* of deletions in a row; then the rest waits for the next sweep */

struct lane {
    struct bundle_sweep *sweep;
    const struct meta_bundle *bundle; /* NULL: the lane is free */
    struct meta_call call;
    struct tier_call remote;
    bool is_deleting;
};

struct bundle_sweep {
    struct bundle_sweep_params params;
    uint64_t began_ns, row_count;
    struct meta_call page;
    uint32_t row_at;
    struct lane lanes[LANES_MAX];
    unsigned failure_count;
    bool has_failed, is_canceled;
};

static void sweep_advance(struct bundle_sweep *sweep);

/* ---- one bundle ---- */

static void lane_end(struct lane *lane)
{
    meta_call_end(&lane->call);
    lane->bundle = NULL;
    sweep_advance(lane->sweep);
}

/* The next sweep sees what has become of the row. */
static void step_answered(struct meta_op *op)
{
    struct lane *lane = op->data;
    if (op->status != ERRC_OK) {
        bundle_sweep_cancel(lane->sweep);
    }
    lane_end(lane);
}

static void step_propose(struct lane *lane, struct meta_bundle_put put, void (*done)(struct meta_op *op))
{
    put.id = lane->bundle->id;
    const struct meta_command command = { .type = META_CMD_BUNDLE_PUT, .bundle_put = put };
    job_call_propose(&lane->sweep->params.caller, &lane->call, &command, done, lane);
}

/* The time is that of the sweep's start, so it precedes the DELETE. */
static bool put_may_arrive(const struct lane *lane)
{
    const struct bundle_sweep_params *params = &lane->sweep->params;
    return lane->bundle->is_unsure && params->holds.now_ms < lane->bundle->dead_ms + params->late_put_ms;
}

static void failure_note(struct bundle_sweep *sweep, const struct error *cause)
{
    if (!sweep->has_failed && !sweep->is_canceled) {
        LOG_WARN(log_event("tier_delete_failed"), log_text("class", sweep->params.class.name), log_error_of(cause));
    }
    sweep->has_failed = true;
    sweep->failure_count++;
}

static void remote_deleted(struct tier_call *call)
{
    struct lane *lane = call->data;
    lane->is_deleting = false;
    if (call->status != ERRC_OK) {
        failure_note(lane->sweep, &call->error);
        lane_end(lane);
        return;
    }
    lane->sweep->failure_count = 0;
    if (put_may_arrive(lane)) {
        lane_end(lane);
    } else {
        step_propose(lane, (struct meta_bundle_put){ .step = META_BUNDLE_FORGET }, step_answered);
    }
}

static void remote_delete(struct lane *lane)
{
    const struct bundle_sweep_params *params = &lane->sweep->params;
    lane->is_deleting = true;
    lane->remote = (struct tier_call){ .verb = TIER_DELETE,
                                       .tier = lane->bundle->tier,
                                       .bundle = lane->bundle->id,
                                       .executor = params->caller.executor,
                                       .done = remote_deleted,
                                       .data = lane };
    tier_io_start(params->store->tiers, &lane->remote);
}

static void condemn_answered(struct meta_op *op)
{
    struct lane *lane = op->data;
    if (job_call_ok(op) && !lane->sweep->is_canceled) {
        remote_delete(lane);
    } else {
        step_answered(op);
    }
}

static bool may_delete(const struct bundle_sweep *sweep)
{
    return sweep->failure_count < FAILURES_MAX && tier_io_may_delete(sweep->params.store->tiers, sweep->params.class.tier.id);
}

/* These return false if the bundle has to wait. */
static bool abandon_begin(struct lane *lane)
{
    const bool is_own = load_be64(lane->bundle->id.bytes) == session_number(lane->sweep->params.store->session);
    if (is_own || lane->bundle->awaits_salvage) {
        return false;
    }
    step_propose(lane, (struct meta_bundle_put){ .step = META_BUNDLE_ABANDON }, step_answered);
    return true;
}

static bool date_begin(struct lane *lane)
{
    const struct bundle_sweep *sweep = lane->sweep;
    if (sweep->params.date_ms == 0) {
        return false;
    }
    const uint64_t now_ms = sweep->params.date_ms + (env_now_ns(sweep->params.caller.env) - sweep->began_ns) / 1000000u;
    step_propose(lane, (struct meta_bundle_put){ .step = META_BUNDLE_DATE, .now_ms = now_ms }, step_answered);
    return true;
}

static bool condemn_begin(struct lane *lane)
{
    struct bundle_holds holds = lane->sweep->params.holds;
    holds.horizon = session_horizon(lane->sweep->params.store->session);
    if (!may_delete(lane->sweep) || bundle_keeper_of(lane->bundle, &holds) != META_KEPT_BY_NOTHING) {
        return false;
    }
    const struct meta_bundle_put put = { .step = META_BUNDLE_CONDEMN, .now_ms = holds.now_ms, .horizon = holds.horizon };
    step_propose(lane, put, condemn_answered);
    return true;
}

static bool delete_again_begin(struct lane *lane)
{
    if (!may_delete(lane->sweep) || put_may_arrive(lane)) {
        return false;
    }
    remote_delete(lane);
    return true;
}

static bool lane_begin(struct lane *lane)
{
    switch (lane->bundle->state) {
    case META_BUNDLE_OPEN:
        return abandon_begin(lane);
    case META_BUNDLE_DEAD:
        return lane->bundle->dead_ms == 0 ? date_begin(lane) : condemn_begin(lane);
    case META_BUNDLE_CONDEMNED:
        return delete_again_begin(lane);
    default:
        return false;
    }
}

/* ---- pages ---- */

static void lane_fill(struct lane *lane)
{
    struct bundle_sweep *sweep = lane->sweep;
    const struct meta_bundles_reply *page = &sweep->page.op.bundles;
    while (lane->bundle == NULL && !sweep->is_canceled && sweep->row_at < page->count) {
        lane->bundle = &page->bundles[sweep->row_at++];
        sweep->row_count++;
        if (lane->bundle->tier != sweep->params.class.tier.id || !lane_begin(lane)) {
            lane->bundle = NULL;
        }
    }
}

static void page_answered(struct meta_op *op)
{
    struct bundle_sweep *sweep = op->data;
    sweep->is_canceled = sweep->is_canceled || op->status != ERRC_OK;
    sweep->row_at = 0;
    sweep_advance(sweep);
}

static void page_ask(struct bundle_sweep *sweep, struct extent_id after)
{
    const struct meta_query query = { .type = META_QRY_BUNDLES, .from = META_BUNDLES_IDLE, .extent = after, .limit = PAGE_ROWS };
    job_call_query(&sweep->params.caller, &sweep->page, &query, page_answered, sweep);
}

static void sweep_end(struct bundle_sweep *sweep)
{
    const struct bundle_sweep_params params = sweep->params;
    const uint64_t row_count = sweep->row_count;
    const bool has_failed = sweep->has_failed;
    meta_call_end(&sweep->page);
    mem_free(sweep);
    params.done(params.data, row_count, has_failed);
}

static void sweep_advance(struct bundle_sweep *sweep)
{
    const struct meta_bundles_reply *page = &sweep->page.op.bundles;
    bool is_busy = false;
    for (unsigned i = 0; i < LANES_MAX; i++) {
        lane_fill(&sweep->lanes[i]);
        is_busy = is_busy || sweep->lanes[i].bundle != NULL;
    }
    if (is_busy) {
        return;
    }
    if (!sweep->is_canceled && page->truncated && page->count > 0) {
        page_ask(sweep, page->bundles[page->count - 1].id);
    } else {
        sweep_end(sweep);
    }
}

struct bundle_sweep *bundle_sweep_begin(const struct bundle_sweep_params *params)
{
    struct bundle_sweep *sweep = mem_zalloc(sizeof(*sweep));
    sweep->params = *params;
    sweep->began_ns = env_now_ns(params->caller.env);
    for (unsigned i = 0; i < LANES_MAX; i++) {
        sweep->lanes[i].sweep = sweep;
    }
    page_ask(sweep, (struct extent_id){ { 0 } });
    return sweep;
}

void bundle_sweep_cancel(struct bundle_sweep *sweep)
{
    sweep->is_canceled = true;
    for (unsigned i = 0; i < LANES_MAX; i++) {
        if (sweep->lanes[i].is_deleting) {
            tier_io_cancel(&sweep->lanes[i].remote);
        }
    }
}
