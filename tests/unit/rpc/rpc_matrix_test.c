/*
 * Every method of common/rpc/rpc_schema.h against everybody who must not call it. Who may is written here once more, by
 * hand: a method without its row, or with other callers than its row says, fails the test.
 */
#include "tests/lib/wire_raw.h"
#include "tests/lib/wire_world.h"

#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#define METADATA ROLE_BIT(ROLE_METADATA)
#define NODE ROLE_BIT(ROLE_STORAGE_NODE)
#define GATEWAY ROLE_BIT(ROLE_GATEWAY)
#define ADMIN ROLE_BIT(ROLE_ADMIN)
#define STRANGER ROLE_BIT(ROLE_NONE) /* no certificate */

static const struct row {
    const char *method;
    unsigned callers;
} rows[] = {
    { "META_PROPOSE", METADATA | GATEWAY | ADMIN },
    { "META_QUERY", METADATA | GATEWAY | ADMIN },
    { "META_SESSION_RENEW", METADATA | GATEWAY | ADMIN },
    { "META_LEADER", METADATA | NODE | GATEWAY | ADMIN },
    { "META_READ", GATEWAY },
    { "META_HISTORY_CHECK", NODE },
    { "RAFT_MESSAGE", METADATA },
    { "RAFT_SNAPSHOT_READ", METADATA },
    { "RAFT_MEMBER", METADATA },
    { "RAFT_CHAIN", METADATA },
    { "RAFT_READ_INDEX", METADATA },
    { "RAFT_KEPT_QUERY", METADATA },
    { "RAFT_LOG_READ", METADATA },
    { "NODE_SHARD_PUT", METADATA | GATEWAY },
    { "NODE_SHARD_OPEN", METADATA | GATEWAY },
    { "NODE_SHARD_WRITE", METADATA | GATEWAY },
    { "NODE_SHARD_COMMIT", METADATA | GATEWAY },
    { "NODE_SHARD_ABORT", METADATA | GATEWAY },
    { "NODE_SHARD_READ", METADATA | GATEWAY },
    { "NODE_SHARD_STAT", METADATA | GATEWAY },
    { "NODE_SHARD_FREE", METADATA | GATEWAY },
    { "NODE_SHARD_LIST", METADATA | GATEWAY },
    { "NODE_SHARD_VERIFY", METADATA | GATEWAY },
    { "NODE_DISK_STATUS", METADATA | GATEWAY },
    { "NODE_SHARD_OPENS", METADATA | GATEWAY },
    { "NODE_SHARD_LEND", METADATA },
    { "NODE_SHARD_FILL", METADATA | NODE | GATEWAY },
    { "NODE_SHARD_PERMIT", METADATA },
    { "NODE_SHARD_FETCH", METADATA | NODE | GATEWAY },
    { "NODE_SHARD_PREFETCH", GATEWAY },
    { "NODE_ECHO", METADATA | NODE | GATEWAY },
    { "CLUSTER_JOIN", STRANGER },
    { "CLUSTER_RENEW", METADATA | NODE | GATEWAY | ADMIN },
    { "NODE_HEARTBEAT", NODE | GATEWAY },
    { "NODE_DAMAGE", NODE },
    { "CLUSTER_CLOCK", METADATA | GATEWAY },
    { "REPAIR_ASK", NODE | GATEWAY },
    { "REPAIR_REPORT", NODE | GATEWAY },
    { "CREDENTIALS_GET", METADATA | GATEWAY },
    { "SHARES_GET", METADATA },
    { "SHARES_PUT", METADATA },
    { "SURVEY_ASK", METADATA },
    { "SURVEY_PULL", GATEWAY },
    { "DISK_CHANGES", GATEWAY },
    { "CLUSTER_GREET", METADATA | NODE | GATEWAY },
    { "AUTHORITY_OFFER", STRANGER },
    { "KEY_COPY_PUT", METADATA | GATEWAY },
    { "KEY_COPY_LIST", METADATA },
    { "ADMIN_RELAY", GATEWAY },
    { "ADMIN_FORWARD", GATEWAY },
    { "GATEWAYS_LIST", NODE },
    { "RESTORE_SURVEY", METADATA },
    { "RESTORE_FENCE", METADATA },
    { "RESTORE_PROGRESS", METADATA },
    { "ADMIN_REQUEST", METADATA },
};
#define ROW_COUNT (sizeof(rows) / sizeof(rows[0]))

static const struct method {
    const char *name;
    uint16_t number;
} methods[] = {
#define X(name, number, roles, retry, lane) { #name, number },
    RPC_METHODS(X)
#undef X
};
#define METHOD_COUNT (sizeof(methods) / sizeof(methods[0]))

static struct wire_world world;
static struct wire_ca foreign; /* another CA, which says that it is the same cluster */
static unsigned refused;       /* so far */
static unsigned called;

