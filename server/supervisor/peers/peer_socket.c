#include "server/supervisor/peers/peer_socket.h"

#include "common/io/address_race.h"
#include "common/io/timed_socket.h"
#include "server/config/machine_list.h"

#include <errno.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

uint64_t peer_deadline_ns(unsigned from_now_ms)
{
    return timed_socket_deadline_ns(from_now_ms);
}

/* NULL: the name is unknown. */
static struct addrinfo *addresses_find(const char *host, uint16_t port)
{
    char service[sizeof("65535")];
    struct addrinfo *found = NULL;
    (void)snprintf(service, sizeof(service), "%u", port);
    return getaddrinfo(host, service, &(struct addrinfo){ .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV }, &found) == 0 ? found
                                                                                                                                 : NULL;
}

enum errc peer_socket_connect(const struct server_address *address, uint64_t deadline_ns, int *ret_fd, struct error *e)
{
    struct addrinfo *found = addresses_find(address->host, address->port);
    if (found == NULL) {
        return error_set(e, ERRC_UNAVAILABLE, "its name does not resolve");
    }
    const int problem = address_race_run(found, deadline_ns, ret_fd);
    freeaddrinfo(found);
    if (problem == 0) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_UNAVAILABLE, "port %u %s", address->port, problem == ECONNREFUSED ? "is closed" : "does not answer");
}

enum errc peer_socket_listen(const struct server_address *address, int *ret_fd, struct error *e)
{
    struct addrinfo *found = addresses_find(server_address_listen_host(address), address->port);
    if (found == NULL) {
        return error_set(e, ERRC_IO, "cannot listen on %s", address->host);
    }
    const int on = 1, off = 0;
    const int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    const bool listens = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
                         (found->ai_family != AF_INET6 || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)) == 0) &&
                         bind(fd, found->ai_addr, found->ai_addrlen) == 0 && listen(fd, SOMAXCONN) == 0;
    const enum errc rc = listens ? ERRC_OK : error_set_sys(e, errno, "cannot listen on %s port %u", address->host, address->port);
    freeaddrinfo(found);
    if (!listens && fd >= 0) {
        (void)close(fd);
    }
    *ret_fd = listens ? fd : -1;
    return rc;
}

static bool numeric_of(const struct sockaddr *address, char ret_text[SERVER_HOST_BYTES])
{
    if (address == NULL || (address->sa_family != AF_INET && address->sa_family != AF_INET6)) {
        return false;
    }
    const socklen_t len = address->sa_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
    return getnameinfo(address, len, ret_text, SERVER_HOST_BYTES, NULL, 0, NI_NUMERICHOST) == 0;
}

/* Trying to bind would not tell: machines with a floating address often allow binding to any. */
static bool is_own_address(const char *numeric)
{
    struct ifaddrs *interfaces = NULL;
    bool is_own = machine_host_is_loopback(numeric);
    if (getifaddrs(&interfaces) != 0) {
        return is_own;
    }
    for (const struct ifaddrs *at = interfaces; at != NULL && !is_own; at = at->ifa_next) {
        char text[SERVER_HOST_BYTES];
        is_own = numeric_of(at->ifa_addr, text) && strcmp(text, numeric) == 0;
    }
    freeifaddrs(interfaces);
    return is_own;
}

enum host_standing peer_host_standing(const char *host, char ret_numeric[SERVER_HOST_BYTES])
{
    struct addrinfo *found = addresses_find(host, 0);
    if (found == NULL) {
        return HOST_UNRESOLVED;
    }
    enum host_standing standing = HOST_REMOTE;
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
        char text[SERVER_HOST_BYTES];
        const bool is_preferred = standing != HOST_LOCAL || (at->ai_family == AF_INET && strchr(ret_numeric, ':') != NULL);
        if (is_preferred && numeric_of(at->ai_addr, text) && is_own_address(text)) {
            memcpy(ret_numeric, text, sizeof(text));
            standing = HOST_LOCAL;
        }
    }
    freeaddrinfo(found);
    return standing;
}
