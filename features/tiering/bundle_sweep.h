/*
 * bundle_sweep - one pass over the bundles of a tier that are not live, which takes each as far towards its deletion as is allowed.
 *
 * Thread: the caller's executor.  Memory: one page of rows.
 */
#ifndef FEATURES_TIERING_BUNDLE_SWEEP_H
#define FEATURES_TIERING_BUNDLE_SWEEP_H

#include "common/base/storage_class.h"
#include "features/service/job_call.h"
#include "features/tiering/bundle_keeper.h"
#include "gateway/data/data_store.h"

struct bundle_sweep;

struct bundle_sweep_params {
    struct data_store *store;
    struct job_caller caller;
    struct storage_class class;
    struct bundle_holds holds;
    uint64_t date_ms; /* the present, for the start of a delay; 0: it is not known */
    uint64_t late_put_ms;
    /* Runs once, never inside a call. The sweep is freed before. */
    void (*done)(void *data, uint64_t row_count, bool has_failed);
    void *data;
};

struct bundle_sweep *bundle_sweep_begin(const struct bundle_sweep_params *params);
void bundle_sweep_cancel(struct bundle_sweep *sweep);

#endif
