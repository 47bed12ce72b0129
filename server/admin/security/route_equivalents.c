/* Every route that needs an identity or KMS action must have a row: identity_routes_test walks the table of routes. */
#include "server/admin/security/route_equivalents.h"

#define GET(route, ...)                                                                                                                    \
    {                                                                                                                                      \
        .method = "GET", .path = "/admin/v1/" route, .action = __VA_ARGS__                                                                 \
    }
#define POST(route, ...)                                                                                                                   \
    {                                                                                                                                      \
        .method = "POST", .path = "/admin/v1/" route, .action = __VA_ARGS__                                                                \
    }
#define OIDC "OpenIDConnectProvider"

#define OF_HOLDERS(route, verb, what, policy_field)                                                                                        \
    POST(route, "iam:" verb "User" what, SUBJECT_USER, "user", "user", policy_field),                                                      \
        POST(route, "iam:" verb "Group" what, SUBJECT_GROUP, "group", "group", policy_field),                                              \
        POST(route, "iam:" verb "Role" what, SUBJECT_ROLE, "role", "role", policy_field)

#define OF_NEW_USERS(route)                                                                                                                \
    POST(route, "iam:CreateUser", SUBJECT_NEW_USER, "name"), POST(route, "iam:CreateAccessKey", SUBJECT_NEW_USER, "name"),                 \
        POST(route, "iam:AttachUserPolicy", SUBJECT_NEW_USER, "name", "policy", "policy")

#define OF_NEW_KEYS(route)                                                                                                                 \
    POST(route, "iam:CreateAccessKey", SUBJECT_USER, "user"), POST(route, "iam:UpdateAccessKey", SUBJECT_USER, "user", "replace?")

