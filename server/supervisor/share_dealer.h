/*
 * share_dealer - splits a master key across the machines, so that any two can decrypt the credentials with one disk each.
 *
 * The leader's supervisor does it, with the crash-safe steps of common/secrets/key_holders.h. It makes a new key whenever the cluster's
 * disks have changed, so the share on a retired disk fits no other. Thread: main.
 */
#ifndef SERVER_SUPERVISOR_SHARE_DEALER_H
#define SERVER_SUPERVISOR_SHARE_DEALER_H

#include "server/supervisor/supervisor.h"

void share_dealer_follow(struct supervisor *supervisor);

/* False, with an empty *ret: there is no share of this cluster. */
bool share_parse(const struct supervisor *supervisor, const char *text, struct sealed_credentials *ret);
/* The dealer's two requests. */
json_t *share_get(struct supervisor *supervisor, const json_t *request, struct error *e);
json_t *share_put(struct supervisor *supervisor, const json_t *request, struct error *e);

#endif
