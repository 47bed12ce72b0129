/*
 * The front over TLS: small and large bodies both ways, reload, files that do not fit, ciphers, the end of a connection,
 * memory and fairness.
 */
#undef _FORTIFY_SOURCE /* its inline read() stands in the way of the one below */
#include "common/http/http_socket.h"
#include "common/http/http_tls.h"
#include "tests/lib/wire_raw.h"
#include "tests/unit/http/http_fixture.h"

#include <errno.h>
#include <malloc.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#define BODY_BYTES (8u << 20)
#define SEED_COUNT 24
#define GET_WHOLE "GET / HTTP/1.1\r\nHost: a\r\n\r\n"

struct tls_fixture {
    struct fixture f;
    struct http_tls *tls;
    char path[64];
    char cert[80];
    char key[80];
};

static struct buffer *payload;

/* ---- mocks of the server's read() and sendmsg(), and a count of OpenSSL's record buffers ---- */

enum network {
    NETWORK_REAL,
    NETWORK_CHOPPY,   /* calls move a random part of their bytes, or none */
    NETWORK_BYTEWISE, /* reads return one byte */
    NETWORK_ENDLESS,  /* everything sent is discarded, so the socket is never full */
};

static _Thread_local bool is_client;
static _Atomic(enum network) network;
static _Atomic(uint64_t) server_random;
static atomic_uint shortened_read_count;
static atomic_uint short_send_count;
static atomic_size_t send_bytes_max;
static atomic_size_t round_bytes; /* discarded since the loop last polled its sockets */
static atomic_size_t round_bytes_max;
static atomic_int record_buffer_count;

/* From 1 to `max`, with small sizes about as likely as large ones. */
static size_t random_size(_Atomic(uint64_t) *state, size_t max)
{
    const uint64_t bits = *state * 6364136223846793005u + 1442695040888963407u;
    *state = bits;
    const size_t size = 1 + (size_t)((bits >> 44) >> (bits >> 24) % 20);
    return size < max ? size : max;
}

static bool network_stalls(void)
{
    errno = EAGAIN;
    return network == NETWORK_CHOPPY && random_size(&server_random, 2) == 1;
}

ssize_t read(int fd, void *target, size_t len)
{
    const bool is_server_socket = !is_client && len >= 4096;
    if (is_server_socket && (network == NETWORK_CHOPPY || network == NETWORK_BYTEWISE)) {
        shortened_read_count++;
        len = network == NETWORK_CHOPPY ? random_size(&server_random, len) : 1;
    }
    return is_server_socket && network_stalls() ? -1 : syscall(SYS_read, fd, target, len);
}

ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
    ASSERT(message->msg_iovlen == 1);
    const size_t len = message->msg_iov->iov_len;
    if (len > send_bytes_max) {
        send_bytes_max = len;
    }
    if (network == NETWORK_ENDLESS) {
        round_bytes += len;
        if (round_bytes > round_bytes_max) {
            round_bytes_max = round_bytes;
        }
        return (ssize_t)len;
    }
    const size_t allowed = network == NETWORK_CHOPPY ? random_size(&server_random, len) : len;
    const ssize_t sent = network_stalls() ? -1 : TEMP_FAILURE_RETRY(send(fd, message->msg_iov->iov_base, allowed, flags));
    short_send_count += sent != (ssize_t)len;
    return sent;
}

static int is_record_buffer(void *block)
{
    return !is_client && block != NULL && malloc_usable_size(block) / HTTPS_RECORD_BYTES == 1;
}

static void *counted_realloc(void *block, size_t bytes, const char *file, int line)
{
    (void)file;
    (void)line;
    record_buffer_count -= is_record_buffer(block);
    if (bytes == 0) {
        mem_free(block);
        return NULL;
    }
    block = mem_realloc(block, bytes);
    record_buffer_count += is_record_buffer(block);
    return block;
}

static void *counted_malloc(size_t bytes, const char *file, int line)
{
    return counted_realloc(NULL, bytes, file, line);
}

static void counted_free(void *block, const char *file, int line)
{
    (void)counted_realloc(block, 0, file, line);
}

/* ---- the server: every body is the start of `payload` ---- */

struct transfer {
    size_t offset;
    size_t bytes;
    size_t part_count_max;
};

