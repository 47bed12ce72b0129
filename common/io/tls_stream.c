#include "common/io/tls_stream.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/io/certificate_parts.h"
#include "common/io/local_socket.h"
#include "common/io/tls_stream_parts.h"

#include <linux/pkt_sched.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define GATHER_BYTES 4096u             /* smaller parts share a record, copied */
#define SENDS_MAX 8                    /* blocks in a row, before other streams of the loop have their turn */
#define PLAIN_PARTS_MAX  64                   /* in one system call */
#define PLAIN_COPY_BYTES 8192u                /* read into the block at a time; a target with this much room is read into directly */

/* ---- blocks ---- */

/* Where cipher text goes on; *ret_room bytes are free there. */
static uint8_t *output_end(struct tls_stream *self, size_t *ret_room)
{
    if (self->output == NULL) {
        self->output = buffer_new(TLS_BLOCK_BYTES);
    }
    *ret_room = self->output->capacity - self->output->len;
    return self->output->data + self->output->len;
}

static void input_drop(struct tls_stream *self)
{
    buffer_unref(self->input);
    self->input = NULL;
    self->input_at = 0;
    self->plain = SLICE_EMPTY;
    self->starved = false;
}

/* An idle stream holds no block. */
static void input_settle(struct tls_stream *self)
{
    if (self->input != NULL && self->input_at == self->input->len && self->plain.len == 0) {
        input_drop(self);
    }
}

/* ---- between OpenSSL's handshake and our blocks ---- */

static int bio_write(BIO *bio, const char *data, int len)
{
    struct tls_stream *self = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    size_t room;
    uint8_t *end = output_end(self, &room);
    size_t taken = (size_t)len < room ? (size_t)len : room;
    if (taken == 0) {
        BIO_set_retry_write(bio);
        return -1;
    }
    memcpy(end, data, taken);
    self->output->len += taken;
    return (int)taken;
}

static int bio_read(BIO *bio, char *target, int len)
{
    struct tls_stream *self = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    if (self->input == NULL) {
        BIO_set_retry_read(bio);
        return -1;
    }
    size_t left = self->input->len - self->input_at;
    size_t taken = (size_t)len < left ? (size_t)len : left;
    memcpy(target, self->input->data + self->input_at, taken);
    self->input_at += taken;
    input_settle(self);
    return (int)taken;
}

static long bio_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH ? 1 : 0;
}

static BIO_METHOD *bio_method;
static pthread_once_t bio_once = PTHREAD_ONCE_INIT;

static void bio_method_create(void)
{
    bio_method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "cairn stream");
    ASSERT(bio_method != NULL);
    (void)BIO_meth_set_write(bio_method, bio_write);
    (void)BIO_meth_set_read(bio_method, bio_read);
    (void)BIO_meth_set_ctrl(bio_method, bio_control);
}

/* ---- agreeing on plain bytes ---- */

/* The socket's binding as a list of one ALPN protocol. Returns its length, or 0 if there is none. */
static unsigned plain_protocol(const struct tls_stream *self, uint8_t ret_list[1 + LOCAL_BINDING_BYTES])
{
    char *binding = (char *)ret_list + 1;
    int fd = -1;
    if (!self->is_local || uv_fileno((const uv_handle_t *)&self->tcp, &fd) != 0 ||
        !local_socket_binding(fd, SSL_is_server(self->ssl) == 1, binding)) {
        return 0;
    }
    ret_list[0] = (uint8_t)strlen(binding);
    return 1u + ret_list[0];
}

static void plain_offer(struct tls_stream *self)
{
    uint8_t list[1 + LOCAL_BINDING_BYTES];
    const unsigned len = plain_protocol(self, list);
    if (len > 0) {
        (void)SSL_set_alpn_protos(self->ssl, list, len); /* without it the stream is encrypted */
    }
}

/* Both ends sign the offer and the answer. A relay has two sockets, whose bindings differ, so it gets to see only records. */
static int on_plain_offered(SSL *ssl, const uint8_t **ret_name, uint8_t *ret_len, const uint8_t *offer, unsigned offer_len, void *data)
{
    (void)data;
    uint8_t list[1 + LOCAL_BINDING_BYTES];
    const unsigned len = plain_protocol(BIO_get_data(SSL_get_rbio(ssl)), list);
    if (len == 0 || len != offer_len || memcmp(list, offer, len) != 0) {
        return SSL_TLSEXT_ERR_NOACK;
    }
    *ret_name = offer + 1;
    *ret_len = offer[0];
    return SSL_TLSEXT_ERR_OK;
}

