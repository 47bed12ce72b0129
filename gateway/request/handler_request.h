/*
 * handler_request - one S3 request on its way through a handler: state, memory, and the ways to answer.
 *
 * A handler is a chain of functions, one for each state; each file draws its chain. A state function
 * runs to completion on the request's loop and ends in exactly one of:
 *   request_query / request_propose   suspend until metadata answers, then `next` runs
 *   upload_body_run                   suspend until the body is in, then `next` runs
 *   a pause of its own with request_hold() ... request_resume()
 *   request_reply* / request_fail*    the answer; the request is over
 *
 * When the client leaves while something is pending, `next` still runs (with request_gone() true where
 * it matters): a commit that is under way is waited for, so that its extents are kept or freed rightly.
 *
 * Thread: the request's loop.
 * Memory: `arena` (HTTP's, 256 KiB) for what is small; `scratch` (bounded by REQUEST_SCRATCH_BYTES) for
 * documents, listings and decoded answers. Both end with the request.
 */
#ifndef GATEWAY_REQUEST_HANDLER_REQUEST_H
#define GATEWAY_REQUEST_HANDLER_REQUEST_H

#include "gateway/request/access/access_check.h"
#include "gateway/request/access/gate.h"
#include "gateway/request/access/request_rate.h"
#include "gateway/request/handlers.h"
#include "gateway/request/listing_turns.h"
#include "gateway/request/object/upload_body.h"
#include "gateway/request/overload.h"
#include "gateway/request/request_memory.h"
#include "gateway/request/request_meter.h"
#include "gateway/request/request_offload.h"
#include "gateway/request/request_record.h"
#include "gateway/s3/s3_condition.h"
#include "gateway/s3/s3_headers.h"
#include "gateway/s3/s3_result.h"
#include "gateway/s3/version_id.h"

#include "common/base/crypto/block_cipher.h"
#include "common/base/list.h"

#include <stdatomic.h>

#define REQUEST_SCRATCH_BYTES (48u << 20) /* a Complete of 10,000 parts: body 4 MiB and some structs for each part */
#define REQUEST_ID_BYTES 16
#define REQUEST_HOST_ID_BYTES 64

struct quota_check;
struct replica_request;
struct request_accounts;
struct request_seal;
struct s3_document;
struct site;
struct s3_xml_node;
struct request;
typedef void request_step(struct request *r);

/* A metadata call of a request; lives in its scratch arena, released with it. */
struct request_call {
    struct meta_op op;
    struct request *request;
    request_step *next;
    struct request_call *older;
    struct task again;             /* hands out an answer that was here before it was asked for */
    bool pending;
    bool is_foreseen;              /* and not handed out yet: foresight.h */
    uint64_t asked_ns;             /* 0: not the request's first of its kind */
    struct slice stored_tags;      /* of the object or upload in its answer, before they were decrypted */
};

struct request {
    struct gateway *gateway;
    struct http_request *http;
    struct arena *arena;
    struct arena scratch;
    const struct s3_request *as_signed; /* NULL: `s3` still has the headers that were sent */
    struct executor *executor;
    struct request *parent; /* NULL unless this is a subrequest (subrequest.h), which must not read from `http` or write to it */
    uint64_t started_ns;

    struct gate gate;
    request_step *admitted_next;
    struct request_offload offload;
    struct listing_turn listing_turn;

    struct s3_request s3;
    enum s3_error parsed;          /* what the parser said; told only to those who are known */
    struct s3_error_info parse_error;
    struct auth_result auth;
    struct s3_error_info err;      /* set by whoever refuses; request_fail() sends it */
    const char *cause;             /* in scratch: what the inside said of a failure, for the log; NULL: nothing */
    uint64_t wall_ms;              /* one time for the whole request */
    char id[REQUEST_ID_BYTES + 1];
    char host_id[REQUEST_HOST_ID_BYTES + 1];
    struct span_context span, span_parent; /* request_span.h */

    struct meta_bucket bucket;     /* after the bucket check, where the operation wants it; `objects` and `bytes` are not valid */
    struct request_accounts *accounts; /* request_accounts.c's own */

