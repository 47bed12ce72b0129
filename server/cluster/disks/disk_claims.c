#include "server/cluster/disks/disk_claims.h"

#include "common/base/mem.h"
#include "features/service/json_set.h"
#include "server/cluster/cluster.h"

static bool is_served(const struct node_disk_status_entry *entry)
{
    return entry->state == DISK_ONLINE || entry->state == DISK_FULL;
}

/* The report borrows from `heard`. */
static bool report_read(const struct cluster_heard *heard, struct node_disk_status_reply *ret_report)
{
    return heard->disks.len > 0 && node_disk_status_reply_decode(enc_slice(&heard->disks), ret_report) == ERRC_OK;
}

struct absence_search {
    struct disk_id disk;
    bool runs_without;
};

static void on_owner_heard(void *data, const struct cluster_heard *heard)
{
    struct absence_search *search = data;
    struct node_disk_status_reply *report = mem_alloc(sizeof(*report));
    search->runs_without = report_read(heard, report);
    for (uint32_t i = 0; search->runs_without && i < report->count; i++) {
        search->runs_without = !disk_id_equal(report->entries[i].disk, search->disk) || report->entries[i].state == DISK_ABSENT;
    }
    mem_free(report);
}

bool disk_claims_owner_keeps(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk)
{
    if (meta_cluster_node(map, disk->node) == NULL || cluster_node_silent(server, disk->node)) {
        return false;
    }
    struct absence_search search = { .disk = disk->id };
    cluster_hearing_show(server->cluster, disk->node, on_owner_heard, &search);
    return !search.runs_without;
}

static void refused_add(struct server *server, const struct meta_cluster_reply *map, const struct meta_node *node,
                        const struct node_disk_status_reply *report, json_t *rows)
{
    for (const struct node_disk_status_entry *entry = report->entries; entry < report->entries + report->count; entry++) {
        const struct meta_disk *disk = meta_cluster_disk(map, entry->disk);
        if (!is_served(entry) || disk == NULL || disk->state == META_DISK_REMOVED || node_id_equal(disk->node, node->id) ||
            !disk_claims_owner_keeps(server, map, disk)) {
            continue;
        }
        (void)json_array_append_new(
            rows, json_pack("{s:o,s:o,s:o,s:o}", "node", json_safe_text(node->name), "path", json_safe_text(entry->path), "owner",
                            json_safe_text(meta_cluster_node(map, disk->node)->name), "owner_path", json_safe_text(disk->path)));
    }
}

json_t *disk_claims_refused_json(struct server *server, const struct meta_cluster_reply *map)
{
    json_t *rows = json_array();
    struct node_disk_status_reply *report = mem_alloc(sizeof(*report));
    struct cluster_heard heard;
    for (unsigned i = 0; cluster_hearing_copy(server->cluster, i, &heard); i++) {
        const struct meta_node *node = meta_cluster_node(map, heard.node);
        if (node != NULL && env_now_ns(server->env) - heard.at_ns < CLUSTER_SILENT_NS && report_read(&heard, report)) {
            refused_add(server, map, node, report, rows);
        }
        enc_free(&heard.disks);
    }
    mem_free(report);
    return rows;
}
