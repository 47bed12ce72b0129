/* `cairn scrub` */
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>

#define DUE_TEXT_BYTES (2 * FORMAT_AMOUNT_BYTES)

static const char *due_text(const json_t *disk, char text[DUE_TEXT_BYTES])
{
    char time[FORMAT_AMOUNT_BYTES];
    if (json_object_get(disk, "period_seconds") == NULL) {
        return "-"; /* a node of an older release */
    }
    if (format_number(disk, "overdue_seconds") > 0) {
        (void)snprintf(text, DUE_TEXT_BYTES, "%s overdue", format_duration(format_number(disk, "overdue_seconds"), time));
    } else if (json_is_integer(json_object_get(disk, "next_pass_in_seconds"))) {
        (void)snprintf(text, DUE_TEXT_BYTES, "in %s", format_duration(format_number(disk, "next_pass_in_seconds"), time));
    } else {
        (void)snprintf(text, DUE_TEXT_BYTES, "in %s", format_duration(format_number(disk, "due_in_seconds"), time));
    }
    return text;
}

static void format_scrub(const json_t *json)
{
    size_t index;
    json_t *disk;
    (void)printf("%-32s  %-12s  %-16s  %-19s  %10s  %7s  %s\n", "DISK", "LAST PASS", "NEXT DUE", "THIS PASS, SHARDS", "BYTES", "DAMAGED",
                 "PATH");
    json_array_foreach(json_object_get(json, "disks"), index, disk) {
        char age[FORMAT_AMOUNT_BYTES];
        char bytes[FORMAT_AMOUNT_BYTES];
        char due[DUE_TEXT_BYTES];
        char shards[2 * FORMAT_AMOUNT_BYTES];
        const json_t *ended = json_object_get(disk, "age_seconds");
        const char *node = json_string_value(json_object_get(disk, "node"));
        (void)snprintf(shards, sizeof(shards), "%lld of %lld", format_number(disk, "shards_checked"), format_number(disk, "shards"));
        (void)printf("%-32s  %-12s  %-16s  %-19s  %10s  %7lld  %s%s%s\n", json_string_value(json_object_get(disk, "id")),
                     json_is_integer(ended) ? format_duration((long long)json_integer_value(ended), age) : "never", due_text(disk, due),
                     shards, format_bytes(format_number(disk, "bytes_checked"), bytes), format_number(disk, "damaged_shards"),
                     node != NULL ? node : "", node != NULL ? ":" : "", json_string_value(json_object_get(disk, "path")));
    }
}

static void format_started(const json_t *json)
{
    (void)printf("A new pass has started on %s. Follow it with 'cairn scrub status'.\n",
                 COUNT_OF(json_array_size(json_object_get(json, "disks")), "disk"));
}

int scrub_status_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/scrub", NULL, format_scrub);
}

int scrub_start_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/scrub", admin_body_text(json_object(), "disk", call->arguments[0]), format_started);
}
