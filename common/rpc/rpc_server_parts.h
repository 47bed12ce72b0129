/*
 * rpc_server_parts - what rpc_server.c (the port), rpc_connection.c (a connection) and rpc_request.c (a request)
 * share; nobody else includes it.
 */
#ifndef COMMON_RPC_RPC_SERVER_PARTS_H
#define COMMON_RPC_RPC_SERVER_PARTS_H

#include "common/base/id_table.h"
#include "common/base/list.h"
#include "common/io/peer_memory.h"
#include "common/io/tls_stream.h"
#include "common/rpc/rpc_frame.h"
#include "common/rpc/rpc_schema.h"
#include "common/rpc/rpc_server.h"

#include <stdatomic.h>

struct route {
    uint16_t first;
    uint16_t last;
    struct rpc_channel *channel;
    bool is_parallel;
};

/* The part of a server that belongs to one loop's thread. */
struct rpc_loop {
    struct rpc_server *server;
    struct executor *executor;
    struct list connections; /* struct rpc_connection: all */
    struct list strangers;   /* those of them that have shown no certificate, the oldest first */
    struct id_table barred;  /* struct node_id: nodes that were removed from the cluster */
    bool stopping;
    bool stopped;
    struct task stop_task;
    struct timer grace;
};

/* Constant once the first connection is accepted, but for the counters and what a stop sets. */
struct rpc_server {
    struct rpc_server_config config;
    struct rpc_server_limits limits;
    struct rpc_loop *loops; /* the first listens, and calls the routes that are not parallel */
    unsigned loop_count;
    struct tls_listener *listener; /* NULL once stopping */
    unsigned port;
    struct route routes[RPC_SERVER_ROUTES_MAX];
    unsigned route_count;
    struct rpc_hello hello;

    uint32_t grace_ms;
    struct task stop_task;
    atomic_uint running_loops;
    void (*stopped)(void *data);
    void *stopped_data;

    atomic_uint_fast64_t connection_count;
    atomic_uint stranger_count, member_count;
    atomic_uint expected_count; /* strangers that are allowed beyond the limit */
    atomic_uint_fast64_t requests;
    atomic_uint_fast64_t bytes;
    atomic_uint_fast64_t calls;
    atomic_uint_fast64_t refused;
    atomic_uint_fast64_t slow_downs;
};

struct rpc_connection {
    struct rpc_server *server;
    struct rpc_loop *loop;
    struct list link;
    struct list stranger_link; /* in the loop's list while is_stranger */
    bool is_stranger;          /* counts as one: no certificate of ours has been seen, and its stream is open */
    struct tls_stream *stream; /* NULL once closed */
    struct rpc_peer peer;
    uint64_t peer_epoch;
    int64_t not_after_s;       /* of the peer's certificate */
    struct rpc_reader reader;
    struct peer_memory *memory; /* NULL: the client shares none */
    bool greeted;              /* HELLO received and answered */
    bool has_answered_share;
    bool paused;
    bool finishing;            /* reads no more requests */
    bool barred;               /* its node was removed since it was opened */
    unsigned requests;         /* in flight: given to services or being answered */
    uint64_t bytes;
    uint64_t reply_bytes;      /* of late: what a bulk call is likely to be answered with */
    struct timer clock;        /* hello deadline, then idle checks */
    uint64_t opened_ns;
    uint64_t last_ns;          /* bytes came */
    struct rpc_request *arriving; /* its header is there, its body is coming */
};

/* One request, from its header to the last byte of its reply. */
struct rpc_request {
    struct rpc_call call;
    struct rpc_connection *connection;
    struct rpc_frame frame;
    uint64_t weight;             /* bytes that it counts for */
    uint64_t run_ns;             /* when it was whole */
    const struct route *route;   /* NULL: `call.error` is the answer */
    struct enc prefix;           /* of the reply */
    struct tls_write write;
    struct slice parts[RPC_PAYLOADS_MAX + 2];
};

enum errc server_bar_check(const struct rpc_loop *loop, struct node_id node, struct error *e); /* DENIED: was removed */
enum errc server_bar_error(struct error *e);
enum errc server_level_check(const struct rpc_server *self, unsigned level, struct error *e); /* FORMAT: the peer is too old */

void connection_accept(void *data, struct tls_stream *stream);
void connection_refuse(struct rpc_connection *self, const struct error *reason);
/* After a request has ended: reads on, ends, or frees the connection. */
void connection_settle(struct rpc_connection *self);
void connection_finish(struct rpc_connection *self);
void connection_send(struct rpc_connection *self, struct tls_write *write);
void server_refused(struct rpc_server *self, const char *address, const struct error *reason);
/* When nothing is left of a stopping loop. The server may be gone afterwards. */
void server_settle(struct rpc_loop *loop);
const struct route *server_route_find(const struct rpc_server *self, uint16_t method);

/* A request's header is there: decides whether its body is wanted. */
struct rpc_request *request_begin(struct rpc_connection *connection, const struct rpc_frame_header *header);
/* The body is there, in `request->frame`. */
void request_run(struct rpc_request *request);
/* The connection ended before the body was there. */
void request_abandon(struct rpc_request *request);

#endif
