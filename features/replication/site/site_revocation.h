/*
 * site_revocation - repeats at the primary a revocation that was made only at the site that rejoins it.
 *
 * A deleted user or identity provider is disabled rather than deleted, because the primary may have given it buckets or users since. A
 * key whose secret was replaced is disabled too. Functions return a status of the site protocol. Thread: any that may block.
 */
#ifndef FEATURES_REPLICATION_SITE_SITE_REVOCATION_H
#define FEATURES_REPLICATION_SITE_SITE_REVOCATION_H

#include "features/replication/site/site_change.h"
#include "features/replication/site/site_link.h"

unsigned site_revocation_send(struct site_link *link, const struct site_place *place, struct slice item_name,
                              const struct site_change *change, struct error *e);
/* The primary's part: SITE_REVOKE. It may be repeated, and succeeds if the access is already gone. */
unsigned site_revocation_apply(struct service_context *process, const struct site_message *message, struct error *e);

#endif