void stream_plain_allow(SSL_CTX *server)
{
    SSL_CTX_set_alpn_select_cb(server, on_plain_offered, NULL);
}

static bool plain_is_agreed(const struct tls_stream *self)
{
    const uint8_t *name;
    unsigned len = 0;
    SSL_get0_alpn_selected(self->ssl, &name, &len);
    return self->is_local && len > 0;
}

/* ---- life ---- */

static void stream_turn(struct task *task);
static void stream_flush(struct tls_stream *self);

static void turn_post(struct tls_stream *self)
{
    if (!self->turn_posted) {
        self->turn_posted = true;
        executor_post(loop_executor(self->loop), &self->turn);
    }
}

static void on_linger(struct task *task)
{
    struct tls_stream *self = container_of(container_of(task, struct timer, task), struct tls_stream, linger);
    stream_fail(self, ERRC_CANCELED, 0, "closed");
}

struct tls_stream *stream_create(struct loop *loop, struct tls_context *context, bool server)
{
    struct tls_stream *self = mem_zalloc(sizeof(*self));
    (void)pthread_once(&bio_once, bio_method_create);
    self->loop = loop;
    self->descriptor = -1;
    self->turn.run = stream_turn;
    self->linger.task.run = on_linger;
    list_init(&self->writes);
    SSL_CTX *ctx = tls_context_get(context, server);
    self->ssl = SSL_new(ctx);
    SSL_CTX_free(ctx);
    BIO *bio = BIO_new(bio_method);
    ASSERT(self->ssl != NULL);
    ASSERT(bio != NULL); /* both fail for lack of memory only */
    BIO_set_data(bio, self);
    BIO_set_init(bio, 1);
    SSL_set_bio(self->ssl, bio, bio);
    tls_records_await(&self->records, self->ssl);
    if (server) {
        SSL_set_accept_state(self->ssl);
    } else {
        SSL_set_connect_state(self->ssl);
    }
    int failed = uv_tcp_init(loop_uv(loop), &self->tcp);
    ASSERT(failed == 0);
    self->tcp.data = self;
    return self;
}

/* Frees the stream when its socket and turn are done with. */
static void stream_release(struct tls_stream *self)
{
    if (!self->tcp_closed || self->turn_posted) {
        return;
    }
    if (self->descriptor >= 0) {
        (void)close(self->descriptor);
    }
    SSL_free(self->ssl);
    tls_records_done(&self->records);
    buffer_unref(self->input);
    buffer_unref(self->output);
    mem_free(self);
}

static void on_closed(uv_handle_t *handle)
{
    struct tls_stream *self = handle->data;
    while (!list_empty(&self->writes)) {
        struct tls_write *write = container_of(list_pop(&self->writes), struct tls_write, link);
        write->done(write, ERRC_CANCELED);
    }
    if (self->events != NULL) {
        self->events->closed(self->data, &self->reason);
    }
    self->tcp_closed = true;
    stream_release(self);
}

void stream_fail(struct tls_stream *self, enum errc code, int uv_code, const char *what)
{
    if (self->state == STREAM_CLOSING) {
        return;
    }
    if (self->reason.code == ERRC_OK) {
        if (uv_code != 0) {
            (void)error_set(&self->reason, code, "%s: %s", what, uv_strerror(uv_code));
        } else {
            (void)error_set(&self->reason, code, "%s", what);
        }
    }
    self->state = STREAM_CLOSING;
    timer_stop(loop_executor(self->loop), &self->linger);
    stream_connect_cancel(self);
    uv_close((uv_handle_t *)&self->tcp, on_closed);
}

void tls_stream_close(struct tls_stream *self)
{
    stream_fail(self, ERRC_CANCELED, 0, "closed");
}