    struct access_check access;    /* of the operation (access_check.h) */
    struct access_check *checking; /* the one under way */
    struct access_held *held;
    request_step *access_next;
    struct arena values;           /* of condition keys, during a decision */
    struct s3_param *sent_tags;    /* that conditions may ask for, once somebody has; NULL: nobody yet */
    size_t sent_tag_count;
    const struct access_document *sent; /* what conditions may ask about the body; NULL: not read yet */
    enum s3_error body_error;           /* of a body where none belongs; answered after the authorisation */

    uint8_t class_k, class_m;      /* code of what is written: write_class_ask() sets it */
    uint8_t class_medium;          /* likewise */
    struct slice class_name;       /* write_class's own, with the two below */
    bool class_must_exist;
    request_step *class_next;

    struct quota_check *quota;     /* quota_check.c's own */
    struct request_seal *seals;    /* request_seal.c's own */
    struct replica_request *replica; /* NULL: it brings none */

    struct site *site;             /* of the website endpoint (website.h); NULL: S3 */
    unsigned status_as;            /* instead of 200 and 206: the page for an error. 0: none */

    const struct s3_xml_node *document; /* document_load()'s answer, and its own state */
    enum errc document_status;
    const struct s3_document *document_type;
    request_step *document_next, *cors_next;
    request_step *transforms_next; /* transform_view.c's own */

    struct request_call *calls;    /* newest first */
    bool asked[OVERLOAD_KINDS];    /* its first question, its first command: overload.h */
    unsigned pending;              /* calls and holds: the request lives while any is out */
    bool replied;                  /* the answer is on its way, or the request was cut */
    atomic_bool gone;              /* the client left */
    bool cut;

    struct http_header *headers;   /* of the answer */
    size_t header_count, header_capacity;
    struct enc out;                /* the document being built */

    struct upload_body body;
    struct request_rate rate;
    struct request_memory memory;
    struct request_meter meter;
    void *state;                   /* the handler's own */
    void (*cleanup)(struct request *r); /* runs once at the end, may be NULL: frees what `state` holds */
    request_step *on_failure;           /* if set, request_fail() runs this instead of answering (inner_get.h) */

    unsigned status;

    /* for its record */
    struct record_subject *subjects; /* besides its own */
    struct record_subject *kept;   /* its own, where that is not the last that it worked on */
    size_t kept_header_count;
    unsigned record_number; /* 0, except during an inner_get and in a subrequest */
    uint64_t sent_bytes;
    uint64_t read_ns, head_ns;     /* the end of its body, the head of a streamed answer; 0: none */
    bool has_written_size;
    uint64_t written_size;         /* of what it makes, where that is not its body */
};

/* What an operation needs, and where it starts. */
struct handler {
    enum s3_operation operation;
    request_step *start;
    bool wants_bucket;             /* look the bucket up first; r->bucket is then filled, and the operation authorised. False of
                                      a bucket's or object's operation: the handler calls access_object_read() */
    bool takes_body;               /* else a body is UnexpectedContent */
};
/* Looks the request's bucket up, and authorises the operation on it; `next` runs with r->bucket, or the request is refused. */
void request_bucket(struct request *r, request_step *next);
/* Reads the prepared document of a change to the bucket, then does all of that again: the body can take its time, and the bucket's policy
 * and public access block are others by then, or the name another bucket's. `next` runs with a body that is whole. */
void request_bucket_document(struct request *r, request_step *next);

/* ---- life ---- */

void request_hold(struct request *r);   /* something will call back */
void request_resume(struct request *r); /* it has called: first thing in the callback */
static inline bool request_gone(const struct request *r)
{
    return r->gone;
}
/* Zeroed memory of the scratch arena; bounded by the callers, so that it never fails. */
void *request_zalloc(struct request *r, size_t bytes);
/* For sizes that the client decides: NULL when the arena is full. */
void *request_try_zalloc(struct request *r, size_t bytes);

/* ---- metadata ---- */

/* `next` runs later with the answer in the returned call (also r->calls). The message is encoded before this
 * returns. A status other than OK reaches `next` too: request_call_failed() answers it. */
