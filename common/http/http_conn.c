#include "common/http/http_conn.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "common/http/tcp_progress.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#define FEW_CONNECTIONS              16
#define SMALL_MEMORY_BYTES           (UINT64_C(2) << 30)
#define MEMORY_PER_FREE_SOCKET_BYTES (UINT64_C(16) << 20)
#define SMALL_SOCKET_BYTES           (64 << 10) /* for receiving, the kernel doubles it to the size that a socket starts with */

STATIC_ASSERT(CONN_PIPELINE_BYTES_MAX >= HTTP_HEAD_BYTES_MAX, "the largest head can be read");

static void conn_try_head(struct http_conn *conn);

void conn_set_deadline(struct http_conn *conn, uint32_t delay_ms)
{
    conn->deadline_ns = delay_ms == 0 ? 0 : env_now_ns(conn->owner->env) + (uint64_t)delay_ms * 1000000u;
}

size_t conn_read_ahead_bytes(const struct http_conn *conn)
{
    const size_t held_bytes = conn->sock.input.len;
    if (held_bytes == 0) {
        return BYTE_QUEUE_SMALL_BYTES;
    }
    if (held_bytes >= CONN_PIPELINE_BYTES_MAX) {
        return 0;
    }
    const size_t allowed_bytes = CONN_PIPELINE_BYTES_MAX - held_bytes;
    const size_t room_bytes = byte_queue_room_bytes(&conn->sock.input);
    return room_bytes > 0 && room_bytes < allowed_bytes ? room_bytes : allowed_bytes; /* the input moves only when its block is full */
}

static bool conn_is_idle(const struct http_conn *conn)
{
    return conn->state == CONN_HANDSHAKE || (conn->state == CONN_HEAD && conn->sock.input.len == 0);
}

/* Clients expect a connection that they have used to close at any time, but a new one that closes is an error to them. */
bool conn_may_close(const struct http_conn *conn)
{
    return conn_is_idle(conn) && env_now_ns(conn->owner->env) >= conn->first_request_due_ns;
}

static void conn_free_if_done(struct http_conn *conn)
{
    if (conn->is_sock_released && !conn->advance_posted) {
        mem_free(conn);
    }
}

static void on_sock_closed(struct http_socket *sock)
{
    struct http_conn *conn = container_of(sock, struct http_conn, sock);
    conn->is_sock_released = true;
    conn_free_if_done(conn);
}

void conn_close(struct http_conn *conn, bool reset)
{
    struct http_exchange *exchange = conn->exchange;
    conn->state = CONN_CLOSED;
    conn->exchange = NULL;
    list_remove(&conn->node);
    (void)atomic_fetch_sub(&conn->owner->open, 1);
    if (exchange != NULL) {
        (void)atomic_fetch_sub(&conn->owner->active, 1);
    }
    http_socket_close(&conn->sock, reset); /* from here on the kernel takes nothing more of what is being written */
    if (exchange != NULL) {
        exchange_lost(exchange, true);
    }
}

/* ---- the end: half-close, drop what the client still sends, close ----
 *
 * A close with bytes unread is a reset, which takes the answer with it where it has not been read yet: a balancer between us and the
 * client loses it. So a refused upload is read on until the client has seen the answer and ends too, as nginx does. */

static void conn_linger_begin(struct http_conn *conn)
{
    conn->state = CONN_LINGER;
    if (conn->sock.is_eof) {
        conn_close(conn, false);
        return;
    }
    http_socket_end(&conn->sock);
    uint32_t linger_ms = conn->owner->draining ? conn_options(conn)->drain_deadline_ms : conn_options(conn)->linger_ms;
    conn->linger_end_ns = env_now_ns(conn->owner->env) + (uint64_t)linger_ms * 1000000u;
    conn_set_deadline(conn, conn_options(conn)->drain_deadline_ms);
    http_socket_read_start(&conn->sock);
}

void conn_hurry(struct http_conn *conn)
{
    if (conn->state == CONN_LINGER) {
        conn_set_deadline(conn, conn_options(conn)->drain_deadline_ms);
        conn->linger_end_ns = conn->deadline_ns;
    }
}

static void conn_linger_input(struct http_conn *conn)
{
    conn_set_deadline(conn, conn_options(conn)->drain_deadline_ms);
    if (conn->deadline_ns > conn->linger_end_ns) {
        conn->deadline_ns = conn->linger_end_ns;
    }
}

