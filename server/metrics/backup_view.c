#include "server/metrics/backup_view.h"

#include "features/backup/backup_keeper.h"
#include "features/backup/remote_keeper.h"
#include "features/service/json_set.h"
#include "features/service/json_setting.h"
#include "gateway/s3/metric_text.h"
#include "gateway/s3/s3_time.h"
#include "server/cluster/restore_state.h"
#include "server/cluster/roles/server_background.h"
#include "server/server.h"

#include <sys/param.h>

static struct backup_status status_of(struct server *server)
{
    return backup_keeper_status(background_backup(atomic_load(&server->background)));
}

json_t *backup_view_json(struct server *server)
{
    static const char *const names[] = {
        [BACKUP_STARTING] = "starting", [BACKUP_MISSING] = "missing", [BACKUP_BEHIND] = "behind", [BACKUP_CURRENT] = "current"
    };
    const struct backup_status status = status_of(server);
    if (status.state == BACKUP_INACTIVE) {
        return json_null();
    }
    json_t *json =
        json_pack("{s:s,s:b,s:o,s:{s:i,s:i,s:i}}", "state", names[status.state], "lacks_deletions", status.lacks_frees, "error",
                  status.obstacle.code != ERRC_OK ? json_safe_text(slice_str(status.obstacle.text)) : json_null(), "tolerates", "disks",
                  MAX(status.tolerance.disks, 0), "machines", MAX(status.tolerance.nodes, 0), "zones", MAX(status.tolerance.zones, 0));
    json_number_set(json, "age_seconds", status.age_ms / 1000);
    json_number_set(json, "moment_ms", status.wall_ms);
    json_number_set(json, "index", status.index);
    json_number_set(json, "checkpoint_bytes", status.checkpoint_bytes);
    json_number_set(json, "log_bytes", status.log_bytes);
    return json;
}

static json_t *newer_backup_json(struct server *server, const struct restore_record *record)
{
    const struct other_backup other = status_of(server).other;
    char id[CATALOG_ID_BYTES], moment[S3_TIME_ISO_BYTES];
    if (other.end.index == 0 || record->origin_count == 0) {
        return json_null();
    }
    s3_time_iso(other.end.wall_ms, moment);
    return json_pack("{s:s,s:s}", "name", catalog_id(other.name, id), "moment", moment);
}

json_t *backup_view_restore_json(struct server *server, struct error *e)
{
    struct restore_record record;
    enum restore_state state = RESTORE_FINISHED;
    bool has_leftovers = false, is_on_hold = false, admits_only_root = false;
    if (restore_record_get(server, &record, e) != ERRC_OK || restore_state_get(server, &state, e) != ERRC_OK ||
        restore_leftovers_get(server, &has_leftovers, e) != ERRC_OK ||
        restore_flag_get(server, SETTING_RESTORE_HOLD, &is_on_hold, e) != ERRC_OK ||
        restore_flag_get(server, SETTING_ROOT_ONLY, &admits_only_root, e) != ERRC_OK) {
        return NULL;
    }
    json_t *json = json_pack(
        "{s:b,s:b,s:b,s:b,s:b,s:b,s:b,s:o,s:n}", "was_restored", record.origin_count > 0 || has_leftovers || state != RESTORE_FINISHED,
        "needs_salvage", state == RESTORE_AWAITS_OPERATOR || state == RESTORE_AWAITS_DISKS, "shards_kept", state == RESTORE_KEEPS_SHARDS,
        "on_hold", is_on_hold, "has_leftovers", has_leftovers, "needs_review", record.needs_review, "root_only", admits_only_root,
        "newer_backup", has_leftovers ? newer_backup_json(server, &record) : json_null(), "gap_seconds");
    json_number_set(json, "moment_ms", record.moment_ms);
    if (record.gap_ms != RESTORE_GAP_UNKNOWN) {
        json_number_set(json, "gap_seconds", (record.gap_ms + 999) / 1000);
    }
    return json;
}

static struct remote_backup_status remote_status_of(struct server *server)
{
    return remote_keeper_status(background_remote_backup(atomic_load(&server->background)));
}

static uint64_t remote_age_s(struct server *server, const struct remote_schedule *schedule)
{
    const uint64_t now_ms = env_wall_ms(server->env), since_ms = MAX(schedule->moment_ms, schedule->set_ms);
    return now_ms > since_ms ? (now_ms - since_ms) / 1000 : 0;
}

json_t *backup_view_remote_json(struct server *server)
{
    const struct remote_backup_status status = remote_status_of(server);
    struct remote_schedule schedule;
    if (remote_schedule_get(&server->context, &schedule, &(struct error)ERROR_INIT) != ERRC_OK) {
        schedule = status.schedule;
    }
    if (schedule.remote[0] == '\0') {
        return json_null();
    }
    const bool has_failed = status.schedule.set_ms == schedule.set_ms && status.obstacle.code != ERRC_OK;
    json_t *json = json_pack("{s:s,s:o,s:o}", "remote", schedule.remote, "to", json_sprintf("s3://%s/%s", schedule.bucket, schedule.prefix),
                             "error", has_failed ? json_safe_text(slice_str(status.obstacle.text)) : json_null());
    (void)json_object_set_new(json, "paused", json_boolean(remote_schedule_is_paused(&schedule, server->voter)));
    json_number_set(json, "every_seconds", schedule.every_s);
    json_number_set(json, "keep_seconds", schedule.keep_s);
    json_number_set(json, "moment_ms", schedule.moment_ms);
    json_number_set(json, "age_seconds", remote_age_s(server, &schedule));
    return json;
}

static void remote_metrics_write(struct server *server, struct enc *out)
{
    const struct remote_backup_status status = remote_status_of(server);
    if (status.schedule.remote[0] == '\0') {
        return;
    }
    metric_text_single(out, "cairn_remote_backup_age_seconds", "gauge",
                       "Age of the last metadata backup at the remote, or of the schedule if it has made none. Only at the leader.",
                       remote_age_s(server, &status.schedule));
    metric_text_single(out, "cairn_remote_backup_interval_seconds", "gauge", "Scheduled time between those backups. Only at the leader.",
                       status.schedule.every_s);
}

void backup_view_write(struct server *server, struct enc *out)
{
    remote_metrics_write(server, out);
    const struct backup_status status = status_of(server);
    if (status.state == BACKUP_INACTIVE) {
        return;
    }
    metric_text_single(out, "cairn_metadata_backup_current", "gauge",
                       "1 if the metadata backup on the storage nodes lacks at most 10 seconds. Only at a cluster's leader.",
                       status.state == BACKUP_CURRENT);
    metric_text_single(out, "cairn_metadata_backup_age_seconds", "gauge",
                       "Age of the metadata backup, or the time since the election if there is none. Only at a cluster's leader.",
                       status.age_ms / 1000);
    metric_text_single(out, "cairn_metadata_backup_bytes", "gauge",
                       "Size of the metadata backup, before parity. Only at a cluster's leader.",
                       status.checkpoint_bytes + status.log_bytes);
    metric_text_single(out, "cairn_metadata_backup_written_bytes_total", "counter",
                       "Bytes written for the metadata backup, before parity. Only at a cluster's leader.", status.written_bytes);
}
