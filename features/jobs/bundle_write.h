/*
 * bundle_write - stores one bundle at its tier and verifies it there (features/tiering/README.md, "Moving data").
 *
 *   begin: the row is opened -> PUT -> read back -> on_stored;  the caller moves versions into it;  close -> on_closed
 *
 * Thread: the worker's executor.  Memory: the caller's struct, which must stay until on_closed.
 */
#ifndef FEATURES_JOBS_BUNDLE_WRITE_H
#define FEATURES_JOBS_BUNDLE_WRITE_H

#include "features/jobs/job_kind.h"
#include "gateway/data/tier_io.h"

enum bundle_outcome {
    BUNDLE_STORED,
    BUNDLE_NO_TIER,       /* the class was removed */
    BUNDLE_REMOTE_FAILED, /* remote.error has the cause */
    BUNDLE_INTERRUPTED,   /* it was canceled, or its row could not be opened */
};

struct bundle_write {
    struct job_shop *shop;
    uint64_t tier, bucket_id;
    struct extent_id id;
    struct slice bytes; /* borrowed until on_stored */
    void (*on_stored)(struct bundle_write *write, enum bundle_outcome outcome);
    void (*on_closed)(struct bundle_write *write);

    /* The rest starts as zero. */
    struct meta_call call;
    struct tier_call remote;
    struct timer retry;
    unsigned failure_count;
    bool is_canceled;
    bool is_unsure; /* a PUT has failed, and may still arrive */
};

void bundle_write_begin(struct bundle_write *write);
/* Before on_stored, which then follows soon. */
void bundle_write_cancel(struct bundle_write *write);
/* After on_stored, whatever its outcome. */
void bundle_write_close(struct bundle_write *write);

#endif
