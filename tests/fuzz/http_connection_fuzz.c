/*
 * Fuzz target: whole HTTP connections, over a socket pair, with the real front and event loop in this thread.
 *
 * The input is a seed of four bytes, followed by what the client sends. That is sent three times:
 *   whole      at once, to a handler that reads every body;
 *   split      in random pieces, sometimes through TLS. The handler must see exactly the same requests and bodies;
 *   disturbed  the client may leave, deadlines pass, and the handler may respond early or abort. It must see the same requests, up to
 *              some point: no body is ever taken for a request.
 * Each time, the connection must end and every request must be released.
 */
#include "common/base/assert.h"
#include "common/base/codec.h"
#include "common/http/http_conn.h"
#include "common/http/http_tls.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define FILLER_MARK      0xfe /* stands for FILLER_BYTES letters, so that short inputs reach the limits of heads and buffers */
#define FILLER_BYTES     4096
#define STREAM_BYTES_MAX ((size_t)600 << 10)
#define TURNS_MAX        200000 /* a connection that needs more is stuck */
#define NEVER_MS         3600000

enum delivery { WHOLE, SPLIT, DISTURBED };

struct transcript {
    struct enc heads;
    struct enc bodies;
};

static struct {
    struct loop *loop;
    uv_idle_t turn_end;
    struct http_front *plain_front, *tls_front;
    SSL_CTX *client_context;
} world;

static struct connection {
    enum delivery delivery;
    unsigned seed;
    struct front_loop *owner;
    int client_fd, server_fd;
    struct transcript seen;
    unsigned held_count;         /* requests that the handler has not released */
    struct http_request *paused; /* its handler continues in a later turn */
    size_t unwritten_bytes;      /* of the current response */
} run;

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static size_t random_below(size_t limit)
{
    return (size_t)rand_r(&run.seed) % limit;
}

static bool disturbs_one_in(size_t count)
{
    return run.delivery == DISTURBED && random_below(count) == 0;
}

/* ---- the handler ---- */

static void request_release(struct http_request *req)
{
    run.held_count--;
    http_request_release(req);
}

static void response_continue(void *data, struct http_request *req, enum errc code)
{
    static const uint8_t zeros[20000];
    if (code != ERRC_OK || disturbs_one_in(40)) {
        request_release(req);
        return;
    }
    const size_t bytes = run.unwritten_bytes < sizeof(zeros) ? run.unwritten_bytes : sizeof(zeros);
    const struct http_part parts[] = { { .bytes = slice_of(zeros, bytes / 3) }, { .bytes = slice_of(zeros, bytes - bytes / 3) } };
    run.unwritten_bytes -= bytes;
    const bool is_last = run.unwritten_bytes == 0 && random_below(2) == 0;
    http_body_write(req, parts, 2, is_last ? NULL : response_continue, data);
    if (is_last) {
        http_body_end(req);
        request_release(req);
    }
}

static void response_begin(struct http_request *req)
{
    run.unwritten_bytes = random_below(random_below(8) == 0 ? 60000 : 3);
    const bool is_streamed = (req->minor_version == 1 || run.delivery == DISTURBED) && random_below(2) == 0;
    req->is_sandboxed = disturbs_one_in(4);
    http_respond(req, &(struct http_response){ .status = 200,
                                               .headers = req->headers, /* whatever was accepted must be safe to echo */
                                               .header_count = req->header_count,
                                               .content_length = is_streamed ? HTTP_LENGTH_UNKNOWN : (int64_t)run.unwritten_bytes,
                                               .close = disturbs_one_in(20) });
    response_continue(NULL, req, ERRC_OK);
}

static void request_continue(struct http_request *req);

static void on_piece(void *data, struct http_request *req, const struct http_piece *piece)
{
    (void)data;
    if (piece->code == ERRC_OK) {
        ASSERT(piece->data.len <= (size_t)HTTP_PIECE_BYTES_MAX);
        enc_raw(&run.seen.bodies, piece->data.data, piece->data.len);
    }
    if (piece->code == ERRC_OK && !piece->is_end) {
        request_continue(req);
        return;
    }
    enc_raw(&run.seen.bodies, &piece->code, sizeof(piece->code));
    response_begin(req);
}

static void request_continue(struct http_request *req)
{
    if (run.delivery != WHOLE && random_below(3) == 0) {
        ASSERT(run.paused == NULL);
        run.paused = req;
    } else if (disturbs_one_in(5)) {
        response_begin(req);
    } else if (disturbs_one_in(30)) {
        http_abort(req);
        request_release(req);
    } else {
        http_body_read(req, on_piece, NULL);
    }
}

