/* The audit's outlet to a target of events. Which one its name means is asked at first, after a failure, and now and then. */
#include "features/telemetry/outlets.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "features/journal/carrier.h"
#include "features/telemetry/record_lines.h"

#define LOOK_NS UINT64_C(5000000000) /* whether the target is still the same */

struct audit_target {
    struct outlet outlet;
    struct journal_shop *shop;
    const char *name;
    struct meta_call call;
    struct carrier *carrier;         /* NULL: none */
    uint64_t target_id, look_ns;
    struct slice lines;              /* that are offered */
    struct carrier_load load;
    struct carrier_record records[TARGET_RUN_MAX];
    struct timer deadline;           /* of the stop */
    bool is_late;
};

static void on_carried(struct carrier_load *load)
{
    struct audit_target *self = container_of(load, struct audit_target, load);
    size_t bytes = 0;
    for (uint32_t i = 0; i < load->passed; i++) {
        bytes += self->records[i].body.len + 1;
    }
    self->look_ns = load->error.code == ERRC_OK ? self->look_ns : 0;
    line_queue_passed(&self->outlet.queue, bytes, &load->error);
}

static void lines_carry(struct audit_target *self)
{
    uint32_t count = 0;
    for (struct slice rest = self->lines; rest.len > 0 && count < TARGET_RUN_MAX; count++) {
        struct slice line = slice_of(rest.data, (size_t)((const uint8_t *)memchr(rest.data, '\n', rest.len) - rest.data));
        self->records[count] = (struct carrier_record){ audit_line_id(line), line };
        rest = slice_skip(rest, line.len + 1);
    }
    self->load = (struct carrier_load){ .records = self->records, .record_count = count, .done = on_carried };
    if (self->is_late) {
        carrier_hurry(self->carrier);
    }
    carrier_send(self->carrier, &self->load);
}

static void targets_take(void *data)
{
    struct audit_target *self = data;
    struct meta_op *op = &self->call.op;
    struct error e = ERROR_INIT;
    struct target_list list;
    enum errc rc = op->status == ERRC_OK ? target_list_decode(op->setting.value, &self->call.arena, &list) : op->status;
    const struct target *target = rc == ERRC_OK ? target_list_find(&list, slice_str(self->name)) : NULL;
    struct carrier *old = self->carrier;
    if (rc == ERRC_OK && old != NULL && (target == NULL || target->id != self->target_id)) {
        self->carrier = NULL;
        carrier_destroy(old, targets_take, self);
        return;
    }
    if (target != NULL && old == NULL) {
        self->carrier = carrier_create(self->shop, target);
        self->target_id = target->id;
    }
    self->look_ns = env_now_ns(self->shop->caller.env) + LOOK_NS;
    if (self->carrier != NULL) { /* also while the metadata is away */
        lines_carry(self);
        return;
    }
    (void)(rc != ERRC_OK ? error_set(&e, rc, "the targets cannot be read: %s", errc_text(rc))
                         : error_set(&e, ERRC_NOT_FOUND, "there is no target '%s': create it with 'cairn target add'", self->name));
    line_queue_passed(&self->outlet.queue, 0, &e);
}

static void targets_asked(struct meta_op *op)
{
    targets_take(op->data);
}

static void target_pass(struct line_queue *queue, struct slice lines)
{
    struct audit_target *self = container_of(queue, struct audit_target, outlet.queue);
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(TARGETS_SETTING) };
    self->lines = lines;
    if (self->carrier == NULL || (!queue->stops && env_now_ns(self->shop->caller.env) >= self->look_ns)) {
        job_call_query(&self->shop->caller, &self->call, &query, targets_asked, self);
    } else {
        lines_carry(self);
    }
}

/* ---- the end ---- */

static void on_deadline(struct task *task)
{
    struct audit_target *self = container_of(container_of(task, struct timer, task), struct audit_target, deadline);
    self->is_late = true;
    if (self->carrier != NULL) {
        carrier_hurry(self->carrier);
    }
}

static void target_stop(struct outlet *outlet)
{
    struct audit_target *self = container_of(outlet, struct audit_target, outlet);
    timer_start(outlet->queue.executor, &self->deadline, AUDIT_TARGET_STOP_MS);
    line_queue_stop(&outlet->queue);
}

static void target_stopped(struct line_queue *queue)
{
    struct audit_target *self = container_of(queue, struct audit_target, outlet.queue);
    timer_stop(queue->executor, &self->deadline);
    meta_call_end(&self->call);
    if (self->carrier != NULL) {
        carrier_destroy(self->carrier, self->outlet.stopped, self->outlet.stopped_data);
    } else {
        self->outlet.stopped(self->outlet.stopped_data);
    }
}

static void target_destroy(struct outlet *outlet)
{
    line_queue_done(&outlet->queue);
    mem_free(container_of(outlet, struct audit_target, outlet));
}

struct outlet *audit_target_open(struct journal_shop *shop, const char *target)
{
    struct audit_target *self = mem_zalloc(sizeof(*self));
    self->shop = shop;
    self->name = target;
    self->deadline.task.run = on_deadline;
    self->outlet = (struct outlet){
        .queue = { .executor = shop->caller.executor, .kind = &audit_lines, .name = "target", .node = shop->name,
                   .pass = target_pass, .stopped = target_stopped },
        .stop = target_stop, .destroy = target_destroy,
    };
    line_queue_init(&self->outlet.queue);
    return &self->outlet;
}