static void write_pair(const char *cert_path, const char *key_path, long serial)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *cert = X509_new();
    (void)ASN1_INTEGER_set(X509_get_serialNumber(cert), serial);
    (void)X509_gmtime_adj(X509_getm_notBefore(cert), -3600);
    (void)X509_gmtime_adj(X509_getm_notAfter(cert), 3600);
    (void)X509_set_pubkey(cert, key);
    X509_NAME *name = X509_get_subject_name(cert);
    (void)X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, (const unsigned char *)"localhost", -1, -1, 0);
    (void)X509_set_issuer_name(cert, name);
    assert_true(X509_sign(cert, key, EVP_sha256()) > 0);
    FILE *file = fopen(cert_path, "w");
    assert_non_null(file);
    assert_int_equal(PEM_write_X509(file, cert), 1);
    (void)fclose(file);
    file = fopen(key_path, "w");
    assert_non_null(file);
    assert_int_equal(PEM_write_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL), 1);
    (void)fclose(file);
    X509_free(cert);
    EVP_PKEY_free(key);
}

static void on_piece(void *data, struct http_request *req, const struct http_piece *piece)
{
    struct fixture *f = data;
    struct transfer *transfer = req->user;
    if (piece->code != ERRC_OK) {
        atomic_store(&f->last_code, (int)piece->code);
        http_respond_whole(req, &(struct http_response){ .status = 400 }, (struct http_part){ SLICE_EMPTY, NULL });
        return;
    }
    ASSERT(slice_equal(piece->data, slice_of(payload->data + transfer->offset, piece->data.len)));
    transfer->offset += piece->data.len;
    atomic_fetch_add(&f->body_bytes, piece->data.len);
    if (!piece->is_end) {
        http_body_read(req, on_piece, f);
        return;
    }
    http_respond_whole(req, &(struct http_response){ .status = 200 }, (struct http_part){ slice_str("done"), NULL });
}

static void write_random_parts(void *data, struct http_request *req, enum errc code)
{
    struct transfer *transfer = data;
    if (code != ERRC_OK || transfer->offset == transfer->bytes) {
        http_body_end(req);
        http_request_release(req);
        return;
    }
    struct http_part parts[HTTP_WRITE_PARTS_MAX];
    const size_t count = random_size(&server_random, transfer->part_count_max);
    for (size_t i = 0; i < count; i++) {
        const size_t bytes = random_size(&server_random, transfer->bytes - transfer->offset);
        parts[i] = (struct http_part){ slice_of(payload->data + transfer->offset, bytes), payload };
        transfer->offset += bytes;
    }
    http_body_write(req, parts, count, write_random_parts, transfer);
}

static void on_round(uv_check_t *check)
{
    (void)check;
    round_bytes = 0;
}

static void count_rounds(struct loop *loop)
{
    static uv_check_t check; /* closed with the loop */
    ASSERT(uv_check_init(loop_uv(loop), &check) == 0);
    ASSERT(uv_check_start(&check, on_round) == 0);
}

/* "GET /N" is answered with N bytes in random parts, and "GET /" with the whole payload in one part. */
static void on_request(void *data, struct http_request *req)
{
    struct fixture *f = data;
    ASSERT(req->is_tls);
    atomic_fetch_add(&f->requests, 1);
    struct transfer *transfer = req->user = arena_zalloc(&req->arena, sizeof(*transfer));
    transfer->bytes = strtoul((const char *)req->target.data + 1, NULL, 10);
    transfer->part_count_max = network == NETWORK_ENDLESS ? 1 : HTTP_WRITE_PARTS_MAX;
    if (http_header_find(req, "Count-Rounds").len > 0) {
        count_rounds(f->loops[0]);
    }
    if (slice_equal_str(req->method, "PUT")) {
        http_body_read(req, on_piece, f);
    } else if (transfer->bytes > 0) {
        http_respond(req, &(struct http_response){ .status = 200, .content_length = (int64_t)transfer->bytes });
        write_random_parts(transfer, req, ERRC_OK);
    } else {
        struct http_response response = { .status = 200 };
        http_respond_whole(req, &response, (struct http_part){ buffer_slice(payload), payload });
    }
}

