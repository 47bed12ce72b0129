#include "common/io/local_socket.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define SEND_BUFFER_BYTES (1 << 20) /* a whole shard call; net.core.wmem_max may allow less */
#define BOOT_ID_BYTES     36
#define AUTOBOUND_BYTES   5 /* hex digits, after the zero that makes a name abstract */

struct port_name {
    char host[INET6_ADDRSTRLEN];
    unsigned port;
};

static bool is_enabled(void)
{
    const char *wanted = getenv(LOCAL_SOCKET_VARIABLE);
    return wanted == NULL || strcmp(wanted, "off") != 0;
}

/* ---- names ---- */

static struct port_name name_of(const struct sockaddr *address)
{
    struct port_name name = { .port = 0 };
    if (address->sa_family == AF_INET6) {
        const struct sockaddr_in6 *in6 = (const void *)address;
        (void)inet_ntop(AF_INET6, &in6->sin6_addr, name.host, sizeof(name.host));
        name.port = ntohs(in6->sin6_port);
    } else {
        const struct sockaddr_in *in = (const void *)address;
        (void)inet_ntop(AF_INET, &in->sin_addr, name.host, sizeof(name.host));
        name.port = ntohs(in->sin_port);
    }
    return name;
}

static socklen_t abstract_address(const char *host, unsigned port, struct sockaddr_un *ret)
{
    *ret = (struct sockaddr_un){ .sun_family = AF_UNIX };
    const int len = snprintf(ret->sun_path + 1, sizeof(ret->sun_path) - 1, "cairn/%s:%u", host, port);
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)len);
}

/* The route to an address of this machine starts at that address. No packet is sent, and no netlink socket is needed. */
static bool is_own_address(const struct sockaddr *address)
{
    const struct port_name name = name_of(address);
    if (strncmp(name.host, "127.", 4) == 0) {
        return true;
    }
    const int fd = socket(address->sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return false;
    }
    struct sockaddr_in6 source; /* the larger kind */
    memset(&source, 0, sizeof(source));
    socklen_t len = address->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    const bool is_routed = connect(fd, address, len) == 0 && getsockname(fd, (struct sockaddr *)&source, &len) == 0;
    (void)close(fd);
    const struct port_name own = name_of((const struct sockaddr *)&source);
    return is_routed && strcmp(own.host, name.host) == 0;
}

/* ---- sockets ---- */

static int socket_new(void)
{
    return socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

int local_socket_bind(const struct sockaddr *port)
{
    const struct port_name name = name_of(port);
    struct sockaddr_un address;
    const socklen_t len = abstract_address(name.host, name.port, &address);
    const int fd = is_enabled() ? socket_new() : -1;
    if (fd >= 0 && bind(fd, (const struct sockaddr *)&address, len) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

bool local_socket_adopt(int fd, int *ret_pid)
{
    const int buffer_bytes = SEND_BUFFER_BYTES;
    struct ucred peer;
    socklen_t len = sizeof(peer);
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) != 0 || peer.uid != geteuid()) {
        return false;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &buffer_bytes, sizeof(buffer_bytes));
    *ret_pid = peer.pid;
    return true;
}

/* Binding without a name makes the kernel choose a free one, which local_socket_binding() needs. */
static int connect_to(const char *host, unsigned port)
{
    const struct sockaddr_un unnamed = { .sun_family = AF_UNIX };
    struct sockaddr_un address;
    const socklen_t len = abstract_address(host, port, &address);
    const int fd = socket_new();
    int pid;
    if (fd >= 0 && (bind(fd, (const struct sockaddr *)&unnamed, sizeof(unnamed.sun_family)) != 0 ||
                    connect(fd, (const struct sockaddr *)&address, len) != 0 || !local_socket_adopt(fd, &pid))) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

int local_socket_connect(const struct sockaddr *port)
{
    if (!is_enabled() || !is_own_address(port)) {
        return -1;
    }
    const struct port_name name = name_of(port);
    int fd = connect_to(name.host, name.port);
    if (fd < 0 && port->sa_family == AF_INET) {
        fd = connect_to("0.0.0.0", name.port);
    }
    return fd >= 0 ? fd : connect_to("::", name.port);
}

/* ---- descriptors ---- */

union one_descriptor {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(int))];
};

