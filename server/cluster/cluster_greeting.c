/*
 *   SLEEPING -> GREETING (all calls of a round at once) -> SLEEPING          (cluster_duty.h)
 */
#include "server/cluster/cluster_greeting.h"

#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/io/tls_context.h"
#include "common/messages/recovery_messages.h"
#include "common/rpc/rpc_client.h"
#include "common/rpc/rpc_schema.h"
#include "features/service/cluster_duty.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_epoch.h"
#include "server/cluster/links/link_watch.h"
#include "server/server.h"

#include <stdio.h>
#include <string.h>

#define ROUND_MS             2000
#define URGENT_ROUND_MS      500 /* without a leader, or during a rotation */
#define CALL_TIMEOUT_NS      UINT64_C(2000000000)
#define OLD_RELEASE_PAUSE_NS UINT64_C(60000000000) /* it logs every call that it does not know */
#define OFFER_PAUSE_NS       UINT64_C(10000000000) /* a voter may be silent because it has too many handshakes to do */
#define SEARCH_LOG_NS        UINT64_C(30000000000)
#define PROBES_MAX           (SERVER_JOIN_MAX + CLUSTER_VOTERS_MAX)
#define PROBE_CALLS_MAX      2

/* An address at which the search accepts any voter of this cluster. */
struct probe {
    char address[SERVER_ADDRESS_TEXT_BYTES];
    struct rpc_client *client, *offer_client;
    uint64_t paused_until_ns, offer_due_ns;
};

struct cluster_greeter {
    struct server *server;
    struct cluster_duty duty;
    struct tls_context *unverified;
    struct probe probes[PROBES_MAX];
    unsigned pending;                       /* calls of this round */
    bool has_found_voter, has_found_leader; /* in this round */
    bool searches;                          /* the previous round found no leader */
    struct error failure;                   /* of the last call that failed */
    uint64_t log_due_ns;
};

struct greeting_call {
    struct rpc_call call;
    struct enc head;
    struct cluster_greeter *greeter;
    struct probe *probe; /* NULL: to a known voter */
    struct node_id voter; /* that one */
};

static bool is_voter(const struct server *server)
{
    return server->options.command == SERVER_METADATA;
}

/* ---- greeting ---- */

static void round_end(struct cluster_greeter *greeter)
{
    struct server *server = greeter->server;
    uint64_t now_ns = env_now_ns(server->env);
    if (greeter->searches && !greeter->has_found_voter && !is_voter(server) && now_ns >= greeter->log_due_ns) {
        greeter->log_due_ns = now_ns + SEARCH_LOG_NS;
        LOG_WARN(log_event("no_voter_answers"), log_error_of(&greeter->failure),
                 log_text("note", "if the voters have moved, restart with their new addresses in --join"));
    }
    greeter->searches = !greeter->has_found_leader;
    bool rotates = server->cluster->authority.bundle.step % AUTHORITY_PHASE_COUNT != AUTHORITY_SETTLED;
    cluster_duty_repeat(&greeter->duty, greeter->searches || rotates ? URGENT_ROUND_MS : ROUND_MS);
}

static void on_call_end(struct rpc_call *call)
{
    struct greeting_call *greeting = container_of(call, struct greeting_call, call);
    struct cluster_greeter *greeter = greeting->greeter;
    rpc_call_release(call);
    enc_free(&greeting->head);
    mem_free(greeting);
    if (--greeter->pending == 0) {
        round_end(greeter);
    }
}

/* Takes `head`. The result lives until `done` runs, later on this thread. */
static struct greeting_call *call_start(struct cluster_greeter *greeter, struct rpc_channel *channel, struct probe *probe, uint16_t method,
                                        struct enc head, void (*done)(struct rpc_call *call))
{
    struct greeting_call *greeting = mem_alloc(sizeof(*greeting));
    *greeting = (struct greeting_call){ .head = head, .greeter = greeter, .probe = probe };
    greeting->call = (struct rpc_call){ .method = method,
                                        .head = enc_slice(&greeting->head),
                                        .reply_to = greeter->server->completions,
                                        .deadline_ns = env_now_ns(greeter->server->env) + CALL_TIMEOUT_NS,
                                        .done = done };
    greeter->pending++;
    rpc_call_start(channel, &greeting->call);
    return greeting;
}

