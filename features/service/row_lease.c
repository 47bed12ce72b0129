#include "features/service/row_lease.h"

#include "common/base/assert.h"

void row_lease_write(const struct job_caller *caller, struct row_lease *lease, const struct meta_job_change *changes, uint32_t count,
                     void (*done)(struct meta_op *op), void *data)
{
    ASSERT(!row_lease_is_busy(lease));
    ASSERT(count > 0 && changes[0].job.generation == lease->generation);
    const struct meta_job_change *last = &changes[count - 1];
    lease->writes_own_row = last->job.kind == changes[0].job.kind && last->job.id == changes[0].job.id;
    ASSERT(IMPLIES(lease->state == ROW_LEASE_FREE, lease->writes_own_row && last->action == META_ROW_PUT));
    lease->state = lease->state == ROW_LEASE_FREE ? ROW_LEASE_TAKING : ROW_LEASE_SAVING;
    job_call_step(caller, &lease->call, changes, count, NULL, done, data);
}

bool row_lease_settle(struct row_lease *lease)
{
    ASSERT(row_lease_is_busy(lease));
    const struct meta_op *op = &lease->call.op;
    const bool is_fenced = op->status == ERRC_OK && op->result.outcome == META_FENCED && op->result.detail == 0;
    const bool is_held = lease->state == ROW_LEASE_TAKING ? job_call_ok(op) : !is_fenced;
    if (job_call_ok(op) && lease->writes_own_row && op->result.value != 0) {
        lease->generation = op->result.value;
    }
    lease->state = is_held ? ROW_LEASE_HELD : ROW_LEASE_FREE;
    return is_held;
}

bool row_watch_expired(struct row_watch *watch, const struct meta_job *row, uint64_t beat, uint64_t now_ns)
{
    const bool is_old = now_ns - watch->since_ns >= ROW_LEASE_MS * UINT64_C(1000000);
    if (watch->id == row->id && watch->generation == row->generation && watch->beat == beat) {
        return is_old;
    }
    if (watch->id == row->id || watch->id == 0 || is_old) {
        *watch = (struct row_watch){ row->id, row->generation, beat, now_ns };
    }
    return false;
}
