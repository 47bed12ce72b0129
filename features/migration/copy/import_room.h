/*
 * import_room - keeps a job whose source is on this server's own disks from filling them.
 *
 * Like a rewrite, it leaves DISK_LOW_PERCENT of each disk to clients. One that frees the originals gets its room back, so it may go
 * further. A key claims the room for all its versions before it begins, or the lanes could use it up together and none would finish.
 */
#ifndef FEATURES_MIGRATION_COPY_IMPORT_ROOM_H
#define FEATURES_MIGRATION_COPY_IMPORT_ROOM_H

#include "features/migration/copy/key_match.h"

#define IMPORT_ROOM_FREEING_PERCENT 7 /* the disk's reserve is 5 */

/* The caller sets the first two, and zeroes the rest. */
struct room_claim {
    const struct key_match *match;
    bool frees;

    bool is_held; /* false after a step that succeeded: no freeing that is under way will make room for this key */
    uint64_t bytes;
    uint64_t alone_since_ns; /* no other key has been seen with a claim since; 0: it has not failed yet */
};

/* A lane_step for a struct room_claim. */
MUST_CHECK enum errc import_room_claim(struct copy_lane *lane, void *data);
void import_room_release(struct copy_lane *lane, struct room_claim *claim);

#endif
