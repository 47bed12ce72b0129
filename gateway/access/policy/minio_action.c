#include "gateway/access/policy/minio_action.h"

#include "gateway/access/policy/policy_pattern.h"
#include "gateway/s3/s3_request.h"

#define KEY_STATUS "kms:KeyStatus"

static const struct {
    const char *call, *action;
} calls[] = {
    { "info", "admin:ServerInfo" },
    { "storageinfo", "admin:StorageInfo" },
    { "datausageinfo", "admin:DataUsageInfo" },
    { "service", "admin:ServiceRestart" },
    { "trace", "admin:ServerTrace" },
    { "list-users", "admin:ListUsers" },
    { "user-info", "admin:GetUser" },
    { "add-user", "admin:CreateUser" },
    { "set-user-status", "admin:EnableUser" },
    { "remove-user", "admin:DeleteUser" },
    { "groups", "admin:ListGroups" },
    { "group", "admin:GetGroup" },
    { "update-group-members", "admin:AddUserToGroup" },
    { "set-group-status", "admin:EnableGroup" },
    { "list-canned-policies", "admin:ListUserPolicies" },
    { "info-canned-policy", "admin:GetPolicy" },
    { "add-canned-policy", "admin:CreatePolicy" },
    { "remove-canned-policy", "admin:DeletePolicy" },
    { "idp/builtin/policy/attach", "admin:UpdatePolicyAssociation" },
    { "idp/builtin/policy/detach", "admin:UpdatePolicyAssociation" },
    { "idp/ldap/policy/attach", "admin:UpdatePolicyAssociation" },
    { "idp/ldap/policy/detach", "admin:UpdatePolicyAssociation" },
    { "set-user-or-group-policy", "admin:AttachUserOrGroupPolicy" },
    { "idp/builtin/policy-entities", "admin:ListUserPolicies" },
    { "idp/ldap/policy-entities", "admin:ListUserPolicies" },
    { "add-service-account", "admin:CreateServiceAccount" },
    { "update-service-account", "admin:UpdateServiceAccount" },
    { "list-service-accounts", "admin:ListServiceAccounts" },
    { "list-access-keys-bulk", "admin:ListServiceAccounts" },
    { "info-service-account", "admin:ListServiceAccounts" },
    { "info-access-key", "admin:ListServiceAccounts" },
    { "delete-service-account", "admin:RemoveServiceAccount" },
    { "idp-config/", "admin:ConfigUpdate" },
    { "set-config-kv", "admin:ConfigUpdate" },
    { "get-config-kv", "admin:ConfigUpdate" },
    { "del-config-kv", "admin:ConfigUpdate" },
    { "get-bucket-quota", "admin:GetBucketQuota" },
    { "set-bucket-quota", "admin:SetBucketQuota" },
    { "export-iam", "admin:ExportIAM" },
    { "site-replication/status", "admin:SiteReplicationInfo" },
    { "site-replication/info", "admin:SiteReplicationInfo" },
    { "kms/key/status", "admin:KMSKeyStatus" },
    { "key/status", KEY_STATUS },
};

/* Its other kms: actions have AWS's names, and act in Cairn's KMS. */
static const char *const idle_kms_actions[] = {
    "kms:API",          "kms:AssignPolicy",     "kms:AuditLog",       "kms:DeleteIdentity",       "kms:DeleteKey",
    "kms:DeletePolicy", "kms:DescribeIdentity", "kms:DescribePolicy", "kms:DescribeSelfIdentity", "kms:ErrorLog",
    "kms:GetPolicy",    "kms:ImportKey",        "kms:ListIdentities", "kms:ListPolicies",         "kms:Metrics",
    "kms:SetPolicy",    "kms:Status",           "kms:Version",
};

const char *minio_action_of_call(struct slice call)
{
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        if (slice_equal_str(call, calls[i].call)) {
            return calls[i].action;
        }
    }
    return NULL;
}

bool minio_action_is(struct slice action)
{
    return slice_starts(action, slice_str("admin:")) || slice_equal_str(action, KEY_STATUS);
}

bool minio_action_is_idle(struct slice pattern)
{
    for (size_t i = 0; i < sizeof(idle_kms_actions) / sizeof(idle_kms_actions[0]); i++) {
        if (s3_names_equal(pattern, slice_str(idle_kms_actions[i]))) {
            return true;
        }
    }
    if (!s3_name_starts(pattern, "admin:")) {
        return false;
    }
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        size_t steps = 0; /* names are short */
        if (policy_text_matches(pattern, slice_str(calls[i].action), true, &steps)) {
            return false;
        }
    }
    return true;
}
