/*
 * download_check - compares an object's bytes with its stored checksum.
 *
 * A composite checksum is a digest of the parts' digests, so the caller must supply the size of each part when it begins.
 */
#ifndef TOOLS_CLI_OBJECTS_DOWNLOAD_CHECK_H
#define TOOLS_CLI_OBJECTS_DOWNLOAD_CHECK_H

#include "common/base/checksum.h"
#include "features/remote/s3_link.h"

struct download_check {
    struct checksum_value expected; /* CHECKSUM_NONE: the object has nothing to compare with */
    struct checksum part_sum, sum_of_parts;
    uint32_t part_number;
    uint64_t part_left_bytes; /* 0: the next part must be begun */
};

/* `answer` describes the whole object. */
void download_check_init(struct download_check *check, const struct s3_call *answer);
void download_check_begin_part(struct download_check *check, uint64_t size_bytes);
/* Takes bytes up to the end of the current part, and returns the rest. */
struct slice download_check_feed(struct download_check *check, struct slice bytes);
MUST_CHECK enum errc download_check_verify(struct download_check *check, struct error *e);
void download_check_done(struct download_check *check); /* a zeroed struct is fine */

#endif
