#include "server/cluster/zone_settings.h"

#include "features/service/json_setting.h"
#include "server/cluster/cluster.h"
#include "server/cluster/machine_json.h"

#include <stdio.h>
#include <sys/param.h>

struct zone_settings zone_settings_of(const struct meta_setting_reply *reply)
{
    json_auto_t *json = reply->outcome == META_OK ? json_loadb((const char *)reply->value.data, reply->value.len, 0, NULL) : NULL;
    struct zone_settings settings = { .repair_bytes_per_second = (uint64_t)MAX(member_number(json, "repair_bytes_per_second"), 0) };
    (void)snprintf(settings.leader_zone, sizeof(settings.leader_zone), "%s", member_text(json, "leader_zone"));
    return settings;
}

void zone_settings_remember(struct server *server, struct zone_settings settings)
{
    (void)pthread_mutex_lock(&server->cluster->guard);
    server->cluster->zone_settings = settings;
    (void)pthread_mutex_unlock(&server->cluster->guard);
}

struct zone_settings zone_settings_known(struct server *server)
{
    (void)pthread_mutex_lock(&server->cluster->guard);
    const struct zone_settings settings = server->cluster->zone_settings;
    (void)pthread_mutex_unlock(&server->cluster->guard);
    return settings;
}

enum errc zone_settings_read(struct server *server, struct zone_settings *ret, struct error *e)
{
    META_CALL(call);
    const enum errc rc = meta_call_setting(&server->context, &call, ZONES_SETTING, e);
    if (rc == ERRC_OK) {
        *ret = zone_settings_of(&call.op.setting);
        zone_settings_remember(server, *ret);
    }
    return rc;
}

enum errc zone_settings_write(struct server *server, struct zone_settings settings, struct error *e)
{
    json_t *json = json_pack("{s:s,s:I}", "leader_zone", settings.leader_zone, "repair_bytes_per_second",
                             (json_int_t)settings.repair_bytes_per_second);
    const enum errc rc = json_setting_put(&server->context, ZONES_SETTING, json, e);
    if (rc == ERRC_OK) {
        zone_settings_remember(server, settings);
    }
    return rc;
}
