/*
 * site_state - what this site is to another one, and how far the mirror has come: two settings of the metadata (docs/formats/sites.md).
 *
 * ERRC_INTERNAL means that a stored value cannot be read. Thread: any that may block.
 */
#ifndef REPLICATION_BUCKET_SITE_STATE_H
#define REPLICATION_BUCKET_SITE_STATE_H

#include "service/job_call.h"

#define SITE_REPORT_SETTING "site-report"

struct service_context;

struct site_state {
    uint8_t role; /* enum meta_site_role */
    struct cluster_id partner;
    uint64_t since_ms;                           /* that it has this role */
    char remote[META_REMOTE_NAME_BYTES_MAX + 1]; /* of the first site: its stand-by */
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
};

/*
 * Counts the reports that the stand-by has heard: first there, then at the first site. A site that was restored from a copy, or rebuilt,
 * has fallen behind in it, and stays so. It is a row of jobs: those go with a rebuild, and a leader of the past cannot set it back.
 */
struct site_beat {
    uint64_t count, generation;
};
enum errc site_beat_get(struct service_context *process, struct site_beat *ret, struct error *e);
enum errc site_beat_put(struct service_context *process, const struct site_beat *was, uint64_t count, struct error *e);

MUST_CHECK bool site_state_decode(struct slice bytes, struct site_state *ret); /* `ret` must be zeroed */
enum errc site_state_get(struct service_context *process, struct site_state *ret, struct error *e);
/* With is_new the report of an earlier pair goes first. */
enum errc site_state_put(struct service_context *process, const struct site_state *state, bool is_new, struct error *e);

const char *site_role_word(const struct site_state *state, const struct site_report *report); /* any thread */
void site_report_encode(struct enc *out, const struct site_report *in);
bool site_report_decode(struct slice bytes, struct site_report *ret); /* none: nothing has happened yet */
enum errc site_report_get(struct service_context *process, struct site_report *ret, struct error *e);
enum errc site_report_put(struct service_context *process, const struct site_report *report, bool is_mirrors, struct error *e);

/* is_mirrors: marked so, and ERRC_CONFLICT unless this site is a stand-by when it is decided. */
enum errc site_propose(struct service_context *process, struct meta_command command, bool is_mirrors, uint8_t *ret_outcome,
                       struct error *e);

#endif
