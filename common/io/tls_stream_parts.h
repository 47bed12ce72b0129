/*
 * tls_stream_parts - what tls_stream.c (a stream) and tls_socket.c (how streams come to be) share.
 */
#ifndef COMMON_IO_TLS_STREAM_PARTS_H
#define COMMON_IO_TLS_STREAM_PARTS_H

#include "common/base/buffer.h"
#include "common/io/name_lookup.h"
#include "common/io/tls_record.h"
#include "common/io/tls_stream.h"

#include <openssl/ssl.h>
#include <uv.h>

/*
 *   CONNECTING -> HANDSHAKE -> OPEN -> DRAINING -> CLOSING -> (freed)
 *        every state may go to CLOSING; a handshake that failed goes through DRAINING, so that its alert arrives
 */
enum stream_state { STREAM_CONNECTING, STREAM_HANDSHAKE, STREAM_OPEN, STREAM_DRAINING, STREAM_CLOSING };

struct tls_stream {
    struct loop *loop;
    const struct tls_stream_events *events; /* NULL: accepted, not started */
    void *data;
    enum stream_state state;
    struct error reason; /* why it ends */
    uv_tcp_t tcp;        /* libuv takes any stream socket for one */
    bool is_local;       /* it is a Unix socket */
    bool is_plain;       /* the handshake has agreed on doing without records */
    bool awaits_descriptor;
    int descriptor;             /* that the peer has sent and the owner has not taken, or -1 */
    SSL *ssl;                   /* does the handshake */
    struct tls_records records; /* and these the rest */
    char address[TLS_ADDRESS_BYTES];

    struct buffer *input; /* what has come and is not handed on; NULL when there is none */
    size_t input_at;      /* cipher text begins here */
    struct slice plain;   /* before that: what is left of a record that was opened in place */
    bool starved;         /* what `input` has is no whole record */
    bool paused;
    bool reading; /* inside stream_read() */
    bool input_ended;

    struct list writes;     /* struct tls_write, in order */
    size_t plain_bytes;     /* of them, not encrypted */
    struct buffer *output;  /* cipher text being gathered; NULL when there is none */
    struct buffer *flying;  /* being written by libuv; NULL when nothing is */
    uv_write_t write_request;
    bool flushing;
    bool has_priority;
    bool shut;
    uv_shutdown_t shutdown_request;
    struct timer linger;

    struct task turn; /* goes on reading and writing, outside the owner's calls */
    bool turn_posted;

    /* connecting */
    enum tls_route route;
    struct name_lookup *lookup; /* NULL: none is running */
    struct dial *dial;          /* likewise */
    bool tcp_closed;
};

struct tls_stream *stream_create(struct loop *loop, struct tls_context *context, bool server);
/* Ends the lookup and the attempts to connect, if any are running. */
void stream_connect_cancel(struct tls_stream *self);
/* The socket is connected: options, then the handshake. */
void stream_connected(struct tls_stream *self);
/* Lets a server's streams agree on plain bytes. */
void stream_plain_allow(SSL_CTX *server);
/* Ends the stream; the first reason counts. */
void stream_fail(struct tls_stream *self, enum errc code, int uv_code, const char *what);

#endif
