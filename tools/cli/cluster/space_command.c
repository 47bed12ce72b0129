/* `cairn space` */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LABEL_BYTES 100

static void line_print(const json_t *report, const char *label, long long bytes)
{
    char amount[FORMAT_AMOUNT_BYTES];
    const long long size_bytes = format_number(report, "size_bytes");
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

static void parts_print(const json_t *report)
{
    const json_t *parts = json_object_get(report, "parts");
    for (size_t i = 0; i < json_array_size(parts); i++) {
        const json_t *part = json_array_get(parts, i);
        const char *id = format_text(part, "id");
        const bool is_partly_used = strcmp(id, "partly_used") == 0;
        const bool is_rare = is_partly_used || strcmp(id, "restored") == 0 || strcmp(id, "uncounted") == 0;
        if (!is_rare || format_number(part, "bytes") > 0) {
            line_print(report, format_text(part, "label"), format_number(part, "bytes"));
        }
        if (is_partly_used) {
            buckets_print(report, json_object_get(report, "partly_used"));
        }
    }
    const long long unexplained_bytes = format_number(report, "unexplained_bytes");
    line_print(report, unexplained_bytes >= 0 ? "Not explained" : "Counted in excess", llabs(unexplained_bytes));
    line_print(report, "Size of the file systems", format_number(report, "size_bytes"));
}

static void compression_print(const json_t *compression)
{
    char original[FORMAT_AMOUNT_BYTES], stored[FORMAT_AMOUNT_BYTES], saved[FORMAT_AMOUNT_BYTES];
    if (format_number(compression, "saved_bytes") > 0) {
        (void)printf("\nCompression stores %s in %s. With parity, that saves %s on the disks.\n",
                     format_bytes(format_number(compression, "original_bytes"), original),
                     format_bytes(format_number(compression, "stored_bytes"), stored),
                     format_bytes(format_number(compression, "saved_bytes"), saved));
    }
}

static void caveats_print(const json_t *report)
{
    char age[FORMAT_AMOUNT_BYTES];
    if (format_number(report, "disks_missing") > 0) {
        (void)printf("\nDisks that are left out, because they are offline or did not answer: %lld.\n",
                     format_number(report, "disks_missing"));
    }
    if (json_is_integer(json_object_get(report, "count_age_seconds"))) {
        (void)printf("\nThe proportions of objects, versions and uploads were counted %s ago.\n",
                     format_duration(format_number(report, "count_age_seconds"), age));
    }
    if (format_flag(report, "counting")) {
        (void)puts("\nThe versions are being counted in the background. Run the command again for the result.");
    }
}

static void space_print(const json_t *report)
{
    const json_t *advice = json_object_get(report, "advice");
    parts_print(report);
    compression_print(json_object_get(report, "compression"));
    caveats_print(report);
    for (size_t i = 0; i < json_array_size(advice); i++) {
        (void)printf("%s  %s\n", i == 0 ? "\nWhat can be freed:\n" : "", format_text(json_array_get(advice, i), "text"));
    }
}

int space_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/space", NULL, space_print);
}
