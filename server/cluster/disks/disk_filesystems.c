#include "server/cluster/disks/disk_filesystems.h"

#include "common/base/digest.h"
#include "common/base/mem.h"
#include "common/io/dir_limit.h"
#include "gateway/data/cluster_map_disks.h"
#include "server/cluster/cluster.h"
#include "server/server.h"

#include <string.h>
#include <sys/param.h>

#define ASK_NS   UINT64_C(1000000000) /* the status and the supervisors wait meanwhile */
#define RETRY_NS UINT64_C(10000000000)

struct noted_disk {
    struct disk_id id;
    struct disk_filesystem filesystem;
    bool is_known;
    uint64_t node_started_ms; /* a disk stays on its file system for as long as its node runs */
    uint64_t total_bytes;     /* unless it gets a limit, which changes its size */
    uint64_t retry_ns;
};

static pthread_mutex_t notes_lock = PTHREAD_MUTEX_INITIALIZER; /* never held while a node is asked */
static struct id_table notes;                                  /* of struct noted_disk */

static void name_hash(const void *name, size_t len, uint8_t ret_id[ID_BYTES])
{
    uint8_t hash[SHA256_BYTES];
    sha256_once(name, len, hash);
    memcpy(ret_id, hash, ID_BYTES);
}

/* An older storage node names only the file system. */
static void member_hash(const json_t *dir, const char *member, uint8_t ret_id[ID_BYTES])
{
    const json_t *name = json_object_get(dir, json_is_string(json_object_get(dir, member)) ? member : "filesystem");
    name_hash(json_is_string(name) ? json_string_value(name) : "", json_string_length(name), ret_id);
}

struct disk_filesystem disk_filesystems_read(const json_t *dir)
{
    struct disk_filesystem found;
    member_hash(dir, "filesystem", found.space);
    member_hash(dir, "device", found.device);
    member_hash(dir, "volume", found.volume);
    return found;
}

static bool needs_asking(struct server *server, const struct meta_disk *disk, uint64_t total_bytes)
{
    struct cluster_heard heard;
    if (!cluster_hearing_find(server->cluster, disk->node, &heard)) {
        return false;
    }
    const uint64_t now_ns = env_now_ns(server->env);
    (void)pthread_mutex_lock(&notes_lock);
    struct noted_disk *note = id_table_put(&notes, disk->id.bytes, sizeof(*note));
    const bool is_resized = MIN(note->total_bytes, total_bytes) < MAX(note->total_bytes, total_bytes) / 4 * 3;
    if (note->node_started_ms != heard.started_ms || is_resized) {
        *note = (struct noted_disk){ .id = disk->id, .node_started_ms = heard.started_ms, .total_bytes = total_bytes };
    }
    const bool is_due = !note->is_known && now_ns >= note->retry_ns;
    (void)pthread_mutex_unlock(&notes_lock);
    return is_due;
}

/* Takes the answer, which may be NULL. */
static void answer_note(json_t *answer)
{
    const json_t *dirs = json_object_get(answer, "dirs");
    for (size_t i = 0; i < json_array_size(dirs); i++) {
        const char *text = json_string_value(json_object_get(json_array_get(dirs, i), "id"));
        struct disk_id id;
        struct noted_disk *note = text != NULL && id_from_hex(text, strlen(text), id.bytes) ? id_table_find(&notes, id.bytes) : NULL;
        if (note != NULL) {
            note->filesystem = disk_filesystems_read(json_array_get(dirs, i));
            note->is_known = true;
        }
    }
    json_decref(answer);
}

static void nodes_ask(struct server *server, const struct id_table *nodes, const struct id_table *disks)
{
    json_t **answers = (json_t **)mem_zalloc(nodes->count * sizeof(json_t *));
    node_verb_ask_all(server, id_table_at(nodes, 0), nodes->count, "/node/v1/space", ASK_NS, answers);
    (void)pthread_mutex_lock(&notes_lock);
    for (uint32_t i = 0; i < nodes->count; i++) {
        answer_note(answers[i]);
    }
    for (uint32_t i = 0; i < disks->count; i++) {
        struct noted_disk *note = id_table_find(&notes, id_table_at(disks, i));
        note->retry_ns = env_now_ns(server->env) + RETRY_NS;
    }
    (void)pthread_mutex_unlock(&notes_lock);
    mem_free((void *)answers);
}

