#include "features/telemetry/search/audit_filter.h"

#include <ctype.h>
#include <string.h>

const char *audit_record_text(const json_t *record, const char *name)
{
    const char *text = json_string_value(json_object_get(record, name));
    return text != NULL ? text : "";
}

const char *audit_record_user(const json_t *record)
{
    const char *principal = audit_record_text(record, "principal");
    const char *slash = strchr(principal, '/');
    const char *separator = slash != NULL ? slash : strrchr(principal, ':');
    return separator != NULL ? separator + 1 : principal;
}

static bool time_valid(const char *text)
{
    static const char form[] = "0000-00-00T00:00:00.000";
    size_t len = text != NULL ? strcspn(text, "Z") : 0;
    bool is_valid = text != NULL && len >= strlen("0000-00-00") && len < sizeof(form) && strlen(text) <= len + 1;
    for (size_t i = 0; is_valid && i < len; i++) {
        is_valid = form[i] == '0' ? isdigit((unsigned char)text[i]) != 0 : text[i] == form[i];
    }
    return text == NULL || is_valid;
}

bool audit_filter_has_valid_times(const struct audit_filter *filter)
{
    return time_valid(filter->since) && time_valid(filter->until);
}

static bool is_before(const char *time, const char *limit)
{
    return strncmp(time, limit, strcspn(limit, "Z")) < 0;
}

bool audit_filter_is_too_old(const struct audit_filter *filter, const char *time)
{
    return filter->since != NULL && is_before(time, filter->since);
}

static bool has(const json_t *record, const char *name, const char *wanted)
{
    const char *text = json_string_value(json_object_get(record, name));
    return wanted == NULL || (text != NULL && strcmp(text, wanted) == 0);
}

bool audit_filter_matches(const struct audit_filter *filter, const json_t *record)
{
    const char *time = audit_record_text(record, "time");
    const bool is_refused = json_integer_value(json_object_get(record, "status")) >= 400 || json_object_get(record, "error") != NULL;
    return has(record, "key", filter->key) && has(record, "bucket", filter->bucket) &&
           (filter->prefix == NULL || strncmp(audit_record_text(record, "key"), filter->prefix, strlen(filter->prefix)) == 0) &&
           !audit_filter_is_too_old(filter, time) && (filter->until == NULL || is_before(time, filter->until)) &&
           (filter->user == NULL || has(record, "access_key", filter->user) || strcmp(audit_record_user(record), filter->user) == 0) &&
           (filter->operation == NULL || strcasestr(audit_record_text(record, "operation"), filter->operation) != NULL) &&
           (!filter->refused || is_refused);
}
