#include "common/http/http_socket.h"

#include "common/base/assert.h"
#include "common/base/memory_limit.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define RECORD_OVERHEAD_BYTES 32 /* with an AEAD cipher; the output queue grows if another needs more */
/* A client can provoke alerts without ever reading them. */
#define OUTPUT_BYTES_MAX (2 * BYTE_QUEUE_LARGE_BYTES)

static void on_events(uv_poll_t *poll, int status, int events);

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* Every transfer that waits holds a batch, so a small machine gets smaller ones: two records with 256 MiB. */
static size_t batch_bytes(void)
{
    return memory_share(HTTP_SOCKET_BATCH_BYTES, 8192) / HTTPS_RECORD_BYTES * HTTPS_RECORD_BYTES;
}

static bool errno_is_temporary(void)
{
    return errno == EAGAIN || errno == EINTR;
}

/* ---- which events are watched ---- */

static bool socket_has_unsent(const struct http_socket *self)
{
    return !self->is_broken && (self->output.len > 0 || self->part_count > 0);
}

static int socket_wanted_events(const struct http_socket *self)
{
    const int readable = self->is_reading && !self->is_eof ? UV_READABLE : 0;
    const int writable = self->is_write_pending || socket_has_unsent(self) ? UV_WRITABLE : 0;
    return readable | writable;
}

static void socket_watch_exactly(struct http_socket *self)
{
    self->watched_events = socket_wanted_events(self);
    const int failed = uv_poll_start(&self->poll, self->watched_events, on_events);
    ASSERT(failed == 0);
}

/* A change costs two system calls, so an event stays watched until it occurs without being wanted. */
static void socket_watch(struct http_socket *self)
{
    if ((socket_wanted_events(self) & ~self->watched_events) != 0) {
        socket_watch_exactly(self);
    }
}

/* ---- writing ---- */

static size_t parts_bytes(const struct http_socket *self)
{
    size_t bytes = 0;
    for (size_t i = 0; i < self->part_count; i++) {
        bytes += self->parts[i].iov_len;
    }
    return bytes;
}

static void parts_skip(struct http_socket *self, size_t bytes)
{
    while (self->part_count > 0 && bytes >= self->parts->iov_len) {
        bytes -= self->parts->iov_len;
        self->parts++;
        self->part_count--;
    }
    if (bytes > 0) {
        ASSERT(self->part_count > 0);
        self->parts->iov_base = (uint8_t *)self->parts->iov_base + bytes;
        self->parts->iov_len -= bytes;
    }
}

/* Takes what to encrypt next. Whole parts that fit in one record together, such as a head and a small body, are joined in `record`.
 * A record is never filled up from a longer part, because that would cost a copy at every later boundary too. */
static struct slice parts_take(struct http_socket *self, size_t record_count_max, uint8_t record[HTTPS_RECORD_BYTES])
{
    if (self->part_count == 1 || self->parts[0].iov_len + self->parts[1].iov_len > HTTPS_RECORD_BYTES) {
        const struct slice taken = slice_of(self->parts->iov_base, smaller(self->parts->iov_len, record_count_max * HTTPS_RECORD_BYTES));
        parts_skip(self, taken.len);
        return taken;
    }
    size_t bytes = 0;
    while (self->part_count > 0 && bytes + self->parts->iov_len <= HTTPS_RECORD_BYTES) {
        memcpy(record + bytes, self->parts->iov_base, self->parts->iov_len);
        bytes += self->parts->iov_len;
        parts_skip(self, self->parts->iov_len);
    }
    return slice_of(record, bytes);
}

static void socket_encrypt_batch(struct http_socket *self)
{
    const size_t bytes_max = smaller(parts_bytes(self), batch_bytes() + HTTPS_RECORD_BYTES);
    const size_t record_count = bytes_max / HTTPS_RECORD_BYTES + self->part_count;
    (void)byte_queue_reserve(&self->output, self->spares, bytes_max + record_count * RECORD_OVERHEAD_BYTES); /* once for all records */
    uint8_t record[HTTPS_RECORD_BYTES];
    size_t bytes = 0;
    while (bytes < batch_bytes() && self->part_count > 0 && !self->is_broken) {
        const struct slice plaintext = parts_take(self, batch_bytes() / HTTPS_RECORD_BYTES - bytes / HTTPS_RECORD_BYTES, record);
        self->is_broken = https_session_encrypt(self->session, plaintext) != HTTPS_OK;
        bytes += plaintext.len;
    }
    if (self->part_count == 0) {
        https_session_trim(self->session);
    }
}

