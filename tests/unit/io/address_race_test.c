/*
 * Goal: a connection is made if any address of a name accepts it, a failure has its most telling cause, and no socket is left behind.
 *
 * Method: every sequence of up to three ports that accept, refuse or stay silent. A port is silent while its backlog is full.
 */
#include "common/io/address_race.h"
#include "common/io/timed_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>

#include <cmocka.h>

#define PATIENCE_MS  60000
#define GIVE_UP_MS   500 /* for races that cannot be won */
#define SEQUENCE_MAX 3
#define MANY         40
#define FDS_MAX      256

enum port_kind { PORT_ACCEPTS, PORT_REFUSES, PORT_SILENT, PORT_KINDS };

static struct sockaddr_in ports[PORT_KINDS];

static int port_bind(enum port_kind kind)
{
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    ports[kind] = (struct sockaddr_in){ .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    assert_int_equal(bind(fd, (struct sockaddr *)&ports[kind], sizeof(ports[kind])), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&ports[kind], &(socklen_t){ sizeof(ports[kind]) }), 0);
    return fd;
}

/* The sockets last as long as the process. */
static int setup(void **state)
{
    (void)state;
    assert_int_equal(listen(port_bind(PORT_ACCEPTS), SOMAXCONN), 0);
    (void)port_bind(PORT_REFUSES);
    const int silent = port_bind(PORT_SILENT), filler = socket(AF_INET, SOCK_STREAM, 0);
    const uint64_t deadline_ns = timed_socket_deadline_ns(PATIENCE_MS);
    assert_int_equal(listen(silent, 0), 0);
    assert_int_equal(timed_socket_connect(filler, (struct sockaddr *)&ports[PORT_SILENT], sizeof(ports[0]), deadline_ns), 0);
    assert_true(timed_socket_wait(silent, POLLIN, deadline_ns));
    return 0;
}

static unsigned open_fd_count(void)
{
    unsigned count = 0;
    for (int fd = 0; fd < FDS_MAX; fd++) {
        count += fcntl(fd, F_GETFD) >= 0;
    }
    return count;
}

static void race_check(const enum port_kind *kinds, unsigned count)
{
    struct addrinfo found[MANY];
    bool has[PORT_KINDS] = { false };
    for (unsigned i = 0; i < count; i++) {
        has[kinds[i]] = true;
        found[i] = (struct addrinfo){ .ai_family = AF_INET,
                                      .ai_addr = (struct sockaddr *)&ports[kinds[i]],
                                      .ai_addrlen = sizeof(ports[0]),
                                      .ai_next = i + 1 < count ? &found[i + 1] : NULL };
    }
    const unsigned fds_before = open_fd_count();
    const bool must_time_out = has[PORT_SILENT] && !has[PORT_ACCEPTS];
    int fd = -1;
    const int problem = address_race_run(found, timed_socket_deadline_ns(must_time_out ? GIVE_UP_MS : PATIENCE_MS), &fd);
    if (has[PORT_ACCEPTS]) {
        struct sockaddr_in peer = { .sin_port = 0 };
        assert_int_equal(problem, 0);
        assert_int_equal(getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){ sizeof(peer) }), 0);
        assert_int_equal(peer.sin_port, ports[PORT_ACCEPTS].sin_port);
        assert_int_equal(close(fd), 0);
    } else {
        assert_int_equal(problem, has[PORT_REFUSES] ? ECONNREFUSED : ETIMEDOUT);
    }
    assert_int_equal(open_fd_count(), fds_before);
}

static void every_short_sequence_has_the_right_result(void **state)
{
    (void)state;
    for (unsigned count = 1, sequences = PORT_KINDS; count <= SEQUENCE_MAX; count++, sequences *= PORT_KINDS) {
        for (unsigned number = 0; number < sequences; number++) {
            enum port_kind kinds[SEQUENCE_MAX];
            for (unsigned i = 0, rest = number; i < count; i++, rest /= PORT_KINDS) {
                kinds[i] = (enum port_kind)(rest % PORT_KINDS);
            }
            race_check(kinds, count);
        }
    }
}

static void the_last_of_many_addresses_gets_its_turn(void **state)
{
    (void)state;
    enum port_kind kinds[MANY];
    for (unsigned i = 0; i < MANY; i++) {
        kinds[i] = i + 1 < MANY ? PORT_SILENT : PORT_ACCEPTS;
    }
    race_check(kinds, MANY);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(every_short_sequence_has_the_right_result),
                                        cmocka_unit_test(the_last_of_many_addresses_gets_its_turn) };
    return cmocka_run_group_tests(tests, setup, NULL);
}
