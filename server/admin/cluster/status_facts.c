#include "server/admin/cluster/status_facts.h"

#include "common/messages/slow_disk.h"
#include "features/service/json_set.h"
#include "features/service/json_setting.h"
#include "server/admin/buckets/admin_compat.h"
#include "server/admin/cluster/admin_zone.h"
#include "server/admin/cluster/machine_guards.h"
#include "server/admin/cluster/machine_view.h"
#include "server/admin/cluster/status_scheme.h"
#include "server/admin/security/admin_recovery.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/clone_watch.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_limits.h"
#include "server/cluster/cluster_view.h"
#include "server/cluster/disks/disk_claims.h"
#include "server/cluster/fork_watch.h"
#include "server/cluster/https_expiry.h"
#include "server/cluster/links/failing_links.h"
#include "server/cluster/machine_json.h"
#include "server/cluster/medium_room.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/stripe_strength.h"
#include "server/cluster/upkeep_setting.h"
#include "server/config/minio_restrictions.h"
#include "server/config/supervision.h"
#include "server/metrics/backup_view.h"
#include "server/server.h"

#include <string.h>

/* NULL if the code can be written as it should. */
static const char *code_trouble(struct server *server, const struct meta_cluster_reply *map, struct layout_class code)
{
    static const struct extent_id any;
    const uint8_t width = (uint8_t)(code.k + code.m);
    struct cluster_map_placement placed;
    const enum errc rc = cluster_map_place(server->map, any, code.k, code.m, width, code.medium, NULL, 0, &placed);
    if (rc != ERRC_OK) {
        return rc == ERRC_NO_SPACE ? "full" : "offline";
    }
    return code.medium != MEDIUM_ANY && medium_room_disks(map, code.medium) < width ? "short" : NULL;
}

/* Groups outlive their classes, so the buckets decide. They are read only if some group's code is in trouble. */
static void suspects_find(struct server *server, const struct meta_cluster_reply *map, struct layout_class standard, struct code_set *ret)
{
    struct code_set seen = { .count = 0 };
    struct error e = ERROR_INIT;
    ret->count = 0;
    for (uint32_t i = 0; i < map->group_count; i++) {
        const struct layout_class code = { map->groups[i].class_k, map->groups[i].class_m, map->groups[i].medium };
        if (code.k > 0 && code_set_add(&seen, code) && code_trouble(server, map, code) != NULL) {
            (void)code_set_add(ret, code);
        }
    }
    if (ret->count > 0 && class_codes_in_use(server, ret, &e) != ERRC_OK) {
        *ret = seen;
    }
    if (standard.medium != MEDIUM_ANY) {
        (void)code_set_add(ret, standard);
    }
}

static json_t *trouble_json(const struct meta_cluster_reply *map, struct layout_class code, const char *trouble)
{
    return json_pack("{s:s,s:o,s:s,s:i}", "medium", medium_name(code.medium), "erasure", json_sprintf("%u+%u", code.k, code.m), "trouble",
                     trouble, "disks", (int)medium_room_disks(map, code.medium));
}

struct stranded_search {
    const struct meta_cluster_reply *map;
    unsigned disks[MEDIUM_COUNT];
    struct code_set *judged;
    json_t *troubled;
};

static bool is_short(void *data, const struct meta_group *group)
{
    const struct stranded_search *search = data;
    return group->medium != MEDIUM_ANY && search->disks[group->medium] < (unsigned)group->class_k + group->class_m;
}

static void on_stranded(void *data, const struct meta_group *group, uint64_t up, const struct extent *extent,
                        const struct meta_tally_amount *amount)
{
    const struct stranded_search *search = data;
    const struct layout_class code = { group->class_k, group->class_m, group->medium };
    (void)up;
    (void)extent;
    if (amount->extents > 0 && code_set_add(search->judged, code)) {
        (void)json_array_append_new(search->troubled, trouble_json(search->map, code, "short"));
    }
}

/* Data stays on its medium after its class has changed, and can be repaired only there. */
static void stranded_add(struct server *server, struct stranded_search *search)
{
    for (unsigned medium = MEDIUM_HDD; medium < MEDIUM_COUNT; medium++) {
        search->disks[medium] = medium_room_disks(search->map, (uint8_t)medium);
    }
    struct error e = ERROR_INIT;
    const enum errc rc = strength_tally(server, &(struct strength_survey){ search->map, is_short, on_stranded, .data = search }, &e);
    (void)rc; /* only a notice is missed: degraded stripes are counted elsewhere */
}

