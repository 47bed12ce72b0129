/*
 * Requests of the admin port: their bodies whole, answers given later, clients that leave.
 */
#include "server/admin/admin_call.h"
#include "tests/unit/http/http_fixture.h"

#include <errno.h>
#include <unistd.h>

struct calls {
    struct fixture f; /* first: the fixture's handler has it */
    struct executor *worker;
    atomic_uint asked, late; /* calls of /late: begun, answered */
    atomic_bool is_held;     /* their answers wait */
};

struct late_reply {
    struct task task;
    struct calls *calls;
    struct admin_call *call;
};

static void late_on_loop(struct task *task)
{
    struct late_reply *late = container_of(task, struct late_reply, task);
    atomic_fetch_add(&late->calls->late, 1);
    admin_call_reply(late->call, 200, "text/plain", slice_str("late"));
    mem_free(late);
}

static void late_on_worker(struct task *task)
{
    struct late_reply *late = container_of(task, struct late_reply, task);
    WAIT_UNTIL(!atomic_load(&late->calls->is_held));
    late->task.run = late_on_loop;
    executor_post(late->call->http->executor, &late->task);
}

static void on_call(void *data, struct admin_call *call)
{
    struct calls *calls = data;
    const struct admin_request *request = &call->request;
    char text[256];
    if (slice_equal_str(request->path, "/late")) {
        struct late_reply *late = mem_zalloc(sizeof(*late));
        *late = (struct late_reply){ { late_on_worker, NULL }, calls, call };
        atomic_fetch_add(&calls->asked, 1);
        executor_post(calls->worker, &late->task);
        return;
    }
    int n = snprintf(text, sizeof(text), "%.*s|%.*s|%.*s|%zu|%.*s", (int)request->method.len, request->method.data, (int)request->path.len,
                     request->path.data, (int)request->query.len, (const char *)request->query.data, request->body.len,
                     request->body.len < 32 ? (int)request->body.len : 0, (const char *)request->body.data);
    admin_call_reply(call, 200, "text/plain", slice_of(text, (size_t)n));
}

static void on_request(void *data, struct http_request *http)
{
    struct calls *calls = data;
    admin_call_read(http, on_call, calls);
    atomic_fetch_add(&calls->f.requests, 1);
}

static int start_with(void **state, uint32_t body_deadline_ms)
{
    struct http_front_options options = { .body_deadline_ms = body_deadline_ms, .drain_deadline_ms = 300 };
    struct calls *calls = mem_zalloc(sizeof(*calls));
    calls->worker = env_real()->vt->executor_create(env_real(), "worker", 1);
    fixture_start(&calls->f, on_request, &options);
    *state = calls;
    return 0;
}

static int start(void **state)
{
    return start_with(state, 0);
}

static int start_impatient(void **state)
{
    return start_with(state, 20);
}

static int stop(void **state)
{
    struct calls *calls = *state;
    fixture_stop(&calls->f, 2000);
    executor_destroy(calls->worker);
    assert_int_equal(buffer_live_bytes(), 0);
    buffer_trim();
    mem_free(calls);
    return 0;
}

static char reply[65536];

static void ask(struct calls *calls, const char *text, const char *wanted)
{
    bool eof;
    client_ask(&calls->f, text, strlen(text), reply, sizeof(reply), &eof);
    if (strstr(reply, wanted) == NULL) {
        fail_msg("no '%s' in '%s'", wanted, reply);
    }
}

static void test_paths(void **state)
{
    ask(*state, "GET /a/b?c=d?e HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n", "\r\n\r\nGET|/a/b|c=d?e|0|");
    ask(*state, "GET /a? HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n", "\r\n\r\nGET|/a||0|");
    assert_non_null(strstr(reply, "Content-Type: text/plain\r\n"));
}

static void test_bodies(void **state)
{
    ask(*state, "POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\nConnection: close\r\n\r\nabcde", "POST|/a||5|abcde");
    ask(*state, "POST /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n2\r\nab\r\n3\r\ncde\r\n0\r\n\r\n",
        "POST|/a||5|abcde");
    ask(*state, "POST /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\nno\r\n", "HTTP/1.1 400 ");
    ask(*state, "POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: 1048577\r\nExpect: 100-continue\r\n\r\n", "HTTP/1.1 413 ");
    assert_null(strstr(reply, "100 Continue"));
    assert_non_null(strstr(reply, "{\"error\":"));
}

