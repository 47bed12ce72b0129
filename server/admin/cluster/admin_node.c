/*
 * Admin verbs that change what a storage node of the cluster is for: drain, maintenance, in, remove.
 *
 * The state stands in the map, so that it outlives this voter. Placement takes no disk of a node that drains, and the walk of
 * repair (upkeep/repair_walk.h) copies its shards to others; how many are left is counted from the records.
 */
#include "server/admin/cluster/admin_node.h"
#include "common/base/mem.h"
#include "gateway/data/cluster_map_durability.h"
#include "server/admin/admin_api.h"
#include "server/admin/cluster/disk_holdings.h"
#include "server/admin/cluster/machine_view.h"
#include "server/admin/cluster/move_forecast.h"
#include "server/admin/cluster/node_find.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/cluster_watch.h"
#include "server/cluster/safety/machine_count.h"

#include <string.h>

/* The disks of a node, those that were removed too; how many. */
static unsigned disks_of(const struct meta_cluster_reply *map, struct node_id node, struct disk_id *ret_disks)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < map->disk_count; i++) {
        if (node_id_equal(map->disks[i].node, node)) {
            ret_disks[count++] = map->disks[i].id;
        }
    }
    return count;
}

enum errc admin_nodes_holdings(struct server *server, const struct meta_cluster_reply *map, const struct node_choice *choice,
                               struct disk_holdings *ret, struct error *e)
{
    DISK_IDS(disks, map->disk_count);
    *ret = (struct disk_holdings){ .map = map, .disks = disks };
    for (uint32_t i = 0; i < map->node_count; i++) {
        if (node_is_chosen(choice, &map->nodes[i])) {
            ret->disk_count += disks_of(map, map->nodes[i].id, disks + ret->disk_count);
        }
    }
    const enum errc rc = disk_holdings_count(server, ret, e);
    ret->disks = NULL;
    return rc;
}

unsigned admin_node_may_drain(struct server *server, const struct meta_cluster_reply *map, struct node_id node, struct error *e)
{
    DISK_IDS(disks, map->disk_count);
    struct disk_holdings held = { .map = map, .disks = disks, .disk_count = disks_of(map, node, disks) };
    return disk_holdings_count(server, &held, e) == ERRC_OK ? places_suffice(server, &held, e) : 503;
}

static const char *const states[] = { [META_NODE_IN] = "in", [META_NODE_DRAINING] = "draining",
                                      [META_NODE_MAINTENANCE] = "maintenance", [META_NODE_REMOVED_FOR_EVER] = "removed" };

static uint8_t state_of(const char *text)
{
    for (uint8_t i = META_NODE_IN; text != NULL && i <= META_NODE_REMOVED_FOR_EVER; i++) {
        if (states[i] != NULL && strcmp(states[i], text) == 0) {
            return i;
        }
    }
    return 0;
}

/* ---- rules ---- */

/* Writes that must survive a machine need two of them, unless the cluster has only two. Likewise for zones. */
static unsigned class_writes_continue(struct server *server, const struct meta_cluster_reply *map, struct layout_class code,
                                      const struct node_choice *choice, struct error *e)
{
    const enum durability required = cluster_map_goal(server->map, (struct scheme){ code.k, code.m }, code.medium).required;
    const struct machine_count now = machine_count_of(server, map, code.medium, NULL),
                               after = machine_count_of(server, map, code.medium, choice);
    if (required == DURABILITY_ZONE && now.zones_with_space >= 2 && after.zones_with_space < 2) {
        return server_fail(e, 409,
                           "writes would be refused, because only one other zone is in service and has space: bring another back, add "
                           "space, or accept the risk with 'cairn durability rule machine'");
    }
    if (required >= DURABILITY_NODE && now.with_space >= 2 && after.with_space < 2) {
        return server_fail(e, 409,
                           "writes would be refused, because only one other machine is in service and has space: bring another back, "
                           "add space, or accept the risk with 'cairn durability rule disk'");
    }
    return 200;
}

unsigned admin_node_writes_continue(struct server *server, const struct meta_cluster_reply *map, const struct node_choice *choice,
                                    struct error *e)
{
    struct code_set codes;
    if (machine_count_of(server, map, MEDIUM_ANY, NULL).in_layout <= 2) {
        return 200;
    }
    if (class_codes_in_use(server, &codes, e) != ERRC_OK) {
        return 503;
    }
    unsigned status = 200;
    for (unsigned i = 0; i < codes.count && status == 200; i++) {
        status = class_writes_continue(server, map, codes.at[i], choice, e);
    }
    return status;
}

