/*
 * The front as a client sees it: order, framing, backpressure, refusal, deadlines, drain.
 */
#include "tests/unit/http/http_fixture.h"

#include <errno.h>
#include <unistd.h>

#define BIG_BYTES (64u << 20)
#define PIECE_BYTES (256u << 10)

/* ---- a handler: GET answers with its target, PUT counts its body, /refuse does not read it ---- */

struct work {
    struct fixture *f;
    uint64_t bytes;
    uint64_t sent;
    struct buffer *buffer;
};

static void respond_text(struct http_request *req, unsigned status, const char *text)
{
    struct http_response response = { .status = status };
    char *copy = arena_strndup(&req->arena, text, strlen(text));
    http_respond_whole(req, &response, (struct http_part){ slice_of(copy, strlen(text)), NULL });
}

static void on_gone(struct http_request *req)
{
    struct work *work = req->user;
    atomic_fetch_add(&work->f->closed, 1);
}

static void on_piece(void *data, struct http_request *req, const struct http_piece *piece)
{
    struct work *work = data;
    if (piece->code != ERRC_OK) {
        atomic_store(&work->f->last_code, (int)piece->code);
        respond_text(req, 400, "bad body");
        return;
    }
    for (size_t i = 0; i < piece->data.len; i += 977) {
        ASSERT(piece->data.data[i] == 'x');
    }
    work->bytes += piece->data.len;
    atomic_fetch_add(&work->f->body_bytes, piece->data.len);
    if (piece->data.len > atomic_load(&work->f->max_piece)) {
        atomic_store(&work->f->max_piece, (unsigned)piece->data.len);
    }
    if (!piece->is_end) {
        http_body_read(req, on_piece, work);
        return;
    }
    char text[64];
    (void)snprintf(text, sizeof(text), "got %llu", (unsigned long long)work->bytes);
    respond_text(req, 200, text);
}

static void send_more(struct work *work, struct http_request *req);

static void on_written(void *data, struct http_request *req, enum errc code)
{
    struct work *work = data;
    if (code != ERRC_OK) {
        atomic_store(&work->f->last_code, (int)code);
        buffer_unref(work->buffer);
        http_request_release(req);
        return;
    }
    send_more(work, req);
}

static void send_more(struct work *work, struct http_request *req)
{
    if (work->sent == BIG_BYTES) {
        buffer_unref(work->buffer);
        http_body_end(req);
        http_request_release(req);
        return;
    }
    struct http_part part = { buffer_slice(work->buffer), work->buffer };
    work->sent += part.bytes.len;
    atomic_fetch_add(&work->f->body_bytes, part.bytes.len);
    http_body_write(req, &part, 1, on_written, work);
}

static void respond_big(struct work *work, struct http_request *req, int64_t length)
{
    struct http_response response = { .status = 200, .content_length = length };
    work->buffer = buffer_new(PIECE_BYTES);
    memset(work->buffer->data, 'y', PIECE_BYTES);
    work->buffer->len = PIECE_BYTES;
    http_respond(req, &response);
    send_more(work, req);
}

static void on_half_written(void *data, struct http_request *req, enum errc code)
{
    (void)data;
    (void)code;
    http_request_release(req); /* unfinished: the connection is cut */
}

static void on_request(void *data, struct http_request *req)
{
    struct fixture *f = data;
    struct work *work = arena_zalloc(&req->arena, sizeof(*work));
    work->f = f;
    req->user = work;
    req->on_closed = on_gone;
    atomic_fetch_add(&f->requests, 1);
    if (slice_equal_str(req->target, "/big")) {
        respond_big(work, req, BIG_BYTES);
    } else if (slice_equal_str(req->target, "/big-chunked")) {
        respond_big(work, req, HTTP_LENGTH_UNKNOWN);
    } else if (slice_equal_str(req->target, "/half")) {
        struct http_response response = { .status = 200, .content_length = 100 };
        struct http_part part = { slice_str("0123456789"), NULL };
        http_respond(req, &response);
        http_body_write(req, &part, 1, on_half_written, NULL);
    } else if (slice_equal_str(req->target, "/loop")) {
        respond_text(req, 200, loop_is_current(f->loops[0]) ? "first" : "second");
    } else if (slice_equal_str(req->target, "/pause")) {
        (void)sleep(2);
        respond_text(req, 200, "resumed");
    } else if (slice_equal_str(req->target, "/refuse")) {
        respond_text(req, 403, "refused");
    } else if (slice_equal_str(req->method, "PUT")) {
        http_body_deadline(req, slice_equal_str(req->target, "/document") ? 1500 : 0);
        http_body_read(req, on_piece, work);
    } else {
        respond_text(req, 200, (char *)arena_strndup(&req->arena, req->target.data, req->target.len));
    }
}