static void leader_note(struct cluster *cluster, struct node_id voter, bool leads)
{
    (void)pthread_mutex_lock(&cluster->guard);
    if (leads) {
        cluster->greeted_leader = voter;
    } else if (node_id_equal(cluster->greeted_leader, voter)) {
        cluster->greeted_leader = (struct node_id){ { 0 } };
    }
    (void)pthread_mutex_unlock(&cluster->guard);
}

bool cluster_greeting_leader(struct server *server, struct node_id *ret_leader)
{
    (void)pthread_mutex_lock(&server->cluster->guard);
    *ret_leader = server->cluster->greeted_leader;
    const bool is_voter_still = voter_book_address(&server->cluster->identity.book, *ret_leader) != NULL;
    (void)pthread_mutex_unlock(&server->cluster->guard);
    return is_voter_still;
}

static void on_greeted(struct rpc_call *call)
{
    const struct greeting_call *greeting = container_of(call, struct greeting_call, call);
    struct cluster_greeter *greeter = greeting->greeter;
    struct server *server = greeter->server;
    struct probe *probe = greeting->probe;
    struct cluster_greeting_reply reply;
    enum voter_answer answer = call->status == ERRC_UNAVAILABLE || call->status == ERRC_TIMEOUT ? VOTER_IS_SILENT : VOTER_MAY_LEAD;
    if (call->status == ERRC_OK && cluster_greeting_reply_decode(enc_slice(&call->reply), &reply) == ERRC_OK) {
        answer = reply.leads ? VOTER_MAY_LEAD : VOTER_FOLLOWS;
        greeter->has_found_voter = true;
        greeter->has_found_leader = greeter->has_found_leader || reply.leads;
        /* While there is a leader, its map says who the voters are. Hearsay would bring back one that was just removed. */
        unsigned count = greeter->searches || reply.voter_count == 0 ? reply.voter_count : 1;
        voter_links_learn(server, reply.voters, count, VOTER_SOURCE_GREETING);
        cluster_authority_learn(server, reply.authority);
        removed_gateways_learn(server, reply.removed_gateways);
    } else if (strstr(call->error.text, RPC_REMOVED_TEXT) != NULL) {
        greeter->has_found_voter = true;
        atomic_store(&server->cluster->is_removed, true);
    } else if (probe != NULL && call->status == ERRC_UNSUPPORTED) {
        probe->paused_until_ns = env_now_ns(server->env) + OLD_RELEASE_PAUSE_NS;
    } else if (probe != NULL) {
        greeter->failure = call->error;
        const uint64_t now_ns = env_now_ns(server->env);
        if (server->cluster->authority.bundle.step > 0 && now_ns >= probe->offer_due_ns) {
            probe->offer_due_ns = now_ns + OFFER_PAUSE_NS;
            struct enc head = ENC_INIT;
            enc_raw(&head, server->cluster->ca_pem, strlen(server->cluster->ca_pem));
            call_start(greeter, rpc_client_channel(probe->offer_client), probe, RPC_AUTHORITY_OFFER, head, on_call_end);
        }
    }
    if (probe == NULL) {
        link_watch_voter_greeted(server->cluster->link_watch, greeting->voter, answer);
        leader_note(server->cluster, greeting->voter, call->status == ERRC_OK && answer == VOTER_MAY_LEAD);
    }
    on_call_end(call);
}

static struct greeting_call *greet(struct cluster_greeter *greeter, struct rpc_channel *channel, struct probe *probe, struct slice reports)
{
    const struct server *server = greeter->server;
    const struct cluster_greeting message = { slice_str(is_voter(server) ? server->cluster->identity.address : ""),
                                              cluster_authority_progress(server), removed_gateways_heard_sum(greeter->server), reports };
    struct enc head = ENC_INIT;
    cluster_greeting_encode(&head, &message);
    return call_start(greeter, channel, probe, RPC_CLUSTER_GREET, head, on_greeted);
}

