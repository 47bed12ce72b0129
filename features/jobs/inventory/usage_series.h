/*
 * usage_series - whose the points of usage are (docs/formats/jobs.md), and what a series comes to over some hours.
 *
 * Pure; thread: any.
 */
#ifndef FEATURES_JOBS_INVENTORY_USAGE_SERIES_H
#define FEATURES_JOBS_INVENTORY_USAGE_SERIES_H

#include "common/base/codec.h"
#include "common/messages/metadata_quotas.h"

#define USAGE_HOUR_MS UINT64_C(3600000) /* also where a test has made the rules' day short: history is kept in real hours */
#define USAGE_MONTH_HOURS 730           /* a twelfth of a year */

/* The first byte of a series. Behind it: the canonical id; the name; BUCKET/PREFIX. */
enum usage_by { USAGE_BY_ACCOUNT = 'a', USAGE_BY_BUCKET = 'b', USAGE_BY_PREFIX = 'p' };
void usage_series_write(struct enc *out, enum usage_by by, struct slice name);
/* The part of a bucket or account that is in a remote class has the series NAME, this, CLASS. So it directly follows the whole. */
#define USAGE_CLASS_SEPARATOR ' '

struct usage_step { /* holds from its hour on */
    uint32_t hour;
    struct meta_amount amount;
};

struct usage_span {
    struct meta_amount last; /* in its last hour */
    uint64_t peak_bytes;
    double byte_hours;
    bool is_empty;           /* nothing was stored in any of its hours */
};
/* The hours from `first` to before `end`. steps: the newest first; before the oldest nothing is stored. */
struct usage_span usage_span_of(const struct usage_step *steps, size_t count, uint32_t first, uint32_t end);

#endif
