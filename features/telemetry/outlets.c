/* What outlets have in common. */
#include "features/telemetry/outlets.h"

#include "common/base/list.h"
#include "common/io/log.h"

#define AUDIT_BYTES_MAX (32u << 20)

void outlet_stop(struct outlet *outlet)
{
    line_queue_stop(&outlet->queue);
}

void outlet_stopped(struct line_queue *queue)
{
    const struct outlet *outlet = container_of(queue, struct outlet, queue);
    outlet->stopped(outlet->stopped_data);
}

static void audit_on_lost(struct line_queue *queue, uint64_t count, struct enc *notice)
{
    LOG_ERROR(log_event("audit_lost"), log_text("outlet", queue->name), log_u64("records", count));
    if (notice != NULL) {
        audit_line_write_lost(notice, queue->executor->env, queue->node, count);
    }
}

static void audit_on_delayed(struct line_queue *queue, const struct error *e)
{
    LOG_WARN(log_event("audit_delayed"), log_text("outlet", queue->name), log_error_of(e));
}

const struct line_kind audit_lines = { AUDIT_BYTES_MAX, audit_on_lost, audit_on_delayed };
