#include "server/cluster/gateway_readiness.h"

#include "gateway/request/object/edge_answers.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_clock.h"
#include "server/cluster/cluster_greeting.h"
#include "server/cluster/links/link_watch.h"

/* An election after a leader hangs takes up to 4 s, and heartbeats add a second on each side. The promise is 10 s. */
#define LEADER_SILENT_NS UINT64_C(8000000000)

void gateway_readiness_require_admission(struct server *server)
{
    atomic_store(&server->cluster->is_unadmitted, true);
}

const atomic_bool *gateway_readiness_unadmitted(struct server *server)
{
    return server->cluster != NULL ? &server->cluster->is_unadmitted : NULL;
}

/* A gateway has just opened its session at the leader. */
void gateway_readiness_begin(struct server *server)
{
    atomic_store(&server->cluster->leader_heard_ns, env_now_ns(server->env));
}

void gateway_readiness_leader_heard(struct server *server)
{
    atomic_store(&server->cluster->leader_heard_ns, env_now_ns(server->env));
    atomic_store(&server->cluster->is_copy, false);
    atomic_store(&server->cluster->is_unadmitted, false);
}

/* A refusal does not say who leads, and a follower may have heard the copy first. So it counts only if the leader does not accept us. */
void gateway_readiness_id_refused(struct server *server)
{
    if (server->options.command == SERVER_GATEWAY &&
        env_now_ns(server->env) > atomic_load(&server->cluster->leader_heard_ns) + CLUSTER_SILENT_NS) {
        atomic_store(&server->cluster->is_copy, true);
        atomic_store(&server->cluster->is_unadmitted, true);
    }
}

/* Lookups are kept only for buckets that allow stale reads, and only for as long as they allow. */
static bool may_serve_stale_reads(struct server *server)
{
    uint64_t hits = 0, bytes = 0;
    if (server->s3.edge_answers != NULL) {
        edge_answers_stats(server->s3.edge_answers, &hits, &bytes);
    }
    return bytes > 0;
}

bool gateway_readiness_lacks_leader(struct server *server)
{
    return server->options.command == SERVER_GATEWAY && server_ready(server) &&
           env_now_ns(server->env) > atomic_load(&server->cluster->leader_heard_ns) + LEADER_SILENT_NS;
}

const char *gateway_readiness_obstacle(struct server *server)
{
    if (server->cluster != NULL && atomic_load(&server->cluster->is_copy)) {
        return "identity: another process runs with this one's id. Stop the copy, which 'cairn status' names";
    }
    if (server->options.command != SERVER_GATEWAY || !server_ready(server) || may_serve_stale_reads(server)) {
        return NULL;
    }
    if (gateway_readiness_lacks_leader(server)) {
        return "metadata: no leader answers this gateway";
    }
    if (link_watch_lacks_storage(server->cluster->link_watch)) {
        return "storage: this gateway reaches too few storage nodes";
    }
    return NULL;
}

bool gateway_readiness_refuses_clients(struct server *server)
{
    return cluster_clock_is_useless(server) || (server->cluster != NULL && atomic_load(&server->cluster->is_unadmitted));
}

bool gateway_readiness_holds(struct server *server)
{
    return server_ready(server) && !cluster_greeting_says_removed(server) && !gateway_readiness_refuses_clients(server) &&
           gateway_readiness_obstacle(server) == NULL;
}