static int open_world(void **state)
{
    (void)state;
    wire_world_open(&world, ROLE_STORAGE_NODE, NULL);
    wire_ca_init(&foreign, 0xc1);
    refused = called = 0;
    return 0;
}

static int close_world(void **state)
{
    (void)state;
    wire_ca_done(&foreign);
    wire_world_close(&world);
    return 0;
}

static unsigned callers_of(const char *method)
{
    for (unsigned i = 0; i < ROW_COUNT; i++) {
        if (strcmp(rows[i].method, method) == 0) {
            return rows[i].callers;
        }
    }
    fail_msg("%s has no row here: who may call it?", method);
    return 0;
}

/* One more was refused, for this reason, told with the address of this socket, which ends here; and no service was called. */
static void must_be_refused(int fd, const struct method *method, enum errc code, const char *word)
{
    struct error e;
    struct sockaddr_in own;
    socklen_t len = sizeof(own);
    char address[64];
    assert_int_equal(getsockname(fd, (struct sockaddr *)&own, &len), 0);
    (void)snprintf(address, sizeof(address), "127.0.0.1:%u", ntohs(own.sin_port));
    (void)shutdown(fd, SHUT_RDWR); /* the server waits for it when it has said why */
    wire_world_await_refused(&world, ++refused, &e);
    if (e.code != code || strstr(e.text, word) == NULL) {
        fail_msg("%s was refused with %s: %s", method->name, errc_name(e.code), e.text);
    }
    assert_string_equal(world.refused_address, address);
    assert_int_equal(atomic_load(&world.calls), called);
}

/* ---- what the peer sends: a HELLO that is right for it, then a call of the method ---- */

static struct enc hello_of(uint8_t node)
{
    struct rpc_hello hello = { .version_min = 1, .version_max = 1, .node = wire_node(node), .program = "7.7.7" };
    struct rpc_frame_header header = { .version = 1, .kind = RPC_FRAME_HELLO };
    struct enc head = ENC_INIT;
    hello.cluster = node != 0 ? world.ca.cluster : hello.cluster;
    rpc_hello_encode(&head, &hello);
    struct enc frame = raw_frame(&header, enc_slice(&head));
    enc_free(&head);
    return frame;
}

static struct enc request_of(const struct method *method)
{
    struct rpc_frame_header header = { .version = 1, .kind = RPC_FRAME_REQUEST, .call_id = 1, .method = method->number };
    return raw_frame(&header, slice_str("echo"));
}

static void plain_text(const struct method *method)
{
    struct enc bytes = hello_of(7);
    struct enc request = request_of(method);
    int fd = raw_connect(world.address);
    enc_raw(&bytes, request.data, request.len);
    assert_true(raw_send(fd, bytes.data, bytes.len));
    must_be_refused(fd, method, ERRC_DENIED, "TLS handshake failed");
    (void)close(fd);
    enc_free(&request);
    enc_free(&bytes);
}

/* The peer does not mind what the server is: it is the server that has to refuse. */
static void bad_certificate(const struct method *method, const struct wire_ca *ca, int64_t from_s, int64_t to_s, const char *word)
{
    struct rpc_frame frame;
    SSL *ssl = raw_tls(world.address, ca, ROLE_METADATA, 7, from_s, to_s);
    assert_non_null(ssl); /* in TLS 1.3 a client learns it with its first read */
    struct enc hello = hello_of(7);
    struct enc request = request_of(method);
    raw_tls_send(ssl, enc_slice(&hello));
    raw_tls_send(ssl, enc_slice(&request));
    assert_false(raw_tls_read_frame(ssl, &frame));
    must_be_refused(SSL_get_fd(ssl), method, ERRC_DENIED, word);
    raw_tls_close(ssl);
    enc_free(&request);
    enc_free(&hello);
}

/* With a good certificate of that role, or none: the status of the call. */
static enum errc call_as(const struct method *method, enum cluster_role role, SSL **ret_ssl)
{
    struct rpc_frame frame;
    uint8_t node = role == ROLE_NONE ? 0 : 7;
    SSL *ssl = raw_tls(world.address, role == ROLE_NONE ? NULL : &world.ca, role, node, -10, 100);
    assert_non_null(ssl);
    struct enc hello = hello_of(node);
    struct enc request = request_of(method);
    raw_tls_send(ssl, enc_slice(&hello));
    assert_true(raw_tls_read_frame(ssl, &frame));
    assert_int_equal(frame.header.status, ERRC_OK);
    rpc_frame_drop(&frame);
    raw_tls_send(ssl, enc_slice(&request));
    assert_true(raw_tls_read_frame(ssl, &frame));
    assert_int_equal(frame.header.kind, RPC_FRAME_REPLY);
    enum errc status = (enum errc)frame.header.status;
    rpc_frame_drop(&frame);
    enc_free(&request);
    enc_free(&hello);
    *ret_ssl = ssl;
    return status;
}

