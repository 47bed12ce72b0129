/* disk_listing - the buckets on MinIO's drives, and one page of a bucket's objects or versions. Blocks. */
#ifndef FEATURES_MIGRATION_DISKS_DISK_LISTING_H
#define FEATURES_MIGRATION_DISKS_DISK_LISTING_H

#include "features/migration/disks/minio_drives.h"
#include "features/remote/remote_listing.h"

#include <jansson.h>

/* NOT_FOUND. UNAVAILABLE: the drives that are there cannot tell. */
MUST_CHECK enum errc disk_bucket_find(const struct drive_view *view, struct slice bucket, struct error *e);
MUST_CHECK enum errc disk_buckets_list(const struct drive_view *view, json_t *names, struct error *e); /* appends to the array */

/*
 * A key that cannot be read appears as an empty null version, whose GET fails. If a missing drive is the cause, that is so only for a
 * job, and otherwise the page is UNAVAILABLE.
 */
MUST_CHECK enum errc disk_listing_read(const struct drive_view *view, const struct remote_listing *listing, bool is_job,
                                       struct arena *arena, struct remote_page *ret, struct error *e);

#endif
