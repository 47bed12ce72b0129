#include "gateway/auth/auth_form_policy.h"

#include "common/base/codec.h"
#include "gateway/s3/s3_request.h"
#include "gateway/s3/s3_time.h"

#include <jansson.h>

struct policy_run {
    const struct s3_form *form;
    struct slice bucket;
    struct arena *arena;
    struct s3_error_info *err;
    struct auth_form_range range;
    bool covered[S3_FORM_FIELDS_MAX]; /* fields that a condition names */
    bool bucket_covered;
};

static enum s3_error run_invalid(struct policy_run *run, const char *message)
{
    return s3_fail(run->err, S3_ERROR_INVALID_POLICY_DOCUMENT, message);
}

static enum s3_error run_denied(struct policy_run *run, const char *what, struct slice name)
{
    char *message = arena_format(run->arena, "Invalid according to Policy: %s%.*s", what, (int)name.len, (const char *)name.data);
    return s3_fail(run->err, S3_ERROR_ACCESS_DENIED, message);
}

/* Shows the condition as it stands in the policy. */
static enum s3_error run_unmet(struct policy_run *run, const json_t *condition)
{
    size_t len = json_dumpb(condition, NULL, 0, 0);
    char *text = arena_alloc(run->arena, len + 1);
    if (text != NULL) {
        (void)json_dumpb(condition, text, len, 0); /* as long as the first time */
    }
    return run_denied(run, "Policy Condition failed: ", text != NULL ? slice_of(text, len) : SLICE_EMPTY);
}

/* ---- JSON as AWS takes it ---- */

static bool comma_is_last(struct slice rest)
{
    size_t at = 1;
    while (at < rest.len && memchr(" \t\r\n", rest.data[at], 4) != NULL) {
        at++;
    }
    return at < rest.len && (rest.data[at] == ']' || rest.data[at] == '}');
}

static void json_tidy(struct slice text, struct enc *out)
{
    bool in_string = false;
    for (size_t i = 0; i < text.len; i++) {
        struct slice rest = slice_skip(text, i);
        bool is_escape = in_string && rest.data[0] == '\\' && rest.len > 1;
        if (is_escape && rest.data[1] == '$') {
            enc_raw(out, "$", 1);
        } else if (is_escape && rest.data[1] == 'v') {
            enc_raw(out, "\\u000b", 6);
        } else if (is_escape) {
            enc_raw(out, rest.data, 2);
        } else if (in_string || rest.data[0] != ',' || !comma_is_last(rest)) {
            enc_raw(out, rest.data, 1);
        }
        in_string = in_string != (rest.data[0] == '"');
        i += is_escape;
    }
}

static json_t *json_read(struct slice text)
{
    struct enc tidy = ENC_INIT;
    json_tidy(text, &tidy);
    json_t *document = json_loadb((const char *)tidy.data, tidy.len, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, NULL);
    enc_free(&tidy);
    return document;
}

static struct slice json_text(const json_t *string)
{
    return slice_of(json_string_value(string), json_string_length(string));
}

/* ---- conditions ---- */

enum match { MATCH_EXACT, MATCH_PREFIX };

static bool value_fits(struct slice value, enum match match, struct slice wanted, bool is_list)
{
    if (match == MATCH_EXACT) {
        return slice_equal(value, wanted);
    }
    for (bool more = true; more;) { /* each of a list of content types */
        const uint8_t *comma = is_list && value.len > 0 ? memchr(value.data, ',', value.len) : NULL;
        size_t len = comma == NULL ? value.len : (size_t)(comma - value.data);
        struct slice one = slice_of(value.data, len);
        if (!slice_starts(is_list ? s3_trim(one) : one, wanted)) {
            return false;
        }
        value = slice_skip(value, len + 1);
        more = comma != NULL;
    }
    return true;
}

static bool condition_holds(struct policy_run *run, struct slice name, enum match match, struct slice wanted)
{
    bool is_list = s3_name_equal(name, "content-type");
    bool is_bucket = s3_name_equal(name, "bucket");
    bool fits = is_bucket && value_fits(run->bucket, match, wanted, false);
    run->bucket_covered = run->bucket_covered || is_bucket;
    for (size_t i = 0; i < run->form->field_count; i++) {
        if (s3_names_equal(run->form->fields[i].name, name)) {
            run->covered[i] = true;
            fits = (fits || !is_bucket) && value_fits(run->form->fields[i].value, match, wanted, is_list);
        }
    }
    return fits;
}

/* A number, or one written as text. */
static bool condition_bytes(const json_t *value, uint64_t *ret_bytes)
{
    if (json_is_integer(value) && json_integer_value(value) >= 0) {
        *ret_bytes = (uint64_t)json_integer_value(value);
        return true;
    }
    struct slice text = json_is_string(value) ? json_text(value) : SLICE_EMPTY;
    uint64_t bytes = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9' || i >= 18) {
            return false;
        }
        bytes = bytes * 10 + (uint64_t)(text.data[i] - '0');
    }
    *ret_bytes = bytes;
    return text.len > 0;
}

