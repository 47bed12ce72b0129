/* The routes of `cairn recovery finish`: what a restore has paused because it deletes data or writes elsewhere, and resuming it. */
#include "common/io/log.h"
#include "features/backup/remote_keeper.h"
#include "features/replication/bucket/site_state.h"
#include "features/service/json_setting.h"
#include "server/admin/admin_api.h"
#include "server/admin/admin_routes.h"
#include "server/admin/buckets/admin_inventory.h"
#include "server/admin/buckets/bucket_report.h"
#include "server/cluster/copy_guard.h"
#include "server/cluster/machine_json.h"
#include "server/cluster/restore_state.h"
#include "server/cluster/roles/server_background.h"
#include "server/metrics/backup_view.h"
#include "server/server.h"

static enum errc tiers_held_get(struct server *server, bool *ret_held, struct error *e)
{
    META_CALL(call);
    const enum errc rc = meta_call_query(&server->context, &call, &(struct meta_query){ .type = META_QRY_TIERS, .want_body = true }, e);
    *ret_held = rc == ERRC_OK && copy_guard_is_held(&call.op.tiers);
    return rc;
}

static json_t *paused_json(struct server *server, bool is_on_hold, struct error *e)
{
    struct site_state site;
    struct remote_schedule schedule;
    bool has_all_rules = false, holds_tiers = false;
    json_auto_t *rules = lifecycle_asleep_find(server, &has_all_rules);
    json_auto_t *inventories = json_array();
    if (!has_all_rules) {
        (void)error_set(e, ERRC_UNAVAILABLE, "the lifecycle rules cannot be read");
        return NULL;
    }
    if (admin_inventories_asleep(server, INVENTORIES_LIST, inventories, e) != ERRC_OK ||
        tiers_held_get(server, &holds_tiers, e) != ERRC_OK || remote_schedule_get(&server->context, &schedule, e) != ERRC_OK ||
        site_state_get(&server->context, &site, e) != ERRC_OK) {
        return NULL;
    }
    json_t *backups = remote_schedule_is_paused(&schedule, server->voter)
                          ? json_sprintf("s3://%s/%s at the remote %s", schedule.bucket, schedule.prefix, schedule.remote)
                          : json_null();
    return json_pack("{s:O,s:O,s:o,s:b,s:s?}", "lifecycle", rules, "inventories", inventories, "backups", backups, "remote_classes",
                     holds_tiers, "mirror", is_on_hold && site_is_sending(&site) ? site.remote : NULL);
}

unsigned admin_restore_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    json_auto_t *json = backup_view_restore_json(query->server, e);
    json_t *paused = json != NULL ? paused_json(query->server, member_flag(json, "on_hold"), e) : NULL;
    if (paused == NULL) {
        return 503;
    }
    (void)json_object_set_new(json, "paused", paused);
    *ret_json = json_incref(json);
    return 200;
}

/* Takes the body. */
static unsigned route_run(const struct admin_query *query, admin_verb handler, json_t *body, struct error *e)
{
    json_auto_t *taken = body;
    json_auto_t *answer = NULL;
    return handler(&(struct admin_query){ .server = query->server, .process = query->process, .body = taken }, &answer, e);
}

static unsigned rules_resume(const struct admin_query *query, const json_t *paused, struct error *e)
{
    FOR_EACH_IN (bucket, paused, "lifecycle") {
        const unsigned status = route_run(query, admin_lifecycle_start, json_pack("{s:O}", "bucket", bucket), e);
        if (status != 200 && status != 404) { /* 404: the rules were deleted meanwhile */
            return status;
        }
        error_clear(e);
    }
    return 200;
}

static unsigned backups_resume(struct server *server, struct error *e)
{
    struct remote_schedule schedule;
    struct remote_keeper *keeper = background_remote_backup(atomic_load(&server->background));
    if (keeper == NULL) {
        return server_fail(e, 503, "the leader is still starting");
    }
    return remote_schedule_get(&server->context, &schedule, e) == ERRC_OK && remote_keeper_schedule(keeper, schedule, e) == ERRC_OK ? 200
                                                                                                                                    : 503;
}

/* Each step can be repeated. The hold goes last, so that the status asks for this command until all have succeeded. */
static unsigned work_resume(const struct admin_query *query, struct error *e)
{
    struct server *server = query->server;
    struct site_state site;
    json_auto_t *paused = paused_json(server, true, e);
    if (paused == NULL || site_state_get(&server->context, &site, e) != ERRC_OK) {
        return 503;
    }
    unsigned status = 200;
    if (site_is_writable(&site)) { /* elsewhere they wait for a promotion */
        status = rules_resume(query, paused, e);
        if (status == 200) {
            status = http_status_of(admin_inventories_asleep(server, INVENTORIES_WAKE, NULL, e));
        }
    }
    if (status == 200 && member_flag(paused, "remote_classes")) {
        status = route_run(query, admin_tier_claim, json_object(), e);
    }
    if (status == 200 && !member_is(paused, "backups", "")) {
        status = backups_resume(server, e);
    }
    return status == 200 ? http_status_of(restore_flag_clear(server, SETTING_RESTORE_HOLD, e)) : status;
}

unsigned admin_restore_finish(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const bool resumes = member_flag(query->body, "resume"), is_reviewed = member_flag(query->body, "access_reviewed");
    enum restore_state state = RESTORE_FINISHED;
    if (restore_state_get(query->server, &state, e) != ERRC_OK) {
        return 503;
    }
    if (resumes && (state == RESTORE_AWAITS_OPERATOR || state == RESTORE_AWAITS_DISKS)) {
        return server_fail(e, 409, "a salvage must come first: run 'cairn recovery finish' again");
    }
    const unsigned status = resumes ? work_resume(query, e) : 200;
    if (status != 200) {
        return status;
    }
    if (is_reviewed && restore_review_end(query->server, e) != ERRC_OK) {
        return 503;
    }
    LOG_INFO(log_event("restore_finished"), log_u64("resumed", resumes), log_u64("access_reviewed", is_reviewed));
    return admin_restore_show(query, ret_json, e);
}
