/*
 * Goal: calls within one machine travel unencrypted on a Unix socket, but only if that socket joins the two processes directly. Whatever
 * else holds its name neither reads them nor keeps them from their port.
 *
 * Method: the server's loop is held up while a request waits in its socket, and the test looks at those bytes.
 */
#include "common/io/local_socket.h"
#include "tests/lib/not_run.h"
#include "tests/lib/waiting.h"
#include "tests/lib/wire_raw.h"
#include "tests/lib/wire_world.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#define SECRET     "e: the secret in a request"
#define FDS_MAX    256
#define OTHER_USER 65534

enum wire { WIRE_NOTHING, WIRE_UNIX_PLAIN, WIRE_UNIX_ENCRYPTED, WIRE_TCP_PLAIN, WIRE_TCP_ENCRYPTED };

static struct wire_world world;
static struct tls_context *tls;
static struct rpc_client *client;
static unsigned port;
static sem_t is_held, may_go_on;

static struct sockaddr_in loopback(unsigned number)
{
    return (struct sockaddr_in){ .sin_family = AF_INET, .sin_port = htons((uint16_t)number), .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
}

static void server_open(const char *local_sockets)
{
    assert_int_equal(setenv(LOCAL_SOCKET_VARIABLE, local_sockets, 1), 0);
    wire_world_open(&world, ROLE_STORAGE_NODE, NULL);
    assert_int_equal(setenv(LOCAL_SOCKET_VARIABLE, "on", 1), 0);
    port = rpc_server_port(world.server);
    tls = wire_context(&world.ca, ROLE_GATEWAY, 7, -10, 3600);
}

static void client_open(const char *address)
{
    struct rpc_client_config config = wire_client_config(&world, tls, 7);
    config.address = address;
    client = rpc_client_create(&config);
}

static int teardown(void **state)
{
    (void)state;
    if (client != NULL) {
        wire_client_destroy(client);
        client = NULL;
    }
    if (tls != NULL) {
        wire_world_close(&world);
        tls_context_destroy(tls);
        tls = NULL;
    }
    return 0;
}

/* ---- what the server's sockets hold ---- */

static bool is_servers(const struct sockaddr_storage *own)
{
    if (own->ss_family == AF_INET) {
        return ntohs(((const struct sockaddr_in *)own)->sin_port) == port;
    }
    return own->ss_family == AF_UNIX && strstr(((const struct sockaddr_un *)own)->sun_path + 1, world.address) != NULL;
}

static enum wire wire_peek(void)
{
    for (int fd = 0; fd < FDS_MAX; fd++) {
        struct sockaddr_storage own = { .ss_family = AF_UNSPEC };
        socklen_t own_len = sizeof(own);
        char bytes[1024];
        const bool is_wanted = getsockname(fd, (struct sockaddr *)&own, &own_len) == 0 && is_servers(&own);
        const ssize_t len = is_wanted ? recv(fd, bytes, sizeof(bytes), MSG_PEEK | MSG_DONTWAIT) : 0;
        if (len <= 0) {
            continue;
        }
        const bool is_plain = memmem(bytes, (size_t)len, SECRET, strlen(SECRET)) != NULL;
        if (own.ss_family == AF_UNIX) {
            return is_plain ? WIRE_UNIX_PLAIN : WIRE_UNIX_ENCRYPTED;
        }
        return is_plain ? WIRE_TCP_PLAIN : WIRE_TCP_ENCRYPTED;
    }
    return WIRE_NOTHING;
}

static void loop_hold(struct task *task)
{
    (void)task;
    (void)sem_post(&is_held);
    (void)TEMP_FAILURE_RETRY(sem_wait(&may_go_on));
}

static enum wire wire_of_a_call(void)
{
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", NULL), ERRC_OK);
    struct task hold = { .run = loop_hold };
    executor_post(loop_executor(world.server_loop), &hold);
    (void)TEMP_FAILURE_RETRY(sem_wait(&is_held));
    struct wire_call call = { 0 };
    wire_call_start(&call, &world, client, RPC_NODE_SHARD_STAT, SECRET, 60000);
    WAIT_UNTIL(wire_peek() != WIRE_NOTHING);
    const enum wire wire = wire_peek();
    (void)sem_post(&may_go_on);
    assert_int_equal(wire_call_wait(&call), ERRC_OK);
    rpc_call_release(&call.call);
    return wire;
}

/* ---- mocks that hold the name of a port ---- */

static int name_take(unsigned number)
{
    const struct sockaddr_in address = loopback(number);
    const int fd = local_socket_bind((const struct sockaddr *)&address);
    assert_true(fd >= 0);
    assert_int_equal(listen(fd, 4), 0);
    return fd;
}

static int accept_one(int listener)
{
    (void)TEMP_FAILURE_RETRY(poll(&(struct pollfd){ .fd = listener, .events = POLLIN }, 1, -1));
    return (int)TEMP_FAILURE_RETRY(accept(listener, NULL, NULL));
}

static void *mock_hang_up(void *listener)
{
    (void)close(accept_one(*(int *)listener));
    return NULL;
}

static bool pass_on(const struct pollfd *from, int to)
{
    char bytes[4096];
    if (from->revents == 0) {
        return true;
    }
    const ssize_t len = TEMP_FAILURE_RETRY(read(from->fd, bytes, sizeof(bytes)));
    return len > 0 && raw_send(to, bytes, (size_t)len);
}

static void *mock_relay(void *listener)
{
    const struct sockaddr_in server = loopback(port);
    struct pollfd ends[2] = { { .fd = accept_one(*(int *)listener), .events = POLLIN } };
    ends[1] = (struct pollfd){ .fd = local_socket_connect((const struct sockaddr *)&server), .events = POLLIN };
    while (TEMP_FAILURE_RETRY(poll(ends, 2, -1)) > 0 && pass_on(&ends[0], ends[1].fd) && pass_on(&ends[1], ends[0].fd)) {
    }
    (void)close(ends[0].fd);
    (void)close(ends[1].fd);
    return NULL;
}

/* Only of this thread, unlike seteuid(). */
static void user_become(uid_t user)
{
    assert_int_equal(syscall(SYS_setresuid, -1, user, -1), 0);
}

/* ---- cases ---- */

static void a_direct_socket_is_not_encrypted(void **state)
{
    (void)state;
    server_open("on");
    client_open(world.address);
    assert_int_equal(wire_of_a_call(), WIRE_UNIX_PLAIN);
    assert_int_equal(atomic_load(&world.last_role), ROLE_GATEWAY);
}

static void a_server_without_the_socket_gets_tls(void **state)
{
    (void)state;
    server_open("off");
    client_open(world.address);
    assert_int_equal(wire_of_a_call(), WIRE_TCP_ENCRYPTED);
}

static void a_relay_sees_only_records(void **state)
{
    (void)state;
    server_open("on");
    struct sockaddr_in address = loopback(0);
    socklen_t len = sizeof(address);
    const int reserved = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(reserved, (struct sockaddr *)&address, len), 0);
    assert_int_equal(getsockname(reserved, (struct sockaddr *)&address, &len), 0);
    int listener = name_take(ntohs(address.sin_port));
    pthread_t relay;
    assert_int_equal(pthread_create(&relay, NULL, mock_relay, &listener), 0);
    char text[64];
    (void)snprintf(text, sizeof(text), "127.0.0.1:%u", ntohs(address.sin_port));
    client_open(text);
    assert_int_equal(wire_of_a_call(), WIRE_UNIX_ENCRYPTED);
    wire_client_destroy(client);
    client = NULL;
    assert_int_equal(pthread_join(relay, NULL), 0);
    (void)close(listener);
    (void)close(reserved);
}

