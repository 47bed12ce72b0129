#include "tools/cli/top/top_lines.h"

#include "common/base/mem.h"
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/disk_format.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TABLES 4
#define PATH_COLUMNS 20

/* The rows of a table below a head that always stands. */
struct table {
    size_t head_rows;
    struct top_lines lines;
};

__attribute__((format(printf, 3, 4))) static void line_add(struct top_lines *out, enum top_look look, const char *format, ...)
{
    if (out->count == TOP_LINES_MAX) {
        return;
    }
    struct top_line *line = &out->lines[out->count++];
    va_list arguments;
    va_start(arguments, format);
    int len = vsnprintf(line->text, sizeof(line->text), format, arguments);
    va_end(arguments);
    for (char *c = line->text; *c != '\0'; c++) {
        *c = *c >= ' ' && *c <= '~' ? *c : '?';
    }
    if (len > TOP_COLUMNS) {
        line->text[TOP_COLUMNS - 1] = '>';
    }
    line->look = look;
}

static double real(const json_t *json, const char *name)
{
    return json_number_value(json_object_get(json, name));
}

static const char *eta_text(const json_t *json, char text[FORMAT_AMOUNT_BYTES])
{
    return format_duration(json_is_integer(json_object_get(json, "eta_seconds")) ? format_number(json, "eta_seconds") : -1, text);
}

/* ---- health ---- */

static void troubles_add(struct top_lines *out, json_t *picture)
{
    const json_t *status = json_object_get(picture, "status"), *repair = json_object_get(status, "repair");
    char amount[FORMAT_AMOUNT_BYTES];
    const char *address;
    size_t index;
    json_t *row;
    long long unreadable = format_number(json_object_get(status, "stripes_by_strength"), "unreadable");
    long long behind = format_number(json_object_get(status, "journal"), "readers_behind");
    if (json_is_string(json_object_get(status, "writes_refused"))) {
        line_add(out, TOP_TROUBLE, "! writes are refused: %s", format_text(status, "writes_refused"));
    }
    if (format_degraded_stripes(status) > 0) {
        line_add(out, TOP_TROUBLE, "! %s degraded, %lld unreadable; time to repair: %s",
                 COUNT_OF(format_degraded_stripes(status), "stripe"), unreadable, eta_text(repair, amount));
    }
    if (format_number(status, "failing_link_count") > 0) {
        line_add(out, TOP_TROUBLE, "! %lld links are failing: see cairn status", format_number(status, "failing_link_count"));
    }
    json_object_foreach(json_object_get(picture, "silent"), address, row) {
        const char *why = json_is_string(row) ? json_string_value(row) : "";
        line_add(out, TOP_TROUBLE, "! %s%s%s", strstr(why, address) != NULL ? "" : address, strstr(why, address) != NULL ? "" : ": ", why);
    }
    json_array_foreach(json_object_get(status, "clocks_off"), index, row) {
        line_add(out, TOP_TROUBLE, "! the clock of %s is off by %s", format_text(row, "node"),
                 DURATION_OF(llabs(format_number(row, "seconds"))));
    }
    if (behind > 0) {
        line_add(out, TOP_TROUBLE, "! %lld readers have missed changes: see cairn journal", behind);
    }
    json_array_foreach(json_object_get(status, "targets_failing"), index, row) {
        line_add(out, TOP_TROUBLE, "! target %s: %s", format_text(row, "name"), format_text(row, "error"));
    }
    json_array_foreach(json_object_get(status, "replication_troubled"), index, row) {
        line_add(out, TOP_TROUBLE, "! replication of %s: %s", format_text(row, "bucket"), format_text(row, "error"));
    }
}

static bool disk_is_up(const json_t *disk)
{
    return strcmp(format_text(disk, "state"), "online") == 0 || strcmp(format_text(disk, "state"), "full") == 0;
}

static void health_add(struct top_lines *out, const json_t *status, const char *time)
{
    char amount[FORMAT_AMOUNT_BYTES], free_amount[FORMAT_AMOUNT_BYTES];
    size_t index, up = 0;
    json_t *disk;
    long long free_bytes = 0;
    json_array_foreach(json_object_get(status, "disks"), index, disk) {
        up += disk_is_up(disk);
        free_bytes += format_available_bytes(disk); /* for an older server */
    }
    if (json_is_object(json_object_get(status, "capacity"))) {
        free_bytes = format_number(json_object_get(status, "capacity"), "free_bytes");
    }
    line_add(out, TOP_HEADING, "cairn %-10.10s cluster %-8.8s  code %-6.6s%34.34s", format_text(status, "version"),
             format_text(status, "cluster_id"), format_text(status, "erasure"), time);
    if (!json_is_object(status)) {
        line_add(out, TOP_TROUBLE, "Health    unknown: no voter in --admin responds");
        return;
    }
    line_add(out, strcmp(format_text(status, "state"), "ok") == 0 ? TOP_PLAIN : TOP_TROUBLE,
             "Health    %s; %zu of %zu disks up; %lld of %lld metadata mirrors current", format_text(status, "state"), up, index,
             format_number(status, "metadata_replicas") - format_number(status, "metadata_replicas_behind"),
             format_number(status, "metadata_replicas"));
    line_add(out, TOP_PLAIN, "Stored    %s, %s, %s; %s free on the disks", format_bytes(format_number(status, "bytes"), amount),
             COUNT_OF(format_number(status, "objects"), "object"), COUNT_OF(format_number(status, "buckets"), "bucket"),
             format_bytes(free_bytes, free_amount));
}