static int start_front(void **state, struct http_front_options options)
{
    struct fixture *f = mem_zalloc(sizeof(*f));
    fixture_start(f, on_request, &options);
    *state = f;
    return 0;
}

static int start_two_loops(void **state)
{
    struct http_front_options options = { .drain_deadline_ms = 300 };
    struct fixture *f = mem_zalloc(sizeof(*f));
    f->loop_count = 2;
    fixture_start(f, on_request, &options);
    *state = f;
    return 0;
}

static int start(void **state)
{
    return start_front(state, (struct http_front_options){ .drain_deadline_ms = 300 });
}

static int start_with_head_deadline(void **state)
{
    return start_front(state, (struct http_front_options){ .head_deadline_ms = 1000, .drain_deadline_ms = 300 });
}

static int start_with_body_deadline(void **state)
{
    return start_front(state, (struct http_front_options){ .body_deadline_ms = 800, .drain_deadline_ms = 300 });
}

static int start_with_idle_deadline(void **state)
{
    return start_front(state, (struct http_front_options){ .idle_deadline_ms = 1500, .drain_deadline_ms = 300 });
}

static int start_with_two_places(void **state)
{
    return start_front(state, (struct http_front_options){ .connections_max = 2, .drain_deadline_ms = 300 });
}

static int start_lingering(void **state)
{
    return start_front(state, (struct http_front_options){ .drain_deadline_ms = 5000, .linger_ms = 5000 });
}

static int stop(void **state)
{
    struct fixture *f = *state;
    fixture_stop(f, 2000);
    assert_int_equal(buffer_live_bytes(), 0);
    buffer_trim();
    mem_free(f);
    return 0;
}

static char reply[1 << 20];

/* Reads into `reply` until it holds the text, on a connection that stays open. */
static void read_until(int fd, const char *text)
{
    size_t got = 0;
    do {
        bool eof;
        size_t more = client_read(fd, reply + got, sizeof(reply) - got, 1, PATIENCE_MS, &eof);
        assert_true(more > 0);
        got += more;
    } while (strstr(reply, text) == NULL);
}

/* The connection is kept if one more request is answered on it. All answers are in `reply`. */
static void ask_and_go_on(const struct fixture *f, const char *text)
{
    int fd = client_connect(f);
    client_say(fd, text);
    client_say(fd, "GET /kept HTTP/1.1\r\nHost: a\r\n\r\n");
    read_until(fd, "\r\n\r\n/kept");
    (void)close(fd);
}

/* ---- tests ---- */

static void test_answers_in_order(void **state)
{
    bool eof;
    static const char text[] = "GET /1 HTTP/1.1\r\nHost: a\r\n\r\nPUT /2 HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nxxx"
                               "GET /3 HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\nGET /4 HTTP/1.1\r\nHost: a\r\n\r\n";
    client_ask(*state, text, sizeof(text) - 1, reply, sizeof(reply), &eof);
    assert_true(eof);
    assert_int_equal(count_of(reply, "HTTP/1.1 200 OK"), 3);
    const char *first = strstr(reply, "\r\n\r\n/1");
    const char *second = strstr(reply, "\r\n\r\ngot 3");
    const char *third = strstr(reply, "\r\n\r\n/3");
    assert_true(first != NULL && second > first && third > second);
    assert_non_null(strstr(reply, "Server: Cairn\r\n"));
    assert_non_null(strstr(reply, "Date: "));
    assert_null(strstr(reply, "/4"));
}

