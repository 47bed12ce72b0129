/* The numbers of `cairn status` and `cairn disk list`. */
#include "common/base/mem.h"
#include "common/messages/slow_disk.h"
#include "features/remote/http/service_health.h"
#include "features/service/json_set.h"
#include "server/admin/admin_api.h"
#include "server/admin/buckets/admin_site.h"
#include "server/admin/buckets/bucket_report.h"
#include "server/admin/cluster/media_totals.h"
#include "server/admin/cluster/status_advice.h"
#include "server/admin/cluster/status_facts.h"
#include "server/admin/cluster/status_safety.h"
#include "server/admin/cluster/steady_report.h"
#include "server/admin/cluster/tier_view.h"
#include "server/admin/security/admin_kms.h"
#include "server/admin/security/admin_master_key.h"
#include "server/admin/space/capacity.h"
#include "server/admin/space/disk_survey.h"
#include "server/admin/space/space_report.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_clock.h"
#include "server/cluster/cluster_level.h"
#include "server/cluster/disks/cluster_stand_in.h"
#include "server/cluster/disks/disk_filesystems.h"
#include "server/cluster/disks/disk_media.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/roles/server_journal.h"
#include "server/cluster/roles/server_node.h"
#include "server/cluster/stripe_strength.h"
#include "server/compat_mode.h"
#include "server/fsck/disk_logs.h"
#include "server/metrics/backup_view.h"
#include "server/metrics/server_observe.h"
#include "server/server.h"

#include <stdio.h>
#include <string.h>

#define BRIEF_DISKS_MAX 48 /* up to here, a brief status lists healthy disks too */

static const char *disk_state_text(uint8_t state)
{
    static const char *const texts[] = { "unknown", "online", "full", "fenced", "absent" };
    return texts[state <= DISK_ABSENT ? state : 0];
}

/* What the disk's node said of it. In a cluster its node is the map's: another that has it too is not asked for it. */
static const struct node_disk_status_entry *entry_of(struct server *server, const struct disk_reports *reply, struct disk_id id)
{
    bool away = server->node == NULL && server_disk_state(server, id) == DISK_ABSENT;
    return away ? NULL : disk_reports_find(reply, id);
}

static json_t *filesystem_json(struct server *server, struct disk_id disk)
{
    struct disk_filesystem found;
    unsigned long long number;
    if (!disk_filesystems_find(server, disk, &found)) {
        return json_null();
    }
    memcpy(&number, found.space, sizeof(number));
    return json_sprintf("%llx", number);
}

static bool needs_attention(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk,
                            const struct node_disk_status_entry *entry)
{
    const struct meta_node *node = meta_cluster_node(map, disk->node);
    return entry == NULL || entry->state != DISK_ONLINE || disk_entry_is_slow(entry) || disk->state != META_DISK_IN ||
           (node != NULL && node->state == META_NODE_DRAINING) || disk_space_is_low(entry->total_bytes, disk_available_bytes(entry), 0) ||
           disk_logs_doubts(server->proof.disk_logs, &disk->id) > 0;
}

