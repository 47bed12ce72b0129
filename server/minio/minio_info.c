/* `mc admin info`: counts of the metadata, and the disks as this process knows them; `mc admin service`. */
#include "common/base/mem.h"
#include "features/service/default_scheme.h"
#include "features/service/json_set.h"
#include "gateway/data/cluster_map_disks.h"
#include "server/cluster/roles/server_node.h"
#include "server/metrics/process_metrics.h"
#include "server/minio/minio_verbs.h"
#include "server/server.h"

#include <signal.h>
#include <unistd.h>

#define BACKEND_ERASURE 2

static json_t *count_json(uint64_t count)
{
    json_t *json = json_object();
    json_number_set(json, "count", count);
    return json;
}

static json_t *drive_json(const struct cluster_map_disk *disk, bool serves, unsigned number)
{
    json_t *json = json_pack("{s:s,s:s,s:s,s:i,s:i,s:i}", "endpoint", disk->path, "path", disk->path, "state",
                             serves ? "ok" : "offline", "pool_index", 0, "set_index", 0, "disk_index", (int)number);
    json_id_set(json, "uuid", disk->id.bytes);
    json_number_set(json, "totalspace", disk->total_bytes);
    json_number_set(json, "availspace", disk->free_bytes);
    json_number_set(json, "usedspace", disk->total_bytes - disk->free_bytes);
    return json;
}

/* The process whose disk it is, in `cairn server` all are its own; offline until a disk of it is found in service. */
static json_t *server_json(const struct meta_cluster_reply *map, struct node_id id)
{
    const struct meta_node *node = meta_cluster_node(map, id);
    struct slice name = node != NULL && node->address.len > 0 ? node->address : slice_str("cairn server");
    json_t *json = json_pack("{s:s#,s:s,s:s,s:i,s:[]}", "endpoint", (const char *)name.data, (int)name.len, "state", "offline", "version",
                             CAIRN_VERSION, "poolNumber", 1, "drives");
    json_id_set(json, "node", id.bytes);
    return json;
}

static json_t *server_entry(json_t *servers, json_t *by_id, const struct meta_cluster_reply *map, struct node_id id)
{
    char key[ID_HEX_BYTES];
    id_hex(id.bytes, key);
    json_t *entry = json_object_get(by_id, key);
    if (entry == NULL) {
        entry = server_json(map, id);
        (void)json_object_set(by_id, key, entry);
        (void)json_array_append_new(servers, entry);
    }
    return entry;
}

static void backend_set(struct scheme scheme, json_t *json, unsigned online, unsigned offline)
{
    json_t *backend =
        json_pack("{s:s,s:i,s:i,s:i,s:i,s:[i],s:[i]}", "backendType", "Erasure", "onlineDisks", (int)online, "offlineDisks", (int)offline,
                  "standardSCParity", scheme.m, "rrSCParity", scheme.m, "totalSets", 1, "totalDrivesPerSet", scheme.k + scheme.m);
    (void)json_object_set_new(json, "backend", backend);
}

static void disks_set(struct server *server, const struct meta_cluster_reply *map, struct scheme scheme, json_t *json)
{
    unsigned count;
    struct cluster_map_disk *disks = cluster_map_disks_copy(server->map, &count);
    unsigned online = 0, offline = 0;
    json_t *servers = json_array();
    json_auto_t *by_id = json_object();
    for (unsigned i = 0; i < count; i++) {
        if (disks[i].in_map && disks[i].map_state != META_DISK_REMOVED) {
            bool serves = server_disk_serves(server, disks[i].id);
            json_t *process = server_entry(servers, by_id, map, disks[i].node);
            (void)json_array_append_new(json_object_get(process, "drives"), drive_json(&disks[i], serves, online + offline));
            if (serves) {
                (void)json_object_set_new(process, "state", json_string("online"));
            }
            online += serves ? 1 : 0;
            offline += serves ? 0 : 1;
        }
    }
    mem_free(disks);
    (void)json_object_set_new(json, "servers", servers);
    backend_set(scheme, json, online, offline);
}

