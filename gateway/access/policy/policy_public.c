/*
 * policy_public - does a bucket policy open the bucket to the public?
 *
 * A policy counts as public until each of its Allow statements is tied to fixed values: of the principal, or of a condition that a
 * request can't meet by leaving the key out.
 * Source: AWS "Blocking public access to your Amazon S3 storage", The meaning of "public"; S3-SURFACE 4.16.
 */
#include "gateway/access/policy/policy_document.h"

#define IPV4_WIDEST_BITS 8
#define IPV6_WIDEST_BITS 32
#define IPV4_OFFSET_BITS 96 /* policy_range counts IPv4 as part of IPv6 */

static bool principals_fixed(const struct policy_principals *principals)
{
    for (size_t i = 0; i < principals->count; i++) {
        enum policy_principal_form form = principals->items[i].form;
        if (form == POLICY_PRINCIPAL_ANYONE || form == POLICY_PRINCIPAL_FEDERATED) {
            return false;
        }
    }
    return true;
}

static bool range_narrow(const struct policy_pattern *value)
{
    struct policy_range range;
    return policy_range_parse(value->text, &range)
           && range.prefix_bits >= (policy_range_is_v4(&range) ? IPV4_OFFSET_BITS + IPV4_WIDEST_BITS : IPV6_WIDEST_BITS);
}

/* arn:aws:s3:region:123456789012:accesspoint/anything */
static bool access_point_fixed(const struct policy_pattern *value)
{
    size_t colons = 0;
    for (size_t i = 0; value->pieces == NULL && i < value->text.len && colons < 5; i++) {
        if (value->text.data[i] == PATTERN_MANY || value->text.data[i] == PATTERN_ONE) {
            return false;
        }
        colons += value->text.data[i] == ':';
    }
    return colons == 5;
}

static const struct {
    const char *key;
    bool (*fixed)(const struct policy_pattern *value);
} fixing_keys[] = {
    { "aws:SourceIp", range_narrow },
    { "aws:SourceArn", policy_pattern_is_fixed },
    { "aws:SourceVpc", policy_pattern_is_fixed },
    { "aws:SourceVpce", policy_pattern_is_fixed },
    { "aws:SourceOwner", policy_pattern_is_fixed },
    { "aws:SourceAccount", policy_pattern_is_fixed },
    { "aws:PrincipalOrgID", policy_pattern_is_fixed },
    { "aws:PrincipalAccount", policy_pattern_is_fixed },
    { "aws:PrincipalArn", policy_pattern_is_fixed },
    { "aws:userid", policy_pattern_is_fixed },
    { "s3:x-amz-server-side-encryption-aws-kms-key-id", policy_pattern_is_fixed },
    { "s3:DataAccessPointArn", access_point_fixed },
    { "s3:DataAccessPointAccount", policy_pattern_is_fixed },
};

static bool key_fixed(const struct policy_condition *condition)
{
    for (size_t i = 0; i < sizeof(fixing_keys) / sizeof(fixing_keys[0]); i++) {
        if (policy_names_equal(condition->key, slice_str(fixing_keys[i].key))) {
            size_t fixed = 0;
            while (fixed < condition->value_count && fixing_keys[i].fixed(&condition->values[fixed])) {
                fixed++;
            }
            return fixed == condition->value_count;
        }
    }
    return false;
}

static bool condition_fixes(const struct policy_condition *condition)
{
    const struct policy_operator *operator = &condition->operator;
    bool needs_key = !operator->negated && !operator->if_exists && operator->set != POLICY_SET_ALL_VALUES;
    bool names_values = operator->order == POLICY_ORDER_EQUAL && operator->comparison != POLICY_COMPARE_NULL;
    return needs_key && names_values && key_fixed(condition);
}

static bool statement_is_public(const struct policy_statement *statement)
{
    if (statement->effect != POLICY_ALLOW || principals_fixed(&statement->principals)) {
        return false;
    }
    for (size_t i = 0; i < statement->condition_count; i++) {
        if (condition_fixes(&statement->conditions[i])) {
            return false;
        }
    }
    return true;
}

bool policy_is_public(const struct policy *policy)
{
    for (size_t i = 0; i < policy->statement_count; i++) {
        if (statement_is_public(&policy->statements[i])) {
            return true;
        }
    }
    return false;
}
