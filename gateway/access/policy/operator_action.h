/*
 * operator_action - what admin verbs are called in policies: cairn:StatusRead ... (docs/reference/users.md, "Operators"). Pure.
 */
#ifndef GATEWAY_ACCESS_POLICY_OPERATOR_ACTION_H
#define GATEWAY_ACCESS_POLICY_OPERATOR_ACTION_H

#include "common/base/slice.h"

#include <stdbool.h>

enum operator_action {
    MAY_ROOT_ONLY, /* no policy gives it */
    MAY_STATUS_READ,
    MAY_METRICS_READ,
    MAY_SETTING_READ,
    MAY_IDENTITY_READ,
    MAY_LOG_READ,
    MAY_TRACE_READ,
    MAY_AUDIT_SEARCH,
    MAY_OBJECT_INSPECT,
    MAY_REPAIR_RUN,
    MAY_DISK_REPLACE,
    MAY_DISK_DRAIN,
    MAY_NODE_DRAIN,
    MAY_SERVICE_RESTART,
    MAY_LIMIT_WRITE,
    MAY_SETTING_WRITE,
    MAY_LIFECYCLE_RUN,
    MAY_SESSION_REVOKE,
    MAY_OWN_KEY_WRITE,
    MAY_IDENTITY_WRITE,
    MAY_JOB_WRITE,
    MAY_EVENT_WRITE,
    MAY_SITE_WRITE,
    MAY_TOKEN_CREATE,
    MAY_METADATA_BACKUP,
    MAY_METADATA_WRITE,
    MAY_KMS_READ,
    MAY_KMS_WRITE,
    MAY_END
};

const char *operator_action_text(enum operator_action action); /* NULL: root's only */
/* Does the pattern of a policy begin with cairn: and fit none of them? */
bool operator_action_is_unknown(struct slice pattern);

#endif