/* ---- requests ---- */

static const char *seconds_text(const json_t *seconds, char text[FORMAT_AMOUNT_BYTES])
{
    double s = json_number_value(seconds);
    if (!json_is_number(seconds)) {
        return "longer";
    }
    (void)snprintf(text, FORMAT_AMOUNT_BYTES, "%.*f %s", s < 0.01 || s >= 1 ? 1 : 0, s < 1 ? s * 1000 : s, s < 1 ? "ms" : "s");
    return text;
}

static void requests_add(struct table *table, const json_t *requests)
{
    struct top_lines *out = &table->lines;
    char one[FORMAT_AMOUNT_BYTES], other[FORMAT_AMOUNT_BYTES];
    size_t index;
    json_t *row, *operations = json_object_get(requests, "operations");
    if (format_number(requests, "gateways") == 0) {
        line_add(out, TOP_PLAIN, "Requests  unknown: no gateway in --admin responds");
    } else if (format_number(requests, "gateways_measured") == 0) {
        line_add(out, TOP_PLAIN, "Requests  being measured");
    } else {
        line_add(out, TOP_PLAIN, "Requests  %.0f/s, %.0f active, in %s/s, out %s/s (gateways: %lld)", real(requests, "per_second"),
                 real(requests, "active"), format_bytes((long long)real(requests, "received_bytes_per_second"), one),
                 format_bytes((long long)real(requests, "sent_bytes_per_second"), other), format_number(requests, "gateways_measured"));
    }
    if (json_array_size(operations) > 0) {
        line_add(out, TOP_HEADING, "%-30s%10s%10s%10s%10s%10s", "OPERATION", "ALL/S", "4XX/S", "5XX/S", "MEAN", "P99 <=");
    }
    table->head_rows = out->count;
    json_array_foreach(operations, index, row) {
        line_add(out, real(row, "5xx_per_second") > 0 ? TOP_TROUBLE : TOP_PLAIN, "%-30.29s%10.1f%10.1f%10.1f%10s%10s", format_text(row, "name"),
                 real(row, "per_second"), real(row, "4xx_per_second"), real(row, "5xx_per_second"),
                 seconds_text(json_object_get(row, "mean_seconds"), one), seconds_text(json_object_get(row, "p99_seconds"), other));
    }
}

/* ---- disks ---- */

static long long percent_full(const json_t *disk)
{
    double total = real(disk, "total_bytes");
    return total > 0 ? (long long)(100 * (total - (double)format_available_bytes(disk)) / total) : 0;
}

static int disk_rank(const json_t *disk)
{
    return strcmp(format_text(disk, "placement"), "out") == 0 && disk_is_up(disk) ? 1
        : strcmp(format_text(disk, "state"), "online") != 0 ? 0
        : strcmp(format_text(disk, "placement"), "draining") == 0 ? 1 : 2;
}

/* Worst first; by whole percents and then by name, so that rows keep their places from one picture to the next. */
static int disk_compare(const void *left, const void *right)
{
    const json_t *a = *(const json_t *const *)left, *b = *(const json_t *const *)right;
    if (disk_rank(a) != disk_rank(b)) {
        return disk_rank(a) - disk_rank(b);
    }
    if (percent_full(a) != percent_full(b)) {
        return percent_full(a) > percent_full(b) ? -1 : 1;
    }
    int order = strverscmp(format_text(a, "node"), format_text(b, "node"));
    return order != 0 ? order : strverscmp(format_text(a, "path"), format_text(b, "path"));
}

static void disk_add(struct top_lines *out, const json_t *disk)
{
    char used[FORMAT_AMOUNT_BYTES], free_amount[FORMAT_AMOUNT_BYTES], queue[FORMAT_AMOUNT_BYTES];
    const char *path = format_text(disk, "path"), *state = format_text(disk, disk_rank(disk) == 1 ? "placement" : "state");
    bool is_long = strlen(path) > PATH_COLUMNS; /* its end tells more */
    char place[40];
    (void)snprintf(place, sizeof(place), "%-14.13s%s%.20s", format_text(disk, "node"), is_long ? "<" : "",
                   is_long ? path + strlen(path) - (PATH_COLUMNS - 1) : path);
    if (!disk_is_up(disk)) {
        line_add(out, TOP_TROUBLE, "%-35s%-9s%s", place, state, format_text(disk, "reason"));
        return;
    }
    line_add(out, disk_rank(disk) == 0 ? TOP_TROUBLE : TOP_PLAIN, "%-35s%-8s%3lld%%%11s%11s%11s", place, state, percent_full(disk),
             format_bytes(format_number(disk, "used_bytes"), used), format_bytes(format_available_bytes(disk), free_amount),
             format_bytes(format_number(disk, "write_queue_bytes"), queue));
}

