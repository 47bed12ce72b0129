#include "gateway/access/policy/policy_names.h"

#include "gateway/access/policy/policy_pattern.h"

#include <strings.h>

#define ACTION_BYTES_MAX 64 /* without the prefix */

static const char *const bucket_actions[] = {
    "CreateBucket", "CreateBucketMetadataTableConfiguration", "DeleteBucket", "DeleteBucketMetadataTableConfiguration",
    "DeleteBucketPolicy", "DeleteBucketWebsite", "GetAccelerateConfiguration", "GetAnalyticsConfiguration", "GetBucketAbac",
    "GetBucketAcl", "GetBucketCORS", "GetBucketDefaultStorageClass", "GetBucketLocation", "GetBucketLogging",
    "GetBucketMetadataTableConfiguration", "GetBucketNotification", "GetBucketObjectLockConfiguration",
    "GetBucketOwnershipControls", "GetBucketPolicy", "GetBucketPolicyStatus", "GetBucketPublicAccessBlock",
    "GetBucketRequestPayment", "GetBucketTagging", "GetBucketVersioning", "GetBucketWebsite", "GetEncryptionConfiguration",
    "GetIntelligentTieringConfiguration", "GetInventoryConfiguration", "GetLifecycleConfiguration", "GetMetricsConfiguration",
    "GetReplicationConfiguration", "ListBucket", "ListBucketMultipartUploads", "ListBucketVersions", "ListTagsForResource",
    "ListenBucketNotification", "ReadBucketChanges",
    "PutAccelerateConfiguration", "PutAnalyticsConfiguration", "PutBucketAbac", "PutBucketAcl", "PutBucketCORS",
    "PutBucketDefaultStorageClass", "PutBucketLogging", "PutBucketNotification", "PutBucketObjectLockConfiguration",
    "PutBucketOwnershipControls", "PutBucketPolicy", "PutBucketPublicAccessBlock", "PutBucketRequestPayment", "PutBucketTagging",
    "PutBucketVersioning", "PutBucketWebsite", "PutEncryptionConfiguration", "PutIntelligentTieringConfiguration",
    "PutInventoryConfiguration", "PutLifecycleConfiguration", "PutMetricsConfiguration", "PutReplicationConfiguration",
    "TagResource", "UntagResource", "UpdateBucketMetadataAnnotationTableConfiguration",
    "UpdateBucketMetadataInventoryTableConfiguration", "UpdateBucketMetadataJournalTableConfiguration",
};

static const char *const object_actions[] = {
    "AbortMultipartUpload", "BypassGovernanceRetention", "DeleteObject", "DeleteObjectAnnotation", "DeleteObjectTagging",
    "DeleteObjectVersion", "DeleteObjectVersionTagging", "GetIncompleteUpload", "GetObject", "GetObjectAcl", "GetObjectAnnotation",
    "GetObjectAttributes", "GetObjectLegalHold", "GetObjectRetention", "GetObjectTagging", "GetObjectTorrent", "GetObjectVersion",
    "GetObjectVersionAcl", "GetObjectVersionAttributes", "GetObjectVersionForReplication", "GetObjectVersionTagging",
    "GetObjectVersionTorrent", "InitiateReplication", "ListMultipartUploadParts", "ListObjectAnnotations",
    "ObjectOwnerOverrideToBucketOwner", "PutObject", "PutObjectAcl", "PutObjectAnnotation", "PutObjectLegalHold",
    "PutObjectRetention", "PutObjectTagging", "PutObjectVersionAcl", "PutObjectVersionTagging", "ReplicateDelete",
    "ReplicateObject", "ReplicateTags", "RestoreObject", "UpdateObjectEncryption",
};

