#include "gateway/access/policy/policy_value.h"

#include "common/base/base64.h"
#include "gateway/access/policy/policy_pattern.h"
#include "gateway/s3/s3_time.h"

#include <arpa/inet.h>
#include <stdlib.h>

#define NUMBER_BYTES_MAX 40

static size_t digits_count(struct slice text)
{
    size_t count = 0;
    while (count < text.len && text.data[count] >= '0' && text.data[count] <= '9') {
        count++;
    }
    return count;
}

static bool is_number(struct slice text)
{
    if (text.len > 0 && (text.data[0] == '-' || text.data[0] == '+')) {
        text = slice_skip(text, 1);
    }
    size_t whole = digits_count(text);
    text = slice_skip(text, whole);
    if (whole == 0 || text.len == 0) {
        return whole > 0;
    }
    text = slice_skip(text, text.data[0] == '.' ? 1 : 0);
    return text.len > 0 && digits_count(text) == text.len;
}

static bool number_parse(struct slice text, double *ret)
{
    char digits[NUMBER_BYTES_MAX + 1];
    if (text.len > NUMBER_BYTES_MAX || !is_number(text)) {
        return false;
    }
    memcpy(digits, text.data, text.len);
    digits[text.len] = '\0';
    *ret = strtod(digits, NULL);
    return true;
}

#define DAY_BYTES 10 /* 2026-11-23 */

/* Milliseconds since 1970. */
static bool date_parse(struct slice text, double *ret)
{
    if (text.len > 0 && digits_count(text) == text.len) {
        bool ok = number_parse(text, ret);
        *ret *= ok ? 1000 : 0;
        return ok;
    }
    char day[DAY_BYTES + sizeof("T00:00:00Z")] = { 0 };
    if (text.len == DAY_BYTES) {
        memcpy(day, text.data, text.len);
        memcpy(day + DAY_BYTES, "T00:00:00Z", sizeof("T00:00:00Z"));
        text = slice_str(day);
    }
    uint64_t wall_ms = 0;
    bool ok = s3_time_parse_iso(text, &wall_ms);
    *ret = (double)wall_ms;
    return ok;
}

static bool in_order(enum policy_order order, double actual, double expected)
{
    switch (order) {
    case POLICY_ORDER_EQUAL: return actual >= expected && actual <= expected;
    case POLICY_ORDER_LESS: return actual < expected;
    case POLICY_ORDER_LESS_EQUAL: return actual <= expected;
    case POLICY_ORDER_GREATER: return actual > expected;
    case POLICY_ORDER_GREATER_EQUAL: return actual >= expected;
    }
    return false;
}

static bool is_bool(struct slice text)
{
    return policy_names_equal(text, slice_str("true")) || policy_names_equal(text, slice_str("false"));
}

/* The next up to three bytes of base64; false: it isn't, or padding comes before the end. */
static bool binary_next(struct slice *text, uint8_t bytes[6], size_t *ret_len)
{
    if (text->len < 4 || !base64_decode((const char *)text->data, 4, bytes, ret_len)) {
        return false;
    }
    *text = slice_skip(*text, 4);
    return *ret_len == 3 || text->len == 0;
}

static bool binary_valid(struct slice text)
{
    uint8_t bytes[6];
    size_t len = 0;
    bool ok = true;
    while (ok && text.len > 0) {
        ok = binary_next(&text, bytes, &len);
    }
    return ok;
}

static bool binary_equal(struct slice text, struct slice actual)
{
    uint8_t bytes[6];
    size_t len = 0;
    while (text.len > 0) {
        if (!binary_next(&text, bytes, &len) || !slice_starts(actual, slice_of(bytes, len))) {
            return false;
        }
        actual = slice_skip(actual, len);
    }
    return actual.len == 0;
}

#define IPV4_PREFIX_BITS 96 /* of ::ffff:0:0 */
#define IP_BITS 128

static const uint8_t ipv4_prefix[IPV4_PREFIX_BITS / 8] = { [10] = 0xFF, [11] = 0xFF };

static bool address_parse(struct slice text, uint8_t address[16], unsigned *ret_family_bits)
{
    char copy[INET6_ADDRSTRLEN];
    if (text.len >= sizeof(copy) || text.len == 0) {
        return false;
    }
    memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';
    memcpy(address, ipv4_prefix, sizeof(ipv4_prefix));
    *ret_family_bits = IP_BITS - IPV4_PREFIX_BITS;
    if (inet_pton(AF_INET, copy, address + sizeof(ipv4_prefix)) == 1) {
        return true;
    }
    *ret_family_bits = IP_BITS;
    return inet_pton(AF_INET6, copy, address) == 1;
}

