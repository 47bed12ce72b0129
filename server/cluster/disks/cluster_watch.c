#include "server/cluster/disks/cluster_watch.h"

#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/cluster.h"
#include "server/cluster/safety/machine_count.h"
#include "server/cluster/safety/zone_census.h"
#include "server/cluster/stripe_strength.h"

#include <string.h>

#define HELD_LOG_NS UINT64_C(60000000000)

static bool serves(struct server *server, struct disk_id id)
{
    uint8_t told = cluster_map_disk_told(server->map, id);
    return told == DISK_ONLINE || told == DISK_FULL;
}

static enum errc disk_change(struct server *server, const struct meta_disk *changed, struct error *e)
{
    struct meta_command command = { .type = META_CMD_DISK_PUT, .disk_put.disk = *changed };
    command.disk_put.disk.replaces = (struct disk_id){ { 0 } }; /* done when it was put first */
    return cluster_map_propose(server, &command, "the disk's state", e);
}

enum errc cluster_disk_state_put(struct server *server, const struct meta_disk *disk, uint8_t state, struct error *e)
{
    struct meta_disk changed = *disk;
    changed.state = state;
    return disk_change(server, &changed, e);
}

/* The displaced one first: behind a crash between the two the other one is still told to be elsewhere. */
enum errc cluster_disk_path_put(struct server *server, const struct meta_disk *disk, struct slice path,
                                const struct meta_disk *displaced, struct error *e)
{
    enum errc rc = ERRC_OK;
    if (displaced != NULL) {
        struct meta_disk other = *displaced;
        other.path = disk->path;
        rc = disk_change(server, &other, e);
    }
    struct meta_disk changed = *disk;
    changed.path = path;
    return rc == ERRC_OK ? disk_change(server, &changed, e) : rc;
}

/* ---- disks that are away ---- */

static struct cluster_watch *watch_of(struct server *server)
{
    if (server->cluster != NULL) {
        return &server->cluster->watch;
    }
    if (server->look.watch == NULL) {
        server->look.watch = mem_zalloc(sizeof(*server->look.watch));
    }
    return server->look.watch;
}

/* Guards the table. The status of a cluster adds to it without topology_lock, which planning may hold for long. */
static pthread_mutex_t away_lock = PTHREAD_MUTEX_INITIALIZER;

/* For how long the disk has been out of service. The clock is read under the lock, or another thread could enter a later time. */
static uint64_t away_seconds(struct server *server, struct disk_id id)
{
    (void)pthread_mutex_lock(&away_lock);
    const uint64_t now_ns = env_now_ns(server->env);
    struct cluster_watch *watch = watch_of(server);
    struct cluster_away *away = id_table_find(&watch->away, id.bytes);
    if (away == NULL) {
        away = id_table_put(&watch->away, id.bytes, sizeof(*away));
        away->since_ns = now_ns;
    }
    const uint64_t away_ns = now_ns - away->since_ns;
    (void)pthread_mutex_unlock(&away_lock);
    return away_ns / UINT64_C(1000000000);
}

void cluster_watch_forget(struct cluster_watch *watch)
{
    if (watch != NULL) {
        (void)pthread_mutex_lock(&away_lock);
        id_table_free(&watch->away);
        (void)pthread_mutex_unlock(&away_lock);
    }
}

static uint64_t held_seconds(struct server *server, struct disk_id id)
{
    (void)pthread_mutex_lock(&away_lock);
    const struct cluster_away *away = id_table_find(&watch_of(server)->away, id.bytes);
    const uint64_t held_s = away != NULL ? away->held_s : 0;
    (void)pthread_mutex_unlock(&away_lock);
    return held_s;
}

/* Machines return one by one after a power cut, so the wait begins anew when the hold ends. */
static void held_note(struct server *server, struct disk_id id, uint64_t away_s)
{
    (void)pthread_mutex_lock(&away_lock);
    struct cluster_away *away = id_table_find(&watch_of(server)->away, id.bytes);
    if (away != NULL) {
        away->held_s = away_s;
    }
    (void)pthread_mutex_unlock(&away_lock);
}

static void away_forget(struct cluster_watch *watch, struct disk_id id)
{
    (void)pthread_mutex_lock(&away_lock);
    id_table_remove(&watch->away, id.bytes);
    (void)pthread_mutex_unlock(&away_lock);
}

