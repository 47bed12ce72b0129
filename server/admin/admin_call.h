/*
 * admin_call - a request of the admin port with its whole body, and the answer to it.
 *
 * The adapter between common/http, which gives a body as it comes, and verbs, which want all of it.
 * Thread: the admin loop's; what it points to may be read by others until the answer.
 * Memory: lives until it has been answered, though the client may have left.
 */
#ifndef SERVER_ADMIN_ADMIN_CALL_H
#define SERVER_ADMIN_ADMIN_CALL_H

#include "common/base/codec.h"
#include "common/base/list.h"
#include "common/http/http_request.h"
#include "common/messages/cluster_messages.h"

#define ADMIN_BODY_BYTES_MAX (1u << 20) /* then 413 */

/*
 * Bodies that are still arriving share a memory budget. Beyond it the oldest is dropped, so that clients that never finish cannot lock
 * out those that do. Small bodies are exempt: the limit on connections bounds them.
 */
#define ADMIN_BODIES_BYTES_MAX (64u << 20)
#define ADMIN_BODIES_REFUSAL   "Unfinished request bodies have reached the limit of 64 MiB, and this one was the oldest. Try again."

struct admin_call;
struct gate;
typedef void admin_on_call(void *data, struct admin_call *call);

typedef void admin_respond(struct http_request *http, unsigned status, struct slice text);

struct admin_call {
    struct http_request *http;
    struct admin_request request; /* the same, as it may be forwarded: path and query as received, the body whole */
    bool is_over_budget;          /* the body was dropped: refuse the call at once */
    struct gate *gate;            /* which the answer leaves. NULL on the open paths, such as /healthz */
    /* admin_call.c's: */
    admin_respond *respond;
    struct enc body;
    struct list arriving; /* among the bodies that count for the budget */
    size_t counted_bytes;
    admin_on_call *on_call;
    void *data;
};

/* For call_gate.h. on_call runs once the body is there or over the budget: at once where there is none, and never if it is
 * malformed or the client leaves. */
void admin_call_read(struct http_request *http, admin_on_call *on_call, void *data);
/* The same at once and without the body, for whom it is not worth the memory. */
void admin_call_bare(struct http_request *http, admin_on_call *on_call, void *data);
/* For a request without a connection (admin_relay.h). It borrows the body, and its answer goes to `respond`. */
struct admin_call *admin_call_relayed(struct http_request *http, struct slice body, admin_respond *respond);
/* Exactly once for each call, which is gone afterwards. Copies `text`. */
void admin_call_reply(struct admin_call *call, unsigned status, const char *content_type, struct slice text);
/* The same with {"error": text}. */
void admin_call_fail(struct admin_call *call, unsigned status, const char *text);
/* Instead of an answer: whoever takes the request answers it bit by bit. The call is gone. */
struct http_request *admin_call_take(struct admin_call *call, unsigned status);
/* http_handler.on_bad_request: the name of the status, as text. */
void admin_call_bad(void *data, enum http_bad_kind kind, const char *peer, struct arena *arena, struct http_bad_reply *reply);

#endif
