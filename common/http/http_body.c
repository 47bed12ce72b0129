/* The body of a request, given to its handler as fast as that one takes it. */
#include "common/base/assert.h"
#include "common/http/http_conn.h"

#define BODY_READ_EXTRA_BYTES 4096 /* beyond the end of a body, for the overhead of TLS */

static void on_deliver(struct task *task);

void body_post(struct http_exchange *self)
{
    if (!self->deliver_posted) {
        self->deliver_posted = true;
        self->deliver.run = on_deliver;
        executor_post(self->req.executor, &self->deliver);
    }
}

void body_fail(struct http_exchange *self, enum errc code)
{
    if (self->body_code == ERRC_OK && !self->body_end) {
        self->body_code = code;
        self->close_after = true; /* what follows can't be told from a body */
    }
    if (self->on_piece != NULL) {
        body_post(self);
    }
}

static void body_drop_used(struct http_exchange *self)
{
    byte_queue_consume(&self->piece, &self->conn->owner->spares, self->piece_used);
    self->piece_used = 0;
}

/* The bytes at hand, in the order of the stream: the piece taken from the socket, then the socket's. */
static bool body_source(struct http_exchange *self)
{
    body_drop_used(self);
    if (self->piece.len == 0) {
        self->piece = self->conn->sock.input;
        self->conn->sock.input = (struct byte_queue){ 0 };
    }
    return self->piece.len > 0;
}

void body_give_back(struct http_exchange *self)
{
    struct http_socket *sock = &self->conn->sock;
    if (self->piece.len > self->piece_used) {
        struct byte_queue joined = { 0 };
        byte_queue_append(&joined, sock->spares, slice_skip(byte_queue_slice(&self->piece), self->piece_used));
        byte_queue_append(&joined, sock->spares, byte_queue_slice(&sock->input));
        byte_queue_clear(&sock->input, sock->spares);
        sock->input = joined;
        self->piece.len = self->piece_used;
    }
    if (self->skip_bytes > 0) {
        http_socket_consume(sock, self->skip_bytes);
        self->skip_bytes = 0;
    }
}

bool body_skip_rest(struct http_exchange *self)
{
    if (self->body_end) {
        return true;
    }
    size_t here = self->piece.len - self->piece_used + self->conn->sock.input.len;
    if (self->is_chunked || self->body_code != ERRC_OK || self->body_left > here) {
        return false;
    }
    self->skip_bytes = (size_t)self->body_left;
    self->body_left = 0;
    self->body_end = true;
    return true;
}

static void pull_plain(struct http_exchange *self, struct http_piece *piece)
{
    uint64_t n = self->piece.len;
    n = n < self->body_left ? n : self->body_left;
    n = n < HTTP_PIECE_BYTES_MAX ? n : HTTP_PIECE_BYTES_MAX;
    piece->data = slice_of(byte_queue_slice(&self->piece).data, (size_t)n);
    self->piece_used = (size_t)n;
    self->body_left -= n;
    piece->is_end = self->body_left == 0;
}

/* False: framing only, and more is needed. */
static bool pull_chunked(struct http_exchange *self, struct http_piece *piece)
{
    size_t room = self->piece.len < HTTP_PIECE_BYTES_MAX ? self->piece.len : HTTP_PIECE_BYTES_MAX;
    struct slice bytes = slice_of(byte_queue_slice(&self->piece).data, room);
    size_t used = 0;
    enum chunk_result result = http_chunk_next(&self->chunk, bytes, &used, &piece->data);
    if (result == CHUNK_BAD) {
        body_fail(self, ERRC_INVALID);
        piece->code = ERRC_INVALID;
        return true;
    }
    self->piece_used = used;
    if (result != CHUNK_DATA) {
        piece->is_end = result == CHUNK_END;
        return piece->is_end;
    }
    struct http_chunk ahead = self->chunk; /* the end often stands right behind the last data */
    struct slice none;
    if (http_chunk_next(&ahead, slice_skip(bytes, used), &used, &none) == CHUNK_END) {
        self->chunk = ahead;
        self->piece_used += used;
        piece->is_end = true;
    }
    return true;
}

