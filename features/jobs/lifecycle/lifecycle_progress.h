/*
 * lifecycle_progress - the bytes of a bucket's row of kind LIFECYCLE (docs/formats/jobs.md): its newest pass, and what each rule has done.
 *
 * Each change of the rules begins it anew. Pure; thread: any.
 */
#ifndef FEATURES_JOBS_LIFECYCLE_LIFECYCLE_PROGRESS_H
#define FEATURES_JOBS_LIFECYCLE_LIFECYCLE_PROGRESS_H

#include "common/base/arena.h"
#include "common/base/codec.h"
#include "common/base/error.h"

#define LIFECYCLE_RULES_MAX 1000 /* of a document */

/* What is counted for each rule. The first four add up over all passes, the others are of the newest. */
enum lifecycle_count {
    LIFECYCLE_REMOVED,       /* versions, markers and uploads; a delete marker that came on top counts, too */
    LIFECYCLE_REMOVED_BYTES, /* of the versions that went for good */
    LIFECYCLE_MOVED,         /* to another class */
    LIFECYCLE_MOVED_BYTES,
    LIFECYCLE_LOCKED,        /* versions that it may not touch */
    LIFECYCLE_FAILED,        /* that it could not move or remove: the job says why */
    LIFECYCLE_COUNTS,
};

struct lifecycle_progress {
    bool moves;              /* transitions act: the rules were put or begun at level 5 or later */
    uint64_t job;            /* of the newest pass; 0: none */
    uint64_t day_ms;         /* beginning of the day on which that began; 0: there was none */
    bool done;
    uint64_t began_ms, ended_ms; /* of the pass; the rules' clock */
    uint32_t rule_count;     /* by their places in the document */
    uint64_t (*counts)[LIFECYCLE_COUNTS];
};

void lifecycle_progress_encode(struct enc *enc, const struct lifecycle_progress *in);
/* `counts` has room for LIFECYCLE_RULES_MAX, all zero behind rule_count; so also after CORRUPT, which leaves nothing else. FORMAT: of a
 * newer release; LIMIT: the arena is full. */
MUST_CHECK enum errc lifecycle_progress_decode(struct slice bytes, struct arena *arena, struct lifecycle_progress *ret);

#endif
