/*
 * s3_link - one signed request after another to any S3 service, over a connection that is kept; bodies may be streamed (libcurl).
 *
 * Path style. Nothing is tried twice, no redirect is followed and no proxy of the environment is used. Blocks. Thread: one at a time.
 */
#ifndef REMOTE_S3_LINK_H
#define REMOTE_S3_LINK_H

#include "common/base/arena.h"
#include "common/base/codec.h"
#include "common/base/error.h"
#include "gateway/s3/s3_request.h"

#include <stdatomic.h>
#include <sys/socket.h>

#define S3_CALL_HEADERS_MAX 128

struct s3_link;

struct s3_link_config {
    const char *endpoint;        /* http[s]://HOST[:PORT] */
    const char *region, *access_key, *secret_key;
    const char *ca_file;         /* NULL: the system's */
    uint32_t timeout_ms;         /* to connect, and without a byte in either direction */
    const atomic_bool *stops;    /* set: calls end within a second */
    bool (*allows)(const char *ranges, const struct sockaddr *address);
    const char *ranges;
};

struct s3_call {
    const char *method;
    struct enc target;           /* path and query, encoded */
    struct s3_header headers[S3_CALL_HEADERS_MAX];
    size_t header_count;
    struct slice body;           /* signed by its hash; or */
    uint64_t length;             /* so many bytes of `read`, which some header must vouch for */
    size_t (*read)(void *data, uint8_t *bytes, size_t most); /* 0: it has failed */
    void *data;
    bool outlasts_stop;          /* by two seconds: it tidies up */
    struct arena arena;          /* for whatever is to live as long as the call */

    long status;                 /* of the answer */
    struct enc answer;           /* its body */
    struct enc answer_headers;
};

struct s3_link *s3_link_create(const struct s3_link_config *config); /* borrows it */
void s3_link_destroy(struct s3_link *link);                          /* NULL is fine */

/* key may be empty. */
void s3_call_init(struct s3_call *call, const char *method, struct slice bucket, struct slice key);
void s3_call_param(struct s3_call *call, const char *name, struct slice value);
void s3_call_header(struct s3_call *call, const char *name, struct slice value); /* both are copied */
/* OK: an answer has come, whatever its status. UNAVAILABLE; CANCELED: it stops, or `read` failed; LIMIT: too many headers. */
MUST_CHECK enum errc s3_call_run(struct s3_link *link, struct s3_call *call, struct error *e);
struct slice s3_call_answer_header(const struct s3_call *call, const char *name); /* empty: none */
/* The text of the first element of that name, as it stands there: enough for codes, ids and messages. */
struct slice s3_call_answer_text(const struct s3_call *call, const char *element);
void s3_call_end(struct s3_call *call);

#endif
