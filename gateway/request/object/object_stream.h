/*
 * object_stream - data of an object or a part as the body of an answer.
 *
 *   pin -> (metadata are asked) -> pin_at -> send: READING <-> SENDING -> the request ends
 *
 * The head is sent with the first bytes in hand, so that data that can't be had is still a 503; after it the only way out is to cut the
 * connection. The session pins the index of the answer until the reader has taken over, so that nothing that it needs is freed meanwhile.
 *
 * Thread: the request's loop.  Memory: part of the request's state; close it with the request.
 */
#ifndef GATEWAY_REQUEST_OBJECT_OBJECT_STREAM_H
#define GATEWAY_REQUEST_OBJECT_OBJECT_STREAM_H

#include "gateway/data/object_reader.h"
#include "gateway/request/handler_request.h"
#include "gateway/request/object/request_seal.h"
#include "gateway/s3/s3_range.h"

#define OBJECT_STREAM_CHECK_MS 1000 /* of somebody who takes bytes slowly */

/* For an object that is only a section of the response. */
struct object_section {
    struct slice preamble;      /* sent with the first bytes, and not at all if they cannot be read */
    uint32_t crc;               /* the CRC-32 of the object's bytes so far */
    request_step *finish, *cut; /* instead of request_finish() and request_cut() */
};

struct object_stream {
    struct request *request;     /* set by the caller, the rest zero */
    struct request_seal seal;    /* read, opened and unpacked by the caller */
    struct object_section *section; /* set by the caller; NULL: the object is the whole response */

    struct session_read pin;
    bool pinned;
    struct object_reader *reader;
    struct migration_download *download; /* instead of a reader, if the object is at the source of a migration */
    request_step *start;         /* sends the head */
    uint64_t length;
    bool reading;                /* on_ready is due */
    bool writing;                /* on_written is due */
    bool at_end;                 /* everything has been given to HTTP, or will be by the write under way */
    bool started;                /* the head is out */
    uint64_t sent;
    struct http_part unpaid;     /* the reader's, with its reference: waits for the caller's rate */
    struct timer check_timer;    /* while a reader is open */
    uint64_t acked;              /* at the last check */
    unsigned slow_checks;        /* in a row */
};

void object_stream_pin(struct object_stream *stream);
/* Of an answer; nothing where there is no pin. */
void object_stream_pin_at(struct object_stream *stream, uint64_t index);
void object_stream_unpin(struct object_stream *stream);
/*
 * Answers the request with the bytes that `reply` has or names.
 *
 * more    how to ask for what lies beyond it (object_reader.h); copied
 * range   not empty; as the extents count
 * start   sends the head, once: at the first bytes. NULL for a section
 */
void object_stream_send(struct object_stream *stream, const struct meta_object_reply *reply, const struct meta_query *more,
                        const struct s3_range *range, request_step *start);
void object_stream_close(struct object_stream *stream);

/* ---- for a handler that takes the bytes itself ---- */

/* Instead of object_stream_send(), of data that are not inline. on_ready: as in object_reader.h. */
void object_stream_open(struct object_stream *stream, const struct meta_object_reply *reply, const struct meta_query *more,
                        const struct s3_range *range, void (*on_ready)(void *data), void *data);
bool object_stream_is_open(const struct object_stream *stream);
/* Like object_reader_next(). */
MUST_CHECK enum errc object_stream_next(struct object_stream *stream, struct slice *ret_bytes, struct buffer **ret_buffer);
/* The reader has failed: the request ends. */
void object_stream_fail(struct object_stream *stream, enum errc code);
/* Asked every OBJECT_STREAM_CHECK_MS, with the bytes taken so far and whether more are at hand. True: its memory is needed, end it. */
bool object_stream_hinders(struct object_stream *stream, bool is_waiting, uint64_t taken);

/* What requests for data have in common: x-amz-checksum-mode, InvalidRequest; and the answer to a Range that can't be had. */
MUST_CHECK enum s3_error request_checksum_mode_read(struct request *r, bool *ret_enabled);
void request_range_refuse(struct request *r, struct slice range_text, uint64_t size);

#endif
