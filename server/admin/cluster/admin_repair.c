/*
 * Admin verbs for the work that nobody waits for: repair status, pause, resume, run; rebalance status, plan, start, stop.
 *
 * What is said stands in the metadata (server/cluster/upkeep_setting.h); what is to be done is counted from the records, as it is now.
 */
#include "common/base/mem.h"
#include "features/service/json_set.h"
#include "server/admin/admin_api.h"
#include "server/admin/cluster/disk_holdings.h"
#include "server/admin/cluster/move_forecast.h"
#include "server/admin/cluster/status_facts.h"
#include "server/admin/cluster/steady_report.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/cluster_watch.h"
#include "server/cluster/disks/dir_spare.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/stripe_strength.h"

#include <string.h>

enum flag { REPAIR_PAUSED, REBALANCE_STOPPED };

/* Sets a flag for good, and tells the workers of this process at once; those of other voters hear of it within seconds. */
static enum errc say(struct server *server, enum flag flag, bool value, struct error *e)
{
    struct upkeep_setting upkeep;
    enum errc rc = upkeep_setting_get(server, &upkeep, e);
    if (rc == ERRC_OK) {
        *(flag == REPAIR_PAUSED ? &upkeep.repair_paused : &upkeep.rebalance_stopped) = value;
        upkeep.awaits_salvage = upkeep.awaits_salvage && (flag != REPAIR_PAUSED || value); /* `repair resume` overrides it */
        rc = upkeep_setting_put(server, upkeep, e);
    }
    if (rc == ERRC_OK) {
        background_upkeep(atomic_load(&server->background), upkeep);
    }
    return rc;
}

/* ---- repair ---- */

json_t *admin_disks_away_json(struct server *server, const struct meta_cluster_reply *map)
{
    json_t *disks = json_array();
    for (uint32_t i = 0; i < map->disk_count; i++) {
        const struct meta_disk *disk = &map->disks[i];
        const struct meta_node *node = meta_cluster_node(map, disk->node);
        struct cluster_watch_view view = cluster_watch_see(server, map, disk);
        char id[ID_HEX_BYTES];
        if (!view.away) {
            continue;
        }
        id_hex(disk->id.bytes, id);
        json_t *json = json_object();
        (void)json_object_set_new(json, "id", json_string(id));
        (void)json_object_set_new(json, "node", node != NULL ? json_stringn((const char *)node->name.data, node->name.len) : json_null());
        (void)json_object_set_new(json, "path", json_stringn((const char *)disk->path.data, disk->path.len));
        (void)json_object_set_new(json, "given_up", json_boolean(view.given_up));
        (void)json_object_set_new(json, "maintenance", json_boolean(view.maintenance));
        json_number_set(json, "away_seconds", view.away_s);
        (void)json_object_set_new(json, "given_up_in_seconds",
                                  view.given_up || view.maintenance || view.lacks_spare ? json_null()
                                                                                        : json_integer((json_int_t)view.left_s));
        (void)json_object_set_new(json, "needs_replacement", json_boolean(view.lacks_spare));
        (void)json_array_append_new(disks, json);
    }
    return disks;
}

/* Of repairs and moves alike. */
static json_t *workers_json(struct server *server, const struct meta_cluster_reply *map)
{
    struct repair_crew_worker *workers = NULL;
    unsigned count = background_crew(atomic_load(&server->background), &workers);
    json_t *list = json_array();
    for (unsigned i = 0; i < count; i++) {
        const struct meta_node *node = meta_cluster_node(map, workers[i].node);
        json_t *json = json_object();
        json_id_set(json, "id", workers[i].node.bytes);
        (void)json_object_set_new(json, "name", node != NULL ? json_stringn((const char *)node->name.data, node->name.len) : json_null());
        (void)json_object_set_new(json, "role", json_string(cluster_role_name(workers[i].role)));
        json_number_set(json, "takes_extents", workers[i].slots);
        json_number_set(json, "extents_under_way", workers[i].under_way);
        json_number_set(json, "done_extents", workers[i].extents);
        json_number_set(json, "done_bytes", workers[i].bytes_written);
        json_number_set(json, "failed_extents", workers[i].failed);
        (void)json_array_append_new(list, json);
    }
    mem_free(workers);
    return list;
}

