/*
 * call_gate - takes a request through gateway/request/access/gate.h for a protocol that needs its whole body.
 *
 * The admin API, MinIO's admin API, site messages, IAM, STS and KMS get their bodies only from here. The order of the steps depends on
 * what the signature covers:
 *
 *   a hash in a header:   admit -> authorize -> read the body -> compare its hash -> on_end
 *   the body itself:      read the body -> parse -> admit -> on_end
 *
 * Bodies are read under the memory budget of admin_call.h. Answering a call leaves the gate. A worker thread calls gate_leave() itself
 * before that, because the record of a change is written to disk.
 * Thread: the request's loop. Memory: the gate lives in the request's arena, until the answer.
 */
#ifndef SERVER_ADMIN_CALL_GATE_H
#define SERVER_ADMIN_CALL_GATE_H

#include "gateway/request/access/gate.h"
#include "server/admin/admin_call.h"

struct server;
struct call_gate;

enum gate_parse {
    GATE_PARSE_SIGNED,
    GATE_PARSE_UNSIGNED, /* the action carries its own proof, such as a token */
    GATE_PARSE_FAILED,
};

enum gate_rating {
    GATE_RATE_REFUSES,
    GATE_RATE_QUEUES,
    GATE_RATE_EXEMPT,
};

/* A protocol has either `parse` or `authorize`. */
struct call_protocol {
    /* If the signature covers the body itself. It sets entry->service and entry->rating. Each action then authorizes itself. */
    enum gate_parse (*parse)(struct call_gate *entry);
    uint32_t body_bytes_max; /* with `parse`; the request must state its length */
    /* If the head is signed with the body's hash. A caller who is refused has no body read. */
    bool (*authorize)(struct call_gate *entry);
    /* Called once, also for refusals, which it must answer at once. Not called if the body is malformed or the client leaves. */
    void (*on_end)(struct call_gate *entry);
    /* Called once for each on_end, before the answer. */
    void (*record)(struct call_gate *entry, unsigned status);
};

struct call_gate {
    /* Set by the protocol. */
    const struct call_protocol *protocol;
    struct server *server;
    bool is_admin_port;
    struct admin_call *relayed; /* NULL: the body has to be read. Only with `authorize` */
    const char *service; /* of the signature's scope */
    enum gate_rating rating; /* what a rate limit does to the call */
    char *secret;        /* if set, gets the secret key that signed: AUTH_SECRET_BYTES_MAX + 1 bytes, which the protocol wipes */

    /* Written by call_gate.c. */
    struct gate gate;        /* its principal is valid in `authorize`, or for a protocol that parses in `on_end` */
    struct admin_call *call; /* from `parse` or `on_end` on */
    uint8_t body_sha256[SHA256_BYTES];
};

/* Under which name failed sign-ins of this call are counted. */
enum sign_in_protocol call_gate_protocol(const struct call_gate *entry);
void call_gate_enter(struct call_gate *entry, struct http_request *http);

#endif
