/*
 * policy_condition - the operators of the Condition element, and whether a condition holds for a request.
 *
 * Source: AWS "IAM JSON policy elements: Condition operators" and "Set operators for multi-valued context keys"; S3-SURFACE 4.17.
 */
#ifndef GATEWAY_ACCESS_POLICY_POLICY_CONDITION_H
#define GATEWAY_ACCESS_POLICY_POLICY_CONDITION_H

#include "gateway/access/policy/policy_pattern.h"
#include "gateway/access/policy/policy_value.h"
#include "gateway/access/policy/policy_view.h"

enum policy_set { POLICY_SET_NONE, POLICY_SET_ALL_VALUES, POLICY_SET_ANY_VALUE };

struct policy_operator {
    enum policy_comparison comparison;
    enum policy_order order;
    bool negated;
    enum policy_set set;
    bool if_exists;
};

struct policy_condition {
    struct policy_operator operator;
    struct slice key;
    const struct policy_pattern *values; /* one of them must fit */
    size_t value_count;
};

/* "ForAnyValue:StringLikeIfExists"; false: there is no such operator. */
bool policy_operator_parse(struct slice name, struct policy_operator *ret);

/* `if_unknown` is the answer where it depends on values that a partial list may lack. */
bool policy_condition_holds(const struct policy_condition *condition, struct policy_view *view, bool if_unknown);
/* Whether it can hold for a request that lacks its key. */
bool policy_condition_admits_absence(const struct policy_condition *condition);

#endif