void tls_stream_reset(struct tls_stream *self)
{
    const struct linger none = { .l_onoff = 1, .l_linger = 0 };
    int fd;
    if (self->state != STREAM_CLOSING && uv_fileno((uv_handle_t *)&self->tcp, &fd) == 0) {
        (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &none, sizeof(none)); /* fails where there is no connection any more */
    }
    tls_stream_close(self);
}

/* ---- writing ---- */

static void on_shutdown(uv_shutdown_t *request, int status)
{
    (void)request; /* the peer's end or the linger timer closes */
    (void)status;
}

static void on_written(uv_write_t *request, int status)
{
    struct tls_stream *self = request->data;
    buffer_unref(self->flying);
    self->flying = NULL;
    if (status != 0) {
        stream_fail(self, ERRC_IO, status, "connection lost");
        return;
    }
    turn_post(self);
}

/* Sends the gathered block. False: it waits in libuv now, or the stream has failed. */
static bool stream_send(struct tls_stream *self)
{
    uv_buf_t block = uv_buf_init((char *)self->output->data, (unsigned)self->output->len);
    int sent = uv_try_write((uv_stream_t *)&self->tcp, &block, 1);
    if (sent < 0 && sent != UV_EAGAIN) {
        stream_fail(self, ERRC_IO, sent, "connection lost");
        return false;
    }
    size_t done = sent > 0 ? (size_t)sent : 0;
    if (done == self->output->len) {
        self->output->len = 0;
        return true;
    }
    self->flying = self->output;
    self->output = NULL;
    block = uv_buf_init((char *)self->flying->data + done, (unsigned)(self->flying->len - done));
    self->write_request.data = self;
    int failed = uv_write(&self->write_request, (uv_stream_t *)&self->tcp, &block, 1, on_written);
    if (failed != 0) {
        buffer_unref(self->flying);
        self->flying = NULL;
        stream_fail(self, ERRC_IO, failed, "connection lost");
    }
    return false;
}

static struct tls_write *write_first(struct tls_stream *self)
{
    return list_empty(&self->writes) ? NULL : container_of(self->writes.next, struct tls_write, link);
}

/* What the first write has left of its current part; empty parts are stepped over. */
static struct slice write_rest(struct tls_write *write)
{
    while (write->at < write->count && write->offset == write->parts[write->at].len) {
        write->at++;
        write->offset = 0;
    }
    return write->at < write->count ? slice_skip(write->parts[write->at], write->offset) : SLICE_EMPTY;
}

/* Takes the plain text of the next record. Writes that end in it move to `ended`. Small parts are copied to
 * `gathered`; a large one is used where it lies. */
static struct slice record_take(struct tls_stream *self, uint8_t gathered[TLS_RECORD_BYTES], struct list *ended)
{
    size_t len = 0;
    struct tls_write *write;
    while (len < TLS_RECORD_BYTES && (write = write_first(self)) != NULL) {
        struct slice rest = write_rest(write);
        if (rest.len == 0) {
            list_remove(&write->link);
            list_append(ended, &write->link);
            continue;
        }
        if (rest.len >= GATHER_BYTES && len > 0) {
            break;
        }
        size_t taken = rest.len < TLS_RECORD_BYTES - len ? rest.len : TLS_RECORD_BYTES - len;
        write->started = true;
        write->offset += taken;
        self->plain_bytes -= taken;
        if (rest.len >= GATHER_BYTES) {
            return slice_of(rest.data, taken);
        }
        memcpy(gathered + len, rest.data, taken);
        len += taken;
    }
    return slice_of(gathered, len);
}

static void writes_end(struct list *ended)
{
    while (!list_empty(ended)) {
        struct tls_write *write = container_of(list_pop(ended), struct tls_write, link);
        write->done(write, ERRC_OK);
    }
}

/* Moves one record's worth into the block, encrypted unless the stream is plain. False when nothing is left. */
static bool stream_gather(struct tls_stream *self)
{
    uint8_t gathered[TLS_RECORD_BYTES];
    struct list ended;
    list_init(&ended);
    struct slice record = record_take(self, gathered, &ended);
    if (record.len > 0) {
        size_t room;
        uint8_t *end = output_end(self, &room);
        if (self->is_plain) {
            memcpy(end, record.data, record.len);
            self->output->len += record.len;
        } else {
            self->output->len += tls_record_seal(&self->records, record, end);
        }
    }
    writes_end(&ended);
    return record.len > 0;
}

