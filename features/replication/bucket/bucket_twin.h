/*
 * bucket_twin - tells a rule's destination from a bucket of the same name at another remote.
 *
 * Two addresses may lead to one store, so only the buckets' answers count. It only reads. Thread: a lane's.
 */
#ifndef FEATURES_REPLICATION_BUCKET_BUCKET_TWIN_H
#define FEATURES_REPLICATION_BUCKET_BUCKET_TWIN_H

#include "features/replication/bucket/lane.h"

/* False also if there is no proof. `known_key` is one that the bucket at `remote` should have, or is empty. */
bool bucket_twin_differs(struct lane *lane, struct slice remote, struct slice known_key);

#endif