static const char *const other_actions[] = {
    "AssociateAccessGrantsIdentityCenter", "CreateAccessGrant", "CreateAccessGrantsInstance", "CreateAccessGrantsLocation",
    "CreateAccessPoint", "CreateAccessPointForObjectLambda", "CreateJob", "CreateMultiRegionAccessPoint", "CreateStorageLensGroup",
    "DeleteAccessGrant", "DeleteAccessGrantsInstance", "DeleteAccessGrantsInstanceResourcePolicy", "DeleteAccessGrantsLocation",
    "DeleteAccessPoint", "DeleteAccessPointForObjectLambda", "DeleteAccessPointPolicy", "DeleteAccessPointPolicyForObjectLambda",
    "DeleteJobTagging", "DeleteMultiRegionAccessPoint", "DeleteStorageLensConfiguration", "DeleteStorageLensConfigurationTagging",
    "DeleteStorageLensGroup", "DescribeJob", "DescribeMultiRegionAccessPointOperation", "DissociateAccessGrantsIdentityCenter",
    "GetAccessGrant", "GetAccessGrantsInstance", "GetAccessGrantsInstanceForPrefix", "GetAccessGrantsInstanceResourcePolicy",
    "GetAccessGrantsLocation", "GetAccessPoint", "GetAccessPointConfigurationForObjectLambda", "GetAccessPointForObjectLambda",
    "GetAccessPointPolicy", "GetAccessPointPolicyForObjectLambda", "GetAccessPointPolicyStatus",
    "GetAccessPointPolicyStatusForObjectLambda", "GetAccountPublicAccessBlock", "GetDataAccess", "GetJobTagging",
    "GetMultiRegionAccessPoint", "GetMultiRegionAccessPointPolicy", "GetMultiRegionAccessPointPolicyStatus",
    "GetMultiRegionAccessPointRoutes", "GetStorageLensConfiguration", "GetStorageLensConfigurationTagging", "GetStorageLensDashboard",
    "GetStorageLensGroup", "ListAccessGrants", "ListAccessGrantsInstances", "ListAccessGrantsLocations", "ListAccessPoints",
    "ListAccessPointsForObjectLambda", "ListAllMyBuckets", "ListCallerAccessGrants", "ListJobs", "ListMultiRegionAccessPoints",
    "ListStorageLensConfigurations", "ListStorageLensGroups", "PauseReplication", "PutAccessGrantsInstanceResourcePolicy",
    "PutAccessPointConfigurationForObjectLambda", "PutAccessPointPolicy", "PutAccessPointPolicyForObjectLambda",
    "PutAccessPointPublicAccessBlock", "PutAccountPublicAccessBlock", "PutJobTagging", "PutMultiRegionAccessPointPolicy",
    "PutStorageLensConfiguration", "PutStorageLensConfigurationTagging", "SubmitMultiRegionAccessPointRoutes",
    "UpdateAccessGrantsLocation", "UpdateJobPriority", "UpdateJobStatus", "UpdateStorageLensGroup",
};

/* After "aws:"; those that end in a slash go on with the name of a tag. */
static const char *const global_keys[] = {
    "CalledVia", "CalledViaFirst", "CalledViaLast", "CurrentTime", "Ec2InstanceSourcePrivateIPv4", "Ec2InstanceSourceVpc", "EpochTime",
    "FederatedProvider", "MultiFactorAuthAge", "MultiFactorAuthPresent", "PrincipalAccount", "PrincipalArn", "PrincipalIsAWSService",
    "PrincipalOrgID", "PrincipalOrgPaths", "PrincipalServiceName", "PrincipalServiceNamesList", "PrincipalTag/", "PrincipalType",
    "Referer", "RequestedRegion", "RequestTag/", "ResourceAccount", "ResourceOrgID", "ResourceOrgPaths", "ResourceTag/",
    "SecureTransport", "SourceAccount", "SourceArn", "SourceIdentity", "SourceInstanceARN", "SourceIp", "SourceOrgID", "SourceOrgPaths",
    "SourceOwner", "SourceVpc", "SourceVpcArn", "SourceVpce", "TagKeys", "TokenIssueTime", "UserAgent", "userid", "username",
    "ViaAWSService", "VpceAccount", "VpceOrgID", "VpceOrgPaths", "VpcSourceIp",
};

/* After "s3:". */
static const char *const s3_keys[] = {
    "AccessGrantsInstanceArn", "AccessPointNetworkOrigin", "authType", "BucketTag/", "DataAccessPointAccount", "DataAccessPointArn",
    "delimiter", "destinationRegion", "ExistingJobOperation", "ExistingJobPriority", "ExistingObjectTag/", "if-match", "if-none-match",
    "InventoryAccessibleOptionalFields", "JobSuspendedCause", "LocationConstraint", "max-keys",
    "object-lock-event-hold", "object-lock-event-hold-duration-days", "object-lock-legal-hold", "object-lock-mode", "object-lock-remaining-retention-days", "object-lock-retain-until-date", "ObjectCreationOperation", "prefix",
    "RequestJobOperation", "RequestJobPriority", "RequestObjectTag/", "RequestObjectTagKeys", "ResourceAccount", "signatureAge",
    "signatureversion", "TlsVersion", "VersionId", "x-amz-acl", "x-amz-content-sha256", "x-amz-copy-source", "x-amz-grant-full-control",
    "x-amz-grant-read", "x-amz-grant-read-acp", "x-amz-grant-write", "x-amz-grant-write-acp", "x-amz-metadata-directive",
    "x-amz-object-ownership", "x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id",
    "x-amz-server-side-encryption-customer-algorithm", "x-amz-storage-class", "x-amz-website-redirect-location",
};

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))

static bool action_matches(struct slice pattern, const char *name)
{
    char full[ACTION_BYTES_MAX + sizeof("s3:")] = "s3:";
    size_t len = strlen(name);
    memcpy(full + 3, name, len);
    size_t steps = 0; /* names are short */
    return policy_text_matches(pattern, slice_of(full, len + 3), true, &steps);
}

static bool any_action_matches(struct slice pattern, const char *const names[], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (action_matches(pattern, names[i])) {
            return true;
        }
    }
    return false;
}

