#include "server/admin/cluster/steady_report.h"

#include "common/base/mem.h"
#include "server/cluster/cluster_hearing.h"
#include "server/cluster/stripe_strength.h"
#include "server/server.h"

#define ATTEMPTS_MAX 3

/* Updates is_up, which has an entry for each disk of the map. Returns whether an entry changed. */
static bool disk_states_refresh(struct server *server, const struct meta_cluster_reply *map, bool *is_up)
{
    /* The list of disks goes by the clock, while the states would change only at the next heartbeat of another node. */
    if (server->node == NULL) {
        cluster_silence_judge(server);
    }
    bool has_changed = false;
    for (uint32_t i = 0; i < map->disk_count; i++) {
        const bool is_up_now = strength_disk_up(server, map->disks[i].id);
        has_changed = has_changed || is_up_now != is_up[i];
        is_up[i] = is_up_now;
    }
    return has_changed;
}

unsigned steady_report(admin_verb build, const struct admin_query *query, json_t **ret_json, struct error *e)
{
    META_CALL(call);
    if (meta_call_map(&query->server->context, &call, e) != ERRC_OK) {
        return 503;
    }
    const struct meta_cluster_reply *map = &call.op.cluster;
    bool *is_up = mem_zalloc((map->disk_count + 1) * sizeof(*is_up)); /* a new cluster has no disks */
    (void)disk_states_refresh(query->server, map, is_up);
    unsigned status = build(query, ret_json, e);
    for (unsigned attempts = 1; status == 200 && attempts < ATTEMPTS_MAX && disk_states_refresh(query->server, map, is_up); attempts++) {
        json_decref(*ret_json);
        *ret_json = NULL;
        status = build(query, ret_json, e);
    }
    mem_free(is_up);
    return status;
}
