#include "features/jobs/lifecycle/rule_clock.h"

#include "common/base/bytes.h"

#define SAVE_MS 600000 /* what a restart may lose of measured time */
#define MAKES_GOOD 2

static void time_passes(struct rule_clock *clock, uint64_t passed_ms)
{
    clock->furthest_ms += passed_ms;
    clock->lead_ms -= clock->lead_ms < MAKES_GOOD * passed_ms ? clock->lead_ms : MAKES_GOOD * passed_ms;
}

uint64_t rule_clock_tell(struct rule_clock *clock, struct slice setting, uint64_t wall_ms, uint64_t now_ns)
{
    bool has_setting = setting.len == RULE_CLOCK_BYTES;
    uint64_t saved_ms = has_setting ? load_le64(setting.data) : 0;
    if (clock->at_ns == 0 || saved_ms != clock->saved_ms) { /* the first time; or somebody has confirmed another day */
        clock->furthest_ms = has_setting ? saved_ms : wall_ms;
        clock->lead_ms = has_setting ? load_le64(setting.data + 8) : 0;
    } else {
        time_passes(clock, (now_ns - clock->at_ns) / 1000000u);
    }
    clock->saved_ms = saved_ms;
    clock->saved_lead_ms = has_setting ? load_le64(setting.data + 8) : 0;
    clock->at_ns = now_ns;
    uint64_t jump_ms = wall_ms > clock->furthest_ms ? wall_ms - clock->furthest_ms : 0;
    clock->waits = jump_ms + clock->lead_ms > RULE_CLOCK_JUMP_MS;
    if (clock->waits) {
        return clock->furthest_ms;
    }
    clock->lead_ms += jump_ms;
    clock->furthest_ms += jump_ms;
    return wall_ms;
}

bool rule_clock_must_save(const struct rule_clock *clock)
{
    return clock->saved_ms == 0 || clock->furthest_ms > clock->saved_ms + SAVE_MS;
}

/* Not after a jump, which the next process must know of, and only while Object Lock still follows the wall clock. */
bool rule_clock_may_rest(const struct rule_clock *clock, uint64_t day_ms)
{
    const bool has_jumped = clock->waits || clock->lead_ms > clock->saved_lead_ms + SAVE_MS;
    return clock->saved_ms != 0 && !has_jumped && clock->furthest_ms / day_ms == clock->saved_ms / day_ms &&
           clock->furthest_ms + clock->saved_lead_ms < clock->saved_ms + RULE_CLOCK_JUMP_MS;
}

void rule_clock_encode(const struct rule_clock *clock, uint8_t ret_setting[RULE_CLOCK_BYTES])
{
    store_le64(ret_setting, clock->furthest_ms);
    store_le64(ret_setting + 8, clock->lead_ms);
}

void rule_clock_saved(struct rule_clock *clock)
{
    clock->saved_ms = clock->furthest_ms;
    clock->saved_lead_ms = clock->lead_ms;
}

void rule_clock_confirm(struct rule_clock *clock, uint64_t wall_ms)
{
    clock->furthest_ms = wall_ms;
    clock->lead_ms = 0;
    clock->waits = false;
}
