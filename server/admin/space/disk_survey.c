#include "server/admin/space/disk_survey.h"

#include "common/base/disk_space.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "features/service/json_set.h"
#include "server/admin/admin_routes.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/disk_filesystems.h"
#include "server/cluster/disks/disk_reports.h"
#include "server/cluster/scheme_room.h"
#include "server/cluster/survey_desk.h"
#include "server/cluster/voter_folders.h"
#include "server/datadir/dir_usage.h"
#include "server/server.h"

#include <sys/param.h>

#define VOTER_TOPIC     "voter-space"
#define POLL_NS         5000000

/* ---- in each process ---- */

static void dir_append(json_t *dirs, const struct node_disk_status_entry *entry)
{
    json_t *dir = json_pack("{s:o}", "path", json_stringn_nocheck((const char *)entry->path.data, entry->path.len));
    json_id_set(dir, "id", entry->disk.bytes);
    json_number_set(dir, "shards", entry->shard_count);
    json_number_set(dir, "live_bytes", entry->used_bytes);
    json_number_set(dir, "dead_bytes", entry->dead_bytes);
    (void)json_array_append_new(dirs, dir);
}

/* Takes the directories. Their paths need not be UTF-8, and are not sent. NULL with an error. */
static json_t *answer_make(json_t *dirs, struct error *e)
{
    json_t *measured = dir_usage_measure(dirs, e);
    for (size_t i = 0; i < json_array_size(measured); i++) {
        (void)json_object_del(json_array_get(measured, i), "path");
    }
    json_decref(dirs);
    return measured != NULL ? json_pack("{s:o}", "dirs", measured) : NULL;
}

enum errc disk_survey_reports(struct server *server, struct disk_reports *ret, struct error *e)
{
    *ret = (struct disk_reports){ .texts = NULL };
    if (server->node == NULL) {
        cluster_disk_reports(server, ret);
        return ERRC_OK;
    }
    struct enc head = ENC_INIT;
    node_disk_status_encode(&head, &(struct node_disk_status){ 0 });
    struct rpc_call call = { .method = RPC_NODE_DISK_STATUS, .head = enc_slice(&head) };
    enum errc rc = wait_call(node_channel(server->node), server->completions, &call);
    rc = rc == ERRC_OK ? disk_reports_add(ret, enc_slice(&call.reply)) : rc;
    rpc_call_release(&call);
    enc_free(&head);
    return rc == ERRC_OK ? rc : error_set(e, rc, "the storage node does not answer: %s", errc_text(rc));
}

static json_t *own_disks_measure(struct server *server, struct error *e)
{
    struct disk_reports reports;
    struct error ignored = ERROR_INIT;
    json_t *dirs = json_array();
    const bool is_answered = disk_survey_reports(server, &reports, &ignored) == ERRC_OK;
    for (uint32_t i = 0; is_answered && i < reports.table.count; i++) {
        const struct node_disk_status_entry *entry = id_table_at(&reports.table, i);
        if (entry->state == DISK_ONLINE || entry->state == DISK_FULL) {
            dir_append(dirs, entry);
        }
    }
    disk_reports_free(&reports);
    return answer_make(dirs, e);
}

unsigned admin_node_space(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    *ret_json = own_disks_measure(query->server, e);
    return *ret_json != NULL ? 200 : 503;
}

static json_t *voter_respond(struct server *server, const struct survey_question *question, struct error *e)
{
    (void)question;
    if (server->cluster == NULL || server->voter == NULL) {
        return json_object();
    }
    struct voter_dir folders[VOTER_DIRS_MAX];
    json_t *dirs = json_array();
    for (unsigned i = voter_folders_list(server, folders); i > 0; i--) {
        (void)json_array_append_new(dirs, json_pack("{s:o}", "path", json_string_nocheck(folders[i - 1].path)));
    }
    return answer_make(dirs, e);
}