/* Returns how many bytes the kernel took. */
static size_t socket_send(struct http_socket *self, struct iovec *parts, size_t part_count)
{
    const struct msghdr message = { .msg_iov = parts, .msg_iovlen = part_count };
    const ssize_t bytes = sendmsg(self->fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (bytes < 0) {
        self->is_broken = self->is_broken || !errno_is_temporary();
        return 0;
    }
    self->sent_bytes += (size_t)bytes;
    return (size_t)bytes;
}

/* Returns true if the output queue is now empty. */
static bool socket_send_output(struct http_socket *self)
{
    if (self->output.len > 0 && !self->is_broken) {
        struct iovec all = { self->output.block + self->output.start, self->output.len };
        byte_queue_consume(&self->output, self->spares, socket_send(self, &all, 1));
    }
    return self->output.len == 0 && !self->is_broken;
}

/* Sends until nothing is left, the socket is full, or a whole turn has been encrypted. */
static void socket_flush(struct http_socket *self)
{
    const uint64_t turn_end_bytes = self->sent_bytes + HTTP_SOCKET_TURN_BYTES;
    while (socket_send_output(self) && self->part_count > 0 && self->sent_bytes < turn_end_bytes) {
        if (self->session == NULL) {
            parts_skip(self, socket_send(self, self->parts, self->part_count));
            return;
        }
        socket_encrypt_batch(self);
    }
    if (self->state == HTTP_SOCKET_ENDING && !socket_has_unsent(self)) {
        self->state = HTTP_SOCKET_ENDED;
        (void)shutdown(self->fd, SHUT_WR); /* if the client is gone, the next read says so */
    }
}

void http_socket_queue(struct http_socket *self, struct slice text)
{
    ASSERT(self->state == HTTP_SOCKET_OPEN);
    ASSERT(!self->is_write_pending);
    if (self->session == NULL) {
        byte_queue_append(&self->output, self->spares, text);
    } else if (!self->is_broken) {
        self->is_broken = https_session_encrypt(self->session, text) != HTTPS_OK;
    }
    socket_flush(self);
    socket_watch(self);
}

bool http_socket_write(struct http_socket *self, struct iovec *parts, size_t part_count, bool has_sequel)
{
    ASSERT(self->state == HTTP_SOCKET_OPEN);
    ASSERT(!self->is_write_pending);
    self->parts = parts;
    self->part_count = part_count;
    socket_flush(self);
    /* Pausing here, and not before the next write, lets the caller produce its bytes right before they are sent. */
    const bool is_turn_over = has_sequel && !self->is_broken && self->sent_bytes - self->turn_start_bytes >= HTTP_SOCKET_TURN_BYTES;
    self->is_write_pending = socket_has_unsent(self) || is_turn_over;
    socket_watch(self);
    return !self->is_write_pending;
}

/* ---- reading ---- */

/* Returns false if there was nothing to read yet. */
static bool socket_receive(struct http_socket *self, struct byte_queue *target, size_t bytes_max)
{
    const ssize_t bytes = read(self->fd, byte_queue_reserve(target, self->spares, bytes_max), bytes_max);
    if (bytes > 0) {
        target->len += (size_t)bytes;
        return true;
    }
    if (bytes < 0 && errno_is_temporary()) {
        return false;
    }
    self->is_eof = true;
    self->is_broken = self->is_broken || bytes < 0;
    return true;
}

static void socket_decrypt(struct http_socket *self, struct slice ciphertext)
{
    const size_t queued_bytes = self->output.len;
    const enum https_result result = https_session_decrypt(self->session, ciphertext, &self->input);
    if (self->output.len > queued_bytes) {
        (void)socket_send_output(self); /* handshake messages or an alert; the rest follows when there is room */
    }
    if (result == HTTPS_FAILED || self->output.len > OUTPUT_BYTES_MAX) {
        self->is_broken = self->is_eof = true;
        return;
    }
    self->is_eof = result == HTTPS_ENDED;
    if (ciphertext.len < HTTPS_RECORD_BYTES) { /* otherwise more is likely to follow, and the response trims in any case */
        https_session_trim(self->session);
    }
    socket_watch(self);
}

static bool socket_receive_records(struct http_socket *self, size_t bytes)
{
    const size_t record_bytes = HTTPS_RECORD_BYTES + RECORD_OVERHEAD_BYTES;
    struct byte_queue ciphertext = { 0 };
    (void)byte_queue_reserve(&ciphertext, self->spares, BYTE_QUEUE_LARGE_BYTES); /* a spare block, whatever the size of the read */
    /* Together with a record that began in the last read, the plaintext must not exceed a batch. */
    const size_t bytes_max = bytes < record_bytes ? record_bytes : smaller(bytes, HTTP_SOCKET_BATCH_BYTES - HTTPS_RECORD_BYTES);
    const bool has_news = socket_receive(self, &ciphertext, bytes_max);
    if (ciphertext.len > 0) {
        socket_decrypt(self, byte_queue_slice(&ciphertext));
    }
    byte_queue_clear(&ciphertext, self->spares);
    return has_news;
}

bool http_socket_read(struct http_socket *self, size_t bytes)
{
    ASSERT(!self->is_eof);
    ASSERT(bytes <= HTTP_SOCKET_BATCH_BYTES);
    bytes = smaller(bytes, batch_bytes());
    const bool is_open = self->state == HTTP_SOCKET_OPEN;
    const bool has_news =
        is_open && self->session != NULL ? socket_receive_records(self, bytes) : socket_receive(self, &self->input, bytes);
    if (!is_open || self->input.len == 0) {
        byte_queue_clear(&self->input, self->spares);
    }
    return has_news;
}

void http_socket_consume(struct http_socket *self, size_t bytes)
{
    byte_queue_consume(&self->input, self->spares, bytes);
}

void http_socket_read_start(struct http_socket *self)
{
    self->is_reading = true;
    socket_watch(self);
}

void http_socket_read_stop(struct http_socket *self)
{
    self->is_reading = false;
}

/* ---- events ---- */

static void socket_report_write(struct http_socket *self)
{
    if (self->state != HTTP_SOCKET_CLOSED && self->is_write_pending && !socket_has_unsent(self)) {
        self->is_write_pending = false;
        self->callbacks->on_written(self);
    }
}

static void on_events(uv_poll_t *poll, int status, int events)
{
    struct http_socket *self = poll->data;
    self->turn_start_bytes = self->sent_bytes;
    if (status < 0) { /* libuv has stopped watching; the next read or write finds the error */
        events = UV_READABLE | UV_WRITABLE;
    }
    if (status < 0 || (events & ~socket_wanted_events(self)) != 0) {
        socket_watch_exactly(self);
    }
    if ((events & UV_WRITABLE) != 0) {
        socket_flush(self);
        socket_report_write(self);
    }
    if (self->state != HTTP_SOCKET_CLOSED && (events & socket_wanted_events(self) & UV_READABLE) != 0) {
        self->callbacks->on_readable(self);
    }
    if (self->is_broken) { /* after a bad record, a full socket might never become writable */
        socket_report_write(self);
    }
}

/* ---- life cycle ---- */

bool http_socket_open(struct http_socket *self, uv_loop_t *loop, int fd, struct http_tls *tls, struct byte_queue_spares *spares,
                      const struct http_socket_callbacks *callbacks)
{
    *self = (struct http_socket){ .fd = fd, .state = HTTP_SOCKET_OPEN, .callbacks = callbacks, .spares = spares };
    if (tls != NULL) {
        self->session = https_session_create(tls, &self->output, spares);
        if (self->session == NULL) {
            return false;
        }
    }
    if (uv_poll_init(loop, &self->poll, fd) != 0) {
        https_session_destroy(self->session);
        return false;
    }
    self->poll.data = self;
    return true;
}

static void socket_queue_close_notify(struct http_socket *self)
{
    if (self->session != NULL && self->state == HTTP_SOCKET_OPEN && !self->is_broken && !self->is_write_pending) {
        https_session_end(self->session);
    }
}

void http_socket_end(struct http_socket *self)
{
    ASSERT(self->state == HTTP_SOCKET_OPEN);
    ASSERT(!self->is_write_pending);
    socket_queue_close_notify(self);
    self->state = HTTP_SOCKET_ENDING;
    byte_queue_clear(&self->input, self->spares);
    socket_flush(self);
    socket_watch(self);
}

static void on_poll_closed(uv_handle_t *handle)
{
    struct http_socket *self = handle->data;
    self->callbacks->on_closed(self);
}

void http_socket_close(struct http_socket *self, bool reset)
{
    ASSERT(self->state != HTTP_SOCKET_CLOSED);
    if (reset) {
        const struct linger at_once = { .l_onoff = 1, .l_linger = 0 };
        (void)setsockopt(self->fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
    } else {
        socket_queue_close_notify(self);
        (void)socket_send_output(self); /* a client that does not read is not waited for */
    }
    self->state = HTTP_SOCKET_CLOSED;
    uv_close((uv_handle_t *)&self->poll, on_poll_closed);
    (void)close(self->fd);
    https_session_destroy(self->session);
    self->session = NULL;
    byte_queue_clear(&self->input, self->spares);
    byte_queue_clear(&self->output, self->spares);
}