static void on_written(struct http_socket *sock)
{
    struct http_conn *conn = container_of(sock, struct http_conn, sock);
    if (sock->is_broken) {
        conn_close(conn, false);
    } else if (conn->state == CONN_REQUEST) {
        response_on_written(conn->exchange);
    } else {
        conn_linger_begin(conn); /* the reply of conn_bad() is out */
    }
}

/* Answers what is no request; nothing after it is looked at. */
static void conn_bad(struct http_conn *conn, enum http_bad_kind kind)
{
    static const unsigned statuses[] = { 400, 400, 505, 408, 503 };
    const struct http_handler *handler = &conn_options(conn)->handler;
    struct http_bad_reply reply = { .status = statuses[kind] };
    struct arena arena;
    (void)atomic_fetch_add(&conn->owner->bad, 1);
    arena_init(&arena, HTTP_REQUEST_ARENA_BYTES);
    if (handler->on_bad_request != NULL) {
        handler->on_bad_request(handler->data, kind, conn->peer, &arena, &reply);
    }
    struct http_response response = { .status = reply.status,
                                      .headers = reply.headers,
                                      .header_count = reply.header_count,
                                      .content_length = (int64_t)reply.body.len };
    char *text = NULL;
    size_t head_len = response_format(conn->owner, &response, false, false, 1, &text);
    text = mem_realloc(text, head_len + reply.body.len);
    if (reply.body.len > 0) {
        memcpy(text + head_len, reply.body.data, reply.body.len);
    }
    http_socket_queue(&conn->sock, slice_of(text, head_len + reply.body.len));
    mem_free(text);
    arena_done(&arena);
    conn->state = CONN_LINGER;
    http_socket_read_stop(&conn->sock);
    conn_set_deadline(conn, conn_options(conn)->body_deadline_ms);
    if (http_socket_write(&conn->sock, NULL, 0, false)) {
        on_written(&conn->sock);
    }
}

/* ---- requests ---- */

static void on_advance(struct task *task)
{
    struct http_conn *conn = container_of(task, struct http_conn, advance);
    conn->advance_posted = false;
    if (conn->state == CONN_CLOSED) {
        conn_free_if_done(conn);
    } else if (conn->state == CONN_HEAD) {
        http_socket_read_start(&conn->sock); /* a full input may have stopped it since this was posted */
        conn_try_head(conn);
    }
}

static void conn_expect_head(struct http_conn *conn)
{
    conn->state = CONN_HEAD;
    conn->scanned = 0;
    conn->skipped_line = conn->head_begun = false;
    conn_set_deadline(conn, conn_options(conn)->idle_deadline_ms);
    http_socket_read_start(&conn->sock);
    if ((conn->sock.input.len > 0 || conn->sock.is_eof) && !conn->advance_posted) {
        conn->advance_posted = true;
        conn->advance.run = on_advance;
        executor_post(loop_executor(conn->owner->loop), &conn->advance);
    }
}

void conn_exchange_done(struct http_conn *conn)
{
    struct http_exchange *exchange = conn->exchange;
    bool close = exchange->close_after || conn->owner->draining;
    if (!exchange->body_end) {
        body_fail(exchange, ERRC_CANCELED); /* the answer is out: nobody may read on */
    } else if (!close) {
        body_give_back(exchange);
    }
    if (exchange->is_released) {
        byte_queue_clear(&exchange->piece, &conn->owner->spares);
    }
    conn->exchange = NULL;
    exchange->conn = NULL;
    (void)atomic_fetch_sub(&conn->owner->active, 1);
    exchange_free_if_done(exchange);
    if (close) {
        conn_linger_begin(conn);
    } else {
        conn_expect_head(conn);
    }
}

static void conn_begin_request(struct http_conn *conn, const struct http_head *head, size_t head_len)
{
    const struct http_handler *handler = &conn_options(conn)->handler;
    struct http_exchange *exchange = exchange_create(conn, head);
    http_socket_consume(&conn->sock, head_len);
    conn->exchange = exchange;
    conn->state = CONN_REQUEST;
    conn->first_request_due_ns = 0;
    conn->scanned = 0;
    conn_set_deadline(conn, 0);
    (void)atomic_fetch_add(&conn->owner->started, 1);
    (void)atomic_fetch_add(&conn->owner->active, 1);
    exchange->hold++;
    handler->on_request(handler->data, &exchange->req);
    exchange->hold--;
    exchange_free_if_done(exchange);
}

