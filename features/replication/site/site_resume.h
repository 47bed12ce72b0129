/*
 * site_resume - resumes the mirror of a restored primary, or finds out which site should rejoin the other.
 *
 * Functions that return `unsigned` return a status of the site protocol. Thread: any that may block.
 */
#ifndef FEATURES_REPLICATION_SITE_SITE_RESUME_H
#define FEATURES_REPLICATION_SITE_SITE_RESUME_H

#include "features/replication/site/site_link.h"

/*
 * For a primary that is restored, or whose standby has answered 409. 200: the link's beat matches the standby's.
 * *ret_stop is set only if the failure has one of the causes that concern a restore.
 */
unsigned site_resume_try(struct site_link *link, const struct site_report *report, uint8_t *ret_stop, struct error *e);

/* The standby's part. The first notes that it has heard the report `beat`, and the second answers SITE_PROGRESS. */
unsigned site_resume_note_report(struct service_context *process, uint64_t beat, struct error *e);
unsigned site_resume_answer(struct service_context *process, const struct site_state *state, const struct site_beat *beat,
                            struct enc *ret_answer, struct error *e);

#endif
