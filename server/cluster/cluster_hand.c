#include "server/cluster/cluster_hand.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/rpc/rpc_schema.h"
#include "server/cluster/cluster.h"
#include "server/cluster/links/link_watch.h"
#include "upkeep/repair_hand.h"

#define WORK_UNIT_BYTES (1u << 20) /* these count like one request: upkeep/client_meter.h */
#define WORK_UNIT_US    25000

struct cluster_hand {
    struct executor *executor;
    struct repair_hand *hand;
};

static struct rpc_channel *node_reach(void *data, struct node_id node, struct slice address)
{
    struct server *server = data;
    if (server->node == NULL) {
        return cluster_node_reach(server, node, address);
    }
    if (node_id_equal(node, server->cluster->identity.node)) {
        return node_channel(server->node);
    }
    struct rpc_channel *channel = cluster_node_reach(server, node, address);
    link_watch_repair_uses(server->cluster->link_watch, node, channel);
    return channel;
}

/* Waiting time counts too. Otherwise a client that repair slows down would look like a light load. A gateway that starts is busy. */
uint64_t server_gateway_served(void *data)
{
    struct server *server = data;
    struct gateway_stats stats;
    if (!atomic_load(&server->context.ready)) {
        return env_now_ns(server->env);
    }
    gateway_stats(server->s3.gateway, &stats);
    uint64_t units = (stats.received_bytes + stats.sent_bytes) / WORK_UNIT_BYTES;
    for (unsigned operation = 0; operation < S3_OPERATION_COUNT; operation++) {
        struct gateway_operation_stats counted;
        gateway_operation_stats(server->s3.gateway, (enum s3_operation)operation, &counted);
        units += counted.requests + counted.latency_us_sum / WORK_UNIT_US;
    }
    return units;
}

static uint64_t served(void *data)
{
    struct server *server = data;
    return server->node != NULL ? node_served(server->node) : server_gateway_served(server);
}

/* A shard that is not there, or a lease that is over, is no news to the operator. */
static void on_shard_failed(void *data, struct disk_id disk, const struct rpc_call *call)
{
    char id[ID_HEX_BYTES];
    (void)data;
    if (call->status != ERRC_NOT_FOUND && call->status != ERRC_CONFLICT && call->status != ERRC_CANCELED) {
        id_hex(disk.bytes, id);
        LOG_WARN(log_event("shard_call_failed"), log_text("method", rpc_method_name(call->method)), log_text("disk", id),
                 log_text("status", errc_text(call->status)), log_error_of(&call->error));
    }
}

void cluster_hand_start(struct server *server)
{
    struct cluster_hand *hand = mem_zalloc(sizeof(*hand));
    hand->executor = server->env->vt->executor_create(server->env, "repair", 1);
    const struct repair_hand_config config = { .executor = hand->executor,
                                               .role = server->node != NULL ? ROLE_STORAGE_NODE : ROLE_GATEWAY,
                                               .reach = node_reach,
                                               .served = served,
                                               .shard_failed = on_shard_failed,
                                               .data = server };
    hand->hand = repair_hand_start(&config);
    server->cluster->hand = hand;
}

void cluster_hand_leader(struct server *server, struct node_id voter, struct rpc_channel *channel)
{
    char version[IDENTITY_TEXT_BYTES];
    unsigned level = 0;
    bool knows = voter_links_program(server, voter, version, &level) && level >= REPAIR_LEVEL;
    const bool works = knows && !server->options.is_witness; /* a witness may be a small computer on a slow link */
    repair_hand_leader(server->cluster->hand->hand, works ? channel : NULL);
}

static void stop_there(void *data)
{
    repair_hand_stop(data);
}

void cluster_hand_stop(struct server *server)
{
    struct cluster_hand *hand = server->cluster->hand;
    if (hand != NULL) {
        wait_run(hand->executor, stop_there, hand->hand);
    }
}

void cluster_hand_free(struct cluster_hand *hand)
{
    if (hand != NULL) {
        executor_destroy(hand->executor);
        repair_hand_free(hand->hand);
        mem_free(hand);
    }
}