static void conn_head_incomplete(struct http_conn *conn)
{
    if (conn->sock.input.len >= HTTP_HEAD_BYTES_MAX) {
        conn_bad(conn, HTTP_BAD_HEAD_TOO_LARGE);
    } else if (conn->sock.is_eof) {
        conn_close(conn, false);
    } else if (!conn->head_begun && conn->sock.input.len > 0) {
        conn->head_begun = true;
        conn_set_deadline(conn, conn_options(conn)->head_deadline_ms);
    }
}

static void conn_try_head(struct http_conn *conn)
{
    struct slice input = byte_queue_slice(&conn->sock.input);
    if (!conn->skipped_line && input.len >= 2 && memcmp(input.data, "\r\n", 2) == 0) {
        conn->skipped_line = true; /* some clients send one behind a body */
        conn->scanned = 0;
        http_socket_consume(&conn->sock, 2);
        input = byte_queue_slice(&conn->sock.input);
    }
    struct http_head head;
    size_t head_len = 0;
    enum head_result result = http_head_find(input, &conn->scanned, &head_len);
    if (result == HEAD_INCOMPLETE) {
        conn_head_incomplete(conn);
        return;
    }
    if (result == HEAD_OK && head_len > HTTP_HEAD_BYTES_MAX) {
        conn_bad(conn, HTTP_BAD_HEAD_TOO_LARGE);
        return;
    }
    if (result == HEAD_OK) {
        result = http_head_parse(slice_of(input.data, head_len), &head);
    }
    if (result == HEAD_OK) {
        conn_begin_request(conn, &head, head_len);
    } else {
        conn_bad(conn, result == HEAD_BAD_VERSION       ? HTTP_BAD_VERSION
                       : result == HEAD_TOO_MANY_FIELDS ? HTTP_BAD_HEAD_TOO_LARGE
                                                        : HTTP_BAD_SYNTAX);
    }
}

static void conn_on_input(struct http_conn *conn)
{
    if (conn->state == CONN_HANDSHAKE && https_session_is_established(conn->sock.session)) {
        conn_expect_head(conn);
    }
    if (conn->state == CONN_REQUEST) {
        body_on_input(conn->exchange); /* the answer goes on: a client may end its side early */
    } else if (conn->state == CONN_HEAD && !conn->sock.is_broken) {
        conn_try_head(conn); /* with TLS, one read can bring both a request and the end */
    } else if (conn->sock.is_eof || conn->sock.is_broken) {
        conn_close(conn, false);
    } else if (conn->state == CONN_LINGER) {
        conn_linger_input(conn);
    }
}

static size_t conn_read_bytes(const struct http_conn *conn)
{
    if (conn->state == CONN_REQUEST) {
        return body_read_bytes(conn->exchange);
    }
    return conn->state == CONN_LINGER ? HTTP_SOCKET_BATCH_BYTES : conn_read_ahead_bytes(conn);
}

/* One read for each event, so that the connections of a loop take turns. */
static void on_readable(struct http_socket *sock)
{
    struct http_conn *conn = container_of(sock, struct http_conn, sock);
    const size_t bytes = conn_read_bytes(conn);
    if (bytes == 0) {
        http_socket_read_stop(sock);
    } else if (http_socket_read(sock, bytes)) {
        conn_on_input(conn);
    }
}

/* ---- deadlines ---- */

static void conn_request_overdue(struct http_conn *conn)
{
    struct http_exchange *exchange = conn->exchange;
    if (!exchange->is_writing) { /* waits for body bytes */
        conn->deadline_ns = 0;
        (void)atomic_fetch_add(&conn->owner->timeouts, 1);
        body_fail(exchange, ERRC_TIMEOUT);
        return;
    }
    if (tcp_reader_may_be_reading(&conn->reader, tcp_acked_bytes(conn->sock.fd)) || conn->sock.sent_bytes > conn->sent_bytes) {
        conn->sent_bytes = conn->sock.sent_bytes;
        conn_set_deadline(conn, conn_options(conn)->body_deadline_ms);
        return;
    }
    (void)atomic_fetch_add(&conn->owner->timeouts, 1);
    conn_close(conn, true);
}

void conn_check_deadline(struct http_conn *conn, uint64_t now_ns)
{
    if (conn->owner->draining && conn_may_close(conn)) {
        conn_close(conn, false);
        return;
    }
    if (conn->deadline_ns == 0 || now_ns < conn->deadline_ns) {
        return;
    }
    if (conn->state == CONN_REQUEST) {
        conn_request_overdue(conn);
    } else if (conn->state == CONN_HEAD && conn->head_begun) {
        (void)atomic_fetch_add(&conn->owner->timeouts, 1);
        conn_bad(conn, HTTP_BAD_HEAD_TIMEOUT);
    } else {
        conn_close(conn, false);
    }
}