static void on_gateways_listed(struct rpc_call *call)
{
    if (call->status == ERRC_OK) {
        removed_gateways_age(container_of(call, struct greeting_call, call)->greeter->server, enc_slice(&call->reply));
    }
    on_call_end(call);
}

static void gateways_ask(struct cluster_greeter *greeter, const struct metadata_voter *voter)
{
    struct server *server = greeter->server;
    struct node_id leader;
    if (removed_gateways_age_is_due(server) && cluster_greeting_leader(server, &leader) && node_id_equal(leader, voter->node)) {
        call_start(greeter, voter->channel, NULL, RPC_GATEWAYS_LIST, (struct enc)ENC_INIT, on_gateways_listed);
    }
}

static void voter_greet(struct cluster_greeter *greeter, const struct metadata_voter *voter)
{
    struct link_watch *watch = greeter->server->cluster->link_watch;
    char version[IDENTITY_TEXT_BYTES];
    unsigned level = 0;
    if (voter_links_program(greeter->server, voter->node, version, &level) && level > 0 && level < LEVEL_RECOVERY) {
        greeter->has_found_voter = true;
        link_watch_voter_greeted(watch, voter->node, VOTER_MAY_LEAD);
        return;
    }
    struct enc reports = ENC_INIT;
    if (level >= LEVEL_MACHINES) {
        link_watch_reports_write(watch, voter->node, &reports);
        gateways_ask(greeter, voter);
    }
    greet(greeter, voter->channel, NULL, enc_slice(&reports))->voter = voter->node;
    enc_free(&reports);
}

static void on_later_epoch(void *server, uint64_t epoch)
{
    cluster_epoch_follow(server, epoch);
}

static void probe_aim(struct cluster_greeter *greeter, struct probe *probe, const char *address)
{
    const struct cluster *cluster = greeter->server->cluster;
    (void)snprintf(probe->address, sizeof(probe->address), "%s", address);
    probe->paused_until_ns = 0;
    if (probe->client != NULL) {
        rpc_client_move(probe->client, address);
        rpc_client_move(probe->offer_client, address);
        return;
    }
    struct rpc_client_config config = { .env = greeter->server->env,
                                        .loop = cluster->out_loop,
                                        .tls = greeter->unverified,
                                        .address = address,
                                        .role = ROLE_METADATA,
                                        .calls_max = PROBE_CALLS_MAX };
    probe->offer_client = rpc_client_create(&config);
    config.tls = cluster->tls;
    config.on_later_epoch = on_later_epoch;
    config.data = greeter->server;
    config.cluster = cluster->identity.cluster;
    config.self = cluster->identity.node;
    probe->client = rpc_client_create(&config);
}

static void probe_greet(struct cluster_greeter *greeter, struct probe *probe, const char *address)
{
    if (strcmp(address, greeter->server->cluster->identity.address) == 0) {
        return;
    }
    if (probe->client == NULL || strcmp(probe->address, address) != 0) {
        probe_aim(greeter, probe, address);
    }
    if (env_now_ns(greeter->server->env) >= probe->paused_until_ns) {
        greet(greeter, rpc_client_channel(probe->client), probe, SLICE_EMPTY);
    }
}

static bool is_join_address(const struct cluster_greeter *greeter, const char *address)
{
    for (unsigned i = 0; i < greeter->server->options.join_count; i++) {
        if (strcmp(greeter->probes[i].address, address) == 0) {
            return true;
        }
    }
    return false;
}

static void search(struct cluster_greeter *greeter)
{
    const struct server_options *options = &greeter->server->options;
    struct voter_book book;
    for (unsigned i = 0; i < options->join_count; i++) {
        char address[SERVER_ADDRESS_TEXT_BYTES];
        server_address_text(&options->join[i], address);
        probe_greet(greeter, &greeter->probes[i], address);
    }
    voter_links_book(greeter->server, &book);
    for (unsigned i = 0; i < book.count; i++) {
        if (!is_join_address(greeter, book.voters[i].address)) {
            probe_greet(greeter, &greeter->probes[SERVER_JOIN_MAX + i], book.voters[i].address);
        }
    }
}

