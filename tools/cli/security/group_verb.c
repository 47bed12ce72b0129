/* `cairn group` */
#include "tools/cli/admin.h"

#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/security/identity_format.h"

#include <stdio.h>
#include <string.h>

static void format_group_done(const json_t *json)
{
    (void)printf("Done: group %s\n", json_string_value(json_object_get(json, "name")));
}

static const char group_help[] = "Usage: cairn group list | create NAME | delete NAME | disable NAME | enable NAME [OPTION]...\n"
                                 "   or: cairn group add GROUP USER | remove GROUP USER [OPTION]...\n"
                                 "Users who share policies: what 'cairn policy attach NAME --group GROUP' attaches holds for each member.\n"
                                 "The policies of a disabled group, its Deny statements too, apply to nobody.\n";

int admin_group_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    if (admin_options_parse(argc, argv, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", group_help, admin_common_help);
        return 0;
    }
    const char *verb = options.argument_count > 0 ? options.arguments[0] : "";
    if (strcmp(verb, "list") == 0 && options.argument_count == 1) {
        return admin_joined_print(&options, "/admin/v1/groups", format_groups);
    }
    if (strcmp(verb, "create") == 0 && options.argument_count == 2) {
        return admin_post_print(&options, "/admin/v1/groups", json_pack("{s:s}", "name", options.arguments[1]), format_group_done);
    }
    if (strcmp(verb, "delete") == 0 && options.argument_count == 2) {
        return admin_post_print(&options, "/admin/v1/groups/delete", json_pack("{s:s}", "name", options.arguments[1]), format_group_done);
    }
    if ((strcmp(verb, "disable") == 0 || strcmp(verb, "enable") == 0) && options.argument_count == 2) {
        json_t *body = json_pack("{s:s,s:b}", "name", options.arguments[1], "enabled", strcmp(verb, "enable") == 0);
        return admin_post_print(&options, "/admin/v1/groups/state", body, format_group_done);
    }
    if ((strcmp(verb, "add") == 0 || strcmp(verb, "remove") == 0) && options.argument_count == 3) {
        json_t *body = json_pack("{s:s,s:s,s:b}", "group", options.arguments[1], "user", options.arguments[2], "member",
                                 strcmp(verb, "add") == 0);
        return admin_post_print(&options, "/admin/v1/groups/member", body, format_group_done);
    }
    return admin_usage_fail(
        "usage: cairn group list | create NAME | delete NAME | disable NAME | enable NAME | add GROUP USER | remove GROUP USER");
}