static void on_closed(struct http_request *req)
{
    ASSERT(run.delivery == DISTURBED);
    if (random_below(2) == 0) {
        run.paused = NULL;
        request_release(req);
    }
}

static void head_note(struct slice text)
{
    enc_raw(&run.seen.heads, text.data, text.len);
    enc_raw(&run.seen.heads, "\n", 1);
}

static void on_request(void *data, struct http_request *req)
{
    (void)data;
    ASSERT(run.held_count == 0);
    run.held_count++;
    req->on_closed = on_closed;
    head_note(req->method);
    head_note(req->target);
    for (size_t i = 0; i < req->header_count; i++) {
        head_note(req->headers[i].name);
        head_note(req->headers[i].value);
    }
    request_continue(req);
}

/* ---- the server, which runs one turn in each loop_run() ---- */

static void on_turn(uv_idle_t *idle)
{
    uv_stop(idle->loop);
    if (run.server_fd >= 0) {
        conn_take(run.owner, run.server_fd);
        run.server_fd = -1;
    }
    struct http_request *paused = run.paused;
    run.paused = NULL;
    if (paused != NULL) {
        request_continue(paused);
    }
    if (!list_empty(&run.owner->conns) && disturbs_one_in(60)) {
        conn_check_deadline(container_of(run.owner->conns.next, struct http_conn, node), UINT64_MAX);
    }
}

static struct http_tls *tls_create(void)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *certificate = X509_new();
    const int fd = memfd_create("certificate", MFD_CLOEXEC);
    BIO *file = BIO_new_fd(fd, BIO_CLOSE);
    char path[64];
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    (void)X509_gmtime_adj(X509_getm_notBefore(certificate), 0);
    (void)X509_gmtime_adj(X509_getm_notAfter(certificate), 0);
    struct http_tls *tls = NULL;
    const bool is_open = X509_set_pubkey(certificate, key) == 1 && X509_sign(certificate, key, EVP_sha256()) > 0 &&
                         PEM_write_bio_X509(file, certificate) == 1 &&
                         PEM_write_bio_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL) == 1 &&
                         http_tls_open(path, path, (struct tls_policy){ 0 }, &tls, NULL) == ERRC_OK;
    ASSERT(is_open);
    BIO_free(file);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return tls;
}

static struct http_front *front_create(struct http_tls *tls)
{
    const struct http_front_options options = { .env = env_real(),
                                                .loops = &world.loop,
                                                .loop_count = 1,
                                                .address = "127.0.0.1",
                                                .tls = tls,
                                                .handler.on_request = on_request,
                                                .drain_deadline_ms = NEVER_MS };
    struct http_front *front = NULL;
    const enum errc rc = http_front_start(&options, &front, NULL);
    ASSERT(rc == ERRC_OK);
    return front;
}

static void world_create(void)
{
    const enum errc rc = loop_create(env_real(), "fuzz", &world.loop, NULL);
    ASSERT(rc == ERRC_OK);
    (void)uv_idle_init(loop_uv(world.loop), &world.turn_end);
    (void)uv_idle_start(&world.turn_end, on_turn);
    world.plain_front = front_create(NULL);
    world.tls_front = front_create(tls_create());
    world.client_context = SSL_CTX_new(TLS_client_method());
}

/* ---- the client ---- */

static size_t piece_bytes(size_t left_bytes)
{
    if (run.delivery == WHOLE) {
        return left_bytes;
    }
    const size_t bytes = 1 + random_below(random_below(2) == 0 ? 4 : left_bytes / 2 + 16);
    return bytes < left_bytes ? bytes : left_bytes;
}

static void client_close(void)
{
    (void)close(run.client_fd);
    run.client_fd = -1;
}

static void client_turn(struct slice *unsent)
{
    static uint8_t discarded[65536];
    if (disturbs_one_in(60)) {
        client_close();
        return;
    }
    const ssize_t bytes = TEMP_FAILURE_RETRY(send(run.client_fd, unsent->data, piece_bytes(unsent->len), MSG_NOSIGNAL));
    if (bytes > 0) {
        *unsent = slice_skip(*unsent, (size_t)bytes);
    }
    if (unsent->len == 0 || disturbs_one_in(60)) {
        (void)shutdown(run.client_fd, SHUT_WR);
    }
    if (!disturbs_one_in(2)) {
        (void)TEMP_FAILURE_RETRY(recv(run.client_fd, discarded, sizeof(discarded), 0));
    }
}