/* Containers often share a user id but not their keys. A peer in another PID namespace has the id 0, which /proc does not list. */
static bool peer_sees_our_files(int fd)
{
    struct ucred peer;
    socklen_t len = sizeof(peer);
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) != 0 || peer.uid != geteuid()) {
        return false;
    }
    char path[64];
    (void)snprintf(path, sizeof(path), "/proc/%d/ns/mnt", (int)peer.pid);
    struct stat theirs, ours;
    return stat(path, &theirs) == 0 && stat("/proc/thread-self/ns/mnt", &ours) == 0 && theirs.st_ino == ours.st_ino;
}

/* A Unix socket takes so few bytes all at once, or not at all. */
bool local_socket_send_descriptor(int fd, int descriptor, const void *bytes, size_t len)
{
    union one_descriptor control = { .bytes = { 0 } };
    struct iovec part = { .iov_base = (void *)(uintptr_t)bytes, .iov_len = len };
    const struct msghdr message = { .msg_iov = &part, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof(control) };
    control.header.cmsg_len = CMSG_LEN(sizeof(int));
    control.header.cmsg_level = SOL_SOCKET;
    control.header.cmsg_type = SCM_RIGHTS;
    memcpy(control.bytes + CMSG_LEN(0), &descriptor, sizeof(int));
    return peer_sees_our_files(fd) && sendmsg(fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL) > 0;
}

/* The control buffer is cut to one descriptor, so the kernel installs no more. */
bool local_socket_peek_descriptor(int fd, int *ret_descriptor)
{
    union one_descriptor control = { .bytes = { 0 } };
    char byte;
    struct iovec part = { .iov_base = &byte, .iov_len = 1 };
    struct msghdr message = { .msg_iov = &part, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = CMSG_LEN(sizeof(int)) };
    *ret_descriptor = -1;
    if (recvmsg(fd, &message, MSG_PEEK | MSG_DONTWAIT | MSG_CMSG_CLOEXEC) < 0) {
        return errno != EAGAIN && errno != EINTR;
    }
    if (control.header.cmsg_len == CMSG_LEN(sizeof(int)) && control.header.cmsg_level == SOL_SOCKET &&
        control.header.cmsg_type == SCM_RIGHTS) {
        memcpy(ret_descriptor, control.bytes + CMSG_LEN(0), sizeof(int));
    }
    return true;
}

/* ---- the binding ---- */

static bool boot_id_read(char ret_id[BOOT_ID_BYTES])
{
    const int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const bool is_whole = read(fd, ret_id, BOOT_ID_BYTES) == BOOT_ID_BYTES;
    (void)close(fd);
    return is_whole;
}

/* The client's own name, which one socket at a time can have in one network namespace of one running kernel. */
bool local_socket_binding(int fd, bool is_server, char ret_text[LOCAL_BINDING_BYTES])
{
    struct sockaddr_un client = { .sun_family = AF_UNSPEC };
    socklen_t len = sizeof(client);
    const int failed = is_server ? getpeername(fd, (struct sockaddr *)&client, &len) : getsockname(fd, (struct sockaddr *)&client, &len);
    if (failed != 0 || len != offsetof(struct sockaddr_un, sun_path) + 1 + AUTOBOUND_BYTES || client.sun_path[0] != '\0') {
        return false;
    }
    char boot_id[BOOT_ID_BYTES];
    struct stat network;
    if (!boot_id_read(boot_id) || stat("/proc/thread-self/ns/net", &network) != 0) {
        return false;
    }
    (void)snprintf(ret_text, LOCAL_BINDING_BYTES, "cairn-plain/%.*s/%ju/%.*s", BOOT_ID_BYTES, boot_id, (uintmax_t)network.st_ino,
                   AUTOBOUND_BYTES, client.sun_path + 1);
    return true;
}
