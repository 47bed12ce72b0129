/* status_safety - the fields of `cairn status` about the failures that the store tolerates, and its durability rule. Thread: admin_jobs. */
#ifndef SERVER_ADMIN_CLUSTER_STATUS_SAFETY_H
#define SERVER_ADMIN_CLUSTER_STATUS_SAFETY_H

#include "server/cluster/stripe_strength.h"

/* `impaired` is from strength_count(). Corrects the reason in "writes_refused" if that is a lack of machines. */
MUST_CHECK enum errc status_safety_add(struct server *server, const struct strength *impaired, json_t *status, struct error *e);

#endif
