/*
 * version_copy - copies one version or delete marker, and commits it only if its size and sums are those that the source states.
 */
#ifndef FEATURES_MIGRATION_COPY_VERSION_COPY_H
#define FEATURES_MIGRATION_COPY_VERSION_COPY_H

#include "features/migration/copy/lane_key.h"

struct version_copy {
    /* The caller sets these. */
    const struct remote_entry *entry;
    struct meta_import import;

    uint8_t outcome;  /* OK, EXISTS or SUPERSEDED */
    const char *note; /* what could not be kept; NULL: nothing */

    /* of one attempt */
    struct arena arena;
    struct source_request request;
    struct source_object object;
    struct lane_key key;
};

/* A lane_step for a struct version_copy. */
MUST_CHECK enum errc version_copy_run(struct copy_lane *lane, void *data);

/* ---- shared with upload_copy.c ---- */
MUST_CHECK enum errc version_copy_tags(struct copy_lane *lane, struct version_copy *copy);
struct meta_row version_copy_row(const struct copy_lane *lane, const struct version_copy *copy);
/* Copies it as a multipart upload. `object` is the answer to a HEAD. */
MUST_CHECK enum errc upload_copy_run(struct copy_lane *lane, struct version_copy *copy);

#endif
