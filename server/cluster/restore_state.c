#include "server/cluster/restore_state.h"

#include "features/service/json_setting.h"
#include "server/cluster/upkeep_setting.h"
#include "server/server.h"

static enum errc repair_hold(struct server *server, bool holds, struct error *e)
{
    struct upkeep_setting upkeep = { .awaits_salvage = false };
    const enum errc rc = upkeep_setting_get(server, &upkeep, e);
    if (rc != ERRC_OK || upkeep.awaits_salvage == holds) {
        return rc;
    }
    upkeep.awaits_salvage = holds;
    return upkeep_setting_put(server, upkeep, e);
}

enum errc restore_state_get(struct server *server, enum restore_state *ret, struct error *e)
{
    json_t *stored = json_setting_get(&server->context, SETTING_RESTORE, e);
    *ret = RESTORE_FINISHED;
    if (stored == NULL) {
        return e->code;
    }
    if (json_is_true(json_object_get(stored, "needs_salvage"))) {
        *ret = json_is_true(json_object_get(stored, "automatic")) ? RESTORE_AWAITS_DISKS : RESTORE_AWAITS_OPERATOR;
    } else if (json_is_true(json_object_get(stored, "shards_kept"))) {
        *ret = RESTORE_KEEPS_SHARDS;
    }
    json_decref(stored);
    return ERRC_OK;
}

/* In this order, a crash never leaves repair paused without the status saying why. */
enum errc restore_state_put(struct server *server, enum restore_state state, struct error *e)
{
    const bool needs_salvage = state == RESTORE_AWAITS_OPERATOR || state == RESTORE_AWAITS_DISKS;
    if (!needs_salvage && repair_hold(server, false, e) != ERRC_OK) {
        return e->code;
    }
    json_t *value = json_pack("{s:b,s:b,s:b}", "needs_salvage", needs_salvage, "automatic", state == RESTORE_AWAITS_DISKS, "shards_kept",
                              state == RESTORE_KEEPS_SHARDS);
    const enum errc rc = json_setting_put(&server->context, SETTING_RESTORE, value, e);
    return rc == ERRC_OK && needs_salvage ? repair_hold(server, true, e) : rc;
}