/* False: nothing to give yet. */
static bool body_pull(struct http_exchange *self, struct http_piece *piece)
{
    *piece = (struct http_piece){ ERRC_OK, false, SLICE_EMPTY };
    if (self->body_end) {
        piece->is_end = true;
        return true;
    }
    if (self->body_code != ERRC_OK) {
        piece->code = self->body_code;
        return true;
    }
    while (body_source(self)) {
        if (!self->is_chunked) {
            pull_plain(self, piece);
        } else if (!pull_chunked(self, piece)) {
            continue;
        }
        if (piece->is_end) {
            self->body_end = true;
            body_give_back(self);
            http_socket_read_start(&self->conn->sock); /* to notice if the client leaves */
        }
        return true;
    }
    if (self->conn->sock.is_eof) {
        body_fail(self, ERRC_CANCELED);
        piece->code = ERRC_CANCELED;
        return true;
    }
    return false;
}

/* A body is read only when its handler waits for it, so the handler gets the bytes while they are in the processor's cache. Until then
 * the kernel buffers them. */
size_t body_read_bytes(const struct http_exchange *self)
{
    if (self->body_end || !self->body_begun) {
        return conn_read_ahead_bytes(self->conn);
    }
    if (self->on_piece == NULL || self->piece.len > 0 || self->conn->sock.input.len > 0) {
        return 0;
    }
    if (self->is_chunked || self->body_left > HTTP_SOCKET_BATCH_BYTES - BODY_READ_EXTRA_BYTES) {
        return HTTP_SOCKET_BATCH_BYTES;
    }
    return (size_t)self->body_left + BODY_READ_EXTRA_BYTES;
}

static void body_wait(struct http_exchange *self)
{
    struct http_conn *conn = self->conn;
    http_socket_read_start(&conn->sock);
    conn_set_deadline(conn, conn_options(conn)->body_deadline_ms);
    if (self->body_end_ns != 0 && self->body_end_ns < conn->deadline_ns) {
        conn->deadline_ns = self->body_end_ns;
    }
}

void http_body_deadline(struct http_request *req, uint32_t delay_ms)
{
    struct http_exchange *self = exchange_of(req);
    if (self->conn != NULL) {
        self->body_end_ns = delay_ms == 0 ? 0 : env_now_ns(self->conn->owner->env) + (uint64_t)delay_ms * 1000000u;
    }
}

static void body_deliver(struct http_exchange *self)
{
    struct http_piece piece;
    if (!body_pull(self, &piece)) {
        body_wait(self);
        return;
    }
    http_on_piece *on_piece = self->on_piece;
    self->on_piece = NULL;
    if (self->conn != NULL && !self->is_writing) {
        conn_set_deadline(self->conn, 0);
    }
    self->hold++;
    on_piece(self->on_piece_data, &self->req, &piece);
    self->hold--;
    exchange_free_if_done(self);
}

static void on_deliver(struct task *task)
{
    struct http_exchange *self = container_of(task, struct http_exchange, deliver);
    self->deliver_posted = false;
    if (self->on_piece == NULL) { /* released meanwhile */
        exchange_free_if_done(self);
        return;
    }
    body_deliver(self);
}

void http_body_read(struct http_request *req, http_on_piece *on_piece, void *data)
{
    struct http_exchange *self = exchange_of(req);
    ASSERT(self->on_piece == NULL);
    ASSERT(!self->is_released);
    self->on_piece = on_piece;
    self->on_piece_data = data;
    if (self->conn != NULL) {
        body_drop_used(self); /* the next connection that reads gets the same block */
    }
    if (!self->body_begun) {
        self->body_begun = true;
        bool nothing_here = self->conn != NULL && self->conn->sock.input.len == 0;
        if (req->expects_continue && nothing_here && !self->is_responded) {
            response_interim(self);
        }
    }
    body_post(self);
}

void body_on_input(struct http_exchange *self)
{
    if (self->on_piece != NULL && !self->deliver_posted) {
        body_deliver(self);
    }
}
