/* `cairn token` */
#include "tools/cli/admin.h"

#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TOKEN_MINUTES_DEFAULT 60

int admin_token_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    if (admin_options_parse(argc, argv, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("Usage: cairn token create --role storage-node|gateway|metadata [--expires MINUTES] [OPTION]...\n"
                     "Make a token with which one process of that role can join the cluster, once (default: within\n"
                     "60 minutes). It is shown only now. Put it into a file, and give that as --token-file to\n"
                     "'cairn storage-node', 'cairn gateway' or 'cairn metadata'.\n%s", admin_common_help);
        return 0;
    }
    if (options.argument_count != 1 || strcmp(options.arguments[0], "create") != 0 || options.role == NULL) {
        return admin_usage_fail("usage: cairn token create --role storage-node|gateway|metadata [--expires MINUTES]");
    }
    char *end = NULL;
    unsigned long minutes = options.expires != NULL ? strtoul(options.expires, &end, 10) : TOKEN_MINUTES_DEFAULT;
    if (options.expires != NULL && (end == options.expires || *end != '\0')) {
        return admin_usage_fail("--expires wants a number of minutes");
    }
    json_t *body = json_pack("{s:s,s:I}", "role", options.role, "expires_minutes", (json_int_t)minutes);
    char *text = body != NULL ? json_dumps(body, JSON_COMPACT) : NULL;
    json_decref(body);
    if (text == NULL) {
        return admin_usage_fail("--role wants storage-node, gateway or metadata");
    }
    int status = admin_request_print(&options, "POST", "/admin/v1/tokens", text, format_token);
    free(text);
    return status;
}