static int start(void **state)
{
    struct tls_fixture *t = mem_zalloc(sizeof(*t));
    struct error e = ERROR_INIT;
    (void)snprintf(t->path, sizeof(t->path), "/tmp/cairn-tls-XXXXXX");
    assert_non_null(mkdtemp(t->path));
    (void)snprintf(t->cert, sizeof(t->cert), "%s/cert.pem", t->path);
    (void)snprintf(t->key, sizeof(t->key), "%s/key.pem", t->path);
    write_pair(t->cert, t->key, 1);
    assert_int_equal(http_tls_open(t->cert, t->key, (struct tls_policy){ 0 }, &t->tls, &e), ERRC_OK);
    payload = buffer_new(BODY_BYTES);
    for (uint32_t at = 0; at < BODY_BYTES; at += sizeof(at)) {
        memcpy(payload->data + at, &at, sizeof(at));
    }
    payload->len = BODY_BYTES;
    network = NETWORK_REAL;
    shortened_read_count = short_send_count = 0;
    server_random = 0;
    struct http_front_options options = { .tls = t->tls };
    fixture_start(&t->f, on_request, &options);
    *state = t;
    return 0;
}

static int stop(void **state)
{
    struct tls_fixture *t = *state;
    fixture_stop(&t->f, 2000);
    http_tls_close(t->tls);
    buffer_unref(payload);
    (void)unlink(t->cert);
    (void)unlink(t->key);
    assert_int_equal(rmdir(t->path), 0);
    mem_free(t);
    return 0;
}

static SSL *tls_connect(struct tls_fixture *t, SSL_CTX *ctx)
{
    SSL *ssl = SSL_new(ctx);
    raw_tls_attach(ssl, client_connect(&t->f));
    assert_int_equal(SSL_connect(ssl), 1);
    return ssl;
}

static void tls_close(SSL *ssl)
{
    int fd = SSL_get_fd(ssl);
    (void)SSL_shutdown(ssl);
    SSL_free(ssl);
    (void)close(fd);
}

static char reply[65536];

/* Reads a whole response with Content-Length; returns the length of its body. */
static size_t tls_response(SSL *ssl)
{
    size_t got = 0;
    const char *end = NULL;
    while (end == NULL) {
        int n = SSL_read(ssl, reply + got, (int)(sizeof(reply) - 1 - got));
        assert_true(n > 0);
        got += (size_t)n;
        reply[got] = '\0';
        end = strstr(reply, "\r\n\r\n");
    }
    const char *length = strstr(reply, "Content-Length: ");
    assert_non_null(length);
    size_t want = strtoull(length + 16, NULL, 10);
    size_t body = got - (size_t)(end + 4 - reply);
    const bool is_payload = want != strlen("done");
    assert_memory_equal(end + 4, is_payload ? (const char *)payload->data : "done", body);
    while (body < want) {
        int n = SSL_read(ssl, reply, sizeof(reply));
        assert_true(n > 0);
        assert_true(memcmp(reply, payload->data + body, (size_t)n) == 0);
        body += (size_t)n;
    }
    assert_int_equal(body, want);
    return body;
}

static void check_version(struct tls_fixture *t, int version)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    (void)SSL_CTX_set_min_proto_version(ctx, version);
    (void)SSL_CTX_set_max_proto_version(ctx, version);
    SSL *ssl = tls_connect(t, ctx);
    static const char get[] = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";
    static const char put[] = "PUT / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 8388608\r\n\r\n";
    for (unsigned round = 0; round < 2; round++) { /* on one connection */
        assert_int_equal(SSL_write(ssl, get, sizeof(get) - 1), sizeof(get) - 1);
        assert_int_equal(tls_response(ssl), BODY_BYTES);
        assert_int_equal(SSL_write(ssl, put, sizeof(put) - 1), sizeof(put) - 1);
        assert_int_equal(SSL_read(ssl, reply, sizeof(reply)), 25);
        assert_memory_equal(reply, "HTTP/1.1 100", 12);
        assert_int_equal(SSL_write(ssl, payload->data, BODY_BYTES), BODY_BYTES);
        assert_int_equal(tls_response(ssl), 4);
    }
    tls_close(ssl);
    SSL_CTX_free(ctx);
}

static void test_bodies(void **state)
{
    struct tls_fixture *t = *state;
    check_version(t, TLS1_3_VERSION);
    check_version(t, TLS1_2_VERSION);
    assert_int_equal(atomic_load(&t->f.requests), 8);
    assert_int_equal(atomic_load(&t->f.body_bytes), 4 * BODY_BYTES);
}

static long serial_of(SSL *ssl)
{
    X509 *cert = SSL_get1_peer_certificate(ssl);
    long serial = ASN1_INTEGER_get(X509_get0_serialNumber(cert));
    X509_free(cert);
    return serial;
}

