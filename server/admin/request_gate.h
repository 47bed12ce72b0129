/*
 * request_gate - the steps that every request passes before it reaches a protocol other than S3.
 *
 * The admin API, MinIO's admin API, site messages, IAM, STS and KMS all take a whole body and then run on a worker thread.
 * They get that body only from here. The order of the steps depends on what the signature covers:
 *
 *   a hash in a header:   authenticate -> rate -> authorize -> read the body -> compare its hash -> on_end
 *   the body itself:      read the body -> parse -> authenticate -> rate -> on_end
 *
 * Bodies are read under the memory budget of admin_call.h. S3 streams its bodies, and so has its own sequence (gateway/handlers), with
 * the same signature check, rate meters and policy evaluator.
 * Thread: the request's loop. Memory: the gate lives in the request's arena, until the answer.
 */
#ifndef SERVER_ADMIN_REQUEST_GATE_H
#define SERVER_ADMIN_REQUEST_GATE_H

#include "gateway/auth/auth_request.h"
#include "server/admin/admin_call.h"

struct server;
struct gate;

enum gate_verdict {
    GATE_PASSED,
    GATE_UNAUTHENTICATED, /* see auth_error */
    GATE_DENIED,          /* by `authorize`, or by `parse` */
    GATE_THROTTLED,       /* by a rate, or by the memory budget */
    GATE_UNAVAILABLE,     /* the identities cannot be read */
    GATE_TOO_LARGE,
};

enum gate_parse {
    GATE_PARSE_SIGNED,
    GATE_PARSE_UNSIGNED, /* the action carries its own proof, such as a token */
    GATE_PARSE_FAILED,
};

/* A protocol has either `parse` or `authorize`. */
struct gate_protocol {
    /* If the signature covers the body itself. It sets gate->service. Each action then authorizes itself. */
    enum gate_parse (*parse)(struct gate *gate);
    uint32_t body_bytes_max; /* with `parse`; the request must state its length */
    /* If the head is signed with the body's hash. A caller who is refused has no body read. */
    bool (*authorize)(struct gate *gate);
    /* Called once, also for refusals, which it must answer at once. Not called if the body is malformed or the client leaves. */
    void (*on_end)(struct gate *gate);
};

struct gate {
    /* Set by the protocol. */
    const struct gate_protocol *protocol;
    struct server *server;
    struct http_request *http;
    bool is_admin_port;  /* it has no rates, so that the operator can always change them */
    const char *service; /* of the signature's scope */
    char *secret;        /* if set, gets the secret key that signed: AUTH_SECRET_BYTES_MAX + 1 bytes, which the protocol wipes */

    /* Written by request_gate.c. */
    enum gate_verdict verdict;
    enum s3_error auth_error;
    const char *message;         /* always for GATE_THROTTLED, sometimes for GATE_UNAUTHENTICATED; else NULL */
    struct admin_call *call;     /* in `parse` and `on_end` */
    struct principal *principal; /* borrowed: in `authorize`, or for a protocol that parses in `on_end`; NULL if unknown */
    const char *access_key;      /* "" if unknown */
    uint8_t body_sha256[SHA256_BYTES];
    struct task task;
    enum errc refreshed;
    unsigned rounds;
};

void gate_enter(struct gate *gate);

#endif
