#include "gateway/access/policy/policy_condition.h"

#include "gateway/access/ldap_name.h"

#define OPERATOR_MAP(X) \
    X("StringEquals", STRING, EQUAL, false) \
    X("StringNotEquals", STRING, EQUAL, true) \
    X("StringEqualsIgnoreCase", STRING_ANY_CASE, EQUAL, false) \
    X("StringNotEqualsIgnoreCase", STRING_ANY_CASE, EQUAL, true) \
    X("StringLike", STRING_LIKE, EQUAL, false) \
    X("StringNotLike", STRING_LIKE, EQUAL, true) \
    X("NumericEquals", NUMERIC, EQUAL, false) \
    X("NumericNotEquals", NUMERIC, EQUAL, true) \
    X("NumericLessThan", NUMERIC, LESS, false) \
    X("NumericLessThanEquals", NUMERIC, LESS_EQUAL, false) \
    X("NumericGreaterThan", NUMERIC, GREATER, false) \
    X("NumericGreaterThanEquals", NUMERIC, GREATER_EQUAL, false) \
    X("DateEquals", DATE, EQUAL, false) \
    X("DateNotEquals", DATE, EQUAL, true) \
    X("DateLessThan", DATE, LESS, false) \
    X("DateLessThanEquals", DATE, LESS_EQUAL, false) \
    X("DateGreaterThan", DATE, GREATER, false) \
    X("DateGreaterThanEquals", DATE, GREATER_EQUAL, false) \
    X("Bool", BOOL, EQUAL, false) \
    X("BinaryEquals", BINARY, EQUAL, false) \
    X("IpAddress", IP_ADDRESS, EQUAL, false) \
    X("NotIpAddress", IP_ADDRESS, EQUAL, true) \
    X("ArnEquals", ARN, EQUAL, false) \
    X("ArnNotEquals", ARN, EQUAL, true) \
    X("ArnLike", ARN, EQUAL, false) \
    X("ArnNotLike", ARN, EQUAL, true) \
    X("Null", NULL, EQUAL, false)

static const struct {
    const char *name;
    enum policy_comparison comparison;
    enum policy_order order;
    bool negated;
} operators[] = {
#define X(name, comparison, order, negated) { name, POLICY_COMPARE_##comparison, POLICY_ORDER_##order, negated },
    OPERATOR_MAP(X)
#undef X
};

static bool take_prefix(struct slice *name, const char *prefix)
{
    bool starts = slice_starts(*name, slice_str(prefix));
    *name = starts ? slice_skip(*name, strlen(prefix)) : *name;
    return starts;
}

static bool take_suffix(struct slice *name, const char *suffix)
{
    size_t len = strlen(suffix);
    bool ends = name->len > len && slice_equal_str(slice_skip(*name, name->len - len), suffix);
    name->len -= ends ? len : 0;
    return ends;
}

bool policy_operator_parse(struct slice name, struct policy_operator *ret)
{
    *ret = (struct policy_operator){ .set = POLICY_SET_NONE };
    if (take_prefix(&name, "ForAllValues:")) {
        ret->set = POLICY_SET_ALL_VALUES;
    } else if (take_prefix(&name, "ForAnyValue:")) {
        ret->set = POLICY_SET_ANY_VALUE;
    }
    ret->if_exists = take_suffix(&name, "IfExists");
    for (size_t i = 0; i < sizeof(operators) / sizeof(operators[0]); i++) {
        if (slice_equal_str(name, operators[i].name)) {
            ret->comparison = operators[i].comparison;
            ret->order = operators[i].order;
            ret->negated = operators[i].negated;
            return ret->comparison != POLICY_COMPARE_NULL || (ret->set == POLICY_SET_NONE && !ret->if_exists);
        }
    }
    return false;
}

