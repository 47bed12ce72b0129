/* On the voter that leads: a storage node carries out a verb (server/admin/cluster/node_side.c), asked over the port of the cluster's
 * processes. */
#include "common/base/mem.h"
#include "common/messages/cluster_messages.h"
#include "common/rpc/rpc_schema.h"
#include "features/service/wait.h"
#include "server/cluster/cluster.h"

#include <stdlib.h>

static unsigned answer_take(const struct rpc_call *call, json_t **ret_json, struct error *e)
{
    struct admin_reply reply;
    json_t *json = NULL;
    if (admin_reply_decode(enc_slice(&call->reply), &reply) != ERRC_OK ||
        (json = json_loadb((const char *)reply.text.data, reply.text.len, 0, NULL)) == NULL) {
        return server_fail(e, 503, "the node's answer is malformed");
    }
    if (reply.status != 200) {
        const char *text = json_string_value(json_object_get(json, "error"));
        unsigned status = server_fail(e, reply.status, text != NULL ? text : "the node refused, without a reason");
        json_decref(json);
        return status;
    }
    *ret_json = json;
    return 200;
}

unsigned node_verb_ask(struct server *server, struct node_id node, const char *path, const json_t *body, uint64_t wait_ns,
                       json_t **ret_json, struct error *e)
{
    struct rpc_channel *channel = cluster_node_channel(server->cluster, node);
    char *text = json_dumps(body, JSON_COMPACT);
    if (channel == NULL || text == NULL) {
        free(text);
        return server_fail(e, 503, "the node cannot be contacted");
    }
    const struct admin_request request = { slice_str("POST"), slice_str(path), SLICE_EMPTY, slice_str(text) };
    struct enc head = ENC_INIT;
    admin_request_encode(&head, &request);
    struct rpc_call call = { .method = RPC_ADMIN_REQUEST, .head = enc_slice(&head), .deadline_ns = env_now_ns(server->env) + wait_ns };
    enum errc rc = wait_call(channel, server->completions, &call);
    unsigned status = 503;
    if (rc == ERRC_OK) {
        status = answer_take(&call, ret_json, e);
    } else {
        (void)error_set(e, rc, "the node did not answer, but may have carried out the request: %s",
                        call.error.code != ERRC_OK ? call.error.text : errc_text(rc));
    }
    rpc_call_release(&call);
    enc_free(&head);
    free(text);
    return status;
}

struct node_call {
    struct rpc_channel *channel;
    struct rpc_call call;
    struct waiter waiter;
};

static void on_answer(struct rpc_call *call)
{
    waiter_wake(call->data, call->status);
}

static json_t *node_call_wait(struct node_call *asked)
{
    json_t *answer = NULL;
    struct error e = ERROR_INIT;
    if (asked->channel != NULL && waiter_wait(&asked->waiter) == ERRC_OK) {
        (void)answer_take(&asked->call, &answer, &e); /* otherwise the answer stays NULL */
    }
    rpc_call_release(&asked->call);
    return answer;
}

void node_verb_ask_all(struct server *server, const struct node_id *nodes, unsigned count, const char *path, uint64_t wait_ns,
                       json_t **ret_answers)
{
    struct node_call *calls = mem_zalloc((count + 1) * sizeof(*calls));
    struct enc head = ENC_INIT;
    admin_request_encode(&head, &(struct admin_request){ slice_str("POST"), slice_str(path), SLICE_EMPTY, slice_str("{}") });
    for (unsigned i = 0; i < count; i++) {
        calls[i].channel = cluster_node_channel(server->cluster, nodes[i]);
        calls[i].call = (struct rpc_call){ .method = RPC_ADMIN_REQUEST,
                                           .head = enc_slice(&head),
                                           .deadline_ns = env_now_ns(server->env) + wait_ns,
                                           .reply_to = server->completions,
                                           .done = on_answer,
                                           .data = &calls[i].waiter };
        if (calls[i].channel != NULL) {
            waiter_init(&calls[i].waiter);
            rpc_call_start(calls[i].channel, &calls[i].call);
        }
    }
    for (unsigned i = 0; i < count; i++) {
        ret_answers[i] = node_call_wait(&calls[i]);
    }
    enc_free(&head);
    mem_free(calls);
}
