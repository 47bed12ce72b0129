/* The routes of `cairn metadata schedule`. */
#include "features/backup/backup_keeper.h"
#include "features/backup/remote_keeper.h"
#include "server/admin/admin_api.h"
#include "server/admin/buckets/remote_guard.h"
#include "server/cluster/roles/server_background.h"
#include "server/metrics/backup_view.h"
#include "server/server.h"

#define EVERY_S_DEFAULT 3600
#define KEEP_S_DEFAULT  1209600
#define SECONDS_MAX     315360000

unsigned admin_backup_schedule(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct remote_schedule schedule;
    if (remote_schedule_get(query->process, &schedule, e) != ERRC_OK) {
        return 503;
    }
    *ret_json = json_pack("{s:o}", "schedule", backup_view_remote_json(query->server));
    return 200;
}

static unsigned schedule_prepare(const struct admin_query *query, struct remote_schedule *ret, struct error *e)
{
    struct s3_client place = { .region = NULL };
    const char *name = NULL, *to = NULL;
    json_int_t every_s = EVERY_S_DEFAULT, keep_s = KEEP_S_DEFAULT;
    if (json_unpack(query->body, "{s:s,s:s,s?I,s?I}", "remote", &name, "to", &to, "every_seconds", &every_s, "keep_seconds", &keep_s) !=
        0) {
        return server_fail(e, 400, "a schedule needs a remote and a place there: give --remote and --to");
    }
    if (every_s <= 0 || every_s > SECONDS_MAX || keep_s > SECONDS_MAX || (keep_s != 0 && keep_s < every_s)) {
        return server_fail(e, 400, "--every must be a duration such as 1h, and --keep either 'all' or at least as long, up to 3650d");
    }
    if (s3_client_place_set(&place, to, e) != ERRC_OK) {
        return http_status_of_refusal(e->code);
    }
    const struct remote_claim claim = {
        .use = REMOTE_USE_BACKUP, .remote = slice_str(name), .bucket = slice_str(place.bucket), .prefix = slice_str(place.prefix)
    };
    const unsigned status = remote_guard_claim(query, claim, NULL, NULL, e);
    if (status != 200) {
        return status;
    }
    *ret = (struct remote_schedule){ .every_s = (uint64_t)every_s, .keep_s = (uint64_t)keep_s };
    (void)snprintf(ret->remote, sizeof(ret->remote), "%s", name);
    memcpy(ret->bucket, place.bucket, sizeof(ret->bucket));
    memcpy(ret->prefix, place.prefix, sizeof(ret->prefix));
    return 200;
}

unsigned admin_backup_schedule_set(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct remote_schedule schedule = { .every_s = 0 };
    struct remote_keeper *keeper = background_remote_backup(atomic_load(&query->server->background));
    if (keeper == NULL) {
        return server_fail(e, 503, "the leader is still starting");
    }
    unsigned status = http_status_of(service_level_check(query->process, "scheduled backups", BACKUP_LEVEL, e));
    if (status == 200 && !json_is_true(json_object_get(query->body, "off"))) {
        status = schedule_prepare(query, &schedule, e);
    }
    if (status != 200) {
        return status;
    }
    return remote_keeper_schedule(keeper, schedule, e) == ERRC_OK ? admin_backup_schedule(query, ret_json, e) : 503;
}
