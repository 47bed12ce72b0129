/*
 * gate - the steps that the requests of every protocol pass: S3, IAM, STS, KMS, `mc admin`, site messages and the admin API.
 *
 *   gate_admit():  authenticate -> (the key is not known here: read the identities, authenticate again) -> [wait, after
 *                  failed sign-ins] -> rate -> [wait, for the console] -> on_verdict
 *   the protocol:  authorize -> act
 *   gate_leave():  check that a success was authorized -> audit record
 *
 * Protocols do not call these themselves. They get a request in one of two forms, each of which reads bodies under a memory budget and
 * leaves the gate when it answers: streamed (handler_request.h), or with its whole body (server/admin/call_gate.h).
 * Thread: the request's loop. Memory: the gate lives in the request's arena.
 */
#ifndef GATEWAY_REQUEST_ACCESS_GATE_H
#define GATEWAY_REQUEST_ACCESS_GATE_H

#include "gateway/request/access/sign_in_guard.h"
#include "gateway/request/handlers.h"

#define GATE_WAIT_MS_MAX      (SIGN_IN_DELAY_MS_MAX + GATE_RATE_WAIT_MS_MAX)
#define GATE_RATE_WAIT_MS_MAX 2000

struct gate;

enum gate_verdict {
    GATE_PASSED,
    GATE_UNAUTHENTICATED, /* see auth_error */
    GATE_DENIED,
    GATE_THROTTLED,   /* by a rate, by the memory budget, or after failed sign-ins */
    GATE_UNAVAILABLE, /* the identities cannot be read; see `refreshed` */
    GATE_TOO_LARGE,
};

struct gate_steps {
    /* It calls gate_note_signature(), and on success sets gate->principal and gate->access_key. SlowDown: more identities have to be read.
     */
    enum s3_error (*authenticate)(struct gate *gate);
    /* Optional, and tried first: the same for keys that are known while the metadata is down. */
    enum s3_error (*authenticate_offline)(struct gate *gate);
    void (*on_verdict)(struct gate *gate);
    void (*record)(struct gate *gate, unsigned status);
};

/* The functions are NULL where identities never change. */
struct gate_directory {
    bool (*is_current)(void *data);
    void *data;
    struct account_source accounts;
};

struct gate {
    const struct gate_steps *steps;
    struct http_request *http;
    struct gate_directory directory;
    struct gateway *rated_by; /* NULL: no rates. The admin port has none, so that the operator can always change them */
    bool waits_for_rate;      /* instead of being refused, like every request of a console session */
    struct sign_in_guard *sign_ins; /* NULL: another process has already judged the request */
    enum sign_in_protocol protocol;
    struct env *env;
    bool holds_large_body;    /* outside the memory budget, so only few such requests may wait for the identities */

    struct principal *principal; /* borrowed; NULL if unknown */
    struct slice access_key;
    bool is_authorized; /* set by the code that has evaluated the caller's rights */

    enum gate_verdict verdict;
    enum s3_error auth_error;
    const char *message; /* always for GATE_THROTTLED, sometimes for GATE_UNAUTHENTICATED; else NULL */
    uint32_t retry_after_s;
    enum errc refreshed;

    struct slice tried_key;
    bool proves_secret, has_long_secret;
    struct task task;
    struct timer timer;
    unsigned rounds;
    bool has_left;
};

/* Calls on_verdict once, now or later. A browser's form is admitted again when its fields have named the caller. */
void gate_admit(struct gate *gate);
/* For `authenticate`. tried_key must last as long as the gate. accepted: NULL if the signature was not. */
void gate_note_signature(struct gate *gate, struct slice tried_key, const struct auth_result *accepted);
/* Once, before the answer is complete. status 0: the client left first. On the thread that works on the request. */
void gate_leave(struct gate *gate, unsigned status);

#endif
