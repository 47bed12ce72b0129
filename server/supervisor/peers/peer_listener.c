#include "server/supervisor/peers/peer_listener.h"

#include "common/base/mem.h"
#include "server/config/machine_list.h"
#include "server/supervisor/peers/peer_socket.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#define CONNECTIONS_MAX      (2 * MACHINES_MAX)
#define HOST_CONNECTIONS_MAX 16 /* so that one stranger cannot take them all */
#define ACCEPT_PAUSE_US      20000

struct peer_connection {
    struct peer_listener *listener;
    atomic_bool is_open;
    int fd;
    char host[SERVER_HOST_BYTES];
};

struct peer_listener {
    struct peer_tls *tls;
    struct peer_handler handler;
    int fd;
    struct peer_connection connections[CONNECTIONS_MAX];
};

static void connection_close(struct peer_connection *connection)
{
    (void)close(connection->fd);
    atomic_store(&connection->is_open, false);
}

static void *connection_main(void *data)
{
    struct peer_connection *connection = data;
    peer_channel_serve(connection->listener->tls, connection->fd, &connection->listener->handler);
    connection_close(connection);
    return NULL;
}

static void connection_start(struct peer_listener *listener, int fd, const char host[SERVER_HOST_BYTES])
{
    struct peer_connection *unused = NULL;
    unsigned from_host = 0;
    for (struct peer_connection *at = listener->connections; at < listener->connections + CONNECTIONS_MAX; at++) {
        if (atomic_load(&at->is_open)) {
            from_host += strcmp(at->host, host) == 0;
        } else {
            unused = at;
        }
    }
    if (unused == NULL || from_host >= HOST_CONNECTIONS_MAX) {
        (void)close(fd);
        return;
    }
    unused->listener = listener;
    unused->fd = fd;
    memcpy(unused->host, host, sizeof(unused->host));
    atomic_store(&unused->is_open, true);
    pthread_t thread;
    if (pthread_create(&thread, NULL, connection_main, unused) == 0) {
        (void)pthread_detach(thread);
    } else {
        connection_close(unused);
    }
}

static void *listener_main(void *data)
{
    struct peer_listener *listener = data;
    for (;;) {
        struct sockaddr_storage from;
        socklen_t len = sizeof(from);
        char host[SERVER_HOST_BYTES] = "";
        (void)poll(&(struct pollfd){ .fd = listener->fd, .events = POLLIN }, 1, -1);
        const int fd = (int)TEMP_FAILURE_RETRY(accept4(listener->fd, (struct sockaddr *)&from, &len, SOCK_CLOEXEC | SOCK_NONBLOCK));
        if (fd < 0) {
            (void)usleep(ACCEPT_PAUSE_US); /* descriptors may have run out */
            continue;
        }
        (void)getnameinfo((struct sockaddr *)&from, len, host, sizeof(host), NULL, 0, NI_NUMERICHOST);
        connection_start(listener, fd, host);
    }
    return NULL;
}

enum errc peer_listener_start(struct peer_tls *tls, const struct server_address *address, struct peer_handler handler, struct error *e)
{
    int fd = -1;
    if (peer_socket_listen(address, &fd, e) != ERRC_OK) {
        return e->code;
    }
    struct peer_listener *listener = mem_zalloc(sizeof(*listener));
    listener->tls = tls;
    listener->handler = handler;
    listener->fd = fd;
    pthread_t thread;
    const int problem = pthread_create(&thread, NULL, listener_main, listener);
    if (problem != 0) {
        (void)close(fd);
        mem_free(listener);
        return error_set_sys(e, problem, "cannot start a thread");
    }
    (void)pthread_detach(thread);
    return ERRC_OK;
}