bool policy_range_parse(struct slice text, struct policy_range *ret)
{
    const uint8_t *slash = text.len > 0 ? memchr(text.data, '/', text.len) : NULL;
    struct slice address = slash == NULL ? text : slice_of(text.data, (size_t)(slash - text.data));
    unsigned family_bits = 0;
    if (!address_parse(address, ret->address, &family_bits)) {
        return false;
    }
    ret->prefix_bits = IP_BITS;
    if (slash == NULL) {
        return true;
    }
    struct slice digits = slice_skip(text, address.len + 1);
    if (digits.len == 0 || digits.len > 3 || digits_count(digits) != digits.len) {
        return false;
    }
    unsigned bits = 0;
    for (size_t i = 0; i < digits.len; i++) {
        bits = bits * 10 + (unsigned)(digits.data[i] - '0');
    }
    ret->prefix_bits = IP_BITS - family_bits + bits;
    return bits <= family_bits;
}

bool policy_range_is_v4(const struct policy_range *range)
{
    return range->prefix_bits >= IPV4_PREFIX_BITS && memcmp(range->address, ipv4_prefix, sizeof(ipv4_prefix)) == 0;
}

/* A range of IPv6 holds no IPv4 address, not even ::/0, although these are kept as some of it. */
static bool range_holds(const struct policy_range *range, const uint8_t address[16])
{
    if (policy_range_is_v4(range) != (memcmp(address, ipv4_prefix, sizeof(ipv4_prefix)) == 0)) {
        return false;
    }
    size_t whole = range->prefix_bits / 8;
    unsigned rest = range->prefix_bits % 8;
    if (memcmp(range->address, address, whole) != 0) {
        return false;
    }
    return rest == 0 || (range->address[whole] ^ address[whole]) >> (8 - rest) == 0;
}

/* address: NULL, none. False: one of them is no range. */
static bool ranges_walk(struct slice list, const uint8_t *address, bool *ret_holds)
{
    for (bool more = true; more;) {
        struct policy_range range;
        const uint8_t *comma = list.len > 0 ? memchr(list.data, ',', list.len) : NULL;
        struct slice text = comma != NULL ? slice_of(list.data, (size_t)(comma - list.data)) : list;
        if (!policy_range_parse(text, &range)) {
            return false;
        }
        *ret_holds = *ret_holds || (address != NULL && range_holds(&range, address));
        list = slice_skip(list, text.len + 1);
        more = comma != NULL;
    }
    return true;
}

bool policy_ranges_valid(struct slice list)
{
    bool holds = false;
    return ranges_walk(list, NULL, &holds);
}

bool policy_ranges_hold(struct slice list, const uint8_t address[16])
{
    bool holds = false;
    return ranges_walk(list, address, &holds) && holds;
}

static bool address_fits(struct slice expected, struct slice actual)
{
    struct policy_range range;
    uint8_t address[16];
    unsigned family_bits = 0;
    return policy_range_parse(expected, &range) && address_parse(actual, address, &family_bits) && range_holds(&range, address);
}

bool policy_value_valid(enum policy_comparison comparison, struct slice value)
{
    double number = 0;
    struct policy_range range;
    switch (comparison) {
    case POLICY_COMPARE_STRING:
    case POLICY_COMPARE_STRING_ANY_CASE:
    case POLICY_COMPARE_STRING_LIKE:
    case POLICY_COMPARE_ARN: return true;
    case POLICY_COMPARE_NUMERIC: return number_parse(value, &number);
    case POLICY_COMPARE_DATE: return date_parse(value, &number);
    case POLICY_COMPARE_BOOL:
    case POLICY_COMPARE_NULL: return is_bool(value);
    case POLICY_COMPARE_BINARY: return binary_valid(value);
    case POLICY_COMPARE_IP_ADDRESS: return policy_range_parse(value, &range);
    }
    return false;
}

bool policy_value_fits(enum policy_comparison comparison, enum policy_order order, struct slice expected, struct slice actual,
                       size_t *steps)
{
    double a = 0;
    double b = 0;
    const bool is_text =
        comparison == POLICY_COMPARE_STRING || comparison == POLICY_COMPARE_STRING_ANY_CASE || comparison == POLICY_COMPARE_STRING_LIKE;
    *steps += is_text ? 2 : POLICY_PARSE_STEPS + expected.len + actual.len;
    switch (comparison) {
    case POLICY_COMPARE_STRING: return slice_equal(expected, actual);
    case POLICY_COMPARE_STRING_ANY_CASE: return policy_names_equal(expected, actual);
    case POLICY_COMPARE_STRING_LIKE: return policy_text_matches(expected, actual, false, steps);
    case POLICY_COMPARE_NUMERIC: return number_parse(expected, &a) && number_parse(actual, &b) && in_order(order, b, a);
    case POLICY_COMPARE_DATE: return date_parse(expected, &a) && date_parse(actual, &b) && in_order(order, b, a);
    case POLICY_COMPARE_BOOL: return is_bool(actual) && policy_names_equal(expected, actual);
    case POLICY_COMPARE_BINARY: return binary_equal(expected, actual);
    case POLICY_COMPARE_IP_ADDRESS: return address_fits(expected, actual);
    case POLICY_COMPARE_ARN: return policy_arn_matches(expected, actual, steps);
    case POLICY_COMPARE_NULL: break;
    }
    return false;
}
