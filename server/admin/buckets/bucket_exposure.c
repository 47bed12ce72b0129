#include "server/admin/buckets/bucket_exposure.h"

#include "gateway/access/access_actions.h"
#include "gateway/access/identity_entry.h"
#include "gateway/access/identity_login.h"
#include "gateway/access/policy/policy_grants.h"
#include "gateway/access/policy/policy_samples.h"
#include "gateway/access/text_list.h"
#include "server/admin/security/bucket_reach.h"

static const struct probe {
    const char *action;
    enum access_on on;
} probes[] = {
    { "s3:GetObject", ACCESS_ON_OBJECT },          { "s3:GetObjectVersion", ACCESS_ON_OBJECT },    { "s3:PutObject", ACCESS_ON_OBJECT },
    { "s3:DeleteObject", ACCESS_ON_OBJECT },       { "s3:DeleteObjectVersion", ACCESS_ON_OBJECT }, { "s3:ListBucket", ACCESS_ON_BUCKET },
    { "s3:ListBucketVersions", ACCESS_ON_BUCKET }, { "s3:PutBucketPolicy", ACCESS_ON_BUCKET },     { "s3:PutBucketAcl", ACCESS_ON_BUCKET },
    { "s3:PutObjectAcl", ACCESS_ON_OBJECT },
};

/* `question` lacks only the resource and the object. */
static bool probe_passes(struct access_question question, const struct probe *probe, struct slice arn)
{
    const struct access_need need = access_action_need(probe->action, probe->on);
    const struct access_object object = { .exists = need.object_acl != 0, .owner = question.bucket_owner };
    const char *why;
    question.resource = arn;
    question.object = &object;
    return access_decide(&question, &need, &why) == ACCESS_ALLOWED;
}

static bool any_probe_passes(struct access_question question, struct slice bucket, enum policy_assume assume)
{
    struct enc all_keys = ENC_INIT, arns = ENC_INIT;
    struct policy_budget budget = { 0 };
    enc_format(&all_keys, "arn:aws:s3:::%.*s/*", (int)bucket.len, (const char *)bucket.data);
    enc_bytes(&arns, enc_slice(&all_keys));
    policy_samples(question.bucket->policy, question.principal, bucket, &arns);
    question.assume = assume;
    question.budget = &budget;
    bool passes = false;
    for (size_t i = 0; i < sizeof(probes) / sizeof(probes[0]) && !passes; i++) {
        if (probes[i].on == ACCESS_ON_BUCKET) {
            passes = probe_passes(question, &probes[i], slice_of(all_keys.data, all_keys.len - strlen("/*")));
            continue;
        }
        for (struct slice rest = enc_slice(&arns), arn; !passes && text_list_next(&rest, &arn);) {
            passes = probe_passes(question, &probes[i], arn);
        }
    }
    enc_free(&arns);
    enc_free(&all_keys);
    /* All probes share one request's budget. A policy that is too large for that must not be called private. */
    return passes || (assume == POLICY_ASSUME_BEST && question.bucket->policy_is_public && policy_budget_is_spent(&budget));
}

static bool may_spare_unknown_keys(const struct bucket_access *access, const struct public_access_block *account_block)
{
    return access->policy_is_public && !access->block.restrict_buckets && !account_block->restrict_buckets &&
           policy_denies_with_exceptions(access->policy);
}

const char *bucket_exposure_of(struct identity_set *set, const struct meta_bucket *bucket, const struct bucket_access *access,
                               const struct public_access_block *account_block)
{
    if (identity_account_is_gone(set, bucket->owner)) {
        return BUCKET_EXPOSURE_PRIVATE;
    }
    struct access_question question = {
        .principal = principal_anonymous(), /* static, so the reference need not be returned */
        .bucket = access,
        .bucket_owner = bucket->owner,
        .is_versioned = bucket->versioning != META_VERSIONING_UNSET,
        .accepts_charge = true,
        .account_block = account_block,
        .value = bucket_reach_no_value,
    };
    if (any_probe_passes(question, bucket->name, POLICY_ASSUME_WORST)) {
        return "public";
    }
    if (any_probe_passes(question, bucket->name, POLICY_ASSUME_BEST) || may_spare_unknown_keys(access, account_block)) {
        return "conditional";
    }
    const struct policy *readwrite = identity_entry_of(identity_set_find(set, IDENTITY_POLICY, slice_str("readwrite")))->policy;
    struct principal stranger = bucket_reach_stranger();
    stranger.policies = &readwrite;
    stranger.policy_count = 1;
    question.principal = &stranger;
    return any_probe_passes(question, bucket->name, POLICY_ASSUME_BEST) ? "accounts" : BUCKET_EXPOSURE_PRIVATE;
}
