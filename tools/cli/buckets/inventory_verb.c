#include "tools/cli/buckets/inventory_verb.h"

#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>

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
        (void)printf("(the configuration is not supported)\n");
    }
}

int inventory_list_command(const struct command_call *call)
{
    static const struct admin_pages pages = {
        "/admin/v1/inventories?", "inventories",
        "BUCKET                    ID                FORMAT   WHEN    STATE        JOB  NEXT                      TO",
        "No bucket has an inventory configuration.", row_print, NULL,
    };
    return admin_pages_print(call, &pages);
}