/* ---- birth ---- */

/* An IPv6 socket reports an IPv4 client as ::ffff:a.b.c.d. Policies and logs must see the same address on every kind of socket. */
static void address_unmap(struct sockaddr_storage *address)
{
    struct sockaddr_in6 in6;
    memcpy(&in6, address, sizeof(in6));
    if (in6.sin6_family != AF_INET6 || !IN6_IS_ADDR_V4MAPPED(&in6.sin6_addr)) {
        return;
    }
    struct sockaddr_in in = { .sin_family = AF_INET, .sin_port = in6.sin6_port };
    memcpy(&in.sin_addr, in6.sin6_addr.s6_addr + sizeof(in6.sin6_addr) - sizeof(in.sin_addr), sizeof(in.sin_addr));
    memcpy(address, &in, sizeof(in));
}

static void conn_name_peer(struct http_conn *conn)
{
    struct sockaddr_storage address;
    memset(&address, 0, sizeof(address));
    char host[INET6_ADDRSTRLEN] = "";
    socklen_t len = sizeof(address);
    (void)getpeername(conn->sock.fd, (struct sockaddr *)&address, &len);
    address_unmap(&address);
    if (address.ss_family == AF_INET) {
        const struct sockaddr_in *in = (const struct sockaddr_in *)&address;
        (void)inet_ntop(AF_INET, &in->sin_addr, host, sizeof(host));
        (void)snprintf(conn->peer, sizeof(conn->peer), "%s:%u", host, ntohs(in->sin_port));
    } else if (address.ss_family == AF_INET6) {
        const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)&address;
        (void)inet_ntop(AF_INET6, &in6->sin6_addr, host, sizeof(host));
        (void)snprintf(conn->peer, sizeof(conn->peer), "[%s]:%u", host, ntohs(in6->sin6_port));
    }
}

enum admission { ADMISSION_SERVE, ADMISSION_REFUSE /* with a 503 */, ADMISSION_DROP };

/* The kernel hands out the lowest free descriptor. Clients do not get the highest eighth, so that disks and databases can still open files.
 * A port with few connections may use half of that, which keeps the admin port reachable. */
static enum admission admission_by_descriptor(int fd, uint64_t open)
{
    struct rlimit limit; /* it can be raised while the process runs */
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || (rlim_t)fd < limit.rlim_cur - limit.rlim_cur / 8) {
        return ADMISSION_SERVE;
    }
    const rlim_t left_count = (rlim_t)fd < limit.rlim_cur ? limit.rlim_cur - (rlim_t)fd : 0;
    if (open <= FEW_CONNECTIONS && left_count > limit.rlim_cur / 16) {
        return ADMISSION_SERVE;
    }
    return left_count > limit.rlim_cur / 10 ? ADMISSION_REFUSE : ADMISSION_DROP;
}

static enum admission admission_of(const struct front_loop *owner, int fd, uint64_t open)
{
    const uint64_t open_max = owner->front->options.connections_max;
    const enum admission admission = admission_by_descriptor(fd, open * owner->front->loop_count);
    if (admission == ADMISSION_SERVE && open <= open_max) {
        return ADMISSION_SERVE;
    }
    const bool can_answer = admission != ADMISSION_DROP && open <= open_max + CONN_OVER_LIMIT_MAX && owner->front->options.tls == NULL;
    return can_answer ? ADMISSION_REFUSE : ADMISSION_DROP;
}

/* The kernel lets the buffers of a socket grow to megabytes, and charges them to our cgroup. With little memory, only a few may. */
static void conn_limit_kernel_buffers(const struct http_conn *conn)
{
    const uint64_t open_count = atomic_load(&conn->owner->open) * conn->owner->front->loop_count;
    if (memory_limit_bytes() >= SMALL_MEMORY_BYTES || open_count <= memory_limit_bytes() / MEMORY_PER_FREE_SOCKET_BYTES) {
        return;
    }
    (void)setsockopt(conn->sock.fd, SOL_SOCKET, SO_RCVBUF, &(int){ SMALL_SOCKET_BYTES }, sizeof(int));
    (void)setsockopt(conn->sock.fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &(int){ SMALL_SOCKET_BYTES }, sizeof(int));
}

