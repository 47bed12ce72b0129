#include "server/admin/admin_forward.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/voter/voter.h"
#include "server/admin/admin_abandon.h"
#include "server/admin/admin_client.h"
#include "server/admin/admin_relay.h"
#include "server/admin/admin_reply_text.h"
#include "server/admin/admin_routes.h"
#include "server/admin/cluster/quorum_view.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_greeting.h"
#include "server/cluster/voter_links.h"
#include "server/config/supervision.h"

#include <stdio.h>
#include <stdlib.h>

#define ANSWER_TIMEOUT_NS UINT64_C(25000000000)
#define ELECTION_NS UINT64_C(5000000000)
#define PAUSE_MS          200

bool admin_forward_wanted(struct server *server, const struct admin_route *route)
{
    if (server->voter == NULL) {
        return route->place != BY_EACH;
    }
    return server->cluster != NULL && admin_route_is_leaders(route) && !voter_leads(server->voter);
}

static struct admin_answer answer_take(const struct rpc_call *call)
{
    struct admin_reply reply;
    struct enc whole = ENC_INIT;
    if (admin_reply_decode(enc_slice(&call->reply), &reply) != ERRC_OK || !admin_reply_text_unpack(reply.text, &whole)) {
        enc_free(&whole);
        return admin_answer_error(503, "the leader's response is malformed");
    }
    enc_u8(&whole, 0);
    char *text = malloc(whole.len); /* as json_dumps() gives it */
    if (text != NULL) {
        memcpy(text, whole.data, whole.len);
    }
    enc_free(&whole);
    return text != NULL ? (struct admin_answer){ .status = reply.status, .text = text } : admin_answer_error(503, "out of memory");
}

static void on_reply(struct rpc_call *call)
{
    struct admin_forward *forward = container_of(call, struct admin_forward, call);
    struct admin_turn *run = call->data;
    timer_stop(run->server->admin_jobs, &forward->caller_check);
    if (call->status == ERRC_TIMEOUT && forward->work == WORK_LONG_READ) { /* a change may still succeed */
        admin_abandon_send(run->server, forward->voter.node, call);
    }
    admin_turn_resume(run);
}

static void on_caller_check(struct task *task)
{
    struct admin_forward *forward = container_of(task, struct admin_forward, caller_check.task);
    struct admin_turn *run = forward->call.data;
    if (caller_watch_says_stop(&run->caller)) {
        admin_abandon_send(run->server, forward->voter.node, &forward->call);
    } else {
        timer_start(run->server->admin_jobs, &forward->caller_check, ADMIN_CLIENT_CHECK_MS);
    }
}

static void call_send(struct task *task)
{
    struct admin_forward *forward = container_of(task, struct admin_forward, caller_check.task);
    if (admin_work_is_long(forward->work)) {
        task->run = on_caller_check;
        timer_start(forward->call.reply_to, &forward->caller_check, ADMIN_CLIENT_CHECK_MS);
    }
    rpc_call_start(forward->voter.channel, &forward->call);
}

static struct admin_answer reply_take(struct admin_turn *run, struct admin_forward *forward)
{
    struct rpc_call *call = &forward->call;
    struct admin_answer answer = { 0 };
    if (call->status == ERRC_OK) {
        answer = answer_take(call);
        forward->was_answered = true;
        run->server->admin.likely_leader = forward->first_voter + forward->next_voter - 1;
    } else if (call->status == ERRC_UNAVAILABLE || call->status == ERRC_UNSUPPORTED) {
        forward->met_older_voter = forward->met_older_voter || call->status == ERRC_UNSUPPORTED;
        admin_repeat(&run->wait, 0); /* with the next voter */
    } else {
        run->server->admin.likely_leader = forward->first_voter + forward->next_voter;
        char *text = mem_format("the leader did not answer, but may have carried out the request: %s",
                                call->error.code != ERRC_OK ? call->error.text : errc_text(call->status));
        answer = admin_answer_error(503, text);
        mem_free(text);
    }
    rpc_call_release(call);
    enc_free(&forward->head);
    forward->is_sent = false;
    return answer;
}

