/*
 * stand_by_compare - finds the versions that a standby site has and this site has not. They were deleted here while the standby was
 * offline for longer than the journal keeps changes. Thread: a lane's.
 */
#ifndef FEATURES_REPLICATION_BUCKET_STAND_BY_COMPARE_H
#define FEATURES_REPLICATION_BUCKET_STAND_BY_COMPARE_H

#include "features/replication/bucket/lane.h"

struct comparison {
    bool is_bucket_deleted; /* its journal says so */
    void (*on_extra)(void *data, struct slice key, const struct item *deletion); /* in the order of the keys */
    void *data;
    /* results */
    bool is_complete; /* the standby has no later keys */
    size_t last_len;  /* otherwise all versions of the keys up to this one were compared */
    uint8_t last[KEY_BYTES_MAX];
};

/* Compares about one page of the standby's keys after `after`. */
enum reason stand_by_compare(struct lane *lane, struct slice after, struct comparison *comparison);

#endif
