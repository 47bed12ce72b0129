#include "server/minio/minio_metric_names.h"

#include <string.h>

static const struct {
    const char *v2, *v3, *legacy;
} names[] = {
    { "minio_cluster_nodes_online_total", "minio_cluster_health_nodes_online_count", "minio_nodes_online" },
    { "minio_cluster_nodes_offline_total", "minio_cluster_health_nodes_offline_count", "minio_nodes_offline" },
    { "minio_cluster_drive_total", "minio_cluster_health_drives_count", "minio_drives_total" },
    { "minio_cluster_drive_online_total", "minio_cluster_health_drives_online_count", NULL },
    { "minio_cluster_drive_offline_total", "minio_cluster_health_drives_offline_count", "minio_disks_offline" },
    { "minio_cluster_capacity_raw_total_bytes", "minio_cluster_health_capacity_raw_total_bytes", "minio_capacity_raw_total" },
    { "minio_cluster_capacity_raw_free_bytes", "minio_cluster_health_capacity_raw_free_bytes", "minio_capacity_raw_free_total" },
    { "minio_cluster_capacity_usable_total_bytes", "minio_cluster_health_capacity_usable_total_bytes", "minio_capacity_usable_total" },
    { "minio_cluster_capacity_usable_free_bytes", "minio_cluster_health_capacity_usable_free_bytes", "minio_capacity_usable_free_total" },
    { "minio_cluster_bucket_total", "minio_cluster_usage_objects_buckets_count", NULL },
    { "minio_cluster_usage_object_total", "minio_cluster_usage_objects_count", NULL },
    { "minio_cluster_usage_version_total", "minio_cluster_usage_objects_versions_count", NULL },
    { "minio_cluster_usage_total_bytes", "minio_cluster_usage_objects_total_bytes", NULL },
    { "minio_bucket_usage_object_total", "minio_cluster_usage_buckets_objects_count", NULL },
    { "minio_bucket_usage_total_bytes", "minio_cluster_usage_buckets_total_bytes", NULL },
    { "minio_s3_requests_total", "minio_api_requests_total", "s3_requests_total" },
    { "minio_s3_requests_errors_total", "minio_api_requests_errors_total", "s3_errors_total" },
    { "minio_s3_requests_4xx_errors_total", "minio_api_requests_4xx_errors_total", NULL },
    { "minio_s3_requests_5xx_errors_total", "minio_api_requests_5xx_errors_total", NULL },
    { "minio_s3_traffic_received_bytes", "minio_api_requests_traffic_received_bytes", "s3_rx_bytes_total" },
    { "minio_s3_traffic_sent_bytes", "minio_api_requests_traffic_sent_bytes", "s3_tx_bytes_total" },
    { "minio_node_drive_total", "minio_system_drive_count", NULL },
    { "minio_node_drive_online_total", "minio_system_drive_online_count", NULL },
    { "minio_node_drive_offline_total", "minio_system_drive_offline_count", NULL },
    { "minio_node_drive_total_bytes", "minio_system_drive_total_bytes", "disk_storage_total" },
    { "minio_node_drive_free_bytes", "minio_system_drive_free_bytes", "disk_storage_available" },
    { "minio_node_drive_used_bytes", "minio_system_drive_used_bytes", "disk_storage_used" },
};
#define NAME_COUNT (sizeof(names) / sizeof(names[0]))

/* Copies the lines of one metric from a page, whose lines all end with a line feed. */
static void family_copy(const char *page, const char *old_name, const char *new_name, struct enc *text)
{
    for (const char *line = page; *line != '\0'; line += strcspn(line, "\n") + 1) {
        const char *name = line[0] == '#' ? line + strlen("# HELP ") : line;
        const char *rest = name + strcspn(name, " {");
        if (slice_equal_str(slice_of(name, (size_t)(rest - name)), old_name)) {
            enc_format(text, "%.*s%s%.*s\n", (int)(name - line), line, new_name, (int)strcspn(rest, "\n"), rest);
        }
    }
}

bool minio_metrics_legacy(struct server *server, struct enc *text)
{
    struct enc page = ENC_INIT;
    minio_metrics_totals_write(server, false, &page);
    const bool is_whole = minio_metrics_of_disks(server, &page);
    enc_u8(&page, 0);
    for (size_t i = 0; i < NAME_COUNT; i++) {
        if (names[i].legacy != NULL) {
            family_copy((const char *)page.data, names[i].v2, names[i].legacy, text);
        }
    }
    enc_free(&page);
    return is_whole;
}

/* A name spells its path: minio_system_drive_count is in /system and in /system/drive. */
static bool path_includes(struct slice path, const char *name)
{
    struct slice group = slice_skip(path, strlen(MINIO_METRICS_V3_PATH));
    const char *rest = name + strlen("minio");
    if (group.len > 0 && group.data[group.len - 1] == '/') {
        group.len--;
    }
    for (size_t i = 0; i < group.len; i++) {
        if (rest[i] == '\0' || (rest[i] == '_' ? '/' : rest[i]) != (char)group.data[i]) {
            return false;
        }
    }
    return rest[group.len] == '_';
}

bool minio_metrics_v3_blocks(struct slice path)
{
    return path_includes(path, "minio_cluster_usage_buckets_");
}

bool minio_metrics_v3(struct server *server, struct slice path, struct minio_health health, struct enc *text)
{
    if (path_includes(path, "minio_cluster_erasure-set_")) {
        minio_metrics_health_v3_write(health, text);
    }
    struct enc page = ENC_INIT;
    minio_metrics_totals_write(server, true, &page);
    const bool is_whole =
        minio_metrics_of_disks(server, &page) && (!minio_metrics_v3_blocks(path) || minio_metrics_of_buckets(server, &page));
    enc_u8(&page, 0);
    for (size_t i = 0; i < NAME_COUNT; i++) {
        if (path_includes(path, names[i].v3)) {
            family_copy((const char *)page.data, names[i].v2, names[i].v3, text);
        }
    }
    enc_free(&page);
    return is_whole;
}
