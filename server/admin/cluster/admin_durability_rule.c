/* `cairn durability rule`: shows and changes which loss a write must survive. */
#include "common/base/level.h"
#include "server/admin/admin_api.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/durability_rule.h"
#include "server/cluster/medium_room.h"
#include "server/cluster/safety/metadata_tolerance.h"
#include "server/cluster/voter_links.h"
#include "server/server.h"

#include <string.h>

unsigned admin_durability_rule(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    enum durability rule;
    if (durability_rule_read(query->server, &rule, e) != ERRC_OK) {
        return 503;
    }
    *ret_json = json_pack("{s:s}", "rule", durability_rule_name(rule));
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

static unsigned zone_schemes_check(struct server *server, const struct meta_cluster_reply *map, struct error *e)
{
    struct code_set codes;
    if (class_codes_in_use(server, &codes, e) != ERRC_OK) {
        return 503;
    }
    for (const struct layout_class *code = codes.at; code < codes.at + codes.count; code++) {
        struct layout_class safe;
        if (medium_room_survives_zone(map, *code, NULL)) {
            continue;
        }
        if (!medium_room_zone_scheme(map, *code, &safe)) {
            return server_fail(e, 409, "the rule needs disks in three zones: see 'cairn zone list'");
        }
        (void)error_set(e, ERRC_CONFLICT,
                        "the scheme %u+%u is in use, and cannot survive the loss of a zone with these disks. %u+%u can: switch to it with "
                        "'cairn class set' and 'cairn bucket upgrade'",
                        code->k, code->m, safe.k, safe.m);
        return 409;
    }
    return 200;
}

/* The supervisors of `cairn server --cluster` move the voters themselves once the rule is set. */
static unsigned zone_rule_check(struct server *server, struct error *e)
{
    if (voter_level(server->voter) < LEVEL_ZONES) {
        return server_fail(e, 409, "not all processes are upgraded: see 'cairn node list'");
    }
    META_CALL(call);
    if (meta_call_map(&server->context, &call, e) != ERRC_OK) {
        return 503;
    }
    const unsigned status = zone_schemes_check(server, &call.op.cluster, e);
    if (status != 200 || server->options.supervision != NULL) {
        return status;
    }
    struct voter_status voter;
    voter_status(server->voter, &voter);
    if (metadata_tolerance_of_voters(&voter, &call.op.cluster, (struct key_shares){ .threshold = 0 }).whole_quorum.zones < 1) {
        return server_fail(e, 409, "one zone has half of the voters or more: run them in three zones, and start each with its --zone");
    }
    return 200;
}

unsigned admin_durability_rule_set(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    const char *name = json_string_value(json_object_get(query->body, "rule"));
    const enum durability rule = durability_rule_named(name != NULL ? slice_str(name) : SLICE_EMPTY);
    if (name == NULL || strcmp(name, durability_rule_name(rule)) != 0) {
        return server_fail(e, 400, "specify the rule: zone, machine or disk");
    }
    if (server->cluster == NULL) {
        return server_fail(e, 409, "the rule is only for clusters: a single server has all its disks in one machine");
    }
    if (has_older_voter(server)) {
        return server_fail(e, 409, "not all voters are upgraded: see 'cairn node list'");
    }
    const unsigned status = rule == DURABILITY_ZONE ? zone_rule_check(server, e) : 200;
    if (status != 200) {
        return status;
    }
    return durability_rule_write(server, rule, e) == ERRC_OK ? admin_durability_rule(query, ret_json, e) : 503;
}
