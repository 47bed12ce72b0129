/*
 * bundle_collector - deletes dead and abandoned bundles from their tiers (features/tiering/README.md, "Deleting data").
 *
 * The leader runs it; two at a time would do no harm. Each tier has its own sweep, so a remote that hangs holds up no other.
 * Thread: its executor (serial).
 */
#ifndef FEATURES_TIERING_BUNDLE_COLLECTOR_H
#define FEATURES_TIERING_BUNDLE_COLLECTOR_H

#include "gateway/data/data_store.h"

struct bundle_collector;

struct bundle_collector_config {
    struct data_store *store;
    struct executor *executor;
    bool (*may)(void *data); /* this process leads, and the cluster is at META_TIER_LEVEL */
    void *may_data;
    uint64_t late_put_ms; /* how long after its writer gave up a PUT may still arrive at a remote */
};

struct bundle_collector *bundle_collector_start(const struct bundle_collector_config *config);
/* The collector is freed before `done` runs. */
void bundle_collector_stop(struct bundle_collector *collector, void (*done)(void *data), void *data);
/* How often it has looked at all dead bundles of some tier. Any thread. */
uint64_t bundle_collector_sweeps(const struct bundle_collector *collector);

#endif