/* ADMIN_BODY_BYTES_MAX and `more` bytes in one chunk: how many they are shows at their end only. */
static void ask_largest(struct calls *calls, unsigned more, const char *wanted)
{
    static char body[ADMIN_BODY_BYTES_MAX + 1];
    char head[128];
    bool eof;
    int fd = client_connect(&calls->f);
    (void)snprintf(head, sizeof(head), "POST /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n%x\r\n",
                   ADMIN_BODY_BYTES_MAX + more);
    client_say(fd, head);
    (void)client_send(fd, body, ADMIN_BODY_BYTES_MAX + more);
    (void)client_send(fd, "\r\n0\r\n\r\n", 7);
    client_read(fd, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    (void)close(fd);
    assert_non_null(strstr(reply, wanted));
}

static void test_largest_body(void **state)
{
    ask_largest(*state, 0, "POST|/a||1048576|");
    ask_largest(*state, 1, "HTTP/1.1 413 ");
}

static void test_late_answers(void **state)
{
    struct calls *calls = *state;
    ask(calls, "GET /late HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n", "\r\n\r\nlate");
    atomic_store(&calls->is_held, true);
    int fd = client_connect(&calls->f); /* leaves before the answer */
    client_say(fd, "GET /late HTTP/1.1\r\nHost: h\r\n\r\n");
    WAIT_UNTIL(atomic_load(&calls->asked) == 2);
    (void)close(fd);
    fd = client_connect(&calls->f); /* leaves before the end of its body: nobody is asked */
    client_say(fd, "POST /late HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\n\r\nab");
    WAIT_UNTIL(atomic_load(&calls->f.requests) == 3);
    (void)close(fd);
    atomic_store(&calls->is_held, false);
    WAIT_UNTIL(atomic_load(&calls->late) >= 2 && fixture_stats(&calls->f).requests_active == 0);
    assert_int_equal(atomic_load(&calls->asked), 2);
    assert_int_equal(atomic_load(&calls->late), 2);
}

/* A verb may take minutes: deadlines are for clients. */
static void test_slow_verb_is_waited_for(void **state)
{
    struct calls *calls = *state;
    bool eof;
    atomic_store(&calls->is_held, true);
    int fd = client_connect(&calls->f);
    client_say(fd, "POST /late HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\nConnection: close\r\n\r\n{}");
    WAIT_UNTIL(atomic_load(&calls->asked) == 1);
    for (unsigned i = 0; i < 5; i++) { /* the loop has looked at its deadlines, after the body's would have passed */
        wait_for_timers(loop_executor(calls->f.loops[0]), 20);
    }
    atomic_store(&calls->is_held, false);
    client_read(fd, reply, sizeof(reply), sizeof(reply), PATIENCE_MS, &eof);
    (void)close(fd);
    assert_non_null(strstr(reply, "\r\n\r\nlate"));
}

/* The port is gone before the answer, which is then given to nobody. */
static void test_answer_after_the_end(void **state)
{
    struct calls *calls = *state;
    atomic_store(&calls->is_held, true);
    int fd = client_connect(&calls->f);
    client_say(fd, "GET /late HTTP/1.1\r\nHost: h\r\n\r\n");
    WAIT_UNTIL(atomic_load(&calls->asked) == 1);
    http_front_drain(calls->f.front, 1, fixture_on_drained, calls);
    WAIT_UNTIL(fixture_stats(&calls->f).connections_open == 0);
    atomic_store(&calls->is_held, false);
    assert_int_equal(TEMP_FAILURE_RETRY(sem_wait(&calls->f.drained)), 0);
    http_front_destroy(calls->f.front);
    executor_destroy(calls->worker);
    loop_destroy(calls->f.loops[0]);
    assert_int_equal(atomic_load(&calls->late), 1);
    assert_int_equal(buffer_live_bytes(), 0);
    (void)close(fd);
    buffer_trim();
    mem_free(calls);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_paths, start, stop),
        cmocka_unit_test_setup_teardown(test_bodies, start, stop),
        cmocka_unit_test_setup_teardown(test_largest_body, start, stop),
        cmocka_unit_test_setup_teardown(test_late_answers, start, stop),
        cmocka_unit_test_setup_teardown(test_slow_verb_is_waited_for, start_impatient, stop),
        cmocka_unit_test_setup(test_answer_after_the_end, start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