static void a_holder_that_hangs_up_fails_no_call(void **state)
{
    (void)state;
    server_open("off");
    int listener = name_take(port);
    pthread_t holder;
    assert_int_equal(pthread_create(&holder, NULL, mock_hang_up, &listener), 0);
    client_open(world.address);
    assert_int_equal(wire_of_a_call(), WIRE_TCP_ENCRYPTED);
    assert_int_equal(pthread_join(holder, NULL), 0);
    (void)close(listener);
}

static void a_silent_holder_fails_one_attempt(void **state)
{
    (void)state;
    server_open("off");
    const int listener = name_take(port);
    client_open(world.address);
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", NULL), ERRC_UNAVAILABLE);
    rpc_client_peer_is_back(client);
    assert_int_equal(wire_of_a_call(), WIRE_TCP_ENCRYPTED);
    (void)close(listener);
}

static void another_users_socket_gets_no_byte(void **state)
{
    (void)state;
    if (geteuid() != 0) {
        not_run("only root can open a socket as another user");
    }
    server_open("off");
    user_become(OTHER_USER);
    const int listener = name_take(port);
    user_become(0);
    client_open(world.address);
    assert_int_equal(wire_of_a_call(), WIRE_TCP_ENCRYPTED);
    const int fd = accept_one(listener);
    char byte;
    assert_int_equal(TEMP_FAILURE_RETRY(read(fd, &byte, 1)), 0);
    (void)close(fd);
    (void)close(listener);
}

