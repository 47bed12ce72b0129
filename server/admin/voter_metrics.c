#include "server/admin/voter_metrics.h"

#include "common/base/mem.h"
#include "features/remote/http/http_client.h"
#include "server/admin/admin_call.h"
#include "server/config/supervision.h"
#include "server/server.h"

#define FETCH_MS       5000
#define PAGE_BYTES_MAX (64u << 20)
#define FETCHES_MAX    8 /* anyone may ask */

struct metrics_fetch {
    struct task task;
    struct server *server;
    struct admin_call *call;
    bool is_signed;
    struct http_call http;
};

static atomic_uint fetch_count;

static void on_fetched(struct task *task)
{
    struct metrics_fetch *fetch = container_of(task, struct metrics_fetch, task);
    const bool has_no_voter = !fetch->http.was_connected && fetch->http.outcome != HTTP_CALL_TIMED_OUT;
    if (has_no_voter || (fetch->http.outcome == HTTP_CALL_ANSWERED && fetch->http.status == 200)) {
        admin_call_reply(fetch->call, 200, "text/plain; version=0.0.4; charset=utf-8", enc_slice(&fetch->http.answer));
    } else {
        admin_call_fail(fetch->call, 503, "this machine's voter does not answer");
    }
    http_call_end(&fetch->http);
    (void)atomic_fetch_sub(&fetch_count, 1);
    (void)atomic_fetch_sub(&fetch->server->admin.verbs, 1);
    mem_free(fetch);
}

static void on_fetch(struct task *task)
{
    struct metrics_fetch *fetch = container_of(task, struct metrics_fetch, task);
    const struct server *server = fetch->server;
    const struct aws_keys keys = { "us-east-1", server->credentials.access_key, server->credentials.secret_key, "" };
    char address[SERVER_ADDRESS_TEXT_BYTES];
    server_address_text(&server->options.supervision->voter_admin, address);
    char *url = mem_format("http://%s/metrics", address);
    fetch->http = (struct http_call){ .method = "GET",
                                      .url = url,
                                      .keys = fetch->is_signed ? &keys : NULL,
                                      .service = "s3",
                                      .deadline_ns = http_deadline_ns(FETCH_MS),
                                      .answer_bytes_max = PAGE_BYTES_MAX };
    http_call_run_once(&(struct http_route){ .ca_file = NULL }, &fetch->http);
    fetch->http.keys = NULL;
    mem_free(url);
    task->run = on_fetched;
    executor_post(fetch->call->http->executor, task);
}

void voter_metrics_serve(struct server *server, struct admin_call *call, struct admin_caller *caller)
{
    if (server->options.metrics_auth && caller->status != 200) {
        admin_call_fail(call, caller->status, caller->refusal);
        return;
    }
    if (atomic_load(&fetch_count) >= FETCHES_MAX) {
        admin_call_fail(call, 503, "too many requests for metrics are waiting");
        return;
    }
    struct metrics_fetch *fetch = mem_alloc(sizeof(*fetch));
    *fetch = (struct metrics_fetch){ .task.run = on_fetch, .server = server, .call = call, .is_signed = caller->status == 200 };
    (void)atomic_fetch_add(&fetch_count, 1);
    (void)atomic_fetch_add(&server->admin.verbs, 1);
    executor_post(server->query_pool, &fetch->task); /* a gateway has no other work for these threads */
}
