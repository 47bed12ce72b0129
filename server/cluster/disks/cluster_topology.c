/*
 * The map that the voter makes from what nodes say, and the clients that every process makes from the map.
 *
 * A disk that a known node has and the map does not is put into it; one that its node no longer has moves. Groups are
 * planned (cluster_layout.h) when nothing has changed for SETTLE_NS, so that nodes that start together land in the same groups.
 */
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_level.h"
#include "server/cluster/cluster_limits.h"
#include "server/cluster/disks/cluster_layout.h"
#include "server/cluster/disks/cluster_stand_in.h"
#include "server/cluster/disks/cluster_watch.h"
#include "server/cluster/disks/disk_claims.h"
#include "server/cluster/disks/disk_media.h"
#include "server/cluster/fork_watch.h"
#include "server/cluster/restore_state.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/roles/server_disks.h"
#include "server/cluster/voter_links.h"

#include <string.h>

#define SETTLE_NS      UINT64_C(3000000000)
#define REFUSAL_LOG_NS UINT64_C(60000000000)

/* ---- the voter's map ---- */

void cluster_map_begin(struct server *server)
{
    if (server->cluster != NULL && server->voter != NULL) {
        server->cluster->topology.map_lead_ns = voter_lead_taken_ns(server->voter);
    }
}

/* To this voter only: sent on to the next leader, the copy would undo what that one has changed. What a leader that was still
 * takes is never decided. */
enum errc cluster_map_propose(struct server *server, const struct meta_command *command, const char *what, struct error *e)
{
    struct cluster *cluster = server->cluster;
    if (cluster == NULL) {
        return meta_call_require(&server->context, command, what, e);
    }
    if (cluster->topology.map_lead_ns != voter_lead_taken_ns(server->voter)) {
        return error_set(e, ERRC_UNAVAILABLE, "the leader has changed since the cluster map was read: try again");
    }
    return meta_call_require(META_VIA(&cluster->own, server->completions), command, what, e);
}

static enum errc propose(struct server *server, const struct meta_command *command, const char *what)
{
    struct error e = ERROR_INIT;
    enum errc rc = cluster_map_propose(server, command, "the change", &e);
    if (rc != ERRC_OK) {
        LOG_WARN(log_event("topology_not_changed"), log_text("what", what), log_error_of(&e));
    }
    return rc;
}

/* Once a minute: the node says it each second. */
static void refusal_log(struct server *server, const struct meta_node *node, const struct node_disk_status_entry *entry)
{
    struct cluster *cluster = server->cluster;
    uint64_t now_ns = env_now_ns(server->env);
    if (cluster->topology.refused_logged_ns == 0 || now_ns - cluster->topology.refused_logged_ns >= REFUSAL_LOG_NS) {
        cluster->topology.refused_logged_ns = now_ns;
        LOG_ERROR(log_event("disk_refused"), log_slice("node", node->name), log_slice("path", entry->path),
                  log_text("reason", "the disk belongs to another node, which still serves it"));
    }
}

/* A disk in service that the map does not have, or has at a node that no longer has it: that node joined anew with an empty
 * --data, or its disks were carried elsewhere; or at none that there is: they were a `cairn server`'s (cluster_from.c). Places
 * in groups stay the disk's. */
static bool disk_wanted(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *known,
                        const struct meta_node *node, const struct node_disk_status_entry *entry)
{
    if (entry->state != DISK_ONLINE && entry->state != DISK_FULL) {
        return false;
    }
    if (known == NULL) {
        return true;
    }
    if (known->state == META_DISK_REMOVED || node_id_equal(known->node, node->id)) {
        return known->state == META_DISK_REMOVED; /* it was replaced, perhaps too soon: cluster_stand_in.h */
    }
    if (disk_claims_owner_keeps(server, map, known)) {
        refusal_log(server, node, entry);
        return false;
    }
    return true;
}

