/*
 * sts_groups - which groups a session keeps as condition keys when it cannot keep all. The policies of its groups are not affected.
 *
 * Thread: a lane's. Memory: new claims are in the call's arena.
 */
#ifndef FEATURES_IDENTITY_IAM_STS_GROUPS_H
#define FEATURES_IDENTITY_IAM_STS_GROUPS_H

#include "features/identity/iam/sts_session.h"

enum sts_groups_kept {
    STS_GROUPS_MAPPED,  /* those with policies count as all groups: session-groups=mapped */
    STS_GROUPS_PARTIAL, /* the same groups, marked as a partial list */
    STS_GROUPS_UNKNOWN, /* none, likewise */
};

/* Returns the claims with fewer groups. Any SESSION_PARTIAL_KEYS must be the last of them. */
struct slice sts_groups_reduce(struct query_call *call, struct identity_set *set, const struct identity *provider, struct slice claims,
                               enum sts_groups_kept kept);

#endif