bool policy_action_kinds(struct slice pattern, unsigned *ret_kinds)
{
    bool bucket = any_action_matches(pattern, bucket_actions, COUNT(bucket_actions));
    bool object = any_action_matches(pattern, object_actions, COUNT(object_actions));
    *ret_kinds = (bucket ? POLICY_ON_BUCKET : 0U) | (object ? POLICY_ON_OBJECT : 0U);
    return bucket || object || any_action_matches(pattern, other_actions, COUNT(other_actions));
}

const char *const policy_own_actions[POLICY_OWN_ACTION_COUNT] = { "s3:ListenBucketNotification", "s3:ReadBucketChanges",
                                                                  "s3:GetIncompleteUpload" };

bool policy_action_is_own(struct slice action)
{
    for (size_t i = 0; i < POLICY_OWN_ACTION_COUNT; i++) {
        if (policy_names_equal(action, slice_str(policy_own_actions[i]))) {
            return true;
        }
    }
    return false;
}

bool policy_action_is_partial(struct slice pattern)
{
    const uint8_t *colon = pattern.len > 0 ? memchr(pattern.data, ':', pattern.len) : NULL;
    const struct slice name = colon != NULL ? slice_skip(pattern, (size_t)(colon - pattern.data) + 1) : pattern;
    size_t stars = 0, marks = 0;
    for (size_t i = 0; i < name.len; i++) {
        stars += name.data[i] == PATTERN_MANY;
        marks += name.data[i] == PATTERN_ONE;
    }
    return stars + marks > 0 && stars < name.len;
}

static bool key_matches(const char *name, struct slice key)
{
    size_t len = strlen(name);
    bool tagged = name[len - 1] == '/';
    return (tagged ? key.len > len : key.len == len) && strncasecmp((const char *)key.data, name, len) == 0;
}

static bool key_in(const char *const names[], size_t count, struct slice key)
{
    for (size_t i = 0; i < count; i++) {
        if (key_matches(names[i], key)) {
            return true;
        }
    }
    return false;
}

/* Keys that only some requests can have; the others go with every action. Names of actions are patterns. */
static const struct {
    const char *key; /* after "s3:" */
    const char *const *actions;
} narrow_keys[] = {
#define ACTIONS(...) (const char *const[]){ __VA_ARGS__, NULL }
#define LISTS ACTIONS("ListBucket", "ListBucketVersions", "ListBucketMultipartUploads")
#define TAG_WRITES ACTIONS("PutObject", "PutObjectTagging", "PutObjectVersionTagging", "ReplicateTags", "ReplicateObject")
    { "prefix", LISTS },
    { "delimiter", LISTS },
    { "max-keys", LISTS },
    { "RequestObjectTag/", TAG_WRITES },
    { "RequestObjectTagKeys", TAG_WRITES },
    { "x-amz-copy-source", ACTIONS("PutObject") },
    { "x-amz-metadata-directive", ACTIONS("PutObject") },
    { "x-amz-website-redirect-location", ACTIONS("PutObject") },
    { "LocationConstraint", ACTIONS("CreateBucket") },
    { "InventoryAccessibleOptionalFields", ACTIONS("PutInventoryConfiguration") },
};

static bool any_of(struct slice pattern, const char *const *names)
{
    bool any = false;
    for (; *names != NULL && !any; names++) {
        any = action_matches(pattern, *names);
    }
    return any;
}

bool policy_key_applies(struct slice key, struct slice pattern)
{
    bool is_s3 = key.len > 3 && strncasecmp((const char *)key.data, "s3:", 3) == 0;
    for (size_t i = 0; i < COUNT(narrow_keys) && is_s3; i++) {
        if (key_matches(narrow_keys[i].key, slice_skip(key, 3))) {
            return any_of(pattern, narrow_keys[i].actions);
        }
    }
    return true;
}

/* jwt:groups, ldap:user, login.example.com/realm:sub. Another word before the colon is a misspelt service, not an issuer. */
static bool is_claim(struct slice key)
{
    const uint8_t *colon = key.len > 0 ? memrchr(key.data, ':', key.len) : NULL;
    const struct slice issuer = slice_of(key.data, colon != NULL ? (size_t)(colon - key.data) : 0);
    bool is = policy_names_equal(issuer, slice_str("jwt")) || policy_names_equal(issuer, slice_str("ldap"));
    for (size_t i = 0; i < issuer.len; i++) {
        is = is || issuer.data[i] == '.' || issuer.data[i] == '/' || issuer.data[i] == ':';
    }
    return is && issuer.len + 1 < key.len;
}

bool policy_key_known(struct slice key)
{
    if (key.len > 4 && strncasecmp((const char *)key.data, "aws:", 4) == 0) {
        return key_in(global_keys, COUNT(global_keys), slice_skip(key, 4));
    }
    if (key.len > 3 && strncasecmp((const char *)key.data, "s3:", 3) == 0) {
        return key_in(s3_keys, COUNT(s3_keys), slice_skip(key, 3));
    }
    return is_claim(key);
}