static void codes_add(struct server *server, const struct meta_cluster_reply *map, json_t *status)
{
    struct layout_class standard;
    struct code_set suspects;
    struct error e = ERROR_INIT;
    json_t *troubled = json_array();
    json_medium_set(status, class_code_standard(server, &standard, &e) == ERRC_OK ? standard.medium : MEDIUM_ANY);
    (void)json_object_set_new(status, "code_unwritable", json_null());
    (void)json_object_set_new(status, "media_troubled", troubled);
    status_scheme_add(server, map, standard, status);
    suspects_find(server, map, standard, &suspects);
    for (unsigned i = 0; i < suspects.count; i++) {
        const struct layout_class code = suspects.at[i];
        const char *trouble = code_trouble(server, map, code);
        if (trouble == NULL) {
            continue;
        }
        if (code.medium == MEDIUM_ANY) {
            (void)json_object_set_new(status, "code_unwritable", json_sprintf("%u+%u", code.k, code.m));
        } else {
            (void)json_array_append_new(troubled, trouble_json(map, code, trouble));
        }
    }
    if (suspects.count > 0) {
        stranded_add(server, &(struct stranded_search){ .map = map, .judged = &suspects, .troubled = troubled });
    }
}

/* Each of these is a problem when it is true, so one that cannot be read must not be shown as false. */
static enum errc unfinished_work_add(struct server *server, json_t *status, struct error *e)
{
    struct upkeep_setting upkeep;
    if (upkeep_setting_get(server, &upkeep, e) != ERRC_OK) {
        return e->code;
    }
    json_auto_t *restore = json_setting_get(&server->context, SETTING_RESTORE, e);
    json_auto_t *keys = restore != NULL ? json_setting_get(&server->context, SETTING_RESTORED_KEYS, e) : NULL;
    if (keys == NULL) {
        return e->code;
    }
    (void)json_object_update_new(status, json_pack("{s:b,s:b,s:b,s:b,s:b}", "repair_paused", upkeep.repair_paused, "needs_salvage",
                                                   member_flag(restore, "needs_salvage"), "salvage_is_automatic",
                                                   member_flag(restore, "automatic"), "shards_kept", member_flag(restore, "shards_kept"),
                                                   "kms_keys_pending", member_flag(keys, "pending")));
    return ERRC_OK;
}

static unsigned refused_disk_count(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *heard)
{
    unsigned unknown = 0;
    for (uint32_t i = 0; i < heard->table.count; i++) {
        const struct node_disk_status_entry *entry = id_table_at(&heard->table, i);
        unknown += meta_cluster_disk(map, entry->disk) == NULL ? 1 : 0;
    }
    return cluster_limits_disks(server, map, 1, NULL) != ERRC_OK ? unknown : 0;
}

static void limits_add(struct server *server, const struct meta_cluster_reply *map, json_t *status)
{
    struct error disks = ERROR_INIT, processes = ERROR_INIT;
    const bool takes_disks = cluster_limits_disks(server, map, 1, &disks) == ERRC_OK;
    const bool takes_processes = cluster_limits_room(server, ROLE_STORAGE_NODE, &processes) == ERRC_OK &&
                                 cluster_limits_room(server, ROLE_GATEWAY, &processes) == ERRC_OK;
    (void)json_object_set_new(status, "disk_limit", takes_disks ? json_null() : json_string(disks.text));
    (void)json_object_set_new(status, "process_limit", takes_processes ? json_null() : json_string(processes.text));
}

static json_t *voter_name_json(struct server *server, const struct meta_cluster_reply *map, const struct voter_member_status *member)
{
    struct node_id id = server->node_id;
    const bool has_id = member->self || id_from_hex(member->node, strlen(member->node), id.bytes);
    const struct meta_node *node = has_id ? meta_cluster_node(map, id) : NULL;
    return json_safe_text(node != NULL ? node->name : slice_str(member->node));
}

