#include "server/cluster/upkeep_setting.h"

#include "server/server.h"

#define ARENA_BYTES 4096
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
    struct arena arena;
    struct meta_op op;
    const struct meta_query query = upkeep_setting_query();
    arena_init(&arena, ARENA_BYTES);
    enum errc rc = wait_query(&server->meta, server->completions, &arena, &op, &query, e);
    if (rc == ERRC_OK) {
        *ret = upkeep_setting_of(&op.setting);
    }
    meta_op_release(&op);
    arena_done(&arena);
    return rc;
}

enum errc upkeep_setting_put(struct server *server, struct upkeep_setting upkeep, struct error *e)
{
    uint8_t value[UPKEEP_SETTING_BYTES];
    upkeep_setting_encode(upkeep, value);
    const struct meta_command command = { .type = META_CMD_SETTING_PUT,
                                          .setting_put = { slice_str(UPKEEP_SETTING), slice_of(value, sizeof(value)) } };
    struct meta_op op;
    enum errc rc = wait_propose(&server->meta, server->completions, &op, &command, e);
    if (rc == ERRC_OK && op.result.outcome != META_OK) {
        rc = error_set(e, ERRC_CONFLICT, "the setting was not taken: outcome %u", op.result.outcome);
    }
    meta_op_release(&op);
    return rc;
}
