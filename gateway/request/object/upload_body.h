/*
 * upload_body - the body of a request on its way in: decode, hash, compare, hand on.
 *
 *   http pieces -> aws-chunked decoder (where the mode says so), or that of forms -> length, MD5, SHA-256, checksum
 *               -> object_writer with backpressure, or a bounded document in memory
 *
 *   upload_body_prepare   checks what the head says, before a byte is read (so before 100 Continue)
 *   upload_body_run       reads to the end, then `next`; r->err is set when the body was refused
 *
 * Everything that can be compared is compared before `next` runs without an error: length, Content-MD5,
 * x-amz-content-sha256, chunk signatures, checksum header or trailer. Nothing may be committed otherwise.
 * Thread: the request's loop. MD5 and SHA-256 may be computed later, from the writer's buffers (hash_feed.h).
 * Memory: no copy besides the writer's; pieces are borrowed from the connection.
 */
#ifndef GATEWAY_REQUEST_OBJECT_UPLOAD_BODY_H
#define GATEWAY_REQUEST_OBJECT_UPLOAD_BODY_H

#include "common/base/checksum.h"
#include "common/base/codec.h"
#include "common/base/crypto/hash_lanes.h"
#include "common/base/digest.h"
#include "common/base/env.h"
#include "common/http/http_request.h"
#include "gateway/auth/auth_chunked.h"
#include "gateway/data/object_writer.h"
#include "gateway/s3/s3_form.h"
#include "gateway/s3/s3_headers.h"

#define DOCUMENT_MS 60000 /* every body but an object's is in by then: whoever was let in before it may not be any more */
#define DOCUMENT_BYTES_PER_S 8192  /* a slow line's: for what a document's head declares it has so much longer */

struct request;

struct upload_body {
    /* set by object_post.c before prepare, with length and input: the file of a form, whose end is known when it comes */
    struct s3_form *form;
    uint64_t bytes_min, bytes_max;      /* that its policy allows */

    /* after prepare */
    uint64_t length;                    /* decoded; where it is not known, and for forms: the limit */
    uint64_t slack_bytes;               /* so many fewer may come (object_writer.h) */
    bool length_known;
    bool is_document;                   /* collected in memory */
    bool has_md5;
    bool is_opaque;                     /* no MD5 is made for its ETag */
    bool hides_md5;                     /* its ETag is opaque, though an MD5 may be made to be compared */
    bool has_body;
    uint8_t wanted_md5[MD5_BYTES];
    struct s3_checksum_request wanted;
    enum checksum_kind kind;            /* computed while the body runs; NONE for documents without one */
    enum checksum_kind also_kind;       /* set by the handler before run: computed besides `kind`; NONE: no */
    size_t (*sink)(struct request *r, struct slice bytes); /* likewise: gets the bytes in a writer's place, as object_writer_push() */
    bool sink_is_over;                  /* set by that: nothing more is read or compared */

    /* after run without an error */
    uint64_t seen_bytes;
    uint8_t md5[MD5_BYTES];             /* is_opaque: the bytes that stand for it */
    struct checksum_value checksum;     /* kind NONE when none was computed */
    struct checksum_value also;         /* kind NONE when `also_kind` was NONE or equal to `kind` */
    struct slice document;              /* is_document: the bytes, until the request ends */

    /* its own */
    struct object_writer *writer;       /* the handler's, NULL for documents */
    struct enc collected;
    struct hash_feed *feed;             /* filled by the writer; NULL if everything is hashed inline */
    struct hash_stream md5_stream;
    bool hashing; /* all bytes are here, the feed is not done with them */
    struct digest sha_digest;
    bool hashes_sha;
    uint8_t sha[SHA256_BYTES];          /* hashes_sha: at the end */
    struct checksum sum, also_sum;      /* not used for what one of the digests above is */
    struct auth_chunked chunked;
    bool is_chunked;
    struct slice input;                 /* rest of the current piece, still encoded */
    struct slice unpaid;                /* what follows that in the piece, and waits for the caller's rate */
    struct slice payload;               /* decoded, not yet taken by the writer */
    bool at_end;                        /* the current piece was the last */
    bool waiting;                       /* for the writer's on_ready */
    void (*next)(struct request *r);
};

/* An object or part of at most `bytes_max` bytes. kind_default: what to compute when the client declares none.
 * Errors: MissingContentLength, EntityTooLarge, InvalidDigest, and those of s3_checksum_request_read(). */
MUST_CHECK enum s3_error upload_body_prepare(struct request *r, uint64_t bytes_max, enum checksum_kind kind_default);
/* A document of at most `bytes_max` bytes. Also MaxMessageLengthExceeded; InvalidRequest where
 * `needs_integrity` and neither Content-MD5 nor a checksum is there. */
MUST_CHECK enum s3_error upload_body_prepare_document(struct request *r, uint64_t bytes_max, bool needs_integrity);
/* After prepare: the ETag is to tell nothing about the bytes. */
void upload_body_hide_md5(struct upload_body *body);
/* After prepare: so many bytes will come, or more. */
static inline uint64_t upload_body_least_bytes(const struct upload_body *body)
{
    return body->length > body->slack_bytes ? body->length - body->slack_bytes : 0;
}
/* writer: exactly `length` bytes are pushed unless an error ends it; on_ready of the writer must be
 * upload_body_writer_ready with the request as data. */
void upload_body_run(struct request *r, struct object_writer *writer, void (*next)(struct request *r));
void upload_body_writer_ready(void *data);
/* For a request that says it has no body: is x-amz-content-sha256 the hash of nothing? XAmzContentSHA256Mismatch. */
MUST_CHECK enum s3_error upload_body_check_empty(struct request *r);
void upload_body_done(struct upload_body *body);

#endif
