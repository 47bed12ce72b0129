/*
 * http_client - HTTP requests to other services, over connections that are kept (libcurl).
 *
 * Paths are sent as they are, and no redirect is followed. Thread: one at a time for each client; it blocks.
 */
#ifndef FEATURES_REMOTE_HTTP_HTTP_CLIENT_H
#define FEATURES_REMOTE_HTTP_HTTP_CLIENT_H

#include "common/base/codec.h"
#include "features/remote/http/address_filter.h"

#define HTTP_READ_LATER    SIZE_MAX
#define HTTP_STREAM_BYTES  (256L << 10) /* the most that a callback handles at once */
#define HTTP_PROBLEM_BYTES 256

/* How a service is reached. Texts are borrowed; NULL: not set. */
struct http_route {
    const char *proxy;
    bool uses_proxy_variables; /* https_proxy and its relatives; not together with a filter */
    struct address_filter filter;
    const char *ca_file;
    bool trusts_ca_file_only; /* otherwise the system's folder of authorities counts too */
    const char *cert_file, *key_file;
    bool needs_http1;
    unsigned connections_max; /* that are kept open; 0: a few */
};

/* For Signature Version 4. Texts are borrowed. */
struct aws_keys {
    const char *region, *access_key, *secret_key;
    const char *session_token; /* NULL or empty: none */
};

enum http_retry {
    HTTP_RETRY_NEVER,
    HTTP_RETRY_THROTTLED, /* after 429, and after 503 with Retry-After */
    HTTP_RETRY_TRANSIENT, /* also after any 5xx except 501, and without an answer */
};

enum http_outcome {
    HTTP_CALL_RUNNING,
    HTTP_CALL_ANSWERED,   /* completely, with any status */
    HTTP_CALL_UNSENDABLE, /* its URL or one of its headers cannot be signed or sent */
    HTTP_CALL_FORBIDDEN,  /* by the address filter */
    HTTP_CALL_TIMED_OUT,
    HTTP_CALL_HUNG_UP,
    HTTP_CALL_TOO_LONG,
    HTTP_CALL_CANCELED, /* by one of its callbacks */
    HTTP_CALL_FAILED,   /* in any other way: no connection, a wrong certificate, not HTTP */
};

/* Why the server's certificate was not accepted. */
enum http_trust {
    HTTP_TRUST_NO_PROBLEM,
    HTTP_TRUST_BAD_CA_FILE,
    HTTP_TRUST_UNKNOWN_ISSUER,
    HTTP_TRUST_BAD_CERTIFICATE, /* it is for another name, or for another time */
};

/* Zero what is not needed. It must not move while it runs, and borrows what it points to. */
struct http_call {
    const char *method, *url;
    struct enc headers; /* see http_call_header() */
    struct slice body;
    uint64_t read_bytes; /* the length of a body that comes from `read` instead */
    bool expects_continue;

    const struct aws_keys *keys; /* NULL: not signed */
    const char *service;
    const uint8_t *read_sha256; /* NULL: a body from `read` is not signed */

    uint64_t deadline_ns; /* of env_now_ns(), for all attempts together */
    uint32_t connect_ms;
    uint32_t stall_ms;       /* without a byte sent or a KiB received */
    bool may_trickle;        /* every byte received counts */
    size_t answer_bytes_max; /* of what is collected in `answer` */
    enum http_retry retry;

    void *data;
    size_t (*read)(void *data, uint8_t *bytes, size_t most); /* 0 cancels; HTTP_READ_LATER waits for http_call_resume() */
    bool (*rewind)(void *data);                              /* a streamed call needs it to be repeated */
    bool (*on_head_line)(void *data, struct slice line);     /* false cancels, as with the next */
    bool (*on_body)(void *data, struct slice bytes);         /* takes the body of a 2xx in place of `answer` */
    bool wants_raw_body;                                     /* on_body takes that of any status, with its chunk framing */
    bool (*should_stop)(void *data);                         /* asked by http_call_run(), ten times a second */

    /* results */
    enum http_outcome outcome;
    char problem[HTTP_PROBLEM_BYTES];
    enum http_trust trust;
    bool was_connected, was_sent;
    long status;
    uint32_t retry_after_ms;           /* of a 429 or 5xx; at most RETRY_AFTER_MS_MAX */
    char *location;                    /* the absolute URL of a redirect */
    struct enc answer, answer_headers; /* see answer_text.h */

    struct http_transfer *transfer;
};

struct http_client;

struct http_client *http_client_create(const struct http_route *route);
void http_client_destroy(struct http_client *client); /* no call is running; NULL is fine */

uint64_t http_deadline_ns(uint64_t from_now_ms);
/* Both are copied. A value that is NULL or empty adds nothing. */
void http_call_header(struct http_call *call, const char *name, const char *value);
/* The same, but an empty value is sent. */
void http_call_header_slices(struct http_call *call, struct slice name, struct slice value);
/* Runs the client's only call to its end, with its retries. */
void http_call_run(struct http_client *client, struct http_call *call);
/* The same on a connection of its own. */
void http_call_run_once(const struct http_route *route, struct http_call *call);
/* Cancels it if it is running, and frees and wipes what it holds. */
void http_call_end(struct http_call *call);

/* For several calls at once, and for callers with a loop of their own: one attempt, which is over when its outcome says so. */
void http_call_start(struct http_client *client, struct http_call *call);
void http_client_work(struct http_client *client); /* does not wait */
void http_client_wait(struct http_client *client, uint32_t most_ms);
void http_call_resume(struct http_call *call);
void http_call_excuse(struct http_call *call); /* the caller was busy: the time so far does not count towards stall_ms */

#endif
