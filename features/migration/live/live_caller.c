#include "features/migration/live/live_caller.h"

#include "common/base/mem.h"
#include "features/migration/live/live_download.h"
#include "features/migration/live/live_order.h"

#define ORDER_ARENA_BYTES (8U << 20) /* enough for a command with 10,000 parts */

struct live_caller {
    struct migration_caller interface;
    struct live_lane lane;
    struct live_pulls pulls;
};

static struct live_caller *live_of(struct migration_caller *caller)
{
    return container_of(caller, struct live_caller, interface);
}

static enum errc order_work(struct live_step *step, struct error *e)
{
    struct live_order *live = container_of(step, struct live_order, step);
    if (atomic_load(live->order->is_abandoned)) {
        return error_set(e, ERRC_CANCELED, "the client has left");
    }
    switch (live->order->work) {
    case MIGRATION_LIST:
        return live_listing_answer(live, e);
    case MIGRATION_COMMIT:
        return live_commit_answer(live, e);
    default:
        return live_object_answer(live, e);
    }
}

static enum errc order_refuse(struct live_step *step, struct error *e)
{
    (void)step;
    return error_set(e, ERRC_INVALID, "a metadata call for a migrating bucket cannot be decoded");
}

static void on_order_done(struct live_step *step)
{
    struct live_order *live = container_of(step, struct live_order, step);
    struct migration_order *order = live->order;
    order->error = step->error;
    live_step_end(step);
    arena_done(&live->arena);
    mem_free(live);
    order->done(order);
}

static enum live_queue order_queue(const struct live_order *live)
{
    if (live->order->work == MIGRATION_PULL || live_commit_key_to_pull(&live->command).len > 0) {
        return LIVE_QUEUE_COPIES;
    }
    return live->order->work == MIGRATION_LIST ? LIVE_QUEUE_LISTINGS : LIVE_QUEUE_READS;
}

static void order_begin(struct migration_caller *caller, struct migration_order *order)
{
    struct live_order *live = mem_zalloc(sizeof(*live));
    live->order = order;
    live->pulls = &live_of(caller)->pulls;
    arena_init(&live->arena, ORDER_ARENA_BYTES);
    const enum errc rc = order->work == MIGRATION_COMMIT ? meta_command_decode(order->message, &live->arena, &live->command)
                                                         : meta_query_decode(order->message, &live->arena, &live->query);
    live->step = (struct live_step){ .lane = &live_of(caller)->lane,
                                     .bucket_id = order->bucket_id,
                                     .queue = order_queue(live),
                                     .executor = order->executor,
                                     .work = rc == ERRC_OK ? order_work : order_refuse,
                                     .done = on_order_done };
    live_step_run(&live->step);
}

static struct migration_download *download_open(struct migration_caller *caller, const struct migration_range *range)
{
    return live_download_open(&live_of(caller)->lane, range);
}

static bool is_pressed(struct migration_caller *caller)
{
    return atomic_load(&live_of(caller)->lane.download_count) > LIVE_DOWNLOADS_MAX / 4 * 3;
}

struct migration_caller *live_caller_create(struct service_context *process)
{
    struct live_caller *live = mem_zalloc(sizeof(*live));
    live->interface =
        (struct migration_caller){ order_begin, download_open, live_download_next, live_download_close, live_download_error, is_pressed };
    live_lane_init(&live->lane, process);
    live_pulls_init(&live->pulls);
    return &live->interface;
}

void live_caller_stop(struct migration_caller *caller)
{
    if (caller != NULL) {
        atomic_store(&live_of(caller)->lane.stops, true);
    }
}

void live_caller_join(struct migration_caller *caller)
{
    if (caller != NULL) {
        live_lane_end(&live_of(caller)->lane);
    }
}

void live_caller_destroy(struct migration_caller *caller)
{
    if (caller != NULL) {
        live_pulls_end(&live_of(caller)->pulls);
        mem_free(live_of(caller));
    }
}
