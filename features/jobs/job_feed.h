/*
 * job_feed - for a kind that finds and processes its rows by itself, on its own threads. Each "page" hands in what is finished.
 * Such a job has one range.
 */
#ifndef FEATURES_JOBS_JOB_FEED_H
#define FEATURES_JOBS_JOB_FEED_H

#include "features/jobs/job_kind.h"

#define JOB_FINDINGS_TALLY_COUNT 12

/* The results of some rows. Zeroed at first. Thread: any. */
struct job_findings {
    struct job_counts counts;
    uint64_t passed_bytes;      /* as in struct job_outlook */
    struct enc failures, notes; /* lines of the report */
    uint64_t tally[JOB_FINDINGS_TALLY_COUNT]; /* is added to job_tally() */
};

struct job_finding {
    struct slice bucket, key, version_id;
    uint64_t size;
    bool is_seen; /* it counts towards the job's total */
    enum job_result result;
    const char *reason; /* NULL: it gets no line in the report */
};

void job_findings_add(struct job_findings *findings, const struct job_finding *finding);
void job_findings_move(struct job_findings *to, struct job_findings *from);
void job_findings_clear(struct job_findings *findings);

struct job_feed {
    struct job_findings findings;
    struct enc key; /* all keys up to this one are finished; empty: as before */
    bool is_last;
    bool is_idle; /* nothing is under way, so the range may be given back */
};

/* The rest runs on the worker's executor. The position and outlook from which the run starts: */
const struct job_range *job_feed_range(const struct job_run *run);
/* Once for each page. Empties the feed. The outlook's texts are borrowed until the next page, and its passed_bytes is ignored. */
void job_feed_take(struct job_run *job, struct job_feed *feed, const struct job_outlook *outlook);
/* Other jobs may be waiting for this worker, so the kind should become idle. */
bool job_feed_should_leave(const struct job_run *run);

#endif