/* What waits, where it lies. Returns how many parts. */
static unsigned plain_parts(struct tls_stream *self, uv_buf_t ret_parts[PLAIN_PARTS_MAX])
{
    unsigned count = 0;
    for (struct list *node = self->writes.next; node != &self->writes && count < PLAIN_PARTS_MAX; node = node->next) {
        const struct tls_write *write = container_of(node, struct tls_write, link);
        for (unsigned i = write->at; i < write->count && count < PLAIN_PARTS_MAX; i++) {
            const size_t offset = i == write->at ? write->offset : 0;
            if (write->parts[i].len > offset) {
                ret_parts[count++] =
                    uv_buf_init((char *)(uintptr_t)write->parts[i].data + offset, (unsigned)(write->parts[i].len - offset));
            }
        }
    }
    return count;
}

/* The socket has taken so many bytes of what waits. */
static void plain_advance(struct tls_stream *self, size_t len)
{
    struct list ended;
    list_init(&ended);
    self->plain_bytes -= len;
    for (struct tls_write *write = write_first(self); write != NULL; write = write_first(self)) {
        const size_t rest = write_rest(write).len, taken = rest < len ? rest : len;
        if (rest == 0) {
            list_remove(&write->link);
            list_append(&ended, &write->link);
        } else if (taken == 0) {
            break;
        } else {
            write->started = true;
            write->offset += taken;
            len -= taken;
        }
    }
    writes_end(&ended);
}

/* libuv waits for room only on behalf of a write, so when the socket is full, the next record's worth goes through the block. */
static void plain_send(struct tls_stream *self)
{
    uv_buf_t parts[PLAIN_PARTS_MAX];
    const unsigned count = plain_parts(self, parts);
    const int sent = count > 0 ? uv_try_write((uv_stream_t *)&self->tcp, parts, count) : 0;
    if (sent == UV_EAGAIN) {
        (void)stream_gather(self);
    } else if (sent < 0) {
        stream_fail(self, ERRC_IO, sent, "connection lost");
    } else {
        plain_advance(self, (size_t)sent);
    }
}

bool tls_stream_is_connected(const struct tls_stream *self)
{
    return self->state == STREAM_HANDSHAKE || self->state == STREAM_OPEN;
}

static bool can_send(const struct tls_stream *self)
{
    return self->state == STREAM_HANDSHAKE || self->state == STREAM_OPEN || self->state == STREAM_DRAINING;
}

/* All is sent: say so to the peer, once. */
static void drained(struct tls_stream *self)
{
    if (!self->shut) {
        self->shut = true;
        if (tls_records_begun(&self->records)) {
            size_t room;
            uint8_t *end = output_end(self, &room);
            self->output->len += tls_record_close(&self->records, end);
        }
        stream_flush(self);
    } else if (self->shutdown_request.data == NULL && self->state == STREAM_DRAINING) {
        self->shutdown_request.data = self;
        if (uv_shutdown(&self->shutdown_request, (uv_stream_t *)&self->tcp, on_shutdown) != 0) {
            tls_stream_close(self);
        }
    }
    if (self->input_ended) {
        tls_stream_close(self);
    }
}

static bool has_output(const struct tls_stream *self)
{
    return self->output != NULL && self->output->len > 0;
}

static bool has_record_room(const struct tls_stream *self)
{
    return self->output == NULL || self->output->capacity - self->output->len >= TLS_RECORD_ROOM;
}

static void stream_flush(struct tls_stream *self)
{
    if (self->flushing || !can_send(self)) {
        return;
    }
    self->flushing = true;
    for (unsigned i = 0; can_send(self); i++) {
        while (tls_records_begun(&self->records) && has_record_room(self) && stream_gather(self)) {
        }
        const bool has_plain = self->is_plain && !list_empty(&self->writes);
        if (!can_send(self) || self->flying != NULL || (!has_output(self) && !has_plain)) {
            break;
        }
        if (i == SENDS_MAX) {
            turn_post(self);
            break;
        }
        if (!has_output(self)) {
            plain_send(self);
        } else if (!stream_send(self)) {
            break;
        }
    }
    if (self->output != NULL && self->output->len == 0) {
        buffer_unref(self->output);
        self->output = NULL;
    }
    self->flushing = false;
    if (self->state == STREAM_DRAINING && tls_stream_waiting_bytes(self) == 0) {
        drained(self);
    }
}