const struct survey_topic voter_space_topic = { .name = VOTER_TOPIC, .asks_voters = true, .answer = voter_respond };

/* ---- at the leader ---- */

/* Notes a directory that is low on space because of a limit. A database needs room for its compaction. A voter has no path. */
static void limit_add(struct disk_survey *survey, const struct meta_node *node, struct slice path, const json_t *dir)
{
    const uint64_t size_bytes = survey_number(dir, "size_bytes");
    if (survey_text(dir, "limit") != NULL &&
        disk_space_is_low(size_bytes, survey_number(dir, "available_bytes"), 2 * survey_number(dir, "database_bytes"))) {
        json_t *row = json_pack("{s:o,s:o,s:s}", "node", node != NULL ? json_safe_text(node->name) : json_null(), "path",
                                json_safe_text(path), "kind", survey_text(dir, "limit"));
        (void)json_array_append_new(survey->limits, row);
    }
}

static void filesystem_add(struct disk_survey *survey, const struct surveyed_disk *disk, const json_t *dir)
{
    struct surveyed_filesystem *filesystem = id_table_put(&survey->filesystems, disk->filesystem, sizeof(*filesystem));
    const uint64_t size_bytes = survey_number(dir, "size_bytes"), unused_bytes = MIN(size_bytes, survey_number(dir, "unused_bytes"));
    const uint64_t available_bytes = MIN(unused_bytes, survey_number(dir, "available_bytes"));
    filesystem->disk_count++;
    filesystem->free_bytes = scheme_room_unreserved(size_bytes, available_bytes);
    filesystem->system_reserve_bytes = unused_bytes - available_bytes;
    filesystem->database_bytes += survey_number(dir, "database_bytes");
    filesystem->segment_bytes += disk->live_bytes + disk->dead_bytes + disk->open_bytes;
    filesystem->live_bytes += disk->live_bytes;
    filesystem->used_bytes = size_bytes - unused_bytes;
    if (filesystem->disk_count > 1) { /* a ZFS dataset shows only its own use */
        filesystem->used_bytes = MAX(filesystem->used_bytes, filesystem->database_bytes + filesystem->segment_bytes);
    }
    filesystem->size_bytes = filesystem->used_bytes + unused_bytes;
}

static void disk_add(struct disk_survey *survey, const struct meta_cluster_reply *map, const json_t *dir)
{
    const char *text = survey_text(dir, "id");
    struct disk_id id;
    if (text == NULL || !id_from_hex(text, strlen(text), id.bytes) || id_table_find(&survey->disks, id.bytes) != NULL) {
        return;
    }
    const struct meta_disk *known = meta_cluster_disk(map, id);
    if (known == NULL || known->state == META_DISK_REMOVED) {
        return;
    }
    struct surveyed_disk *disk = id_table_put(&survey->disks, id.bytes, sizeof(*disk));
    disk->shard_count = survey_number(dir, "shards");
    disk->live_bytes = survey_number(dir, "live_bytes");
    disk->dead_bytes = survey_number(dir, "dead_bytes");
    const uint64_t segment_bytes = survey_number(dir, "segment_bytes");
    disk->open_bytes = segment_bytes - MIN(segment_bytes, disk->live_bytes + disk->dead_bytes);
    memcpy(disk->filesystem, disk_filesystems_read(dir).space, ID_BYTES);
    limit_add(survey, meta_cluster_node(map, known->node), known->path, dir);
    filesystem_add(survey, disk, dir);
}

/* Takes the answer, which may be NULL. */
static void node_add(struct disk_survey *survey, const struct meta_cluster_reply *map, json_t *answer)
{
    const json_t *dirs = json_object_get(answer, "dirs");
    for (size_t i = 0; i < json_array_size(dirs); i++) {
        disk_add(survey, map, json_array_get(dirs, i));
    }
    json_decref(answer);
}