/* Puts the disk into the map, at this node; `gone`: in the places of that one. */
static bool disk_put(struct server *server, const struct meta_node *node, const struct node_disk_status_entry *entry,
                     const struct meta_disk *known, const struct meta_disk *gone)
{
    bool retired = known != NULL && known->state == META_DISK_REMOVED;
    const char *event = retired ? "disk_taken_back" : gone != NULL ? "disk_taken_over" : known != NULL ? "disk_moves" : "disk_joins";
    struct meta_command command = {
        .type = META_CMD_DISK_PUT,
        .disk_put.disk = { .id = entry->disk, .node = node->id, .state = known != NULL && !retired ? known->state : META_DISK_IN,
                           .bytes = entry->total_bytes, .path = entry->path, .zone = node->zone, .rack = node->rack },
    };
    if (gone != NULL) {
        command.disk_put.disk.replaces = gone->id;
    }
    disk_medium_inherit(&command.disk_put.disk, known != NULL ? known : gone);
    (void)disk_medium_follow(server, &command.disk_put.disk, (struct disk_medium){ entry->medium, entry->medium_source });
    struct error e = ERROR_INIT;
    if (known == NULL && entry->shard_count > 0 &&
        restore_state_put(server, RESTORE_AWAITS_OPERATOR, &e) != ERRC_OK) { /* it is newer than a backup */
        LOG_WARN(log_event("topology_not_changed"), log_text("what", "a disk"), log_error_of(&e));
        return false;
    }
    bool put = propose(server, &command, "a disk") == ERRC_OK;
    if (put && (retired || (known == NULL && entry->shard_count > 0))) {
        background_sweep_again(atomic_load(&server->background));
    }
    if (put) {
        LOG_INFO(log_event(event), log_slice("node", node->name), log_slice("path", entry->path));
    }
    return put;
}

/* A refusal is logged once a minute, because the node offers the disk every second. */
static bool disk_fits(struct server *server, const struct meta_cluster_reply *map, unsigned added, const struct meta_node *node,
                      const struct node_disk_status_entry *entry)
{
    struct cluster_topology *topology = &server->cluster->topology;
    const uint64_t now_ns = env_now_ns(server->env);
    struct error limit = ERROR_INIT;
    if (cluster_limits_disks(server, map, added, &limit) == ERRC_OK) {
        return true;
    }
    if (topology->limit_logged_ns == 0 || now_ns - topology->limit_logged_ns >= REFUSAL_LOG_NS) {
        topology->limit_logged_ns = now_ns;
        LOG_ERROR(log_event("disk_refused"), log_slice("node", node->name), log_slice("path", entry->path), log_error_of(&limit));
    }
    return false;
}

/* A disk that takes another one's places is the last of a look, since the next one is judged by the map after it. */
static unsigned disks_put(struct server *server, const struct meta_cluster_reply *map, const struct meta_node *node,
                          const struct node_disk_status_reply *disks)
{
    unsigned put = 0;
    bool is_full = false;
    for (uint32_t i = 0; i < disks->count; i++) {
        const struct node_disk_status_entry *entry = &disks->entries[i];
        const struct meta_disk *known = meta_cluster_disk(map, entry->disk);
        bool retired = known != NULL && known->state == META_DISK_REMOVED;
        if (!disk_wanted(server, map, known, node, entry)) {
            continue;
        }
        const struct meta_disk *gone = known == NULL || retired ? stand_in_for(server, map, node->id, entry->path) : NULL;
        if (known == NULL && gone == NULL && (is_full || !disk_fits(server, map, put + 1, node, entry))) {
            is_full = true;
            continue;
        }
        bool waits = gone != NULL ? put > 0 || !stand_in_may(server, map, entry, known, gone) : retired;
        if (!waits && disk_put(server, node, entry, known, gone)) {
            put++;
            if (gone != NULL) {
                return put;
            }
        }
    }
    return put;
}

/* A node that listens elsewhere now is found there. */
static void address_follow(struct server *server, const struct meta_node *node, const struct cluster_heard *heard)
{
    if (heard->address[0] != '\0' && !slice_equal_str(node->address, heard->address)) {
        struct meta_command command = { .type = META_CMD_NODE_PUT, .node_put.node = *node };
        command.node_put.node.address = slice_str(heard->address);
        (void)propose(server, &command, "a node's address"); /* logged; the next heartbeat tries again */
    }
}

