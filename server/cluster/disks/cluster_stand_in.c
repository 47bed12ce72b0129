#include "server/cluster/disks/cluster_stand_in.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/cluster_watch.h"
#include "server/cluster/stripe_strength.h"

#include <stdio.h>

#define JUDGE_AGAIN_NS UINT64_C(5000000000) /* after a refusal, and more where it took long: */
#define JUDGE_PAUSE_FACTOR 20               /* judging looks at every extent of the disk's groups */
#define WAITS_LOG_NS UINT64_C(60000000000)

typedef bool (*entry_test)(const void *data, const struct node_disk_status_entry *entry);

struct search {
    entry_test test;
    const void *data;
    struct node_disk_status_reply *word; /* room for one */
    struct node_disk_status_entry *ret;
    bool found;
};

static void on_heard(void *data, const struct cluster_heard *heard)
{
    struct search *search = data;
    bool asked = !search->found && heard->disks.len > 0;
    if (!asked || node_disk_status_reply_decode(enc_slice(&heard->disks), search->word) != ERRC_OK) {
        return;
    }
    for (uint32_t d = 0; d < search->word->count && !search->found; d++) {
        search->found = search->test(search->data, &search->word->entries[d]);
        *search->ret = search->word->entries[d];
    }
}

/* The first disk that passes, of what this node said last, or (`node` NULL) any. */
static bool heard_any(struct cluster *cluster, const struct node_id *node, entry_test test, const void *data,
                      struct node_disk_status_entry *ret)
{
    struct search search = { test, data, mem_alloc(sizeof(*search.word)), ret, false };
    if (node != NULL) {
        cluster_hearing_show(cluster, *node, on_heard, &search);
    } else {
        cluster_hearing_walk(cluster, on_heard, &search);
    }
    ret->path = ret->reason = SLICE_EMPTY; /* they pointed into what may be gone now */
    mem_free(search.word);
    return search.found;
}

static bool is_disk(const void *data, const struct node_disk_status_entry *entry)
{
    const struct disk_id *id = data;
    return disk_id_equal(entry->disk, *id);
}

const struct meta_disk *stand_in_for(struct server *server, const struct meta_cluster_reply *map, struct node_id node,
                                     struct slice path)
{
    struct node_disk_status_entry unused;
    for (uint32_t i = 0; i < map->disk_count; i++) {
        const struct meta_disk *disk = &map->disks[i];
        if (disk->state != META_DISK_REMOVED && node_id_equal(disk->node, node) && slice_equal(disk->path, path) &&
            !heard_any(server->cluster, NULL, is_disk, &disk->id, &unused)) {
            return disk;
        }
    }
    return NULL;
}

struct place {
    const struct meta_cluster_reply *map;
    struct slice path;
};

static bool serves_there(const struct place *place, const struct node_disk_status_entry *entry)
{
    return slice_equal(entry->path, place->path) && (entry->state == DISK_ONLINE || entry->state == DISK_FULL);
}

static bool is_new_there(const void *data, const struct node_disk_status_entry *entry)
{
    const struct place *place = data;
    return serves_there(place, entry) && meta_cluster_disk(place->map, entry->disk) == NULL;
}

/* A disk that was replaced: it is used for nothing by itself. */
static bool is_retired_there(const void *data, const struct node_disk_status_entry *entry)
{
    const struct place *place = data;
    const struct meta_disk *known = meta_cluster_disk(place->map, entry->disk);
    return serves_there(place, entry) && known != NULL && known->state == META_DISK_REMOVED;
}

static bool retired_find(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk)
{
    const struct place place = { map, disk->path };
    struct node_disk_status_entry unused;
    return server->cluster != NULL && disk->state != META_DISK_REMOVED &&
           heard_any(server->cluster, &disk->node, is_retired_there, &place, &unused);
}

bool stand_in_find(struct server *server, const struct meta_cluster_reply *map, struct node_id node, struct slice path,
                   struct disk_id *ret_disk, uint64_t *ret_bytes)
{
    const struct place place = { map, path };
    struct node_disk_status_entry entry = { .total_bytes = 0 };
    bool found = server->cluster != NULL && heard_any(server->cluster, &node, is_new_there, &place, &entry);
    *ret_disk = entry.disk;
    *ret_bytes = entry.total_bytes;
    return found;
}

/* ---- may it? ---- */

void stand_in_look(struct server *server)
{
    server->cluster->stand_ins.judging = env_now_ns(server->env) >= server->cluster->stand_ins.judge_again_ns;
}

struct recorded {
    const struct meta_cluster_reply *map;
    struct disk_id disk;
    uint64_t there, lacking; /* shards that the records have on the disk, and others that belong there */
};

/* What awaits a sweep was there when the place still had its former disk, but for what was written since: that is little. */
static void on_extent(void *data, const struct meta_group *group, uint64_t up, const struct extent *extent)
{
    struct recorded *look = data;
    (void)up;
    for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m; i++) {
        unsigned at = extent->position[i];
        if (at < group->disk_count && disk_id_equal(group->disks[at], look->disk)) {
            bool there = (extent->missing >> i & 1) == 0 && !strength_awaits_sweep(look->map, extent, i);
            look->there += there ? 1 : 0;
            look->lacking += there ? 0 : 1;
        }
    }
}

