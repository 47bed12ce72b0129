/*
 * parcel_call - a request whose body is a parcel (gateway/handlers/replica_parcel.h): bytes of lane_version() as they are stored.
 *
 * Thread: the lane's, which blocks.
 */
#ifndef FEATURES_REPLICATION_BUCKET_PARCEL_CALL_H
#define FEATURES_REPLICATION_BUCKET_PARCEL_CALL_H

#include "features/replication/bucket/source_stream.h"
#include "gateway/handlers/replica_parcel.h"

/* As lane_call(). label: all but its pieces, which are those of the stream's range. The stream is the caller's to close. */
enum reason parcel_call_run(struct s3_call *call, struct parcel_label label, struct source_stream *stream);

#endif