void disk_filesystems_learn(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *reports)
{
    struct id_table nodes = { 0 }, disks = { 0 };
    for (uint32_t i = 0; server->cluster != NULL && i < map->disk_count; i++) {
        const struct meta_disk *disk = &map->disks[i];
        const struct node_disk_status_entry *entry = disk_reports_find(reports, disk->id);
        if (entry != NULL && (entry->state == DISK_ONLINE || entry->state == DISK_FULL) && needs_asking(server, disk, entry->total_bytes)) {
            (void)id_table_put(&nodes, disk->node.bytes, sizeof(struct node_id));
            (void)id_table_put(&disks, disk->id.bytes, sizeof(struct disk_id));
        }
    }
    if (nodes.count > 0) {
        nodes_ask(server, &nodes, &disks);
    }
    id_table_free(&nodes);
    id_table_free(&disks);
}

/* From the last measurement: looking again could hang. */
static bool own_find(struct server *server, struct disk_id disk, struct disk_filesystem *ret)
{
    struct dir_limit_view view;
    bool is_known = false;
    (void)pthread_mutex_lock(&server->dirs_lock);
    for (unsigned i = 0; i < server->dirs.count && !is_known; i++) {
        const struct data_dir *dir = &server->dirs.dirs[i];
        is_known = dir->kind == DATA_DIR_KNOWN && disk_id_equal(dir->disk, disk) && dir_limit_view(dir->path, &view);
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    if (is_known) {
        name_hash(view.pool.space, strlen(view.pool.space), ret->space);
        name_hash(view.pool.device, strlen(view.pool.device), ret->device);
        name_hash(&view.pool.volume, sizeof(view.pool.volume), ret->volume);
    }
    return is_known;
}

bool disk_filesystems_find(struct server *server, struct disk_id disk, struct disk_filesystem *ret)
{
    if (server->cluster == NULL) {
        return own_find(server, disk, ret);
    }
    (void)pthread_mutex_lock(&notes_lock);
    const struct noted_disk *note = id_table_find(&notes, disk.bytes);
    const bool is_known = note != NULL && note->is_known;
    if (is_known) {
        *ret = note->filesystem;
    }
    (void)pthread_mutex_unlock(&notes_lock);
    return is_known;
}

void disk_filesystems_tell_map(struct server *server, const struct disk_reports *reports)
{
    struct space_disks {
        uint8_t id[ID_BYTES];
        unsigned count;
    };
    struct id_table spaces = { 0 };
    struct disk_filesystem *found = mem_zalloc((reports->table.count + 1) * sizeof(*found));
    for (uint32_t i = 0; i < reports->table.count; i++) {
        const struct node_disk_status_entry *entry = id_table_at(&reports->table, i);
        if (!disk_filesystems_find(server, entry->disk, &found[i])) {
            memcpy(found[i].space, entry->disk.bytes, ID_BYTES);
        }
        struct space_disks *space = id_table_put(&spaces, found[i].space, sizeof(*space));
        space->count += entry->state == DISK_ONLINE;
    }
    for (uint32_t i = 0; i < reports->table.count; i++) {
        const struct node_disk_status_entry *entry = id_table_at(&reports->table, i);
        const struct space_disks *space = id_table_find(&spaces, found[i].space);
        cluster_map_disk_sharers_set(server->map, entry->disk, space->count);
    }
    mem_free(found);
    id_table_free(&spaces);
}

unsigned disk_filesystems_per_device(struct server *server, const struct meta_cluster_reply *map)
{
    struct device_disks {
        uint8_t id[ID_BYTES];
        unsigned count;
    };
    struct id_table devices = { 0 }, volumes = { 0 };
    unsigned most = 1;
    for (const struct meta_disk *disk = map->disks; disk < map->disks + map->disk_count; disk++) {
        struct disk_filesystem found;
        if (disk->state == META_DISK_REMOVED || !disk_filesystems_find(server, disk->id, &found)) {
            continue;
        }
        for (unsigned i = 0; i < ID_BYTES; i++) {
            found.device[i] ^= disk->node.bytes[i];
        }
        struct device_disks *device = id_table_put(&devices, found.device, sizeof(*device));
        device->count++;
        most = MAX(most, device->count);
        (void)id_table_put(&volumes, found.volume, ID_BYTES);
    }
    const bool is_trial = volumes.count == 1;
    id_table_free(&devices);
    id_table_free(&volumes);
    return is_trial ? 1 : most;
}
