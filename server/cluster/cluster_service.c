/*
 * What a voter does for the other processes: lets them join, renews their certificates, hears their heartbeats.
 *
 * Calls come on the port's loop and must not block there: a join goes on when its command has been decided, on
 * `completions`. Heartbeats live in memory: who is silent is asked for nothing, and nothing is decided from silence.
 */
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/certificate.h"
#include "common/io/log.h"
#include "common/rpc/rpc_echo.h"
#include "common/rpc/rpc_schema.h"
#include "gateway/data/cluster_map_durability.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_clock.h"
#include "server/cluster/cluster_greeting.h"
#include "server/cluster/cluster_limits.h"
#include "server/cluster/keys/process_keys.h"
#include "server/cluster/keys/voter_shares.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/survey_desk.h"

#include <stdio.h>
#include <string.h>

#define REFUSAL_LOG_NS UINT64_C(60000000000)

/* ---- joining ---- */

struct join {
    struct server *server;
    struct rpc_call *call;
    struct cluster_join message; /* borrows call->head */
    struct certificate_identity identity;
    struct meta_op op;
};

static enum errc certificate_make(struct server *server, const struct certificate_identity *identity, struct slice csr,
                                  char **ret_certificate, struct error *e)
{
    char *request = mem_strndup((const char *)csr.data, csr.len);
    enum errc rc = cluster_authority_issue(server, request, identity, ret_certificate, e);
    mem_free(request);
    return rc;
}

/* Under the guard; borrows the texts. */
static void voters_fill(const struct cluster *cluster, struct cluster_voter *voters, uint32_t *ret_count)
{
    for (unsigned i = 0; i < cluster->identity.book.count; i++) {
        voters[i].node = cluster->identity.book.voters[i].node;
        voters[i].address = slice_str(cluster->identity.book.voters[i].address);
    }
    *ret_count = cluster->identity.book.count;
}

static void reply_fill(struct server *server, const char *certificate, uint8_t role, bool joins, struct enc *ret_reply)
{
    struct cluster *cluster = server->cluster;
    char credentials[TEXT_FILE_BYTES_MAX];
    struct cluster_join_reply reply = { .cluster = cluster->identity.cluster, .certificate = slice_str(certificate),
                                        .ca = slice_str(cluster->ca_pem) };
    if (joins && role == ROLE_METADATA) {
        reply.ca_key = slice_str(cluster->ca_key_pem);
    }
    if (joins && (role == ROLE_METADATA || role == ROLE_GATEWAY)) {
        reply.credentials = slice_of(credentials, process_keys_print(server, credentials));
    }
    (void)pthread_mutex_lock(&cluster->guard);
    voters_fill(cluster, reply.voters, &reply.voter_count);
    cluster_join_reply_encode(ret_reply, &reply);
    (void)pthread_mutex_unlock(&cluster->guard);
    mem_wipe(credentials, sizeof(credentials));
}

static const char *refusal_text(uint8_t outcome)
{
    switch ((enum meta_outcome)outcome) {
    case META_TOKEN_UNKNOWN:
        return "the token is unknown to this cluster";
    case META_TOKEN_EXPIRED:
        return "the token has expired";
    case META_TOKEN_USED:
        return "the token was used by another process";
    case META_TOKEN_ROLE:
        return "the token is for another role";
    case META_NODE_TAKEN:
        return "another process has this node id";
    case META_NODE_REMOVED:
        return "this node was removed from the cluster: join with an empty --data";
    default:
        return "the metadata service refused it";
    }
}

static void join_end(struct join *join, enum errc status)
{
    struct rpc_call *call = join->call;
    if (status != ERRC_OK) {
        LOG_WARN(log_event("join_refused"), log_text("peer", call->peer != NULL ? call->peer->address : ""),
                 log_error_of(&call->error));
    }
    meta_op_release(&join->op);
    mem_free(join);
    rpc_call_finish(call, status);
}

/* A gateway's certificate is recorded before it is issued, so that the map keeps the gateway for as long as it is valid. */
static void certificate_record(struct server *server, struct meta_op *op, const struct certificate_identity *identity, bool is_permanent,
                               void (*done)(struct meta_op *op))
{
    const uint64_t expires_ms = is_permanent ? META_CERTIFICATE_PERMANENT : (uint64_t)identity->not_after_s * 1000;
    const struct meta_command command = { .type = META_CMD_CERTIFICATE_PUT, .certificate_put = { identity->node, expires_ms } };
    void *data = op->data;
    meta_op_release(op);
    meta_op_init(op, server->completions, NULL, done, data);
    meta_propose(&server->meta, op, &command);
}

