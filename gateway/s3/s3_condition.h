/*
 * s3_condition - If-Match, If-None-Match and the two dates (S3-SURFACE 4.3, 4.5, 4.11).
 *
 * Dates compare on whole seconds; one that does not parse is ignored.
 */
#ifndef GATEWAY_S3_CONDITION_H
#define GATEWAY_S3_CONDITION_H

#include "gateway/s3/s3_request.h"

#include <stdbool.h>
#include <stdint.h>

struct s3_conditions {
    bool has_if_match, has_if_none_match, has_modified_since, has_unmodified_since;
    struct slice if_match; /* as sent: "*", one ETag or a list */
    struct slice if_none_match;
    uint64_t modified_since_ms;
    uint64_t unmodified_since_ms;
};

enum s3_condition_outcome { S3_CONDITION_PASS, S3_CONDITION_NOT_MODIFIED, S3_CONDITION_FAILED };

/* prefix: "" for If-Match ..., "x-amz-copy-source-" for the source's. */
void s3_conditions_read(const struct s3_request *request, const char *prefix,
                        struct s3_conditions *ret_conditions);

/* "*", bare, quoted or weak forms, comma lists; etag without quotes. */
bool s3_etag_matches(struct slice list, struct slice etag);
/* A date that decides whether a copy or a rename is made, and cannot be read: InvalidArgument. (Of a read it is as if it were absent.) */
MUST_CHECK enum s3_error s3_condition_dates_check(const struct s3_request *request, const char *prefix, struct s3_error_info *err);
struct slice s3_etag_bare(struct slice text); /* without quotes */

/*
 * GET and HEAD. etag without quotes. now_ms: a date in the future in If-Modified-Since is ignored.
 * *ret_failed names the header behind FAILED, for the Condition element.
 */
enum s3_condition_outcome s3_condition_read(const struct s3_conditions *conditions, struct slice etag,
                                            uint64_t modified_ms, uint64_t now_ms,
                                            const char **ret_failed);
/* The same table for a copy source: NOT_MODIFIED becomes FAILED. */
enum s3_condition_outcome s3_condition_copy_source(const struct s3_conditions *conditions,
                                                   struct slice etag, uint64_t modified_ms,
                                                   uint64_t now_ms, const char **ret_failed);

/* If-Range: an ETag, or the exact Last-Modified (RFC 9110, 13.1.5). False: the whole object is to be sent. True when absent. */
bool s3_condition_range(const struct s3_request *request, struct slice etag, uint64_t modified_ms);

/* Conditional writes, decided at commit by metadata; here only the request side. */
struct s3_write_condition {
    struct slice if_none_match; /* bare ETag or "*", empty: none */
    struct slice if_match;      /* likewise */
};
/* NotImplemented for lists, dates, and both headers together. */
MUST_CHECK enum s3_error s3_write_condition_read(const struct s3_request *request, struct s3_write_condition *ret,
                                                 struct s3_error_info *err);
/* NotImplemented, with this header's name (static) in an element. */
MUST_CHECK enum s3_error s3_condition_not_offered(struct s3_error_info *err, const char *header, const char *message);

#endif