/* Null: the history is not forked. */
static json_t *fork_json(const struct meta_cluster_reply *map, const struct history *history)
{
    if (!history->is_forked) {
        return json_null();
    }
    const struct meta_node *witness = meta_cluster_node(map, history->witness);
    return json_pack("{s:o}", "witness", json_safe_text(witness != NULL ? witness->name : slice_str("a storage node")));
}

static void voters_add(struct server *server, const struct meta_cluster_reply *map, json_t *status)
{
    struct voter_status voter;
    unsigned full = 0;
    json_t *troubled = json_array(), *unmirrored = json_array();
    voter_status(server->voter, &voter);
    for (const struct voter_member_status *member = voter.members; member < voter.members + voter.member_count; member++) {
        full += member->is_full;
        if (member->votes && member->spread.mirrors_missing > 0) {
            (void)json_array_append_new(unmirrored, voter_name_json(server, map, member));
        }
        if (member->votes && member->condition != VOTER_WORKING) {
            (void)json_array_append_new(troubled, json_pack("{s:o,s:s}", "name", voter_name_json(server, map, member), "condition",
                                                            voter_condition_name(member->condition)));
        }
    }
    json_number_set(status, "voters_full", full);
    (void)json_object_set_new(status, "voters_troubled", troubled);
    (void)json_object_set_new(status, "voters_unmirrored", unmirrored);
}

struct stranger_search {
    const struct meta_cluster_reply *map;
    uint64_t now_ns;
    json_t *found;
};

static void on_heard(void *data, const struct cluster_heard *heard)
{
    const struct stranger_search *search = data;
    if (heard->at_ns + CLUSTER_SILENT_NS > search->now_ns && meta_cluster_node(search->map, heard->node) == NULL) {
        json_t *row = json_pack("{s:s,s:s}", "role", heard->role == ROLE_GATEWAY ? "gateway" : "storage-node", "address", heard->address);
        json_id_set(row, "id", heard->node.bytes);
        (void)json_array_append_new(search->found, row);
    }
}

/* Running processes that joined after the backup from which the metadata was restored. */
static json_t *unknown_processes_json(struct server *server, const struct meta_cluster_reply *map)
{
    struct stranger_search search = { map, env_now_ns(server->env), json_array() };
    cluster_hearing_walk(server->cluster, on_heard, &search);
    return search.found;
}

static unsigned leader_busy_percent(struct server *server)
{
    struct server_poll_view view;
    background_view(atomic_load(&server->background), &view);
    server_poll_view_free(&view);
    return (unsigned)(view.meta_load.share * 100);
}

static unsigned overdue_scrub_count(const struct disk_reports *heard)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < heard->table.count; i++) {
        const struct node_disk_status_entry *entry = id_table_at(&heard->table, i);
        count += entry->scrub_overdue_s > 0 ? 1 : 0;
    }
    return count;
}

/* A node can compare only its own disks. If most disks are slow, the store is overloaded and none stands out. */
static json_t *slow_disks_json(const struct meta_cluster_reply *map, const struct disk_reports *heard)
{
    json_t *rows = json_array();
    for (uint32_t i = 0; i < heard->table.count; i++) {
        const struct node_disk_status_entry *entry = id_table_at(&heard->table, i);
        const struct meta_disk *disk = disk_entry_is_slow(entry) ? meta_cluster_disk(map, entry->disk) : NULL;
        if (disk != NULL) {
            const struct meta_node *node = meta_cluster_node(map, disk->node);
            (void)json_array_append_new(rows, json_pack("{s:o,s:o}", "node", node != NULL ? json_safe_text(node->name) : json_null(),
                                                        "path", json_safe_text(disk->path)));
        }
    }
    if (2 * json_array_size(rows) > heard->table.count) {
        (void)json_array_clear(rows);
    }
    return rows;
}

/* NULL unless it is offline, because the guard reads the tallies of its groups. */
static json_t *removable_json(const struct machine_subject *subject)
{
    if (!member_is(machine_named(subject->view, subject->name), "state", "offline")) {
        return NULL;
    }
    struct error refusal = ERROR_INIT;
    return json_boolean(machine_guard_removal(subject, false, &refusal) == ERRC_OK);
}

