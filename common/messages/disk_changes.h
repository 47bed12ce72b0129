/* disk_changes - the request and reply of DISK_CHANGES, with which gateways follow the disks of a large cluster. */
#ifndef COMMON_MESSAGES_DISK_CHANGES_H
#define COMMON_MESSAGES_DISK_CHANGES_H

#include "common/base/codec.h"
#include "common/base/error.h"
#include "common/base/id.h"

#define DISK_CHANGES_MAX 512 /* a full page may be followed by another */

/* The request. With the number 0, or the epoch of another leader, it asks for all disks. UNAVAILABLE: this is not the leader. */
struct disk_changes_cursor {
    uint64_t epoch, number;
};

struct disk_change {
    struct disk_id disk;
    uint8_t state;                    /* enum disk_state */
    uint64_t total_bytes, free_bytes; /* both 0 if unknown */
};

struct disk_changes {
    struct disk_changes_cursor cursor; /* for the next request */
    uint64_t map_revision;             /* of a map that has all these disks */
    uint32_t count;
    struct disk_change changes[DISK_CHANGES_MAX];
};

/* The decoders return CORRUPT unless the input is exactly one message. */
void disk_changes_cursor_encode(struct enc *enc, const struct disk_changes_cursor *in);
MUST_CHECK enum errc disk_changes_cursor_decode(struct slice bytes, struct disk_changes_cursor *ret);
void disk_changes_encode(struct enc *enc, const struct disk_changes *in);
MUST_CHECK enum errc disk_changes_decode(struct slice bytes, struct disk_changes *ret);

#endif
