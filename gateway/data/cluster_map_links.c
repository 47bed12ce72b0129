#include "gateway/data/cluster_map_links.h"

#include "common/base/mem.h"
#include "common/rpc/rpc_echo.h"
#include "gateway/data/cluster_map_parts.h"

#define MS_NS    UINT64_C(1000000)
#define WATCH_NS (500 * MS_NS)

struct link_probe {
    struct cluster_map *map;
    struct cluster_map_node *node;
    uint64_t sent_ns;
    struct rpc_call call;
};

/* The time is read under the lock, so that the link's history is in order. */
static uint64_t link_lock(struct cluster_map *map, struct cluster_map_node *node)
{
    spin_lock_take(&node->link.lock);
    return env_now_ns(map->config.env);
}

static void link_unlock(struct cluster_map *map, struct cluster_map_node *node)
{
    struct node_link *link = &node->link;
    const bool is_watched = link->health.condition != LINK_GOOD || link->is_refused;
    if (is_watched != atomic_load(&link->is_watched)) {
        atomic_store(&link->is_watched, is_watched);
        atomic_fetch_add(&map->watched_links, is_watched ? 1 : -1);
    }
    atomic_store(&link->condition, link->health.condition);
    atomic_store(&link->round_trip_ns, link->health.least_transit_ns);
    spin_lock_give(&link->lock);
}

uint64_t cluster_map_links_round_trip_ns(const struct cluster_map_shard *shards, unsigned count)
{
    uint64_t longest_ns = 0;
    for (unsigned i = 0; i < count; i++) {
        const uint64_t round_trip_ns = shards[i].link != NULL ? atomic_load(&shards[i].link->link.round_trip_ns) : 0;
        longest_ns = round_trip_ns > longest_ns ? round_trip_ns : longest_ns;
    }
    return longest_ns;
}

void cluster_map_link_set_local(struct cluster_map_node *node, bool is_local)
{
    if (node != NULL && atomic_load(&node->link.is_local) != is_local) { /* every call comes here, and a store would be shared by all */
        atomic_store(&node->link.is_local, is_local);
    }
}

void cluster_map_set_nodes_read_runs(struct cluster_map *map, bool nodes_read_runs)
{
    atomic_store(&map->nodes_read_runs, nodes_read_runs);
}

void cluster_map_set_nodes_read_parts(struct cluster_map *map, bool nodes_read_parts)
{
    atomic_store(&map->nodes_read_parts, nodes_read_parts);
}

enum link_condition cluster_map_link_condition(const struct cluster_map_node *node)
{
    return node != NULL ? atomic_load(&node->link.condition) : LINK_GOOD;
}

void cluster_map_link_fail(struct cluster_map *map, struct cluster_map_node *node, enum link_condition condition)
{
    if (node == NULL) {
        return;
    }
    const uint64_t now_ns = link_lock(map, node);
    link_health_fail(&node->link.health, condition, now_ns);
    link_unlock(map, node);
}

/* If most links are late, the cause is here. One quick node proves nothing, because it may run on this machine. */
static bool others_are_quicker(struct cluster_map *map, const struct cluster_map_node *suspect, uint64_t usual_transit_ns)
{
    unsigned quicker = 0, alike = 0;
    for (struct cluster_map_node *node = atomic_load(&map->nodes); node != NULL; node = node->next) {
        const uint64_t now_ns = link_lock(map, node);
        const int order = node != suspect ? link_health_compare(&node->link.health, usual_transit_ns, now_ns) : 0;
        link_unlock(map, node);
        quicker += order > 0;
        alike += order < 0;
    }
    return quicker >= 2 && quicker > alike;
}

void cluster_map_link_transfer(struct cluster_map *map, struct cluster_map_node *node, uint64_t bytes, uint64_t transit_ns)
{
    if (node == NULL) {
        return;
    }
    const uint64_t now_ns = link_lock(map, node);
    const bool is_late = link_health_transfer(&node->link.health, bytes, transit_ns, now_ns);
    const uint64_t usual_transit_ns = node->link.health.usual_transit_ns;
    link_unlock(map, node);
    if (is_late && others_are_quicker(map, node, usual_transit_ns)) {
        cluster_map_link_fail(map, node, LINK_SLOW);
    }
}

/* ---- probes ---- */

