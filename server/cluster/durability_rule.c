#include "server/cluster/durability_rule.h"

#include "common/base/assert.h"
#include "gateway/data/cluster_map_durability.h"
#include "server/server.h"

static const char *const names[] = {
    [DURABILITY_DISK] = META_DURABILITY_RULE_DISK, [DURABILITY_NODE] = DURABILITY_RULE_MACHINE, [DURABILITY_ZONE] = DURABILITY_RULE_ZONE
};

const char *durability_rule_name(enum durability rule)
{
    ASSERT(rule >= DURABILITY_DISK && rule <= DURABILITY_ZONE);
    return names[rule];
}

enum durability durability_rule_named(struct slice name)
{
    for (enum durability rule = DURABILITY_DISK; rule <= DURABILITY_ZONE; rule++) {
        if (slice_equal_str(name, names[rule])) {
            return rule;
        }
    }
    return DURABILITY_NODE;
}

enum durability durability_rule_of(const struct meta_setting_reply *setting)
{
    return durability_rule_named(setting->outcome == META_OK ? setting->value : SLICE_EMPTY);
}

enum errc durability_rule_read(struct server *server, enum durability *ret_rule, struct error *e)
{
    META_CALL(call);
    const enum errc rc = meta_call_setting(&server->context, &call, META_SETTING_DURABILITY_RULE, e);
    if (rc == ERRC_OK) {
        *ret_rule = durability_rule_of(&call.op.setting);
        cluster_map_set_rule(server->map, *ret_rule);
    }
    return rc;
}

enum errc durability_rule_write(struct server *server, enum durability rule, struct error *e)
{
    const enum errc rc = meta_setting_write(&server->context, META_SETTING_DURABILITY_RULE, slice_str(durability_rule_name(rule)), e);
    if (rc == ERRC_OK && server->map != NULL) { /* `cairn cluster init` has none */
        cluster_map_set_rule(server->map, rule);
    }
    return rc;
}
