#include "gateway/access/minio_rules.h"

#include "gateway/access/policy/policy_document.h"

#define PUT_POLICY "s3:PutBucketPolicy"
#define GET_POLICY "s3:GetBucketPolicy"

static const struct minio_rule rules[] = {
    { "s3:GetObjectVersion", "s3:GetObject", ACCESS_ON_OBJECT, MINIO_NOT_DENIED },
    { "s3:DeleteObjectVersion", "s3:DeleteObject", ACCESS_ON_OBJECT, MINIO_ALSO_ALLOWED },
    { "s3:GetObjectVersionTagging", "s3:GetObjectTagging", ACCESS_ON_OBJECT, MINIO_ALSO_ALLOWED },
    { "s3:PutObjectVersionTagging", "s3:PutObjectTagging", ACCESS_ON_OBJECT, MINIO_ALSO_ALLOWED },
    { "s3:DeleteObjectVersionTagging", "s3:DeleteObjectTagging", ACCESS_ON_OBJECT, MINIO_ALSO_ALLOWED },
    { "s3:GetBucketAcl", GET_POLICY, ACCESS_ON_BUCKET, MINIO_REPLACES_ACL_RIGHT },
    { "s3:GetObjectAcl", GET_POLICY, ACCESS_ON_BUCKET, MINIO_REPLACES_ACL_RIGHT },
    { "s3:GetObjectVersionAcl", GET_POLICY, ACCESS_ON_BUCKET, MINIO_REPLACES_ACL_RIGHT },
    { "s3:PutBucketAcl", PUT_POLICY, ACCESS_ON_BUCKET, MINIO_REPLACES_ACL_RIGHT },
    { "s3:PutObjectAcl", PUT_POLICY, ACCESS_ON_BUCKET, MINIO_REPLACES_ACL_RIGHT },
    { "s3:PutObjectVersionAcl", PUT_POLICY, ACCESS_ON_BUCKET, MINIO_REPLACES_ACL_RIGHT },
    /* MinIO lacks the rest, so a policy from there cannot deny them by name. */
    { "s3:ReadBucketChanges", "s3:ListBucket", ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
    { "s3:UpdateObjectEncryption", "s3:PutObject", ACCESS_ON_OBJECT, MINIO_NOT_DENIED },
    { "s3:ListTagsForResource", "s3:GetBucketTagging", ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
    { "s3:TagResource", "s3:PutBucketTagging", ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
    { "s3:UntagResource", "s3:PutBucketTagging", ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
    { "s3:GetAccelerateConfiguration", GET_POLICY, ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
    { "s3:GetBucketLogging", GET_POLICY, ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
    { "s3:GetBucketRequestPayment", GET_POLICY, ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
    { "s3:GetBucketWebsite", GET_POLICY, ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
    { "s3:PutBucketAbac", PUT_POLICY, ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
    { "s3:PutBucketLogging", PUT_POLICY, ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
    { "s3:PutBucketOwnershipControls", PUT_POLICY, ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
    { "s3:PutBucketPublicAccessBlock", PUT_POLICY, ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
    { "s3:PutBucketRequestPayment", PUT_POLICY, ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
    { "s3:PutBucketWebsite", PUT_POLICY, ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
    { "s3:PutInventoryConfiguration", PUT_POLICY, ACCESS_ON_BUCKET, MINIO_NOT_DENIED },
};

const struct minio_rule *minio_rule_find(const char *action)
{
    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++) {
        if (strcmp(rules[i].action, action) == 0) {
            return &rules[i];
        }
    }
    return NULL;
}

bool minio_rule_withholds(const struct policy *policy, const char *action)
{
    return policy->is_built_in && (slice_equal_str(policy->name, "diagnostics") ||
                                   (slice_equal_str(policy->name, "readonly") && strcmp(action, "s3:ListBucket") == 0));
}
