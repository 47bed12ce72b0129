/*
 * How streams come to be: addresses, listening, accepting, connecting.
 */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/io/address_race.h"
#include "common/io/local_socket.h"
#include "common/io/own_ports.h"
#include "common/io/tls_stream.h"
#include "common/io/tls_stream_parts.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define BACKLOG 511
#define NS_PER_MS  UINT64_C(1000000)
#define HOST_BYTES 256 /* a DNS name and a terminator */

/* A loop that takes connections. */
struct taker {
    struct loop *loop;
    struct tls_context *context;
    tls_accept_fn *accept;
    void *data;
};

struct tls_listener {
    struct taker *takers; /* the first is the listener's own loop */
    unsigned taker_count, taker_next;
    unsigned port;
    uv_tcp_t tcp;
    uv_tcp_t local; /* the Unix socket, if there is one */
    unsigned handle_count;
};

/* An accepted socket on its way to another loop. */
struct handover {
    struct task task;
    struct taker taker;
    int fd;
};

/* ---- addresses ---- */

static bool port_ok(const char *text)
{
    size_t digits = strspn(text, "0123456789");
    return digits > 0 && digits <= 5 && text[digits] == '\0' && strtoul(text, NULL, 10) <= 65535;
}

/* Splits "HOST:PORT" or "[HOST]:PORT"; both point into `host`. */
static bool address_split(const char *address, char host[HOST_BYTES], const char **ret_host, const char **ret_port)
{
    (void)snprintf(host, HOST_BYTES, "%s", address);
    char *colon = strrchr(host, ':');
    if (strlen(address) >= HOST_BYTES || colon == NULL || colon == host || !port_ok(colon + 1)) {
        return false;
    }
    *colon = '\0';
    *ret_port = colon + 1;
    *ret_host = host;
    if (host[0] == '[') {
        if (colon[-1] != ']') {
            return false;
        }
        colon[-1] = '\0';
        *ret_host = host + 1;
    }
    return **ret_host != '\0';
}

static void address_text(const struct sockaddr *address, char text[TLS_ADDRESS_BYTES])
{
    char host[48] = "?";
    if (address->sa_family == AF_INET6) {
        const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)(const void *)address;
        (void)uv_ip6_name(in6, host, sizeof(host));
        if (IN6_IS_ADDR_V4MAPPED(&in6->sin6_addr)) { /* an IPv4 peer of a port that listens on both families */
            (void)snprintf(text, TLS_ADDRESS_BYTES, "%s:%u", strrchr(host, ':') + 1, ntohs(in6->sin6_port));
        } else {
            (void)snprintf(text, TLS_ADDRESS_BYTES, "[%s]:%u", host, ntohs(in6->sin6_port));
        }
    } else {
        const struct sockaddr_in *in = (const struct sockaddr_in *)(const void *)address;
        (void)uv_ip4_name(in, host, sizeof(host));
        (void)snprintf(text, TLS_ADDRESS_BYTES, "%s:%u", host, ntohs(in->sin_port));
    }
}

/* ---- listening ---- */

/* False: the peer has gone, or may not use the Unix socket. */
static bool peer_note(struct tls_stream *stream)
{
    struct sockaddr_storage peer;
    int len = sizeof(peer), fd = -1, pid = 0;
    if (uv_tcp_getpeername(&stream->tcp, (struct sockaddr *)&peer, &len) != 0) {
        return false;
    }
    stream->is_local = peer.ss_family == AF_UNIX;
    if (!stream->is_local) {
        address_text((const struct sockaddr *)&peer, stream->address);
        return true;
    }
    if (uv_fileno((uv_handle_t *)&stream->tcp, &fd) != 0 || !local_socket_adopt(fd, &pid)) {
        return false;
    }
    (void)snprintf(stream->address, sizeof(stream->address), "local:%d", pid);
    return true;
}

static void stream_give(const struct taker *taker, struct tls_stream *stream)
{
    if (!peer_note(stream)) {
        tls_stream_close(stream);
        return;
    }
    stream_connected(stream);
    taker->accept(taker->data, stream);
}

static void on_handover(struct task *task)
{
    struct handover *handover = container_of(task, struct handover, task);
    struct tls_stream *stream = stream_create(handover->taker.loop, handover->taker.context, true);
    if (uv_tcp_open(&stream->tcp, handover->fd) == 0) {
        stream_give(&handover->taker, stream);
    } else {
        (void)close(handover->fd);
        tls_stream_close(stream);
    }
    mem_free(handover);
}

/* libuv cannot move a handle between loops, so the other one gets a copy of the descriptor. False: none is free. */
static bool stream_hand_over(const struct taker *taker, struct tls_stream *stream)
{
    int fd = -1;
    const int copy = uv_fileno((uv_handle_t *)&stream->tcp, &fd) == 0 ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
    if (copy < 0) {
        return false;
    }
    tls_stream_close(stream);
    struct handover *handover = mem_alloc(sizeof(*handover));
    *handover = (struct handover){ .task.run = on_handover, .taker = *taker, .fd = copy };
    executor_post(loop_executor(taker->loop), &handover->task);
    return true;
}

