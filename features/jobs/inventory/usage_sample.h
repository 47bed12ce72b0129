/*
 * usage_sample - the counters of all buckets, and their sums by account, become the points of this hour; what is gone falls to zero.
 *
 *   ASKED (the rules' clock) -> page by page: ASKED (buckets) -> ASKED (tracked prefixes) -> ASKED (what is stored) -> PUT (what differs)
 *
 * Every page of buckets but the last is compared and put at once, and then forgotten.
 * Nothing is proposed where nothing has changed. A later sample of the same hour takes the place of the earlier one.
 * Thread: the caller's executor.  Memory: one page, and about 200 bytes for each account, tracked prefix and bucket with tiered data.
 */
#ifndef FEATURES_JOBS_INVENTORY_USAGE_SAMPLE_H
#define FEATURES_JOBS_INVENTORY_USAGE_SAMPLE_H

#include "features/service/job_call.h"

/* done once, later. hour: of the points; 0: it has failed. */
void usage_sample_begin(const struct job_caller *caller, void (*done)(void *data, uint32_t hour), void *data);

#endif
