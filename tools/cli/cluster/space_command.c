/* `cairn space` */
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/screen.h"

#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LABEL_BYTES     100
#define PARAGRAPH_BYTES 1024

static void line_print(const json_t *report, const char *label, long long bytes)
{
    char amount[FORMAT_AMOUNT_BYTES];
    const long long size_bytes = format_number(report, "size_bytes");
    if (bytes == 0) {
        return;
    }
    (void)printf("%-40s %11s %6.1f%%\n", label, format_bytes(bytes, amount), size_bytes > 0 ? 100 * (double)bytes / (double)size_bytes : 0);
}

static void buckets_print(const json_t *report, const json_t *buckets)
{
    for (size_t i = 0; i < json_array_size(buckets); i++) {
        char label[LABEL_BYTES];
        (void)snprintf(label, sizeof(label), "  in the bucket %s", format_text(json_array_get(buckets, i), "bucket"));
        line_print(report, label, format_number(json_array_get(buckets, i), "bytes"));
    }
}

__attribute__((format(printf, 2, 3))) static void paragraph_print(const char *label, const char *format, ...)
{
    char text[PARAGRAPH_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    struct screen screen = { ENC_INIT, screen_columns(), UINT_MAX };
    screen_paragraph(&screen, label, (unsigned)strlen(label), UINT_MAX, "%s", text);
    (void)printf("%.*s", (int)screen.text.len, (const char *)screen.text.data);
    enc_free(&screen.text);
}

static long long group_bytes(const json_t *report, const char *group)
{
    const json_t *parts = json_object_get(report, "parts");
    long long bytes = 0;
    for (size_t i = 0; i < json_array_size(parts); i++) {
        bytes += strcmp(format_text(json_array_get(parts, i), "group"), group) == 0 ? format_number(json_array_get(parts, i), "bytes") : 0;
    }
    return bytes;
}

static void headline_print(const json_t *report)
{
    char used[FORMAT_AMOUNT_BYTES], unused[FORMAT_AMOUNT_BYTES], size[FORMAT_AMOUNT_BYTES], room[FORMAT_AMOUNT_BYTES];
    const json_t *capacity = json_object_get(report, "capacity");
    paragraph_print("", "%s used and %s free of %s, on %s", format_bytes(format_number(report, "used_bytes"), used),
                    format_bytes(group_bytes(report, "free"), unused), format_bytes(format_number(report, "size_bytes"), size),
                    COUNT_OF(format_number(report, "filesystems"), "file system"));
    if (capacity != NULL) {
        paragraph_print("  ", "Room for %s of new data, after parity", format_bytes(format_number(capacity, "room_bytes"), room));
    }
}

static void part_print(const json_t *report, const json_t *part)
{
    const long long bytes = format_number(part, "bytes");
    if (strcmp(format_text(part, "id"), "reserve") == 0 && json_object_get(report, "system_reserve_bytes") != NULL) {
        line_print(report, "Cairn's reserve", bytes - format_number(report, "system_reserve_bytes"));
        line_print(report, "Reserved by the file systems", format_number(report, "system_reserve_bytes"));
        return;
    }
    line_print(report, format_text(part, "label"), bytes);
    if (strcmp(format_text(part, "id"), "partly_used") == 0) {
        buckets_print(report, json_object_get(report, "partly_used"));
    }
}

static void parts_print(const json_t *report)
{
    const json_t *parts = json_object_get(report, "parts");
    (void)printf("\n%-40s %11s %7s\n", "PART", "SIZE", "SHARE");
    for (size_t i = 0; i < json_array_size(parts); i++) {
        part_print(report, json_array_get(parts, i));
    }
    const long long unexplained_bytes = format_number(report, "unexplained_bytes");
    line_print(report, unexplained_bytes >= 0 ? "Not explained" : "Counted in excess", llabs(unexplained_bytes));
}

static void largest_print(const json_t *report)
{
    const json_t *buckets = json_object_get(report, "largest_buckets");
    if (json_array_size(buckets) > 0) {
        (void)printf("\n%-40s %11s %7s\n", "LARGEST BUCKETS, WITH PARITY", "SIZE", "SHARE");
    }
    for (size_t i = 0; i < json_array_size(buckets); i++) {
        line_print(report, format_text(json_array_get(buckets, i), "bucket"), format_number(json_array_get(buckets, i), "bytes"));
    }
}

static void compression_print(const json_t *compression)
{
    char original[FORMAT_AMOUNT_BYTES], stored[FORMAT_AMOUNT_BYTES], saved[FORMAT_AMOUNT_BYTES];
    if (format_number(compression, "saved_bytes") > 0) {
        (void)printf("\nCompression stores %s in %s. With parity, that saves %s.\n",
                     format_bytes(format_number(compression, "original_bytes"), original),
                     format_bytes(format_number(compression, "stored_bytes"), stored),
                     format_bytes(format_number(compression, "saved_bytes"), saved));
    }
}

static void caveats_print(const json_t *report)
{
    char age[FORMAT_AMOUNT_BYTES];
    if (format_number(report, "disks_missing") > 0) {
        (void)printf("\nThis leaves out %s offline or did not answer.\n",
                     COUNT_WITH(format_number(report, "disks_missing"), "disk that is", "disks that are"));
    }
    if (json_is_integer(json_object_get(report, "count_age_seconds"))) {
        (void)printf("\nThe proportions of objects, versions and uploads were counted %s ago.\n",
                     format_duration(format_number(report, "count_age_seconds"), age));
    }
    if (format_flag(report, "counting")) {
        (void)puts("\nThe versions are being counted in the background. Ask again for the result.");
    }
}

static void space_print(const json_t *report)
{
    const json_t *advice = json_object_get(report, "advice");
    headline_print(report);
    parts_print(report);
    largest_print(report);
    compression_print(json_object_get(report, "compression"));
    caveats_print(report);
    for (size_t i = 0; i < json_array_size(advice); i++) {
        (void)printf("%s", i == 0 ? "\nWhat can be freed:\n" : "");
        paragraph_print("  ", "%s", format_text(json_array_get(advice, i), "text"));
    }
}

int space_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/space", NULL, space_print);
}