/* Has `cairn server` enough disks in service to write every code in full? A disk that it gave up would be missed otherwise. */
static bool has_spare(struct server *server, const struct meta_cluster_reply *map, uint8_t medium)
{
    unsigned serving = 0, alike = 0;
    for (uint32_t i = 0; i < map->disk_count; i++) {
        if (map->disks[i].state != META_DISK_REMOVED && serves(server, map->disks[i].id)) {
            serving++;
            alike += map->disks[i].medium == medium;
        }
    }
    for (uint32_t i = 0; i < map->group_count; i++) {
        const struct meta_group *group = &map->groups[i];
        if (medium_fits(group->medium, medium) &&
            (unsigned)group->class_k + group->class_m > (group->medium == MEDIUM_ANY ? serving : alike)) {
            return false;
        }
    }
    return true;
}

static bool many_are_silent(struct server *server, const struct meta_cluster_reply *map)
{
    unsigned nodes = 0;
    unsigned silent = 0;
    for (uint32_t i = 0; i < map->node_count; i++) {
        const struct meta_node *node = &map->nodes[i];
        if (machine_is_storage_node(node)) {
            nodes++;
            silent += cluster_node_silent(server, node->id) ? 1 : 0;
        }
    }
    return silent * 2 >= nodes;
}

bool cluster_watch_holds_repair(struct server *server, const struct meta_cluster_reply *map)
{
    bool holds = many_are_silent(server, map);
    struct zone_census zones = zone_census_take(server, map);
    for (unsigned i = 0; i < zones.count; i++) {
        holds = holds || zone_is_offline(server, &zones.rows[i]);
    }
    zone_census_free(&zones);
    return holds;
}

static void held_log(struct server *server, const char *reason)
{
    struct cluster *cluster = server->cluster;
    uint64_t now_ns = env_now_ns(server->env);
    if (cluster->watch.logged_ns == 0 || now_ns - cluster->watch.logged_ns >= HELD_LOG_NS) {
        cluster->watch.logged_ns = now_ns;
        LOG_WARN(log_event("repair_held"), log_text("reason", reason),
                 log_text("note", "'cairn repair run' marks their disks as failed anyway"));
    }
}

static unsigned state_change(struct server *server, const struct meta_disk *disk, uint8_t state, const char *event)
{
    struct error e = ERROR_INIT;
    char id[ID_HEX_BYTES];
    id_hex(disk->id.bytes, id);
    if (cluster_disk_state_put(server, disk, state, &e) != ERRC_OK) {
        LOG_WARN(log_event("topology_not_changed"), log_text("what", event), log_error_of(&e));
        return 0;
    }
    LOG_WARN(log_event(event), log_text("disk", id), log_slice("path", disk->path));
    return 1;
}

/* A disk that was never told of since this voter's start is away since the first look. */
struct cluster_watch_view cluster_watch_see(struct server *server, const struct meta_cluster_reply *map,
                                            const struct meta_disk *disk)
{
    const struct meta_node *node = meta_cluster_node(map, disk->node);
    uint64_t wait_s = server->options.repair_wait_s + held_seconds(server, disk->id);
    if (disk->state == META_DISK_REMOVED || serves(server, disk->id)) {
        return (struct cluster_watch_view){ .away = false };
    }
    struct cluster_watch_view view = {
        .away = true,
        .given_up = disk->state == META_DISK_OUT || disk->state == META_DISK_DRAINING,
        .maintenance = node != NULL && node->state == META_NODE_MAINTENANCE,
        .lacks_spare = server->cluster == NULL && !has_spare(server, map, disk->medium),
        .away_s = away_seconds(server, disk->id),
    };
    view.left_s = !view.given_up && !view.maintenance && wait_s > view.away_s ? wait_s - view.away_s : 0;
    return view;
}

/* A voter that begins to lead counts nobody as silent for a while: that is no news of a node. `cairn server` is its only one. */
static bool heard_now(struct server *server, struct node_id node)
{
    return server->cluster == NULL || cluster_heard_age(server, node) < CLUSTER_SILENT_NS;
}

/* What holds repair back. A look finds it out once, and only if some disk is away. */
struct hold {
    bool is_known, are_many_silent;
    struct zone_census zones;
};

/* NULL: it is not held back. */
static const char *hold_reason(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk, struct hold *hold)
{
    if (!hold->is_known) {
        *hold = (struct hold){ true, many_are_silent(server, map), zone_census_take(server, map) };
    }
    if (hold->are_many_silent) {
        return "at least half of the storage nodes are offline";
    }
    return zone_is_offline(server, zone_census_find(&hold->zones, disk->zone)) ? "a whole zone is offline" : NULL;
}

