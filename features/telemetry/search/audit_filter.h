/*
 * audit_filter - decides which audit records a search wants, for `cairn audit find` and the admin API. Pure.
 */
#ifndef FEATURES_TELEMETRY_SEARCH_AUDIT_FILTER_H
#define FEATURES_TELEMETRY_SEARCH_AUDIT_FILTER_H

#include <jansson.h>
#include <stdbool.h>

/* NULL matches everything. */
struct audit_filter {
    const char *bucket, *key, *prefix;
    const char *user;      /* a name or an access key */
    const char *operation; /* a part of it, in any case */
    const char *since, *until;
    bool refused;
};

/* A time is a day in UTC, followed by any part of the time of day. */
bool audit_filter_has_valid_times(const struct audit_filter *filter);
bool audit_filter_matches(const struct audit_filter *filter, const json_t *record);
bool audit_filter_is_too_old(const struct audit_filter *filter, const char *time);

const char *audit_record_text(const json_t *record, const char *name); /* empty if it is missing */
/* "backup" for arn:aws:iam::000000000000:user/backup, and "root" for ...:root. */
const char *audit_record_user(const json_t *record);

#endif
