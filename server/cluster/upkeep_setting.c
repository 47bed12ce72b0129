#include "server/cluster/upkeep_setting.h"

#include "server/server.h"

#define REBALANCE_STOPPED 1 /* bits of the second byte; earlier releases read either as stopped */
#define AWAITS_SALVAGE    2

void upkeep_setting_encode(struct upkeep_setting upkeep, uint8_t ret_value[UPKEEP_SETTING_BYTES])
{
    ret_value[0] = upkeep.repair_paused;
    ret_value[1] = (uint8_t)((upkeep.rebalance_stopped ? REBALANCE_STOPPED : 0) | (upkeep.awaits_salvage ? AWAITS_SALVAGE : 0));
}

struct meta_query upkeep_setting_query(void)
{
    return (struct meta_query){ .type = META_QRY_SETTING, .name = slice_str(UPKEEP_SETTING) };
}

struct upkeep_setting upkeep_setting_of(const struct meta_setting_reply *reply)
{
    bool known = reply->outcome == META_OK && reply->value.len == 2;
    return (struct upkeep_setting){ .repair_paused = known && reply->value.data[0] != 0,
                                    .rebalance_stopped = known && (reply->value.data[1] & REBALANCE_STOPPED) != 0,
                                    .awaits_salvage = known && (reply->value.data[1] & AWAITS_SALVAGE) != 0 };
}

enum errc upkeep_setting_get(struct server *server, struct upkeep_setting *ret, struct error *e)
{
    META_CALL(call);
    const struct meta_query query = upkeep_setting_query();
    enum errc rc = meta_call_query(&server->context, &call, &query, e);
    if (rc == ERRC_OK) {
        *ret = upkeep_setting_of(&call.op.setting);
    }
    return rc;
}

enum errc upkeep_setting_put(struct server *server, struct upkeep_setting upkeep, struct error *e)
{
    uint8_t value[UPKEEP_SETTING_BYTES];
    upkeep_setting_encode(upkeep, value);
    return meta_setting_write(&server->context, UPKEEP_SETTING, slice_of(value, sizeof(value)), e);
}
