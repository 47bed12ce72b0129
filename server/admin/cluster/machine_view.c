#include "server/admin/cluster/machine_view.h"

#include "common/messages/slow_disk.h"
#include "common/rpc/rpc_epoch.h"
#include "features/service/json_set.h"
#include "features/service/json_setting.h"
#include "server/admin/cluster/admin_node.h"
#include "server/admin/space/capacity.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_level.h"
#include "server/cluster/durability_rule.h"
#include "server/cluster/fork_watch.h"
#include "server/cluster/machine_scheme.h"
#include "server/cluster/medium_room.h"

#include <string.h>

struct view_sources {
    struct server *server;
    const struct meta_cluster_reply *map;
    const json_t *intents;
    struct voter_status voter;
    struct history history;
    struct disk_reports reports;
};

enum errc machine_intent_set(struct server *server, struct node_id storage_node, const char *intent, struct error *e)
{
    char id[ID_HEX_BYTES];
    id_hex(storage_node.bytes, id);
    json_auto_t *intents = json_setting_get(&server->context, SETTING_MACHINES, e);
    if (intents == NULL) {
        return e->code;
    }
    if (intent != NULL) {
        (void)json_object_set_new(intents, id, json_string(intent));
    } else if (json_object_del(intents, id) != 0) {
        return ERRC_OK;
    }
    return json_setting_put(&server->context, SETTING_MACHINES, json_incref(intents), e);
}

static void voter_describe(const struct view_sources *sources, const struct meta_node *node, json_t *process)
{
    struct voter_member_status found = { .id = 0 };
    for (unsigned i = 0; i < sources->voter.member_count; i++) {
        const struct voter_member_status *member = &sources->voter.members[i];
        if (member->self ? node_id_equal(node->id, sources->server->node_id) : member_is(process, "id", member->node)) {
            found = *member;
        }
    }
    const bool is_connected = member_number(process, "level") > 0;
    const char *condition = voter_condition_name(is_connected ? found.condition : VOTER_OFFLINE);
    (void)json_object_update_new(process, json_pack("{s:b,s:b,s:b,s:s,s:b}", "running", found.is_current && is_connected, "votes",
                                                    found.votes, "leads", found.leads, "condition", condition, "full", found.is_full));
    json_number_set(process, "mirrors", found.spread.mirrors);
    if (history_has_keeper(&sources->history, node->id)) {
        (void)json_object_set_new(process, "salvaged", json_boolean(!sources->history.is_forked));
    }
}

static enum errc process_add(const struct view_sources *sources, const struct meta_node *node, json_t *machine, struct error *e)
{
    json_t *process = admin_node_json(sources->server, node);
    (void)json_array_append_new(json_object_get(machine, "processes"), process);
    if (node->role == ROLE_METADATA) {
        voter_describe(sources, node, process);
        return ERRC_OK;
    }
    (void)json_object_set_new(process, "running", json_boolean(cluster_heard_age(sources->server, node->id) < CLUSTER_SILENT_NS));
    json_t *intent = json_object_get(sources->intents, member_text(process, "id"));
    if (intent == NULL) {
        return ERRC_OK;
    }
    struct disk_holdings held;
    const enum errc rc = admin_nodes_holdings(sources->server, sources->map, &(struct node_choice){ .node = node }, &held, e);
    (void)json_object_set(process, "intent", intent);
    json_number_set(process, "shards", held.shards);
    return rc;
}

static void disk_add(const struct view_sources *sources, const struct meta_disk *disk, json_t *machine)
{
    const struct node_disk_status_entry *entry = disk_reports_find(&sources->reports, disk->id);
    const bool is_online = entry != NULL && (entry->state == DISK_ONLINE || entry->state == DISK_FULL);
    json_t *json = json_pack("{s:o,s:b,s:b}", "path", json_safe_text(disk->path), "online", is_online, "failed",
                             entry != NULL && entry->state == DISK_FENCED);
    (void)json_object_set_new(json, "slow", json_boolean(entry != NULL && disk_entry_is_slow(entry)));
    json_id_set(json, "id", disk->id.bytes);
    json_id_set(json, "node", disk->node.bytes);
    json_number_set(json, "total_bytes", disk->bytes);
    json_number_set(json, "free_bytes", is_online ? entry->free_bytes : 0);
    json_number_set(json, "dead_bytes", is_online ? entry->dead_bytes : 0);
    (void)json_array_append_new(json_object_get(machine, "disks"), json);
}

static void space_add(const struct view_sources *sources, const struct meta_node *node, json_t *machine)
{
    const struct capacity capacity = capacity_of_node(sources->server, sources->map, &sources->reports, node->id);
    json_number_set(machine, "size_bytes", (uint64_t)member_number(machine, "size_bytes") + capacity.size_bytes + capacity.offline_bytes);
    json_number_set(machine, "free_bytes", (uint64_t)member_number(machine, "free_bytes") + capacity.free_bytes);
}

static const char *machine_state(const json_t *machine)
{
    const json_t *storage = machine_process(machine, "storage-node");
    if (!member_is(storage, "intent", "")) {
        return member_is(storage, "intent", "remove") ? "removing" : "replacing";
    }
    if (member_is(storage, "state", "maintenance")) {
        return "maintenance";
    }
    const json_t *voter = machine_process(machine, "metadata");
    bool runs = false, is_whole = voter == NULL || member_is(voter, "condition", "working");
    FOR_EACH_IN (process, machine, "processes") {
        runs = runs || member_flag(process, "running");
        is_whole = is_whole && machine_role_runs(machine, member_text(process, "role"));
    }
    FOR_EACH_IN (disk, machine, "disks") {
        is_whole = is_whole && member_flag(disk, "online");
    }
    if (!runs) {
        return "offline";
    }
    if (member_is(storage, "state", "draining")) {
        return "draining";
    }
    return is_whole ? "online" : "degraded";
}

