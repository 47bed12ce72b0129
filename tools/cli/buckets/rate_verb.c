#include "tools/cli/buckets/rate_verb.h"

#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/limit_format.h"
#include "tools/cli/buckets/limit_options.h"

#include <stdio.h>
#include <string.h>

static const char help[] =
    "Usage: cairn rate set account|key NAME [--requests N] [--bytes-in SIZE] [--bytes-out SIZE] [OPTION]...\n"
    "   or: cairn rate remove account|key NAME [OPTION]...\n"
    "   or: cairn rate list [OPTION]...\n"
    "How much somebody may ask for in a second, at all gateways together. Requests beyond it get 503 SlowDown with Retry-After; uploads\n"
    "and downloads are slowed to it, and refused likewise when too many wait. docs/features/quotas.md says exactly what holds.\n"
    "  account  what all its users sign; NAME is root, or the user whose account it is\n"
    "  key      what is signed with this access key\n"
    "set  N as 500, 20k; SIZE as 512KiB, 10MB; 'none' takes a limit away. Limits that are not named stay\n";

static const struct limit_option limit_rows[] = {
    { "--requests", "requests_per_second", false, 1 },
    { "--bytes-in", "bytes_in_per_second", true, 1024 },
    { "--bytes-out", "bytes_out_per_second", true, 1024 },
    { NULL, NULL, false, 0 },
};

static void format_changed(const json_t *json)
{
    format_rate_words(json);
    (void)printf(". Every gateway goes by it within two seconds.\n");
}

static bool names_holder(const struct admin_options *options)
{
    const char *scope = options->argument_count == 3 ? options->arguments[1] : "";
    return strcmp(scope, "account") == 0 || strcmp(scope, "key") == 0;
}

static int verb_run(const struct admin_options *options, json_t *limits)
{
    const char *verb = options->argument_count > 0 ? options->arguments[0] : "";
    if (strcmp(verb, "set") == 0 && names_holder(options)) {
        return json_object_size(limits) > 0
                   ? admin_post_print(options, "/admin/v1/rates", limit_options_body(options, limits), format_changed)
                   : admin_usage_fail("name a limit: --requests, --bytes-in or --bytes-out");
    }
    if (strcmp(verb, "set") != 0 && json_object_size(limits) > 0) {
        return admin_usage_fail("limits go with 'cairn rate set'");
    }
    if (strcmp(verb, "remove") == 0 && names_holder(options)) {
        return admin_post_print(options, "/admin/v1/rates/remove", limit_options_body(options, limits), format_changed);
    }
    if (strcmp(verb, "list") == 0 && options->argument_count == 1) {
        const struct admin_pages pages = { "/admin/v1/rates?", "rates", format_rate_header, "There are no rates.", format_rate_row, NULL };
        return admin_pages_print(options, &pages);
    }
    return admin_usage_fail("usage: cairn rate set | remove account|key NAME; list");
}

int admin_rate_run(int argc, char **argv)
{
    return limit_verb_run(argc, argv, limit_rows, help, verb_run);
}
