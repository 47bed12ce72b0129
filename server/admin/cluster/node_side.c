/*
 * Admin verbs that a storage node has to carry out: the voter that leads asks it, over the port of the cluster's processes.
 *
 * A storage node has no admin port of its own, and knows nobody's keys; it trusts a voter's certificate (RPC_ADMIN_REQUEST).
 */
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/messages/cluster_messages.h"
#include "common/rpc/rpc_schema.h"
#include "features/service/json_set.h"
#include "features/service/wait.h"
#include "server/admin/admin_api.h"
#include "server/admin/admin_forward.h"
#include "server/admin/cluster/disk_holdings.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_epoch.h"
#include "server/cluster/disks/dir_change.h"
#include "server/cluster/keys/key_copy_service.h"
#include "server/fsck/disk_logs.h"

#include <stdlib.h>
#include <string.h>

static void on_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct cluster *cluster = container_of(channel, struct cluster, service);
    if (call->method == RPC_ADMIN_REQUEST) {
        admin_forwarded(cluster->server, call);
    } else if (call->method >= RPC_RESTORE_SURVEY && call->method <= RPC_RESTORE_PROGRESS) {
        cluster_epoch_serve(cluster->server, call);
    } else {
        key_copy_service_call(cluster->server, call);
    }
}

void cluster_node_service_init(struct server *server)
{
    static const struct rpc_channel_vt vt = { on_call };
    server->cluster->service.vt = &vt;
}

/* Its size, which placement weighs it by; 0: not known yet. */
static uint64_t disk_bytes(struct server *server, struct disk_id disk)
{
    const struct node_disk_status one = { .disk = disk };
    struct node_disk_status_reply *reply = mem_zalloc(sizeof(*reply));
    struct enc head = ENC_INIT;
    uint64_t bytes = 0;
    node_disk_status_encode(&head, &one);
    struct rpc_call call = { .method = RPC_NODE_DISK_STATUS, .head = enc_slice(&head) };
    if (wait_call(node_channel(server->node), server->completions, &call) == ERRC_OK &&
        node_disk_status_reply_decode(enc_slice(&call.reply), reply) == ERRC_OK && reply->count == 1) {
        bytes = reply->entries[0].total_bytes;
    }
    rpc_call_release(&call);
    enc_free(&head);
    mem_free(reply);
    return bytes;
}

static unsigned known_take(const json_t *list, struct disk_id *known)
{
    unsigned count = 0;
    size_t index;
    json_t *value;
    json_array_foreach(list, index, value) {
        const char *text = json_string_value(value);
        if (text != NULL && id_from_hex(text, strlen(text), known[count].bytes)) {
            count++;
        }
    }
    return count;
}

/* Into service, or (not `takes`) only judged, as `cairn disk add --dry-run` wants. */
static unsigned disk_add(const struct admin_query *query, bool takes, json_t **ret_json, struct error *e)
{
    const char *path = json_string_value(json_object_get(query->body, "path"));
    DISK_IDS(known, json_array_size(json_object_get(query->body, "known")));
    struct disk_id disk;
    uint64_t bytes = 0;
    if (path == NULL || path[0] != '/') {
        return server_fail(e, 400, "specify an absolute path");
    }
    char *real = realpath(path, NULL);
    const char *found = real != NULL ? real : path;
    unsigned known_count = known_take(json_object_get(query->body, "known"), known);
    enum errc rc = takes ? server_dir_add(query->server, found, known, known_count, &disk, e)
                         : server_dir_judge(query->server, found, known, known_count, &bytes, e);
    free(real);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? 404 : rc == ERRC_TIMEOUT ? 503 : 409;
    }
    *ret_json = json_object();
    if (takes) {
        json_id_set(*ret_json, "id", disk.bytes);
        bytes = disk_bytes(query->server, disk);
    } else if (server_dir_holds(query->server, path, &disk)) {
        json_id_set(*ret_json, "holds", disk.bytes);
    }
    json_number_set(*ret_json, "bytes", bytes);
    return 200;
}

unsigned node_verb_disk_add(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return disk_add(query, true, ret_json, e);
}

/* A path of its own: a node that did not know a "dry_run" would add the disk. */
unsigned node_verb_disk_judge(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return disk_add(query, false, ret_json, e);
}

unsigned node_verb_logs(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    (void)e;
    *ret_json = disk_logs_own(query->server);
    return 200;
}

unsigned node_verb_process(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    (void)e;
    *ret_json = json_object();
    json_number_set(*ret_json, "started_ms", atomic_load(&query->server->cluster->started_ms));
    return 200;
}