static enum errc decision_check(const struct meta_op *op, struct error *e)
{
    if (op->status != ERRC_OK) {
        return error_set(e, op->status, "%s", op->error.code != ERRC_OK ? op->error.text : errc_text(op->status));
    }
    return op->result.outcome == META_OK ? ERRC_OK : error_set(e, ERRC_DENIED, "%s", refusal_text(op->result.outcome));
}

/* Below level 12 the leader refuses the record, and none is needed. This voter's own level may be out of date. */
static enum errc record_check(const struct meta_op *op, struct error *e)
{
    return op->status == ERRC_UNSUPPORTED || op->status == ERRC_FORMAT ? ERRC_OK : decision_check(op, e);
}

static void join_grant(struct join *join)
{
    struct rpc_call *call = join->call;
    struct server *server = join->server;
    char *certificate = NULL;
    enum errc rc = certificate_make(server, &join->identity, join->message.csr, &certificate, &call->error);
    if (rc == ERRC_OK) {
        LOG_INFO(log_event("node_joined"), log_slice("name", join->message.name),
                 log_text("role", cluster_role_name(join->message.role)), log_slice("address", join->message.address));
        reply_fill(server, certificate, join->message.role, true, &call->reply);
    }
    mem_free(certificate);
    join_end(join, rc);
}

static void join_recorded(struct meta_op *op)
{
    struct join *join = op->data;
    const enum errc rc = record_check(op, &join->call->error);
    if (rc != ERRC_OK) {
        join_end(join, rc);
        return;
    }
    join_grant(join);
}

static void join_decided(struct meta_op *op)
{
    struct join *join = op->data;
    const enum errc rc = decision_check(op, &join->call->error);
    if (rc != ERRC_OK) {
        join_end(join, rc);
        return;
    }
    join->identity = cluster_certificate_identity(join->server, join->message.node, join->message.role);
    if (join->message.role == ROLE_GATEWAY) {
        certificate_record(join->server, op, &join->identity, join->message.has_derived_key, join_recorded);
    } else {
        join_grant(join);
    }
}

/* The id is made from the key (cluster_identity.c): nobody takes another's. */
static enum errc join_check(const struct join *join, uint8_t ret_key_hash[SHA256_BYTES], struct error *e)
{
    const struct cluster_join *message = &join->message;
    char *request = mem_strndup((const char *)message->csr.data, message->csr.len);
    enum errc rc = certificate_request_key_hash(request, ret_key_hash, e);
    mem_free(request);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (memcmp(message->node.bytes, ret_key_hash, ID_BYTES) != 0) {
        return error_set(e, ERRC_DENIED, "the node id does not match the key");
    }
    if (message->role != ROLE_STORAGE_NODE && message->role != ROLE_GATEWAY && message->role != ROLE_METADATA) {
        return error_set(e, ERRC_DENIED, "a process cannot join in this role");
    }
    return ERRC_OK;
}

static void on_join(struct server *server, struct rpc_call *call)
{
    struct join *join = mem_zalloc(sizeof(*join));
    struct meta_command command = { .type = META_CMD_TOKEN_USE };
    struct meta_token_use *use = &command.token_use;
    join->server = server;
    join->call = call;
    if (cluster_join_decode(call->head, &join->message) != ERRC_OK) {
        join_end(join, error_set(&call->error, ERRC_CORRUPT, "the request to join is malformed"));
        return;
    }
    enum errc rc = join_check(join, use->node.key_hash, &call->error);
    struct error limit = ERROR_INIT;
    if (rc == ERRC_OK && cluster_limits_join(server, &join->message, &limit) != ERRC_OK) {
        rc = error_set(&call->error, ERRC_DENIED, "%s", limit.text); /* final: the process does not try again */
    }
    if (rc != ERRC_OK) {
        join_end(join, rc);
        return;
    }
    memcpy(use->id, join->message.token_id.data, sizeof(use->id));
    sha256_once(join->message.token_secret.data, join->message.token_secret.len, use->secret_hash);
    use->now_ms = env_wall_ms(server->env);
    use->node.id = join->message.node;
    use->node.role = join->message.role;
    use->node.state = META_NODE_IN;
    use->node.address = join->message.address;
    use->node.name = join->message.name;
    use->node.zone = join->message.zone;
    use->node.rack = join->message.rack;
    meta_op_init(&join->op, server->completions, NULL, join_decided, join);
    meta_propose(&server->meta, &join->op, &command);
}

/* ---- renewal ---- */

struct renewal {
    struct server *server;
    struct rpc_call *call;
    char *request;
    uint8_t key_hash[SHA256_BYTES];
    struct certificate_identity identity;
    struct meta_op op;
};