/* Strict turns put the connections that a busy peer opens in a row on different loops. SO_REUSEPORT would leave that to chance. */
static void on_connection(uv_stream_t *tcp, int status)
{
    struct tls_listener *self = tcp->data;
    if (status != 0) {
        return; /* it has gone again, or no descriptor is free: libuv tries the next one */
    }
    const struct taker *own = &self->takers[0];
    const struct taker *taker = &self->takers[self->taker_next++ % self->taker_count];
    struct tls_stream *stream = stream_create(own->loop, own->context, true);
    if (uv_accept(tcp, (uv_stream_t *)&stream->tcp) != 0) {
        tls_stream_close(stream);
    } else if (taker == own || !stream_hand_over(taker, stream)) {
        stream_give(own, stream);
    }
}

static void taker_add(struct tls_listener *self, struct taker taker)
{
    self->takers = mem_realloc(self->takers, (self->taker_count + 1) * sizeof(*self->takers));
    self->takers[self->taker_count++] = taker;
}

void tls_listener_share(struct tls_listener *self, struct loop *loop, void *data)
{
    taker_add(self, (struct taker){ .loop = loop, .context = self->takers[0].context, .accept = self->takers[0].accept, .data = data });
}

static void on_listener_closed(uv_handle_t *handle)
{
    struct tls_listener *self = handle->data;
    if (--self->handle_count == 0) {
        mem_free(self->takers);
        mem_free(self);
    }
}

void tls_listener_close(struct tls_listener *self)
{
    uv_close((uv_handle_t *)&self->local, on_listener_closed);
    uv_close((uv_handle_t *)&self->tcp, on_listener_closed);
}

static void listener_handle_init(struct tls_listener *self, struct loop *loop, uv_tcp_t *handle)
{
    const int failed = uv_tcp_init(loop_uv(loop), handle);
    ASSERT(failed == 0);
    handle->data = self;
    self->handle_count++;
}

/* False: the socket is closed. */
static bool handle_open(uv_tcp_t *handle, int fd)
{
    if (fd >= 0 && uv_tcp_open(handle, fd) != 0) {
        (void)close(fd);
        return false;
    }
    return fd >= 0;
}

static int listener_bind(struct tls_listener *self, const struct sockaddr *address)
{
    struct sockaddr_storage bound;
    int len = sizeof(bound);
    int failed = uv_tcp_bind(&self->tcp, address, 0);
    if (failed == 0) {
        failed = uv_listen((uv_stream_t *)&self->tcp, BACKLOG, on_connection);
    }
    if (failed == 0) {
        failed = uv_tcp_getsockname(&self->tcp, (struct sockaddr *)&bound, &len);
    }
    if (failed == 0) {
        self->port = ntohs(bound.ss_family == AF_INET6 ? ((struct sockaddr_in6 *)&bound)->sin6_port
                                                       : ((struct sockaddr_in *)&bound)->sin_port);
    }
    if (failed == 0 && handle_open(&self->local, local_socket_bind((struct sockaddr *)&bound))) {
        (void)uv_listen((uv_stream_t *)&self->local, BACKLOG, on_connection); /* without it, clients use TCP */
    }
    return failed;
}

enum errc tls_listener_open(struct loop *loop, struct tls_context *context, const char *address,
                            tls_accept_fn *accept, void *data, struct tls_listener **ret_listener, struct error *e)
{
    char host_bytes[HOST_BYTES];
    const char *host;
    const char *port;
    if (!address_split(address, host_bytes, &host, &port)) {
        return error_set(e, ERRC_INVALID, "'%s' is not ADDR:PORT", address);
    }
    struct addrinfo hints = { .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE };
    uv_getaddrinfo_t lookup;
    int failed = uv_getaddrinfo(loop_uv(loop), &lookup, NULL, host, port, &hints);
    if (failed != 0) {
        return error_set(e, ERRC_INVALID, "cannot listen on %s: %s", address, uv_strerror(failed));
    }
    struct tls_listener *self = mem_zalloc(sizeof(*self));
    taker_add(self, (struct taker){ .loop = loop, .context = context, .accept = accept, .data = data });
    listener_handle_init(self, loop, &self->tcp);
    listener_handle_init(self, loop, &self->local);
    failed = listener_bind(self, lookup.addrinfo->ai_addr);
    uv_freeaddrinfo(lookup.addrinfo);
    if (failed != 0) {
        tls_listener_close(self);
        return error_set_sys(e, -failed, "cannot listen on %s", address);
    }
    *ret_listener = self;
    return ERRC_OK;
}

unsigned tls_listener_port(const struct tls_listener *self)
{
    return self->port;
}

/* ---- connecting ---- */

/* Drives a race from the loop. It is apart from its stream, because libuv needs the handle for a while after it is closed. */
struct dial {
    struct tls_stream *stream;
    struct address_race *race;
    uv_poll_t watch; /* of the race's descriptor */
    bool is_watching;
    struct timer turn;
};