static void client_send(struct slice unsent)
{
    for (unsigned turn = 0; run.server_fd >= 0 || !list_empty(&run.owner->conns) || run.held_count > 0; turn++) {
        ASSERT(turn < TURNS_MAX);
        if (run.client_fd >= 0) {
            client_turn(&unsent);
        }
        loop_run(world.loop);
    }
}

static bool client_shake_hands(SSL *ssl)
{
    (void)SSL_set_fd(ssl, run.client_fd);
    (void)SSL_set_max_proto_version(ssl, random_below(2) == 0 ? TLS1_2_VERSION : TLS1_3_VERSION);
    for (unsigned turn = 0; turn < 10 && SSL_connect(ssl) != 1; turn++) {
        loop_run(world.loop);
    }
    return SSL_is_init_finished(ssl) == 1;
}

/* All records are made first, so that they too can be split anywhere. */
static void client_send_records(SSL *ssl, struct slice text)
{
    SSL_set0_wbio(ssl, BIO_new(BIO_s_mem()));
    while (text.len > 0) {
        const int bytes = SSL_write(ssl, text.data, (int)piece_bytes(text.len));
        ASSERT(bytes > 0);
        text = slice_skip(text, (size_t)bytes);
    }
    if (random_below(2) == 0) {
        (void)SSL_shutdown(ssl);
    }
    uint8_t *records = NULL;
    const size_t len = (size_t)BIO_get_mem_data(SSL_get_wbio(ssl), &records);
    if (len > 0 && disturbs_one_in(3)) {
        records[random_below(len)] ^= 1;
    }
    client_send(slice_of(records, len));
}

static struct transcript connection_run(struct slice stream, enum delivery delivery, unsigned seed)
{
    int fds[2];
    const int failed = socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds);
    ASSERT(failed == 0);
    (void)setsockopt(fds[1], SOL_SOCKET, SO_SNDBUF, &(int){ 4096 }, sizeof(int)); /* so that responses have to wait */
    run = (struct connection){ .delivery = delivery, .seed = seed + delivery, .client_fd = fds[0], .server_fd = fds[1] };
    SSL *ssl = delivery != WHOLE && seed % 16 == 0 ? SSL_new(world.client_context) : NULL;
    run.owner = ssl != NULL ? world.tls_front->loops : world.plain_front->loops;
    if (ssl != NULL && client_shake_hands(ssl)) {
        client_send_records(ssl, stream);
    } else {
        client_send(stream);
    }
    SSL_free(ssl);
    if (run.client_fd >= 0) {
        client_close();
    }
    loop_run(world.loop); /* frees the connection */
    ASSERT(atomic_load(&run.owner->open) == 0 && atomic_load(&run.owner->active) == 0);
    return run.seen;
}

static struct enc stream_expand(struct slice input)
{
    struct enc stream = ENC_INIT;
    for (size_t i = 0; i < input.len && stream.len < STREAM_BYTES_MAX; i++) {
        if (input.data[i] == FILLER_MARK) {
            memset(enc_reserve(&stream, FILLER_BYTES), 'a', FILLER_BYTES);
        } else {
            enc_raw(&stream, &input.data[i], 1);
        }
    }
    return stream;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    unsigned seed;
    if (len <= sizeof(seed)) {
        return 0;
    }
    if (world.loop == NULL) {
        world_create();
    }
    memcpy(&seed, data, sizeof(seed));
    struct enc stream = stream_expand(slice_skip(slice_of(data, len), sizeof(seed)));
    struct transcript seen[DISTURBED + 1];
    for (enum delivery delivery = WHOLE; delivery <= DISTURBED; delivery++) {
        seen[delivery] = connection_run(enc_slice(&stream), delivery, seed);
    }
    ASSERT(slice_equal(enc_slice(&seen[WHOLE].heads), enc_slice(&seen[SPLIT].heads)));
    ASSERT(slice_equal(enc_slice(&seen[WHOLE].bodies), enc_slice(&seen[SPLIT].bodies)));
    ASSERT(slice_starts(enc_slice(&seen[WHOLE].heads), enc_slice(&seen[DISTURBED].heads)));
    for (enum delivery delivery = WHOLE; delivery <= DISTURBED; delivery++) {
        enc_free(&seen[delivery].heads);
        enc_free(&seen[delivery].bodies);
    }
    enc_free(&stream);
    return 0;
}
