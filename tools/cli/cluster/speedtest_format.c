#include "tools/cli/cluster/speedtest_format.h"

#include "common/base/wording.h"
#include "tools/cli/admin_format.h"

#include <stdio.h>
#include <string.h>

#define CELL_BYTES 48

static const char *rate_text(const json_t *row, const char *name, char text[CELL_BYTES])
{
    char amount[FORMAT_AMOUNT_BYTES];
    if (json_object_get(row, name) == NULL) {
        return "-";
    }
    (void)snprintf(text, CELL_BYTES, "%s/s", format_bytes(format_number(row, name), amount));
    return text;
}

static const char *time_text(const json_t *row, const char *name, char text[CELL_BYTES])
{
    if (json_object_get(row, name) == NULL) {
        return "-";
    }
    (void)snprintf(text, CELL_BYTES, "%.1f ms", (double)format_number(row, name) / 1000);
    return text;
}

static void row_end(const json_t *row)
{
    if (json_object_get(row, "error") != NULL) {
        (void)printf("  FAILED: %s", format_text(row, "error"));
    }
    (void)printf("\n");
}

static bool was_measured(const json_t *disk)
{
    return json_object_get(disk, "write_bytes_per_second") != NULL || json_object_get(disk, "error") != NULL;
}

static bool has_rate(const json_t *disks)
{
    for (size_t i = 0; i < json_array_size(disks); i++) {
        if (json_object_get(json_array_get(disks, i), "write_bytes_per_second") != NULL) {
            return true;
        }
    }
    return false;
}

static void disks_print(const json_t *disks)
{
    if (!was_measured(json_array_get(disks, 0))) {
        return;
    }
    (void)printf("%14s %14s %9s  %-6s  %s\n", "WRITE", "READ", "SYNCS/S", "MEDIUM", "DISK");
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const json_t *disk = json_array_get(disks, i);
        const char *node = json_string_value(json_object_get(disk, "node"));
        char write[CELL_BYTES], read[CELL_BYTES];
        (void)printf("%14s %14s %9lld  %-6s  %s%s%s", rate_text(disk, "write_bytes_per_second", write),
                     rate_text(disk, "read_bytes_per_second", read), format_number(disk, "syncs_per_second"), format_text(disk, "medium"),
                     node != NULL ? node : "", node != NULL ? ":" : "", format_text(disk, "path"));
        row_end(disk);
    }
    (void)printf("\n");
}

static void links_print(const json_t *links)
{
    if (json_array_size(links) == 0) {
        return;
    }
    (void)printf("%14s %14s  %s\n", "EACH WAY", "ROUND TRIP", "LINK");
    for (size_t i = 0; i < json_array_size(links); i++) {
        const json_t *link = json_array_get(links, i);
        char rate[CELL_BYTES], round_trip[CELL_BYTES];
        (void)printf("%14s %14s  %s and %s", rate_text(link, "bytes_per_second", rate), time_text(link, "round_trip_us", round_trip),
                     format_text(link, "from"), format_text(link, "to"));
        row_end(link);
    }
    (void)printf("\n");
}

static void operation_print(const json_t *report, const char *name, const char *title)
{
    const json_t *operation = json_object_get(report, name), *gateways = json_object_get(operation, "gateways");
    char rate[CELL_BYTES], median[CELL_BYTES], tail[CELL_BYTES];
    if (operation == NULL) {
        return;
    }
    (void)printf("%14s %14s %12s  %s\n", title, "MEDIAN", "99%", "GATEWAY");
    for (size_t i = 0; i < json_array_size(gateways); i++) {
        const json_t *gateway = json_array_get(gateways, i);
        (void)printf("%14s %14s %12s  %s", rate_text(gateway, "bytes_per_second", rate), time_text(gateway, "median_us", median),
                     time_text(gateway, "p99_us", tail), format_text(gateway, "node"));
        if (format_number(gateway, "refused") > 0) {
            (void)printf("  (SlowDown %lld times: it is overloaded, or root has a rate limit)", format_number(gateway, "refused"));
        }
        row_end(gateway);
    }
    (void)printf("%14s in total: %s of %s a second, for %.1f s\n\n", rate_text(operation, "bytes_per_second", rate),
                 COUNT_OF(format_number(operation, "objects_per_second"), "object"),
                 format_bytes(format_number(report, "object_bytes"), median), (double)format_number(operation, "elapsed_us") / 1e6);
}

static const char *subject_text(const json_t *finding)
{
    const char *kind = format_text(finding, "kind");
    if (strcmp(kind, "disk") == 0) {
        return "the disk";
    }
    return strcmp(kind, "machine") == 0 ? "the network of" : "the link between";
}

static void outlier_print(const json_t *outlier)
{
    char value[CELL_BYTES], peers[CELL_BYTES];
    (void)printf("Slow: %s %s ", subject_text(outlier), format_text(outlier, "name"));
    if (strcmp(format_text(outlier, "measure"), "sync") == 0) {
        (void)printf("syncs %lld times a second, and its peers %lld times.\n", format_number(outlier, "value"),
                     format_number(outlier, "peers"));
    } else {
        (void)printf("%ss %s, and its peers %s.\n", format_text(outlier, "measure"), rate_text(outlier, "value", value),
                     rate_text(outlier, "peers", peers));
    }
}

static void bottleneck_print(const json_t *bottleneck)
{
    char limit[CELL_BYTES];
    (void)printf("Bottleneck of %s: ", strcmp(format_text(bottleneck, "operation"), "put") == 0 ? "PUT" : "GET");
    if (format_flag(bottleneck, "is_saturated")) {
        (void)printf("%s %s, which allows about %s.\n", subject_text(bottleneck), format_text(bottleneck, "name"),
                     rate_text(bottleneck, "limit_bytes_per_second", limit));
    } else {
        (void)printf("the processors or the time per request. Disks and links allow about %s: try a higher --concurrency or --size.\n",
                     rate_text(bottleneck, "limit_bytes_per_second", limit));
    }
}

static void skipped_print(const json_t *skipped)
{
    (void)printf("Not measured: %s, because %s.\n", format_text(skipped, "part"), format_text(skipped, "reason"));
}

static void each_print(const json_t *report, const char *name, void (*print)(const json_t *row))
{
    const json_t *rows = json_object_get(report, name);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        print(json_array_get(rows, i));
    }
}

void speedtest_format(const json_t *report)
{
    const json_t *disks = json_object_get(report, "disks"), *links = json_object_get(report, "links");
    disks_print(disks);
    links_print(links);
    operation_print(report, "put", "PUT");
    operation_print(report, "get", "GET");
    each_print(report, "skipped", skipped_print);
    each_print(report, "outliers", outlier_print);
    if (json_array_size(json_object_get(report, "outliers")) == 0 && (has_rate(disks) || json_array_size(links) > 0)) {
        (void)printf("Nothing that was measured is far slower than its peers.\n");
    }
    each_print(report, "bottlenecks", bottleneck_print);
    if (!format_flag(report, "is_cleaned_up")) {
        (void)printf("The test bucket may still exist. The server keeps trying to remove it.\n");
    }
}
