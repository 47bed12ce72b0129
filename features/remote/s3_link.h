/*
 * s3_link - the S3 client: one signed request after another to any S3 service, over a connection that is kept. Bodies may be streamed.
 *
 * A PUT of `body` gets a Content-MD5. Whoever streams a body adds its checksum. Blocks. Thread: one at a time.
 */
#ifndef FEATURES_REMOTE_S3_LINK_H
#define FEATURES_REMOTE_S3_LINK_H

#include "common/base/arena.h"
#include "common/base/codec.h"
#include "common/base/digest.h"
#include "common/base/error.h"
#include "features/remote/http/http_client.h"
#include "gateway/s3/s3_request.h"

#include <stdatomic.h>

#define S3_CALL_HEADERS_MAX 128

struct s3_link;

struct s3_link_config {
    const char *endpoint;        /* http[s]://HOST[:PORT] */
    struct aws_keys keys;
    struct http_route route;
    bool is_anonymous; /* requests are not signed */
    bool uses_virtual_hosts;
    bool pays_requests; /* it accepts the charges of Requester Pays buckets */
    enum http_retry retry;
    uint32_t connect_ms;      /* 0: timeout_ms */
    uint32_t timeout_ms;      /* without progress in either direction */
    const atomic_bool *stops; /* set: calls end within a second. May be NULL */
    const atomic_bool *cancels; /* likewise, for a second cause */
};

struct s3_call {
    const char *method;
    struct enc target;           /* path and query, encoded */
    size_t bucket_len;           /* of the name that `target` begins with; 0: it names no bucket */
    struct s3_header headers[S3_CALL_HEADERS_MAX];
    size_t header_count;
    struct slice body;           /* signed by its hash; or */
    uint64_t length;             /* so many bytes of `read`, which some header must vouch for */
    size_t (*read)(void *data, uint8_t *bytes, size_t most); /* 0: it has failed */
    const uint8_t *read_sha256;                              /* these three are as in struct http_call */
    bool (*rewind)(void *data);
    bool (*on_body)(void *data, struct slice bytes);
    void *data;
    const char *result_element, *result_header; /* that a 2xx must have to be a success; NULL: none */
    bool may_trickle;                           /* the service may send white space for minutes */
    bool outlasts_stop;          /* by two seconds: it tidies up */
    struct arena arena;          /* for whatever is to live as long as the call */

    long status;                 /* of the answer */
    uint32_t retry_after_ms;
    struct enc answer;           /* its body */
    struct enc answer_headers;
};

struct s3_link *s3_link_create(const struct s3_link_config *config); /* borrows it */
void s3_link_destroy(struct s3_link *link);                          /* NULL is fine */

/* key may be empty. */
void s3_call_init(struct s3_call *call, const char *method, struct slice bucket, struct slice key);
/* Declares and initializes a call that ends with its scope. */
#define S3_CALL(name, method, bucket, key)                                                                                                 \
    __attribute__((cleanup(s3_call_end))) struct s3_call name;                                                                             \
    s3_call_init(&name, method, bucket, key)
void s3_call_param(struct s3_call *call, const char *name, struct slice value);
void s3_call_header(struct s3_call *call, const char *name, struct slice value); /* both are copied */
void s3_call_md5(struct s3_call *call, const uint8_t md5[MD5_BYTES]);
bool s3_call_has_header(const struct s3_call *call, const char *name_prefix);
/*
 * OK: an answer has come, whatever its status. CORRUPT: a 2xx with neither its result nor an error. UNAVAILABLE: no answer.
 * CANCELED: it stops, or a callback failed. LIMIT: the headers cannot be sent.
 */
MUST_CHECK enum errc s3_call_run(struct s3_link *link, struct s3_call *call, struct error *e);
/*
 * Like s3_call_run() with one attempt and no body, but returns once a 2xx has begun. Its body is then fetched with s3_link_read(), and
 * the call may be ended. The link's next call ends the download.
 */
MUST_CHECK enum errc s3_call_download(struct s3_link *link, struct s3_call *call, struct error *e);
/* The next bytes, valid until the link is used again; empty at the end. UNAVAILABLE, CANCELED. */
MUST_CHECK enum errc s3_link_read(struct s3_link *link, struct slice *ret_bytes, struct error *e);
void s3_link_download_end(struct s3_link *link);
bool s3_call_succeeded(const struct s3_call *call);                               /* a 2xx without an error in its body */
struct slice s3_call_answer_header(const struct s3_call *call, const char *name); /* empty: none */
/* The text of the first element of that name, as it stands there: enough for codes, ids and messages. */
struct slice s3_call_answer_text(const struct s3_call *call, const char *element);
bool s3_call_has_code(const struct s3_call *call, const char *code);
/* A URL with which anyone can make the call, without its headers. NULL if it cannot be signed. The caller frees it. */
char *s3_call_presign(const struct s3_link *link, struct s3_call *call, uint32_t seconds, uint64_t wall_ms);
void s3_call_end(struct s3_call *call);

#endif
