/*
 * http_socket - reads and writes the TCP socket of one connection, with or without TLS.
 *
 * The owner is told that the socket is readable and decides how much to read. Writes go to the kernel at once. With TLS they are
 * encrypted one batch at a time, and the next batch only when the kernel has taken the last, so a slow reader holds at most one.
 * Thread: the loop's. No callback runs inside one of these functions.
 */
#ifndef COMMON_HTTP_HTTP_SOCKET_H
#define COMMON_HTTP_HTTP_SOCKET_H

#include "common/http/byte_queue.h"
#include "common/http/https_session.h"

#include <sys/uio.h>
#include <uv.h>

#define HTTP_SOCKET_BATCH_BYTES ((size_t)256 << 10) /* read or encrypted at a time; it must fit in the L2 cache with its copies */
#define HTTP_SOCKET_TURN_BYTES  ((size_t)1 << 20)   /* written before the other connections of the loop have their turn */

struct http_socket;

struct http_socket_callbacks {
    void (*on_readable)(struct http_socket *sock); /* must read, stop reading or close */
    void (*on_written)(struct http_socket *sock);  /* a pending write has ended; it failed if `is_broken` is set */
    void (*on_closed)(struct http_socket *sock);   /* the struct may be freed */
};

enum http_socket_state {
    HTTP_SOCKET_OPEN,
    HTTP_SOCKET_ENDING, /* our side ends when `output` has been sent */
    HTTP_SOCKET_ENDED,
    HTTP_SOCKET_CLOSED,
};

struct http_socket {
    uv_poll_t poll;
    int fd;
    int watched_events;
    enum http_socket_state state;
    const struct http_socket_callbacks *callbacks;
    struct byte_queue_spares *spares;
    struct https_session *session; /* NULL without TLS */

    struct byte_queue input; /* plaintext, which the owner consumes */
    bool is_reading;
    bool is_eof; /* no more input will be added */

    struct byte_queue output; /* ready for the wire, and sent before `parts` */
    struct iovec *parts;      /* what is left of the current write */
    size_t part_count;
    bool is_write_pending;     /* on_written will be called */
    bool is_broken;            /* nothing more can be sent */
    uint64_t sent_bytes;       /* taken by the kernel */
    uint64_t turn_start_bytes; /* `sent_bytes` at the last event from the loop */
};

/* Takes `fd` if it returns true. `tls` is NULL for plain HTTP. Borrows `spares` until http_socket_close(). */
bool http_socket_open(struct http_socket *sock, uv_loop_t *loop, int fd, struct http_tls *tls, struct byte_queue_spares *spares,
                      const struct http_socket_callbacks *callbacks);
/* Ends our side, with close_notify under TLS. From now on, input is discarded. */
void http_socket_end(struct http_socket *sock);
/* Only on_closed follows. With `reset`, the client gets a TCP reset and no close_notify. */
void http_socket_close(struct http_socket *sock, bool reset);

void http_socket_read_start(struct http_socket *sock);
void http_socket_read_stop(struct http_socket *sock);
/* Adds up to `bytes` to the input, or up to two records more with TLS. Returns false if neither bytes nor their end have arrived. */
bool http_socket_read(struct http_socket *sock, size_t bytes);
void http_socket_consume(struct http_socket *sock, size_t bytes);

/* Copies a short text, which is sent ahead of the next write, or by itself if none follows. */
void http_socket_queue(struct http_socket *sock, struct slice text);
/* Returns true if the write has already ended, as for on_written. Otherwise `parts` is borrowed and modified until on_written or the
 * close. No part may be empty. With `has_sequel`, a socket that has used up its turn reports the end only in its next turn. */
bool http_socket_write(struct http_socket *sock, struct iovec *parts, size_t part_count, bool has_sequel);

#endif
