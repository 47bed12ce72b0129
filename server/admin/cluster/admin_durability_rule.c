/* `cairn durability rule`: shows and changes which loss a write must survive. */
#include "common/base/level.h"
#include "gateway/data/cluster_map_durability.h"
#include "server/admin/admin_api.h"
#include "server/cluster/durability_rule.h"
#include "server/server.h"

#include <string.h>

unsigned admin_durability_rule(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    META_CALL(call);
    if (meta_call_setting(&query->server->context, &call, DURABILITY_RULE_SETTING, e) != ERRC_OK) {
        return 503;
    }
    *ret_json = json_pack("{s:s}", "rule", durability_rule_name(durability_rule_counts_machines(&call.op.setting)));
    return 200;
}

unsigned admin_durability_rule_set(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    const char *rule = json_string_value(json_object_get(query->body, "rule"));
    if (rule == NULL || (strcmp(rule, DURABILITY_RULE_MACHINE) != 0 && strcmp(rule, DURABILITY_RULE_DISK) != 0)) {
        return server_fail(e, 400, "specify the rule: machine or disk");
    }
    if (server->cluster == NULL) {
        return server_fail(e, 409, "the rule is only for clusters: a single server has all its disks in one machine");
    }
    if (voter_level(server->voter) < LEVEL_MACHINES) {
        return server_fail(e, 409, "not all processes of the cluster are upgraded: see 'cairn node list'");
    }
    if (meta_setting_write(&server->context, DURABILITY_RULE_SETTING, slice_str(rule), e) != ERRC_OK) {
        return 503;
    }
    cluster_map_set_counts_machines(server->map, strcmp(rule, DURABILITY_RULE_MACHINE) == 0);
    return admin_durability_rule(query, ret_json, e);
}
