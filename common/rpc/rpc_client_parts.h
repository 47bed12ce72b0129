/*
 * rpc_client_parts - what rpc_client.c (calls and lanes) and rpc_link.c (a connection) share; nobody else includes it.
 */
#ifndef COMMON_RPC_RPC_CLIENT_PARTS_H
#define COMMON_RPC_RPC_CLIENT_PARTS_H

#include "common/base/list.h"
#include "common/base/spin_lock.h"
#include "common/io/tls_stream.h"
#include "common/rpc/rpc_client.h"
#include "common/rpc/rpc_frame.h"
#include "common/rpc/rpc_schema.h"

#include <stdatomic.h>

/*
 * One call. It waits in its lane, then belongs to a link until it is answered. `call` is finished once and then NULL;
 * the struct lives on while the stream still needs the bytes of its frame.
 */
struct client_call {
    struct rpc_client *client;
    struct rpc_call *call;
    const struct rpc_method_info *info; /* NULL: not in the schema; then as ONCE and SMALL */
    struct list node;                   /* in lane.waiting or link.calls */
    struct link *link;                  /* NULL while waiting */
    uint64_t bytes;
    uint64_t sent_ns;
    uint64_t end_offset; /* of its request, counted as link.flow.queued_bytes is */
    uint64_t moved_ns;   /* its start, or its last progress */
    bool repeated;
    bool is_long;                       /* of the bulk lane, and not short (rpc_urgency.h) */
    bool writing;                       /* the stream has `write` */
    struct timer timer;
    uint32_t slot;                      /* in client.slots */
    uint64_t id;                        /* on the wire: slot and a count */
    struct rpc_frame_header header;
    struct enc prefix;
    uint8_t *head;                      /* a copy: the caller may be gone before it is written */
    struct buffer *payloads[RPC_PAYLOADS_MAX];
    unsigned payload_count;
    struct buffer *shared; /* NULL, or what header.place names: the payload, or the room for the reply */
    struct tls_write write;
    struct slice parts[RPC_PAYLOADS_MAX + 2];
};

struct lane {
    struct list waiting; /* struct client_call */
    struct list links;   /* struct link: connecting, ready */
    unsigned link_count;
    unsigned links_max;
};

enum link_state { LINK_CONNECTING, LINK_GREETING, LINK_READY, LINK_CLOSED };

/* How far a connection's requests have come. Offsets count the bytes of all of them. */
struct link_flow {
    uint64_t queued_bytes;
    uint64_t delivered_bytes; /* acknowledged by the peer's TCP, as of sampled_ns */
    uint64_t answered_bytes;  /* the end of the latest request that was answered */
    uint64_t sampled_ns;
    uint64_t delivered_ns; /* when delivered_bytes was last seen to grow */
};

/* One connection. */
struct link {
    struct rpc_client *client;
    struct lane *lane;
    struct list node;    /* in lane.links or client.retired */
    struct list calls;   /* struct client_call */
    unsigned call_count;
    unsigned long_count; /* of those */
    uint64_t call_bytes;
    uint64_t last_call_id; /* ids grow: the lowest has waited longest for a call */
    enum link_state state;
    bool retired;        /* gets no more calls */
    bool silent;         /* a call ended without a sign of the peer: what it was sent may be on its way still */
    bool shares_memory;  /* the peer has mapped ours */
    bool has_verdict;    /* the peer has refused it or stayed silent, which TCP would not change */
    bool is_late;        /* timed out or abandoned, so no call waits for it; if still connected, the next attempt continues it */
    unsigned timeout_count;
    struct tls_stream *stream;
    struct rpc_served peer; /* role and node, from its certificate */
    uint16_t peer_level;    /* from its HELLO */
    uint64_t own_epoch, peer_epoch; /* in the HELLOs */
    uint64_t generation; /* of the TLS context */
    uint64_t received_ns; /* last time that bytes came */
    struct link_flow flow;
    struct rpc_reader reader;
    struct timer clock;  /* deadline of the connection attempt, then idleness */
    struct error reason; /* what the peer said before it closed, or what we found wrong */
    struct enc hello;
    struct slice hello_part;
    struct tls_write hello_write;
};

/* What a client has in common with those that event loops have made from it (rpc_own_links.h). Any thread. */
struct client_family {
    unsigned number;                 /* in each loop's table */
    struct rpc_client_config config; /* the address is the one below */
    struct spin_lock lock;
    char *address; /* guarded by the lock */
    atomic_uint move_count;
    _Atomic uint64_t room_bytes;
    _Atomic(const void *) long_caller; /* the loop that made the latest long call */
    /* When a member's transfers last moved. All of them compete for one link. */
    _Atomic uint64_t received_ns, delivered_ns;
};

