#include "server/admin/cluster/status_safety.h"

#include "features/service/json_set.h"
#include "gateway/data/cluster_map_durability.h"
#include "server/cluster/durability_rule.h"
#include "server/cluster/medium_room.h"
#include "server/cluster/safety/machine_count.h"
#include "server/cluster/safety/tolerance.h"
#include "server/metrics/safety_watch.h"
#include "server/server.h"

#define FEW_GROUPS 512 /* so few are all read for each status */

/* The background census may be a minute old, but any disk that has failed since then shows in `impaired`. */
static struct stripe_census census_take(struct server *server, const struct meta_cluster_reply *map, const struct strength *impaired)
{
    struct stripe_census census = { .age = CENSUS_CURRENT };
    if (map->group_count > FEW_GROUPS || strength_count_all(server, &census.strength, NULL) != ERRC_OK) {
        census = safety_watch_census(server->admin.safety);
    }
    census.strength.weakest = tolerance_min(census.strength.weakest, impaired->weakest);
    census.strength.stripes_crowded = MAX(census.strength.stripes_crowded, impaired->stripes_crowded);
    return census;
}

static json_t *tolerance_json(struct loss_tolerance tolerance)
{
    if (tolerance.disks == INT_MAX) {
        return json_null();
    }
    tolerance = tolerance_normalized(tolerance);
    return json_pack("{s:i,s:i,s:i}", "disks", tolerance.disks, "machines", tolerance.nodes, "zones", tolerance.zones);
}

static json_t *basis_json(const struct safety_report *report, const struct stripe_census *census, const struct meta_cluster_reply *map)
{
    json_t *json = json_object();
    (void)json_object_set_new(json, "stripes", census->age != CENSUS_MISSING ? tolerance_json(report->stripes) : json_null());
    (void)json_object_set_new(json, "writes", tolerance_json(report->writes));
    (void)json_object_set_new(json, "metadata", tolerance_json(report->metadata.copies));
    (void)json_object_set_new(json, "quorum", tolerance_json(report->metadata.quorum));
    (void)json_object_set_new(json, "whole_quorum", tolerance_json(report->metadata.whole_quorum));
    (void)json_object_set_new(json, "key_shares", tolerance_json(report->metadata.key_shares));
    json_number_set(json, "nodes_per_host", report->nodes_per_host);
    json_number_set(json, "disks_per_device", report->disks_per_device);
    (void)json_object_set_new(json, "has_zones", json_boolean(machines_have_zones(map)));
    return json;
}

/* ---- the rule for each scheme in use ---- */

static struct durability_goal goal_of(struct server *server, struct layout_class code)
{
    return cluster_map_goal(server->map, (struct scheme){ code.k, code.m }, code.medium);
}

static json_t *code_json(struct layout_class code, bool is_default)
{
    json_t *json = json_pack("{s:o,s:b}", "erasure", json_sprintf("%u+%u", code.k, code.m), "is_default", is_default);
    json_medium_set(json, code.medium);
    return json;
}

/* NULL if the scheme's writes must survive a machine, or if the reason applies to the whole store. */
static const char *exemption_of(struct server *server, struct layout_class code)
{
    if (code.m == 0) {
        return "no_parity";
    }
    if (server->cluster == NULL || !cluster_map_counts_machines(server->map) ||
        !cluster_map_has_class(server->map, code.k, code.m, code.medium)) {
        return NULL;
    }
    const struct durability_goal goal = goal_of(server, code);
    if (goal.wanted < DURABILITY_NODE) {
        return "layout";
    }
    return goal.required < DURABILITY_NODE ? "lone_node" : NULL;
}

static json_t *exemptions_json(struct server *server, const struct meta_cluster_reply *map, const struct code_set *codes)
{
    json_t *rows = json_array();
    for (unsigned i = 0; i < codes->count; i++) {
        const char *reason = exemption_of(server, codes->at[i]);
        if (reason == NULL) {
            continue;
        }
        struct layout_class safe;
        const bool has_safe = medium_room_best_scheme(map, codes->at[i].medium, &safe);
        json_t *row = code_json(codes->at[i], i == 0);
        (void)json_object_set_new(row, "reason", json_string(reason));
        (void)json_object_set_new(row, "safe_erasure", has_safe ? json_sprintf("%u+%u", safe.k, safe.m) : json_null());
        (void)json_array_append_new(rows, row);
    }
    return rows;
}