/*
 * Is the disk that is back worth more than the one that replaced it? It counts what was deleted since, too: so while the other one
 * may come back, that must lack more than it has. Weeks after a replacement it lacks nothing, and the old disk is there by mistake.
 */
static bool worth_more(struct server *server, const struct meta_cluster_reply *map, const struct node_disk_status_entry *entry,
                       const struct meta_disk *gone)
{
    struct recorded look = { .map = map, .disk = gone->id };
    struct error e = ERROR_INIT;
    enum errc rc = ERRC_OK;
    for (uint32_t i = 0; i < map->group_count && rc == ERRC_OK; i++) {
        rc = cluster_group_has(&map->groups[i], gone->id) ? strength_walk(server, &map->groups[i], on_extent, &look, &e) : ERRC_OK;
    }
    return rc == ERRC_OK && entry->shard_count > look.there && (gone->state == META_DISK_OUT || look.lacking > look.there);
}

static void waits_log(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *gone, const char *why)
{
    struct cluster *cluster = server->cluster;
    uint64_t now_ns = env_now_ns(server->env);
    const struct meta_node *node = meta_cluster_node(map, gone->node);
    if (cluster->stand_ins.logged_ns == 0 || now_ns - cluster->stand_ins.logged_ns >= WAITS_LOG_NS) {
        cluster->stand_ins.logged_ns = now_ns;
        LOG_ERROR(log_event("empty_disk_waits"), log_slice("node", node != NULL ? node->name : SLICE_EMPTY),
                  log_slice("path", gone->path), log_text("error", why));
    }
}

bool stand_in_may(struct server *server, const struct meta_cluster_reply *map, const struct node_disk_status_entry *entry,
                  const struct meta_disk *known, const struct meta_disk *gone)
{
    struct cluster *cluster = server->cluster;
    struct error e = ERROR_INIT;
    if (known == NULL && entry->shard_count > 0) {
        return true; /* only disks of the map get shards, so it took these places before the metadata was restored from a backup */
    }
    if (known == NULL && gone->state != META_DISK_OUT) {
        waits_log(server, map, gone, "a disk's directory is empty: is the disk mounted? See 'cairn status'");
        return false;
    }
    if (!cluster->stand_ins.judging) {
        return false;
    }
    uint64_t begun_ns = env_now_ns(server->env);
    bool may = known == NULL || worth_more(server, map, entry, gone);
    if (!may) {
        waits_log(server, map, gone, "a replaced disk is mounted in place of another disk: mount the right one. See 'cairn status'");
    } else if (cluster_watch_replaceable(server, map, gone->id, false, &e) != ERRC_OK) {
        waits_log(server, map, gone, e.text);
        may = false;
    }
    uint64_t ended_ns = env_now_ns(server->env);
    if (!may) {
        cluster->stand_ins.judge_again_ns = ended_ns + JUDGE_AGAIN_NS + JUDGE_PAUSE_FACTOR * (ended_ns - begun_ns);
    }
    return may;
}

static bool is_any(const void *data, const struct node_disk_status_entry *entry)
{
    (void)data;
    (void)entry;
    return true;
}

bool stand_in_unnamed(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk)
{
    struct node_disk_status_entry unused;
    struct disk_id other;
    uint64_t bytes;
    return server->cluster != NULL && cluster_map_disk_told(server->map, disk->id) == DISK_ABSENT &&
           cluster_heard_age(server, disk->node) < CLUSTER_SILENT_NS &&
           !stand_in_find(server, map, disk->node, disk->path, &other, &bytes) && !retired_find(server, map, disk) &&
           heard_any(server->cluster, &disk->node, is_any, NULL, &unused) && /* a node that just started says nothing yet */
           !heard_any(server->cluster, &disk->node, is_disk, &disk->id, &unused);
}

void stand_in_text(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk,
                   char ret_text[STAND_IN_TEXT_BYTES])
{
    const struct meta_node *node = meta_cluster_node(map, disk->node);
    struct disk_id unused;
    uint64_t bytes;
    ret_text[0] = '\0';
    if (node != NULL && stand_in_find(server, map, disk->node, disk->path, &unused, &bytes)) {
        (void)snprintf(
            ret_text, STAND_IN_TEXT_BYTES,
            "an empty directory is in its place: mount the disk; if the directory is a new disk, run 'cairn disk replace --for %.*s:%.*s'",
            (int)node->name.len, (const char *)node->name.data, (int)disk->path.len, (const char *)disk->path.data);
    } else if (retired_find(server, map, disk)) {
        (void)snprintf(ret_text, STAND_IN_TEXT_BYTES, "a disk that was replaced is in its place: mount the right one");
    } else if (server->options.supervision != NULL && stand_in_unnamed(server, map, disk)) {
        (void)snprintf(ret_text, STAND_IN_TEXT_BYTES, "its machine runs without it: is the disk mounted, and on the command line?");
    } else if (stand_in_unnamed(server, map, disk)) {
        (void)snprintf(ret_text, STAND_IN_TEXT_BYTES, "its node runs without it: is the directory in the node's configuration? "
                       "The node's log says more");
    }
}