static bool condition_range(struct policy_run *run, const json_t *min_value, const json_t *max_value)
{
    uint64_t min, max;
    if (!condition_bytes(min_value, &min) || !condition_bytes(max_value, &max)) {
        return false;
    }
    run->range.min = min > run->range.min ? min : run->range.min;
    run->range.max = max < run->range.max ? max : run->range.max;
    return true;
}

/* One that can hold for nobody (a name without $, a range that is no number) is good JSON, and fails like any other. */
static enum s3_error condition_list(struct policy_run *run, const json_t *condition)
{
    const json_t *first = json_array_get(condition, 0);
    const json_t *name = json_array_get(condition, 1);
    const json_t *value = json_array_get(condition, 2);
    if (json_array_size(condition) != 3 || !json_is_string(first)) {
        return run_invalid(run, "Invalid Policy: a condition must be a list of three elements.");
    }
    if (s3_name_equal(json_text(first), "content-length-range")) {
        return condition_range(run, name, value) ? S3_ERROR_NONE : run_unmet(run, condition);
    }
    bool is_exact = s3_name_equal(json_text(first), "eq");
    if ((!is_exact && !s3_name_equal(json_text(first), "starts-with")) || !json_is_string(name) || !json_is_string(value)) {
        return run_invalid(run, "Invalid Policy: a condition must be [\"eq\" or \"starts-with\", \"$field\", \"text\"].");
    }
    bool holds = slice_starts(json_text(name), slice_str("$")) &&
                 condition_holds(run, slice_skip(json_text(name), 1), is_exact ? MATCH_EXACT : MATCH_PREFIX, json_text(value));
    return holds ? S3_ERROR_NONE : run_unmet(run, condition);
}

static enum s3_error condition_object(struct policy_run *run, json_t *condition)
{
    const char *name;
    json_t *value;
    enum s3_error code = json_object_size(condition) > 0 ? S3_ERROR_NONE : run_invalid(run, "Invalid Policy: an empty condition.");
    json_object_foreach(condition, name, value) {
        if (code == S3_ERROR_NONE && !json_is_string(value)) {
            code = run_invalid(run, "Invalid Policy: the value of a simple condition must be a string.");
        } else if (code == S3_ERROR_NONE && !condition_holds(run, slice_str(name), MATCH_EXACT, json_text(value))) {
            code = run_unmet(run, condition);
        }
    }
    return code;
}

/* ---- the document ---- */

static bool field_is_free(struct slice name)
{
    return s3_name_equal(name, "x-amz-signature") || s3_name_equal(name, "policy") || s3_name_equal(name, "signature") ||
           s3_name_equal(name, "AWSAccessKeyId") || s3_name_starts(name, "x-ignore-");
}

/* The bucket counts as a field, whether the form has one of that name or not. */
static enum s3_error fields_covered(struct policy_run *run)
{
    if (!run->bucket_covered) {
        return run_denied(run, "Extra input fields: ", slice_str("bucket"));
    }
    for (size_t i = 0; i < run->form->field_count; i++) {
        if (!run->covered[i] && !field_is_free(run->form->fields[i].name)) {
            return run_denied(run, "Extra input fields: ", run->form->fields[i].name);
        }
    }
    return S3_ERROR_NONE;
}

static enum s3_error document_check(struct policy_run *run, const json_t *document, uint64_t wall_ms)
{
    const json_t *expiration = json_object_get(document, "expiration");
    const json_t *conditions = json_object_get(document, "conditions");
    uint64_t ends_ms;
    if (!json_is_string(expiration) || !s3_time_parse_iso(json_text(expiration), &ends_ms)) {
        return run_invalid(run, "Invalid Policy: it needs an expiration in ISO 8601.");
    }
    if (!json_is_array(conditions)) {
        return run_invalid(run, "Invalid Policy: it needs a list of conditions.");
    }
    if (wall_ms >= ends_ms) {
        return run_denied(run, "Policy expired.", slice_str(""));
    }
    for (size_t i = 0; i < json_array_size(conditions); i++) {
        json_t *condition = json_array_get(conditions, i);
        enum s3_error code = json_is_array(condition)    ? condition_list(run, condition)
                             : json_is_object(condition) ? condition_object(run, condition)
                                                         : run_invalid(run, "Invalid Policy: a condition must be a list or an object.");
        if (code != S3_ERROR_NONE) {
            return code;
        }
    }
    return fields_covered(run);
}

enum s3_error auth_form_policy_check(struct slice document, const struct s3_form *form, struct slice bucket, uint64_t wall_ms,
                                     struct arena *arena, struct auth_form_range *ret_range, struct s3_error_info *err)
{
    struct policy_run run = { .form = form, .bucket = bucket, .arena = arena, .err = err, .range = { 0, UINT64_MAX } };
    json_t *json = json_read(document);
    enum s3_error code = json_is_object(json) ? document_check(&run, json, wall_ms) : run_invalid(&run, "Invalid Policy: Invalid JSON.");
    json_decref(json);
    if (code == S3_ERROR_NONE) {
        *ret_range = run.range;
    }
    return code;
}
