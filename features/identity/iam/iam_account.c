#include "features/identity/iam/iam_account.h"

#include "features/identity/iam/iam_page.h"
#include "features/identity/iam/iam_providers.h"

static void entry_write(struct iam_call *call, const char *key, size_t value)
{
    enc_format(call->out, "<entry><key>%s</key><value>%zu</value></entry>", key, value);
}

static bool on_provider(void *data, const struct identity *provider)
{
    *(size_t *)data += iam_provider_is_oidc(provider) ? 1 : 0;
    return true;
}

bool iam_account_summary(struct iam_call *call)
{
    static const char *const kinds[] = { [IDENTITY_USER] = "Users", [IDENTITY_GROUP] = "Groups", [IDENTITY_POLICY] = "Policies",
                                         [IDENTITY_ROLE] = "Roles" };
    static const struct {
        const char *key;
        unsigned value;
    } fixed[] = {
        { "AccessKeysPerUserQuota", IDENTITY_KEYS_MAX }, { "GroupsPerUserQuota", IDENTITY_GROUPS_MAX },
        { "AttachedPoliciesPerUserQuota", IDENTITY_ATTACHED_MAX }, { "AttachedPoliciesPerGroupQuota", IDENTITY_ATTACHED_MAX },
        { "AttachedPoliciesPerRoleQuota", IDENTITY_ATTACHED_MAX }, { "VersionsPerPolicyQuota", IDENTITY_VERSIONS_MAX },
        { "PolicySizeQuota", POLICY_TEXT_BYTES_MAX }, { "AssumeRolePolicySizeQuota", POLICY_TEXT_BYTES_MAX },
        { "AccountMFAEnabled", 0 }, { "MFADevices", 0 }, { "MFADevicesInUse", 0 }, { "InstanceProfiles", 0 }, { "ServerCertificates", 0 },
    };
    size_t providers = 0;
    s3_xml_open(call->out, "SummaryMap");
    for (enum identity_kind kind = IDENTITY_USER; kind <= IDENTITY_ROLE; kind++) {
        entry_write(call, kinds[kind], identity_set_walk(call->set, identity_term_all_in(call->account, kind), SLICE_EMPTY, NULL, NULL));
        const size_t quota = iam_is_roots(call) ? INT32_MAX : IDENTITIES_OF_ACCOUNT_MAX; /* root's account has no limit */
        entry_write(call, arena_format(&call->query->arena, "%sQuota", kinds[kind]), quota);
    }
    (void)identity_set_walk(call->set, identity_term_all_in(call->account, IDENTITY_PROVIDER), SLICE_EMPTY, on_provider, &providers);
    entry_write(call, "Providers", providers);
    for (size_t i = 0; i < sizeof(fixed) / sizeof(fixed[0]); i++) {
        entry_write(call, fixed[i].key, fixed[i].value);
    }
    s3_xml_close(call->out, "SummaryMap");
    return true;
}

/* The list is called like its action, but for two. */
bool iam_none_list(struct iam_call *call)
{
    const char *name = call->action->query.name + strlen("List");
    name = strcmp(name, "InstanceProfilesForRole") == 0 ? "InstanceProfiles"
           : strcmp(name, "SigningCertificates") == 0   ? "Certificates"
                                                        : name;
    return iam_page_of_keys(call, name, NULL, 0, NULL);
}

bool iam_none_get(struct iam_call *call)
{
    return query_fail(call->query, 404, "NoSuchEntity", "Login profiles and instance profiles are not supported.");
}

bool iam_none_create(struct iam_call *call)
{
    return query_fail(call->query, 400, "InvalidAction",
                      "Console logins and instance profiles are not supported: use access keys, or AssumeRole");
}
