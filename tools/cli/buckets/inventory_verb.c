#include "tools/cli/buckets/inventory_verb.h"

#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>
#include <string.h>

static const char help[] =
    "Usage: cairn inventory list [OPTION]...\n"
    "The inventory configurations of all buckets, which any S3 client puts (docs/features/inventory.md), and the newest job of each.\n"
    "  new       its first job begins within a minute\n"
    "  failed    'cairn job show JOB' says why; it is tried again the next day, or when it is put again\n"
    "  disabled  IsEnabled is false\n"
    "  asleep    it was stored by a release that wrote no inventories, or came back from a backup: put it again to wake it\n";

void schedule_print(const json_t *row)
{
    char job[FORMAT_AMOUNT_BYTES] = "-";
    if (format_number(row, "job") > 0) {
        (void)snprintf(job, sizeof(job), "%lld", format_number(row, "job"));
    }
    (void)printf("%-8s  %6s  %-24s  ", format_text(row, "state"), job, format_text(row, "due"));
}

static void row_print(const json_t *row)
{
    const json_t *destination = json_object_get(row, "destination");
    (void)printf("%-24s  %-16s  %-7s  %-6s  ", format_text(row, "bucket"), format_text(row, "id"), format_text(row, "format"),
                 format_text(row, "frequency"));
    schedule_print(row);
    if (json_is_object(destination)) {
        (void)printf("s3://%s/%s\n", format_text(destination, "bucket"), format_text(destination, "prefix"));
    } else {
        (void)printf("(it asks for what is not offered)\n");
    }
}

int admin_inventory_run(int argc, char **argv)
{
    static const struct admin_pages pages = {
        "/admin/v1/inventories?", "inventories",
        "BUCKET                    ID                FORMAT   WHEN    STATE        JOB  NEXT                      TO",
        "No bucket has an inventory configuration.", row_print, NULL,
    };
    struct admin_options options;
    struct error e = ERROR_INIT;
    if (admin_options_parse(argc, argv, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", help, admin_common_help);
        return 0;
    }
    bool lists = options.argument_count == 1 && strcmp(options.arguments[0], "list") == 0;
    return lists ? admin_pages_print(&options, &pages) : admin_usage_fail("usage: cairn inventory list");
}
