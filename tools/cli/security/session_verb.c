/* `cairn session` */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>
#include <string.h>

static void format_revoked(const json_t *json)
{
    const bool is_all = strcmp(format_text(json, "of"), "all") == 0;
    (void)printf("Revoked at every gateway: %s%s%s%s issued so far. New ones can still be issued.\n",
                 is_all ? "all sessions" : "the sessions of ", is_all ? "" : format_text(json, "of"), is_all ? "" : " ",
                 is_all ? "" : format_text(json, "name"));
}

static void format_revocations(const json_t *json)
{
    size_t index;
    json_t *line;
    (void)printf("%-24s  %-8s  %s\n", "REVOKED", "OF", "NAME");
    json_array_foreach(json_object_get(json, "revocations"), index, line) {
        (void)printf("%-24s  %-8s  ", format_text(line, "revoked"), format_text(line, "of"));
        format_key(format_text(line, "name"), strlen(format_text(line, "name")));
        (void)putchar('\n');
    }
}

int session_revoke_command(const struct command_call *call)
{
    const char *const kinds[][2] = { { "user", command_value(call, "--user") },         { "role", command_value(call, "--role") },
                                     { "provider", command_value(call, "--provider") }, { "subject", command_value(call, "--subject") },
                                     { "key", command_value(call, "--key") },           { "all", command_value(call, "--all") } };
    size_t given = 0, count = 0;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        given = kinds[i][1] != NULL ? i : given;
        count += kinds[i][1] != NULL ? 1 : 0;
    }
    if (count != 1) {
        return admin_syntax_fail(call, "give exactly one option that says which sessions to revoke");
    }
    return admin_post_print(call, "/admin/v1/sessions/revoke", json_pack("{s:s,s:s}", "of", kinds[given][0], "name", kinds[given][1]),
                            format_revoked);
}

int session_list_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/sessions/revoked", NULL, format_revocations);
}