static unsigned repair_show(const struct admin_query *query, const struct meta_cluster_reply *map, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    struct upkeep_setting upkeep;
    struct strength strength;
    struct background_progress progress;
    if (upkeep_setting_get(server, &upkeep, e) != ERRC_OK || strength_count(server, &strength, e) != ERRC_OK) {
        return 503;
    }
    background_progress(atomic_load(&server->background), &progress);
    uint64_t waiting = strength.extents - strength.extents_full;
    json_t *json = json_object();
    (void)json_object_set_new(json, "paused", json_boolean(upkeep.repair_paused || upkeep.awaits_salvage));
    (void)json_object_set_new(json, "held", json_boolean(server->cluster != NULL && cluster_watch_holds_repair(server, map)));
    json_number_set(json, "queued_extents", waiting);
    (void)json_object_set_new(json, "eta_seconds", json_eta(waiting, progress.extents_per_second));
    json_number_set(json, "rebuilt_extents", progress.rebuilt_extents);
    json_number_set(json, "rebuilt_bytes", progress.rebuilt_bytes);
    json_number_set(json, "failed_extents", progress.failed_extents);
    (void)json_object_set_new(json, "stripes_by_strength", strength_json(&strength));
    (void)json_object_set_new(json, "disks_away", admin_disks_away_json(server, map));
    json_number_set(json, "extents_under_way", progress.extents_under_way);
    (void)json_object_set_new(json, "workers", workers_json(server, map));
    *ret_json = json;
    return 200;
}

static unsigned repair_report(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return admin_map_run(query, repair_show, ret_json, e);
}

unsigned admin_repair_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return steady_report(repair_report, query, ret_json, e);
}

/* The disks that `repair run` gives up now; how many. */
static unsigned disks_to_give_up(struct server *server, const struct meta_cluster_reply *map, struct disk_id *ret_disks)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < map->disk_count; i++) {
        struct cluster_watch_view view = cluster_watch_see(server, map, &map->disks[i]);
        if (view.away && !view.given_up && !view.maintenance && !view.lacks_spare) {
            ret_disks[count++] = map->disks[i].id;
        }
    }
    return count;
}

static unsigned repair_run(const struct admin_query *query, const struct meta_cluster_reply *map, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    struct upkeep_setting upkeep;
    DISK_IDS(disks, map->disk_count);
    struct disk_holdings held = { .map = map, .disks = disks, .disk_count = disks_to_give_up(server, map, disks) };
    bool dry_run = json_is_true(json_object_get(query->body, "dry_run"));
    if (upkeep_setting_get(server, &upkeep, e) != ERRC_OK || disk_holdings_count(server, &held, e) != ERRC_OK) {
        return 503;
    }
    if (upkeep.awaits_salvage) {
        return server_fail(e, 409, "repair is paused until a salvage has run: see 'cairn status'");
    }
    if (upkeep.repair_paused) {
        return server_fail(e, 409, "repair is paused: run 'cairn repair resume' first");
    }
    if (!dry_run && server->cluster == NULL) {
        held.disk_count = dir_spare_look(server, true);
    } else if (!dry_run && held.disk_count > 0) {
        unsigned given_up = cluster_watch_disks(server, map, true);
        cluster_topology_changed(server);
        if (given_up < held.disk_count) {
            return server_fail(e, 503, "some offline disks could not be marked as failed: see the log, and try again");
        }
    }
    if (!dry_run) {
        background_look(atomic_load(&server->background));
    }
    *ret_json = json_pack("{s:s,s:b,s:I,s:I,s:I,s:I}", "action", "run", "dry_run", dry_run ? 1 : 0, "disks_given_up",
                          (json_int_t)held.disk_count, "shards_to_rebuild", (json_int_t)held.shards, "bytes_to_rebuild",
                          (json_int_t)held.bytes, "unreadable_extents", (json_int_t)held.unsafe);
    if (dry_run) {
        move_forecast_add(server, map, disks, held.disk_count, held.bytes, *ret_json);
    }
    return 200;
}