static void another_clusters_certificate_is_refused(void **state)
{
    (void)state;
    server_open("on");
    struct wire_ca other;
    wire_ca_init(&other, 0xc2);
    tls_context_destroy(tls);
    tls = wire_context(&other, ROLE_GATEWAY, 7, -10, 3600);
    wire_ca_done(&other);
    client_open(world.address);
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", NULL), ERRC_UNAVAILABLE);
    assert_int_equal(atomic_load(&world.calls), 0);
}

/* The server's alert means nothing to a client that has gone on to plain frames. Its second attempt, over TCP, learns the reason. */
static void an_expired_certificate_is_refused_with_the_reason(void **state)
{
    (void)state;
    server_open("on");
    tls_context_destroy(tls);
    tls = wire_context(&world.ca, ROLE_GATEWAY, 7, -7200, -3600);
    client_open(world.address);
    struct error e = ERROR_INIT;
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", &e), ERRC_UNAVAILABLE);
    assert_non_null(strstr(e.text, "expired"));
    assert_int_equal(atomic_load(&world.calls), 0);
}

static void a_removed_node_is_refused_on_the_socket(void **state)
{
    (void)state;
    server_open("on");
    const struct node_id removed = wire_node(7);
    rpc_server_bar(world.server, &removed, 1);
    wire_world_sync(&world);
    client_open(world.address);
    struct error e = ERROR_INIT;
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", &e), ERRC_UNAVAILABLE);
    assert_non_null(strstr(e.text, "was removed"));
    assert_int_equal(wire_world_refused(&world, &e), 1);
    assert_non_null(strstr(world.refused_address, "local:"));
}

int main(void)
{
    (void)sem_init(&is_held, 0, 0);
    (void)sem_init(&may_go_on, 0, 0);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_direct_socket_is_not_encrypted, teardown),
        cmocka_unit_test_teardown(a_server_without_the_socket_gets_tls, teardown),
        cmocka_unit_test_teardown(a_relay_sees_only_records, teardown),
        cmocka_unit_test_teardown(a_holder_that_hangs_up_fails_no_call, teardown),
        cmocka_unit_test_teardown(a_silent_holder_fails_one_attempt, teardown),
        cmocka_unit_test_teardown(another_users_socket_gets_no_byte, teardown),
        cmocka_unit_test_teardown(another_clusters_certificate_is_refused, teardown),
        cmocka_unit_test_teardown(an_expired_certificate_is_refused_with_the_reason, teardown),
        cmocka_unit_test_teardown(a_removed_node_is_refused_on_the_socket, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