/* Where the node has its disks now. Returns how many were elsewhere. */
static unsigned paths_follow(struct server *server, const struct meta_cluster_reply *map, const struct meta_node *node,
                             const struct node_disk_status_reply *disks)
{
    unsigned put = 0;
    for (uint32_t i = 0; i < disks->count; i++) {
        const struct node_disk_status_entry *entry = &disks->entries[i];
        const struct meta_disk *known = meta_cluster_disk(map, entry->disk);
        if (known == NULL || known->state == META_DISK_REMOVED || !node_id_equal(known->node, node->id) || entry->path.len == 0 ||
            slice_equal(known->path, entry->path)) {
            continue;
        }
        struct error e = ERROR_INIT;
        const struct meta_disk *displaced = stand_in_for(server, map, node->id, entry->path);
        if (cluster_disk_path_put(server, known, entry->path, displaced, &e) == ERRC_OK) {
            LOG_INFO(log_event("disk_path"), log_slice("node", node->name), log_slice("was", known->path), log_slice("path", entry->path));
            put++;
        } else {
            LOG_WARN(log_event("topology_not_changed"), log_text("what", "a disk's path"), log_error_of(&e));
        }
    }
    return put;
}

/* Returns how many disks have changed. */
static unsigned media_follow(struct server *server, const struct meta_cluster_reply *map, const struct meta_node *node,
                             const struct node_disk_status_reply *disks)
{
    unsigned put = 0;
    for (uint32_t i = 0; i < disks->count; i++) {
        const struct node_disk_status_entry *entry = &disks->entries[i];
        const struct meta_disk *known = meta_cluster_disk(map, entry->disk);
        if (known == NULL || known->state == META_DISK_REMOVED || !node_id_equal(known->node, node->id)) {
            continue;
        }
        struct meta_disk disk = *known;
        struct error e = ERROR_INIT;
        if (!disk_medium_follow(server, &disk, (struct disk_medium){ entry->medium, entry->medium_source })) {
            continue;
        }
        if (disk_medium_put(server, &disk, &e) != ERRC_OK) {
            LOG_WARN(log_event("topology_not_changed"), log_text("what", "a disk's medium"), log_error_of(&e));
            break;
        }
        put++;
    }
    return put;
}

/* A line of its configuration is gone, or the directory cannot be read. Once a minute. */
static void unnamed_log(struct server *server, const struct meta_cluster_reply *map)
{
    struct cluster *cluster = server->cluster;
    uint64_t now_ns = env_now_ns(server->env);
    bool due = cluster->topology.unnamed_logged_ns == 0 || now_ns - cluster->topology.unnamed_logged_ns >= REFUSAL_LOG_NS;
    for (uint32_t i = 0; due && i < map->disk_count; i++) {
        const struct meta_disk *disk = &map->disks[i];
        const struct meta_node *node = meta_cluster_node(map, disk->node);
        if (disk->state != META_DISK_REMOVED && node != NULL && stand_in_unnamed(server, map, disk)) {
            cluster->topology.unnamed_logged_ns = now_ns;
            LOG_WARN(log_event("node_without_disk"), log_slice("node", node->name), log_slice("path", disk->path),
                     log_text("note", "the node was started without this directory"));
        }
    }
}

