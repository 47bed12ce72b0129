/* site_takeover - answers a site that wants to become this one's standby, by a switch or a rejoin. Thread: any that may block. */
#ifndef FEATURES_REPLICATION_SITE_SITE_TAKEOVER_H
#define FEATURES_REPLICATION_SITE_SITE_TAKEOVER_H

#include "features/replication/site/site_message.h"

/* These return a status of the site protocol. The first: is this site the sender's standby? */
unsigned site_standby_check(const struct site_state *state, const struct site_message *message, struct error *e);
/* May the sender also act as its primary, because neither site has gone back in time? */
unsigned site_primary_check(const struct site_state *state, const struct site_beat *beat, const struct site_message *message,
                            struct error *e);
/* May it compare itself with this site, in order to rejoin? */
unsigned site_rejoiner_check(const struct site_state *state, const struct site_message *message, struct error *e);
/* SITE_PREPARE and SITE_LEAD. */
unsigned site_takeover_answer(struct service_context *process, const struct site_state *state, const struct site_beat *beat,
                              const struct site_message *message, struct enc *ret_answer, struct error *e);
unsigned site_key_merge(struct service_context *process, const struct site_message *message, struct error *e);

#endif
