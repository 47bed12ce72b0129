#include "server/admin/admin_relay.h"

#include "common/base/mem.h"
#include "gateway/access/text_list.h"
#include "server/admin/admin_abandon.h"
#include "server/admin/admin_api.h"
#include "server/admin/admin_reply_text.h"
#include "server/server.h"

struct relayed {
    struct http_request http; /* has no connection */
    struct http_header headers[HTTP_HEADERS_MAX];
    struct admin_relay message; /* borrows call->head */
    struct server *server;
    struct rpc_call *call;
    struct admin_served served;
    struct task task;
};

const atomic_bool *admin_relay_has_left(struct http_request *http)
{
    return &container_of(http, struct relayed, http)->served.has_left;
}

void admin_relay_write(const struct http_request *http, struct slice body, struct slice ticket, struct enc *out)
{
    struct enc headers = ENC_INIT;
    for (size_t i = 0; i < http->header_count; i++) {
        text_pair_add(&headers, http->headers[i].name, http->headers[i].value);
    }
    text_pair_add(&headers, slice_str(ADMIN_TICKET_NAME), ticket);
    const struct admin_relay message = { .method = http->method,
                                         .target = http->target,
                                         .body = body,
                                         .headers = enc_slice(&headers),
                                         .peer = slice_str(http->peer),
                                         .client_address = http_client_address(http),
                                         .client_uses_tls = http->client_uses_tls };
    admin_relay_encode(out, &message);
    enc_free(&headers);
}

static void on_answered(struct task *task)
{
    struct relayed *relayed = container_of(task, struct relayed, task);
    struct server *server = relayed->server;
    admin_served_end(&relayed->served);
    rpc_call_finish(relayed->call, ERRC_OK);
    arena_done(&relayed->http.arena);
    mem_free(relayed);
    (void)atomic_fetch_sub(&server->admin.runs, 1);
}

static void respond(struct http_request *http, unsigned status, struct slice text)
{
    struct relayed *relayed = container_of(http, struct relayed, http);
    struct rpc_call *call = relayed->call;
    if (!admin_reply_text_encode(&call->reply, status, text, call->peer != NULL ? call->peer->level : 0)) {
        text = slice_str("{\"error\":\"the response is too long for the console: use the cairn command\"}");
        admin_reply_encode(&call->reply, &(struct admin_reply){ 503, text });
    }
    relayed->task.run = on_answered; /* later, because the gate that is calling lives in the arena */
    executor_post(http->executor, &relayed->task);
}

static void on_loop(struct task *task)
{
    struct relayed *relayed = container_of(task, struct relayed, task);
    if (!admin_api_console_enter(relayed->server, &relayed->http, relayed->message.body, respond)) {
        respond(&relayed->http, 501, slice_str("{\"error\":\"the leading voter does not support this request: finish the upgrade\"}"));
    }
}

static void request_rebuild(struct relayed *relayed)
{
    const struct admin_relay *message = &relayed->message;
    struct http_request *http = &relayed->http;
    *http = (struct http_request){ .method = message->method,
                                   .target = message->target,
                                   .headers = relayed->headers,
                                   .content_length = (int64_t)message->body.len,
                                   .is_tls = message->client_uses_tls != 0,
                                   .forwarded_address = message->client_address,
                                   .executor = loop_executor(relayed->server->admin.loop) };
    arena_init(&http->arena, HTTP_REQUEST_ARENA_BYTES);
    http->peer = arena_strndup(&http->arena, message->peer.data, message->peer.len);
    for (struct slice rest = message->headers, name, value;
         http->header_count < HTTP_HEADERS_MAX && text_pair_next(&rest, &name, &value);) {
        relayed->headers[http->header_count++] = (struct http_header){ name, value };
    }
}

void admin_relay_serve(struct server *server, struct rpc_call *call)
{
    struct admin_relay message;
    if (!atomic_load(&server->context.ready)) {
        rpc_call_finish(call, error_set(&call->error, ERRC_UNAVAILABLE, "this voter is starting or stopping"));
        return;
    }
    if (admin_relay_decode(call->head, &message) != ERRC_OK) {
        rpc_call_finish(call, error_set(&call->error, ERRC_CORRUPT, "the relayed admin request is malformed"));
        return;
    }
    if (admin_abandon_take(server, call, message.method, message.body)) {
        return;
    }
    struct relayed *relayed = mem_alloc(sizeof(*relayed));
    *relayed = (struct relayed){ .message = message, .server = server, .call = call, .task.run = on_loop };
    request_rebuild(relayed);
    admin_served_begin(&relayed->served, server, call);
    (void)atomic_fetch_add(&server->admin.runs, 1);
    executor_post(relayed->http.executor, &relayed->task);
}
