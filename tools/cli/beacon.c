#include "tools/cli/beacon.h"

#include "common/base/env.h"
#include "common/io/timed_socket.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define BACKLOG 128
#define LINE_BYTES 64
#define ANSWER_S 15 /* its owner may be asking a voter that does not answer */
#define NS_PER_MS UINT64_C(1000000)

/* Gives what freeaddrinfo() takes; NULL: it is no HOST:PORT, or the name is unknown. */
static struct addrinfo *address_find(const char *address)
{
    const struct addrinfo wanted = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV };
    const char *colon = strrchr(address, ':');
    struct addrinfo *found = NULL;
    char host[NI_MAXHOST];
    if (colon == NULL || colon[1] == '\0') {
        return NULL;
    }
    int bracket = address[0] == '[' && colon[-1] == ']' ? 1 : 0;
    (void)snprintf(host, sizeof(host), "%.*s", (int)(colon - address) - 2 * bracket, address + bracket);
    return getaddrinfo(host, colon + 1, &wanted, &found) == 0 ? found : NULL;
}

static enum errc port_open(struct beacon *beacon, struct error *e)
{
    const int yes = 1;
    struct addrinfo *at = address_find(beacon->address);
    if (at == NULL) {
        return error_set(e, ERRC_INVALID, "'%s' is not ADDR:PORT", beacon->address);
    }
    enum errc rc = ERRC_OK;
    int fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)) == 0 && bind(fd, at->ai_addr, at->ai_addrlen) == 0 &&
        listen(fd, BACKLOG) == 0) {
        beacon->fd = fd;
    } else {
        rc = error_set_sys(e, errno, "cannot listen on %s", beacon->address);
        (void)close(fd);
    }
    freeaddrinfo(at);
    return rc;
}

enum errc beacon_set(struct beacon *beacon, bool open, struct error *e)
{
    if (!open && beacon->fd >= 0) {
        (void)close(beacon->fd);
        beacon->fd = -1;
    }
    return open && beacon->fd < 0 && beacon->address != NULL ? port_open(beacon, e) : ERRC_OK;
}

void beacon_wait(const struct beacon *beacon, unsigned seconds)
{
    uint64_t now_ms = env_now_ns(env_real()) / NS_PER_MS;
    for (uint64_t until_ms = now_ms + UINT64_C(1000) * seconds; now_ms < until_ms; now_ms = env_now_ns(env_real()) / NS_PER_MS) {
        struct pollfd port = { .fd = beacon->fd, .events = POLLIN }; /* -1 is passed over */
        int caller =
            poll(&port, 1, (int)(until_ms - now_ms)) > 0 ? (int)TEMP_FAILURE_RETRY(accept4(beacon->fd, NULL, NULL, SOCK_CLOEXEC)) : -1;
        if (caller >= 0) {
            (void)TEMP_FAILURE_RETRY(send(caller, beacon->line, strlen(beacon->line), MSG_NOSIGNAL)); /* a probe has gone already */
            (void)close(caller);
        }
    }
}

/* Reads until the beacon closes the connection, `heard` is full, or the time is up. */
static bool line_receive(int fd, char heard[LINE_BYTES])
{
    const uint64_t deadline_ns = timed_socket_deadline_ns(ANSWER_S * 1000);
    size_t len = 0;
    while (len < LINE_BYTES - 1) {
        const ssize_t received = timed_socket_receive(fd, heard + len, LINE_BYTES - 1 - len, deadline_ns);
        if (received <= 0) {
            break;
        }
        len += (size_t)received;
    }
    return len > 0;
}

bool beacon_says(const char *address, const char *line)
{
    char heard[LINE_BYTES] = "";
    struct addrinfo *at = address_find(address);
    if (at == NULL) {
        return false;
    }
    int fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool answers = fd >= 0 && timed_socket_connect(fd, at->ai_addr, at->ai_addrlen, timed_socket_deadline_ns(ANSWER_S * 1000)) == 0 &&
                   line_receive(fd, heard);
    (void)close(fd);
    freeaddrinfo(at);
    return answers && strcmp(heard, line) == 0;
}
