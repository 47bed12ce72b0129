/*
 * policy_value - what the operators of a policy compare: numbers, dates, address ranges and so on, all written as text.
 *
 * Pure. Source: AWS "IAM JSON policy elements: Condition operators"; S3-SURFACE 4.17.
 */
#ifndef GATEWAY_ACCESS_POLICY_POLICY_VALUE_H
#define GATEWAY_ACCESS_POLICY_POLICY_VALUE_H

#include "common/base/slice.h"

#include <stdbool.h>
#include <stdint.h>

enum policy_comparison {
    POLICY_COMPARE_STRING,
    POLICY_COMPARE_STRING_ANY_CASE,
    POLICY_COMPARE_STRING_LIKE,
    POLICY_COMPARE_NUMERIC,    /* 1024, -1.5 */
    POLICY_COMPARE_DATE,       /* 2026-11-23T03:20:00Z, 2026-11-23 or seconds since 1970 */
    POLICY_COMPARE_BOOL,       /* true, false */
    POLICY_COMPARE_BINARY,     /* base64 in the policy, bytes in the request */
    POLICY_COMPARE_IP_ADDRESS, /* an address or a range in the policy, an address in the request */
    POLICY_COMPARE_ARN,
    POLICY_COMPARE_NULL,       /* true: the key is absent; policy_condition.c decides it */
};

enum policy_order { /* of the request's value to the policy's */
    POLICY_ORDER_EQUAL,
    POLICY_ORDER_LESS,
    POLICY_ORDER_LESS_EQUAL,
    POLICY_ORDER_GREATER,
    POLICY_ORDER_GREATER_EQUAL,
};

/* May a policy have this value with such an operator? */
bool policy_value_valid(enum policy_comparison comparison, struct slice value);
/* `expected` is the policy's, in compiled form (policy_pattern.h). A value that can't be read fits nothing.
 * steps: as in policy_text_matches(). */
bool policy_value_fits(enum policy_comparison comparison, enum policy_order order, struct slice expected, struct slice actual,
                       size_t *steps);

struct policy_range {
    uint8_t address[16];  /* IPv4 as ::ffff:a.b.c.d */
    unsigned prefix_bits; /* of these 128 */
};

bool policy_range_parse(struct slice text, struct policy_range *ret);
bool policy_range_is_v4(const struct policy_range *range);
/* Of a list of ranges with commas between. */
bool policy_ranges_valid(struct slice list);
bool policy_ranges_hold(struct slice list, const uint8_t address[16]);

#endif
