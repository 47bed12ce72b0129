#include "server/cluster/restore_state.h"

#include "features/service/json_setting.h"
#include "features/service/meta_call.h"
#include "server/cluster/upkeep_setting.h"
#include "server/server.h"

#include <sys/param.h>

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

enum errc restore_flag_get(struct server *server, const char *name, bool *ret_is_set, struct error *e)
{
    META_CALL(call);
    const enum errc rc = meta_call_setting(&server->context, &call, name, e);
    *ret_is_set = rc == ERRC_OK && call.op.setting.outcome == META_OK && call.op.setting.value.len > 0;
    return rc;
}

enum errc restore_flag_clear(struct server *server, const char *name, struct error *e)
{
    bool is_set = false;
    const enum errc rc = restore_flag_get(server, name, &is_set, e);
    return is_set ? meta_setting_write(&server->context, name, SLICE_EMPTY, e) : rc;
}

enum errc restore_leftovers_get(struct server *server, bool *ret_exist, struct error *e)
{
    return restore_flag_get(server, META_SETTING_LEFTOVERS, ret_exist, e);
}

enum errc restore_leftovers_end(struct server *server, struct error *e)
{
    return restore_flag_clear(server, META_SETTING_LEFTOVERS, e);
}

static enum errc leftovers_begin(struct server *server, struct error *e)
{
    uint8_t now_ms[sizeof(uint64_t)];
    store_le64(now_ms, MAX(env_wall_ms(server->env), 1));
    return meta_setting_write(&server->context, META_SETTING_LEFTOVERS, slice_of(now_ms, sizeof(now_ms)), e);
}

enum errc restore_record_get(struct server *server, struct restore_record *ret, struct error *e)
{
    json_auto_t *json = json_setting_get(&server->context, SETTING_RESTORE_RECORD, e);
    *ret = restore_record_parse(json);
    return json != NULL ? ERRC_OK : e->code;
}

enum errc restore_origin_note(struct server *server, struct restore_origin origin, struct error *e)
{
    struct restore_record record;
    if (restore_record_get(server, &record, e) != ERRC_OK) {
        return e->code;
    }
    restore_record_add(&record, origin);
    return json_setting_put(&server->context, SETTING_RESTORE_RECORD, restore_record_json(&record), e);
}

/* In this order, a crash never leaves others shut out without the status saying why. */
enum errc restore_review_end(struct server *server, struct error *e)
{
    struct restore_record record;
    if (restore_flag_clear(server, SETTING_ROOT_ONLY, e) != ERRC_OK || restore_record_get(server, &record, e) != ERRC_OK ||
        !record.needs_review) {
        return e->code;
    }
    record.needs_review = false;
    return json_setting_put(&server->context, SETTING_RESTORE_RECORD, restore_record_json(&record), e);
}

/* A rollback, or a storage node that the metadata does not know, shows that more is missing than the last restore could tell. */
static enum errc gap_forget(struct server *server, struct error *e)
{
    struct restore_record record;
    if (restore_record_get(server, &record, e) != ERRC_OK || record.gap_ms != 0) {
        return e->code;
    }
    record.gap_ms = RESTORE_GAP_UNKNOWN;
    return json_setting_put(&server->context, SETTING_RESTORE_RECORD, restore_record_json(&record), e);
}

/* In this order, a crash never leaves repair paused without the status saying why. */
enum errc restore_state_put(struct server *server, enum restore_state state, struct error *e)
{
    const bool needs_salvage = state == RESTORE_AWAITS_OPERATOR || state == RESTORE_AWAITS_DISKS;
    if (needs_salvage && (leftovers_begin(server, e) != ERRC_OK || gap_forget(server, e) != ERRC_OK)) {
        return e->code;
    }
    if (!needs_salvage && repair_hold(server, false, e) != ERRC_OK) {
        return e->code;
    }
    json_t *value = json_pack("{s:b,s:b,s:b}", "needs_salvage", needs_salvage, "automatic", state == RESTORE_AWAITS_DISKS, "shards_kept",
                              state == RESTORE_KEEPS_SHARDS);
    const enum errc rc = json_setting_put(&server->context, SETTING_RESTORE, value, e);
    return rc == ERRC_OK && needs_salvage ? repair_hold(server, true, e) : rc;
}
