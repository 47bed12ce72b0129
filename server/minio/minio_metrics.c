#include "server/minio/minio_metrics.h"

#include "common/base/id_table.h"
#include "common/base/mem.h"
#include "features/service/default_scheme.h"
#include "gateway/data/cluster_map_disks.h"
#include "server/admin/admin_api.h"
#include "server/admin/space/capacity.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/roles/server_node.h"
#include "server/metrics/server_observe.h"
#include "server/server.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#define BUCKETS_PAGE        1000
#define API_BYTES           64

static void single(struct enc *text, const char *name, const char *help, uint64_t value)
{
    enc_format(text, "# HELP %s %s\n# TYPE %s gauge\n%s %" PRIu64 "\n", name, help, name, name, value);
}

/* ---- health ---- */

#define WRITES_HELP "1 while the metadata is available and writes find enough disks."

static void verdict_write(struct enc *text, const char *name, const char *labels, const char *help, bool holds)
{
    enc_format(text, "# HELP %s %s\n# TYPE %s gauge\n%s%s %d\n", name, help, name, name, labels, holds ? 1 : 0);
}

void minio_metrics_health_write(struct minio_health health, struct enc *text)
{
    verdict_write(text, "minio_cluster_health_status", "", WRITES_HELP, health.takes_writes);
    verdict_write(text, "minio_cluster_health_erasure_set_status", "{pool=\"0\",set=\"0\"}", WRITES_HELP, health.takes_writes);
}

void minio_metrics_health_v3_write(struct minio_health health, struct enc *text)
{
    static const char labels[] = "{pool_id=\"0\",set_id=\"0\"}";
    verdict_write(text, "minio_cluster_erasure_set_overall_health", "", WRITES_HELP, health.takes_writes);
    verdict_write(text, "minio_cluster_erasure_set_health", labels, WRITES_HELP, health.takes_writes);
    verdict_write(text, "minio_cluster_erasure_set_write_health", labels, WRITES_HELP, health.takes_writes);
    verdict_write(text, "minio_cluster_erasure_set_read_health", labels, "1 while all data can be read.", health.serves_reads);
}

/* ---- disks ---- */

struct disks {
    unsigned count, online;
    unsigned nodes, nodes_online; /* processes that have them: all disks of one that is away are */
};

static struct disks disks_count(struct server *server)
{
    struct disks sum = { 0 };
    struct id_table nodes = { 0 }, nodes_online = { 0 };
    unsigned count;
    struct cluster_map_disk *disks = cluster_map_disks_copy(server->map, &count);
    for (unsigned i = 0; i < count; i++) {
        if (disks[i].map_state != META_DISK_REMOVED) {
            (void)id_table_put(&nodes, disks[i].node.bytes, ID_BYTES);
            sum.count++;
            if (server_disk_serves(server, disks[i].id)) {
                (void)id_table_put(&nodes_online, disks[i].node.bytes, ID_BYTES);
                sum.online++;
            }
        }
    }
    sum.nodes = nodes.count;
    sum.nodes_online = nodes_online.count;
    id_table_free(&nodes);
    id_table_free(&nodes_online);
    mem_free(disks);
    return sum;
}

static void disks_write(struct server *server, struct enc *text)
{
    struct disks disks = disks_count(server);
    const struct scheme scheme = default_scheme_last_seen(&server->context);
    const struct capacity capacity = capacity_as_seen(server, (struct layout_class){ .k = scheme.k, .m = scheme.m });
    single(text, "minio_cluster_nodes_online_total", "Processes with disks in service.", disks.nodes_online);
    single(text, "minio_cluster_nodes_offline_total", "Processes with disks, of which none is in service.",
           disks.nodes - disks.nodes_online);
    single(text, "minio_cluster_drive_total", "Disks.", disks.count);
    single(text, "minio_cluster_drive_online_total", "Disks in service.", disks.online);
    single(text, "minio_cluster_drive_offline_total", "Disks out of service.", disks.count - disks.online);
    single(text, "minio_cluster_capacity_raw_total_bytes", "Size of the disks.", capacity.size_bytes + capacity.offline_bytes);
    single(text, "minio_cluster_capacity_raw_free_bytes", "Free space on the disks.", capacity.unused_bytes);
    if (scheme.k > 0) {
        single(text, "minio_cluster_capacity_usable_total_bytes", "Usable capacity with the erasure scheme of new buckets.",
               capacity.usable_bytes);
        single(text, "minio_cluster_capacity_usable_free_bytes", "Usable free capacity.", capacity.room_bytes);
    }
}