static json_t *disk_json(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk,
                         const struct node_disk_status_entry *entry)
{
    static const char *const placements[] = { [META_DISK_IN] = "in", [META_DISK_OUT] = "out", [META_DISK_REMOVED] = "removed",
                                              [META_DISK_DRAINING] = "draining" };
    const struct meta_node *node = meta_cluster_node(map, disk->node);
    json_t *json = json_object();
    json_id_set(json, "id", disk->id.bytes);
    (void)json_object_set_new(json, "node", node != NULL ? json_stringn((const char *)node->name.data, node->name.len) : json_null());
    (void)json_object_set_new(json, "path", json_stringn((const char *)disk->path.data, disk->path.len));
    (void)json_object_set_new(json, "state",
                              json_string(disk->state == META_DISK_REMOVED ? "removed"
                                          : entry != NULL                  ? disk_state_text(entry->state)
                                                                           : "absent"));
    (void)json_object_set_new(json, "placement", json_string(placements[disk->state]));
    (void)json_object_set_new(json, "needs_attention", json_boolean(needs_attention(server, map, disk, entry)));
    json_medium_set(json, disk->medium);
    (void)json_object_set_new(json, "medium_source",
                              disk->medium != MEDIUM_ANY ? json_string(medium_source_name(disk->medium_source)) : json_null());
    const struct block_device device = disk_device_of(server, disk->id, entry);
    (void)json_object_set_new(json, "device", device.name[0] != '\0' ? json_string(device.name) : json_null());
    (void)json_object_set_new(json, "serial", device.serial[0] != '\0' ? json_string(device.serial) : json_null());
    const struct node_disk_status_entry none = { .scrub_age_ms = UINT64_MAX };
    entry = entry != NULL ? entry : &none;
    char waits[STAND_IN_TEXT_BYTES] = "";
    if (entry->state != DISK_ONLINE) {
        stand_in_text(server, map, disk, waits);
    }
    if (disk_logs_doubts(server->proof.disk_logs, &disk->id) > 0) {
        (void)snprintf(waits, sizeof(waits), "it may be missing shards that the metadata lists: fsck checks for them");
    }
    struct slice reason = entry->reason.len != 0 ? entry->reason : slice_str(waits);
    (void)json_object_set_new(json, "reason", json_stringn((const char *)reason.data, reason.len));
    (void)json_object_set_new(json, "filesystem", filesystem_json(server, disk->id));
    json_number_set(json, "total_bytes", entry->total_bytes);
    json_number_set(json, "free_bytes", entry->free_bytes);
    json_number_set(json, "used_bytes", entry->used_bytes);
    json_number_set(json, "dead_bytes", entry->dead_bytes);
    json_number_set(json, "shards", entry->shard_count);
    json_number_set(json, "write_queue_bytes", entry->write_queue_bytes);
    json_number_set(json, "fsyncs", entry->fsync_count);
    json_number_set(json, "scrub_overdue_seconds", entry->scrub_overdue_s);
    (void)json_object_set_new(json, "scrub_age_seconds",
                              entry->scrub_age_ms == UINT64_MAX ? json_null()
                                                                : json_integer((json_int_t)(entry->scrub_age_ms / 1000)));
    return json;
}

static unsigned present_count(const struct meta_cluster_reply *map)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < map->disk_count; i++) {
        count += map->disks[i].state != META_DISK_REMOVED;
    }
    return count;
}

static void disks_add(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *reports, bool is_brief,
                      json_t *json)
{
    const bool is_abridged = is_brief && present_count(map) > BRIEF_DISKS_MAX;
    struct media_totals totals = { 0 };
    json_t *disks = json_array();
    for (uint32_t i = 0; i < map->disk_count; i++) {
        const struct meta_disk *disk = &map->disks[i];
        if (disk->state == META_DISK_REMOVED) {
            continue;
        }
        const struct node_disk_status_entry *entry = entry_of(server, reports, disk->id);
        json_auto_t *filesystem = filesystem_json(server, disk->id);
        media_totals_add(&totals, disk->medium, entry, json_string_value(filesystem));
        if (!is_abridged || needs_attention(server, map, disk, entry)) {
            (void)json_array_append_new(disks, disk_json(server, map, disk, entry));
        }
    }
    (void)json_object_set_new(json, "disks", disks);
    (void)json_object_set_new(json, "disks_abridged", json_boolean(is_abridged));
    (void)json_object_set_new(json, "media", media_totals_finish(&totals));
}