struct request_call *request_query(struct request *r, const struct meta_query *query, request_step *next);
struct request_call *request_propose(struct request *r, const struct meta_command *command, request_step *next);
/* For a handler with ops of its own. In a bucket that has a journal the command says who asked; it carries r->replica. */
void request_command_send(struct request *r, struct meta_op *op, const struct meta_command *command);
/* True, and the request is answered, when the call's status is not OK. */
bool request_call_failed(struct request *r, const struct request_call *call);
/* The proposal says more than the cluster's level, or the voter, knows: nothing has come of it. */
bool request_call_unheard(const struct request_call *call);
/* Asks for the cluster's level. In `next`, request_level_reached() is false, and has answered the request, if it is below `level`. */
void request_level_ask(struct request *r, request_step *next);
bool request_level_reached(struct request *r, unsigned level);
/* False, and the request is answered, when the newest call, a proposal, had another outcome than OK. */
bool request_change_taken(struct request *r);
/* Gives back the newest call's memory of the reply (loops over many calls). */
void request_call_release(struct request *r, struct request_call *call);

/* ---- the answer ---- */

/* Static name; the value is copied. Bytes that would break a header make it a no-op (returns false). */
bool request_header(struct request *r, const char *name, struct slice value);
/* The same for a name that is not static: copied and checked as the value is. */
bool request_header_named(struct request *r, struct slice name, struct slice value);
void request_header_str(struct request *r, const char *name, const char *value);
void request_header_u64(struct request *r, const char *name, uint64_t value);
void request_header_etag(struct request *r, struct slice bare_etag);
void request_header_time(struct request *r, const char *name, uint64_t wall_ms);
void request_header_version(struct request *r, const char *name, const struct meta_row *row);
void request_header_checksum(struct request *r, const struct checksum_value *value); /* nothing for NONE */

void request_reply_empty(struct request *r, unsigned status);
/* r->out, which is of this type. */
void request_reply_document(struct request *r, unsigned status, const char *content_type);
/* r->out as application/xml. */
void request_reply_xml(struct request *r, unsigned status);
void request_reply_json(struct request *r, unsigned status); /* likewise */
/* A head whose body the handler writes itself with http_body_write; end with request_finish(). */
void request_reply_start(struct request *r, unsigned status, uint64_t content_length);
void request_finish(struct request *r); /* ends the body and the request */
void request_cut(struct request *r);    /* after request_reply_start: the stream can't be finished */

/* Why the inside failed, for the log (copied; the first one is kept). */
void request_cause(struct request *r, const char *cause);
void request_cause_errc(struct request *r, enum errc code, const struct error *story);
void request_cause_outcome(struct request *r, enum meta_outcome outcome); /* nothing for what is the client's */

/* Sends r->err (which must be set). */
void request_fail(struct request *r);
/* Sets r->err and sends it. */
void request_fail_with(struct request *r, enum s3_error code, const char *message);
/* The code of an inner layer; `what` (static) is the message of a 503. */
void request_fail_errc(struct request *r, enum errc code, const struct error *story);
/* An outcome other than META_OK; META_QUOTA: that of the newest call. */
void request_fail_outcome(struct request *r, enum meta_outcome outcome);

/* canonical_id empty: the owner of r->bucket. The name of another account than the caller's is there after request_accounts_await(). */
struct s3_owner request_owner(struct request *r, struct slice canonical_id);

/* r->bucket's writes need no MD5 for their ETag (gateway/s3/s3_etag.h); the bytes of a new one in its place. */
bool request_wants_opaque_etag(const struct request *r);
void request_opaque_etag(const struct request *r, uint8_t ret_bytes[MD5_BYTES]);

/* The public version id of a row, as text of the scratch arena. */
struct slice request_version_text(struct request *r, const struct meta_row *row);
void checksum_from_meta(const struct meta_checksum *in, struct checksum_value *ret);
/* `ret` borrows the bytes of `in`. */
struct meta_checksum checksum_to_meta(const struct checksum_value *in);
enum checksum_type checksum_type_from_meta(uint8_t algorithm, uint8_t type);

/* Names whose share the request uses: the caller's account, or all anonymous visitors of the bucket's account. May be empty. */
struct slice request_share_account(const struct request *r);

/* The gateway's, for handlers. */
const struct gateway_config *request_config(const struct request *r);
const struct block_cipher *request_cipher(const struct request *r);
struct data_store *request_store(const struct request *r);

#endif