/* May the node be in that state? A status of HTTP, 200 if so. */
static unsigned change_check(struct server *server, const struct disk_holdings *held, const struct meta_node *node, uint8_t state,
                             struct error *e)
{
    bool silent = cluster_node_silent(server, node->id);
    if (state == META_NODE_REMOVED_FOR_EVER && held->shards > 0) {
        (void)error_set(e, ERRC_CONFLICT,
                        "%llu shards of %llu extents are still on the node's disks: run 'cairn node drain' first, or wait until they are "
                        "rebuilt elsewhere",
                        (unsigned long long)held->shards, (unsigned long long)held->extents);
        return 409;
    }
    if (state == META_NODE_REMOVED_FOR_EVER && !silent && node->role != ROLE_GATEWAY) { /* a stolen gateway cannot be stopped */
        return server_fail(e, 409, "the node is running: stop it first");
    }
    if (state == META_NODE_MAINTENANCE && held->unsafe > 0) {
        (void)error_set(e, ERRC_CONFLICT,
                        "%llu extents cannot be read without this node and those in maintenance: wait until they are back in service and "
                        "'cairn status' shows nothing degraded",
                        (unsigned long long)held->unsafe);
        return 409;
    }
    if (state == META_NODE_MAINTENANCE) {
        return admin_node_writes_continue(server, held->map, &(struct node_choice){ .node = node }, e);
    }
    return state == META_NODE_DRAINING ? places_suffice(server, held, e) : 200;
}

static enum errc disks_retire(struct server *server, const struct meta_cluster_reply *map, struct node_id node, struct error *e)
{
    enum errc rc = ERRC_OK;
    for (uint32_t i = 0; rc == ERRC_OK && i < map->disk_count; i++) {
        if (node_id_equal(map->disks[i].node, node) && map->disks[i].state != META_DISK_REMOVED) {
            rc = cluster_disk_state_put(server, &map->disks[i], META_DISK_REMOVED, e);
        }
    }
    return rc;
}

static enum errc state_put(struct server *server, const struct meta_node *node, uint8_t state, struct error *e)
{
    struct meta_command command = { .type = META_CMD_NODE_PUT, .node_put.node = *node };
    command.node_put.node.state = state;
    return cluster_map_propose(server, &command, "the node's state", e);
}

static unsigned change(const struct admin_query *query, const struct meta_cluster_reply *map, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    const json_t *body = query->body;
    const char *name = json_string_value(json_object_get(body, "node"));
    uint8_t state = state_of(json_string_value(json_object_get(body, "state")));
    bool dry_run = json_is_true(json_object_get(body, "dry_run"));
    const struct meta_node *node = NULL;
    if (name == NULL || state == 0) {
        return server_fail(e, 400, "specify the node, and its state: in, draining, maintenance or removed");
    }
    unsigned status = state == META_NODE_REMOVED_FOR_EVER ? node_or_gateway_find(map, name, &node, e) : node_find(map, name, &node, e);
    if (status != 200) {
        return status;
    }
    DISK_IDS(disks, map->disk_count);
    struct disk_holdings held = { .map = map, .disks = disks, .disk_count = disks_of(map, node->id, disks) };
    if (disk_holdings_count(server, &held, e) != ERRC_OK) {
        return 503;
    }
    if (state == META_NODE_REMOVED_FOR_EVER && (status = disk_holdings_confirm(query, &held, e)) != 200) {
        return status;
    }
    status = change_check(server, &held, node, state, e);
    if (status != 200) {
        return status;
    }
    enum errc rc = ERRC_OK;
    if (!dry_run) {
        rc = state == META_NODE_REMOVED_FOR_EVER ? disks_retire(server, map, node->id, e) : machine_intent_set(server, node->id, NULL, e);
        rc = rc == ERRC_OK ? state_put(server, node, state, e) : rc;
        if (rc == ERRC_OK && state == META_NODE_REMOVED_FOR_EVER) { /* only now, so that an interrupted removal continues */
            rc = machine_intent_set(server, node->id, NULL, e);
        }
        cluster_topology_changed(server);
    }
    if (rc != ERRC_OK) {
        return 503;
    }
    bool moves = state == META_NODE_DRAINING;
    bool leaves = moves || state == META_NODE_REMOVED_FOR_EVER;
    char id[ID_HEX_BYTES];
    id_hex(node->id.bytes, id);
    *ret_json = json_pack("{s:s,s:s,s:b,s:I,s:I,s:I}", "node", id, "state", states[state], "dry_run", dry_run ? 1 : 0,
                          "shards_on_it", (json_int_t)held.shards, "shards_to_move", (json_int_t)(moves ? held.shards : 0),
                          "bytes_to_move", (json_int_t)(moves ? held.bytes : 0));
    (void)json_object_set_new(*ret_json, "name", json_stringn((const char *)node->name.data, node->name.len));
    if (dry_run || moves) {
        move_forecast_add(server, map, disks, leaves ? held.disk_count : 0, moves ? held.bytes : 0, *ret_json);
    }
    return 200;
}

unsigned admin_node_state(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    if (query->server->cluster == NULL) {
        return server_fail(e, 409, "this server is not a cluster: it runs as a single process");
    }
    return admin_map_run(query, change, ret_json, e);
}