/* All disks are one set of one pool. */
static void pools_set(json_t *json)
{
    json_int_t used_bytes = 0, total_bytes = 0;
    size_t index, drive_index;
    json_t *process, *drive;
    json_array_foreach(json_object_get(json, "servers"), index, process)
    {
        json_array_foreach(json_object_get(process, "drives"), drive_index, drive)
        {
            used_bytes += json_integer_value(json_object_get(drive, "usedspace"));
            total_bytes += json_integer_value(json_object_get(drive, "totalspace"));
        }
    }
    json_t *set = json_pack("{s:i,s:I,s:I,s:O,s:O,s:O}", "id", 0, "rawUsage", used_bytes, "rawCapacity", total_bytes, "usage",
                            json_object_get(json_object_get(json, "usage"), "size"), "objectsCount",
                            json_object_get(json_object_get(json, "objects"), "count"), "versionsCount",
                            json_object_get(json_object_get(json, "versions"), "count"));
    (void)json_object_set_new(json, "pools", json_pack("{s:{s:o}}", "0", "0", set));
}

/* A gateway does not know when the storage nodes started. */
static void uptime_set(struct server *server, json_t *json)
{
    if (server->cluster == NULL) {
        json_t *process = json_array_get(json_object_get(json, "servers"), 0);
        (void)json_object_set_new(process, "uptime", json_integer((json_int_t)process_uptime_s()));
    }
}

static void counts_set(const struct meta_status *status, json_t *json)
{
    (void)json_object_set_new(json, "buckets", count_json(status->buckets));
    (void)json_object_set_new(json, "objects", count_json(status->objects));
    (void)json_object_set_new(json, "versions", count_json(status->versions));
    json_t *usage = json_object();
    json_number_set(usage, "size", status->bytes);
    (void)json_object_set_new(json, "usage", usage);
}

unsigned minio_info(struct minio_request *request, json_t **ret_json)
{
    struct server *server = request->server;
    const struct meta_query status = { .type = META_QRY_STATUS };
    META_CALL(call);
    json_t *json = json_pack("{s:s,s:s}", "mode", "online", "region", server->options.region);
    enum errc rc = meta_call_query(&server->context, &call, &status, &request->e);
    if (rc == ERRC_OK) {
        counts_set(&call.op.service_status, json);
        rc = meta_call_map(&server->context, &call, &request->e);
    }
    struct scheme scheme;
    if (rc == ERRC_OK) {
        rc = default_scheme_read(&server->context, &scheme, &request->e);
    }
    if (rc == ERRC_OK) {
        disks_set(server, &call.op.cluster, scheme, json);
        pools_set(json);
        uptime_set(server, json);
    }
    *ret_json = json;
    return rc == ERRC_OK ? 200 : 503;
}

unsigned minio_storage_info(struct minio_request *request, json_t **ret_json)
{
    json_auto_t *info = NULL;
    const unsigned status = minio_info(request, &info);
    if (status != 200) {
        return status;
    }
    json_t *disks = json_array(), *process;
    size_t index;
    json_array_foreach(json_object_get(info, "servers"), index, process)
    {
        (void)json_array_extend(disks, json_object_get(process, "drives"));
    }
    const json_t *backend = json_object_get(info, "backend");
    *ret_json = json_pack("{s:o,s:{s:i,s:O,s:O,s:O,s:O}}", "Disks", disks, "Backend", "Type", BACKEND_ERASURE, "StandardSCParity",
                          json_object_get(backend, "standardSCParity"), "RRSCParity", json_object_get(backend, "rrSCParity"), "TotalSets",
                          json_object_get(backend, "totalSets"), "DrivesPerSet", json_object_get(backend, "totalDrivesPerSet"));
    return 200;
}

/* The process stops in order, this answer included, and after a restart begins anew with what cairn.ini and its variables say by then. */
unsigned minio_service(struct minio_request *request, json_t **ret_json)
{
    const char *action = minio_param(request, "action");
    bool dry = strcmp(minio_param(request, "dry-run"), "true") == 0;
    request->code = "NotImplemented";
    const bool stops = strcmp(action, "stop") == 0;
    if (!stops && strcmp(action, "restart") != 0) {
        return server_fail(&request->e, 501, "only restart and stop are supported");
    }
    if (stops && !request->caller->is_root) {
        request->code = "AccessDenied";
        return server_fail(&request->e, 403, "access denied: only root may stop the server");
    }
    if (request->server->options.supervision != NULL) {
        return server_fail(&request->e, 501, "restart or stop one machine at a time, each after 'cairn machine ok-to-stop NAME'");
    }
    if (request->server->cluster != NULL) {
        return server_fail(&request->e, 501, "restart or stop a cluster process by process, as with 'systemctl restart cairn-gateway'");
    }
    *ret_json = json_pack("{s:s,s:b}", "action", action, "dryRun", dry);
    if (!dry) {
        (void)kill(getpid(), stops ? SIGTERM : SERVER_AGAIN_SIGNAL); /* to oneself: it cannot fail */
    }
    return 200;
}
