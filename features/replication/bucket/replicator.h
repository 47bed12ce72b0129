/*
 * replicator - works off what waits for one remote, while this process has its duty: a turn for each destination, one after the other.
 *
 * Thread: the shop's executor; a turn has a thread of its own, and its lanes have theirs.
 */
#ifndef FEATURES_REPLICATION_BUCKET_REPLICATOR_H
#define FEATURES_REPLICATION_BUCKET_REPLICATOR_H

#include "features/journal/trade.h"

extern const struct trade replicator_trade; /* a place of its backlog is bucket id * META_SLOTS + slot */

#endif
