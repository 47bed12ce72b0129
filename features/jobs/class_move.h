/*
 * class_move - an act that takes a version to another storage class: each reference that is in another code or place is copied,
 * then its row names the class. One that is broken off goes on behind what is done. Sealed bytes move as they are, and need no key.
 * A local copy is compressed if its source is, or if the bucket compresses.
 *
 *   ASKED (from an offset on) -> REWRITTEN or SENT (job_tier.h) -> MOVED -> ASKED ... -> NAMED
 *
 * Thread: the worker's executor.
 */
#ifndef FEATURES_JOBS_CLASS_MOVE_H
#define FEATURES_JOBS_CLASS_MOVE_H

#include "common/base/storage_class.h"
#include "features/jobs/job_kind.h"

/* Which code a name stands for in a bucket. */
struct class_codes {
    struct storage_classes own;
    uint8_t bucket_k, bucket_m, bucket_medium;
    bool bucket_compresses;
};
/* In a kind's `open`. */
void class_codes_load(struct job_run *run, uint64_t bucket_id, struct class_codes *codes);

/* STANDARD: what has none. */
struct slice class_of_row(const struct meta_row *row);

struct class_move {
    struct slice name;  /* lives as long as the run */
    struct slice tags;  /* that the version must have when the move begins; empty: any */
    bool only_repacks;  /* the row stays as it is, and so does data that is not in the class */
    size_t place;       /* the caller's */
    uint8_t k, m, medium;               /* class_move's own, like the rest */
    bool follows_bucket;                /* the class has no scheme of its own */
    bool compresses;                    /* the bucket does */
    const struct storage_class *remote; /* NULL: the class is local */
    bool is_repacking;                  /* the last reference leaves a bundle that is mostly dead */
    uint64_t offset, length; /* of the reference that moves */
};
/* The act, whose state is a copy of `move`; NULL: there is none, and the row is counted. */
struct job_act *class_move_begin(struct job_run *run, const struct job_row *row, const struct class_codes *codes, struct class_move move);

#endif