static void renewal_end(struct renewal *renewal, enum errc status)
{
    struct rpc_call *call = renewal->call;
    if (status != ERRC_OK) {
        LOG_WARN(log_event("renewal_refused"), log_text("peer", call->peer != NULL ? call->peer->address : ""),
                 log_error_of(&call->error));
    }
    meta_op_release(&renewal->op);
    mem_free(renewal->request);
    mem_free(renewal);
    rpc_call_finish(call, status);
}

static void renewal_grant(struct renewal *renewal)
{
    struct rpc_call *call = renewal->call;
    char *certificate = NULL;
    const enum errc rc = certificate_make(renewal->server, &renewal->identity, slice_str(renewal->request), &certificate, &call->error);
    if (rc == ERRC_OK) {
        reply_fill(renewal->server, certificate, renewal->identity.role, false, &call->reply);
    }
    mem_free(certificate);
    renewal_end(renewal, rc);
}

static void renewal_recorded(struct meta_op *op)
{
    struct renewal *renewal = op->data;
    const enum errc rc = record_check(op, &renewal->call->error);
    if (rc != ERRC_OK) {
        renewal_end(renewal, rc);
        return;
    }
    renewal_grant(renewal);
}

/* For the same key (the node id is made from it), and to nodes that the map has and that were not removed. */
static void renewal_mapped(struct meta_op *op)
{
    struct renewal *renewal = op->data;
    struct rpc_call *call = renewal->call;
    if (op->status != ERRC_OK) {
        renewal_end(renewal, decision_check(op, &call->error));
        return;
    }
    renewal->identity = cluster_certificate_identity(renewal->server, call->peer->node, call->peer->role);
    const enum errc rc = cluster_renew_allowed(&op->cluster, call->peer->node, call->peer->role, renewal->key_hash, &call->error);
    if (rc != ERRC_OK) {
        renewal_end(renewal, rc);
    } else if (call->peer->role == ROLE_GATEWAY) {
        certificate_record(renewal->server, op, &renewal->identity, false, renewal_recorded);
    } else {
        renewal_grant(renewal);
    }
}

static void on_renew(struct server *server, struct rpc_call *call)
{
    const struct meta_query query = { .type = META_QRY_CLUSTER };
    struct cluster_renew message;
    struct renewal *renewal = mem_zalloc(sizeof(*renewal));
    renewal->server = server;
    renewal->call = call;
    if (call->peer == NULL || cluster_renew_decode(call->head, &message) != ERRC_OK) {
        renewal_end(renewal, error_set(&call->error, ERRC_CORRUPT, "the request to renew is malformed"));
        return;
    }
    renewal->request = mem_strndup((const char *)message.csr.data, message.csr.len);
    enum errc rc = certificate_request_key_hash(renewal->request, renewal->key_hash, &call->error);
    if (rc != ERRC_OK) {
        renewal_end(renewal, rc);
        return;
    }
    meta_op_init(&renewal->op, server->completions, NULL, renewal_mapped, renewal);
    meta_query(&server->meta, &renewal->op, &query);
}

/* ---- heartbeats ---- */

static enum errc beat(struct server *server, struct rpc_call *call)
{
    struct node_heartbeat message;
    bool kick = false;
    if (call->peer == NULL || node_heartbeat_decode(call->head, &message) != ERRC_OK) {
        return error_set(&call->error, ERRC_CORRUPT, "the heartbeat is malformed");
    }
    enum errc rc = cluster_heartbeat_take(server, call->peer, &message, &kick, &call->error);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (kick) {
        cluster_topology_kick(server);
    }
    cluster_health_follow(server);
    struct node_heartbeat_reply *reply = mem_zalloc(sizeof(*reply));
    reply->map_revision = cluster_map_revision(server->map);
    reply->leads = voter_leads(server->voter);
    if (call->peer->role == ROLE_STORAGE_NODE && call->peer->level >= (reply->leads ? LEVEL_MACHINES : LEVEL_VOTER_SIZES)) {
        reply->has_metadata_bytes = true;
        reply->metadata_bytes = atomic_load(&server->metadata_bytes);
    }
    if (call->peer->role == ROLE_GATEWAY && reply->leads) {
        cluster_away_fill(server, call->peer->level, reply);
        reply->counts_only_disks = call->peer->level >= LEVEL_MACHINES && !cluster_map_counts_machines(server->map);
        reply->counts_zones = call->peer->level >= LEVEL_ZONES && cluster_map_rule(server->map) == DURABILITY_ZONE;
        reply->nodes_read_runs = call->peer->level >= LEVEL_RUNS && voter_level(server->voter) >= LEVEL_RUNS;
        reply->nodes_read_parts = call->peer->level >= LEVEL_CELL_PARTS && voter_level(server->voter) >= LEVEL_CELL_PARTS;
        reply->has_questions = server->surveys != NULL && survey_desk_has_questions(server->surveys, call->peer->node);
    }
    (void)pthread_mutex_lock(&server->cluster->guard);
    voters_fill(server->cluster, reply->voters, &reply->voter_count);
    node_heartbeat_reply_encode(&call->reply, reply);
    (void)pthread_mutex_unlock(&server->cluster->guard);
    mem_free(reply);
    return ERRC_OK;
}

