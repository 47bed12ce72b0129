/* `cairn class` */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>

static void format_classes(const json_t *json)
{
    size_t index;
    json_t *class;
    (void)printf("%-32s  %-6s  %5s  %6s  %s\n", "CLASS", "SCHEME", "DISKS", "LOSSES", "BYTES ON DISK");
    json_array_foreach(json_object_get(json, "classes"), index, class) {
        (void)printf("%-32s  %-6s  %5lld  %6lld  x%.2f\n", json_string_value(json_object_get(class, "name")),
                     json_string_value(json_object_get(class, "erasure")), format_number(class, "disks"),
                     format_number(class, "losses"), json_real_value(json_object_get(class, "overhead")));
    }
}

static void format_set(const json_t *json)
{
    const char *name = json_string_value(json_object_get(json, "name"));
    (void)printf("New objects with 'x-amz-storage-class: %s' will use the erasure scheme %s.\n", name,
                 json_string_value(json_object_get(json, "erasure")));
}

static void format_removed(const json_t *json)
{
    (void)printf("The class %s no longer has its own erasure scheme. Existing objects do not change.\n",
                 json_string_value(json_object_get(json, "name")));
}

int class_list_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/classes", NULL, format_classes);
}

int class_set_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/classes", json_pack("{s:s,s:s}", "name", call->arguments[0], "erasure", call->arguments[1]),
                            format_set);
}

int class_remove_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/classes/remove", json_pack("{s:s}", "name", call->arguments[0]), format_removed);
}
