/*
 * source_stream - a range of one version's bytes for a lane, which blocks for them, no faster than its remote's bandwidth.
 *
 * Thread: the lane's; the reader lives on the shop's executor.
 */
#ifndef FEATURES_REPLICATION_BUCKET_SOURCE_STREAM_H
#define FEATURES_REPLICATION_BUCKET_SOURCE_STREAM_H

#include "features/replication/bucket/lane.h"
#include "features/service/wait.h"
#include "gateway/data/object_reader.h"
#include "gateway/handlers/replica_parcel.h"

/* The caller sets the first four, and zeroes the rest. */
struct source_stream {
    struct lane *lane;
    uint64_t at, end;             /* in lane_version() */
    const struct object_seal *seal; /* NULL: it is not to be opened */
    enum reason reason;           /* why it has failed */
    bool is_gone;                 /* likewise: the version was deleted */

    struct meta_call call;
    struct object_reader_params source; /* where its bytes are */
    struct session_read pin;
    struct object_reader *reader;
    struct slice held;
    struct buffer *buffer;
    struct task task;
    struct waiter waiter;
};

/* Before the first read: the bytes come as they are stored, those of so many pieces, and at and end count these. */
uint32_t source_stream_begin_stored(struct source_stream *stream, struct parcel_piece ret_pieces[EXTENT_REFS_MAX]);
size_t source_stream_read(void *stream, uint8_t *bytes, size_t most); /* as s3_call.read */
/* Reads all of it, without using the bandwidth. False: it has failed, or the remote stops. */
bool source_stream_md5(struct source_stream *stream, uint8_t ret_md5[MD5_BYTES]);
void source_stream_close(struct source_stream *stream);

#endif
