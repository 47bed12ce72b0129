/* limits_walk - reads the limits of all accounts that have some. Thread: one that may wait; not process->completions. */
#ifndef FEATURES_IDENTITY_STORE_LIMITS_WALK_H
#define FEATURES_IDENTITY_STORE_LIMITS_WALK_H

#include "common/base/error.h"
#include "common/messages/metadata_accounts.h"

struct service_context;

typedef void limits_visit(void *data, struct slice canonical_id, const struct meta_limits *limits);

/* In the order of canonical ids. Below level 11 there are none. */
MUST_CHECK enum errc limits_walk(struct service_context *process, limits_visit *visit, void *data, struct error *e);

#endif
