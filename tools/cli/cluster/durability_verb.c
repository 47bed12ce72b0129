/* `cairn durability` */
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>

static void strength_print(const char *name, const json_t *json)
{
    const char *field;
    json_t *value;
    (void)printf("%-14s %s in %s, %lld not at full redundancy\n", name, COUNT_OF(format_number(json, "stripes"), "stripe"),
                 COUNT_OF(format_number(json, "extents"), "extent"), format_number(json, "degraded_stripes"));
    json_object_foreach(json_object_get(json, "stripes_by_strength"), field, value) {
        (void)printf("  %-18s %lld\n", field, (long long)json_integer_value(value));
    }
    (void)printf("  %-18s %lld\n", "degraded_placement", format_number(json, "degraded_placement_stripes"));
    (void)printf("  %-18s %lld\n", "crowded", format_number(json, "crowded_stripes"));
    (void)printf("  %-18s %lld\n", "narrow", format_number(json, "narrow_stripes"));
}

static void format_durability(const json_t *json)
{
    size_t index;
    json_t *class;
    const json_t *oldest = json_object_get(json, "oldest_verification_seconds");
    (void)printf("State          %s\n", json_string_value(json_object_get(json, "state")));
    strength_print("All", json);
    json_array_foreach(json_object_get(json, "classes"), index, class) {
        strength_print(json_string_value(json_object_get(class, "class")), class);
    }
    (void)printf("Disks          %lld, %lld offline, %lld without a complete scrub pass yet\n", format_number(json, "disks"),
                 format_number(json, "disks_away"), format_number(json, "disks_never_verified"));
    if (json_is_integer(oldest)) {
        (void)printf("Verified       every shard within the last %s\n", DURATION_OF(json_integer_value(oldest)));
    } else {
        (void)printf("Verified       unknown: not every disk has a complete scrub pass\n");
    }
}

int durability_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/durability", NULL, format_durability);
}

static void format_rule(const json_t *json)
{
    (void)printf("%s\n", format_text(json, "rule"));
}

int durability_rule_command(const struct command_call *call)
{
    static const char target[] = "/admin/v1/durability/rule";
    if (call->argument_count == 0) {
        return admin_request_print(call, "GET", target, NULL, format_rule);
    }
    return admin_post_print(call, target, json_pack("{s:s}", "rule", call->arguments[0]), format_rule);
}
