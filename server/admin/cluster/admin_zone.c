#include "server/admin/cluster/admin_zone.h"

#include "common/base/for_each.h"
#include "common/base/level.h"
#include "features/service/json_set.h"
#include "server/admin/admin_api.h"
#include "server/cluster/cluster.h"
#include "server/cluster/durability_rule.h"
#include "server/cluster/safety/zone_census.h"

#include <stdio.h>

#define REPAIR_BYTES_PER_SECOND_MIN (1 << 20)

static json_t *zone_json(struct server *server, const struct zone_row *zone)
{
    return json_pack("{s:o,s:i,s:i,s:i,s:i,s:i,s:b,s:b,s:b}", "name", json_safe_text(zone->name), "nodes", zone->node_count,
                     "nodes_offline", zone->silent_count, "witnesses", zone->witness_count, "witnesses_offline", zone->silent_witness_count,
                     "voters", zone->voter_count, "leads", slice_equal_str(zone->name, server->options.zone), "offline",
                     zone_is_offline(server, zone), "maintenance", zone->has_maintenance);
}

enum errc admin_zones_add(struct server *server, const struct meta_cluster_reply *map, json_t *json, struct error *e)
{
    struct zone_settings settings;
    enum durability rule;
    if (zone_settings_read(server, &settings, e) != ERRC_OK || durability_rule_read(server, &rule, e) != ERRC_OK) {
        return e->code;
    }
    struct zone_census census = zone_census_take(server, map);
    json_t *zones = json_array();
    FOR_EACH_OF (zone, census.rows, census.count) {
        (void)json_array_append_new(zones, zone_json(server, zone));
    }
    zone_census_free(&census);
    json_t *limit = settings.repair_bytes_per_second > 0 ? json_integer((json_int_t)settings.repair_bytes_per_second) : json_null();
    (void)json_object_update_new(json, json_pack("{s:o,s:s?,s:o,s:s}", "zones", zones, "leader_zone",
                                                 settings.leader_zone[0] != '\0' ? settings.leader_zone : NULL, "repair_bytes_per_second",
                                                 limit, "durability_rule", durability_rule_name(rule)));
    return ERRC_OK;
}

static unsigned single_server_refuse(struct error *e)
{
    return server_fail(e, 409, "a single server has no zones: see docs/guides/cluster.md");
}

unsigned admin_zones(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    if (query->server->cluster == NULL) {
        return single_server_refuse(e);
    }
    META_CALL(call);
    json_auto_t *json = json_object();
    if (meta_call_map(query->process, &call, e) != ERRC_OK || admin_zones_add(query->server, &call.op.cluster, json, e) != ERRC_OK) {
        return 503;
    }
    *ret_json = json_incref(json);
    return 200;
}

static bool has_voter_with_disks(const struct meta_cluster_reply *map, const char *zone)
{
    FOR_EACH_OF (node, map->nodes, map->node_count) {
        if (node->role == ROLE_METADATA && node->state != META_NODE_REMOVED_FOR_EVER && !meta_node_is_witness(node) &&
            slice_equal_str(node->zone, zone)) {
            return true;
        }
    }
    return false;
}

static unsigned leader_zone_take(const struct meta_cluster_reply *map, const json_t *value, struct zone_settings *settings, struct error *e)
{
    const char *zone = json_is_null(value) ? "" : json_string_value(value);
    if (zone == NULL) {
        return server_fail(e, 400, "leader_zone must be a zone's name, or null");
    }
    if (zone[0] != '\0' && !has_voter_with_disks(map, zone)) {
        (void)error_set(e, ERRC_CONFLICT, "no zone called '%.64s' has a voter that may lead: see 'cairn zone list'", zone);
        return 409;
    }
    (void)snprintf(settings->leader_zone, sizeof(settings->leader_zone), "%s", zone);
    return 200;
}

static unsigned settings_take(const struct meta_cluster_reply *map, const json_t *body, struct zone_settings *settings, struct error *e)
{
    const json_t *leader_zone = json_object_get(body, "leader_zone"), *limit = json_object_get(body, "repair_bytes_per_second");
    if (leader_zone == NULL && limit == NULL) {
        return server_fail(e, 400, "specify the leader's zone or the bandwidth of repair");
    }
    if (limit != NULL && !json_is_null(limit) && json_integer_value(limit) < REPAIR_BYTES_PER_SECOND_MIN) {
        return server_fail(e, 400, "the bandwidth of repair must be at least 1 MiB a second, or null");
    }
    if (limit != NULL) {
        settings->repair_bytes_per_second = (uint64_t)json_integer_value(limit);
    }
    return leader_zone != NULL ? leader_zone_take(map, leader_zone, settings, e) : 200;
}

unsigned admin_zones_set(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    if (server->cluster == NULL) {
        return single_server_refuse(e);
    }
    if (voter_level(server->voter) < LEVEL_ZONES) {
        return server_fail(e, 409, "not all processes are upgraded: see 'cairn node list'");
    }
    META_CALL(call);
    struct zone_settings settings;
    if (meta_call_map(query->process, &call, e) != ERRC_OK || zone_settings_read(server, &settings, e) != ERRC_OK) {
        return 503;
    }
    const unsigned status = settings_take(&call.op.cluster, query->body, &settings, e);
    if (status != 200) {
        return status;
    }
    return zone_settings_write(server, settings, e) == ERRC_OK ? admin_zones(query, ret_json, e) : 503;
}
