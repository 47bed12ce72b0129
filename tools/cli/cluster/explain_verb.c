/* `cairn explain` */

#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

int explain_command(const struct command_call *call)
{
    char *bucket = admin_escape(call->arguments[0]);
    char *key = admin_escape(call->arguments[1]);
    char *version = command_has(call, "--version-id") ? admin_escape(command_value(call, "--version-id")) : NULL;
    char *target = mem_format("/admin/v1/explain?bucket=%s&key=%s%s%s", bucket, key,
                              version != NULL ? "&version-id=" : "", version != NULL ? version : "");
    int status = admin_request_print(call, "GET", target, NULL, format_explain);
    mem_free(target);
    mem_free(version);
    mem_free(key);
    mem_free(bucket);
    return status;
}
