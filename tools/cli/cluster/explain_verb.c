/* `cairn explain` */
#include "tools/cli/admin.h"

#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>

int admin_explain_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    if (admin_options_parse(argc, argv, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("Usage: cairn explain BUCKET KEY [--version-id ID] [OPTION]...\n"
                     "Show where an object's bytes lie: placement, shards, checksums, each shard read and checked.\n%s",
                     admin_common_help);
        return 0;
    }
    if (options.argument_count != 2) {
        return admin_usage_fail("usage: cairn explain BUCKET KEY");
    }
    char *bucket = admin_escape(options.arguments[0]);
    char *key = admin_escape(options.arguments[1]);
    char *version = options.version_id != NULL ? admin_escape(options.version_id) : NULL;
    char *target = mem_format("/admin/v1/explain?bucket=%s&key=%s%s%s", bucket, key,
                              version != NULL ? "&version-id=" : "", version != NULL ? version : "");
    int status = admin_request_print(&options, "GET", target, NULL, format_explain);
    mem_free(target);
    mem_free(version);
    mem_free(key);
    mem_free(bucket);
    return status;
}
