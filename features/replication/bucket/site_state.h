/*
 * site_state - what this site is to another one, and how far the mirror has come: two settings of the metadata (docs/formats/sites.md).
 *
 * ERRC_INTERNAL means that a stored value cannot be read. Thread: any that may block.
 */
#ifndef FEATURES_REPLICATION_BUCKET_SITE_STATE_H
#define FEATURES_REPLICATION_BUCKET_SITE_STATE_H

#include "features/service/job_call.h"

#define SITE_REPORT_SETTING "site-report"

struct service_context;

/* What the site's thread still has to do for a change of roles (features/replication/site/README.md). Stored: append only. */
enum site_step {
    SITE_STEP_NONE,
    SITE_STEP_DRAINING, /* this and the next one in the role SWITCHING */
    SITE_STEP_TAKING_OVER,
    SITE_STEP_HANDING_OVER, /* this and the next three at a standby */
    SITE_STEP_COMPARING,
    SITE_STEP_REJOINING,
    SITE_STEP_CLEANING,
    SITE_STEP_RESTARTING, /* at a primary whose standby has rejoined */
    SITE_STEP_END,
};

struct site_state {
    uint8_t role; /* enum meta_site_role */
    struct cluster_id partner;
    uint64_t since_ms;                           /* that it has this role */
    char remote[META_REMOTE_NAME_BYTES_MAX + 1]; /* the other site; a standby has it only if it has been the primary */

    /* From level 12 on. */
    uint64_t epoch;                                      /* grows with each switch and rejoin */
    bool fences;                                         /* a primary that was replaced refuses writes */
    uint8_t step;                                        /* enum site_step */
    uint64_t deadline_ms;                                /* of DRAINING */
    uint64_t other_history;                              /* of a rejoin: it changes if the other site is restored meanwhile */
    char reverse_remote[META_REMOTE_NAME_BYTES_MAX + 1]; /* the other site's remote for this one, if that is known */

    /* From level 13 on. They are stored only in the step COMPARING. */
    bool applies_revocations;
    bool was_standby; /* until this rejoin, so no client has deleted anything here */
};

static inline bool site_is_writable(const struct site_state *state)
{
    return state->role != META_SITE_STAND_BY && state->role != META_SITE_SWITCHING && state->role != META_SITE_REPLACED;
}

static inline bool site_has_standby(const struct site_state *state)
{
    return state->role != META_SITE_NONE && state->role != META_SITE_STAND_BY && state->role != META_SITE_PROMOTED;
}

/* Whether clients cannot have deleted anything here since the sites were last equal. */
static inline bool site_has_only_followed(const struct site_state *state)
{
    return state->step == SITE_STEP_COMPARING ? state->was_standby : state->role == META_SITE_STAND_BY && state->step == SITE_STEP_NONE;
}

static inline bool site_is_sending(const struct site_state *state)
{
    return state->step == SITE_STEP_DRAINING || (state->role == META_SITE_FIRST && state->step == SITE_STEP_NONE);
}

/* Why a primary's mirror has stopped. Stored: append only. */
enum site_stop {
    SITE_STOP_NONE,
    SITE_STOP_FAILING, /* it may end by itself */
    SITE_STOP_REFUSED, /* this and the rest need the operator */
    SITE_STOP_RESTORE_HOLD,
    SITE_STOP_STANDBY_RESTORED, /* after this and the next one, the standby should rejoin */
    SITE_STOP_PRIMARY_NEWER,
    SITE_STOP_STANDBY_NEWER,
    SITE_STOP_DIRECTION_UNKNOWN,
    SITE_STOP_END,
};

/* Made by the first site; both keep it. */
struct site_report {
    uint64_t cursor_ms; /* by the first site's clock: what was acknowledged before it is at the stand-by. 0: none yet */
    uint64_t told_ms;   /* when the stand-by heard last, by the clock of who keeps it */
    uint64_t buckets, pending, failed;
    uint64_t deletes_lost;          /* at most so many were not made at the stand-by */
    uint64_t buckets_left;          /* that the stand-by keeps for that reason */
    bool is_replaced;               /* the stand-by has been promoted */
    char held_by[ERROR_TEXT_BYTES]; /* why the cursor stands; empty: it moves */

    /* Only in the primary's own copy, from LEVEL_SITES on. */
    uint64_t beat; /* of the last report that the standby acknowledged. Unlike struct site_beat, it survives a restore */
    uint8_t stop;  /* enum site_stop */
};

/*
 * Counts the reports that the stand-by has heard: first there, then at the first site. A site that was restored from a copy, or rebuilt,
 * has fallen behind in it, and stays so. It is a row of jobs: those go with a rebuild, and a leader of the past cannot set it back.
 */
struct site_beat {
    uint64_t count, generation;
};

static inline bool site_is_restored(const struct site_beat *beat, const struct site_report *report)
{
    return beat->generation == 0 && report->told_ms != 0;
}

enum errc site_beat_get(struct service_context *process, struct site_beat *ret, struct error *e);
enum errc site_beat_put(struct service_context *process, const struct site_beat *was, uint64_t count, struct error *e);

MUST_CHECK bool site_state_decode(struct slice bytes, struct site_state *ret); /* `ret` must be zeroed */
enum errc site_state_get(const struct service_context *process, struct site_state *ret, struct error *e);
/* With is_new the report of an earlier pair goes first. */
enum errc site_state_put(struct service_context *process, const struct site_state *state, bool is_new, struct error *e);
/* UNAVAILABLE also if the state is no longer `before`, which is checked from level 12 on. */
enum errc site_state_change(struct service_context *process, const struct site_state *before, const struct site_state *after,
                            struct error *e);
void site_state_encode(struct enc *out, const struct site_state *state);

const char *site_role_word(const struct site_state *state, const struct site_report *report); /* any thread */
void site_report_encode(struct enc *out, const struct site_report *in);
bool site_report_decode(struct slice bytes, struct site_report *ret); /* none: nothing has happened yet */
enum errc site_report_get(struct service_context *process, struct site_report *ret, struct error *e);
enum errc site_report_put(struct service_context *process, const struct site_report *report, bool is_mirrors, struct error *e);

/* is_mirrors: marked so, and ERRC_CONFLICT unless this site is a stand-by when it is decided. */
enum errc site_propose(struct service_context *process, struct meta_command command, bool is_mirrors, uint8_t *ret_outcome,
                       struct error *e);

#endif