static unsigned nodes_take_in(struct server *server, const struct meta_cluster_reply *map)
{
    struct node_disk_status_reply *disks = mem_zalloc(sizeof(*disks));
    struct cluster_heard heard;
    unsigned put = 0;
    stand_in_look(server);
    for (unsigned i = 0; put == 0 && cluster_hearing_copy(server->cluster, i, &heard); i++) {
        const struct meta_node *node = meta_cluster_node(map, heard.node);
        /* A silent node's last report is stale. Two that both named a disk would take it from each other for ever. */
        bool is_current = cluster_heard_age(server, heard.node) < CLUSTER_SILENT_NS;
        if (node != NULL && is_current && heard.role == ROLE_STORAGE_NODE && heard.disks.len > 0 &&
            node_disk_status_reply_decode(enc_slice(&heard.disks), disks) == ERRC_OK) {
            address_follow(server, node, &heard);
            put += paths_follow(server, map, node, disks);
            put += put == 0 ? disks_put(server, map, node, disks) : 0; /* what stands where is judged by the paths of now */
            put += put == 0 ? media_follow(server, map, node, disks) : 0;
        }
        enc_free(&heard.disks);
    }
    mem_free(disks);
    return put;
}

/* Heard itself: to a voter that begins to lead nobody is silent yet. */
static bool takes_data(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk)
{
    return cluster_layout_standing(server, map, disk) == LAYOUT_TAKES && cluster_heard_age(server, disk->node) < CLUSTER_SILENT_NS;
}

/* The disks that groups are planned without now, for whatever reason: once one of them takes data they are planned anew. */
static void planned_note(struct server *server, const struct meta_cluster_reply *map)
{
    struct cluster *cluster = server->cluster;
    id_table_free(&cluster->topology.left_out);
    for (uint32_t i = 0; i < map->disk_count; i++) {
        const struct meta_disk *disk = &map->disks[i];
        if (disk->state != META_DISK_REMOVED && !takes_data(server, map, disk)) {
            (void)id_table_put(&cluster->topology.left_out, disk->id.bytes, sizeof(disk->id));
        }
    }
}

static bool left_out_is_back(struct server *server, const struct meta_cluster_reply *map)
{
    struct cluster *cluster = server->cluster;
    bool back = false;
    for (unsigned i = 0; i < cluster->topology.left_out.count && !back; i++) {
        const struct disk_id *id = id_table_at(&cluster->topology.left_out, i);
        const struct meta_disk *disk = meta_cluster_disk(map, *id);
        back = disk != NULL && takes_data(server, map, disk);
    }
    return back;
}

/* False: to be tried again. */
static bool groups_settle(struct server *server, const struct meta_cluster_reply *map)
{
    struct error e = ERROR_INIT;
    unsigned changed = 0;
    planned_note(server, map); /* before: one that comes meanwhile is planned for again */
    enum errc rc = cluster_layout_settle(server, map, &changed, &e);
    if (rc != ERRC_OK) {
        LOG_WARN(log_event("topology_not_changed"), log_text("what", "groups"), log_error_of(&e));
    }
    return rc == ERRC_OK;
}

/* Is it so long since a disk came that groups can be made? */
static bool settled(struct cluster *cluster, uint64_t now_ns)
{
    (void)pthread_mutex_lock(&cluster->guard);
    bool long_ago = cluster->topology.changed_ns != 0 && now_ns - cluster->topology.changed_ns >= SETTLE_NS;
    (void)pthread_mutex_unlock(&cluster->guard);
    return long_ago;
}

static void disks_changed_set(struct cluster *cluster, uint64_t ns)
{
    (void)pthread_mutex_lock(&cluster->guard);
    cluster->topology.changed_ns = ns;
    (void)pthread_mutex_unlock(&cluster->guard);
}

/* Does not put off what is to be planned already: a script may say the same again every second. */
static void plan_want(struct cluster *cluster, uint64_t now_ns)
{
    (void)pthread_mutex_lock(&cluster->guard);
    cluster->topology.changed_ns = cluster->topology.changed_ns != 0 ? cluster->topology.changed_ns : now_ns;
    (void)pthread_mutex_unlock(&cluster->guard);
}

/* Disks that come, go and are given up, then groups: one of these a look, for behind a change `map` is the one of before. A disk
 * that was just replaced would be put back into it. True: the map has changed, or may have. */