static void conn_begin(struct http_conn *conn, enum admission admission)
{
    if (conn->sock.session != NULL) {
        conn->state = CONN_HANDSHAKE;
        conn_set_deadline(conn, conn_options(conn)->head_deadline_ms);
        http_socket_read_start(&conn->sock);
    } else if (admission == ADMISSION_REFUSE) {
        conn_bad(conn, HTTP_BAD_OVERLOADED);
    } else {
        conn_expect_head(conn);
    }
}

void conn_take(struct front_loop *owner, int fd)
{
    static const struct http_socket_callbacks callbacks = { on_readable, on_written, on_sock_closed };
    struct http_tls *tls = owner->front->options.tls;
    const enum admission admission = admission_of(owner, fd, atomic_fetch_add(&owner->open, 1) + 1);
    if (admission != ADMISSION_SERVE) {
        (void)atomic_fetch_add(&owner->refused, 1);
    }
    struct http_conn *conn = mem_zalloc(sizeof(*conn));
    if (admission == ADMISSION_DROP || !http_socket_open(&conn->sock, loop_uv(owner->loop), fd, tls, &owner->spares, &callbacks)) {
        (void)atomic_fetch_sub(&owner->open, 1);
        (void)close(fd);
        mem_free(conn);
        return;
    }
    (void)atomic_fetch_add(&owner->accepted, 1);
    conn->owner = owner;
    conn->first_request_due_ns = env_now_ns(owner->env) + (uint64_t)conn_options(conn)->drain_deadline_ms * 1000000u;
    list_append(&owner->conns, &conn->node);
    conn_name_peer(conn);
    conn_limit_kernel_buffers(conn);
    conn_begin(conn, admission);
}

/* ---- to the loop that has the fewest ---- */

struct handover {
    struct task task;
    struct front_loop *owner;
    int fd;
};

static void on_handed_over(struct task *task)
{
    struct handover *self = container_of(task, struct handover, task);
    struct front_loop *owner = self->owner;
    struct http_front *front = owner->front;
    conn_take(owner, self->fd);
    (void)atomic_fetch_sub(&owner->coming, 1);
    mem_free(self);
    (void)atomic_fetch_sub(&front->handing_over, 1); /* from here on it may be gone */
}

static struct front_loop *loop_of_fewest(struct front_loop *self)
{
    struct front_loop *best = self;
    uint64_t fewest = atomic_load(&self->open) + atomic_load(&self->coming);
    for (size_t i = 0; i < self->front->loop_count; i++) {
        struct front_loop *loop = &self->front->loops[i];
        uint64_t count = atomic_load(&loop->open) + atomic_load(&loop->coming);
        if (count < fewest) {
            best = loop;
            fewest = count;
        }
    }
    return best;
}

static void on_tcp_closed(uv_handle_t *handle)
{
    mem_free(handle);
}

/* libuv accepts only into a handle of its own, which closes the descriptor with it. Returns a duplicate, or -1. */
static int listener_accept(uv_stream_t *listener)
{
    uv_tcp_t *tcp = mem_alloc(sizeof(*tcp));
    (void)uv_tcp_init(listener->loop, tcp);
    uv_os_fd_t fd = -1;
    const bool is_accepted = uv_accept(listener, (uv_stream_t *)tcp) == 0 && uv_fileno((uv_handle_t *)tcp, &fd) == 0;
    const int own_fd = is_accepted ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
    uv_close((uv_handle_t *)tcp, on_tcp_closed);
    return own_fd;
}

void conn_accept(struct front_loop *listening, uv_stream_t *listener)
{
    const int own_fd = listener_accept(listener);
    if (own_fd < 0) {
        return;
    }
    struct front_loop *owner = loop_of_fewest(listening);
    /* Counted first: either the other loop waits for this connection, or this one sees that the other may have finished draining. */
    (void)atomic_fetch_add(&listening->front->handing_over, 1);
    if (owner == listening || atomic_load(&listening->front->loops_draining) > 0) {
        (void)atomic_fetch_sub(&listening->front->handing_over, 1);
        conn_take(listening, own_fd);
        return;
    }
    struct handover *handover = mem_alloc(sizeof(*handover));
    *handover = (struct handover){ .task.run = on_handed_over, .owner = owner, .fd = own_fd };
    (void)atomic_fetch_add(&owner->coming, 1);
    executor_post(loop_executor(owner->loop), &handover->task);
}
