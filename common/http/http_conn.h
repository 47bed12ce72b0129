/*
 * http_conn - connections and exchanges behind http_request.h; private to common/http.
 *
 * A connection lives on one loop. It is in one state:
 *
 *   HANDSHAKE -> HEAD <-> REQUEST -> LINGER -> closed        (any state -> closed)
 *
 *   HEAD     waits for a request or is in the middle of its head; holds no request memory
 *   REQUEST  conn->exchange is answered; further requests wait in the bounded input buffer
 *   LINGER   the last response is out and our side is shut; what the client still sends is dropped
 *
 * An exchange is one request with its answer. It belongs to the handler and to the connection: it is
 * freed when it has been released and its response is out (or the connection gone).
 * Thread: the loop's.
 */
#ifndef COMMON_HTTP_CONN_H
#define COMMON_HTTP_CONN_H

#include "common/base/env.h"
#include "common/base/list.h"
#include "common/http/http_chunk.h"
#include "common/http/http_front.h"
#include "common/http/http_head.h"
#include "common/http/http_request.h"
#include "common/http/http_socket.h"
#include "common/http/tcp_progress.h"

#include <stdatomic.h>

#define CONN_PIPELINE_BYTES_MAX (16u * 1024) /* of requests behind the one being answered */
#define CONN_OVER_LIMIT_MAX 1000             /* connections that get a 503 instead of a plain close */
#define HTTP_DATE_BYTES 32

struct front_loop {
    struct http_front *front;
    unsigned index;
    struct loop *loop;
    struct env *env;
    uv_tcp_t listener;
    int listener_fd;            /* until the loop has taken it over */
    bool listening;
    bool draining;
    struct list conns;
    struct byte_queue_spares spares;
    struct timer tick;          /* deadlines of all connections */
    uint32_t tick_ms;
    uint64_t checked_ns;        /* when the last tick checked the deadlines; 0 if it did not */
    struct task start;
    struct task drain;
    uint64_t drain_deadline_ns;
    char date[HTTP_DATE_BYTES]; /* of date_s */
    uint64_t date_s;
    /* read by http_front_stats from other threads */
    atomic_uint_fast64_t open;
    atomic_uint_fast64_t coming; /* accepted by other loops, not yet here */
    atomic_uint_fast64_t accepted;
    atomic_uint_fast64_t refused;
    atomic_uint_fast64_t started;
    atomic_uint_fast64_t active;
    atomic_uint_fast64_t bad;
    atomic_uint_fast64_t timeouts;
};

struct http_front {
    struct http_front_options options; /* with the defaults filled in */
    uint16_t port;
    size_t loop_count;
    struct front_loop *loops;
    atomic_size_t loops_draining;
    atomic_size_t handing_over; /* connections between two loops: until they have arrived the front does not end */
    void (*on_drained)(void *data);
    void *on_drained_data;
};

enum conn_state { CONN_HANDSHAKE, CONN_HEAD, CONN_REQUEST, CONN_LINGER, CONN_CLOSED };

struct http_conn {
    struct list node;
    struct front_loop *owner;
    struct http_socket sock;
    struct http_exchange *exchange;
    enum conn_state state;
    bool is_sock_released; /* CLOSED: the loop no longer refers to `sock` */
    bool advance_posted;
    bool skipped_line;          /* the empty line that may stand before a head */
    bool head_begun;            /* its first byte is here: the head deadline runs */
    uint64_t linger_end_ns;
    uint64_t first_request_due_ns; /* a draining front waits that long for it; 0: it has come */
    size_t scanned;      /* of the head in sock.input */
    uint64_t sent_bytes; /* at the last look, to see progress */
    struct tcp_reader reader;
    uint64_t deadline_ns;       /* 0: none */
    struct task advance;        /* looks for the next request */
    char peer[HTTP_PEER_TEXT_BYTES];
};

struct http_exchange {
    struct http_request req; /* first: the handler's view */
    struct http_conn *conn;  /* NULL: the response is out, or the connection gone */
    unsigned hold;           /* a callback is on the stack: not freed */
    bool is_closed;          /* the connection went before the response was out */
    bool is_released;
    struct slice client_chain; /* the connection's, in the request's arena */