static bool map_follow(struct server *server, const struct meta_cluster_reply *map)
{
    struct cluster *cluster = server->cluster;
    uint64_t now_ns = env_now_ns(server->env);
    (void)pthread_mutex_lock(&cluster->guard);
    cluster->topology.posted = false;
    (void)pthread_mutex_unlock(&cluster->guard);
    bool changed = nodes_take_in(server, map) > 0 || cluster_watch_disks(server, map, false) > 0;
    if (!changed) {
        unnamed_log(server, map);
    }
    if (!changed && left_out_is_back(server, map)) {
        plan_want(cluster, now_ns);
    }
    bool grouping = !changed && settled(cluster, now_ns);
    if (changed) {
        disks_changed_set(cluster, now_ns);
    } else if (grouping) {
        disks_changed_set(cluster, groups_settle(server, map) ? 0 : now_ns);
    }
    return changed || grouping;
}

static void topology_check(struct server *server)
{
    struct cluster *cluster = server->cluster;
    META_CALL(call);
    if (!voter_leads(server->voter)) { /* the leader makes the map */
        cluster_watch_forget(&cluster->watch); /* who is away is watched from its lead on */
        (void)pthread_mutex_lock(&cluster->guard);
        cluster->topology.changed_ns = env_now_ns(server->env); /* what the leader changes now may not be planned when it dies */
        cluster->topology.posted = false;
        (void)pthread_mutex_unlock(&cluster->guard);
        cluster_map_refresh(server->map, NULL, NULL);
        return;
    }
    cluster_map_begin(server);
    if (meta_call_map(&server->context, &call, NULL) == ERRC_OK) {
        cluster_level_follow(server, &call.op.cluster);
        if (map_follow(server, &call.op.cluster) || call.op.cluster.revision != cluster_map_revision(server->map)) {
            cluster_map_refresh(server->map, NULL, NULL);
        }
        if (atomic_load(&server->context.ready)) { /* before that, the salvage may not exist */
            fork_watch_look(server);
            server->proof.on_map(server->proof.salvage, &call.op.cluster);
        }
        (void)atomic_fetch_add(&cluster->topology.checks, 1);
    } else {
        (void)pthread_mutex_lock(&cluster->guard);
        cluster->topology.posted = false;
        (void)pthread_mutex_unlock(&cluster->guard);
    }
}

static void topology_run(struct task *task)
{
    struct server *server = container_of(task, struct cluster, topology.task)->server;
    (void)pthread_mutex_lock(&server->topology_lock);
    topology_check(server);
    (void)pthread_mutex_unlock(&server->topology_lock);
}

void cluster_topology_plan_later(struct server *server)
{
    disks_changed_set(server->cluster, env_now_ns(server->env));
}

void cluster_topology_changed(struct server *server)
{
    plan_want(server->cluster, env_now_ns(server->env));
    cluster_topology_kick(server);
}

bool cluster_topology_plans(struct server *server)
{
    struct cluster *cluster = server->cluster;
    if (cluster == NULL) { /* planned at once */
        return false;
    }
    (void)pthread_mutex_lock(&cluster->guard);
    bool plans = cluster->topology.changed_ns != 0;
    (void)pthread_mutex_unlock(&cluster->guard);
    return plans;
}

void cluster_health_follow(struct server *server)
{
    struct cluster *cluster = server->cluster;
    struct server_background *background = atomic_load(&server->background);
    uint64_t health = cluster_map_health(server->map);
    (void)pthread_mutex_lock(&cluster->guard);
    bool news = background != NULL && health != cluster->topology.health_seen;
    cluster->topology.health_seen = news ? health : cluster->topology.health_seen;
    (void)pthread_mutex_unlock(&cluster->guard);
    if (news) {
        background_look(background);
    }
}

void cluster_topology_kick(struct server *server)
{
    struct cluster *cluster = server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    if (!cluster->topology.posted && !cluster->jobs_ended) {
        cluster->topology.posted = true;
        cluster->topology.task.run = topology_run;
        executor_post(server->topology_jobs, &cluster->topology.task); /* under the guard: they are there still */
    }
    (void)pthread_mutex_unlock(&cluster->guard);
}

void cluster_topology_free(struct cluster *cluster)
{
    id_table_free(&cluster->topology.left_out);
}
