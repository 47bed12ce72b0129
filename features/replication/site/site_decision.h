/* site_decision - decides which role a site takes next, and how a pair goes on after a restore. Pure. */
#ifndef FEATURES_REPLICATION_SITE_SITE_DECISION_H
#define FEATURES_REPLICATION_SITE_SITE_DECISION_H

#include "features/replication/bucket/site_state.h"

/* What the primary's metadata remember of the mirror. Reports are numbered by the beat. */
struct primary_progress {
    uint64_t epoch;
    uint64_t beat;    /* of the last report that the standby acknowledged; 0: unknown */
    uint64_t told_ms; /* the time of that report. The metadata have every change before it */
    bool is_restored; /* otherwise they are current, or were started from a copy */
};

struct standby_progress {
    uint64_t epoch;
    uint64_t beat;            /* 0 after a restore */
    uint64_t cursor_ms;       /* by the primary's clock, like told_ms */
    uint64_t unchanged_since; /* the report since which the mirror has changed nothing; 0: there is none, or it is unknown */
};

/* The state of a site that sends, after it has asked its standby in `state`. is_drained: the standby has everything. */
struct site_state site_state_after_round(const struct site_state *state, bool is_drained, bool is_replaced, uint64_t wall_ms);
/* Whether a load balancer should send clients here. A replaced primary may accept writes, but should get none. */
bool site_serves_clients(const struct site_state *state, const struct site_report *report);
/*
 * For sites whose beats or epochs do not match. SITE_STOP_NONE: the standby has all that the primary counts as sent, and nothing that
 * the primary lacks, so the mirror may resume. Otherwise the result says which site should rejoin.
 */
enum site_stop site_stop_after_restore(const struct primary_progress *primary, const struct standby_progress *standby);
/* Whether both sites went on from the baseline that the promoted site recorded at `recorded_beat`. A restore of either ends that. */
bool site_baseline_is_common(uint64_t recorded_beat, uint64_t promoted_beat, uint64_t primary_beat);

#endif
