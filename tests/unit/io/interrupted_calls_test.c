/*
 * Goal: code that blocks on a socket still gets its answer when it is interrupted, and still gives up at its deadline.
 *
 * Method: signals interrupt the test's thread all the time, while a mock server on another thread answers late or never.
 */
#include "common/io/timed_socket.h"
#include "features/identity/federation/directory.h"
#include "tests/lib/interrupter.h"
#include "tests/lib/not_run.h"
#include "tests/lib/waiting.h"
#include "tests/lib/wire_raw.h"
#include "tools/cli/beacon.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define SHORT_MS 50

/* The mock accepts one connection and sends it `answer` byte by byte, with interruptions before each. */
static struct {
    int listener;
    struct sockaddr_in address;
    char address_text[32];
    pthread_t thread;
    struct slice answer;
    bool stays_open;
} mock;

static void mock_listen(void)
{
    mock.address = (struct sockaddr_in){ .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    mock.listener = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(mock.listener, (struct sockaddr *)&mock.address, sizeof(mock.address)), 0);
    assert_int_equal(getsockname(mock.listener, (struct sockaddr *)&mock.address, &(socklen_t){ sizeof(mock.address) }), 0);
    assert_int_equal(listen(mock.listener, 0), 0);
    (void)snprintf(mock.address_text, sizeof(mock.address_text), "127.0.0.1:%u", ntohs(mock.address.sin_port));
}

static void *mock_main(void *unused)
{
    const int fd = (int)TEMP_FAILURE_RETRY(accept(mock.listener, NULL, NULL));
    for (size_t i = 0; i < mock.answer.len; i++) {
        interrupter_wait();
        (void)raw_send(fd, mock.answer.data + i, 1);
    }
    if (mock.stays_open) {
        (void)raw_drain(fd);
    }
    (void)close(fd);
    return unused;
}

static void mock_start(const char *answer, bool stays_open)
{
    mock_listen();
    mock.answer = slice_str(answer);
    mock.stays_open = stays_open;
    interrupter_start();
    assert_int_equal(pthread_create(&mock.thread, NULL, mock_main, NULL), 0);
}

static void mock_stop(void)
{
    const bool has_ended_in_time = interrupter_stop();
    assert_int_equal(pthread_join(mock.thread, NULL), 0);
    (void)close(mock.listener);
    assert_true(has_ended_in_time);
}

static int connect_within(int fd, unsigned ms)
{
    return timed_socket_connect(fd, (struct sockaddr *)&mock.address, sizeof(mock.address), timed_socket_deadline_ns(ms));
}

static void receiving_and_sending_end_at_the_deadline(void **state)
{
    (void)state;
    static char block[65536];
    int ends[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    interrupter_start();
    uint64_t deadline_ns = timed_socket_deadline_ns(SHORT_MS);
    assert_int_equal(timed_socket_receive(ends[0], block, 1, deadline_ns), -1);
    assert_int_equal(errno, EAGAIN);
    assert_true(env_now_ns(env_real()) >= deadline_ns);

    deadline_ns = timed_socket_deadline_ns(SHORT_MS);
    while (timed_socket_send(ends[0], block, sizeof(block), deadline_ns) > 0) {
    }
    assert_int_equal(errno, EAGAIN);
    assert_true(env_now_ns(env_real()) >= deadline_ns);
    assert_int_equal(timed_socket_receive(ends[1], block, 1, deadline_ns), 1); /* It is ready, so the deadline does not matter. */
    assert_true(interrupter_stop());
    (void)close(ends[0]);
    (void)close(ends[1]);
}

static void connecting_succeeds_times_out_or_is_refused(void **state)
{
    (void)state;
    const int first = socket(AF_INET, SOCK_STREAM, 0), second = socket(AF_INET, SOCK_STREAM, 0), third = socket(AF_INET, SOCK_STREAM, 0);
    mock_listen();
    interrupter_start();
    assert_int_equal(connect_within(first, PATIENCE_MS), 0);
    assert_int_equal(fcntl(first, F_GETFL) & O_NONBLOCK, 0);
    assert_true(timed_socket_wait(mock.listener, POLLIN, timed_socket_deadline_ns(PATIENCE_MS)));
    assert_int_equal(connect_within(second, SHORT_MS), ETIMEDOUT); /* The first connection fills the listener's queue. */
    (void)close(second);
    (void)close(mock.listener);
    assert_int_equal(connect_within(third, PATIENCE_MS), ECONNREFUSED);
    assert_true(interrupter_stop());
    (void)close(first);
    (void)close(third);
}

static void a_slow_beacon_is_heard(void **state)
{
    (void)state;
    mock_start("ready\n", false);
    const bool is_heard = beacon_says(mock.address_text, "ready\n");
    mock_stop();
    assert_true(is_heard);
}

static void assert_directory_times_out(const char *scheme, const char *answer)
{
#ifdef CAIRN_WITHOUT_LDAP
    not_run("this build has no LDAP");
#endif
    const struct provider provider = { .type = PROVIDER_LDAP,
                                       .json = json_pack("{s:{s:s,s:s}}", "settings", "timeout", "1", "tls", "none") };
    struct error e = ERROR_INIT;
    char url[64];
    mock_start(answer, true);
    (void)snprintf(url, sizeof(url), "%s://%s", scheme, mock.address_text);
    const uint64_t earliest_ns = timed_socket_deadline_ns(1000);
    const enum errc rc = directory_server_try(&provider, slice_str(url), &e);
    const uint64_t end_ns = env_now_ns(env_real());
    json_decref(provider.json);
    mock_stop();
    assert_int_equal(rc, ERRC_UNAVAILABLE);
    assert_true(end_ns >= earliest_ns);
}

static void a_directory_that_stalls_within_a_message_times_out(void **state)
{
    (void)state;
    assert_directory_times_out("ldap", "\x30\x20\x02\x01\x01\x61\x1b\x0a\x01\x01"); /* 10 bytes of a bind response of 34 */
}

static void a_directory_that_stalls_within_the_handshake_times_out(void **state)
{
    (void)state;
    assert_directory_times_out("ldaps", "\x16\x03"); /* 2 bytes of a TLS record */
}

static void the_raw_client_reads_to_the_end(void **state)
{
    (void)state;
    mock_start("abc", false);
    const int fd = raw_connect(mock.address_text);
    const size_t len = raw_drain(fd);
    (void)close(fd);
    mock_stop();
    assert_int_equal(len, 3);
}

static void the_raw_client_completes_tls_handshakes(void **state)
{
    (void)state;
    static struct wire_world world;
    unsigned completed = 0;
    wire_world_open(&world, ROLE_STORAGE_NODE, NULL);
    interrupter_start();
    for (unsigned i = 0; i < 50; i++) {
        SSL *ssl = raw_tls(world.address, &world.ca, ROLE_GATEWAY, 7, -10, 3600);
        completed += ssl != NULL;
        raw_tls_close(ssl);
    }
    wire_world_close(&world);
    (void)interrupter_stop();
    assert_int_equal(completed, 50);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(receiving_and_sending_end_at_the_deadline),
        cmocka_unit_test(connecting_succeeds_times_out_or_is_refused),
        cmocka_unit_test(a_slow_beacon_is_heard),
        cmocka_unit_test(a_directory_that_stalls_within_a_message_times_out),
        cmocka_unit_test(a_directory_that_stalls_within_the_handshake_times_out),
        cmocka_unit_test(the_raw_client_reads_to_the_end),
        cmocka_unit_test(the_raw_client_completes_tls_handshakes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
