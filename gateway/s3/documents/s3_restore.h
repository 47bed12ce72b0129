/*
 * s3_restore - the body of RestoreObject, and when a restored copy expires (S3-SURFACE 4.31). Pure.
 */
#ifndef GATEWAY_S3_DOCUMENTS_S3_RESTORE_H
#define GATEWAY_S3_DOCUMENTS_S3_RESTORE_H

#include "common/base/arena.h"
#include "gateway/s3/s3_error.h"

#define S3_RESTORE_BYTES_MAX (64u << 10)
#define S3_RESTORE_DAYS_MAX  30000

/* What S3 calls the retrieval tier. These values are stored, and a higher one is faster. */
enum s3_restore_speed { S3_RESTORE_BULK, S3_RESTORE_STANDARD, S3_RESTORE_EXPEDITED };

struct s3_restore {
    uint32_t days;
    enum s3_restore_speed speed;
};

/* MalformedXML; InvalidArgument for Days out of range; InvalidRequest without Days; NotImplemented for a SELECT request. */
MUST_CHECK enum s3_error s3_restore_read(struct arena *arena, struct slice body, struct s3_restore *ret, struct s3_error_info *err);
/* The first midnight UTC that is at least `days` away. day_ms is the length of a lifecycle day; 0 means 24 hours. */
uint64_t s3_restore_expiry_ms(uint64_t wall_ms, uint32_t days, uint64_t day_ms);

#endif
