/*
 * source_count - what a source's own statistics say about a bucket, independently of its listings.
 */
#ifndef FEATURES_MIGRATION_SOURCE_SOURCE_COUNT_H
#define FEATURES_MIGRATION_SOURCE_SOURCE_COUNT_H

#include "features/remote/pool/remote_pool.h"

enum source_count_unit {
    SOURCE_COUNTS_NOTHING,
    SOURCE_COUNTS_KEYS,     /* also deleted ones. From MinIO's last scan, so it may be out of date */
    SOURCE_COUNTS_VERSIONS, /* without delete markers. From Ceph's index */
};

struct source_count {
    bool is_minio; /* the caller sets it if it knows that already */
    enum source_count_unit unit;
    uint64_t number;
};

/* Fails only if the source is unavailable. */
MUST_CHECK enum errc source_count_read(struct remote *source, struct slice bucket, struct source_count *count, struct error *e);

#endif
