/*
 * source_stream - a range of one version's bytes for a lane, which blocks for them, no faster than its remote's bandwidth.
 *
 * Thread: the lane's; the reader lives on the shop's executor.
 */
#ifndef SERVER_REPLICATION_SOURCE_STREAM_H
#define SERVER_REPLICATION_SOURCE_STREAM_H

#include "server/replication/lane.h"
#include "server/wait.h"

/* The caller sets the first three, and zeroes the rest. */
struct source_stream {
    struct lane *lane;
    uint64_t at, end;             /* in lane_version() */
    enum reason reason;           /* why it has failed */
    bool is_gone;                 /* likewise: the version was deleted */

    struct job_call call;
    struct session_read pin;
    struct object_reader *reader;
    struct slice held;
    struct buffer *buffer;
    struct task task;
    struct waiter waiter;
};

size_t source_stream_read(void *stream, uint8_t *bytes, size_t most); /* as s3_call.read */
void source_stream_close(struct source_stream *stream);

#endif
