#include "features/identity/iam/iam_actions.h"

#include "features/identity/iam/iam_account.h"
#include "features/identity/iam/iam_entities.h"
#include "features/identity/iam/iam_grants.h"
#include "features/identity/iam/iam_keys.h"
#include "features/identity/iam/iam_policies.h"
#include "features/identity/iam/iam_providers.h"
#include "features/identity/iam/iam_simulate.h"
#include "features/identity/iam/iam_tags.h"

#define READS 0
#define MAKES QUERY_RECORDED /* a change with a result */
#define CHANGES (QUERY_RECORDED | QUERY_NO_RESULT)
#define PAGE " Marker MaxItems"
#define OIDC "OpenIDConnectProvider"
#define SIMULATION "PolicyInputList PermissionsBoundaryPolicyInputList ActionNames ResourceArns ContextEntries" PAGE

#define ROW(name, kind, subject, flags, act, parameters) \
    { { name, iam_call_run, parameters, flags }, IDENTITY_##kind, IAM_##subject, iam_##act }

#define ROWS_OF_HOLDER(noun, kind)                                                                           \
    ROW("List" noun "s", kind, ACCOUNT, READS, entity_list, "PathPrefix" PAGE),                              \
    ROW("Delete" noun, kind, NAMED, CHANGES, entity_delete, noun "Name"),                                    \
    ROW("Attach" noun "Policy", kind, NAMED, CHANGES, attach, noun "Name PolicyArn"),                        \
    ROW("Detach" noun "Policy", kind, NAMED, CHANGES, detach, noun "Name PolicyArn"),                        \
    ROW("ListAttached" noun "Policies", kind, NAMED, READS, attached_list, noun "Name PathPrefix" PAGE),     \
    ROW("Put" noun "Policy", kind, NAMED, CHANGES, inline_put, noun "Name PolicyName PolicyDocument IfRevision"), \
    ROW("Get" noun "Policy", kind, NAMED, READS, inline_get, noun "Name PolicyName"),                        \
    ROW("Delete" noun "Policy", kind, NAMED, CHANGES, inline_delete, noun "Name PolicyName"),                \
    ROW("List" noun "Policies", kind, NAMED, READS, inline_list, noun "Name" PAGE)

#define ROWS_OF_BOUNDARY(noun, kind)                                                                          \
    ROW("Put" noun "PermissionsBoundary", kind, NAMED, CHANGES, boundary_put, noun "Name PermissionsBoundary"), \
    ROW("Delete" noun "PermissionsBoundary", kind, NAMED, CHANGES, boundary_delete, noun "Name")

#define ROWS_OF_TAGS(noun, kind, by)                                 \
    ROW("Tag" noun, kind, NAMED, CHANGES, tag, noun by " Tags"),     \
    ROW("Untag" noun, kind, NAMED, CHANGES, untag, noun by " TagKeys"), \
    ROW("List" noun "Tags", kind, NAMED, READS, tag_list, noun by PAGE)

static const struct iam_action actions[] = {
    ROW("CreateUser", USER, ITS_OWN, MAKES, entity_create, "UserName Path PermissionsBoundary Tags"),
    ROW("GetUser", USER, OR_SELF, READS, entity_get, "UserName"),
    ROW("UpdateUser", USER, NAMED, CHANGES, entity_rename, "UserName NewUserName NewPath"),
    ROW("ListGroupsForUser", USER, NAMED, READS, groups_of_user, "UserName" PAGE),
    ROWS_OF_HOLDER("User", USER),
    ROWS_OF_BOUNDARY("User", USER),
    ROWS_OF_TAGS("User", USER, "Name"),

    ROW("CreateAccessKey", USER, OR_SELF, MAKES, key_create, "UserName SecretAccessKey"),
    ROW("UpdateAccessKey", USER, OR_SELF, CHANGES, key_update, "UserName AccessKeyId Status"),
    ROW("DeleteAccessKey", USER, OR_SELF, CHANGES, key_delete, "UserName AccessKeyId"),
    ROW("ListAccessKeys", USER, OR_SELF, READS, key_list, "UserName" PAGE),
    ROW("GetAccessKeyLastUsed", USER, ITS_OWN, READS, key_last_used, "AccessKeyId"),

    ROW("CreateGroup", GROUP, ITS_OWN, MAKES, entity_create, "GroupName Path"),
    ROW("GetGroup", GROUP, NAMED, READS, entity_get, "GroupName" PAGE),
    ROW("UpdateGroup", GROUP, NAMED, CHANGES, entity_rename, "GroupName NewGroupName NewPath"),
    ROW("AddUserToGroup", GROUP, NAMED, CHANGES, group_join, "GroupName UserName"),
    ROW("RemoveUserFromGroup", GROUP, NAMED, CHANGES, group_leave, "GroupName UserName"),
    ROWS_OF_HOLDER("Group", GROUP),

    ROW("CreateRole", ROLE, ITS_OWN, MAKES, entity_create,
        "RoleName Path AssumeRolePolicyDocument Description MaxSessionDuration PermissionsBoundary Tags"),
    ROW("GetRole", ROLE, NAMED, READS, entity_get, "RoleName"),
    ROW("UpdateRole", ROLE, NAMED, MAKES, role_update, "RoleName Description MaxSessionDuration"),
    ROW("UpdateRoleDescription", ROLE, NAMED, MAKES, role_describe, "RoleName Description"),
    ROW("UpdateAssumeRolePolicy", ROLE, NAMED, CHANGES, role_trust, "RoleName PolicyDocument IfRevision"),
    ROWS_OF_HOLDER("Role", ROLE),
    ROWS_OF_BOUNDARY("Role", ROLE),
    ROWS_OF_TAGS("Role", ROLE, "Name"),

    ROW("CreatePolicy", POLICY, ITS_OWN, MAKES, policy_create, "PolicyName Path PolicyDocument Description Tags"),
    ROW("GetPolicy", POLICY, NAMED, READS, entity_get, "PolicyArn"),
    ROW("DeletePolicy", POLICY, NAMED, CHANGES, policy_delete, "PolicyArn"),
    ROW("ListPolicies", POLICY, ACCOUNT, READS, policy_list, "Scope OnlyAttached PathPrefix PolicyUsageFilter" PAGE),
    ROW("ListEntitiesForPolicy", POLICY, NAMED, READS, policy_holders, "PolicyArn EntityFilter PathPrefix PolicyUsageFilter" PAGE),
    ROW("CreatePolicyVersion", POLICY, NAMED, MAKES, version_create, "PolicyArn PolicyDocument SetAsDefault IfRevision"),
    ROW("GetPolicyVersion", POLICY, NAMED, READS, version_get, "PolicyArn VersionId"),
    ROW("DeletePolicyVersion", POLICY, NAMED, CHANGES, version_delete, "PolicyArn VersionId"),
    ROW("SetDefaultPolicyVersion", POLICY, NAMED, CHANGES, version_choose, "PolicyArn VersionId"),
    ROW("ListPolicyVersions", POLICY, NAMED, READS, version_list, "PolicyArn" PAGE),
    ROWS_OF_TAGS("Policy", POLICY, "Arn"),

    ROW("Create" OIDC, PROVIDER, ITS_OWN, MAKES, provider_create, "Url ClientIDList ThumbprintList Tags"),
    ROW("Get" OIDC, PROVIDER, NAMED, READS, provider_get, OIDC "Arn"),
    ROW("Delete" OIDC, PROVIDER, NAMED, CHANGES, provider_delete, OIDC "Arn"),
    ROW("List" OIDC "s", PROVIDER, ACCOUNT, READS, provider_list, ""),
    ROW("AddClientIDTo" OIDC, PROVIDER, NAMED, CHANGES, provider_client_add, OIDC "Arn ClientID"),
    ROW("RemoveClientIDFrom" OIDC, PROVIDER, NAMED, CHANGES, provider_client_remove, OIDC "Arn ClientID"),
    ROW("Update" OIDC "Thumbprint", PROVIDER, NAMED, CHANGES, provider_thumbprints, OIDC "Arn ThumbprintList"),
    ROWS_OF_TAGS(OIDC, PROVIDER, "Arn"),

    ROW("SimulatePrincipalPolicy", USER, ITS_OWN, READS, simulate_principal, "PolicySourceArn " SIMULATION),
    ROW("SimulateCustomPolicy", USER, ACCOUNT, READS, simulate_custom, SIMULATION),
    ROW("GetAccountSummary", USER, ACCOUNT, READS, account_summary, ""),

    /* What cannot exist here, and tools ask for before they delete a user or a role. */
    ROW("ListAccountAliases", USER, ACCOUNT, READS, none_list, PAGE),
    ROW("ListInstanceProfiles", ROLE, ACCOUNT, READS, none_list, "PathPrefix" PAGE),
    ROW("ListInstanceProfilesForRole", ROLE, NAMED, READS, none_list, "RoleName" PAGE),
    ROW("ListMFADevices", USER, OR_SELF, READS, none_list, "UserName" PAGE),
    ROW("ListVirtualMFADevices", USER, ACCOUNT, READS, none_list, "AssignmentStatus" PAGE),
    ROW("ListSSHPublicKeys", USER, OR_SELF, READS, none_list, "UserName" PAGE),
    ROW("ListSigningCertificates", USER, OR_SELF, READS, none_list, "UserName" PAGE),
    ROW("ListServiceSpecificCredentials", USER, OR_SELF, READS, none_list, "UserName ServiceName" PAGE),
    ROW("GetLoginProfile", USER, OR_SELF, READS, none_get, "UserName"),
    ROW("DeleteLoginProfile", USER, OR_SELF, READS, none_get, "UserName"),
    ROW("UpdateLoginProfile", USER, NAMED, READS, none_get, "UserName Password PasswordResetRequired"),
    ROW("CreateLoginProfile", USER, OR_SELF, READS, none_create, "UserName Password PasswordResetRequired"),
    ROW("GetInstanceProfile", ROLE, ACCOUNT, READS, none_get, "InstanceProfileName"),
    ROW("DeleteInstanceProfile", ROLE, ACCOUNT, READS, none_get, "InstanceProfileName"),
    ROW("CreateInstanceProfile", ROLE, ACCOUNT, READS, none_create, "InstanceProfileName Path Tags"),
};

static const struct query_action *action_find(struct slice name)
{
    for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++) {
        if (slice_equal_str(name, actions[i].query.name)) {
            return &actions[i].query;
        }
    }
    return NULL;
}

const struct query_service iam_service = {
    "iam", "2010-05-08", "https://iam.amazonaws.com/doc/2010-05-08/", action_find, NULL, NULL, NULL
};
