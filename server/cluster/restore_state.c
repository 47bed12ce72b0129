#include "server/cluster/restore_state.h"

#include "server/cluster/upkeep_setting.h"
#include "server/json_setting.h"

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

/* In this order, a crash never leaves repair paused without the status saying why. */
enum errc restore_state_put(struct server *server, bool needs_salvage, struct error *e)
{
    if (!needs_salvage && repair_hold(server, false, e) != ERRC_OK) {
        return e->code;
    }
    const enum errc rc = json_setting_put(server, SETTING_RESTORE, json_pack("{s:b}", "needs_salvage", needs_salvage), e);
    return rc == ERRC_OK && needs_salvage ? repair_hold(server, true, e) : rc;
}
