/* account_use - whose buckets may use a target, a remote or a transform. Pure. */
#ifndef GATEWAY_EVENTS_ACCOUNT_USE_H
#define GATEWAY_EVENTS_ACCOUNT_USE_H

#include "gateway/events/target_list.h"

/* `accounts` is the set that --accounts gave it, and `owner` a canonical id. Root's account always may. */
bool account_may_use(struct slice accounts, struct slice owner);
/* The same for a target. `audit_target` names the one that is for root's account only; it may be NULL. */
bool account_may_use_target(const struct target *target, const char *audit_target, struct slice owner);
bool account_is_root(struct slice owner);

#endif