/* Each is looked at once more before it is rebuilt. */
static enum errc damage_take(struct server *server, struct rpc_call *call)
{
    struct node_damage *message = mem_zalloc(sizeof(*message));
    struct server_background *background = atomic_load(&server->background);
    enum errc rc = node_damage_decode(call->head, message);
    if (rc != ERRC_OK) {
        (void)error_set(&call->error, rc, "the report of damage is malformed");
    } else if (background == NULL || !voter_leads(server->voter)) {
        rc = error_set(&call->error, ERRC_UNAVAILABLE, "this voter is not the leader");
    }
    for (uint32_t i = 0; rc == ERRC_OK && i < message->count; i++) {
        const struct node_damaged *shard = &message->shards[i];
        if (!background_shard_corrupt(background, shard->disk, shard->extent, shard->index)) {
            rc = error_set(&call->error, ERRC_UNAVAILABLE, "too many shards are waiting"); /* the node says it again */
        }
    }
    mem_free(message);
    return rc;
}

static void on_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct cluster *cluster = container_of(channel, struct cluster, service);
    struct server *server = cluster->server;
    if (call->method == RPC_CREDENTIALS_GET || call->method == RPC_SHARES_GET || call->method == RPC_SHARES_PUT) {
        voter_shares_call(server, call); /* also while it starts: all voters may, and need one another for it */
        return;
    }
    if (call->method == RPC_CLUSTER_GREET || call->method == RPC_AUTHORITY_OFFER) {
        cluster_greeting_serve(server, call); /* likewise: the election may depend on it */
        return;
    }
    if (call->method == RPC_NODE_ECHO) {
        rpc_echo_serve(call);
        return;
    }
    if (!atomic_load(&cluster->serves)) {
        rpc_call_finish(call, error_set(&call->error, ERRC_UNAVAILABLE, "this voter is starting"));
        return;
    }
    switch (call->method) {
    case RPC_CLUSTER_JOIN:
        on_join(server, call);
        return;
    case RPC_CLUSTER_RENEW:
        on_renew(server, call);
        return;
    case RPC_NODE_HEARTBEAT:
        rpc_call_finish(call, beat(server, call));
        return;
    case RPC_DISK_CHANGES:
        rpc_call_finish(call, cluster_disk_changes_answer(server, call));
        return;
    case RPC_GATEWAYS_LIST:
        removed_gateways_tell_mapped(server, &call->reply);
        rpc_call_finish(call, ERRC_OK);
        return;
    case RPC_NODE_DAMAGE:
        rpc_call_finish(call, damage_take(server, call));
        return;
    case RPC_REPAIR_ASK:
    case RPC_REPAIR_REPORT:
        background_crew_call(atomic_load(&server->background), call);
        return;
    case RPC_SURVEY_ASK:
    case RPC_SURVEY_PULL:
        survey_desk_serve(server->surveys, call);
        return;
    case RPC_CLUSTER_CLOCK:
        rpc_call_finish(call, cluster_clock_answer(server, call));
        return;
    case RPC_ADMIN_FORWARD:
    case RPC_ADMIN_RELAY:
    case RPC_ADMIN_REQUEST:
        server->cluster->on_admin_request(server, call);
        return;
    default:
        rpc_call_finish(call, error_set(&call->error, ERRC_UNSUPPORTED, "method %u", call->method));
    }
}

void cluster_service_free(struct cluster *cluster)
{
    cluster_hearing_free(cluster);
    cluster_topology_free(cluster);
    cluster_watch_forget(&cluster->watch);
    node_links_free(cluster);
}

void cluster_service_init(struct server *server, void (*on_admin_request)(struct server *server, struct rpc_call *call))
{
    static const struct rpc_channel_vt vt = { on_call };
    struct cluster *cluster = server->cluster;
    cluster->service.vt = &vt;
    cluster->on_admin_request = on_admin_request;
    cluster_hearing_begin(server);
    cluster_topology_plan_later(server); /* an earlier run may have ended before groups were made */
}

