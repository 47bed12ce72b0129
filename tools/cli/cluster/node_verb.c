/* `cairn node` */

#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

int node_list_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/nodes", NULL, format_nodes);
}

int node_state_command(const struct command_call *call)
{
    json_t *body = json_pack("{s:s,s:s,s:b}", "node", call->arguments[0], "state", admin_action_state(call), "dry_run",
                             command_has(call, "--dry-run"));
    return admin_post_print(call, "/admin/v1/nodes/state", body, format_node_state);
}
