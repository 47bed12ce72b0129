#include "gateway/access/policy/minio_conditions.h"

#include "gateway/access/policy/policy_condition.h"

#include <string.h>
#include <strings.h>

struct adaptation {
    json_t *conditions;
    bool allows, may_be_anonymous;
    size_t number;
    json_t *notes;
    struct error *e;
};

static bool key_can_be_empty(const struct adaptation *adaptation, const char *key)
{
    static const struct {
        const char *name;
        bool only_if_anonymous;
    } keys[] = {
        { "aws:Referer", false }, { "aws:UserAgent", false }, { "s3:versionid", false },       { "aws:username", true },
        { "aws:userid", true },   { "s3:authType", true },    { "s3:signatureversion", true },
    };
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (strcasecmp(key, keys[i].name) == 0) {
            return adaptation->may_be_anonymous || !keys[i].only_if_anonymous;
        }
    }
    return false;
}

/* For Null, that is whether it asks for a missing key. */
static bool values_fit_nothing(const json_t *values, enum policy_comparison comparison)
{
    const size_t count = json_is_array(values) ? json_array_size(values) : 1;
    bool fits = false;
    for (size_t i = 0; i < count && !fits; i++) {
        const json_t *value = json_is_array(values) ? json_array_get(values, i) : values;
        const char *text = json_string_value(value);
        if (comparison == POLICY_COMPARE_NULL) {
            fits = json_is_true(value) || (text != NULL && strcasecmp(text, "true") == 0);
        } else {
            fits = text != NULL && text[comparison == POLICY_COMPARE_STRING_LIKE ? strspn(text, "*") : 0] == '\0';
        }
    }
    return fits;
}

static void condition_remove(json_t *conditions, const char *operator_name, const char *key)
{
    json_t *keys = json_object_get(conditions, operator_name);
    (void)json_object_del(keys, key);
    if (json_object_size(keys) == 0) {
        (void)json_object_del(conditions, operator_name);
    }
}

/* False: the key already has a condition with this operator. */
static bool condition_add(json_t *conditions, const char *operator_name, const char *key, json_t *values)
{
    if (json_object_get(conditions, operator_name) == NULL) {
        (void)json_object_set_new(conditions, operator_name, json_object());
    }
    json_t *keys = json_object_get(conditions, operator_name);
    return json_object_get(keys, key) == NULL && json_object_set(keys, key, values) == 0;
}

static void note_add(const struct adaptation *adaptation, const char *key, const char *text)
{
    (void)json_array_append_new(adaptation->notes, json_sprintf("statement %zu: a missing %s %s", adaptation->number, key, text));
}

static enum errc null_adapt(const struct adaptation *adaptation, const char *key, const json_t *values)
{
    const bool wants_absence = values_fit_nothing(values, POLICY_COMPARE_NULL);
    if (wants_absence && adaptation->allows) {
        return error_set(adaptation->e, ERRC_INVALID,
                         "statement %zu allows nothing in MinIO, where %.40s is never null, but would here: compare it with \"\"",
                         adaptation->number, key);
    }
    if (!wants_absence && !adaptation->allows) {
        condition_remove(adaptation->conditions, "Null", key);
        note_add(adaptation, key, "is not null, as in MinIO");
    } else {
        note_add(adaptation, key, "is null here but not in MinIO, so the policy may allow less");
    }
    return ERRC_OK;
}

static enum errc comparison_adapt(const struct adaptation *adaptation, const char *operator_name, const char *key, json_t *values)
{
    struct policy_condition condition = { .value_count = 0 };
    const struct policy_operator *test = &condition.operator;
    if (!policy_operator_parse(slice_str(operator_name), &condition.operator) || test->comparison > POLICY_COMPARE_STRING_LIKE ||
        test->if_exists) {
        return ERRC_OK;
    }
    const bool holds_in_minio = values_fit_nothing(values, test->comparison) != test->negated;
    if (holds_in_minio == policy_condition_admits_absence(&condition)) {
        return ERRC_OK;
    }
    note_add(adaptation, key, "counts as an empty one, as in MinIO");
    if (!holds_in_minio) {
        json_auto_t *never = json_pack("[s]", "false");
        (void)condition_add(adaptation->conditions, "Null", key, never); /* one that null_adapt() has left allows no more */
        return ERRC_OK;
    }
    const char *colon = strchr(operator_name, ':'); /* these keys have one value, so a set operator means nothing */
    json_auto_t *lenient = json_sprintf("%sIfExists", colon != NULL ? colon + 1 : operator_name);
    if (!condition_add(adaptation->conditions, json_string_value(lenient), key, values)) {
        return error_set(adaptation->e, ERRC_INVALID, "statement %zu compares %.40s twice in the same way", adaptation->number, key);
    }
    condition_remove(adaptation->conditions, operator_name, key);
    return ERRC_OK;
}

static enum errc operator_adapt(const struct adaptation *adaptation, const char *operator_name, json_t *keys)
{
    enum errc rc = ERRC_OK;
    for (void *at = json_object_iter(keys); at != NULL && rc == ERRC_OK; at = json_object_iter_next(keys, at)) {
        const char *key = json_object_iter_key(at);
        if (key_can_be_empty(adaptation, key)) {
            rc = strcmp(operator_name, "Null") == 0 ? null_adapt(adaptation, key, json_object_iter_value(at))
                                                    : comparison_adapt(adaptation, operator_name, key, json_object_iter_value(at));
        }
    }
    return rc;
}

enum errc minio_conditions_adapt(json_t *statement, size_t number, json_t *notes, struct error *e)
{
    const struct adaptation adaptation = {
        .conditions = json_object_get(statement, "Condition"),
        .allows = strcmp(json_string_value(json_object_get(statement, "Effect")), "Allow") == 0,
        .may_be_anonymous = json_object_get(statement, "Principal") != NULL || json_object_get(statement, "NotPrincipal") != NULL,
        .number = number,
        .notes = notes,
        .e = e,
    };
    if (json_object_size(adaptation.conditions) == 0) {
        return ERRC_OK;
    }
    json_auto_t *given = json_deep_copy(adaptation.conditions);
    enum errc rc = operator_adapt(&adaptation, "Null", json_object_get(given, "Null")); /* first, because the others may add to it */
    (void)json_object_del(given, "Null");
    for (void *at = json_object_iter(given); at != NULL && rc == ERRC_OK; at = json_object_iter_next(given, at)) {
        rc = operator_adapt(&adaptation, json_object_iter_key(at), json_object_iter_value(at));
    }
    if (json_object_size(adaptation.conditions) == 0) {
        (void)json_object_del(statement, "Condition");
    }
    return rc;
}