/* A session has its DNs with A to Z in lower case, and all other letters as the directory spells them. */
static bool needs_folding(struct slice key, struct slice actual)
{
    if (!policy_names_equal(key, slice_str("ldap:groups")) && !policy_names_equal(key, slice_str("ldap:user"))) {
        return false;
    }
    for (size_t i = 0; i < actual.len; i++) {
        if (actual.data[i] >= 0x80) {
            return true;
        }
    }
    return false;
}

static bool folded_fits(const struct policy_operator *test, struct slice expected, struct slice actual, size_t *steps)
{
    struct enc folded = ENC_INIT;
    ldap_name_fold(expected, &folded);
    const size_t split = folded.len;
    ldap_name_fold(actual, &folded);
    *steps += expected.len + actual.len;
    const bool fits =
        policy_value_fits(test->comparison, test->order, slice_of(folded.data, split), slice_skip(enc_slice(&folded), split), steps);
    enc_free(&folded);
    return fits;
}

/* Does a value of the request fit any of the policy's? */
static bool value_fits(const struct policy_condition *condition, struct policy_view *view, struct slice actual)
{
    const struct policy_operator *test = &condition->operator;
    const bool folds = needs_folding(condition->key, actual);
    for (size_t i = 0; i < condition->value_count && view->steps < POLICY_STEPS_MAX; i++) {
        struct slice expected;
        if (!policy_view_expand(view, &condition->values[i], &expected)) {
            continue;
        }
        if (policy_value_fits(test->comparison, test->order, expected, actual, &view->steps) ||
            (folds && folded_fits(test, expected, actual, &view->steps))) {
            return true;
        }
    }
    return false;
}

/* Null asks whether the key is absent. */
static bool null_holds(const struct policy_condition *condition, struct policy_view *view, bool absent)
{
    view->steps += condition->value_count;
    for (size_t i = 0; i < condition->value_count; i++) {
        struct slice expected;
        if (policy_view_expand(view, &condition->values[i], &expected)
            && policy_names_equal(expected, slice_str(absent ? "true" : "false"))) {
            return true;
        }
    }
    return false;
}

/* ForAnyValue asks for a value, so that IfExists changes nothing there. */
static bool holds_without_key(const struct policy_operator *operator)
{
    switch (operator->set) {
    case POLICY_SET_ALL_VALUES: return true;
    case POLICY_SET_ANY_VALUE: return false;
    case POLICY_SET_NONE: break;
    }
    return operator->if_exists || operator->negated;
}

bool policy_condition_admits_absence(const struct policy_condition *condition)
{
    const struct policy_operator *test = &condition->operator;
    if (test->comparison != POLICY_COMPARE_NULL) {
        return holds_without_key(test);
    }
    for (size_t i = 0; i < condition->value_count; i++) {
        if (!policy_names_equal(condition->values[i].text, slice_str("false"))) {
            return true;
        }
    }
    return false;
}

/*
 * Of a key with several values, one that holds is enough for ForAnyValue, and all must for ForAllValues. Without either, a positive
 * operator is content with one that fits, and a negated one with none.
 */
bool policy_condition_holds(const struct policy_condition *condition, struct policy_view *view, bool if_unknown)
{
    const struct policy_operator *operator = &condition->operator;
    struct policy_values values;
    struct slice room = SLICE_EMPTY;
    bool present = policy_view_values(view, condition->key, &room, &values);
    const bool is_partial = policy_view_is_partial(view, condition->key);
    if (operator->comparison == POLICY_COMPARE_NULL) {
        return null_holds(condition, view, !present && !is_partial);
    }
    if (!present && is_partial) {
        return if_unknown;
    }
    if (!present) {
        return holds_without_key(operator);
    }
    bool need_all = operator->set == POLICY_SET_ALL_VALUES || (operator->set == POLICY_SET_NONE && operator->negated);
    for (size_t i = 0; i < values.count; i++) {
        bool holds = value_fits(condition, view, values.items[i]) != operator->negated;
        if (holds != need_all) {
            return holds;
        }
    }
    return is_partial ? if_unknown : need_all;
}