static void on_watch_closed(uv_handle_t *handle)
{
    mem_free(handle->data);
}

static void dial_end(struct dial *dial)
{
    dial->stream->dial = NULL;
    timer_stop(loop_executor(dial->stream->loop), &dial->turn);
    if (dial->is_watching) {
        uv_close((uv_handle_t *)&dial->watch, on_watch_closed);
    }
    address_race_destroy(dial->race);
    if (!dial->is_watching) {
        mem_free(dial);
    }
}

void stream_connect_cancel(struct tls_stream *self)
{
    if (self->lookup != NULL) {
        name_lookup_cancel(self->lookup);
    }
    if (self->dial != NULL) {
        dial_end(self->dial);
    }
}

static void winner_take(struct tls_stream *self, const struct race_winner *winner)
{
    address_text((const struct sockaddr *)&winner->address, self->address);
    self->is_local = winner->is_local;
    if (!handle_open(&self->tcp, winner->fd)) {
        stream_fail(self, ERRC_UNAVAILABLE, 0, "cannot use the connection");
        return;
    }
    stream_connected(self);
    tls_stream_resume(self); /* begins the handshake */
}

static void dial_step(struct dial *dial);

static void on_dial_event(uv_poll_t *watch, int status, int events)
{
    (void)status, (void)events; /* the race asks its sockets */
    dial_step(watch->data);
}

static void on_dial_turn(struct task *task)
{
    dial_step(container_of(container_of(task, struct timer, task), struct dial, turn));
}

/* Returns 0 or an error of libuv. */
static int dial_wait(struct dial *dial)
{
    struct loop *loop = dial->stream->loop;
    const uint64_t due_ns = address_race_due_ns(dial->race), now_ns = env_now_ns(env_real());
    if (due_ns != UINT64_MAX) {
        timer_start(loop_executor(loop), &dial->turn, due_ns > now_ns ? (due_ns - now_ns) / NS_PER_MS + 1 : 0);
    }
    if (dial->is_watching) {
        return 0;
    }
    const int failed = uv_poll_init(loop_uv(loop), &dial->watch, address_race_fd(dial->race));
    dial->is_watching = failed == 0;
    dial->watch.data = dial;
    return failed != 0 ? failed : uv_poll_start(&dial->watch, UV_READABLE, on_dial_event);
}

static void dial_step(struct dial *dial)
{
    struct tls_stream *stream = dial->stream;
    struct race_winner winner;
    const int problem = address_race_step(dial->race, &winner);
    if (problem == 0) {
        dial_end(dial);
        winner_take(stream, &winner);
        return;
    }
    const int failed = problem == EINPROGRESS ? dial_wait(dial) : uv_translate_sys_error(problem);
    if (failed != 0) {
        stream_fail(stream, ERRC_UNAVAILABLE, failed, "cannot connect");
    }
}

static void connect_to(struct tls_stream *self, const struct addrinfo *found)
{
    self->dial = mem_alloc(sizeof(*self->dial));
    *self->dial = (struct dial){ .stream = self,
                                 .race = address_race_create(found, self->route == TLS_ROUTE_NEAREST),
                                 .turn.task.run = on_dial_turn };
    dial_step(self->dial);
}

static void on_lookup(void *data, int status, const struct addrinfo *found)
{
    struct tls_stream *self = data;
    self->lookup = NULL;
    if (status != 0 || found == NULL) {
        stream_fail(self, ERRC_UNAVAILABLE, status == EAI_NONAME || status == EAI_NODATA ? UV_EAI_NONAME : UV_EAI_AGAIN,
                    "cannot look the address up");
    } else {
        connect_to(self, found);
    }
}

static void connect_begin(struct tls_stream *self, const char *address)
{
    char host_bytes[HOST_BYTES];
    const char *host;
    const char *port;
    struct sockaddr_storage numeric;
    if (!address_split(address, host_bytes, &host, &port)) {
        stream_fail(self, ERRC_INVALID, 0, "not an address ADDR:PORT");
        return;
    }
    int number = (int)strtoul(port, NULL, 10);
    if (uv_ip4_addr(host, number, (struct sockaddr_in *)&numeric) == 0 ||
        uv_ip6_addr(host, number, (struct sockaddr_in6 *)&numeric) == 0) {
        const socklen_t len = numeric.ss_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
        connect_to(self, &(struct addrinfo){ .ai_family = numeric.ss_family, .ai_addr = (struct sockaddr *)&numeric, .ai_addrlen = len });
        return;
    }
    self->lookup = name_lookup_start(loop_executor(self->loop), host, port, on_lookup, self);
}

struct tls_stream *tls_stream_connect(struct loop *loop, struct tls_context *context, const char *address, enum tls_route route,
                                      const struct tls_stream_events *events, void *data)
{
    struct tls_stream *self = stream_create(loop, context, false);
    self->route = route;
    self->events = events;
    self->data = data;
    (void)snprintf(self->address, sizeof(self->address), "%s", address);
    connect_begin(self, own_ports_translate(address));
    return self;
}
