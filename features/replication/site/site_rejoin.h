/* site_rejoin - moves what only this site has into the kept bucket, so that the new primary's mirror destroys nothing. Blocks. */
#ifndef FEATURES_REPLICATION_SITE_SITE_REJOIN_H
#define FEATURES_REPLICATION_SITE_SITE_REJOIN_H

#include "features/replication/site/site_difference.h"

/* One page. Everything is kept before it is removed, so a page may be repeated. Returns a status of the site protocol. */
unsigned site_rejoin_next(struct site_link *link, const struct site_state *state, uint64_t cursor_ms, struct site_position *position,
                          struct error *e);

#endif