static void round_begin(struct cluster_duty *duty)
{
    struct cluster_greeter *greeter = container_of(duty, struct cluster_greeter, duty);
    struct server *server = greeter->server;
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    unsigned count = voter_links_list(server, voters);
    greeter->has_found_voter = false;
    greeter->has_found_leader = is_voter(server) && atomic_load(&server->cluster->serves) && voter_leads(server->voter);
    if (greeter->has_found_leader) {
        cluster_authority_lead(server);
    }
    for (unsigned i = 0; i < count; i++) {
        voter_greet(greeter, &voters[i]);
    }
    if (greeter->searches) {
        search(greeter);
    }
    if (greeter->pending == 0) {
        round_end(greeter);
    }
}

enum errc cluster_greeting_start(struct server *server, struct error *e)
{
    struct cluster_greeter *greeter = mem_zalloc(sizeof(*greeter));
    enum errc rc = tls_context_create_unverified(&greeter->unverified, e);
    if (rc != ERRC_OK) {
        mem_free(greeter);
        return rc;
    }
    greeter->server = server;
    server->cluster->greeter = greeter;
    voter_links_begin(server);
    server->cluster->link_watch = link_watch_start(server);
    cluster_duty_init(&greeter->duty, server->completions, round_begin);
    cluster_duty_begin(&greeter->duty);
    return ERRC_OK;
}

bool cluster_greeting_says_removed(const struct server *server)
{
    return server->cluster != NULL && atomic_load(&server->cluster->is_removed);
}

void cluster_greeting_stop(struct server *server)
{
    struct cluster_greeter *greeter = server->cluster->greeter;
    if (greeter == NULL) {
        return;
    }
    cluster_duty_stop(&greeter->duty);
    for (unsigned i = 0; i < PROBES_MAX; i++) {
        if (greeter->probes[i].client != NULL) {
            wait_client_end(greeter->probes[i].client);
            wait_client_end(greeter->probes[i].offer_client);
        }
    }
    tls_context_destroy(greeter->unverified);
    mem_free(greeter);
    server->cluster->greeter = NULL;
}

/* ---- being greeted ---- */

static enum errc greeting_answer(struct server *server, struct rpc_call *call)
{
    const struct cluster *cluster = server->cluster;
    struct cluster_greeting message;
    if (call->peer == NULL || cluster_greeting_decode(call->head, &message) != ERRC_OK ||
        link_watch_reports_take(cluster->link_watch, call->peer, message.link_reports) != ERRC_OK) {
        return error_set(&call->error, ERRC_CORRUPT, "the greeting is malformed");
    }
    bool is_from_voter = call->peer->role == ROLE_METADATA && message.address.len > 0;
    if (is_from_voter) {
        voter_links_learn(server, &(struct cluster_voter){ call->peer->node, message.address }, 1, VOTER_SOURCE_GREETING);
    }
    cluster_authority_report(server, call->peer->node, message.authority_progress);
    struct cluster_greeting_reply reply = { .leads = voter_leads(server->voter) };
    if (is_from_voter || message.authority_progress < cluster_authority_progress(server)) {
        reply.authority = slice_str(cluster->ca_pem);
    }
    struct voter_book book;
    voter_links_book(server, &book);
    const struct cluster_voter self = { server->node_id, slice_str(cluster->identity.address) };
    reply.voter_count = voter_book_greeting(&book, self, env_now_ns(server->env), reply.voters);
    struct enc removed = ENC_INIT;
    if (call->peer->role == ROLE_STORAGE_NODE) {
        removed_gateways_tell(server, message.removed_sum, &removed);
    }
    reply.removed_gateways = enc_slice(&removed);
    cluster_greeting_reply_encode(&call->reply, &reply);
    enc_free(&removed);
    return ERRC_OK;
}

static void on_served(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    if (call->method == RPC_CLUSTER_GREET) {
        rpc_call_finish(call, greeting_answer(call->service_data, call));
        return;
    }
    cluster_authority_offered(call->service_data, call->head);
    rpc_call_finish(call, ERRC_OK);
}

void cluster_greeting_serve(struct server *server, struct rpc_call *call)
{
    call->service_data = server;
    call->task.run = on_served;
    executor_post(server->completions, &call->task);
}