static const char *voter_state(const json_t *voter)
{
    if (voter == NULL) {
        return NULL;
    }
    if (!member_flag(voter, "votes")) {
        return "standby";
    }
    return member_flag(voter, "leads") ? "leader" : "voter";
}

static json_t *machine_get(json_t *by_name, struct slice name)
{
    json_auto_t *text = json_safe_text(name);
    json_t *machine = json_object_get(by_name, json_string_value(text));
    if (machine == NULL) {
        machine = json_pack("{s:O,s:n,s:n,s:[],s:[]}", "name", text, "state", "metadata", "processes", "disks");
        (void)json_object_set_new(by_name, json_string_value(text), machine);
    }
    return machine;
}

static void machine_insert(json_t *machines, json_t *machine)
{
    size_t at = json_array_size(machines);
    while (at > 0 && strverscmp(member_text(json_array_get(machines, at - 1), "name"), member_text(machine, "name")) > 0) {
        at--;
    }
    (void)json_object_update_new(
        machine, json_pack("{s:s,s:s?}", "state", machine_state(machine), "metadata", voter_state(machine_process(machine, "metadata"))));
    const json_t *storage = machine_process(machine, "storage-node");
    const json_t *placed = storage != NULL ? storage : json_array_get(json_object_get(machine, "processes"), 0);
    (void)json_object_update_new(machine,
                                 json_pack("{s:s,s:b}", "zone", member_text(placed, "zone"), "witness", member_flag(placed, "witness")));
    (void)json_array_insert(machines, at, machine);
}

static enum errc machines_add(const struct view_sources *sources, json_t *view, struct error *e)
{
    const struct meta_cluster_reply *map = sources->map;
    json_auto_t *by_name = json_object();
    for (const struct meta_node *node = map->nodes; node < map->nodes + map->node_count; node++) {
        char id[ID_HEX_BYTES];
        id_hex(node->id.bytes, id);
        if (node->state == META_NODE_REMOVED_FOR_EVER) {
            (void)json_array_append_new(json_object_get(view, "removed"), json_string(id));
        } else if (process_add(sources, node, machine_get(by_name, node->name), e) != ERRC_OK) {
            return e->code;
        } else {
            space_add(sources, node, machine_get(by_name, node->name));
        }
    }
    for (uint32_t i = 0; i < map->disk_count; i++) {
        const struct meta_node *node = meta_cluster_node(map, map->disks[i].node);
        if (node != NULL && node->state != META_NODE_REMOVED_FOR_EVER && map->disks[i].state != META_DISK_REMOVED) {
            disk_add(sources, &map->disks[i], machine_get(by_name, node->name));
        }
    }
    for (void *at = json_object_iter(by_name); at != NULL; at = json_object_iter_next(by_name, at)) {
        machine_insert(json_object_get(view, "machines"), json_object_iter_value(at));
    }
    return ERRC_OK;
}

json_t *machine_view_make(struct server *server, const struct meta_cluster_reply *map, struct error *e)
{
    struct scheme scheme;
    enum durability rule;
    json_auto_t *intents = json_setting_get(&server->context, SETTING_MACHINES, e);
    json_auto_t *restore = intents != NULL ? json_setting_get(&server->context, SETTING_RESTORE, e) : NULL;
    if (restore == NULL || default_scheme_read(&server->context, &scheme, e) != ERRC_OK ||
        durability_rule_read(server, &rule, e) != ERRC_OK) {
        return NULL;
    }
    json_auto_t *view =
        json_pack("{s:b,s:o,s:b,s:[],s:[]}", "supervised", server->options.supervision != NULL, "erasure",
                  json_sprintf("%u+%u", scheme.k, scheme.m), "planning", cluster_topology_plans(server), "machines", "removed");
    struct view_sources sources = { .server = server, .map = map, .intents = intents };
    if (fork_history_read(&server->context, &sources.history, e) != ERRC_OK) {
        return NULL;
    }
    voter_status(server->voter, &sources.voter);
    cluster_disk_reports(server, &sources.reports);
    json_auto_t *capacity = capacity_json(server, map, &sources.reports, e);
    const bool is_complete = capacity != NULL && machines_add(&sources, view, e) == ERRC_OK;
    disk_reports_free(&sources.reports);
    if (!is_complete) {
        return NULL;
    }
    json_auto_t *layout = machine_layout(view);
    json_number_set(view, "level", sources.voter.level);
    json_number_set(view, "epoch", rpc_epoch());
    json_number_set(view, "authority_step", atomic_load(&server->cluster->authority.step));
    (void)json_object_set(view, "usable_bytes", json_object_get(capacity, "usable_bytes"));
    (void)json_object_set(view, "shares_filesystem", json_object_get(capacity, "shares_filesystem"));
    (void)json_object_set_new(view, "scheme_survives_machine", json_boolean(machine_scheme_survives(layout, scheme)));
    const bool survives_zone = medium_room_survives_zone(map, (struct layout_class){ scheme.k, scheme.m, MEDIUM_ANY }, NULL);
    (void)json_object_set_new(view, "scheme_survives_zone", json_boolean(survives_zone));
    (void)json_object_set_new(view, "durability_rule", json_string(durability_rule_name(rule)));
    (void)json_object_set_new(view, "needs_salvage", json_boolean(member_flag(restore, "needs_salvage")));
    (void)json_object_set_new(view, "forked", json_boolean(sources.history.is_forked));
    return json_incref(view);
}
