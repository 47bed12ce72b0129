/*
 * journal_limits - how much each bucket's journal keeps for readers that stay away: one setting of the metadata. Pure.
 */
#ifndef FEATURES_JOURNAL_JOURNAL_LIMITS_H
#define FEATURES_JOURNAL_JOURNAL_LIMITS_H

#include "common/base/codec.h"
#include "common/base/error.h"

#define JOURNAL_LIMITS_SETTING "journal"
#define JOURNAL_BYTES_MIN (64u << 10)
#define JOURNAL_SECONDS_MAX (UINT64_C(3650) * 86400)
#define JOURNAL_WATCH_MS 120000 /* a watch that has not been heard of for so long is gone */

struct journal_limits {
    uint64_t bytes, seconds;
};

void journal_limits_encode(struct enc *out, const struct journal_limits *in);
/* No bytes are the defaults: 1 GiB and 7 days. CORRUPT, FORMAT. */
MUST_CHECK enum errc journal_limits_decode(struct slice bytes, struct journal_limits *ret);

#endif
