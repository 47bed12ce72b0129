/*
 * rpc - how roles ask one another, with or without a network between.
 *
 * A caller fills a `struct rpc_call` (its own memory), and channel->vt->call() takes it until `done`
 * runs on `reply_to`. In `cairn server` the channel is local: the service gets the very same struct,
 * no bytes are copied. Over the network the same struct is framed, sent and answered: rpc_client is a
 * channel to another process, rpc_server gives the calls of other processes to this one's channels.
 * Methods and messages: common/rpc/rpc_schema.h, metadata_messages.h, node_messages.h.
 * Thread: call() from any thread; the service moves to its own executor; done runs on reply_to.
 */
#ifndef COMMON_RPC_RPC_H
#define COMMON_RPC_RPC_H

#include "common/base/buffer.h"
#include "common/base/codec.h"
#include "common/base/env.h"
#include "common/base/error.h"
#include "common/base/id.h"

#include <stdatomic.h>

#define RPC_PAYLOADS_MAX 64

#define RPC_ADDRESS_BYTES 64

/* Who calls over the network, from its certificate. */
struct rpc_peer {
    uint8_t role;                    /* enum cluster_role; ROLE_NONE: no certificate */
    struct node_id node;             /* zero: no certificate */
    char address[RPC_ADDRESS_BYTES]; /* "ADDR:PORT", for logs */
    uint16_t level;                  /* that its program speaks: common/base/level.h */
};

enum rpc_transit {
    RPC_TRANSIT_NONE,    /* the request has arrived, or nothing is known */
    RPC_TRANSIT_MOVING,  /* it is on its way, perhaps behind others */
    RPC_TRANSIT_BLOCKED, /* neither it nor any other transfer to the peer has moved for a while */
};

/* For calls whose deadline measures progress (README.md, "Deadlines"). The atomics may be used while the call is under way. */
struct rpc_progress {
    uint32_t stall_ms;                /* the caller's: each progress moves the deadline this far ahead. 0: it is fixed */
    atomic_bool is_abandoned;         /* the caller's: the transport may cancel the call if it has not begun to send it */
    _Atomic enum rpc_transit transit; /* the transport's */
    _Atomic uint64_t moved_ns;        /* the transport's: the last progress, or 0 */
    uint32_t round_trip_us;           /* the transport's, with the reply to an echo: of the small calls' connection; 0: unknown */
};

struct rpc_call {
    /* request, set by the caller, borrowed until done */
    uint16_t method;                            /* enum rpc_method */
    struct slice head;                          /* the encoded request message */
    struct buffer *payloads[RPC_PAYLOADS_MAX];  /* borrowed references */
    unsigned payload_count;
    uint64_t deadline_ns;                       /* env_now_ns base; 0 = none */
    struct rpc_progress progress;
    uint64_t order;                             /* not 0: reaches the service after earlier calls of this number in the same lane */
    bool keeps_to_own_link;                     /* with `order`: rpc_own_link_is_chosen() was true before the first of those calls */
    uint32_t reply_bytes;                       /* not 0: the reply is expected to have one payload of this length */
    struct executor *reply_to;
    void (*done)(struct rpc_call *call);
    void *data;                                 /* the caller's */
    const struct rpc_peer *peer;                /* NULL: of this process. Valid until done */
    struct buffer *reply_room;                  /* NULL, or the caller's memory: as the reply's one payload, it is not copied. Borrowed */

    /* reply, set by the service before rpc_call_finish() */
    enum errc status;
    struct error error;                         /* story of a status other than OK */
    struct enc reply;                           /* encoded reply message; freed by rpc_call_release() */
    struct buffer *reply_payloads[RPC_PAYLOADS_MAX]; /* references given to the caller */
    unsigned reply_payload_count;
    bool reply_checked; /* a service of this process has compared these very buffers with their checksums */
    struct rpc_served {
        uint32_t us;    /* from the whole request to the answer; 0: no other process has answered, or it does not say */
        uint8_t role;   /* enum cluster_role */
        struct node_id node;
        bool is_local; /* that process runs on this machine, and no link is in between */
    } served;

    /* the transport's and service's */
    struct task task;      /* also free for the service to move the call to its executor */
    void *service_data;
    struct rpc_call *next; /* for a service's own queue */
};

struct rpc_channel;

struct rpc_channel_vt {
    void (*call)(struct rpc_channel *channel, struct rpc_call *call);
};

struct rpc_channel {
    const struct rpc_channel_vt *vt;
};

static inline void rpc_call_start(struct rpc_channel *channel, struct rpc_call *call)
{
    channel->vt->call(channel, call);
}

/* The service's last act on a call: posts done to reply_to. error.code must equal status if set. */
void rpc_call_finish(struct rpc_call *call, enum errc status);
/* The same with OK for a list of calls, linked by `next`. Each executor is woken once, and gets its calls in their order. */
void rpc_calls_succeed(struct rpc_call *calls);
/* The caller's last act: frees the reply message and drops the reply payload references. */
void rpc_call_release(struct rpc_call *call);

#endif
