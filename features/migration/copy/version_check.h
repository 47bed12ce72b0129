/*
 * version_check - compares a version that is here with its original: headers, checksum, attributes and, if asked, every byte.
 */
#ifndef FEATURES_MIGRATION_COPY_VERSION_CHECK_H
#define FEATURES_MIGRATION_COPY_VERSION_CHECK_H

#include "features/migration/copy/key_match.h"

enum check_depth {
    CHECK_REFRESH, /* gives the copy the source's tags, retention and legal hold, unless they were changed here */
    CHECK_RECORD,
    CHECK_BYTES,
};

struct version_check {
    /* The caller sets these. The version has a row, and is not a delete marker. */
    const struct version_match *version;
    enum check_depth depth;

    const char *difference; /* that remains; NULL: none */
    bool was_refreshed;
    bool lacks_tagging; /* the source does not implement the request for tags */
    bool has_sum;       /* with which the copier could check the bytes */
};

/* A lane_step for a struct version_check. */
MUST_CHECK enum errc version_check_run(struct copy_lane *lane, void *data);

#endif