static enum errc machines_add(struct server *server, const struct meta_cluster_reply *map, json_t *status, struct error *e)
{
    json_auto_t *view = machine_view_make(server, map, e);
    struct cluster_view *parsed = view != NULL ? cluster_view_parse(view, e) : NULL;
    if (parsed == NULL) {
        return e->code;
    }
    json_number_set(status, "voters_wanted", view_voter_quota(parsed, view_staying_count(parsed)).target);
    cluster_view_destroy(parsed);
    json_t *rows = json_array();
    FOR_EACH_IN (machine, view, "machines") {
        const json_t *storage = machine_process(machine, "storage-node");
        const struct machine_subject subject = { server, map, view, member_text(machine, "name") };
        if (storage != NULL) {
            (void)json_array_append_new(rows, json_pack("{s:s,s:s,s:b,s:s,s:b,s:b,s:O*,s:o*}", "name", member_text(machine, "name"), "zone",
                                                        member_text(machine, "zone"), "witness", member_flag(machine, "witness"), "state",
                                                        member_text(machine, "state"), "votes",
                                                        member_flag(machine_process(machine, "metadata"), "votes"), "serves_s3",
                                                        machine_role_runs(machine, "gateway"), "shards", json_object_get(storage, "shards"),
                                                        "removable", removable_json(&subject)));
        }
    }
    (void)json_object_set_new(status, "machines", rows);
    return ERRC_OK;
}

static json_t *ignored_restriction_json(void)
{
    struct error e = ERROR_INIT;
    return minio_restrictions_check(&e) == ERRC_OK ? json_null() : json_string(e.text);
}

enum errc status_facts_add(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *heard, json_t *status,
                           struct error *e)
{
    if (unfinished_work_add(server, status, e) != ERRC_OK) {
        return e->code;
    }
    struct error ignored = ERROR_INIT;
    (void)json_object_set_new(status, "public_acl_buckets", admin_compat_public_grants(server, &ignored));
    (void)json_object_set_new(status, "disks_away", admin_disks_away_json(server, map));
    codes_add(server, map, status);
    (void)failing_links_find(server, map, status);
    (void)json_object_set_new(status, "disks_slow", slow_disks_json(map, heard));
    json_number_set(status, "leader_busy_percent", leader_busy_percent(server));
    json_number_set(status, "scrubs_overdue", overdue_scrub_count(heard));
    (void)json_object_set_new(status, "recovery_file_exported", json_boolean(admin_recovery_is_exported(server)));
    (void)json_object_set_new(status, "restriction_ignored", ignored_restriction_json());
    (void)json_object_set_new(status, "https_expiring", https_expiry_json(server, map));
    json_t *restore = backup_view_restore_json(server, e);
    if (restore == NULL) {
        return e->code;
    }
    (void)json_object_set_new(status, "restore", restore);
    if (server->cluster == NULL) {
        return ERRC_OK;
    }
    struct history history;
    if (fork_history_read(&server->context, &history, e) != ERRC_OK) {
        return e->code;
    }
    (void)json_object_set_new(status, "fork", fork_json(map, &history));
    if (admin_zones_add(server, map, status, e) != ERRC_OK) {
        return e->code;
    }
    if (server->options.supervision != NULL) {
        if (machines_add(server, map, status, e) != ERRC_OK) {
            return e->code; /* without them, the status could say ok beside a dead machine */
        }
        char difference[SUPERVISION_TEXT_BYTES];
        supervision_text_read(&server->options.supervision->difference, difference);
        (void)json_object_set_new(status, "machines_differ", json_safe_text(slice_str(difference)));
        supervision_text_read(&server->options.supervision->other_root_keys, difference);
        (void)json_object_set_new(status, "machines_with_other_root_keys", json_safe_text(slice_str(difference)));
    }
    json_number_set(status, "gateways_running", cluster_running_count(server, ROLE_GATEWAY));
    json_number_set(status, "nodes_running", cluster_running_count(server, ROLE_STORAGE_NODE));
    json_number_set(status, "processes_joined", map->node_count);
    (void)json_object_set_new(status, "processes_unknown", unknown_processes_json(server, map));
    json_number_set(status, "disks_refused", refused_disk_count(server, map, heard));
    (void)json_object_set_new(status, "disks_duplicated", disk_claims_refused_json(server, map));
    limits_add(server, map, status);
    voters_add(server, map, status);
    (void)json_object_set_new(status, "clones", clone_watch_clones_json(server, map));
    (void)json_object_set_new(status, "ca", cluster_authority_json(server));
    return ERRC_OK;
}