void tls_stream_write(struct tls_stream *self, struct tls_write *write)
{
    write->started = false;
    write->at = 0;
    write->offset = 0;
    for (unsigned i = 0; i < write->count; i++) {
        self->plain_bytes += write->parts[i].len;
    }
    list_append(&self->writes, &write->link);
    turn_post(self); /* after what else this round of the loop has to write */
}

bool tls_stream_take_back(struct tls_stream *self, struct tls_write *write)
{
    if (write->started) {
        return false;
    }
    for (unsigned i = 0; i < write->count; i++) {
        self->plain_bytes -= write->parts[i].len;
    }
    list_remove(&write->link);
    return true;
}

size_t tls_stream_waiting_bytes(const struct tls_stream *self)
{
    return self->plain_bytes + (self->output != NULL ? self->output->len : 0) +
           (self->flying != NULL ? self->flying->len : 0);
}

size_t tls_stream_undelivered_bytes(const struct tls_stream *self)
{
    int fd = -1, in_socket = 0;
    if (self->is_local || uv_fileno((const uv_handle_t *)&self->tcp, &fd) != 0 || ioctl(fd, TIOCOUTQ, &in_socket) != 0) {
        in_socket = 0;
    }
    const size_t encrypted =
        (self->output != NULL ? self->output->len : 0) + uv_stream_get_write_queue_size((const uv_stream_t *)&self->tcp);
    return self->plain_bytes + encrypted + (size_t)in_socket;
}

uint32_t tls_stream_round_trip_us(const struct tls_stream *self)
{
    int fd = -1;
    struct tcp_info info = { .tcpi_rtt = 0 };
    socklen_t len = sizeof(info);
    return uv_fileno((const uv_handle_t *)&self->tcp, &fd) == 0 && getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 ? info.tcpi_rtt
                                                                                                                           : 0;
}

void tls_stream_prioritize(struct tls_stream *self)
{
    const int priority = TC_PRIO_INTERACTIVE; /* the highest that needs no capability */
    int fd = -1;
    if (!self->has_priority && uv_fileno((const uv_handle_t *)&self->tcp, &fd) == 0) {
        (void)setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, sizeof(priority));
    }
    self->has_priority = true;
}

/* ---- reading ---- */

static void drain_begin(struct tls_stream *self)
{
    self->state = STREAM_DRAINING;
    timer_start(loop_executor(self->loop), &self->linger, TLS_LINGER_MS);
    turn_post(self);
}

void tls_stream_finish(struct tls_stream *self)
{
    if (self->state == STREAM_OPEN) {
        (void)error_set(&self->reason, ERRC_CANCELED, "closed");
        drain_begin(self);
    } else if (self->state != STREAM_DRAINING) {
        tls_stream_close(self);
    }
}

/* OpenSSL refused what the peer sent (or sent an alert itself). */
static void handshake_failed(struct tls_stream *self)
{
    long verified = SSL_get_verify_result(self->ssl);
    if (verified != X509_V_OK) {
        ERR_clear_error();
        (void)error_set(&self->reason, ERRC_DENIED, "TLS handshake failed: %s", X509_verify_cert_error_string(verified));
    } else {
        char reason[128] = "";
        unsigned long failed = ERR_get_error();
        const char *text = ERR_reason_error_string(failed);
        (void)snprintf(reason, sizeof(reason), "%s", text != NULL ? text : "no reason given");
        ERR_clear_error();
        (void)error_set(&self->reason, ERRC_DENIED, "TLS handshake failed: %s", reason);
    }
    drain_begin(self);
}

static void stream_handshake(struct tls_stream *self)
{
    ERR_clear_error();
    int done = SSL_do_handshake(self->ssl);
    if (done == 1) {
        self->is_plain = plain_is_agreed(self);
        if (self->is_plain) {
            tls_records_done(&self->records);
        } else {
            tls_records_begin(&self->records, self->ssl);
        }
        self->state = STREAM_OPEN;
        self->events->opened(self->data);
    } else {
        int why = SSL_get_error(self->ssl, done);
        if (why != SSL_ERROR_WANT_READ && why != SSL_ERROR_WANT_WRITE) {
            handshake_failed(self);
        }
    }
}

