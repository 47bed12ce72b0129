#include "server/admin/space/disk_filesystems.h"

#include "common/base/mem.h"
#include "server/admin/space/disk_survey.h"
#include "server/cluster/cluster.h"
#include "server/server.h"

#include <string.h>

#define ASK_NS   UINT64_C(1000000000) /* the status and the supervisors wait meanwhile */
#define RETRY_NS UINT64_C(10000000000)

struct noted_disk {
    struct disk_id id;
    uint8_t filesystem[ID_BYTES];
    bool is_known;
    uint64_t node_started_ms; /* a disk stays on its file system for as long as its node runs */
    uint64_t retry_ns;
};

static pthread_mutex_t notes_lock = PTHREAD_MUTEX_INITIALIZER; /* never held while a node is asked */
static struct id_table notes;                                  /* of struct noted_disk */

static bool needs_asking(struct server *server, const struct meta_disk *disk)
{
    struct cluster_heard heard;
    if (!cluster_hearing_find(server->cluster, disk->node, &heard)) {
        return false;
    }
    const uint64_t now_ns = env_now_ns(server->env);
    (void)pthread_mutex_lock(&notes_lock);
    struct noted_disk *note = id_table_put(&notes, disk->id.bytes, sizeof(*note));
    if (note->node_started_ms != heard.started_ms) {
        *note = (struct noted_disk){ .id = disk->id, .node_started_ms = heard.started_ms };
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
        const char *text = survey_text(json_array_get(dirs, i), "id");
        struct disk_id id;
        struct noted_disk *note = text != NULL && id_from_hex(text, strlen(text), id.bytes) ? id_table_find(&notes, id.bytes) : NULL;
        if (note != NULL) {
            disk_survey_filesystem_id(json_array_get(dirs, i), note->filesystem);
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
        if (entry != NULL && (entry->state == DISK_ONLINE || entry->state == DISK_FULL) && needs_asking(server, disk)) {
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

/* The device that was noted when the directory was opened: looking again could hang. */
static bool own_find(struct server *server, struct disk_id disk, uint8_t ret_id[ID_BYTES])
{
    uint64_t device = 0;
    (void)pthread_mutex_lock(&server->dirs_lock);
    for (unsigned i = 0; i < server->dirs.count; i++) {
        const struct data_dir *dir = &server->dirs.dirs[i];
        if (dir->kind == DATA_DIR_KNOWN && disk_id_equal(dir->disk, disk)) {
            device = dir->device;
        }
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    memset(ret_id, 0, ID_BYTES);
    memcpy(ret_id, &device, sizeof(device));
    return device != 0;
}

bool disk_filesystems_find(struct server *server, struct disk_id disk, uint8_t ret_id[ID_BYTES])
{
    if (server->cluster == NULL) {
        return own_find(server, disk, ret_id);
    }
    (void)pthread_mutex_lock(&notes_lock);
    const struct noted_disk *note = id_table_find(&notes, disk.bytes);
    const bool is_known = note != NULL && note->is_known;
    if (is_known) {
        memcpy(ret_id, note->filesystem, ID_BYTES);
    }
    (void)pthread_mutex_unlock(&notes_lock);
    return is_known;
}
