/*
 * users_view - the identities for a verb: a set that reads what it is asked for, and keeps it until the verb ends.
 *
 * A question that the metadata do not answer is told "none", and the view remembers: what was decided on it counts only if
 * users_view_status() is OK. Thread: one that may wait; not process->completions.
 */
#ifndef FEATURES_IDENTITY_STORE_USERS_VIEW_H
#define FEATURES_IDENTITY_STORE_USERS_VIEW_H

#include "gateway/access/identity_login.h"

struct service_context;

MUST_CHECK enum errc users_view_open(struct service_context *process, struct identity_set **ret_set, struct error *e);
/* Not OK: `e` tells that, whatever it told before. */
MUST_CHECK enum errc users_view_status(const struct identity_set *set, struct error *e);
void users_view_close(struct identity_set *set); /* NULL is fine */

/* Have the metadata an index of identities? Then the cluster is at level 9. */
bool users_view_is_indexed(const struct identity_set *set);
/* The cluster's level; 0: the view has failed. */
unsigned users_view_level(struct identity_set *set);

#endif