/* The next record's data, as self->plain. False: it has not come, or the stream ends. */
static bool record_open(struct tls_stream *self, uint8_t *target, size_t room)
{
    if (self->is_plain) {
        self->plain = slice_of(self->input->data + self->input_at, self->input->len - self->input_at);
        self->input_at = self->input->len;
        return true;
    }
    struct tls_record record;
    enum errc rc = tls_record_open(&self->records, self->input->data + self->input_at, self->input->len - self->input_at, target, room,
                                   &record, &self->reason);
    self->starved = rc == ERRC_WOULD_BLOCK;
    if (rc == ERRC_OK) {
        self->input_at += record.wire_bytes;
        self->plain = record.plain;
    } else if (rc == ERRC_IO) {
        stream_fail(self, rc, 0, "closed by the peer");
    } else if (rc != ERRC_WOULD_BLOCK) {
        tls_records_done(&self->records); /* nothing more is sent, so that who writes now knows that it was not */
        drain_begin(self);
    }
    return rc == ERRC_OK;
}

/* One piece of plain text. False when there is none now. */
static bool stream_read_one(struct tls_stream *self)
{
    size_t room = 0;
    if (self->input == NULL || self->starved) {
        return false;
    }
    uint8_t *target = self->events->target(self->data, &room);
    ASSERT(room > 0);
    if (self->plain.len == 0 && !record_open(self, target, room)) {
        return false;
    }
    size_t len = self->plain.len < room ? self->plain.len : room;
    if (self->plain.data != target) {
        memcpy(target, self->plain.data, len);
    }
    self->plain = slice_skip(self->plain, len);
    input_settle(self);
    if (len > 0) {
        self->events->received(self->data, len);
    }
    return true;
}

static void stream_read(struct tls_stream *self)
{
    if (self->reading || self->events == NULL) {
        return;
    }
    self->reading = true;
    if (self->state == STREAM_HANDSHAKE) {
        stream_handshake(self);
    }
    while (self->state == STREAM_OPEN && !self->paused && stream_read_one(self)) {
    }
    self->reading = false;
    if (self->state == STREAM_DRAINING) {
        input_drop(self);
    }
    if (self->input_ended && !self->paused && self->state != STREAM_DRAINING) {
        stream_fail(self, ERRC_IO, 0, "closed by the peer");
    }
}

static bool input_is_wanted(const struct tls_stream *self)
{
    return self->input == NULL || self->starved;
}

/* Where the next bytes of a plain stream go without a copy; NULL if they go through the block. */
static uint8_t *plain_target(struct tls_stream *self, size_t *ret_room)
{
    if (!self->is_plain || self->state != STREAM_OPEN || self->paused) {
        return NULL;
    }
    uint8_t *target = self->events->target(self->data, ret_room);
    return *ret_room >= PLAIN_COPY_BYTES ? target : NULL;
}

/* The beginning of a record moves to the front of its block, so that each read has nearly all of it. */
static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *ret)
{
    struct tls_stream *self = handle->data;
    (void)suggested;
    ASSERT(input_is_wanted(self));
    int fd = -1;
    if (self->awaits_descriptor && uv_fileno(handle, &fd) == 0) { /* libuv's read would drop it */
        self->awaits_descriptor = !local_socket_peek_descriptor(fd, &self->descriptor);
    }
    size_t room;
    uint8_t *target = plain_target(self, &room);
    if (target != NULL) {
        *ret = uv_buf_init((char *)target, (unsigned)room);
        return;
    }
    if (self->input == NULL) {
        self->input = buffer_new(TLS_BLOCK_BYTES);
    }
    struct buffer *input = self->input;
    input->len -= self->input_at;
    memmove(input->data, input->data + self->input_at, self->input_at > 0 ? input->len : 0);
    self->input_at = 0;
    room = self->is_plain ? PLAIN_COPY_BYTES : input->capacity - input->len;
    *ret = uv_buf_init((char *)input->data + input->len, (unsigned)room);
}

