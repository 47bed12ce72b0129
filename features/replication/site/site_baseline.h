/*
 * site_baseline - records what a standby has when it is promoted, and gathers what site_change.h needs to compare two sites.
 *
 * Functions that return `unsigned` return a status of the site protocol. Thread: any that may block.
 */
#ifndef FEATURES_REPLICATION_SITE_SITE_BASELINE_H
#define FEATURES_REPLICATION_SITE_SITE_BASELINE_H

#include "features/replication/site/site_link.h"

/* The other site's side of one place. Zeroed, nothing is known. */
struct site_other_parts {
    bool is_known;           /* not with an earlier release there, or with too many items */
    struct site_items items; /* the values are their parts */
    struct enc baseline;     /* of either site; empty: there is none that both sites started from */
};

/* Call it while this site is still a standby. It only logs a failure, which must not prevent a promotion. */
void site_baseline_record(struct service_context *process);

/* *ret is to be ended in any case. */
unsigned site_other_parts_ask(struct site_link *link, const struct site_place *place, struct site_other_parts *ret, struct error *e);
void site_other_parts_end(struct site_other_parts *parts);
/* The other site's part: SITE_PARTS. */
unsigned site_other_parts_answer(struct service_context *process, const struct site_beat *beat, const struct site_message *message,
                                 struct enc *ret_answer, struct error *e);

#endif
