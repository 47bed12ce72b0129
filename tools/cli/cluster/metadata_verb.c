/* `cairn metadata list`, `promote`, `remove` */

#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

int metadata_list_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/metadata", NULL, format_members);
}

int metadata_change_command(const struct command_call *call)
{
    const char *target = command_is(call, "promote") ? "/admin/v1/metadata/promote" : "/admin/v1/metadata/remove";
    return admin_post_print(call, target, json_pack("{s:s}", "node", call->arguments[0]), format_member);
}