/* Asks the node and the map, and joins them. status: gets what else the map tells; NULL: nobody asks. */
static enum errc disks_json(const struct admin_query *query, json_t *json, json_t *status, struct error *e)
{
    struct server *server = query->server;
    const bool is_brief = status != NULL && strcmp(admin_param_or(query, "disks", ""), "brief") == 0;
    META_CALL(answer);
    struct disk_reports reports;
    enum errc rc = disk_survey_reports(server, &reports, e);
    if (rc == ERRC_OK) {
        rc = meta_call_map(&server->context, &answer, e);
    }
    const struct meta_cluster_reply *map = &answer.op.cluster;
    if (rc == ERRC_OK) {
        disk_filesystems_learn(server, map, &reports);
        disks_add(server, map, &reports, is_brief, json);
    }
    if (rc == ERRC_OK && status != NULL) {
        const bool has_capacity = json_object_set_new(status, "capacity", capacity_json(server, map, &reports, e)) == 0;
        rc = has_capacity ? status_facts_add(server, map, &reports, status, e) : e->code;
        json_t *clocks = cluster_clocks_json(server, map);
        (void)json_object_set_new(status, "clocks_off", clocks != NULL ? clocks : json_array());
        (void)json_object_set_new(status, "links", server->cluster != NULL ? cluster_links_json(server, map) : json_null());
    }
    disk_reports_free(&reports);
    return rc;
}

unsigned admin_disks(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    *ret_json = json_object();
    return disks_json(query, *ret_json, NULL, e) == ERRC_OK ? 200 : 503;
}

json_t *strength_json(const struct strength *strength)
{
    json_t *json = json_object();
    json_number_set(json, "full", strength->stripes_full);
    json_number_set(json, "smaller_code", strength->stripes_smaller);
    for (unsigned i = 0; i < CODE_M_MAX; i++) {
        char name[24];
        (void)snprintf(name, sizeof(name), "missing_%u", i + 1);
        if (i < 2 || strength->stripes_missing[i] > 0) {
            json_number_set(json, name, strength->stripes_missing[i]);
        }
    }
    json_number_set(json, "unreadable", strength->stripes_unreadable);
    return json;
}

static json_t *repair_json(struct server *server, const struct strength *strength)
{
    struct background_progress progress;
    background_progress(atomic_load(&server->background), &progress);
    uint64_t waiting = strength->extents - strength->extents_full;
    json_t *json = json_object();
    json_number_set(json, "queued_extents", waiting);
    json_number_set(json, "rebuilt_extents", progress.rebuilt_extents);
    json_number_set(json, "rebuilt_bytes", progress.rebuilt_bytes);
    json_number_set(json, "failed_extents", progress.failed_extents);
    double rate = progress.extents_per_second;
    (void)json_object_set_new(json, "eta_seconds",
                              waiting == 0 ? json_integer(0)
                              : rate > 0   ? json_integer((json_int_t)((double)waiting / rate) + 1)
                                           : json_null());
    return json;
}

static const char *state_text(const struct strength *strength, uint64_t degraded)
{
    return strength->stripes_unreadable > 0 ? "unreadable data" : degraded > 0 ? "degraded" : "ok";
}

