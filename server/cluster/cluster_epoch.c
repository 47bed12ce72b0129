#include "server/cluster/cluster_epoch.h"

#include "common/io/log.h"
#include "common/messages/recovery_messages.h"
#include "common/rpc/rpc_epoch.h"
#include "common/rpc/rpc_schema.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_greeting.h"
#include "server/cluster/history_witness.h"
#include "server/cluster/process_files.h"

bool cluster_epoch_is_supervised(const struct server *server)
{
    return server->options.supervision != NULL && server->options.command != SERVER_METADATA;
}

void cluster_epoch_follow(struct server *server, uint64_t epoch)
{
    if (server->options.command == SERVER_METADATA || cluster_epoch_is_supervised(server)) {
        return;
    }
    if (epoch > INT64_MAX || !rpc_epoch_raise(epoch)) {
        return;
    }
    LOG_WARN(log_event("metadata_restored"), log_u64("epoch", epoch));
    (void)pthread_mutex_lock(&server->cluster->guard);
    server->cluster->identity.epoch = rpc_epoch();
    voter_links_save(server);
    (void)pthread_mutex_unlock(&server->cluster->guard);
}

/* On `completions`, which owns the CA certificates. */
static void on_survey(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    struct server *server = call->service_data;
    struct node_id leader;
    struct voter_book book;
    voter_links_book(server, &book);
    struct cluster_greeting_reply reply = { .leads = cluster_greeting_leader(server, &leader),
                                            .authority = slice_str(server->cluster->ca_pem),
                                            .voter_count = book.count };
    for (unsigned i = 0; i < book.count; i++) {
        reply.voters[i] = (struct cluster_voter){ book.voters[i].node, slice_str(book.voters[i].address) };
    }
    enc_u64(&call->reply, rpc_epoch());
    cluster_greeting_reply_encode(&call->reply, &reply);
    rpc_call_finish(call, ERRC_OK);
}

static enum errc fence(struct server *server, struct slice head, struct error *e)
{
    struct dec dec = dec_of(head);
    struct cluster_voter voter;
    const uint64_t epoch = dec_u64(&dec);
    dec_copy(&dec, voter.node.bytes, ID_BYTES);
    voter.address = dec_bytes(&dec);
    if (!dec_done(&dec) || epoch > INT64_MAX || voter.address.len == 0 || voter.address.len > CLUSTER_ADDRESS_BYTES_MAX) {
        return error_set(e, ERRC_CORRUPT, "the request is malformed");
    }
    if (epoch < rpc_epoch()) {
        return error_set(e, ERRC_CONFLICT, "it knows of a later restore");
    }
    if (server->options.data == NULL) {
        return error_set(e, ERRC_UNSUPPORTED, "it belongs to a machine of 'cairn server --cluster', which needs --machine");
    }
    cluster_epoch_follow(server, epoch);
    voter_links_learn(server, &voter, 1, VOTER_SOURCE_LEADER);
    (void)pthread_mutex_lock(&server->cluster->guard);
    const struct process_identity identity = server->cluster->identity;
    (void)pthread_mutex_unlock(&server->cluster->guard);
    return process_identity_save(server, &identity, e);
}

/* On admin_jobs, like all other writes of the identity. */
static void on_fence(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    rpc_call_finish(call, fence(call->service_data, call->head, &call->error));
}

/* On admin_jobs, because it reads the disks. */
static void on_progress(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    uint64_t index = 0, wall_ms = 0;
    history_witness_progress(call->service_data, &index, &wall_ms);
    enc_u64(&call->reply, index);
    enc_u64(&call->reply, wall_ms);
    rpc_call_finish(call, ERRC_OK);
}

void cluster_epoch_serve(struct server *server, struct rpc_call *call)
{
    const bool is_survey = call->method == RPC_RESTORE_SURVEY;
    call->service_data = server;
    if (is_survey) {
        call->task.run = on_survey;
    } else {
        call->task.run = call->method == RPC_RESTORE_FENCE ? on_fence : on_progress;
    }
    executor_post(is_survey ? server->completions : server->admin_jobs, &call->task);
}