/* The CLI takes "the metadata has no leader" as proof that nothing was done, and repeats the request at another voter. */
static struct admin_answer no_leader_answer(struct server *server, const struct admin_forward *forward)
{
    if (forward->met_older_voter) {
        return admin_answer_error(501,
                                  "the leading voter runs a release without the console: finish the upgrade, or use the cairn command");
    }
    char waiting[SUPERVISION_TEXT_BYTES] = "";
    if (server->options.supervision != NULL) {
        supervision_text_read(&server->options.supervision->waiting, waiting);
    }
    if (slice_starts(slice_str(waiting), slice_str("the metadata has no leader"))) {
        return admin_answer_error(503, waiting);
    }
    if (server->voter == NULL) {
        return admin_answer_error(503, "the metadata has no leader, or the leader is still starting. Next: cairn metadata list");
    }
    char *text = quorum_view_waiting_text(server);
    const struct admin_answer answer = admin_answer_error(503, text);
    mem_free(text);
    return answer;
}

static enum rpc_method head_encode(const struct server *server, struct admin_forward *forward, const struct admin_request *request)
{
    uint8_t random[ID_BYTES];
    char ticket[ID_HEX_BYTES];
    env_random(server->env, random, sizeof(random));
    id_hex(random, ticket);
    if (forward->relayed != NULL) {
        admin_relay_write(forward->relayed, request->body, slice_str(ticket), &forward->head);
        return RPC_ADMIN_RELAY;
    }
    struct enc query = ENC_INIT;
    enc_raw(&query, request->query.data, request->query.len);
    enc_format(&query, "%s" ADMIN_TICKET_NAME "=%s", query.len > 0 ? "&" : "", ticket);
    const struct slice marked = admin_work_is_long(forward->work) ? enc_slice(&query) : request->query;
    admin_request_encode(&forward->head, &(struct admin_request){ request->method, request->path, marked, request->body });
    enc_free(&query);
    return server->voter != NULL ? RPC_ADMIN_REQUEST : RPC_ADMIN_FORWARD;
}

/* A voter or a machine asks only the leader that it hears. A request to one that is cut off would wait long, and its outcome would be
 * unknown. */
static unsigned candidates_list(struct server *server, struct metadata_voter voters[CLUSTER_VOTERS_MAX])
{
    const unsigned count = voter_links_list(server, voters);
    if (server->voter == NULL && server->options.supervision == NULL) {
        return count;
    }
    struct node_id leader;
    if (!(server->voter != NULL ? quorum_view_leader(server, &leader) : cluster_greeting_leader(server, &leader))) {
        return 0;
    }
    for (unsigned i = 0; i < count; i++) {
        if (node_id_equal(voters[i].node, leader)) {
            voters[0] = voters[i];
            return 1;
        }
    }
    return count;
}

struct admin_answer admin_forward_step(struct admin_turn *run, struct admin_forward *forward, const struct admin_request *request)
{
    struct server *server = run->server;
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    struct admin_answer answer = { 0 };
    const uint64_t now_ns = env_now_ns(server->env);
    if (forward->is_sent) {
        return reply_take(run, forward);
    }
    if (forward->until_ns == 0) {
        forward->until_ns = now_ns + ELECTION_NS;
        forward->first_voter = server->admin.likely_leader;
    }
    const unsigned voter_count = candidates_list(server, voters);
    if (forward->next_voter < voter_count) {
        const uint16_t method = (uint16_t)head_encode(server, forward, request);
        forward->call = (struct rpc_call){ .method = method,
                                           .head = enc_slice(&forward->head),
                                           .deadline_ns = now_ns + ANSWER_TIMEOUT_NS,
                                           .reply_to = server->admin_jobs,
                                           .done = on_reply,
                                           .data = run };
        forward->is_sent = true;
        forward->voter = voters[(forward->first_voter + forward->next_voter++) % voter_count];
        forward->caller_check.task.run = call_send;
        admin_turn_suspend(run, &forward->caller_check.task);
    } else if (now_ns < forward->until_ns && !forward->met_older_voter) {
        forward->next_voter = 0;
        admin_repeat(&run->wait, PAUSE_MS);
    } else {
        answer = no_leader_answer(server, forward);
    }
    return answer;
}