static void status_fill(struct server *server, const struct meta_status *status, const struct strength *strength,
                        struct layout_class standard, json_t *json)
{
    struct voter_status voter;
    char code[16];
    voter_status(server->voter, &voter);
    /* The contract of issue and README: 0 only when every extent is whole and every mirror is current. */
    uint64_t degraded = strength->stripes - strength->stripes_full + voter.replicas_behind;
    (void)snprintf(code, sizeof(code), "%u+%u", standard.k, standard.m);
    unsigned doubts = disk_logs_doubts(server->proof.disk_logs, NULL);
    const char *refused = server_writes_refused(server, standard);
    (void)json_object_set_new(json, "state", json_string(state_text(strength, degraded + doubts + (refused != NULL ? 1 : 0))));
    (void)json_object_set_new(json, "writes_refused", refused != NULL ? json_string(refused) : json_null());
    (void)json_object_set_new(json, "version", json_string(CAIRN_VERSION));
    json_id_set(json, "cluster_id", server->dirs.cluster.bytes);
    (void)json_object_set_new(json, "erasure", json_string(code));
    json_number_set(json, "buckets", status->buckets);
    json_number_set(json, "objects", status->objects);
    json_number_set(json, "versions", status->versions);
    json_number_set(json, "bytes", status->bytes);
    json_number_set(json, "uploads", status->uploads);
    json_number_set(json, "extents", strength->extents);
    json_number_set(json, "stripes", strength->stripes);
    json_number_set(json, "degraded_stripes", degraded);
    json_number_set(json, "disks_in_doubt", doubts);
    (void)json_object_set_new(json, "stripes_by_strength", strength_json(strength));
    json_number_set(json, "metadata_replicas", voter.replicas_wanted);
    json_number_set(json, "metadata_replicas_behind", voter.replicas_behind);
    json_number_set(json, "metadata_index", voter.applied_index);
    (void)json_object_set_new(json, "metadata_backup", backup_view_json(server));
    json_number_set(json, "gc_items", status->gc_items);
    json_number_set(json, "placement_groups", cluster_map_group_count(server->map));
    (void)json_object_set_new(json, "repair", repair_json(server, strength));
    (void)json_object_set_new(json, "mirrors", server_mirrors_json(server));
}

/* The largest part that can be freed, and the limits. They are measured only while a disk is full. */
static void space_advice_add(struct server *server, json_t *status)
{
    const json_t *media = json_object_get(status, "media");
    const char *refusal = json_string_value(json_object_get(status, "writes_refused"));
    bool is_full = refusal != NULL && strstr(refusal, " are full") != NULL;
    for (size_t i = 0; i < json_array_size(media); i++) {
        is_full |= json_integer_value(json_object_get(json_array_get(media, i), "disks_full")) > 0;
    }
    (void)json_object_set_new(status, "space_advice", json_null());
    if (is_full) {
        space_report_advise(server, status);
    }
}

static unsigned status_report(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    META_CALL(call);
    const struct meta_query ask = { .type = META_QRY_STATUS };
    json_t *json = json_object();
    *ret_json = json;
    enum errc rc = meta_call_query(&server->context, &call, &ask, e);
    struct strength strength;
    rc = rc == ERRC_OK ? strength_count(server, &strength, e) : rc;
    struct layout_class standard;
    if (rc == ERRC_OK) {
        rc = class_code_standard(server, &standard, e);
    }
    if (rc == ERRC_OK) {
        status_fill(server, &call.op.service_status, &strength, standard, json);
    }
    if (rc == ERRC_OK) {
        rc = disks_json(query, json, json, e);
        json_number_set(json, "lifecycle_day_waits_seconds", lifecycle_day_waits_s(server));
        (void)json_object_set_new(json, "journal", server_journal_json(atomic_load(&server->journal)));
        (void)json_object_set_new(json, "key_services_failing", admin_kms_services_failing(server));
        (void)json_object_set_new(json, "services_failing", service_health_failing());
        (void)json_object_set_new(json, "remote_backup", backup_view_remote_json(server));
        (void)json_object_set_new(json, "site", admin_site_json(server));
        (void)json_object_set_new(json, "master_key", admin_master_key_json(server));
    }
    if (rc == ERRC_OK) {
        rc = status_safety_add(server, &strength, json, e);
    }
    if (rc == ERRC_OK) {
        rc = bucket_report_add(server, call.op.service_status.buckets, json, e);
    }
    if (rc == ERRC_OK) {
        rc = tier_view_status_add(server, json, e);
    }
    if (rc == ERRC_OK) {
        enum compat_mode compat = COMPAT_AWS;
        rc = compat_mode_read(server, &compat, e);
        (void)json_object_set_new(json, "compat", json_string(compat_mode_name(compat)));
        space_advice_add(server, json);
    }
    status_advice_add(json);
    return rc == ERRC_OK ? 200 : 503;
}

unsigned admin_status(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return steady_report(status_report, query, ret_json, e);
}
