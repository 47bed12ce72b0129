#include "gateway/access/policy/operator_action.h"

#include "gateway/access/policy/policy_pattern.h"

#include <strings.h>

#define SERVICE "cairn:"

static const char *const texts[MAY_END] = {
    [MAY_STATUS_READ] = SERVICE "StatusRead",
    [MAY_METRICS_READ] = SERVICE "MetricsRead",
    [MAY_SETTING_READ] = SERVICE "SettingRead",
    [MAY_IDENTITY_READ] = SERVICE "IdentityRead",
    [MAY_LOG_READ] = SERVICE "LogRead",
    [MAY_TRACE_READ] = SERVICE "TraceRead",
    [MAY_AUDIT_SEARCH] = SERVICE "AuditSearch",
    [MAY_OBJECT_INSPECT] = SERVICE "ObjectInspect",
    [MAY_REPAIR_RUN] = SERVICE "RepairRun",
    [MAY_DISK_REPLACE] = SERVICE "DiskReplace",
    [MAY_DISK_DRAIN] = SERVICE "DiskDrain",
    [MAY_NODE_DRAIN] = SERVICE "NodeDrain",
    [MAY_SERVICE_RESTART] = SERVICE "ServiceRestart",
    [MAY_LIMIT_WRITE] = SERVICE "LimitWrite",
    [MAY_SETTING_WRITE] = SERVICE "SettingWrite",
    [MAY_LIFECYCLE_RUN] = SERVICE "LifecycleRun",
    [MAY_SESSION_REVOKE] = SERVICE "SessionRevoke",
    [MAY_OWN_KEY_WRITE] = SERVICE "OwnKeyWrite",
    [MAY_IDENTITY_WRITE] = SERVICE "IdentityWrite",
    [MAY_JOB_WRITE] = SERVICE "JobWrite",
    [MAY_EVENT_WRITE] = SERVICE "EventWrite",
    [MAY_SITE_WRITE] = SERVICE "SiteWrite",
    [MAY_TOKEN_CREATE] = SERVICE "TokenCreate",
    [MAY_METADATA_BACKUP] = SERVICE "MetadataBackup",
    [MAY_METADATA_WRITE] = SERVICE "MetadataWrite",
    [MAY_KMS_READ] = SERVICE "KmsRead",
    [MAY_KMS_WRITE] = SERVICE "KmsWrite",
};

const char *operator_action_text(enum operator_action action)
{
    return texts[action];
}

bool operator_action_is_unknown(struct slice pattern)
{
    bool is_unknown = pattern.len >= strlen(SERVICE) && strncasecmp((const char *)pattern.data, SERVICE, strlen(SERVICE)) == 0;
    for (size_t i = MAY_ROOT_ONLY + 1; i < MAY_END && is_unknown; i++) {
        size_t steps = 0; /* names are short */
        is_unknown = !policy_text_matches(pattern, slice_str(texts[i]), true, &steps);
    }
    return is_unknown;
}