/* Of the loop's thread, but for the counters. */
struct rpc_client {
    struct rpc_channel channel;
    struct rpc_client_config config;
    struct executor *executor;
    char *address;
    struct lane lanes[RPC_LANE_COUNT];
    struct list retired; /* struct link */
    unsigned link_total; /* with the retired ones */
    struct rpc_hello hello;
    struct client_family *family; /* NULL, or owned by the member whose config allows own links */
    _Atomic uint64_t room_bytes;  /* of shared memory that waits for replies, unless the family counts it */

    struct client_call **slots;
    uint32_t slot_count; /* grows up to config.calls_max */
    uint32_t *slots_free;
    uint32_t slots_free_count;
    uint64_t id_count;

    uint64_t next_try_ns; /* no attempt to connect before */
    uint64_t tcp_until_ns; /* the peer's Unix socket has failed, and is not tried before */
    uint32_t backoff_ms;  /* 0: the last attempt succeeded */
    struct error last_error;
    uint64_t refusal_logged_ns; /* 0: never */

    unsigned client_calls; /* structs alive */
    bool destroying;
    struct task destroy_task;
    void (*destroyed)(void *data);
    void *destroyed_data;

    atomic_uint_fast64_t calls;
    atomic_uint_fast64_t bytes;
    atomic_uint_fast64_t connections;
    atomic_uint_fast64_t connects;
    atomic_uint_fast64_t repeats;
};

/* rpc_link.c */
void link_create(struct rpc_client *client, struct lane *lane);
void link_send(struct link *link, struct client_call *call);
void link_retire(struct link *link);
void link_abandon(struct link *link); /* ends an attempt to connect, without counting it as a failure */
/* A call has left the link. */
void link_settle(struct link *link);

/* rpc_sharing.c */
void sharing_offer(struct link *link);
/* Names a place in the call's header, if the link and the call allow it. */
void sharing_begin(struct link *link, struct client_call *call);
/* Makes the room a payload of the frame. False: the reply names a place that is not the call's room. */
bool sharing_reply_take(struct client_call *call, struct rpc_frame *frame);
/* The call leaves its link. */
void sharing_end(struct client_call *call, bool is_answered);

/* rpc_own_links.c */
struct client_family *family_create(const struct rpc_client_config *config);
void family_destroy(struct client_family *family);
void family_move(struct client_family *family, const char *address);
/* The member that is to take the call from this thread. */
struct rpc_client *family_choose(struct rpc_client *client, const struct rpc_call *call);

/* rpc_progress.c */
#define PROGRESS_TICK_MS 250
/* Before the call joins the link. */
void progress_sent(struct link *link, struct client_call *call);
/* Its request was taken back before any of it was sent. */
void progress_withdrawn(struct link *link, const struct client_call *call);
void progress_answered(struct link *link, const struct client_call *call);
/* Updates call->call->progress. False: the call has stalled for too long. */
bool progress_check(struct client_call *call);
/* Bytes have arrived. */
void progress_received(struct link *link);

/* rpc_client.c */
void lane_pump(struct lane *lane, struct rpc_client *client);
/* NULL for a channel of another kind. */
struct rpc_client *client_of_channel(struct rpc_channel *channel);
/* Whether a call would find a connection. If not, and `connects` is set, one is begun. */
bool client_is_connected(struct rpc_client *client, bool connects);
void client_move_now(struct rpc_client *client, char *address); /* takes it */
/* Rebuilds the call's frame with its first `payload_count` payloads. */
MUST_CHECK enum errc client_call_frame(struct client_call *call, unsigned payload_count, struct error *e);
void client_connected(struct rpc_client *client);
void client_connect_failed(struct rpc_client *client, const struct error *reason);
/* A link is gone: its calls go back to the lane or end. */
void client_link_lost(struct rpc_client *client, struct link *link, const struct error *reason);
struct client_call *client_call_find(struct rpc_client *client, uint64_t id);
void client_call_reply(struct client_call *call, struct rpc_frame *frame);
void client_call_detach(struct client_call *call);
uint32_t client_left_ms(struct rpc_client *client, uint64_t deadline_ns); /* rounded up */
/* Frees a client that is being destroyed when nothing is left of it. */
void client_settle(struct rpc_client *client);

#endif
