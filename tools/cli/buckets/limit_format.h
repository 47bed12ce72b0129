/* limit_format - quotas and rates as text for a person. */
#ifndef TOOLS_CLI_BUCKETS_LIMIT_FORMAT_H
#define TOOLS_CLI_BUCKETS_LIMIT_FORMAT_H

#include <jansson.h>

extern const char format_quota_header[];
void format_quota_row(const json_t *quota);
extern const char format_rate_header[];
void format_rate_row(const json_t *rate);

/* A line for each, under a label of that width: "bucket photos: 1.5 GiB of 10.0 GiB, 12 objects"; "-" for none. */
void format_quota_lines(const char *label, int width, const json_t *quotas);
void format_rate_lines(const char *label, int width, const json_t *rates);
void format_rate_words(const json_t *rate); /* one of these, without label and line end */

#endif