static const struct route_equivalent rows[] = {
    GET("users", "iam:ListUsers", SUBJECT_ACCOUNT),
    GET("users/show", "iam:GetUser", SUBJECT_USER, "name"),
    OF_NEW_USERS("users"),
    OF_NEW_USERS("users/limited"),
    POST("users/state", "iam:UpdateUser", SUBJECT_USER, "name"),
    POST("users/state", "iam:UpdateAccessKey", SUBJECT_USER, "name"),
    POST("users/delete", "iam:DeleteUser", SUBJECT_USER, "name"),
    POST("migration-users", "iam:CreateUser", SUBJECT_ANY, NULL, "!dry_run?"),
    POST("migration-users", "iam:CreateAccessKey", SUBJECT_ANY, NULL, "!dry_run?"),
    POST("migration-users", "iam:CreateGroup", SUBJECT_ANY, NULL, "!dry_run?"),
    POST("migration-users", "iam:CreatePolicy", SUBJECT_ANY, NULL, "!dry_run?"),
    POST("migration-users", "iam:AttachUserPolicy", SUBJECT_ANY, NULL, "!dry_run?"),
    POST("migration-users", "iam:AttachGroupPolicy", SUBJECT_ANY, NULL, "!dry_run?"),
    POST("migration-users", "iam:AddUserToGroup", SUBJECT_ANY, NULL, "!dry_run?"),

    GET("keys", "iam:ListAccessKeys", SUBJECT_USER, "name", "name"),
    GET("keys", "iam:ListAccessKeys", SUBJECT_ANY, NULL, "!name"),
    GET("keys/show", "iam:ListAccessKeys", SUBJECT_KEY_OWNER, "name"),
    GET("keys/show", "iam:GetAccessKeyLastUsed", SUBJECT_KEY_OWNER, "name"),
    OF_NEW_KEYS("keys"),
    OF_NEW_KEYS("keys/limited"),
    POST("keys/state", "iam:UpdateAccessKey", SUBJECT_KEY_OWNER, "access_key"),
    POST("keys/change", "iam:UpdateAccessKey", SUBJECT_KEY_OWNER, "access_key"),
    POST("keys/change", "iam:CreateAccessKey", SUBJECT_KEY_OWNER, "access_key", "secret_key"),
    POST("keys/delete", "iam:DeleteAccessKey", SUBJECT_KEY_OWNER, "access_key"),

    GET("policies", "iam:ListPolicies", SUBJECT_ACCOUNT),
    /* The route takes any `key` with a slash for a user's, unless it is a group's or role's, and ignores one without. */
    GET("policies/show", "iam:GetPolicy", SUBJECT_POLICY, "name", "!key=user/ !key=group/ !key=role/"),
    GET("policies/show", "iam:GetPolicyVersion", SUBJECT_POLICY, "name", "!key=user/ !key=group/ !key=role/"),
    GET("policies/show", "iam:GetUserPolicy", SUBJECT_PRINCIPAL, "key", "key=user/"),
    GET("policies/show", "iam:GetUserPolicy", SUBJECT_ANY, NULL, "key !key=user/ !key=group/ !key=role/"),
    GET("policies/show", "iam:GetGroupPolicy", SUBJECT_PRINCIPAL, "key", "key=group/"),
    GET("policies/show", "iam:GetRolePolicy", SUBJECT_PRINCIPAL, "key", "key=role/"),
    POST("policies", "iam:CreatePolicy", SUBJECT_NEW_POLICY, "name", "!user !group !role"),
    POST("policies", "iam:CreatePolicyVersion", SUBJECT_STORED_POLICY, "name", "!user !group !role"),
    OF_HOLDERS("policies", "Put", "Policy", NULL),
    POST("policies/delete", "iam:DeletePolicy", SUBJECT_POLICY, "name", "!user !group !role"),
    OF_HOLDERS("policies/delete", "Delete", "Policy", NULL),
    OF_HOLDERS("policies/attach", "Attach", "Policy", "name"),
    OF_HOLDERS("policies/detach", "Detach", "Policy", "name"),
    POST("policies/bound", "iam:PutUserPermissionsBoundary", SUBJECT_USER, "user", "user"),
    POST("policies/bound", "iam:PutRolePermissionsBoundary", SUBJECT_ROLE, "role", "role"),
    POST("policies/unbound", "iam:DeleteUserPermissionsBoundary", SUBJECT_USER, "user", "user"),
    POST("policies/unbound", "iam:DeleteRolePermissionsBoundary", SUBJECT_ROLE, "role", "role"),
    POST("policies/simulate", "iam:SimulatePrincipalPolicy", SUBJECT_PRINCIPAL, "user"),

    GET("groups", "iam:ListGroups", SUBJECT_ACCOUNT),
    POST("groups", "iam:CreateGroup", SUBJECT_GROUP, "name"),
    POST("groups/delete", "iam:DeleteGroup", SUBJECT_GROUP, "name"),
    POST("groups/member", "iam:AddUserToGroup", SUBJECT_GROUP, "group", "member?"),
    POST("groups/member", "iam:RemoveUserFromGroup", SUBJECT_GROUP, "group", "!member?"),
    /* The state of a group turns all of its policies on or off. */
    POST("groups/state", "iam:UpdateGroup", SUBJECT_GROUP, "name"),
    POST("groups/state", "iam:AttachGroupPolicy", SUBJECT_GROUP, "name", "enabled?"),
    POST("groups/state", "iam:DetachGroupPolicy", SUBJECT_GROUP, "name", "!enabled?"),

    GET("roles", "iam:ListRoles", SUBJECT_ACCOUNT),
    GET("roles/show", "iam:GetRole", SUBJECT_ROLE, "name"),
    POST("roles", "iam:CreateRole", SUBJECT_NEW_ROLE, "name"),
    POST("roles", "iam:AttachRolePolicy", SUBJECT_NEW_ROLE, "name", "policy", "policy"),
    POST("roles/trust", "iam:UpdateAssumeRolePolicy", SUBJECT_ROLE, "name", "trust"),
    POST("roles/trust", "iam:UpdateAssumeRolePolicy", SUBJECT_ROLE, "name", "trust_user"),
    POST("roles/trust", "iam:UpdateRole", SUBJECT_ROLE, "name", "max_session"),
    POST("roles/delete", "iam:DeleteRole", SUBJECT_ROLE, "name"),

    GET("accounts", "iam:ListUsers", SUBJECT_ACCOUNT),
    GET("accounts/show", "iam:GetAccountSummary", SUBJECT_ACCOUNT),
    POST("accounts/state", "iam:UpdateUser", SUBJECT_ACCOUNT_OWNER, "name"),
    GET("access/bucket", "iam:GetAccountAuthorizationDetails", SUBJECT_ACCOUNT),
    GET("access/broad", "iam:GetAccountAuthorizationDetails", SUBJECT_ACCOUNT),
    GET("access/unused", "iam:GetAccessKeyLastUsed", SUBJECT_ANY),

    GET("idps", "iam:List" OIDC "s", SUBJECT_ACCOUNT),
    GET("idps/show", "iam:Get" OIDC, SUBJECT_PROVIDER, "name"),
    POST("idps/test", "iam:Get" OIDC, SUBJECT_PROVIDER, "name"),
    POST("idps", "iam:Create" OIDC, SUBJECT_ANY),
    POST("idps/set", "iam:Create" OIDC, SUBJECT_ANY, NULL, "settings?"), /* they may name another issuer */
    POST("idps/set", "iam:AddClientIDTo" OIDC, SUBJECT_PROVIDER, "name"),
    POST("idps/set", "iam:RemoveClientIDFrom" OIDC, SUBJECT_PROVIDER, "name"),
    POST("idps/set", "iam:Update" OIDC "Thumbprint", SUBJECT_PROVIDER, "name"),
    POST("idps/remove", "iam:Delete" OIDC, SUBJECT_PROVIDER, "name"),
    /* A provider's users and groups have no ARNs. */
    POST("idps/attach", "iam:AttachUserPolicy", SUBJECT_ANY, NULL, "user"),
    POST("idps/attach", "iam:AttachGroupPolicy", SUBJECT_ANY, NULL, "group"),
    POST("idps/detach", "iam:DetachUserPolicy", SUBJECT_ANY, NULL, "user"),
    POST("idps/detach", "iam:DetachGroupPolicy", SUBJECT_ANY, NULL, "group"),

    GET("kms/keys", "kms:ListKeys", SUBJECT_ACCOUNT),
    GET("kms/keys", "kms:ListAliases", SUBJECT_ACCOUNT),
    GET("kms/keys/show", "kms:DescribeKey", SUBJECT_KMS_KEY, "name"),
    GET("kms/keys/show", "kms:GetKeyPolicy", SUBJECT_KMS_KEY, "name"),
    GET("kms/keys/locked", "kms:DescribeKey", SUBJECT_KMS_KEY, "name"),
    POST("kms/keys", "kms:CreateKey", SUBJECT_ACCOUNT),
    POST("kms/keys", "kms:CreateAlias", SUBJECT_ANY, NULL, "alias"),
    POST("kms/keys/change", "kms:EnableKey", SUBJECT_KMS_KEY, "key", "action=enable"),
    POST("kms/keys/change", "kms:DisableKey", SUBJECT_KMS_KEY, "key", "action=disable"),
    POST("kms/keys/change", "kms:ScheduleKeyDeletion", SUBJECT_KMS_KEY, "key", "action=schedule-delete"),
    POST("kms/keys/change", "kms:CancelKeyDeletion", SUBJECT_KMS_KEY, "key", "action=cancel-delete"),
    POST("kms/keys/change", "kms:RotateKeyOnDemand", SUBJECT_KMS_KEY, "key", "action=rotate !action=rotate-"),
    POST("kms/keys/change", "kms:EnableKeyRotation", SUBJECT_KMS_KEY, "key", "action=rotate-every"),
    POST("kms/keys/change", "kms:DisableKeyRotation", SUBJECT_KMS_KEY, "key", "action=rotate-never"),
    POST("kms/keys/change", "kms:PutKeyPolicy", SUBJECT_KMS_KEY, "key", "action=policy"),
    POST("kms/aliases", "kms:CreateAlias", SUBJECT_NEW_ALIAS, "alias"),
    POST("kms/aliases", "kms:UpdateAlias", SUBJECT_STORED_ALIAS, "alias"),
    POST("kms/aliases/remove", "kms:DeleteAlias", SUBJECT_STORED_ALIAS, "alias"),
    POST("kms/cluster-key/rotate", "kms:RotateKeyOnDemand", SUBJECT_ACCOUNT),
    GET("inventories/piece", "kms:Decrypt", SUBJECT_OBJECT_KEY, "key"),

    /* Neither API can revoke sessions, change the access rules of buckets, or show key services. */
    GET("sessions/revoked", NULL),
    POST("sessions/revoke", NULL),
    POST("buckets/compat", NULL),
    POST("compat", NULL),
    GET("kms", NULL),
    POST("kms/services/test", NULL),
};

const struct route_equivalent *route_equivalent_next(struct slice method, struct slice path, const struct route_equivalent *previous)
{
    for (const struct route_equivalent *row = previous != NULL ? previous + 1 : rows; row < rows + sizeof(rows) / sizeof(rows[0]); row++) {
        if (slice_equal_str(path, row->path) && slice_equal_str(method, row->method)) {
            return row;
        }
    }
    return NULL;
}