static void test_reload(void **state)
{
    struct tls_fixture *t = *state;
    struct error e = ERROR_INIT;
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    SSL *before = tls_connect(t, ctx);
    assert_int_equal(serial_of(before), 1);
    write_pair(t->cert, t->key, 2);
    assert_int_equal(http_tls_reload(t->tls, &e), ERRC_OK);
    SSL *after = tls_connect(t, ctx);
    assert_int_equal(serial_of(after), 2);
    static const char get[] = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";
    assert_int_equal(SSL_write(before, get, sizeof(get) - 1), sizeof(get) - 1);
    assert_int_equal(tls_response(before), BODY_BYTES);
    tls_close(before);
    tls_close(after);
    write_pair(t->cert, "/dev/null", 3); /* now the key does not fit: the old pair stays */
    assert_int_equal(http_tls_reload(t->tls, &e), ERRC_INVALID);
    after = tls_connect(t, ctx);
    assert_int_equal(serial_of(after), 2);
    tls_close(after);
    SSL_CTX_free(ctx);
}

static void test_plain_text_is_refused(void **state)
{
    struct tls_fixture *t = *state;
    static const char get[] = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";
    bool eof;
    client_ask(&t->f, get, sizeof(get) - 1, reply, sizeof(reply), &eof);
    assert_true(eof);
    assert_null(strstr(reply, "HTTP/1.1 200"));
    assert_int_equal(atomic_load(&t->f.requests), 0);
}

static SSL *connect_with(struct tls_fixture *t, int version, const char *suites, uint8_t fragment_mode)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    assert_int_equal(SSL_CTX_set_max_proto_version(ctx, version), 1);
    assert_int_equal(SSL_CTX_set_ciphersuites(ctx, suites), 1);
    assert_int_equal(SSL_CTX_set_tlsext_max_fragment_length(ctx, fragment_mode), 1);
    SSL *ssl = tls_connect(t, ctx);
    SSL_CTX_free(ctx);
    return ssl;
}

static SSL *connect_default(struct tls_fixture *t)
{
    return connect_with(t, TLS1_3_VERSION, OSSL_default_ciphersuites(), TLSEXT_max_fragment_length_DISABLED);
}

static void tls_say(SSL *ssl, const char *text)
{
    assert_int_equal(SSL_write(ssl, text, (int)strlen(text)), strlen(text));
}

/* Uploads in random records with key updates in between, and asks for a download before reading the first response. */
static void check_round_trip(SSL *ssl, _Atomic(uint64_t) *random, size_t bytes)
{
    char head[100];
    (void)snprintf(head, sizeof(head), "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: %zu\r\n\r\n", bytes);
    tls_say(ssl, head);
    for (size_t at = 0; at < bytes;) {
        const size_t len = random_size(random, bytes - at);
        assert_int_equal(SSL_write(ssl, payload->data + at, (int)len), len);
        at += len;
        if (SSL_version(ssl) == TLS1_3_VERSION && len % 4 == 0) {
            assert_int_equal(SSL_key_update(ssl, SSL_KEY_UPDATE_REQUESTED), 1);
        }
    }
    (void)snprintf(head, sizeof(head), "GET /%zu HTTP/1.1\r\nHost: a\r\n\r\n", bytes);
    tls_say(ssl, head);
    assert_int_equal(tls_response(ssl), strlen("done"));
    assert_int_equal(tls_response(ssl), bytes);
}

static void test_bodies_survive_any_division(void **state)
{
    network = NETWORK_CHOPPY;
    for (uint64_t seed = 0; seed < SEED_COUNT; seed++) {
        _Atomic(uint64_t) random = seed;
        server_random = seed;
        print_message("seed %u\n", (unsigned)seed);
        const uint8_t fragment_mode = seed % 3 == 0 ? TLSEXT_max_fragment_length_512 : TLSEXT_max_fragment_length_DISABLED;
        SSL *ssl = connect_with(*state, seed % 2 == 0 ? TLS1_3_VERSION : TLS1_2_VERSION, OSSL_default_ciphersuites(), fragment_mode);
        check_round_trip(ssl, &random, (1u << 20) + random_size(&random, 1u << 20));
        check_round_trip(ssl, &random, 10 + random_size(&random, 1u << 20));
        tls_close(ssl);
    }
    assert_true(shortened_read_count > SEED_COUNT && short_send_count > SEED_COUNT);
}