static unsigned disk_watch(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk, bool at_once,
                           struct hold *hold)
{
    struct cluster_watch_view view = cluster_watch_see(server, map, disk);
    if (!view.away) {
        away_forget(watch_of(server), disk->id);
        return disk->state == META_DISK_OUT && heard_now(server, disk->node) ? state_change(server, disk, META_DISK_IN, "disk_back") : 0;
    }
    if (disk->state != META_DISK_IN || view.maintenance || view.lacks_spare) {
        return 0;
    }
    const char *reason = !at_once && server->cluster != NULL ? hold_reason(server, map, disk, hold) : NULL;
    if (reason != NULL) {
        held_note(server, disk->id, view.away_s);
        if (view.away_s >= server->options.repair_wait_s) {
            held_log(server, reason);
        }
        return 0;
    }
    return at_once || view.left_s == 0 ? state_change(server, disk, META_DISK_OUT, "disk_given_up") : 0;
}

unsigned cluster_watch_disks(struct server *server, const struct meta_cluster_reply *map, bool at_once)
{
    unsigned changed = 0;
    struct hold hold = { .is_known = false };
    for (uint32_t i = 0; i < map->disk_count; i++) {
        if (map->disks[i].state != META_DISK_REMOVED) {
            changed += disk_watch(server, map, &map->disks[i], at_once, &hold);
        } else {
            away_forget(watch_of(server), map->disks[i].id);
        }
    }
    zone_census_free(&hold.zones);
    return changed;
}

/* ---- an empty disk in place of one that was known ---- */

bool cluster_group_has(const struct meta_group *group, struct disk_id disk)
{
    for (unsigned i = 0; i < group->disk_count; i++) {
        if (disk_id_equal(group->disks[i], disk)) {
            return true;
        }
    }
    return false;
}

uint64_t cluster_watch_heard(struct server *server, const struct meta_cluster_reply *map, const struct meta_group *group)
{
    uint64_t heard = 0;
    for (unsigned i = 0; i < group->disk_count; i++) {
        const struct meta_disk *disk = meta_cluster_disk(map, group->disks[i]);
        heard |= (disk != NULL && heard_now(server, disk->node) ? UINT64_C(1) : 0) << i;
    }
    return heard;
}

struct replaceable {
    const struct meta_cluster_reply *map;
    struct disk_id old;
    bool asked;
    uint64_t heard;  /* of the group that is looked at */
    uint64_t needed; /* extents whose shard there may be needed */
};

/* Where more than m shards are lost from disks that serve, an operator knows that nothing can be saved. What awaits a
 * sweep is not counted on, and not lost either: it may have been written since the place has another disk. */
static void on_extent(void *data, const struct meta_group *group, uint64_t up, const struct extent *extent)
{
    struct replaceable *look = data;
    unsigned away = 0;
    unsigned lost = 0; /* of these */
    bool concerned = false;
    for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m; i++) {
        unsigned at = extent->position[i];
        bool missing = (extent->missing >> i & 1) != 0;
        bool old = at < group->disk_count && disk_id_equal(group->disks[at], look->old);
        bool serves = !old && at < GROUP_DISKS_MAX && (up & look->heard & UINT64_C(1) << at) != 0;
        bool there = serves && !missing && !strength_awaits_sweep(look->map, extent, i);
        away += there ? 0 : 1;
        lost += serves && missing ? 1 : 0;
        concerned = concerned || (old && !missing);
    }
    look->needed += concerned && away > extent->code.m && (!look->asked || lost <= extent->code.m);
}

enum errc cluster_watch_replaceable(struct server *server, const struct meta_cluster_reply *map, struct disk_id old,
                                    bool asked, struct error *e)
{
    struct replaceable look = { .map = map, .old = old, .asked = asked };
    enum errc rc = ERRC_OK;
    for (uint32_t i = 0; i < map->group_count && rc == ERRC_OK && look.needed == 0; i++) {
        const struct meta_group *group = &map->groups[i];
        bool concerned = cluster_group_has(group, old);
        look.heard = concerned ? cluster_watch_heard(server, map, group) : 0;
        rc = concerned ? strength_walk(server, group, on_extent, &look, e) : ERRC_OK;
    }
    if (rc == ERRC_OK && look.needed > 0) {
        rc = error_set(e, ERRC_CONFLICT, "too few other shards of %llu extents are in service: the lost disk may be needed",
                       (unsigned long long)look.needed);
    }
    return rc;
}
