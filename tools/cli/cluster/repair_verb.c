/* `cairn repair` */

#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/worker_format.h"

#include <stdio.h>
#include <string.h>

#define OFFLINE_SHOWN 40

static void format_away(const json_t *disk)
{
    char away[FORMAT_AMOUNT_BYTES];
    char left[FORMAT_AMOUNT_BYTES];
    const json_t *due = json_object_get(disk, "given_up_in_seconds");
    const char *node = json_string_value(json_object_get(disk, "node"));
    (void)printf("  %s  %s:%s  offline for %s, ", json_string_value(json_object_get(disk, "id")), node != NULL ? node : "-",
                 json_string_value(json_object_get(disk, "path")), format_duration(format_number(disk, "away_seconds"), away));
    if (format_flag(disk, "given_up")) {
        (void)printf("marked as failed: its shards are rebuilt on other disks\n");
    } else if (format_flag(disk, "needs_replacement")) {
        (void)printf("there is no spare disk: 'cairn disk replace' starts the rebuild\n");
    } else if (format_flag(disk, "maintenance")) {
        (void)printf("not rebuilt, because its node is in maintenance\n");
    } else {
        (void)printf("will be marked as failed in %s\n", format_duration((long long)json_integer_value(due), left));
    }
}

static long long degraded_stripe_count(const json_t *json)
{
    json_t *strengths = json_object_get(json, "stripes_by_strength"), *count;
    const char *name;
    long long sum = 0;
    json_object_foreach(strengths, name, count)
    {
        sum += strcmp(name, "full") != 0 ? json_integer_value(count) : 0;
    }
    return sum;
}

static void format_repair(const json_t *json)
{
    char amount[FORMAT_AMOUNT_BYTES];
    size_t index;
    json_t *value;
    const char *name;
    const json_t *away = json_object_get(json, "disks_away");
    (void)printf("Repair        %s\n", format_flag(json, "paused") ? "paused: run 'cairn repair resume' to continue" : "running");
    (void)printf("Waiting       %s in %s", COUNT_OF(degraded_stripe_count(json), "stripe"),
                 COUNT_OF(format_number(json, "queued_extents"), "extent"));
    format_eta(json);
    (void)printf("\nRebuilt       %s, %s; %s failed\n", COUNT_OF(format_number(json, "rebuilt_extents"), "extent"),
                 format_bytes(format_number(json, "rebuilt_bytes"), amount), COUNT_OF(format_number(json, "failed_extents"), "attempt"));
    format_workers(json);
    (void)printf("Stripes\n");
    json_object_foreach(json_object_get(json, "stripes_by_strength"), name, value) {
        (void)printf("  %-13s %lld\n", name, (long long)json_integer_value(value));
    }
    if (format_flag(json, "held")) {
        (void)printf(
            "A whole zone or at least half of the storage nodes are unreachable. Only 'cairn repair run' marks their disks as failed.\n");
    }
    if (json_array_size(away) > 0) {
        (void)printf("Offline disks\n");
    }
    json_array_foreach(away, index, value) {
        if (index == OFFLINE_SHOWN) {
            (void)printf("  and %zu more: --json lists them all\n", json_array_size(away) - index);
            break;
        }
        format_away(value);
    }
}

static void format_repair_change(const json_t *json)
{
    char amount[FORMAT_AMOUNT_BYTES];
    if (strcmp(json_string_value(json_object_get(json, "action")), "run") != 0) {
        (void)printf("Repair is %s.\n", format_flag(json, "paused") ? "paused" : "running");
        return;
    }
    const char *verb = format_number(json, "disks_given_up") == 1 ? "is" : "are";
    (void)printf("%s %s marked as failed; %s, %s, %s rebuilt elsewhere.\n", COUNT_OF(format_number(json, "disks_given_up"), "disk"),
                 format_flag(json, "dry_run") ? "would be" : verb, COUNT_OF(format_number(json, "shards_to_rebuild"), "shard"),
                 format_bytes(format_number(json, "bytes_to_rebuild"), amount), format_flag(json, "dry_run") ? "would be" : "will be");
    if (format_number(json, "shards_to_rebuild") > 0) {
        (void)printf("A shard stays missing if every other disk has a shard of the same data, or is full: see 'cairn status'.\n");
    }
    if (format_number(json, "unreadable_extents") > 0) {
        (void)printf("%s too few shards left to be rebuilt. Bring these disks back online to recover the data.\n",
                     COUNT_WITH(format_number(json, "unreadable_extents"), "extent has", "extents have"));
    }
    format_forecast(json);
}

int repair_status_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/repair", NULL, format_repair);
}

int repair_change_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/repair", admin_action_body(call), format_repair_change);
}