/* OpenSSL's buffers must not be freed at any position inside a record. */
static void test_records_arrive_byte_by_byte(void **state)
{
    _Atomic(uint64_t) random = 1;
    network = NETWORK_BYTEWISE;
    SSL *ssl = connect_default(*state);
    check_round_trip(ssl, &random, 1000);
    assert_true(shortened_read_count > 1000);
    tls_close(ssl);
}

static void test_idle_connections_hold_no_record_buffers(void **state)
{
    _Atomic(uint64_t) random = 1;
    SSL *used = connect_default(*state);
    check_round_trip(used, &random, 1u << 20);
    const int count = record_buffer_count; /* OpenSSL's own tables may be among them */
    SSL *unused = connect_default(*state);
    check_round_trip(used, &random, 10);
    WAIT_UNTIL(record_buffer_count == count);
    assert_true(client_send(SSL_get_fd(used), "\x17\x03\x03", 3)); /* the start of a record needs one, which it did not have before */
    WAIT_UNTIL(record_buffer_count > count);
    tls_close(used);
    tls_close(unused);
}

static void test_slow_reader_holds_one_batch(void **state)
{
    SSL *ssl = connect_default(*state);
    network = NETWORK_CHOPPY;
    send_bytes_max = 0;
    tls_say(ssl, GET_WHOLE);
    WAIT_UNTIL(short_send_count > 0);
    assert_int_equal(tls_response(ssl), BODY_BYTES);
    assert_in_range(send_bytes_max, HTTP_SOCKET_BATCH_BYTES, BYTE_QUEUE_LARGE_BYTES);
    tls_close(ssl);
}

/* Both one large write and many small ones let the loop poll its other sockets. */
static void test_fast_reader_takes_turns(void **state)
{
    struct tls_fixture *t = *state;
    SSL *ssl = connect_default(t);
    tls_say(ssl, "GET /1 HTTP/1.1\r\nHost: a\r\nCount-Rounds: yes\r\n\r\n");
    assert_int_equal(tls_response(ssl), 1);
    network = NETWORK_ENDLESS;
    tls_say(ssl, GET_WHOLE "GET /8388608 HTTP/1.1\r\nHost: a\r\n\r\n");
    WAIT_UNTIL(atomic_load(&t->f.requests) == 3 && fixture_stats(&t->f).requests_active == 0);
    assert_in_range(round_bytes_max, HTTP_SOCKET_TURN_BYTES, 3 * HTTP_SOCKET_TURN_BYTES);
    tls_close(ssl);
}

static void assert_close_notify(SSL *ssl)
{
    assert_int_equal(SSL_read(ssl, reply, 1), 0);
    assert_int_equal(SSL_get_error(ssl, 0), SSL_ERROR_ZERO_RETURN);
    assert_int_equal(TEMP_FAILURE_RETRY(recv(SSL_get_fd(ssl), reply, 1, 0)), 0);
}

