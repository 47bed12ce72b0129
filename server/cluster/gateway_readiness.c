#include "server/cluster/gateway_readiness.h"

#include "gateway/request/object/edge_answers.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_clock.h"
#include "server/cluster/cluster_greeting.h"
#include "server/cluster/links/link_watch.h"

/* An election after a leader hangs takes up to 4 s, and heartbeats add a second on each side. The promise is 10 s. */
#define LEADER_SILENT_NS UINT64_C(8000000000)

void gateway_readiness_leader_heard(struct server *server)
{
    atomic_store(&server->cluster->leader_heard_ns, env_now_ns(server->env));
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
    return cluster_clock_is_useless(server);
}

bool gateway_readiness_holds(struct server *server)
{
    return server_ready(server) && !cluster_greeting_says_removed(server) && !gateway_readiness_refuses_clients(server) &&
           gateway_readiness_obstacle(server) == NULL;
}
