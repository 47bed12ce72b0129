/* `cairn durability rule`: shows and changes which loss a write must survive. */
#include "common/base/level.h"
#include "gateway/data/cluster_map_durability.h"
#include "server/admin/admin_api.h"
#include "server/cluster/durability_rule.h"
#include "server/cluster/voter_links.h"
#include "server/server.h"

#include <string.h>

unsigned admin_durability_rule(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    META_CALL(call);
    if (meta_call_setting(&query->server->context, &call, META_SETTING_DURABILITY_RULE, e) != ERRC_OK) {
        return 503;
    }
    *ret_json = json_pack("{s:s}", "rule", durability_rule_name(durability_rule_counts_machines(&call.op.setting)));
    return 200;
}

/* As the leader, it would not pass the setting on. Other processes do not matter: an offline node must not block this way out. */
static bool has_older_voter(struct server *server)
{
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    const unsigned count = voter_links_list(server, voters);
    for (unsigned i = 0; i < count; i++) {
        char version[IDENTITY_TEXT_BYTES];
        unsigned level = 0;
        if (voter_links_program(server, voters[i].node, version, &level) && level > 0 && level < LEVEL_MACHINES) {
            return true;
        }
    }
    return false;
}

unsigned admin_durability_rule_set(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    const char *rule = json_string_value(json_object_get(query->body, "rule"));
    if (rule == NULL || (strcmp(rule, DURABILITY_RULE_MACHINE) != 0 && strcmp(rule, META_DURABILITY_RULE_DISK) != 0)) {
        return server_fail(e, 400, "specify the rule: machine or disk");
    }
    if (server->cluster == NULL) {
        return server_fail(e, 409, "the rule is only for clusters: a single server has all its disks in one machine");
    }
    if (has_older_voter(server)) {
        return server_fail(e, 409, "not all voters are upgraded: see 'cairn node list'");
    }
    if (meta_setting_write(&server->context, META_SETTING_DURABILITY_RULE, slice_str(rule), e) != ERRC_OK) {
        return 503;
    }
    cluster_map_set_counts_machines(server->map, strcmp(rule, DURABILITY_RULE_MACHINE) == 0);
    return admin_durability_rule(query, ret_json, e);
}
