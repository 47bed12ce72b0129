/* `cairn role` */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/security/identity_format.h"
#include "tools/cli/security/policy_file.h"

#include <stdio.h>

int role_put_command(const struct command_call *call)
{
    const char *target = command_is(call, "trust") ? "/admin/v1/roles/trust" : "/admin/v1/roles";
    struct error e = ERROR_INIT;
    json_t *body = json_pack("{s:s,s:s*,s:s*,s:s*,s:s*,s:s*,s:s*}", "name", call->arguments[0], "account", command_value(call, "--account"),
                             "policy", command_value(call, "--policy"), "trust_user", command_value(call, "--trust-user"), "max_session",
                             command_value(call, "--max-session"), "boundary", command_value(call, "--boundary"), "description",
                             command_value(call, "--description"));
    return policy_file_add(&body, "trust", command_value(call, "--trust"), &e) == ERRC_OK
               ? admin_post_print(call, target, body, format_role)
               : admin_fail(&e);
}

static void format_deleted(const json_t *json)
{
    (void)printf("Deleted: %s. Its sessions have ended.\n", format_text(json, "name"));
}

int role_list_command(const struct command_call *call)
{
    return admin_joined_print(call, "/admin/v1/roles", format_roles);
}

int role_show_command(const struct command_call *call)
{
    return admin_show_print(call, "/admin/v1/roles/show", format_role);
}

int role_delete_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/roles/delete", json_pack("{s:s}", "name", call->arguments[0]), format_deleted);
}