static void test_one_byte_at_a_time(void **state)
{
    static const char text[] = "PUT /1 HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n"
                               "3\r\nxxx\r\nA;ext=1\r\nxxxxxxxxxx\r\n0\r\nTrailer: v\r\n\r\n";
    int fd = client_connect(*state);
    for (size_t i = 0; i + 1 < sizeof(text); i++) {
        assert_true(client_send(fd, text + i, 1));
        struct timespec pause = { 0, 500000 };
        (void)nanosleep(&pause, NULL);
    }
    bool eof;
    client_read(fd, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    (void)close(fd);
    assert_true(eof);
    assert_non_null(strstr(reply, "\r\n\r\ngot 13"));
}

static void test_chunked_bodies_keep_the_connection(void **state)
{
    static const char text[] = "PUT /1 HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n2\r\nxx\r\n0\r\n\r\n"
                               "GET /next HTTP/1.1\r\nHost: a\r\n\r\n";
    ask_and_go_on(*state, text);
    assert_non_null(strstr(reply, "\r\n\r\ngot 3"));
    assert_non_null(strstr(reply, "\r\n\r\n/next"));
}

static void test_malformed_chunks_end_the_connection(void **state)
{
    static const char text[] = "PUT /1 HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nxx\r\n0\r\n\r\n"
                               "GET /next HTTP/1.1\r\nHost: a\r\n\r\n";
    struct fixture *f = *state;
    bool eof;
    client_ask(f, text, sizeof(text) - 1, reply, sizeof(reply), &eof);
    assert_true(eof);
    assert_non_null(strstr(reply, "HTTP/1.1 400"));
    assert_non_null(strstr(reply, "Connection: close"));
    assert_null(strstr(reply, "/next"));
    assert_int_equal(atomic_load(&f->last_code), ERRC_INVALID);
}

static void test_continue_is_sent_when_the_body_is_wanted(void **state)
{
    bool eof;
    int fd = client_connect(*state);
    client_say(fd, "PUT /1 HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\n");
    client_read(fd, reply, sizeof(reply), 25, PATIENCE_MS, &eof);
    assert_string_equal(reply, "HTTP/1.1 100 Continue\r\n\r\n");
    client_say(fd, "xxxxx");
    read_until(fd, "\r\n\r\ngot 5");
    client_say(fd, "PUT /1 HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\nExpect: 100-continue\r\n\r\n");
    read_until(fd, "\r\n\r\ngot 0");
    assert_memory_equal(reply, "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200", 37);
    client_say(fd, "PUT /refuse HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\n");
    client_read(fd, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    assert_true(eof);
    assert_memory_equal(reply, "HTTP/1.1 403", 12);
    (void)close(fd);
    fd = client_connect(*state);
    client_say(fd, "PUT /refuse HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\nExpect: 100-continue\r\n\r\n");
    client_read(fd, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    assert_true(eof); /* no 100 was sent: such a client must not use the connection again */
    (void)close(fd);
}

static void test_head_has_no_body(void **state)
{
    static const char text[] = "HEAD /1 HTTP/1.1\r\nHost: a\r\n\r\nGET /2 HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
    bool eof;
    client_ask(*state, text, sizeof(text) - 1, reply, sizeof(reply), &eof);
    assert_non_null(strstr(reply, "Content-Length: 2\r\n\r\nHTTP/1.1 200 OK"));
}

static void test_old_version(void **state)
{
    static const char text[] = "GET /1 HTTP/1.0\r\n\r\n";
    static const char keep[] = "GET /1 HTTP/1.0\r\nConnection: keep-alive\r\n\r\n";
    bool eof;
    client_ask(*state, text, sizeof(text) - 1, reply, sizeof(reply), &eof);
    assert_true(eof);
    ask_and_go_on(*state, keep);
    assert_non_null(strstr(reply, "Connection: keep-alive\r\n"));
}

static void test_large_upload(void **state)
{
    struct fixture *f = *state;
    int fd = client_connect(f);
    char *block = mem_alloc(1 << 20);
    memset(block, 'x', 1 << 20);
    client_say(fd, "PUT /1 HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 67108864\r\n\r\n");
    for (unsigned i = 0; i < 64; i++) {
        assert_true(client_send(fd, block, 1 << 20));
    }
    mem_free(block);
    bool eof;
    client_read(fd, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    (void)close(fd);
    assert_non_null(strstr(reply, "\r\n\r\ngot 67108864"));
    assert_true(atomic_load(&f->max_piece) > 64 * 1024); /* big reads */
    assert_true(atomic_load(&f->max_piece) <= HTTP_PIECE_BYTES_MAX);
}

static void read_big(void **state, const char *target, size_t framing_min)
{
    struct fixture *f = *state;
    char text[100];
    int fd = client_connect(f);
    (void)snprintf(text, sizeof(text), "GET %s HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n", target);
    client_say(fd, text);
    size_t total = 0;
    bool eof = false;
    while (!eof) {
        size_t got = client_read(fd, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
        assert_true(got > 0 || eof);
        total += got;
    }
    (void)close(fd);
    assert_true(total >= BIG_BYTES + framing_min);
    assert_true(total < BIG_BYTES + framing_min + 4096);
}

static void test_large_downloads(void **state)
{
    read_big(state, "/big", 100);
    read_big(state, "/big-chunked", 100 + BIG_BYTES / PIECE_BYTES * 9 + 5);
}

/* The handler is held back when the client does not read, and cut off when it never does. */
static void test_slow_reader(void **state)
{
    struct fixture *f = *state;
    int small = 4096;
    int fd = client_connect(f);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &small, sizeof(small));
    client_say(fd, "GET /big HTTP/1.1\r\nHost: a\r\n\r\n");
    REPEAT_UNTIL(atomic_load(&f->closed) > 0 && atomic_load(&f->last_code) != ERRC_OK) {
        assert_true(buffer_live_bytes() <= PIECE_BYTES);
    }
    assert_true(atomic_load(&f->body_bytes) < BIG_BYTES / 4);
    assert_int_equal(atomic_load(&f->closed), 1);
    assert_int_equal(atomic_load(&f->last_code), ERRC_CANCELED);
    (void)close(fd);
}

static void test_unfinished_response_is_cut(void **state)
{
    static const char text[] = "GET /half HTTP/1.1\r\nHost: a\r\n\r\nGET /2 HTTP/1.1\r\nHost: a\r\n\r\n";
    bool eof;
    client_ask(*state, text, sizeof(text) - 1, reply, sizeof(reply), &eof);
    assert_true(eof);
    assert_null(strstr(reply, "/2"));
}

/* A refusal reaches a client that sends its whole body before it reads, and one that never stops is cut. */
static void test_refusal_of_an_upload(void **state)
{
    struct fixture *f = *state;
    int fd = client_connect(f);
    static char block[64 << 10];
    memset(block, 'x', sizeof(block));
    client_say(fd, "PUT /refuse HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000000000\r\n\r\n");
    for (unsigned i = 0; i < 256; i++) {
        assert_true(client_send(fd, block, sizeof(block)));
    }
    bool eof;
    client_read(fd, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    assert_true(eof);
    assert_memory_equal(reply, "HTTP/1.1 403", 12);
    assert_non_null(strstr(reply, "Connection: close\r\n"));
    while (client_send(fd, block, sizeof(block))) { /* the test's time-out is the limit */
    }
    (void)close(fd);
}

static void test_small_unread_body_keeps_the_connection(void **state)
{
    static const char text[] = "PUT /refuse HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nGET GET /2 HTTP/1.1\r\nHost: a\r\n\r\n";
    ask_and_go_on(*state, text);
    assert_non_null(strstr(reply, "HTTP/1.1 403"));
    assert_non_null(strstr(reply, "\r\n\r\n/2"));
}

static void test_head_deadline(void **state)
{
    struct fixture *f = *state;
    bool eof;
    uint64_t begin = now_ms();
    int fd = client_connect(f);
    client_say(fd, "GET / HTTP/1.1\r\nHo");
    client_read(fd, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    (void)close(fd);
    assert_memory_equal(reply, "HTTP/1.1 408", 12);
    assert_true(now_ms() - begin >= 900);
    assert_int_equal(atomic_load(&f->last_bad), HTTP_BAD_HEAD_TIMEOUT);
}

static void test_body_deadline(void **state)
{
    struct fixture *f = *state;
    bool eof;
    int fd = client_connect(f);
    client_say(fd, "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\nxxx");
    client_read(fd, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    (void)close(fd);
    assert_true(eof);
    assert_memory_equal(reply, "HTTP/1.1 400", 12);
    assert_int_equal(atomic_load(&f->last_code), ERRC_TIMEOUT);
}

static int connect_to_first_loop(struct fixture *f)
{
    for (;;) {
        bool eof;
        const int fd = client_connect(f);
        client_say(fd, "GET /loop HTTP/1.1\r\nHost: a\r\n\r\n");
        client_read(fd, reply, sizeof(reply), 1, PATIENCE_MS, &eof);
        assert_false(eof);
        if (strstr(reply, "first") != NULL) {
            return fd;
        }
        (void)close(fd);
    }
}

/* The body arrives in time, while the server is paused for longer than the deadline. */
static void test_own_pause_is_no_timeout(void **state)
{
    struct fixture *f = *state;
    bool eof;
    const int upload = connect_to_first_loop(f);
    const int pausing = connect_to_first_loop(f);
    const unsigned before = atomic_load(&f->requests);
    client_say(upload, "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\n");
    WAIT_UNTIL(atomic_load(&f->requests) == before + 1);
    client_say(pausing, "GET /pause HTTP/1.1\r\nHost: a\r\n\r\n");
    WAIT_UNTIL(atomic_load(&f->requests) == before + 2);
    client_say(upload, "xxx");
    client_read(upload, reply, sizeof(reply), 12, PATIENCE_MS, &eof);
    (void)close(upload);
    (void)close(pausing);
    assert_memory_equal(reply, "HTTP/1.1 200", 12);
}

/* Bytes keep coming, and the whole takes too long. */
static void test_whole_body_deadline(void **state)
{
    struct fixture *f = *state;
    bool eof = false;
    size_t got = 0;
    int fd = client_connect(f);
    client_say(fd, "PUT /document HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\n");
    for (unsigned i = 0; i < 99 && got == 0; i++) {
        (void)client_send(fd, "x", 1);
        got = client_read(fd, reply, sizeof(reply), sizeof(reply), 200, &eof);
    }
    (void)close(fd);
    assert_memory_equal(reply, "HTTP/1.1 400", 12);
    assert_int_equal(atomic_load(&f->last_code), ERRC_TIMEOUT);
}

static void test_body_cut_short(void **state)
{
    struct fixture *f = *state;
    bool eof;
    int fd = client_connect(f);
    client_say(fd, "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\nxxx");
    (void)shutdown(fd, SHUT_WR);
    client_read(fd, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    (void)close(fd);
    assert_memory_equal(reply, "HTTP/1.1 400", 12);
    assert_int_equal(atomic_load(&f->last_code), ERRC_CANCELED);
}

/* An answer to somebody whose connection was reset before it began is given up at once, not at a deadline. */
static void test_reset_client_is_not_waited_for(void **state)
{
    struct fixture *f = *state;
    struct linger at_once = { .l_onoff = 1, .l_linger = 0 };
    int fd = client_connect(f);
    client_say(fd, "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\nxxx");
    WAIT_UNTIL(atomic_load(&f->body_bytes) >= 3);
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
    (void)close(fd);
    WAIT_UNTIL(fixture_stats(f).connections_open == 0 && atomic_load(&f->last_code) != ERRC_OK);
    assert_int_equal(atomic_load(&f->last_code), ERRC_CANCELED); /* and the handler was told */
}

static void test_half_closed_client_is_answered(void **state)
{
    bool eof;
    int fd = client_connect(*state);
    client_say(fd, "GET /1 HTTP/1.1\r\nHost: a\r\n\r\nGET /2 HTTP/1.1\r\nHost: a\r\n\r\n");
    (void)shutdown(fd, SHUT_WR);
    client_read(fd, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    (void)close(fd);
    assert_true(eof);
    assert_int_equal(count_of(reply, "HTTP/1.1 200"), 2);
}

static void test_idle_deadline(void **state)
{
    bool eof;
    uint64_t begin = now_ms();
    int fd = client_connect(*state);
    assert_int_equal(client_read(fd, reply, sizeof(reply), 1, PATIENCE_MS, &eof), 0);
    assert_true(eof);
    assert_true(now_ms() - begin >= 1400);
    (void)close(fd);
}

/* Also while they come faster than they are taken, and the front ends meanwhile. */
static void test_loops_have_equally_many(void **state)
{
    static const char ask[] = "GET /loop HTTP/1.1\r\nHost: a\r\n\r\n";
    int fds[40];
    int difference = 0;
    for (size_t i = 0; i < 40; i++) {
        bool eof;
        fds[i] = client_connect(*state);
        client_say(fds[i], ask);
        memset(reply, 0, 256);
        assert_true(client_read(fds[i], reply, 256, sizeof("HTTP/1.1 200 OK"), PATIENCE_MS, &eof) > 0);
        difference += strstr(reply, "first") != NULL ? 1 : -1;
        assert_true(difference >= -1 && difference <= 1);
    }
    for (size_t i = 0; i < 40; i++) {
        (void)close(fds[i]);
        fds[i] = client_connect(*state);
        client_say(fds[i], ask);
    }
    fixture_stop(*state, 2000);
    for (size_t i = 0; i < 40; i++) {
        (void)close(fds[i]);
    }
    mem_free(*state);
}

static void test_port_in_use(void **state)
{
    struct fixture *f = *state;
    struct http_front_options options = { .env = env_real(), .loops = f->loops, .loop_count = 1,
                                          .address = "127.0.0.1", .port = f->port };
    struct http_front *other;
    struct error e = ERROR_INIT;
    assert_int_equal(http_front_start(&options, &other, &e), ERRC_EXISTS);
}

/* Whoever sends on after a refusal does not hold up the end. */
static void test_drain_of_a_refused_upload(void **state)
{
    struct fixture *f = *state;
    int fd = client_connect(f);
    static char block[64 << 10];
    client_say(fd, "PUT /refuse HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000000000\r\n\r\n");
    for (unsigned i = 0; i < 16; i++) {
        assert_true(client_send(fd, block, sizeof(block)));
    }
    bool eof;
    client_read(fd, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    assert_true(eof);
    http_front_drain(f->front, NEVER_MS, fixture_on_drained, f);
    REPEAT_UNTIL(sem_trywait(&f->drained) == 0) {
        (void)client_send(fd, block, sizeof(block));
    }
    loop_destroy(f->loops[0]);
    http_front_destroy(f->front);
    mem_free(f);
    (void)close(fd);
}

/* Who is one too many is told so; who leaves makes room. */
static void test_connections_are_counted(void **state)
{
    struct fixture *f = *state;
    int fds[3];
    for (unsigned i = 0; i < 3; i++) {
        fds[i] = client_connect(f);
    }
    bool eof;
    client_read(fds[2], reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    assert_non_null(strstr(reply, "HTTP/1.1 503"));
    assert_int_equal(atomic_load(&f->last_bad), HTTP_BAD_OVERLOADED);
    (void)close(fds[2]);
    (void)close(fds[0]);
    WAIT_UNTIL(fixture_stats(f).connections_open <= 1);
    static const char get[] = "GET /1 HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
    client_ask(f, get, sizeof(get) - 1, reply, sizeof(reply), &eof);
    assert_non_null(strstr(reply, "HTTP/1.1 200"));
    (void)close(fds[1]);
}

/* Its deadline holds for who does not read his answer, too. */
static void test_drain_cuts_who_does_not_read(void **state)
{
    struct fixture *f = *state;
    int fd = client_connect(f);
    client_say(fd, "GET /big HTTP/1.1\r\nHost: a\r\n\r\n");
    WAIT_UNTIL(atomic_load(&f->body_bytes) > 0);
    uint64_t begin = now_ms();
    fixture_stop(f, 400);
    assert_true(now_ms() - begin >= 300); /* no other deadline would have ended it */
    assert_int_equal(atomic_load(&f->closed), 1);
    (void)close(fd);
    buffer_trim();
    mem_free(f);
}

/* Requests in flight finish; the idle are closed; new ones are refused. */
static void test_drain(void **state)
{
    struct fixture *f = *state;
    bool eof;
    int idle = client_connect(f);
    int busy = client_connect(f);
    client_say(busy, "PUT /1 HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nxx");
    WAIT_UNTIL(atomic_load(&f->body_bytes) == 2 && fixture_stats(f).connections_open == 2);
    http_front_drain(f->front, NEVER_MS, fixture_on_drained, f);
    assert_int_equal(client_read(idle, reply, sizeof(reply), 1, PATIENCE_MS, &eof), 0);
    assert_true(eof);
    client_say(busy, "xxx");
    client_read(busy, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    assert_true(eof);
    assert_non_null(strstr(reply, "got 5"));
    assert_non_null(strstr(reply, "Connection: close"));
    (void)close(busy);
    (void)close(idle);
    assert_int_equal(TEMP_FAILURE_RETRY(sem_wait(&f->drained)), 0);
    struct http_front_stats stats;
    http_front_stats(f->front, &stats);
    assert_int_equal(stats.connections_open, 0);
    assert_int_equal(stats.requests_active, 0);
    loop_destroy(f->loops[0]);
    http_front_destroy(f->front);
    mem_free(f);
}

static int start_with_long_drain(void **state)
{
    return start_front(state, (struct http_front_options){ .drain_deadline_ms = NEVER_MS });
}

static void test_drain_serves_a_new_connection(void **state)
{
    static const char ask[] = "GET /loop HTTP/1.1\r\nHost: a\r\n\r\n";
    struct fixture *f = *state;
    bool eof;
    const int fresh = client_connect(f), used = client_connect(f);
    client_say(used, ask);
    assert_true(client_read(used, reply, sizeof(reply), 1, PATIENCE_MS, &eof) > 0);
    http_front_drain(f->front, NEVER_MS, fixture_on_drained, f);
    client_read(used, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    assert_true(eof);
    client_say(fresh, ask);
    assert_true(client_read(fresh, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof) > 0);
    assert_non_null(strstr(reply, "200 OK"));
    (void)close(fresh);
    (void)close(used);
    assert_int_equal(TEMP_FAILURE_RETRY(sem_wait(&f->drained)), 0);
    loop_destroy(f->loops[0]);
    http_front_destroy(f->front);
    mem_free(f);
}

#define FRONT_TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        FRONT_TEST(test_answers_in_order),
        FRONT_TEST(test_one_byte_at_a_time),
        FRONT_TEST(test_chunked_bodies_keep_the_connection),
        FRONT_TEST(test_malformed_chunks_end_the_connection),
        FRONT_TEST(test_continue_is_sent_when_the_body_is_wanted),
        FRONT_TEST(test_head_has_no_body),
        FRONT_TEST(test_old_version),
        FRONT_TEST(test_large_upload),
        FRONT_TEST(test_large_downloads),
        cmocka_unit_test_setup_teardown(test_slow_reader, start_with_body_deadline, stop),
        FRONT_TEST(test_unfinished_response_is_cut),
        cmocka_unit_test_setup_teardown(test_refusal_of_an_upload, start_lingering, stop),
        FRONT_TEST(test_small_unread_body_keeps_the_connection),
        cmocka_unit_test_setup_teardown(test_head_deadline, start_with_head_deadline, stop),
        cmocka_unit_test_setup_teardown(test_own_pause_is_no_timeout, start_with_body_deadline, stop),
        cmocka_unit_test_setup_teardown(test_body_deadline, start_with_body_deadline, stop),
        FRONT_TEST(test_whole_body_deadline),
        FRONT_TEST(test_body_cut_short),
        FRONT_TEST(test_reset_client_is_not_waited_for),
        FRONT_TEST(test_half_closed_client_is_answered),
        cmocka_unit_test_setup_teardown(test_idle_deadline, start_with_idle_deadline, stop),
        FRONT_TEST(test_port_in_use),
        cmocka_unit_test_setup(test_loops_have_equally_many, start_two_loops),
        cmocka_unit_test_setup_teardown(test_connections_are_counted, start_with_two_places, stop),
        cmocka_unit_test_setup(test_drain, start),
        cmocka_unit_test_setup(test_drain_serves_a_new_connection, start_with_long_drain),
        cmocka_unit_test_setup(test_drain_cuts_who_does_not_read, start),
        cmocka_unit_test_setup(test_drain_of_a_refused_upload, start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