static void on_bytes(uv_stream_t *tcp, ssize_t len, const uv_buf_t *block)
{
    struct tls_stream *self = tcp->data;
    (void)block;
    if (len <= 0) {
        input_settle(self);
    }
    if (len == UV_EOF) {
        (void)uv_read_stop(tcp);
        self->input_ended = true;
        if (self->state == STREAM_DRAINING) {
            turn_post(self);
        }
        stream_read(self);
    } else if (len < 0) {
        stream_fail(self, ERRC_IO, (int)len, "connection lost");
    } else if (len > 0 && self->input == NULL) {
        self->events->received(self->data, (size_t)len);
    } else if (len > 0) {
        self->input->len += (size_t)len;
        self->starved = false;
        if (self->state == STREAM_HANDSHAKE) {
            turn_post(self); /* our part of it is to be sent */
        }
        stream_read(self);
        if (!input_is_wanted(self)) {
            (void)uv_read_stop(tcp); /* paused; the rest waits */
        }
    }
}

static void reading_start(struct tls_stream *self)
{
    if (!self->input_ended && input_is_wanted(self) && can_send(self)) {
        (void)uv_read_start((uv_stream_t *)&self->tcp, on_alloc, on_bytes);
    }
}

/* What the owner's calls asked for, outside of them. */
static void stream_turn(struct task *task)
{
    struct tls_stream *self = container_of(task, struct tls_stream, turn);
    self->turn_posted = false;
    if (self->tcp_closed) {
        stream_release(self);
        return;
    }
    if (can_send(self)) {
        if (!self->paused) {
            stream_read(self);
            reading_start(self);
        }
        stream_flush(self);
    }
}

void tls_stream_pause(struct tls_stream *self)
{
    self->paused = true;
    if (self->state == STREAM_OPEN) {
        (void)uv_read_stop((uv_stream_t *)&self->tcp);
    }
}

void tls_stream_resume(struct tls_stream *self)
{
    self->paused = false;
    turn_post(self);
}

/* ---- the peer ---- */

static void tcp_options_set(struct tls_stream *self)
{
    int fd = -1;
    unsigned user_timeout_ms = TLS_USER_TIMEOUT_MS;
    (void)uv_tcp_nodelay(&self->tcp, 1);
    (void)uv_tcp_keepalive(&self->tcp, 1, 15);
    if (uv_fileno((const uv_handle_t *)&self->tcp, &fd) == 0) {
        (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &user_timeout_ms, sizeof(user_timeout_ms));
    }
}

void stream_connected(struct tls_stream *self)
{
    if (!self->is_local) {
        tcp_options_set(self);
    } else if (SSL_is_server(self->ssl) == 0) {
        plain_offer(self);
    }
    self->state = STREAM_HANDSHAKE;
}

bool tls_stream_is_local(const struct tls_stream *self)
{
    return self->is_local;
}

bool tls_stream_is_plain(const struct tls_stream *self)
{
    return self->is_plain;
}

bool tls_stream_send_descriptor(struct tls_stream *self, int descriptor, struct slice bytes)
{
    int fd = -1;
    return self->is_plain && self->state == STREAM_OPEN && tls_stream_waiting_bytes(self) == 0 &&
           uv_fileno((const uv_handle_t *)&self->tcp, &fd) == 0 && local_socket_send_descriptor(fd, descriptor, bytes.data, bytes.len);
}

void tls_stream_await_descriptor(struct tls_stream *self)
{
    self->awaits_descriptor = self->is_plain && self->descriptor < 0;
}

int tls_stream_take_descriptor(struct tls_stream *self)
{
    const int descriptor = self->descriptor;
    self->descriptor = -1;
    return descriptor;
}

const char *tls_stream_address(const struct tls_stream *self)
{
    return self->address;
}

enum errc tls_stream_peer(const struct tls_stream *self, struct certificate_identity *ret, struct error *e)
{
    X509 *certificate = SSL_get0_peer_certificate(self->ssl);
    if (certificate == NULL) {
        return error_set(e, ERRC_NOT_FOUND, "the peer has no certificate");
    }
    return certificate_identity_read(certificate, ret, e);
}

void tls_stream_start(struct tls_stream *self, const struct tls_stream_events *events, void *data)
{
    self->events = events;
    self->data = data;
    turn_post(self);
}
