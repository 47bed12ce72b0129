#include "tests/sim/lib/coordinator_sim.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/messages/cluster_messages.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/voter/voter_state.h"
#include "server/admin/admin_api.h"
#include "server/cluster/cluster.h"
#include "tests/sim/lib/fiber_sim.h"

#include <stdio.h>
#include <stdlib.h>

#define NAME_BYTES 16
#define META_MS 5000

struct coordinator_sim {
    struct server server;
    struct cluster cluster;
    struct voter voter; /* nothing of it is used but its level and that it leads */
};

/* ---- features/service/wait.h: who waits lets the simulation go on ---- */

void waiter_init(struct waiter *waiter)
{
    waiter->done = false;
    waiter->status = ERRC_OK;
}

void waiter_wake(struct waiter *waiter, enum errc status)
{
    waiter->status = status;
    waiter->done = true;
}

enum errc waiter_wait(struct waiter *waiter)
{
    fiber_sim_await(&waiter->done);
    return waiter->status;
}

/* ---- life ---- */

static void name_make(unsigned host, char target[NAME_BYTES])
{
    (void)snprintf(target, NAME_BYTES, "node-%u", host);
}

/* So that a heartbeat is no news of where the node is. */
static void peer_put(struct cluster *cluster, const struct meta_node *node)
{
    struct cluster_peer *peer = id_table_put(&cluster->nodes.peers, node->id.bytes, sizeof(*peer));
    peer->current = true;
    (void)snprintf(peer->address, sizeof(peer->address), "%.*s", (int)node->address.len, (const char *)node->address.data);
}

void coordinator_sim_level(struct coordinator_sim *c, unsigned level)
{
    atomic_store(&c->voter.shown.level, level);
}

struct server *coordinator_sim_server(struct coordinator_sim *c)
{
    return &c->server;
}

void coordinator_sim_lead(struct coordinator_sim *c, bool leads)
{
    atomic_store(&c->voter.lead.lease_until_ns, leads ? UINT64_MAX : 0);
}

struct coordinator_sim *coordinator_sim_open(struct data_sim *worker, uint32_t repair_wait_s)
{
    struct coordinator_sim *c = mem_zalloc(sizeof(*c));
    struct server *server = &c->server;
    struct env *env = worker->process.env;
    if (getenv("CLUSTER_LOG") == NULL) {
        log_set_fd(-1);
    }
    server->env = env;
    server->context = (struct service_context){ .env = env, .meta = &server->meta, .is_cluster = true, .has_voter = true };
    server->options.repair_wait_s = repair_wait_s;
    server->context.class_k = 4;
    server->context.class_m = 2;
    server->completions = server->context.completions = worker->process.home;
    server->admin_jobs = server->context.admin_jobs = env->vt->executor_create(env, "admin", 1);
    env_sim_may_wait(server->admin_jobs);
    server->topology_jobs = server->admin_jobs; /* fibers cannot wait for the topology lock */
    server->map = server->context.map = worker->map;
    server->cluster = &c->cluster;
    server->voter = &c->voter;
    c->voter.env = env;
    coordinator_sim_lead(c, true);
    c->cluster.server = server;
    (void)pthread_mutex_init(&c->cluster.guard, NULL);
    coordinator_sim_level(c, level_ours());
    data_sim_meta_open(worker, &server->meta, META_MS);
    data_sim_meta_open(worker, &c->cluster.own, META_MS); /* it has no voter of its own: whichever leads takes its changes */
    cluster_service_init(server, NULL);
    atomic_store(&c->cluster.serves, true);
    return c;
}

void coordinator_sim_close(struct coordinator_sim *c, struct env_sim *sim)
{
    c->cluster.jobs_ended = true;
    while (!env_sim_idle(c->server.admin_jobs)) {
        bool more = env_sim_step(sim);
        ASSERT(more);
    }
    executor_destroy(c->server.admin_jobs);
    metadata_client_done(&c->server.meta);
    metadata_client_done(&c->cluster.own);
    cluster_service_free(&c->cluster);
    (void)pthread_mutex_destroy(&c->cluster.guard);
    mem_free(c);
}

/* ---- what it hears ---- */

void coordinator_sim_poll(struct coordinator_sim *c)
{
    cluster_silence_judge(&c->server);
    cluster_topology_kick(&c->server);
}

struct meta_node coordinator_sim_node(unsigned host)
{
    static char names[PROCESS_SIM_HOSTS][NAME_BYTES];
    name_make(host, names[host]);
    return (struct meta_node){ .id = process_sim_node(host), .role = ROLE_STORAGE_NODE, .state = META_NODE_IN,
                               .key_hash = { (uint8_t)(host + 1) }, .address = slice_str(names[host]), .name = slice_str(names[host]) };
}

static void on_answered(struct rpc_call *call)
{
    rpc_call_release(call);
    mem_free(call);
}

void coordinator_sim_report(struct coordinator_sim *c, const struct meta_node *node, uint16_t level,
                            const struct node_disk_status_reply *disks)
{
    const struct rpc_peer peer = { .role = ROLE_STORAGE_NODE, .node = node->id, .level = level };
    struct enc word = ENC_INIT;
    struct enc head = ENC_INIT;
    peer_put(&c->cluster, node);
    node_disk_status_reply_encode(&word, disks);
    const struct node_heartbeat message = { .address = node->address, .version = slice_str("1"), .disks = enc_slice(&word) };
    node_heartbeat_encode(&head, &message);
    struct rpc_call *call = mem_zalloc(sizeof(*call));
    *call = (struct rpc_call){ .method = RPC_NODE_HEARTBEAT, .head = enc_slice(&head), .peer = &peer,
                               .reply_to = c->server.completions, .done = on_answered };
    rpc_call_start(&c->cluster.service, call); /* taken before this returns */
    enc_free(&head);
    enc_free(&word);
}

void coordinator_sim_heartbeat(struct coordinator_sim *c, const struct node_sim *node)
{
    struct node_disk_status_reply *disks = mem_zalloc(sizeof(*disks));
    const struct meta_node self = coordinator_sim_node(node->process.host);
    disks->count = 1;
    disks->entries[0] = (struct node_disk_status_entry){ .disk = node->disk,
                                                         .state = (uint8_t)node_disk_state(node->node, node->disk),
                                                         .path = slice_str("/d"),
                                                         .total_bytes = UINT64_C(1) << 40,
                                                         .free_bytes = UINT64_C(1) << 39 };
    coordinator_sim_report(c, &self, (uint16_t)level_ours(), disks);
    mem_free(disks);
}

/* ---- verbs ---- */

static void verb_run(struct task *task)
{
    struct coordinator_verb *verb = container_of(task, struct coordinator_verb, task);
    char name[NAME_BYTES];
    name_make(verb->host, name);
    json_t *reply = NULL;
    struct admin_query query = { .server = &verb->coordinator->server,
                                 .process = &verb->coordinator->server.context,
                                 .body = json_pack("{s:s,s:s}", "node", name, "state", verb->state) };
    verb->status = admin_node_state(&query, &reply, &verb->error);
    verb->shards = reply != NULL ? (uint64_t)json_integer_value(json_object_get(reply, "shards_on_it")) : 0;
    json_decref(reply);
    json_decref(query.body);
    verb->done = true;
}

void coordinator_sim_verb(struct coordinator_sim *c, struct coordinator_verb *verb, unsigned host, const char *state)
{
    *verb = (struct coordinator_verb){ .task.run = verb_run, .coordinator = c, .host = host, .state = state };
    executor_post(c->server.admin_jobs, &verb->task);
}
