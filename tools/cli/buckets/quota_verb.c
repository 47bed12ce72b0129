#include "tools/cli/buckets/quota_verb.h"

#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/limit_format.h"
#include "tools/cli/buckets/limit_options.h"

#include <stdio.h>
#include <string.h>

#define BUCKETS_SHOWN 20

static const char help[] =
    "Usage: cairn quota set bucket|account|user NAME [--size SIZE] [--objects N] [--soft-size SIZE] [--soft-objects N] [OPTION]...\n"
    "   or: cairn quota show | remove bucket|account|user NAME [OPTION]...\n"
    "   or: cairn quota list | assign BUCKET USER | unassign BUCKET [OPTION]...\n"
    "How much may be stored. A write that would pass a limit is refused with 403 QuotaExceeded; reads and deletes go on. A soft limit\n"
    "only warns: in 'cairn status', the log and /metrics. docs/features/quotas.md is a walk-through.\n"
    "  bucket   what it holds: all versions, and the parts of unfinished uploads\n"
    "  account  all buckets that it owns; NAME is root, or the user whose account it is\n"
    "  user     the buckets that he has made, or that were assigned to him\n"
    "set       SIZE as 500MiB, 10GB, 1.5TiB; N as 500, 20k; 'none' takes a limit away. Limits that are not named stay\n"
    "show      the quotas that count for it, and what is used\n"
    "assign    the bucket counts for this user from now on, with all that it holds; who may use it does not change\n"
    "unassign  it counts for no user\n";

static const struct limit_option limit_rows[] = {
    { "--size", "max_bytes", true, 0 },       { "--objects", "max_objects", false, 0 },
    { "--soft-size", "soft_bytes", true, 0 }, { "--soft-objects", "soft_objects", false, 0 },
    { NULL, NULL, false, 0 },
};

static void buckets_print(const json_t *json)
{
    const json_t *buckets = json_object_get(json, "buckets");
    long long count = format_number(json, "bucket_count");
    long long unassigned = format_number(json, "unassigned_bucket_count");
    (void)printf("%-7s  %s", "buckets", count == 0 ? "-" : "");
    for (size_t i = 0; i < json_array_size(buckets) && i < BUCKETS_SHOWN; i++) {
        (void)printf("%s%s", i > 0 ? ", " : "", json_string_value(json_array_get(buckets, i)));
    }
    if (count > BUCKETS_SHOWN) {
        (void)printf(" and %lld more", count - BUCKETS_SHOWN);
    }
    (void)putchar('\n');
    if (unassigned > 0) {
        (void)printf("\n%lld %s of his account %s for no user. To count one for him: cairn quota assign BUCKET %s\n", unassigned,
                     unassigned == 1 ? "bucket" : "buckets", unassigned == 1 ? "counts" : "count", format_text(json, "name"));
    }
}

static bool is_beyond(const json_t *quota, const char *used, const char *limit)
{
    return json_is_integer(json_object_get(quota, limit)) && format_number(quota, used) > format_number(quota, limit);
}

static void format_holder(const json_t *json)
{
    size_t index;
    json_t *quota;
    bool beyond = false;
    format_quota_lines("quotas", 7, json_object_get(json, "quotas"));
    if (json_object_get(json, "buckets") != NULL) {
        buckets_print(json);
    } else {
        (void)printf("%-7s  %s\n", "user", format_text(json, "quota_user"));
    }
    json_array_foreach(json_object_get(json, "quotas"), index, quota) {
        beyond = beyond || is_beyond(quota, "bytes", "max_bytes") || is_beyond(quota, "objects", "max_objects");
    }
    if (beyond) {
        (void)printf("\nMore is stored than a quota allows: writes are refused until enough is deleted. Reads and deletes go on.\n");
    }
}

static void format_removed(const json_t *json)
{
    (void)printf("The %s %s has no quota any more.\n", format_text(json, "scope"), format_text(json, "name"));
}

static int show(const struct admin_options *options)
{
    char *name = admin_escape(options->arguments[2]);
    char *target = mem_format("/admin/v1/quotas/%s?name=%s", options->arguments[1], name);
    int status = admin_request_print(options, "GET", target, NULL, format_holder);
    mem_free(target);
    mem_free(name);
    return status;
}

static bool names_holder(const struct admin_options *options)
{
    const char *scope = options->argument_count == 3 ? options->arguments[1] : "";
    return strcmp(scope, "bucket") == 0 || strcmp(scope, "account") == 0 || strcmp(scope, "user") == 0;
}

static int verb_run(const struct admin_options *options, json_t *limits)
{
    const char *verb = options->argument_count > 0 ? options->arguments[0] : "";
    if (strcmp(verb, "set") == 0 && names_holder(options)) {
        return json_object_size(limits) > 0
                   ? admin_post_print(options, "/admin/v1/quotas", limit_options_body(options, limits), format_holder)
                   : admin_usage_fail("name a limit: --size, --objects, --soft-size or --soft-objects");
    }
    if (strcmp(verb, "set") != 0 && json_object_size(limits) > 0) {
        return admin_usage_fail("limits go with 'cairn quota set'");
    }
    if (strcmp(verb, "show") == 0 && names_holder(options)) {
        return show(options);
    }
    if (strcmp(verb, "remove") == 0 && names_holder(options)) {
        return admin_post_print(options, "/admin/v1/quotas/remove", limit_options_body(options, limits), format_removed);
    }
    if ((strcmp(verb, "list") == 0 || strcmp(verb, "show") == 0) && options->argument_count == 1) {
        const struct admin_pages pages = { "/admin/v1/quotas?", "quotas", format_quota_header, "There are no quotas.",
                                           format_quota_row, NULL };
        return admin_pages_print(options, &pages);
    }
    if ((strcmp(verb, "assign") == 0 && options->argument_count == 3) || (strcmp(verb, "unassign") == 0 && options->argument_count == 2)) {
        return admin_post_print(options, "/admin/v1/quotas/assign",
                                json_pack("{s:s,s:s?}", "bucket", options->arguments[1], "user", options->arguments[2]), format_holder);
    }
    return admin_usage_fail("usage: cairn quota set | show | remove bucket|account|user NAME; list; assign BUCKET USER; unassign BUCKET");
}

int admin_quota_run(int argc, char **argv)
{
    return limit_verb_run(argc, argv, limit_rows, help, verb_run);
}
