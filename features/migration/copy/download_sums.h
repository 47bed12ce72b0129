/*
 * download_sums - checks a download of a whole object against what the source states about it, without storing it. Pure.
 */
#ifndef FEATURES_MIGRATION_COPY_DOWNLOAD_SUMS_H
#define FEATURES_MIGRATION_COPY_DOWNLOAD_SUMS_H

#include "features/migration/source/source_object.h"

struct download_sums {
    struct source_object object;
    struct checksum md5, checksum; /* kind NONE: it is not computed */
};

/* `object` is the answer to the GET, whose texts are borrowed. Nothing is known about a range, or about sums over parts. */
void download_sums_init(struct download_sums *sums, const struct source_object *object);
void download_sums_add(struct download_sums *sums, struct slice bytes);
/* After the last bytes. CORRUPT. */
MUST_CHECK enum errc download_sums_check(struct download_sums *sums, struct error *e);
void download_sums_done(struct download_sums *sums); /* a zeroed one is fine */

#endif
