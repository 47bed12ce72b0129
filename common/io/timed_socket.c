#include "common/io/timed_socket.h"

#include "common/base/env.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>

#define NS_PER_MS UINT64_C(1000000)

uint64_t timed_socket_deadline_ns(unsigned from_now_ms)
{
    return env_now_ns(env_real()) + from_now_ms * NS_PER_MS;
}

/* Rounds up, so that 0 means that the deadline has passed. */
static int remaining_ms(uint64_t deadline_ns)
{
    const uint64_t now_ns = env_now_ns(env_real());
    if (now_ns >= deadline_ns) {
        return 0;
    }
    const uint64_t ms = (deadline_ns - now_ns) / NS_PER_MS + 1;
    return ms < INT_MAX ? (int)ms : INT_MAX;
}

bool timed_socket_wait(int fd, short events, uint64_t deadline_ns)
{
    for (;;) {
        const int wait_ms = remaining_ms(deadline_ns);
        const int ready = poll(&(struct pollfd){ .fd = fd, .events = events }, 1, wait_ms);
        if (ready > 0) {
            return true;
        }
        if (wait_ms == 0 && (ready == 0 || errno != EINTR)) {
            return false;
        }
    }
}

static int connect_nonblocking(int fd, const struct sockaddr *address, socklen_t address_len, uint64_t deadline_ns)
{
    if (connect(fd, address, address_len) == 0) {
        return 0;
    }
    if (errno != EINPROGRESS) {
        return errno;
    }
    if (!timed_socket_wait(fd, POLLOUT, deadline_ns)) {
        return ETIMEDOUT;
    }
    int problem = 0;
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &problem, &(socklen_t){ sizeof(problem) }) == 0 ? problem : errno;
}

/* An interrupted connect() goes on in the background and cannot simply be repeated, so it must never be the call that blocks. */
int timed_socket_connect(int fd, const struct sockaddr *address, socklen_t address_len, uint64_t deadline_ns)
{
    const int flags = fcntl(fd, F_GETFL);
    if (flags < 0 || fcntl(fd, F_SETFL, flags | O_NONBLOCK) != 0) {
        return errno;
    }
    const int problem = connect_nonblocking(fd, address, address_len, deadline_ns);
    return fcntl(fd, F_SETFL, flags) == 0 ? problem : errno;
}

static bool is_final(ssize_t result)
{
    return result >= 0 || (errno != EAGAIN && errno != EINTR);
}

ssize_t timed_socket_receive(int fd, void *target, size_t capacity, uint64_t deadline_ns)
{
    while (timed_socket_wait(fd, POLLIN, deadline_ns)) {
        const ssize_t received = recv(fd, target, capacity, MSG_DONTWAIT);
        if (is_final(received)) {
            return received;
        }
    }
    errno = EAGAIN;
    return -1;
}

ssize_t timed_socket_send(int fd, const void *bytes, size_t len, uint64_t deadline_ns)
{
    while (timed_socket_wait(fd, POLLOUT, deadline_ns)) {
        const ssize_t sent = send(fd, bytes, len, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (is_final(sent)) {
            return sent;
        }
    }
    errno = EAGAIN;
    return -1;
}
