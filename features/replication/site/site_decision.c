#include "features/replication/site/site_decision.h"

#include "common/base/assert.h"

struct site_state site_state_after_round(const struct site_state *state, bool is_drained, bool is_replaced, uint64_t wall_ms)
{
    const bool is_draining = state->step == SITE_STEP_DRAINING;
    struct site_state next = *state;
    ASSERT(site_is_sending(state));
    if (is_replaced && (state->fences || is_draining)) {
        next.role = META_SITE_REPLACED;
        next.step = SITE_STEP_NONE;
    } else if (is_draining && is_drained) {
        next.role = META_SITE_STAND_BY;
        next.step = SITE_STEP_HANDING_OVER;
        next.since_ms = wall_ms;
        next.epoch++;
    } else if (is_draining && wall_ms > state->deadline_ms) {
        next.role = META_SITE_FIRST;
        next.step = SITE_STEP_NONE;
    }
    return next;
}

bool site_serves_clients(const struct site_state *state, const struct site_report *report)
{
    return site_is_writable(state) && !(site_has_standby(state) && report->is_replaced);
}

/*
 * The primary stores a report after the standby has heard it. So metadata that have the report also have every change that reached the
 * standby before it. The cursor proves nothing of the kind, because later changes arrive ahead of it.
 */
static bool standby_has_nothing_newer(const struct primary_progress *primary, const struct standby_progress *standby)
{
    return primary->epoch == standby->epoch && standby->unchanged_since != 0 && standby->unchanged_since <= primary->beat;
}

enum site_stop site_stop_after_restore(const struct primary_progress *primary, const struct standby_progress *standby)
{
    const bool is_same_epoch = primary->epoch == standby->epoch;
    /* A copy never resumes: unlike a restore, it has no step at which the operator confirms that the original is gone. */
    if (primary->is_restored && standby_has_nothing_newer(primary, standby) && standby->beat >= primary->beat) {
        return SITE_STOP_NONE;
    }
    if (is_same_epoch && !primary->is_restored && standby->beat < primary->beat) {
        return SITE_STOP_STANDBY_RESTORED;
    }
    /* A cursor from the very next report is about a second ahead, which is no reason to change sites. */
    const bool is_one_report_ahead = is_same_epoch && primary->beat != 0 && standby->beat == primary->beat + 1;
    if (is_one_report_ahead || standby_has_nothing_newer(primary, standby)) {
        return SITE_STOP_PRIMARY_NEWER;
    }
    if (standby->cursor_ms > primary->told_ms) {
        return SITE_STOP_STANDBY_NEWER;
    }
    /* One refused item holds the cursor back, while any number of later changes arrive. */
    return is_same_epoch && standby->beat <= primary->beat ? SITE_STOP_PRIMARY_NEWER : SITE_STOP_DIRECTION_UNKNOWN;
}

/* The standby counts a report first, so it may be one ahead. Its beat then stands still until the sites are paired again. */
bool site_baseline_is_common(uint64_t recorded_beat, uint64_t promoted_beat, uint64_t primary_beat)
{
    return promoted_beat == recorded_beat && primary_beat != 0 && (recorded_beat == primary_beat || recorded_beat == primary_beat + 1);
}
