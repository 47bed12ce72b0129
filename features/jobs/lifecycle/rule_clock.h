/*
 * rule_clock - the time that lifecycle rules go by, which a wrong wall clock does not push ahead.
 *
 * It is the wall clock as long as its jumps ahead of measured time add up to a day at most; each hour that is measured makes good two
 * that were jumped, so that a machine may be off at night. A larger jump waits: the rule clock goes on at the speed of measured time from
 * where it was, until the voters agree on the day, or somebody confirms it (a setting without a lead).
 * Object lock goes by the same setting (metadata/machine/apply/apply_lock.c). Pure; thread: its caller's.
 */
#ifndef FEATURES_JOBS_LIFECYCLE_RULE_CLOCK_H
#define FEATURES_JOBS_LIFECYCLE_RULE_CLOCK_H

#include "common/base/slice.h"
#include "common/messages/metadata_messages.h"

#include <stdbool.h>
#include <stdint.h>

#define RULE_CLOCK_JUMP_MS META_CLOCK_JUMP_MS
#define RULE_CLOCK_BYTES 16 /* of the setting: u64 time, u64 lead */

struct rule_clock {                /* zeroed to begin with */
    uint64_t saved_ms;             /* the setting as it was last; 0: there is none */
    uint64_t saved_lead_ms;        /* and its lead */
    uint64_t furthest_ms;          /* the time that is known to have been reached, */
    uint64_t lead_ms;              /* so far ahead of measured time, */
    uint64_t at_ns;                /* and when, of the monotonic clock; 0: nothing is known yet */
    bool waits;                    /* the wall clock has jumped too far */
};

/* Setting META_SETTING_RULE_CLOCK as it is now; empty: there is none. Gives the rules' time. */
uint64_t rule_clock_tell(struct rule_clock *clock, struct slice setting, uint64_t wall_ms, uint64_t now_ns);
/* The setting is too old to go on from after a restart. */
bool rule_clock_must_save(const struct rule_clock *clock);
/* An idle store may put that off until the next day begins, so that its disks can sleep. */
bool rule_clock_may_rest(const struct rule_clock *clock, uint64_t day_ms);
void rule_clock_encode(const struct rule_clock *clock, uint8_t ret_setting[RULE_CLOCK_BYTES]);
void rule_clock_saved(struct rule_clock *clock); /* what was encoded last */
void rule_clock_confirm(struct rule_clock *clock, uint64_t wall_ms); /* the wall clock that it waits for is right */

#endif