    /* request body */
    bool is_chunked;
    bool body_end;
    bool body_begun;         /* asked for at least once */
    enum errc body_code;     /* not OK: no more pieces */
    uint64_t body_left;      /* not chunked: bytes not yet given */
    uint64_t body_end_ns;    /* http_body_deadline(); 0: none */
    struct http_chunk chunk;
    struct byte_queue piece; /* taken from the socket; holds the view that the handler borrows */
    size_t piece_used;       /* its first bytes are done with at the next pull */
    size_t skip_bytes;       /* of the body, in the buffers, nobody wants them */
    http_on_piece *on_piece;
    void *on_piece_data;
    struct task deliver;
    bool deliver_posted;

    /* response */
    bool is_responded;
    bool is_ended;
    bool is_writing;
    bool out_chunked;
    bool out_terminated;
    bool out_dropped;        /* HEAD: no body bytes */
    bool close_after;
    int64_t out_left;        /* bytes announced and not yet written; -1 unknown */
    uint64_t sent_bytes;
    char *head;              /* not yet sent */
    size_t head_len;
    char *head_sent;         /* under way */
    char chunk_line[24];
    struct iovec iov[HTTP_WRITE_PARTS_MAX + 4];
    size_t iov_count;
    struct buffer *refs[HTTP_WRITE_PARTS_MAX];
    size_t ref_count;
    http_on_written *on_written;
    void *on_written_data;
    enum errc written_code;
    struct task written;     /* on_written without a write */
    bool written_posted;
    struct task sent;        /* a write that the kernel took at once */
    bool sent_posted;
    bool sent_lost;          /* ... with nobody to send to any more */
};

static inline struct http_exchange *exchange_of(struct http_request *req)
{
    return container_of(req, struct http_exchange, req);
}
static inline const struct http_front_options *conn_options(const struct http_conn *conn)
{
    return &conn->owner->front->options;
}

/* http_conn.c */
/* The kernel spreads connections over the listeners by chance; they then go to the loop with the fewest. */
void conn_accept(struct front_loop *listening, uv_stream_t *listener);
/* Takes a connected socket and serves it. */
void conn_take(struct front_loop *owner, int fd);
/* How much to read of heads, or of a body that nobody has asked for yet; 0 if the input is full. */
size_t conn_read_ahead_bytes(const struct http_conn *conn);
void conn_set_deadline(struct http_conn *conn, uint32_t delay_ms); /* 0: none */
void conn_check_deadline(struct http_conn *conn, uint64_t now_ns);
/* The exchange's response is out: on to the next request, or the end. */
void conn_exchange_done(struct http_conn *conn);
/* Closes the socket; a running exchange is told so. `reset`: with RST. */
void conn_close(struct http_conn *conn, bool reset);
bool conn_may_close(const struct http_conn *conn); /* when the front drains */
/* The front ends: who sends on after his answer is not waited for longer than for one who is silent. */
void conn_hurry(struct http_conn *conn);

/* http_exchange.c */
struct http_exchange *exchange_create(struct http_conn *conn, const struct http_head *head);
void exchange_lost(struct http_exchange *exchange, bool tell); /* the connection is gone */
void exchange_free_if_done(struct http_exchange *exchange);

/* http_body.c */
size_t body_read_bytes(const struct http_exchange *exchange); /* how much to read from the socket now; may be 0 */
void body_on_input(struct http_exchange *exchange); /* more bytes, or the end of them */
void body_fail(struct http_exchange *exchange, enum errc code);
void body_post(struct http_exchange *exchange);
bool body_skip_rest(struct http_exchange *exchange); /* true: the rest is here already */
void body_give_back(struct http_exchange *exchange); /* bytes of the next request return to the socket */

/* http_response.c */
const char *response_date(struct front_loop *owner);
void response_interim(struct http_exchange *exchange);
void response_on_written(struct http_exchange *exchange);
void response_cancel(struct http_exchange *exchange);
size_t response_format(struct front_loop *owner, const struct http_response *response, bool chunked, bool keep,
                       unsigned minor_version, char **ret_head);

#endif