/* ---- what is stored ---- */

static void usage_write(struct server *server, struct enc *text)
{
    struct server_poll_view *view = mem_zalloc(sizeof(*view));
    background_view(atomic_load(&server->background), view);
    if (view->has_meta) {
        single(text, "minio_cluster_bucket_total", "Buckets.", view->meta.buckets);
        single(text, "minio_cluster_usage_object_total", "Current objects.", view->meta.objects);
        single(text, "minio_cluster_usage_version_total", "Versions, including current ones.", view->meta.versions);
        single(text, "minio_cluster_usage_total_bytes", "Bytes of all versions.", view->meta.bytes);
    }
    server_poll_view_free(view);
    mem_free(view);
}

/* ---- requests ---- */

/* Operations have their S3 names, except these. Before version 3 they are in lowercase. */
static void api_name(enum s3_operation operation, bool is_v3, char ret_name[API_BYTES])
{
    static const struct {
        enum s3_operation operation;
        const char *name;
    } others[] = {
        { S3_OPERATION_LIST_OBJECTS, "ListObjectsV1" },
        { S3_OPERATION_CREATE_MULTIPART_UPLOAD, "NewMultipartUpload" },
        { S3_OPERATION_UPLOAD_PART, "PutObjectPart" },
        { S3_OPERATION_UPLOAD_PART_COPY, "CopyObjectPart" },
        { S3_OPERATION_DELETE_OBJECTS, "DeleteMultipleObjects" },
        { S3_OPERATION_CREATE_BUCKET, "PutBucket" },
    };
    (void)snprintf(ret_name, API_BYTES, "%s", s3_operation_name(operation));
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        if (others[i].operation == operation) {
            (void)snprintf(ret_name, API_BYTES, "%s", others[i].name);
        }
    }
    for (char *at = ret_name; !is_v3 && *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
}

struct request_counter {
    const char *name, *help;
    unsigned first, last; /* classes of status that count: 0 is 1xx */
};

static void counter_write(struct server *server, const struct request_counter *counter, bool is_v3, struct enc *text)
{
    enc_format(text, "# HELP %s %s\n# TYPE %s counter\n", counter->name, counter->help, counter->name);
    for (int i = 1; i < S3_OPERATION_COUNT; i++) {
        char api[API_BYTES];
        uint64_t sum = 0;
        struct gateway_operation_stats stats;
        gateway_operation_stats(server->s3.gateway, (enum s3_operation)i, &stats);
        for (unsigned k = counter->first; k <= counter->last; k++) {
            sum += stats.by_status[k];
        }
        if (sum > 0) {
            api_name((enum s3_operation)i, is_v3, api);
            enc_format(text, "%s{%s=\"%s\"} %" PRIu64 "\n", counter->name, is_v3 ? "type=\"s3\",name" : "api", api, sum);
        }
    }
}

static void requests_write(struct server *server, bool is_v3, struct enc *text)
{
    static const struct request_counter counters[] = {
        { "minio_s3_requests_total", "Requests by operation.", 0, 4 },
        { "minio_s3_requests_errors_total", "Requests answered with 4xx or 5xx.", 3, 4 },
        { "minio_s3_requests_4xx_errors_total", "Requests answered with 4xx.", 3, 3 },
        { "minio_s3_requests_5xx_errors_total", "Requests answered with 5xx.", 4, 4 },
    };
    struct gateway_stats stats;
    for (size_t i = 0; i < sizeof(counters) / sizeof(counters[0]); i++) {
        counter_write(server, &counters[i], is_v3, text);
    }
    gateway_stats(server->s3.gateway, &stats);
    enc_format(text,
               "# HELP minio_s3_traffic_received_bytes Bytes of request bodies.\n# TYPE minio_s3_traffic_received_bytes counter\n"
               "minio_s3_traffic_received_bytes %" PRIu64 "\n",
               stats.received_bytes);
    enc_format(text,
               "# HELP minio_s3_traffic_sent_bytes Bytes of response bodies.\n# TYPE minio_s3_traffic_sent_bytes counter\n"
               "minio_s3_traffic_sent_bytes %" PRIu64 "\n",
               stats.sent_bytes);
}

