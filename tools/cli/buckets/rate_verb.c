/* `cairn rate` */
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/limit_format.h"
#include "tools/cli/buckets/limit_options.h"

#include <stdio.h>

static const struct limit_option limit_rows[] = {
    { "--requests", "requests_per_second", false, 1 },
    { "--bytes-in", "bytes_in_per_second", true, 1024 },
    { "--bytes-out", "bytes_out_per_second", true, 1024 },
    { NULL, NULL, false, 0 },
};

static void format_changed(const json_t *json)
{
    format_rate_words(json);
    (void)printf(". Every gateway applies the change within two seconds.\n");
}

int rate_set_command(const struct command_call *call)
{
    return limit_options_post(call, limit_rows, "/admin/v1/rates", limit_options_body(call), format_changed);
}

int rate_remove_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/rates/remove", limit_options_body(call), format_changed);
}

int rate_list_command(const struct command_call *call)
{
    const struct admin_pages pages = { "/admin/v1/rates?", "rates", format_rate_header, "There are no rates.", format_rate_row, NULL };
    return admin_pages_print(call, &pages);
}
