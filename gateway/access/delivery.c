#include "gateway/access/delivery.h"

#include "common/base/codec.h"
#include "gateway/access/policy/policy.h"
#include "gateway/s3/s3_request.h"
#include "gateway/s3/s3_time.h"

#include <stdio.h>

#define VALUE_COUNT 9

struct values {
    const char *keys[VALUE_COUNT];
    struct slice texts[VALUE_COUNT]; /* empty: the request does not have it */
};

static bool value_find(void *data, struct slice key, struct policy_values *ret)
{
    const struct values *values = data;
    for (size_t i = 0; i < VALUE_COUNT; i++) {
        if (s3_name_equal(key, values->keys[i])) {
            *ret = (struct policy_values){ &values->texts[i], 1 };
            return values->texts[i].len > 0;
        }
    }
    return false;
}

static bool is_account(struct slice number, struct slice canonical_id)
{
    char id[CANONICAL_ID_BYTES + 1];
    account_canonical_id(number, id);
    return slice_equal_str(canonical_id, id);
}

/* A bucket knows its owner by a hash of his number. A condition about the number has to spell it: so it is looked for in the policy. */
static struct slice account_in(struct slice policy, struct slice canonical_id)
{
    size_t digits = 0;
    for (size_t i = 0; i < policy.len; i++) {
        digits = policy.data[i] >= '0' && policy.data[i] <= '9' ? digits + 1 : 0;
        if (digits == ACCOUNT_NUMBER_BYTES && is_account(slice_of(policy.data + i + 1 - digits, digits), canonical_id)) {
            return slice_of(policy.data + i + 1 - digits, digits);
        }
    }
    return SLICE_EMPTY;
}

static enum policy_effect policy_says(const struct policy *policy, const struct delivery *d)
{
    struct enc source = ENC_INIT, resource = ENC_INIT;
    char time[S3_TIME_ISO_BYTES], seconds[24];
    enc_format(&source, "arn:aws:s3:::%.*s", (int)d->source.len, (const char *)d->source.data);
    enc_format(&resource, "arn:aws:s3:::%.*s/%.*s", (int)d->target.len, (const char *)d->target.data, (int)d->key.len,
               (const char *)d->key.data);
    s3_time_iso_seconds(d->wall_ms, time);
    (void)snprintf(seconds, sizeof(seconds), "%llu", (unsigned long long)(d->wall_ms / 1000));
    struct values values = {
        { "aws:SourceArn", "aws:SourceAccount", "aws:ResourceAccount", "s3:x-amz-acl", "aws:SecureTransport", "aws:PrincipalIsAWSService",
          "aws:PrincipalServiceName", "aws:CurrentTime", "aws:EpochTime" },
        { enc_slice(&source), account_in(d->target_policy, d->source_owner), account_in(d->target_policy, d->target_owner),
          slice_str("bucket-owner-full-control"), slice_str("true"), slice_str("true"), slice_str(d->service), slice_str(time),
          slice_str(seconds) },
    };
    struct principal *nobody = principal_anonymous();
    const struct policy_request request = { .action = slice_str("s3:PutObject"), .resource = enc_slice(&resource), .principal = nobody,
                                            .value = value_find, .data = &values, .service = slice_str(d->service) };
    enum policy_effect effect = policy_evaluate(policy, &request).effect;
    principal_unref(nobody);
    enc_free(&source);
    enc_free(&resource);
    return effect;
}

/* A policy that cannot be read may forbid it. */
static enum policy_effect target_says(const struct delivery *delivery)
{
    struct error unread = ERROR_INIT;
    struct policy *policy;
    const struct policy_scope scope = { .kind = POLICY_BUCKET, .bucket = delivery->target };
    if (delivery->target_policy.len == 0) {
        return POLICY_NONE;
    }
    if (policy_parse(delivery->target_policy, &scope, &policy, &unread) != ERRC_OK) {
        return POLICY_DENY;
    }
    enum policy_effect effect = policy_says(policy, delivery);
    policy_destroy(policy);
    return effect;
}

const char *delivery_refusal(const struct delivery *delivery)
{
    enum policy_effect effect = target_says(delivery);
    if (effect != POLICY_ALLOW && !slice_equal(delivery->source_owner, delivery->target_owner)) {
        return "the destination bucket belongs to another account, and its policy does not allow s3:PutObject to the "
               "service " DELIVERY_INVENTORY;
    }
    if (effect == POLICY_DENY) {
        return "the policy of the destination bucket denies s3:PutObject";
    }
    bool is_expected = delivery->target_account.len == 0 || is_account(delivery->target_account, delivery->target_owner);
    return is_expected ? NULL : "the destination bucket does not belong to the account given in AccountId";
}
