/* `cairn metadata list`, `promote`, `remove`, `backup`, `backups`, `salvage` */
#include "tools/cli/admin.h"

#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/cluster/backup_verb.h"
#include "tools/cli/cluster/salvage_verb.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int metadata_change(const struct admin_options *options, const char *verb)
{
    char *target = mem_format("/admin/v1/metadata/%s", verb);
    json_t *body = json_pack("{s:s}", "node", options->arguments[1]);
    char *text = body != NULL ? json_dumps(body, JSON_COMPACT) : NULL;
    json_decref(body);
    int status = text != NULL ? admin_request_print(options, "POST", target, text, format_member)
                              : admin_usage_fail("the name is not valid UTF-8");
    free(text);
    mem_free(target);
    return status;
}

int admin_metadata_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    if (admin_options_parse(argc, argv, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("Usage: cairn metadata list [OPTION]...\n"
                     "   or: cairn metadata promote NAME|ID [OPTION]...\n"
                     "   or: cairn metadata remove NAME|ID [OPTION]...\n"
                     "   or: cairn metadata backup --to s3://BUCKET/PREFIX --endpoint URL [--keep TIME] [OPTION]...\n"
                     "   or: cairn metadata backups --from s3://BUCKET/PREFIX --endpoint URL [--json]\n"
                     "   or: cairn metadata salvage [--partial] [--discard] [--existing-only] [OPTION]...\n"
                     "List who takes part in the metadata service; make a stand-by a voter once it has the whole log; take\n"
                     "a voter or stand-by out. Have 3 or 5 voters: of 3 one may be lost, of 5 two. The process itself is run\n"
                     "by 'cairn metadata --data DIR', see 'cairn metadata --help'.\n"
                     "backup puts the metadata as it is now into a bucket of any S3 service (files that it has are not sent\n"
                     "again; with --keep 14d, say, backups older than that are deleted then), backups shows what is there; keys\n"
                     "of that bucket: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION. What to do with one: 'cairn metadata\n"
                     "rebuild --help'.\n"
                     "salvage brings objects back that were written after the backup of a rebuild, from what their shards say;\n"
                     "with --partial although disks are away, which are then taken for lost; with --discard the space of what is\n"
                     "left afterwards is freed. With --existing-only it finds the moved data of existing objects, and adds none.\n%s",
                     admin_common_help);
        return 0;
    }
    const char *verb = options.argument_count > 0 ? options.arguments[0] : "";
    if (strcmp(verb, "list") == 0 && options.argument_count == 1) {
        return admin_request_print(&options, "GET", "/admin/v1/metadata", NULL, format_members);
    }
    if ((strcmp(verb, "promote") == 0 || strcmp(verb, "remove") == 0) && options.argument_count == 2) {
        return metadata_change(&options, verb);
    }
    if (strcmp(verb, "backup") == 0 && options.argument_count == 1 && options.place != NULL) {
        return backup_make_run(&options);
    }
    if (strcmp(verb, "backups") == 0 && options.argument_count == 1 && options.place != NULL) {
        return backup_list_run(&options);
    }
    if (strcmp(verb, "salvage") == 0 && options.argument_count == 1) {
        return salvage_run(&options);
    }
    return admin_usage_fail("usage: cairn metadata list | promote NAME | remove NAME | salvage | backup --to s3://BUCKET/PREFIX |\n"
                            "       backups --from s3://BUCKET/PREFIX; or --data DIR ... to run one");
}