static void test_last_response_ends_with_close_notify(void **state)
{
    network = NETWORK_CHOPPY;
    for (unsigned i = 0; i < 8; i++) {
        SSL *ssl = connect_default(*state);
        tls_say(ssl, "GET /100 HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
        assert_int_equal(tls_response(ssl), 100);
        assert_close_notify(ssl);
        tls_close(ssl);
    }
}

/* From now on the client's records collect in memory, so that a test can change them or send them together. */
static BIO *hold_records(SSL *ssl)
{
    BIO *held = BIO_new(BIO_s_mem());
    SSL_set0_wbio(ssl, held);
    return held;
}

static void test_requests_before_close_notify_are_answered(void **state)
{
    SSL *ssl = connect_default(*state);
    BIO *held = hold_records(ssl);
    tls_say(ssl, GET_WHOLE GET_WHOLE);
    assert_int_equal(SSL_shutdown(ssl), 0);
    assert_true(client_send(SSL_get_fd(ssl), reply, (size_t)BIO_read(held, reply, sizeof(reply))));
    assert_int_equal(tls_response(ssl), BODY_BYTES);
    assert_int_equal(tls_response(ssl), BODY_BYTES);
    assert_close_notify(ssl);
    tls_close(ssl);
}

static void test_damaged_record_ends_only_its_connection(void **state)
{
    struct tls_fixture *t = *state;
    _Atomic(uint64_t) random = 1;
    SSL *other = connect_default(t);
    SSL *ssl = connect_default(t);
    tls_say(ssl, "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 1000\r\n\r\n");
    WAIT_UNTIL(atomic_load(&t->f.requests) == 1);
    BIO *held = hold_records(ssl);
    assert_int_equal(SSL_write(ssl, payload->data, 1000), 1000);
    const size_t len = (size_t)BIO_read(held, reply, sizeof(reply));
    reply[len / 2] ^= 1;
    assert_true(client_send(SSL_get_fd(ssl), reply, len));
    assert_true(SSL_read(ssl, reply, 1) <= 0);
    assert_int_equal(ERR_GET_REASON(ERR_get_error()), SSL_R_SSLV3_ALERT_BAD_RECORD_MAC);
    WAIT_UNTIL(fixture_stats(&t->f).connections_open == 1);
    assert_int_equal(atomic_load(&t->f.last_code), ERRC_CANCELED);
    assert_int_equal(atomic_load(&t->f.body_bytes), 0);
    tls_close(ssl);
    ERR_clear_error();
    check_round_trip(other, &random, 100000);
    tls_close(other);
}

static void test_download_that_is_cut_is_given_up(void **state)
{
    struct tls_fixture *t = *state;
    SSL *ssl = connect_default(t);
    tls_say(ssl, GET_WHOLE GET_WHOLE);
    assert_int_equal(SSL_read(ssl, reply, 1), 1);
    (void)close(SSL_get_fd(ssl));
    SSL_free(ssl);
    WAIT_UNTIL(fixture_stats(&t->f).connections_open == 0 && atomic_load(&payload->references) == 1);
}

#define AES_128 TLS1_3_RFC_AES_128_GCM_SHA256
#define AES_256 TLS1_3_RFC_AES_256_GCM_SHA384
#define CHACHA  TLS1_3_RFC_CHACHA20_POLY1305_SHA256

static void assert_cipher(struct tls_fixture *t, const char *offered, const char *expected)
{
    SSL *ssl = connect_with(t, TLS1_3_VERSION, offered, TLSEXT_max_fragment_length_DISABLED);
    assert_string_equal(SSL_get_cipher_name(ssl), expected);
    tls_close(ssl);
    WAIT_UNTIL(fixture_stats(&t->f).connections_open == 0);
}

static void test_aes_128_replaces_aes_256_where_allowed(void **state)
{
    struct tls_fixture *t = *state;
    assert_cipher(t, AES_256 ":" CHACHA ":" AES_128, AES_128);
    assert_cipher(t, AES_128 ":" AES_256, AES_128);
    assert_cipher(t, CHACHA ":" AES_256 ":" AES_128, CHACHA);
    assert_cipher(t, AES_256 ":" CHACHA, AES_256);
    SSL_CTX *ctx = http_tls_get(t->tls); /* changed as the system's openssl.cnf would */
    (void)SSL_CTX_set_options(ctx, SSL_OP_CIPHER_SERVER_PREFERENCE);
    assert_cipher(t, AES_256 ":" AES_128, AES_256);
    (void)SSL_CTX_clear_options(ctx, SSL_OP_CIPHER_SERVER_PREFERENCE);
    assert_int_equal(SSL_CTX_set_ciphersuites(ctx, AES_256), 1);
    assert_cipher(t, AES_256 ":" AES_128, AES_256);
    SSL_CTX_free(ctx);
}

int main(void)
{
    is_client = true;
    ASSERT(CRYPTO_set_mem_functions(counted_malloc, counted_realloc, counted_free) == 1);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_bodies, start, stop),
        cmocka_unit_test_setup_teardown(test_reload, start, stop),
        cmocka_unit_test_setup_teardown(test_plain_text_is_refused, start, stop),
        cmocka_unit_test_setup_teardown(test_bodies_survive_any_division, start, stop),
        cmocka_unit_test_setup_teardown(test_records_arrive_byte_by_byte, start, stop),
        cmocka_unit_test_setup_teardown(test_idle_connections_hold_no_record_buffers, start, stop),
        cmocka_unit_test_setup_teardown(test_slow_reader_holds_one_batch, start, stop),
        cmocka_unit_test_setup_teardown(test_fast_reader_takes_turns, start, stop),
        cmocka_unit_test_setup_teardown(test_last_response_ends_with_close_notify, start, stop),
        cmocka_unit_test_setup_teardown(test_requests_before_close_notify_are_answered, start, stop),
        cmocka_unit_test_setup_teardown(test_damaged_record_ends_only_its_connection, start, stop),
        cmocka_unit_test_setup_teardown(test_download_that_is_cut_is_given_up, start, stop),
        cmocka_unit_test_setup_teardown(test_aes_128_replaces_aes_256_where_allowed, start, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