static void nodes_ask(struct server *server, const struct meta_cluster_reply *map, struct disk_survey *survey)
{
    struct node_id *nodes = mem_zalloc((map->node_count + 1) * sizeof(*nodes));
    json_t **answers = (json_t **)mem_zalloc((map->node_count + 1) * sizeof(json_t *));
    unsigned count = 0;
    for (uint32_t i = 0; i < map->node_count; i++) {
        const struct meta_node *node = &map->nodes[i];
        if (node->role == ROLE_STORAGE_NODE && node->state != META_NODE_REMOVED_FOR_EVER && !cluster_node_silent(server, node->id)) {
            nodes[count++] = node->id;
        }
    }
    node_verb_ask_all(server, nodes, count, "/node/v1/space", SURVEY_TIMEOUT_NS, answers);
    for (unsigned i = 0; i < count; i++) {
        node_add(survey, map, answers[i]);
    }
    mem_free((void *)answers);
    mem_free(nodes);
}

static void voter_add(struct server *server, uint64_t ticket, struct disk_survey *survey)
{
    while (survey_desk_is_pending(server->surveys, ticket) && atomic_load(&server->context.ready)) {
        (void)nanosleep(&(struct timespec){ .tv_nsec = POLL_NS }, NULL); /* the call has a deadline */
    }
    struct enc text = survey_desk_close(server->surveys, ticket);
    json_auto_t *answer = json_loadb((const char *)text.data, text.len, 0, NULL);
    const json_t *dirs = json_object_get(answer, "dirs");
    for (size_t i = 0; i < json_array_size(dirs); i++) {
        const struct disk_filesystem found = disk_filesystems_read(json_array_get(dirs, i));
        struct surveyed_filesystem *filesystem = id_table_find(&survey->filesystems, found.space);
        if (filesystem != NULL) {
            filesystem->database_bytes += survey_number(json_array_get(dirs, i), "database_bytes");
        }
        if (filesystem == NULL || json_array_size(survey->limits) == 0) {
            limit_add(survey, NULL, slice_str(""), json_array_get(dirs, i));
        }
    }
    enc_free(&text);
}

static void cluster_ask(struct server *server, const struct meta_cluster_reply *map, struct disk_survey *survey)
{
    const struct slice question = slice_str("{\"topic\":\"" VOTER_TOPIC "\"}");
    const struct node_id self = server->cluster->identity.node;
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    uint64_t tickets[CLUSTER_VOTERS_MAX + 1] = { survey_desk_ask(server->surveys, self, survey_desk_channel(server->surveys), question) };
    const unsigned voter_count = voter_links_list(server, voters);
    unsigned ticket_count = 1;
    for (unsigned i = 0; i < voter_count; i++) {
        if (!node_id_equal(voters[i].node, self)) {
            tickets[ticket_count++] = survey_desk_ask(server->surveys, voters[i].node, voters[i].channel, question);
        }
    }
    nodes_ask(server, map, survey);
    for (unsigned i = 0; i < ticket_count; i++) {
        voter_add(server, tickets[i], survey);
    }
}

enum errc disk_survey_take(struct server *server, const struct meta_cluster_reply *map, struct disk_survey *ret, struct error *e)
{
    *ret = (struct disk_survey){ .limits = json_array() };
    if (server->cluster != NULL) {
        cluster_ask(server, map, ret);
    } else {
        json_t *answer = own_disks_measure(server, e);
        if (answer == NULL) {
            json_decref(ret->limits);
            ret->limits = NULL;
            return e->code;
        }
        node_add(ret, map, answer);
    }
    for (uint32_t i = 0; i < map->disk_count; i++) {
        ret->missing_count += map->disks[i].state != META_DISK_REMOVED && id_table_find(&ret->disks, map->disks[i].id.bytes) == NULL;
    }
    return ERRC_OK;
}

void disk_survey_free(struct disk_survey *survey)
{
    json_decref(survey->limits);
    id_table_free(&survey->disks);
    id_table_free(&survey->filesystems);
}