/* Empty unless a scheme could survive the loss of a zone with these disks. */
static json_t *zone_unsafe_json(const struct meta_cluster_reply *map, const struct code_set *codes)
{
    json_t *rows = json_array();
    for (unsigned i = 0; i < codes->count && machines_have_zones(map); i++) {
        struct layout_class safe;
        if (!medium_room_survives_zone(map, codes->at[i], NULL) && medium_room_zone_scheme(map, codes->at[i], &safe)) {
            json_t *row = code_json(codes->at[i], i == 0);
            (void)json_object_set_new(row, "safe_erasure", json_sprintf("%u+%u", safe.k, safe.m));
            (void)json_array_append_new(rows, row);
        }
    }
    return rows;
}

/* The first scheme that only one machine or zone can take. If none can, the rule is not what refuses the writes. */
static json_t *shortage_json(struct server *server, const struct meta_cluster_reply *map, const struct code_set *codes)
{
    for (unsigned i = 0; i < codes->count; i++) {
        if (goal_of(server, codes->at[i]).required < DURABILITY_NODE) {
            continue;
        }
        const struct machine_count machines = machine_count_of(server, map, codes->at[i].medium, NULL);
        const bool lacks_zones = goal_of(server, codes->at[i]).required == DURABILITY_ZONE && machines.zones_with_space == 1;
        if (machines.with_space == 1 || lacks_zones) {
            json_t *json = code_json(codes->at[i], i == 0);
            (void)json_object_set_new(json, "domain", json_string(lacks_zones ? "zone" : "machine"));
            json_number_set(json, "full", machines.in_service - machines.with_space);
            json_number_set(json, "out_of_service", machines.in_layout - machines.in_service);
            return json;
        }
    }
    return json_null();
}

static void rule_add(struct server *server, const struct meta_cluster_reply *map, const struct code_set *codes, json_t *status)
{
    json_t *shortage = shortage_json(server, map, codes);
    if (json_is_true(json_object_get(shortage, "is_default"))) {
        const bool is_full = json_integer_value(json_object_get(shortage, "full")) > 0;
        const char *domain = json_string_value(json_object_get(shortage, "domain"));
        (void)json_object_set_new(status, "writes_refused",
                                  json_sprintf("only one %s %s", domain, is_full ? "in service is not full" : "is in service"));
    }
    (void)json_object_set_new(status, "machine_shortage", shortage);
    (void)json_object_set_new(status, "durability_rule", json_string(durability_rule_name(cluster_map_rule(server->map))));
    (void)json_object_set_new(status, "zone_unsafe_schemes", zone_unsafe_json(map, codes));
    (void)json_object_set_new(status, "exempt_schemes", exemptions_json(server, map, codes));
}

enum errc status_safety_add(struct server *server, const struct strength *impaired, json_t *status, struct error *e)
{
    META_CALL(call);
    enum durability rule;
    enum errc rc = meta_call_map(&server->context, &call, e);
    if (rc == ERRC_OK) {
        rc = durability_rule_read(server, &rule, e); /* a new leader's map may not have it yet */
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    const struct meta_cluster_reply *map = &call.op.cluster;
    const struct stripe_census census = census_take(server, map, impaired);
    struct safety_report report;
    rc = safety_report_make(server, map, &census, &report, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    (void)json_object_set_new(status, "tolerance",
                              json_pack("{s:o,s:o}", "data", tolerance_json(report.data), "service", tolerance_json(report.service)));
    (void)json_object_set_new(status, "tolerance_basis", basis_json(&report, &census, map));
    json_number_set(status, "crowded_stripes", census.strength.stripes_crowded);
    json_number_set(status, "narrow_stripes", impaired->stripes_narrow);
    rule_add(server, map, &report.codes, status);
    return ERRC_OK;
}
