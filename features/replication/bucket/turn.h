/*
 * turn - one destination of one bucket gets a page of its journal, and a page of its walk (README.md).
 *
 * Thread: the replicator's driver, which blocks; its lanes run meanwhile.
 */
#ifndef FEATURES_REPLICATION_BUCKET_TURN_H
#define FEATURES_REPLICATION_BUCKET_TURN_H

#include "features/replication/bucket/lane.h"

/* What a replicator remembers of a destination between turns. Zeroed at first. */
struct habit {
    bool is_smooth;           /* as in struct errand */
    bool is_probed, is_cairn; /* the bucket there was looked at, and nothing has failed since */
    unsigned strikes;         /* turns in a row that got nothing done, though the bucket there answered */
};

enum turn_end {
    TURN_THROUGH,             /* nothing waits */
    TURN_MORE,
    TURN_IDLE,                /* nothing but a retry, later */
    TURN_WAITS,               /* for `reason` */
};

struct turn {
    struct partner *partner;
    struct executor *threads;
    struct lane *lanes; /* partner->lane_count of them */
    uint64_t bucket_id;
    unsigned slot;
    struct habit habit;

    /* set by turn_run() */
    enum turn_end end;
    enum reason reason;
    char problem[ERROR_TEXT_BYTES];
    uint64_t copied, copied_bytes, passed_over;
};

void turn_run(struct turn *turn);

#endif