static void disks_add(struct table *table, const json_t *disks)
{
    size_t count = json_array_size(disks);
    if (count == 0) {
        return;
    }
    const json_t **sorted = mem_alloc(count * sizeof(*sorted));
    for (size_t i = 0; i < count; i++) {
        sorted[i] = json_array_get(disks, i);
    }
    qsort(sorted, count, sizeof(*sorted), disk_compare);
    line_add(&table->lines, TOP_HEADING, "%-14s%-21s%-8s%4s%11s%11s%11s", "NODE", "DISK", "STATE", "FULL", "SHARDS", "FREE", "QUEUE");
    table->head_rows = 1;
    for (size_t i = 0; i < count; i++) {
        disk_add(&table->lines, sorted[i]);
    }
    mem_free(sorted);
}

/* ---- jobs ---- */

static void jobs_add(struct table *table, const json_t *picture)
{
    char eta[FORMAT_AMOUNT_BYTES];
    size_t index;
    json_t *job, *jobs = json_object_get(picture, "jobs");
    if (json_array_size(jobs) > 0) {
        line_add(&table->lines, TOP_HEADING, "%-7s%-13s%-10s%11s%7s%7s %-12s%-12s", "JOB", "KIND", "STATE", "SEEN", "ROWS/S", "FAILED", "ETA",
                 "BUCKET");
    } else if (json_is_object(json_object_get(picture, "status"))) {
        line_add(&table->lines, TOP_PLAIN, "Jobs      none running");
    }
    table->head_rows = table->lines.count;
    json_array_foreach(jobs, index, job) {
        line_add(&table->lines, format_number(job, "failed") > 0 ? TOP_TROUBLE : TOP_PLAIN, "%-7lld%-13.12s%-10.9s%11lld%7lld%7lld %-12s%s",
                 format_number(job, "id"), format_text(job, "kind"), format_text(job, "state"), format_number(job, "seen"),
                 format_number(job, "rows_per_second"), format_number(job, "failed"), eta_text(job, eta),
                 format_text(json_object_get(job, "source"), "bucket"));
    }
}

/* ---- the screen ---- */

/* Each has its head, then in turn one row more while there is room. */
static void rows_share(const struct table *tables, size_t room, size_t ret_rows[TABLES])
{
    for (size_t i = 0; i < TABLES; i++) {
        ret_rows[i] = tables[i].head_rows < room ? tables[i].head_rows : room;
        room -= ret_rows[i];
    }
    for (bool has_given = true; has_given;) {
        has_given = false;
        for (size_t i = 0; i < TABLES && room > 0; i++) {
            if (ret_rows[i] < tables[i].lines.count) {
                ret_rows[i]++;
                room--;
                has_given = true;
            }
        }
    }
}

/* all: rows that it has, which may be more than its lines hold. A table's only row is never given up for the count. */
static void table_put(struct top_lines *out, const struct table *table, size_t rows, size_t all)
{
    size_t shown = rows < table->head_rows + all && rows > table->head_rows + 1 ? rows - 1 : rows;
    memcpy(&out->lines[out->count], table->lines.lines, shown * sizeof(out->lines[0]));
    out->count += shown;
    if (shown < rows) {
        line_add(out, TOP_PLAIN, "... and %zu more", table->head_rows + all - shown);
    }
}

void top_lines_make(json_t *picture, const char *time, size_t rows, struct top_lines *ret)
{
    const json_t *status = json_object_get(picture, "status"), *requests = json_object_get(picture, "requests");
    struct table *tables = mem_zalloc(TABLES * sizeof(*tables));
    size_t shares[TABLES];
    rows = rows < TOP_LINES_MAX ? rows : TOP_LINES_MAX;
    ret->count = 0;
    health_add(ret, status, time);
    ret->count = ret->count < rows ? ret->count : rows;
    troubles_add(&tables[0].lines, picture);
    requests_add(&tables[1], requests);
    disks_add(&tables[2], json_object_get(status, "disks"));
    jobs_add(&tables[3], picture);
    const size_t all[TABLES] = { tables[0].lines.count, json_array_size(json_object_get(requests, "operations")),
                                 json_array_size(json_object_get(status, "disks")), json_array_size(json_object_get(picture, "jobs")) };
    rows_share(tables, rows - ret->count, shares);
    for (size_t i = 0; i < TABLES; i++) {
        table_put(ret, &tables[i], shares[i], all[i]);
    }
    mem_free(tables);
}
