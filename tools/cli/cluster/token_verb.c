/* `cairn token` */

#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#include <stdlib.h>

#define TOKEN_MINUTES_DEFAULT 60

int token_create_command(const struct command_call *call)
{
    const char *expires = command_value(call, "--expires");
    char *end = NULL;
    unsigned long minutes = expires != NULL ? strtoul(expires, &end, 10) : TOKEN_MINUTES_DEFAULT;
    if (expires != NULL && (end == expires || *end != '\0')) {
        return admin_usage_fail("--expires must be a duration such as 1h, or a number of minutes");
    }
    json_t *body = json_pack("{s:s,s:I}", "role", command_value(call, "--role"), "expires_minutes", (json_int_t)minutes);
    return admin_post_print(call, "/admin/v1/tokens", body, format_token);
}