/* A node of an older release does not know probes, and gets the benefit of the doubt. */
static void probe_done(struct rpc_call *call)
{
    struct link_probe *probe = call->data;
    struct cluster_map *map = probe->map;
    struct node_link *link = &probe->node->link;
    const uint64_t now_ns = link_lock(map, probe->node);
    const bool came_back = call->status == ERRC_OK || call->status == ERRC_UNSUPPORTED;
    if (came_back && call->payloads[0]->len == LINK_PROBE_BYTES) {
        link_health_probed(&link->health, now_ns - probe->sent_ns, now_ns);
    } else if (!came_back && now_ns - probe->sent_ns >= RPC_ECHO_STALL_MS * MS_NS) {
        link_health_fail(&link->health, LINK_STALLED, now_ns);
    }
    link_unlock(map, probe->node);
    atomic_store(&link->is_probed, false);
    rpc_echo_release(call);
    mem_free(probe);
    cluster_map_pending_end(map);
}

static void probe_send(struct cluster_map *map, struct cluster_map_node *node, size_t bytes)
{
    if (atomic_exchange(&node->link.is_probed, true) || !cluster_map_pending_begin(map)) {
        return;
    }
    struct link_probe *probe = mem_alloc(sizeof(*probe));
    *probe = (struct link_probe){ .map = map, .node = node, .sent_ns = env_now_ns(map->config.env) };
    probe->call = (struct rpc_call){ .reply_to = map->config.executor, .done = probe_done, .data = probe };
    rpc_echo_start(atomic_load(&node->channel), &probe->call, bytes);
}

void cluster_map_link_test(struct cluster_map *map, struct cluster_map_node *node)
{
    if (node != NULL) {
        cluster_map_node_ask(map, node, true);
    }
}

void cluster_map_link_answered(struct cluster_map *map, struct cluster_map_node *node, uint64_t transit_ns, bool is_routine)
{
    const uint64_t now_ns = link_lock(map, node);
    node->link.is_refused = false;
    link_health_answered(&node->link.health, transit_ns);
    const bool probe_is_due = link_health_tick(&node->link.health, now_ns);
    link_unlock(map, node);
    if (probe_is_due || is_routine) {
        probe_send(map, node, probe_is_due ? LINK_PROBE_BYTES : RPC_ECHO_FRAME_BYTES);
    }
}

void cluster_map_link_refused(struct cluster_map *map, struct cluster_map_node *node)
{
    (void)link_lock(map, node);
    node->link.is_refused = true;
    link_unlock(map, node);
}

static bool node_is_online(const struct map_view *view, const struct cluster_map_node *node)
{
    for (const struct map_view_disk *disk = map_view_first_of_node(view, node->id); disk != NULL;
         disk = map_view_next_of_node(view, disk)) {
        if (disk->map_state != META_DISK_REMOVED && disk_health_serves(disk->health)) {
            return true;
        }
    }
    return false;
}

void cluster_map_links_watch(struct cluster_map *map)
{
    if (atomic_load(&map->watched_links) == 0) {
        return;
    }
    const uint64_t now_ns = env_now_ns(map->config.env);
    uint64_t due_ns = atomic_load(&map->watch_due_ns);
    if (now_ns < due_ns || !atomic_compare_exchange_strong(&map->watch_due_ns, &due_ns, now_ns + WATCH_NS)) {
        return;
    }
    struct map_view *view = cluster_map_view(map);
    for (struct cluster_map_node *node = atomic_load(&map->nodes); node != NULL; node = node->next) {
        if (atomic_load(&node->link.is_watched) && node_is_online(view, node)) {
            cluster_map_node_ask(map, node, false); /* its answer leads to the probe */
        }
    }
    map_view_unref(view);
}

/* ---- the survey ---- */

static enum link_condition reported_condition(struct cluster_map *map, struct cluster_map_node *node)
{
    (void)link_lock(map, node);
    const enum link_condition condition = node->link.is_refused ? LINK_UNREACHABLE : node->link.health.condition;
    link_unlock(map, node);
    return condition;
}

struct link_survey cluster_map_link_survey(struct cluster_map *map, struct link_fault *ret_faults, unsigned limit)
{
    struct link_survey survey = { .fault_count = 0 };
    struct map_view *view = cluster_map_view(map);
    for (struct cluster_map_node *node = atomic_load(&map->nodes); node != NULL; node = node->next) {
        const enum link_condition condition = reported_condition(map, node);
        if (condition == LINK_GOOD || !node_is_online(view, node)) {
            continue;
        }
        if (survey.fault_count < limit) {
            ret_faults[survey.fault_count] = (struct link_fault){ node->id, condition };
        }
        survey.fault_count++;
        survey.down_count += condition >= LINK_STALLED;
    }
    map_view_unref(view);
    return survey;
}