void minio_metrics_totals_write(struct server *server, bool has_v3_labels, struct enc *text)
{
    disks_write(server, text);
    usage_write(server, text);
    requests_write(server, has_v3_labels, text);
}

bool minio_metrics_of_cluster(struct server *server, struct enc *text)
{
    minio_metrics_totals_write(server, false, text);
    server_metrics_write(server, !server->options.minio.metrics_are_public, text);
    return true;
}

/* ---- disk by disk ---- */

static void drive_family(const struct cluster_map_disk *disks, unsigned count, const char *name, const char *help,
                         uint64_t (*value)(const struct cluster_map_disk *disk), struct enc *text)
{
    enc_format(text, "# HELP %s %s\n# TYPE %s gauge\n", name, help, name);
    for (unsigned i = 0; i < count; i++) {
        if (disks[i].map_state != META_DISK_REMOVED) {
            char id[ID_HEX_BYTES];
            id_hex(disks[i].id.bytes, id);
            enc_format(text, "%s{disk=\"%s\"} %" PRIu64 "\n", name, id, value(&disks[i]));
        }
    }
}

static uint64_t total_of(const struct cluster_map_disk *disk)
{
    return disk->total_bytes;
}

static uint64_t free_of(const struct cluster_map_disk *disk)
{
    return disk->free_bytes;
}

static uint64_t used_of(const struct cluster_map_disk *disk)
{
    return disk->total_bytes - disk->free_bytes;
}

bool minio_metrics_of_disks(struct server *server, struct enc *text)
{
    struct disks sum = disks_count(server);
    unsigned count;
    struct cluster_map_disk *disks = cluster_map_disks_copy(server->map, &count);
    single(text, "minio_node_drive_total", "Disks.", sum.count);
    single(text, "minio_node_drive_online_total", "Disks in service.", sum.online);
    single(text, "minio_node_drive_offline_total", "Disks out of service.", sum.count - sum.online);
    drive_family(disks, count, "minio_node_drive_total_bytes", "Size of the disk.", total_of, text);
    drive_family(disks, count, "minio_node_drive_free_bytes", "Free space on the disk.", free_of, text);
    drive_family(disks, count, "minio_node_drive_used_bytes", "Used space on the disk.", used_of, text);
    mem_free(disks);
    return true;
}

/* ---- bucket by bucket ---- */

bool minio_metrics_of_buckets(struct server *server, struct enc *text)
{
    struct enc bytes = ENC_INIT;
    enc_format(text, "# HELP minio_bucket_usage_object_total Current objects.\n# TYPE minio_bucket_usage_object_total gauge\n");
    enc_format(&bytes, "# HELP minio_bucket_usage_total_bytes Bytes of all versions.\n# TYPE minio_bucket_usage_total_bytes gauge\n");
    META_PAGES(pages, .type = META_QRY_BUCKETS, .limit = BUCKETS_PAGE);
    const struct meta_buckets_reply *page = &pages.call.op.buckets;
    while (meta_pages_next(&server->context, &pages, NULL)) {
        for (uint32_t i = 0; i < page->count; i++) {
            const struct meta_bucket *bucket = &page->buckets[i];
            const char *name = (const char *)bucket->name.data;
            enc_format(text, "minio_bucket_usage_object_total{bucket=\"%.*s\"} %" PRIu64 "\n", (int)bucket->name.len, name,
                       bucket->objects);
            enc_format(&bytes, "minio_bucket_usage_total_bytes{bucket=\"%.*s\"} %" PRIu64 "\n", (int)bucket->name.len, name, bucket->bytes);
        }
    }
    enc_raw(text, enc_slice(&bytes).data, enc_slice(&bytes).len);
    enc_free(&bytes);
    return pages.status == ERRC_OK;
}
