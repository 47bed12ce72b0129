/* `cairn zone list` and `cairn zone set` */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/limit_options.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define ROW_FORMAT "%-*s  %-8s  %5s  %9s  %6lld%s\n"

static const struct limit_option limit_rows[] = {
    { "--repair-rate", "repair_bytes_per_second", true, 1 << 20 },
    { NULL, NULL, false, 0 },
};

static const char *state_of(const json_t *zone)
{
    const long long offline_count = format_number(zone, "nodes_offline") + format_number(zone, "witnesses_offline");
    if (offline_count == 0) {
        return "online";
    }
    return offline_count == format_number(zone, "nodes") + format_number(zone, "witnesses") ? "offline" : "degraded";
}

static const char *online_text(long long count, long long offline_count, char ret_text[FORMAT_AMOUNT_BYTES])
{
    (void)snprintf(ret_text, FORMAT_AMOUNT_BYTES, "%d/%d", (int)(count - offline_count), (int)count);
    return count > 0 ? ret_text : "-";
}

static void zone_print(const json_t *zone, int name_width)
{
    char nodes[FORMAT_AMOUNT_BYTES], witnesses[FORMAT_AMOUNT_BYTES];
    const char *name = json_string_value(json_object_get(zone, "name"));
    (void)printf(ROW_FORMAT, name_width, name != NULL && name[0] != '\0' ? name : "-", state_of(zone),
                 online_text(format_number(zone, "nodes"), format_number(zone, "nodes_offline"), nodes),
                 online_text(format_number(zone, "witnesses"), format_number(zone, "witnesses_offline"), witnesses),
                 format_number(zone, "voters"), format_flag(zone, "leads") ? "  (leader)" : "");
}

static void format_settings(const json_t *json)
{
    const char *leader_zone = json_string_value(json_object_get(json, "leader_zone"));
    const json_t *limit = json_object_get(json, "repair_bytes_per_second");
    char amount[FORMAT_AMOUNT_BYTES];
    (void)printf("Durability rule  %s\n", format_text(json, "durability_rule"));
    (void)printf("Leader's zone    %s\n", leader_zone != NULL ? leader_zone : "any");
    if (json_is_integer(limit)) {
        (void)printf("Repair rate      at most %s/s\n", format_bytes(json_integer_value(limit), amount));
    } else {
        (void)printf("Repair rate      no limit\n");
    }
}

static void format_zones(const json_t *json)
{
    const json_t *zones = json_object_get(json, "zones");
    int name_width = (int)strlen("NAME");
    for (size_t i = 0; i < json_array_size(zones); i++) {
        name_width = MAX(name_width, (int)strlen(format_text(json_array_get(zones, i), "name")));
    }
    (void)printf("%-*s  %-8s  %5s  %9s  %6s\n", name_width, "NAME", "STATE", "NODES", "WITNESSES", "VOTERS");
    for (size_t i = 0; i < json_array_size(zones); i++) {
        zone_print(json_array_get(zones, i), name_width);
    }
    (void)putchar('\n');
    format_settings(json);
}

int zone_list_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/zones", NULL, format_zones);
}

int zone_set_command(const struct command_call *call)
{
    const char *leader_zone = command_value(call, "--leader");
    if (leader_zone == NULL && !limit_options_given(call, limit_rows)) {
        return admin_syntax_fail(call, "specify --leader or --repair-rate");
    }
    json_t *body = json_object();
    if (leader_zone != NULL) {
        (void)json_object_set_new(body, "leader_zone", strcmp(leader_zone, "none") == 0 ? json_null() : json_string(leader_zone));
    }
    if (limit_options_given(call, limit_rows)) {
        return limit_options_post(call, limit_rows, "/admin/v1/zones", body, format_settings);
    }
    return admin_post_print(call, "/admin/v1/zones", body, format_settings);
}