static void each_role(const struct method *method, unsigned callers)
{
    for (unsigned role = ROLE_NONE; role <= ROLE_ADMIN; role++) {
        SSL *ssl;
        enum errc status = call_as(method, role, &ssl);
        if ((callers & ROLE_BIT(role)) != 0) {
            assert_int_equal(status, ERRC_OK); /* so the call is a good one, and what refuses the others is their role */
            assert_int_equal(atomic_load(&world.calls), ++called);
        } else {
            assert_int_equal(status, ERRC_DENIED);
            must_be_refused(SSL_get_fd(ssl), method, ERRC_DENIED, method->name);
        }
        raw_tls_close(ssl);
    }
}

/* ---- the tests ---- */

static void each_method_has_its_row(void **state)
{
    (void)state;
    for (unsigned i = 0; i < METHOD_COUNT; i++) {
        const struct rpc_method_info *info = rpc_method_find(methods[i].number);
        assert_int_equal(info->roles, callers_of(methods[i].name));
    }
    assert_int_equal(METHOD_COUNT, ROW_COUNT); /* no row of a method that is gone */
}

static void nobody_else_calls_a_method(void **state)
{
    (void)state;
    for (unsigned i = 0; i < METHOD_COUNT; i++) {
        plain_text(&methods[i]);
        bad_certificate(&methods[i], &foreign, -10, 100, "certificate");
        bad_certificate(&methods[i], &world.ca, -100, -1, "expired");
        each_role(&methods[i], callers_of(methods[i].name));
    }
    assert_true(refused > 3 * METHOD_COUNT);
}

/* A role that may call it, for a client. */
static enum cluster_role caller_of(const struct method *method)
{
    enum cluster_role role = ROLE_NONE;
    while ((callers_of(method->name) & ROLE_BIT(role)) == 0) {
        role++;
    }
    return role;
}

static struct tls_context *context_of(enum cluster_role role)
{
    uint8_t hash[SHA256_BYTES];
    struct tls_context *tls;
    if (role != ROLE_NONE) {
        return wire_context(&world.ca, role, 7, -10, 100);
    }
    assert_int_equal(certificate_hash(world.ca.pem, hash, NULL), ERRC_OK);
    assert_int_equal(tls_context_create_pinned(hash, &tls, NULL), ERRC_OK);
    return tls;
}

/* All that a client sent with a call of each method, sent again by somebody who has listened. */
static void a_recorded_call_is_refused(void **state)
{
    (void)state;
    for (unsigned i = 0; i < METHOD_COUNT; i++) {
        struct raw_proxy proxy;
        enum cluster_role role = caller_of(&methods[i]);
        struct tls_context *tls = context_of(role);
        struct rpc_client_config config = wire_client_config(&world, tls, role == ROLE_NONE ? 0 : 7);
        raw_proxy_open(&proxy, world.address);
        config.address = proxy.address;
        if (role == ROLE_NONE) {
            memset(&config.cluster, 0, sizeof(config.cluster));
        }
        struct rpc_client *client = rpc_client_create(&config);
        assert_int_equal(wire_call_once(&world, client, methods[i].number, "echo", NULL), ERRC_OK);
        called++;
        wire_client_destroy(client);
        raw_proxy_stop(&proxy);
        int fd = raw_connect(world.address);
        assert_true(raw_send(fd, proxy.recorded, proxy.recorded_len));
        must_be_refused(fd, &methods[i], ERRC_DENIED, "TLS handshake failed");
        (void)close(fd);
        raw_proxy_close(&proxy);
        tls_context_destroy(tls);
    }
}

/* The record of one call, sent twice on the connection that it belongs to: the second ends the connection. */
static void a_frame_comes_twice(void **state)
{
    (void)state;
    for (unsigned i = 0; i < METHOD_COUNT; i++) {
        SSL *ssl;
        char *record;
        struct rpc_frame frame;
        struct enc request = request_of(&methods[i]);
        assert_int_equal(call_as(&methods[i], caller_of(&methods[i]), &ssl), ERRC_OK);
        BIO *memory = BIO_new(BIO_s_mem());
        SSL_set0_wbio(ssl, memory);
        raw_tls_send(ssl, enc_slice(&request));
        long len = BIO_get_mem_data(memory, &record);
        assert_true(len > (long)request.len);
        for (unsigned time = 0; time < 2; time++) {
            assert_true(raw_send(SSL_get_fd(ssl), record, (size_t)len));
        }
        called += 2; /* the one of call_as(), and the first of these two */
        while (raw_tls_read_frame(ssl, &frame)) {
            assert_int_equal(frame.header.status, ERRC_OK);
            rpc_frame_drop(&frame);
        }
        must_be_refused(SSL_get_fd(ssl), &methods[i], ERRC_CORRUPT, "TLS failed");
        raw_tls_close(ssl);
        enc_free(&request);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)
    const struct CMUnitTest tests[] = {
        TEST(each_method_has_its_row),
        TEST(nobody_else_calls_a_method),
        TEST(a_recorded_call_is_refused),
        TEST(a_frame_comes_twice),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
