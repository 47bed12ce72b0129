/* `cairn group` */

#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/security/identity_format.h"

#include <stdio.h>

static void format_group_done(const json_t *json)
{
    (void)printf("Done: group %s\n", json_string_value(json_object_get(json, "name")));
}

int group_list_command(const struct command_call *call)
{
    return admin_joined_print(call, "/admin/v1/groups", format_groups);
}

int group_create_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/groups", json_pack("{s:s}", "name", call->arguments[0]), format_group_done);
}

int group_delete_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/groups/delete", json_pack("{s:s}", "name", call->arguments[0]), format_group_done);
}

int group_state_command(const struct command_call *call)
{
    json_t *body = json_pack("{s:s,s:b}", "name", call->arguments[0], "enabled", command_is(call, "enable"));
    return admin_post_print(call, "/admin/v1/groups/state", body, format_group_done);
}

int group_member_command(const struct command_call *call)
{
    json_t *body = json_pack("{s:s,s:s,s:b}", "group", call->arguments[0], "user", call->arguments[1], "member", command_is(call, "add"));
    return admin_post_print(call, "/admin/v1/groups/member", body, format_group_done);
}
