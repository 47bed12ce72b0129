/*
 * policy_canned - identity policies that everybody needs, under the names that MinIO's and AWS's administrators know.
 *
 * MinIO's speak of S3 only: the administration of Cairn has actions of its own (cairn:). So consoleAdmin is every S3 action, and
 * diagnostics reads the configuration of buckets but no object.
 */
#include "gateway/access/policy/policy.h"

#define STATEMENT(actions, resources) \
    "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Allow\",\"Action\":[" actions "],\"Resource\":[" resources "]}]}"
#define EVERYTHING "\"arn:aws:s3:::*\""
#define OBSERVES "\"cairn:StatusRead\",\"cairn:MetricsRead\",\"cairn:SettingRead\""

static const struct {
    const char *name;
    const char *text;
} canned[] = {
    { "readwrite", STATEMENT("\"s3:*\"", EVERYTHING) },
    { "readonly", STATEMENT("\"s3:GetBucketLocation\",\"s3:GetObject\",\"s3:GetObjectVersion\",\"s3:ListAllMyBuckets\",\"s3:ListBucket\"",
                            EVERYTHING) },
    { "writeonly", STATEMENT("\"s3:PutObject\"", EVERYTHING) },
    { "consoleAdmin", STATEMENT("\"s3:*\"", EVERYTHING) },
    { "diagnostics", STATEMENT("\"s3:GetBucket*\",\"s3:Get*Configuration\",\"s3:ListAllMyBuckets\"", EVERYTHING) },
    { "aws/AdministratorAccess", STATEMENT("\"s3:*\",\"iam:*\",\"sts:*\",\"kms:*\"", "\"*\"") },
    { "aws/AmazonS3FullAccess", STATEMENT("\"s3:*\"", "\"*\"") },
    { "aws/AmazonS3ReadOnlyAccess", STATEMENT("\"s3:Get*\",\"s3:List*\"", "\"*\"") },
    { "aws/IAMFullAccess", STATEMENT("\"iam:*\"", "\"*\"") },
    { "aws/IAMReadOnlyAccess", STATEMENT("\"iam:Get*\",\"iam:List*\",\"iam:Simulate*\"", "\"*\"") },
    { "cairn/Observer", STATEMENT(OBSERVES, "\"*\"") },
    { "cairn/OnCall",
      STATEMENT(OBSERVES ",\"cairn:IdentityRead\",\"cairn:LogRead\",\"cairn:TraceRead\",\"cairn:ObjectInspect\","
                         "\"cairn:RepairRun\",\"cairn:DiskReplace\",\"cairn:DiskDrain\",\"cairn:NodeDrain\",\"cairn:LimitWrite\","
                         "\"cairn:SessionRevoke\"",
                "\"*\"") },
    { POLICY_ADMINISTRATOR, STATEMENT("\"s3:*\",\"iam:*\",\"sts:*\",\"kms:*\",\"cairn:*\"", "\"*\"") },
};
_Static_assert(sizeof(canned) / sizeof(canned[0]) == POLICY_CANNED_COUNT, "policy.h counts them");

const char *policy_canned_name(size_t index)
{
    return canned[index].name;
}

const char *policy_canned(struct slice name)
{
    for (size_t i = 0; i < sizeof(canned) / sizeof(canned[0]); i++) {
        if (slice_equal_str(name, canned[i].name)) {
            return canned[i].text;
        }
    }
    return NULL;
}