/* ---- at the leader, or at a storage node ---- */

struct forwarded {
    struct admin_turn run;
    struct admin_answer answer;
    struct rpc_call *call;
    struct admin_request request; /* borrows call->head */
    const struct admin_route *route; /* NULL: this process has none such */
    struct admin_served served;
};

static enum admin_work forwarded_work(struct admin_turn *run)
{
    const struct admin_route *route = container_of(run, struct forwarded, run)->route;
    return route != NULL ? admin_route_work(route) : WORK_SHORT_READ;
}

static void forwarded_step(struct admin_turn *run)
{
    struct forwarded *forwarded = container_of(run, struct forwarded, run);
    const struct admin_request *request = &forwarded->request;
    free(forwarded->answer.text);
    forwarded->answer = forwarded->route != NULL ? admin_verb_run(run, forwarded->route, request->query, request->body)
                                                 : admin_answer_error(404, "the receiving process does not support this request");
}

static void forwarded_finish(struct admin_turn *run)
{
    struct forwarded *forwarded = container_of(run, struct forwarded, run);
    struct rpc_call *call = forwarded->call;
    struct admin_answer answer = forwarded->answer;
    if (run->cleanup_error.code != ERRC_OK) {
        free(answer.text);
        answer = admin_answer_error(admin_failure_status(503, &run->cleanup_error), run->cleanup_error.text);
    }
    if (!admin_reply_text_encode(&call->reply, answer.status, slice_str(answer.text), call->peer != NULL ? call->peer->level : 0)) {
        free(answer.text);
        answer = admin_answer_error(503, "the response is too long to forward: send the request to the leader (see 'cairn metadata list')");
        admin_reply_encode(&call->reply, &(struct admin_reply){ answer.status, slice_str(answer.text) });
    }
    free(answer.text);
    admin_served_end(&forwarded->served);
    mem_free(forwarded);
    rpc_call_finish(call, ERRC_OK);
}

static void forwarded_start(struct server *server, struct rpc_call *call, const struct admin_request *request)
{
    struct forwarded *forwarded = mem_alloc(sizeof(*forwarded));
    *forwarded = (struct forwarded){
        .run = { .server = server, .work_of = forwarded_work, .step = forwarded_step, .finish = forwarded_finish },
        .call = call,
        .request = *request,
    };
    const struct admin_route *route = admin_route_find(request->method, request->path);
    if (route != NULL && admin_route_is_nodes(route) == (server->voter == NULL)) {
        forwarded->route = route;
        forwarded->run.name = route->path;
    }
    admin_served_begin(&forwarded->served, server, call);
    forwarded->run.caller.has_left = &forwarded->served.has_left;
    admin_turn_start(&forwarded->run);
}

void admin_forwarded(struct server *server, struct rpc_call *call)
{
    if (call->method == RPC_ADMIN_FORWARD && (server->options.supervision == NULL || server->voter == NULL)) {
        rpc_call_finish(call, error_set(&call->error, ERRC_DENIED, "only the voters of 'cairn server --cluster' take a gateway's word"));
        return;
    }
    if (server->voter != NULL && !voter_leads(server->voter)) {
        rpc_call_finish(call, error_set(&call->error, ERRC_UNAVAILABLE, "this voter is not the leader"));
        return;
    }
    if (call->method == RPC_ADMIN_RELAY) {
        admin_relay_serve(server, call);
        return;
    }
    struct admin_request request;
    if (admin_request_decode(call->head, &request) != ERRC_OK) {
        rpc_call_finish(call, error_set(&call->error, ERRC_CORRUPT, "the admin request is malformed"));
    } else if (!admin_abandon_take(server, call, request.method, request.body)) {
        forwarded_start(server, call, &request);
    }
}
