/*
 * request_seal - the encryption of one object or upload that a request works on: from its headers to the key, and back to headers.
 *
 *   read -> make (what is written)  -> close, close_inline -> headers
 *        -> open (what is there)    -> unpack              -> headers
 *
 * make and open run `next`, now or later, or answer the request. An object that is not sealed passes all steps untouched.
 * Thread: the request's loop.  Memory: part of the handler's state, zero at first; keys are wiped with the request.
 */
#ifndef GATEWAY_REQUEST_OBJECT_REQUEST_SEAL_H
#define GATEWAY_REQUEST_OBJECT_REQUEST_SEAL_H

#include "gateway/keys/key_task.h"
#include "gateway/request/handler_request.h"

struct request_seal {
    struct s3_encryption asked;
    struct key_wrap wrap;       /* mode NONE: the object is not sealed */
    const struct meta_bucket *bucket; /* of the object; NULL: the request's */
    struct seal_work *work;     /* NULL until a key is needed */
    struct request_seal *older; /* r->seals */
};

enum seal_use {
    SEAL_BYTES,    /* they are read: the caller needs kms:Decrypt */
    SEAL_RECORD,   /* only headers and sizes are: he does not */
    SEAL_PART,     /* a part is added: as BYTES, and the headers of Create may be repeated */
    SEAL_UPLOAD,   /* nothing is opened; what the request says must be true of the upload */
};

MUST_CHECK enum s3_error request_seal_read(struct request *r, struct request_seal *seal, bool is_source);
/* For a new object or upload of r->bucket. */
void request_seal_make(struct request *r, struct request_seal *seal, request_step *next);
/* user_metadata: of the version or upload; borrowed until the request ends. */
void request_seal_open(struct request *r, struct request_seal *seal, struct slice user_metadata, enum seal_use use, request_step *next);
/* After open: seal->wrap becomes another, as `asked` says. */
void request_seal_rewrap(struct request *r, struct request_seal *seal, const struct s3_encryption *asked, request_step *next);
/* Runs `next` if the cluster can seal objects; else 501. */
void request_seal_probe(struct request *r, request_step *next);

/* NULL: not sealed. */
const struct object_seal *request_seal_of(const struct request_seal *seal);
static inline const struct object_key *request_seal_key(const struct request_seal *seal)
{
    const struct object_seal *of = request_seal_of(seal);
    return of != NULL ? &of->key : NULL;
}
/* After open, of an answer about the same version (envelope_open). False: the request is answered. */
MUST_CHECK bool request_seal_unpack(struct request *r, struct request_seal *seal, struct meta_object_reply *reply);
/* After make, as envelope_close(), with the tags, and envelope_close_inline(). */
void request_seal_close(struct request *r, const struct request_seal *seal, struct meta_body *body, struct meta_attributes *attributes);
void request_seal_close_inline(struct request *r, const struct request_seal *seal, struct meta_body *body);
/* Tags as they are to be stored with a version of r->bucket that is sealed. */
struct slice request_tags_close(struct request *r, struct slice tags);

void request_seal_headers(struct request *r, const struct request_seal *seal);
/* Answers 500: a key or a tag of the object does not hold. */
void request_seal_fail_damaged(struct request *r);
enum s3_error request_seal_error(enum key_status status); /* not OK */
void request_seals_done(struct request *r); /* with the request */

#endif