unsigned admin_repair_change(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const char *action = json_string_value(json_object_get(query->body, "action"));
    if (action != NULL && strcmp(action, "run") == 0) {
        return admin_map_run(query, repair_run, ret_json, e);
    }
    if (action == NULL || (strcmp(action, "pause") != 0 && strcmp(action, "resume") != 0)) {
        return server_fail(e, 400, "specify the action: pause, resume or run");
    }
    bool pause = strcmp(action, "pause") == 0;
    if (say(query->server, REPAIR_PAUSED, pause, e) != ERRC_OK) {
        return 503;
    }
    *ret_json = json_pack("{s:s,s:b}", "action", action, "paused", pause ? 1 : 0);
    return 200;
}

/* ---- rebalancing ---- */

/* Shards that stand well, and where they should not in the long run. */
struct misplaced {
    struct server *server;
    uint64_t extents, shards, bytes;
};

static bool may_move(void *data, const struct meta_group *group)
{
    const struct misplaced *misplaced = data;
    const struct cluster_map_group_stand stand = cluster_map_group_stand(misplaced->server->map, group->id);
    return stand.misplaced || stand.leaving;
}

static void on_tally(void *data, const struct meta_group *group, uint64_t up, const struct extent *extent,
                     const struct meta_tally_amount *amount)
{
    struct misplaced *misplaced = data;
    (void)group;
    (void)up;
    struct cluster_map_stand stand = cluster_map_stand(misplaced->server->map, extent);
    uint32_t bits = (stand.misplaced | stand.leaving) & ~stand.lost & ~extent->missing; /* those of a drained disk too */
    unsigned shards = (unsigned)__builtin_popcount(bits);
    misplaced->extents += shards > 0 ? amount->extents : 0;
    misplaced->shards += shards * amount->extents;
    misplaced->bytes += shards * amount->shard_bytes;
}

static unsigned rebalance_show(const struct admin_query *query, const struct meta_cluster_reply *map, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    struct misplaced misplaced = { .server = server };
    struct upkeep_setting upkeep;
    struct background_progress progress;
    if (upkeep_setting_get(server, &upkeep, e) != ERRC_OK) {
        return 503;
    }
    if (strength_tally(server, &(struct strength_survey){ map, may_move, on_tally, .data = &misplaced }, e) != ERRC_OK) {
        return 503;
    }
    background_progress(atomic_load(&server->background), &progress);
    json_t *json = json_object();
    (void)json_object_set_new(json, "stopped", json_boolean(upkeep.rebalance_stopped));
    (void)json_object_set_new(json, "paused", json_boolean(upkeep.repair_paused || upkeep.awaits_salvage));
    bool plans = cluster_topology_plans(server) || map->revision != cluster_map_revision(server->map);
    (void)json_object_set_new(json, "planning", json_boolean(plans));
    json_number_set(json, "extents_to_move", misplaced.extents);
    json_number_set(json, "shards_to_move", misplaced.shards);
    json_number_set(json, "bytes_to_move", misplaced.bytes);
    (void)json_object_set_new(json, "eta_seconds", json_eta(misplaced.bytes, progress.moved_bytes_per_second));
    json_number_set(json, "moved_shards", progress.walk.moved_shards);
    json_number_set(json, "moved_bytes", progress.walk.moved_bytes);
    json_number_set(json, "failed_extents", progress.walk.failed);
    (void)json_object_set_new(json, "failure_domains", move_forecast_domains(server, map, NULL, 0));
    (void)json_object_set_new(json, "workers", workers_json(server, map));
    *ret_json = json;
    return 200;
}

unsigned admin_rebalance_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return admin_map_run(query, rebalance_show, ret_json, e);
}

unsigned admin_rebalance_change(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const char *action = json_string_value(json_object_get(query->body, "action"));
    if (action == NULL || (strcmp(action, "start") != 0 && strcmp(action, "stop") != 0)) {
        return server_fail(e, 400, "specify the action: start or stop");
    }
    if (json_is_true(json_object_get(query->body, "dry_run"))) {
        return admin_map_run(query, rebalance_show, ret_json, e);
    }
    bool stop = strcmp(action, "stop") == 0;
    if (say(query->server, REBALANCE_STOPPED, stop, e) != ERRC_OK) {
        return 503;
    }
    *ret_json = json_pack("{s:s,s:b}", "action", action, "stopped", stop ? 1 : 0);
    return 200;
}
